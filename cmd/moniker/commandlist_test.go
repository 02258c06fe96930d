package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"moniker/cmd/moniker/app"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
)

// The test collects the list of commands from the --help output. It therefore fails if a new command is added without
// a test script that runs it.
func TestScriptsRunEveryListedCommand(t *testing.T) {
	listed, _ := collectHelp(t)
	if len(listed) < 50 {
		t.Fatalf("the help texts list only %q", listed)
	}
	scripted := scriptedCommands(t)
	for _, command := range listed {
		if !anyHasWordPrefix(scripted, command) {
			t.Errorf("no script in %s runs moniker %s", scriptDir, command)
		}
	}
}

func TestHelpAndManualsMentionOnlyExistingCommands(t *testing.T) {
	const (
		inText    = `moniker (admin [a-z]+(?: [a-z][a-z-]*)?)`
		inQuotes  = "`([^`\n]+)`"
		atPrompt  = `(?m)^n1.*> (\S.*)$` // a command at the demo's prompt
		inAManual = inQuotes + "|" + atPrompt + "|" + inText
	)
	listed, help := collectHelp(t)
	manuals, err := filepath.Glob("../../docs/*.md")
	if len(manuals) == 0 {
		t.Fatal("no pages found:", err)
	}
	// Skip bots.md, because it quotes protocol values that look like commands, such as "room deleted".
	manuals = slices.DeleteFunc(manuals, func(page string) bool { return filepath.Base(page) == "bots.md" })
	var pages string
	for _, page := range append(manuals, "../../.github/SECURITY.md", "../../README.md") {
		pages += readFile(t, page) + "\n"
	}
	for pattern, text := range map[string]string{inText: help, inAManual: pages} {
		found := false
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			if command, ok := findAdminCommand(strings.Join(m[1:], ""), listed); ok {
				found = true
				if !anyHasWordPrefix(listed, command) {
					t.Errorf("%s is mentioned, but there is no moniker %s", m[0], command)
				}
			}
		}
		if !found {
			t.Errorf("%s finds no admin command", pattern)
		}
	}
}

func TestHelpFitsIn80Columns(t *testing.T) {
	_, help := collectHelp(t)
	for line := range strings.SplitSeq(help, "\n") {
		if utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "        ")) > 80 {
			t.Errorf("too long: %s", line)
		}
	}
}

func TestHelpShowsExamplesAndThenTheMostCommonCommand(t *testing.T) {
	for command, first := range map[string]string{"": "demo", "admin": "status"} {
		_, help := collectHelp(t, strings.Fields(command)...)
		want := `\A.+\n\nExamples:\n(  .+\n){3}\nUsage:\n.+\n\n\w+ commands:\n  ` + first + " "
		if !regexp.MustCompile(want).MatchString(help) {
			t.Errorf("moniker %s --help begins with\n%.600s", command, help)
		}
	}
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// collectHelp runs --help recursively, starting at the given command. It returns the leaf commands and the
// concatenated help texts.
func collectHelp(t *testing.T, command ...string) (listed []string, texts string) {
	t.Helper()
	var out strings.Builder
	if exit := app.Main(t.Context(), append(slices.Clone(command), "--help"), cmdio.Streams{Out: &out, Err: &out}); exit != cli.Done {
		t.Fatalf("%s --help: exit status %d\n%s", command, exit, &out)
	}
	texts = out.String()
	sections := regexp.MustCompile(`(?m)^(?:\w.* c|C)ommands:\n((?:.+\n)+)`).FindAllStringSubmatch(texts[strings.Index(texts, "\nUsage:\n"):], -1)
	if len(sections) == 0 {
		return []string{strings.Join(command, " ")}, texts
	}
	for _, section := range sections {
		for row := range strings.Lines(section[1]) {
			below, more := collectHelp(t, append(slices.Clone(command), strings.Fields(row)[0])...)
			listed, texts = append(listed, below...), texts+more
		}
	}
	return listed, texts
}

// scriptedCommands returns the arguments of every moniker invocation that a script expects to succeed. It strips
// --dir and skips invocations with --help.
func scriptedCommands(t *testing.T) (all []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(scriptDir, "*.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^(?:retry |start \S+ |eventually '.*' )?moniker (.*)$`)
	dir := regexp.MustCompile(` --dir \S+`)
	for _, file := range files {
		for _, m := range line.FindAllStringSubmatch(readFile(t, file), -1) {
			if !strings.Contains(m[1], "--help") {
				all = append(all, dir.ReplaceAllString(m[1], ""))
			}
		}
	}
	return all
}

// findAdminCommand returns the admin command that a text mentions, without arguments. The text may
// leave out "moniker admin", as in "nick list".
func findAdminCommand(text string, listed []string) (command string, ok bool) {
	words := strings.Fields(text)
	words = words[slices.Index(words, "admin")+1:]
	if len(words) == 0 {
		return "", false
	}
	command = "admin " + words[0]
	ok = anyHasWordPrefix(listed, command) || regexp.MustCompile(`^(moniker )?admin [a-z]`).MatchString(text)
	if len(words) > 1 && words[1] == strings.ToLower(words[1]) && !slices.Contains(listed, command) {
		command += " " + words[1]
	}
	return command, ok
}

// anyHasWordPrefix reports whether any line begins with the given sequence of whole words.
func anyHasWordPrefix(lines []string, words string) bool {
	return slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line+" ", words+" ") })
}
