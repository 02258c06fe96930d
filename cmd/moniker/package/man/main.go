// Man generates the documentation that ships in moniker's OS packages. It writes a man page for each command to one
// directory, and copies the Markdown docs to another. It must be run from the repository root.
package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/app"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 || len(os.Args) > 3 {
		log.Fatal("usage: man MAN-DIR [DOC-DIR]")
	}
	err := writeManPages(os.DirFS("."), os.Args[1])
	if err == nil && len(os.Args) == 3 {
		err = writePackagedDocs(os.DirFS("."), os.Args[2])
	}
	if err != nil {
		log.Fatal(err)
	}
}

func writeManPages(repo fs.FS, dir string) error {
	overview, err := fs.ReadFile(repo, "cmd/moniker/package/man/overview.txt")
	if err != nil {
		return err
	}
	reference, err := fs.ReadFile(repo, "docs/reference.md")
	if err != nil {
		return err
	}
	program, operators := app.Tree(), admin.Tree()
	program.Use = "moniker COMMAND"
	if program.Long, err = expandOverview(program, string(overview), string(reference)); err != nil {
		return err
	}
	program.DisableAutoGenTag, operators.DisableAutoGenTag = true, true
	header := doc.GenManHeader{Section: "1", Source: "moniker", Manual: "moniker"}
	if err := doc.GenManTree(program, &header, dir); err != nil {
		return err
	}
	return doc.GenManTree(operators, &header, dir)
}

// expandOverview returns the text of moniker(1) by expanding the placeholders in overview. "{{Commands}}" becomes the
// list of subcommands. Any other placeholder, such as "{{Exit statuses}}", becomes the table under that heading in
// the reference.
func expandOverview(program *cobra.Command, overview, reference string) (text string, err error) {
	var commands string
	for _, c := range program.Commands() {
		if c.IsAvailableCommand() {
			commands += definitionItem("**"+c.Name()+"**", c.Short)
		}
	}
	text = strings.Replace(overview, "{{Commands}}", commands, 1)
	text = regexp.MustCompile(`{{.*}}`).ReplaceAllStringFunc(text, func(mark string) string {
		heading := strings.Trim(mark, "{}")
		list := tableAsList(reference, heading)
		if list == "" {
			err = fmt.Errorf("the reference has no table under %q", heading)
		}
		return list
	})
	return text, err
}

// tableAsList converts the first table under a heading to a Markdown definition list, with links removed. The table
// must have two columns.
func tableAsList(page, heading string) (list string) {
	_, section, _ := strings.Cut(page, "# "+heading+"\n")
	_, rows, _ := strings.Cut(section, "|---|---|\n")
	rows, _, _ = strings.Cut(rows, "\n\n")
	for row := range strings.Lines(markdownLink.ReplaceAllString(rows, "$1")) {
		if term, meaning, ok := strings.Cut(strings.Trim(row, "| \n"), " | "); ok {
			list += definitionItem(term, meaning)
		}
	}
	return list
}

func definitionItem(term, meaning string) string { return term + "\n: " + meaning + "\n\n" }
