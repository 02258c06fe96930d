package main

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// shipped has patterns for the files of the repository that a package has in one folder.
var shipped = []string{
	"docs/*",
	"README.md",
	".github/SECURITY.md",
	"cmd/moniker/package/alerts.yml",
	"cmd/moniker/package/grafana.json",
	"sshfront/bot/schema.json",
}

func isShipped(file string) bool {
	return slices.ContainsFunc(shipped, func(pattern string) bool {
		matches, _ := path.Match(pattern, file)
		return matches
	})
}

// link matches a link of Markdown, with its text, its file and its anchor.
var link = regexp.MustCompile(`\[([^\[\]]+)\]\(([^)\s#]*)(#[^)\s]*)?\)`)

func writeDoc(repo fs.FS, dir string) error {
	var sources []string
	for _, pattern := range shipped {
		found, _ := fs.Glob(repo, pattern)
		if len(found) == 0 {
			return fmt.Errorf("no file matches %s", pattern)
		}
		sources = append(sources, found...)
	}
	for _, source := range sources {
		text, err := fs.ReadFile(repo, source)
		if err != nil {
			return err
		}
		if path.Ext(source) == ".md" {
			text = []byte(relink(source, string(text)))
		}
		if err := os.WriteFile(filepath.Join(dir, path.Base(source)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// relink returns the text of a page with links that work in the package. A link to a file that is not
// shipped becomes text that names the file.
func relink(page, text string) string {
	return link.ReplaceAllStringFunc(text, func(whole string) string {
		parts := link.FindStringSubmatch(whole)
		words := parts[1]
		file := parts[2]
		anchor := parts[3]
		if file == "" || strings.Contains(file, "://") {
			return whole
		}
		source := path.Join(path.Dir(page), file)
		if isShipped(source) {
			return "[" + words + "](" + path.Base(source) + anchor + ")"
		}
		return words + " (`" + source + "` in the source)"
	})
}
