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

// shippedPatterns matches the repository files that are copied into the package's flat documentation directory.
var shippedPatterns = []string{
	"docs/*",
	"README.md",
	".github/SECURITY.md",
	"cmd/moniker/package/alerts.yml",
	"cmd/moniker/package/drill.sh",
	"cmd/moniker/package/grafana.json",
	"sshfront/bot/schema.json",
}

func isPackagedFile(file string) bool {
	return slices.ContainsFunc(shippedPatterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, file)
		return matches
	})
}

// markdownLink matches a Markdown link and captures its text, file and anchor.
var markdownLink = regexp.MustCompile(`\[([^\[\]]+)\]\(([^)\s#]*)(#[^)\s]*)?\)`)

func writePackagedDocs(repo fs.FS, dir string) error {
	var sources []string
	for _, pattern := range shippedPatterns {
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
			text = []byte(rewriteLinks(source, string(text)))
		}
		if err := os.WriteFile(filepath.Join(dir, path.Base(source)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// rewriteLinks adjusts the links in a page so that they work in the packaged documentation. A link to a file that is
// not shipped becomes plain text that names the file.
func rewriteLinks(page, text string) string {
	return markdownLink.ReplaceAllStringFunc(text, func(match string) string {
		parts := markdownLink.FindStringSubmatch(match)
		label := parts[1]
		file := parts[2]
		anchor := parts[3]
		if file == "" || strings.Contains(file, "://") {
			return match
		}
		source := path.Join(path.Dir(page), file)
		if isPackagedFile(source) {
			return "[" + label + "](" + path.Base(source) + anchor + ")"
		}
		return label + " (`" + source + "` in the source)"
	})
}
