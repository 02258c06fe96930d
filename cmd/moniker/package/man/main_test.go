package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const repository = "../../../.."

func TestShippedDocsHaveNoBrokenLinks(t *testing.T) {
	dir := t.TempDir()
	if err := writePackagedDocs(os.DirFS(repository), dir); err != nil {
		t.Fatal(err)
	}
	pages, _ := filepath.Glob(filepath.Join(dir, "*.md"))
	links := 0
	for _, page := range pages {
		for _, target := range regexp.MustCompile(`\]\(([^)#:]+)[)#]`).FindAllStringSubmatch(readFile(t, page), -1) {
			links++
			if _, err := os.Stat(filepath.Join(dir, target[1])); err != nil {
				t.Errorf("%s: %v", filepath.Base(page), err)
			}
		}
	}
	if links == 0 {
		t.Error("the pages have no links")
	}
}

func TestLinksAreRewrittenForPackagedDocs(t *testing.T) {
	for text, want := range map[string]string{
		"[a](../.github/SECURITY.md#keys)":      "[a](SECURITY.md#keys)",
		"[a\nb](nodes.md)":                      "[a\nb](nodes.md)",
		"[a](#own) [b](https://example.org/#c)": "[a](#own) [b](https://example.org/#c)",
		"[a](../.github/CONTRIBUTING.md#style)": "a (`.github/CONTRIBUTING.md` in the source)",
	} {
		if got := rewriteLinks("docs/install.md", text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestMainManPageHasExpectedSections(t *testing.T) {
	dir := t.TempDir()
	if err := writeManPages(os.DirFS(repository), dir); err != nil {
		t.Fatal(err)
	}
	page := readFile(t, filepath.Join(dir, "moniker.1"))
	for _, want := range []string{".SH FIRST STEPS", ".SH ENVIRONMENT", "/etc/default/moniker", "run a node", ".TP\n2\nwrong usage"} {
		if !strings.Contains(page, want) {
			t.Errorf("moniker(1) lacks %q:\n%s", want, page)
		}
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
