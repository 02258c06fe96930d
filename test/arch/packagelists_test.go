package arch

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestFrontEndDocListsEachPackageOnce(t *testing.T) {
	assertDocListsPackages(t, "sshfront", `(?:(?:text|limit|chat|exec|terminal)/)?\w+`)
	assertDocListsPackages(t, "sshfront/chat/calls", `\w+`)
}

func TestProgramDocListsEachPackageOnce(t *testing.T) {
	assertDocListsPackages(t, "cmd/moniker", `\w+(?:/\w+)?`)
}

// assertDocListsPackages checks that the tables in the doc.go of dir have one row for each package below dir whose
// relative path matches pattern. Rows for packages in test do not count.
func assertDocListsPackages(t *testing.T, dir, pattern string) {
	t.Helper()
	doc, err := os.ReadFile("../../" + dir + "/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	var listed, existing []string
	for _, row := range regexp.MustCompile(`(?m)^//\t([\w/]*\w)  `).FindAllStringSubmatch(string(doc), -1) {
		if !isUnderDir(row[1], "test") {
			listed = append(listed, row[1])
		}
	}
	part := regexp.MustCompile("^" + dir + "/(" + pattern + ")$")
	for _, f := range repoFiles(t) {
		if m := part.FindStringSubmatch(f.pkg); m != nil && !slices.Contains(existing, m[1]) {
			existing = append(existing, m[1])
		}
	}
	slices.Sort(listed)
	slices.Sort(existing)
	if !slices.Equal(listed, existing) {
		t.Errorf("%s/doc.go lists\n%v\nbut the packages are\n%v", dir, listed, existing)
	}
}
