package app

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"moniker/cmd/moniker/admin"
	"moniker/test/support/doctable"
)

func referencePage() doctable.Page {
	return doctable.Page{Path: "../../../docs/reference.md"}
}

func TestReferenceListsEveryCommand(t *testing.T) {
	program := Tree()
	program.InitDefaultCompletionCmd()
	referencePage().Want(t, "commands", "`moniker` | what it does", commandRows(program))
	referencePage().Want(t, "admin", "`moniker admin` | what it does", commandRows(admin.Tree()))
}

// commandRows returns a row for each subcommand of parent, which also names the commands below it.
func commandRows(parent *cobra.Command) (rows []string) {
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		var below []string
		for _, child := range cmd.Commands() {
			if child.IsAvailableCommand() {
				below = append(below, child.Name())
			}
		}
		row := fmt.Sprintf("`%s` | %s", cmd.Name(), cmd.Short)
		if below != nil {
			row += " (" + strings.Join(below, ", ") + ")"
		}
		rows = append(rows, row)
	}
	return rows
}

func TestReferenceListsEveryOptionOfServe(t *testing.T) {
	serve, _, err := Tree().Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	serve.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		meaning, _, _ := strings.Cut(f.Usage, `; "off"`) // the page explains "off" once
		if f.Value.Type() == "duration" {
			meaning += " (default " + f.DefValue + ")"
		}
		rows = append(rows, fmt.Sprintf("`--%s` | %s", f.Name, meaning))
	})
	referencePage().Want(t, "serve", "option | meaning", rows)
}

func TestManualNamesOnlyExistingMetrics(t *testing.T) {
	scrape := scrapeNewNode(t)
	volumes := []string{"moniker_n1", "moniker_n2", "moniker_n3"} // Docker Compose volume names that look like metrics
	pages, _ := filepath.Glob("../../../docs/*.md")
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\bmoniker_\w+`).FindAllString(string(text), -1) {
			if !strings.Contains(scrape, "# HELP "+name+" ") && !slices.Contains(volumes, name) {
				t.Errorf("%s names the metric %s, which does not exist", filepath.Base(page), name)
			}
		}
	}
}
