package app

import (
	"flag"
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
	"moniker/fsm/setting"
)

var update = flag.Bool("update", false, "write the generated tables of docs/reference.md")

const referencePage = "../../../docs/reference.md"

func TestReferenceListsEveryCommand(t *testing.T) {
	program := Tree()
	program.InitDefaultCompletionCmd()
	serve, _, err := program.Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	operators := admin.Tree()
	wantTable(t, "commands", "command | options | what it does", commandRows(program))
	wantTable(t, "serve", "option | what it is", optionRows(serve.Flags()))
	wantTable(t, "admin options", "option | what it is", optionRows(operators.PersistentFlags()))
	wantTable(t, "admin", "command | options | what it does", commandRows(operators))
}

// commandRows returns a row for each command below cmd that has no subcommands.
func commandRows(cmd *cobra.Command) (rows []string) {
	for _, child := range cmd.Commands() {
		if child.HasAvailableSubCommands() {
			rows = append(rows, commandRows(child)...)
		} else if child.IsAvailableCommand() {
			var options []string
			child.LocalFlags().VisitAll(func(f *pflag.Flag) {
				if !f.Hidden {
					options = append(options, "`--"+f.Name+"`")
				}
			})
			rows = append(rows, fmt.Sprintf("`%s %s` | %s | %s", cmd.CommandPath(), child.Use, strings.Join(options, " "), child.Short))
		}
	}
	return rows
}

func optionRows(flags *pflag.FlagSet) (rows []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		name, usage := "`--"+f.Name+"`", f.Usage
		if f.Shorthand != "" {
			name += ", `-" + f.Shorthand + "`"
		}
		if f.DefValue != "" && f.DefValue != "false" && f.DefValue != "[]" {
			usage += " (default " + f.DefValue + ")"
		}
		rows = append(rows, name+" | "+usage)
	})
	return rows
}

func TestReferenceListsEverySetting(t *testing.T) {
	var rows []string
	for _, d := range setting.Definitions() {
		format := func(value int64) string { return setting.Format(d.Unit, value) }
		rows = append(rows, fmt.Sprintf("`%s` | %s | %s to %s | %d | %s", d.Name, format(d.Default), format(d.Min), format(d.Max), d.Level, d.Help))
	}
	wantTable(t, "settings", "setting | default | range | level | what it is", rows)
}

func TestReferenceListsEveryMetric(t *testing.T) {
	scrape := scrapeNewNode(t)
	var rows, names []string
	for _, m := range regexp.MustCompile(`(?m)^# HELP (moniker_\w+) (.*)\n# TYPE \w+ (\w+)$`).FindAllStringSubmatch(scrape, -1) {
		rows, names = append(rows, fmt.Sprintf("`%s` | %s | %s", m[1], m[3], m[2])), append(names, m[1])
	}
	wantTable(t, "metrics", "metric | type | what it is", rows)

	volumes := []string{"moniker_n2", "moniker_tokens"} // Docker Compose volume names that look like metrics
	pages, _ := filepath.Glob("../../../docs/*.md")
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile(`\bmoniker_\w+`).FindAllString(string(text), -1) {
			if !slices.Contains(names, name) && !slices.Contains(volumes, name) {
				t.Errorf("%s names the metric %s, which does not exist", filepath.Base(page), name)
			}
		}
	}
}

// wantTable checks that the named table in docs/reference.md has exactly the given rows. With -update, it rewrites
// the table instead.
func wantTable(t *testing.T, name, header string, rows []string) {
	t.Helper()
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	const end = "<!-- end -->"
	begin := "<!-- begin " + name + " -->\n"
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("docs/reference.md has no table between %q and %q", begin, end)
	}
	want := "| " + header + " |\n|" + strings.Repeat("---|", strings.Count(header, "|")+1) + "\n| " + strings.Join(rows, " |\n| ") + " |\n"
	switch {
	case got == want:
	case *update:
		if err := os.WriteFile(referencePage, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the table %q of docs/reference.md is out of date: go test ./cmd/moniker/app -run Reference -update\nonly on the page:\n%s\nonly in the program:\n%s",
			name, linesMissingFrom(want, got), linesMissingFrom(got, want))
	}
}

// linesMissingFrom returns the lines that occur in its second argument but not in its first.
func linesMissingFrom(text, other string) string {
	have := slices.Collect(strings.Lines(text))
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(other)), func(l string) bool { return slices.Contains(have, l) }), "")
}
