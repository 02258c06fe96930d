package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// shipped has the files of the repository that a package has in one folder, with their names there.
var shipped = map[string]string{
	"cmd/moniker/README.md":            "README.md",
	"cmd/moniker/MAINTENANCE.md":       "MAINTENANCE.md",
	"cmd/moniker/REFERENCE.md":         "REFERENCE.md",
	"cmd/moniker/CHANGELOG.md":         "CHANGELOG.md",
	"cmd/moniker/package/README.md":    "DEPLOYMENT.md",
	"cmd/moniker/package/alerts.yml":   "alerts.yml",
	"cmd/moniker/package/grafana.json": "grafana.json",
	".github/SECURITY.md":              "SECURITY.md",
	"sshfront/README.md":               "USERS.md",
	"sshfront/bot/README.md":           "BOTS.md",
	"sshfront/bot/schema.json":         "schema.json",
}

// link matches a link of Markdown, with its text, its file and its anchor.
var link = regexp.MustCompile(`\[([^\[\]]+)\]\(([^)\s#]*)(#[^)\s]*)?\)`)

func writeDoc(repo fs.FS, dir string) error {
	for source, name := range shipped {
		text, err := fs.ReadFile(repo, source)
		if err != nil {
			return err
		}
		if path.Ext(source) == ".md" {
			text = []byte(relink(source, string(text)))
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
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
		if name, ok := shipped[source]; ok {
			return "[" + words + "](" + name + anchor + ")"
		}
		return words + " (`" + source + "` in the source)"
	})
}
