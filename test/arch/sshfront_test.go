package arch

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestFrontEndDocListsEachPackageOnce(t *testing.T) {
	doc, err := os.ReadFile("../../sshfront/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	var listed, existing []string
	for _, row := range regexp.MustCompile(`(?m)^//\t([\w/]+)  `).FindAllStringSubmatch(string(doc), -1) {
		if !strings.HasPrefix(row[1], "test/") {
			listed = append(listed, row[1])
		}
	}
	part := regexp.MustCompile(`^sshfront/((?:(?:text|limit|chat|terminal)/)?\w+)$`)
	for _, f := range repoFiles(t) {
		if m := part.FindStringSubmatch(f.pkg); m != nil && !slices.Contains(existing, m[1]) {
			existing = append(existing, m[1])
		}
	}
	slices.Sort(listed)
	slices.Sort(existing)
	if !slices.Equal(listed, existing) {
		t.Errorf("sshfront/doc.go lists\n%v\nbut the packages are\n%v", listed, existing)
	}
}
