package arch

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	fencedCodeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan        = regexp.MustCompile("`[^`]+`")
	link            = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading         = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInSlug       = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	testName        = regexp.MustCompile(`\b(?:Test|Fuzz|Benchmark|Example)[A-Z]\w*`)
	// sourcePath matches a path below a top-level directory, or the name of a Go or Markdown file.
	sourcePath = regexp.MustCompile(`^(?:\./)?((?:fsm|transport|cluster|sshfront|cmd|docs|test|\.ci|\.github)/[\w./*-]*|[\w./*-]+\.(?:go|md))$`)
)

// docIndex holds the Markdown pages of a repository, and the files and tests that the pages can refer to.
type docIndex struct {
	repo      fs.FS
	pages     map[string]string // page text by path
	baseNames map[string]bool   // base names of all files and directories
	tests     []string
}

func loadDocIndex(t *testing.T, repo fs.FS, code []sourceFile) docIndex {
	t.Helper()
	m := docIndex{repo: repo, pages: map[string]string{}, baseNames: map[string]bool{}}
	err := fs.WalkDir(repo, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && p != "." && p != ".github"
		if d.IsDir() && (hidden || p == "dist" || d.Name() == "testdata" || strings.HasPrefix(d.Name(), "moniker-demo")) {
			return fs.SkipDir
		}
		m.baseNames[d.Name()] = true
		if path.Ext(p) != ".md" {
			return nil
		}
		text, err := fs.ReadFile(repo, p)
		m.pages[p] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range code {
		for _, fn := range f.funcs() {
			if f.test {
				m.tests = append(m.tests, fn.Name.Name)
			}
		}
	}
	return m
}

// deadReferences returns a message for each link, path or test name in the pages that refers to something that does
// not exist.
func (d docIndex) deadReferences() (dead []string) {
	for page, text := range d.pages {
		report := func(kind, what string) { dead = append(dead, fmt.Sprintf("%s: there is no %s %s", page, kind, what)) }
		prose := fencedCodeBlock.ReplaceAllString(text, "")
		for _, l := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(prose, ""), -1) {
			if !d.hasLinkTarget(page, l[1]) {
				report("link target", l[1])
			}
		}
		for _, code := range append(fencedCodeBlock.FindAllString(text, -1), codeSpan.FindAllString(prose, -1)...) {
			for word := range strings.FieldsSeq(strings.Trim(code, " `")) {
				if p := sourcePath.FindStringSubmatch(word); p != nil && !d.hasPath(page, p[1]) {
					report("file", word)
				}
			}
			for _, name := range testName.FindAllString(code, -1) {
				if !d.hasTest(name, strings.Contains(code, "-run ")) {
					report("test", name)
				}
			}
		}
	}
	slices.Sort(dead)
	return dead
}

// hasLinkTarget reports whether the file and the heading of a relative link exist. It derives anchors from headings
// as GitHub does.
func (d docIndex) hasLinkTarget(page, target string) bool {
	if strings.Contains(target, "://") {
		return true
	}
	name, anchor, hasAnchor := strings.Cut(target, "#")
	if name != "" {
		page = path.Join(path.Dir(page), name)
	}
	if !hasAnchor {
		_, err := fs.Stat(d.repo, page)
		return err == nil
	}
	return slices.ContainsFunc(heading.FindAllStringSubmatch(fencedCodeBlock.ReplaceAllString(d.pages[page], ""), -1), func(h []string) bool {
		return strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") == anchor
	})
}

// hasPath reports whether a path or glob pattern matches a file, relative to the repository root or to the page's
// directory. A bare file name may match in any directory.
func (d docIndex) hasPath(page, name string) bool {
	name = strings.TrimSuffix(name, "/...")
	return d.baseNames[name] || slices.ContainsFunc([]string{".", path.Dir(page)}, func(dir string) bool {
		found, _ := fs.Glob(d.repo, path.Join(dir, name))
		return len(found) > 0
	})
}

// hasTest reports whether the named test exists. If isPattern is set, name is a -run pattern and a prefix match is
// enough.
func (d docIndex) hasTest(name string, isPattern bool) bool {
	return slices.ContainsFunc(d.tests, func(test string) bool { return test == name || isPattern && strings.HasPrefix(test, name) })
}

func TestDocsHaveNoDeadReferences(t *testing.T) {
	m := loadDocIndex(t, os.DirFS("../.."), repoFiles(t))
	for _, page := range []string{"README.md", ".github/SECURITY.md", "docs/benchmarks.md"} {
		if m.pages[page] == "" {
			t.Errorf("%s is not among the pages", page)
		}
	}
	for _, dead := range m.deadReferences() {
		t.Error(dead)
	}
}

func TestDocsDirHasOnlyPagesAndImagesLinkedFromReadme(t *testing.T) {
	m := loadDocIndex(t, os.DirFS("../.."), nil)
	files, _ := fs.Glob(m.repo, "docs/[^.]*")
	for _, name := range files {
		if ext := path.Ext(name); ext != ".md" && ext != ".svg" {
			t.Errorf("%s is neither a page nor a picture", name)
		}
		if !strings.Contains(m.pages["README.md"], "]("+name+")") {
			t.Errorf("README.md has no link to %s", name)
		}
	}
}

func TestDocsCheckerDetectsDeadReferences(t *testing.T) {
	for text, want := range map[string]string{
		"[a](../README.md#a-nodes-log) [b](#own) [c](a.go) [d](https://example.org/x#y)\n# Own": "",
		"`a.go` `fsm/*.go` `go test ./fsm/... -run TestKe` `TestKept/part` `[no](link)`":        "",

		"[a](README.md)":                    "link target README.md",
		"[a](../README.md#comment)":         "link target ../README.md#comment",
		"[a](#a-nodes-log)":                 "link target #a-nodes-log",
		"`b.go`":                            "file b.go",
		"`cluster/a.go`":                    "file cluster/a.go",
		"```sh\ngo test ./test/gone\n```":   "file ./test/gone",
		"1. a\n  ```go\n  b\n  ```\n`c.go`": "file c.go",
		"`TestKe`":                          "test TestKe",
		"`go test -run FuzzGone`":           "test FuzzGone",
	} {
		repo := fstest.MapFS{
			"README.md":    {Data: []byte("## A node's `log`\n```sh\n# comment\n```\n")},
			"fsm/a.go":     {},
			"fsm/NOTES.md": {Data: []byte(text)},
		}
		got := loadDocIndex(t, repo, []sourceFile{exampleFile("fsm/a_test.go", "func TestKept() {}")}).deadReferences()
		if strings.TrimPrefix(strings.Join(got, "\n"), "fsm/NOTES.md: there is no ") != want {
			t.Errorf("%q: found %q, want %q", text, got, want)
		}
	}
}
