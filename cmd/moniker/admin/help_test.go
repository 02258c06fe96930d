package admin

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func commandsBelow(parent *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range parent.Commands() {
		all = append(append(all, cmd), commandsBelow(cmd)...)
	}
	return all
}

func TestHelpTextsFitAndHaveExamples(t *testing.T) {
	for _, cmd := range commandsBelow(Tree()) {
		if len(cmd.Short) > 62 {
			t.Errorf("%s: the summary is too long: %s", cmd.CommandPath(), cmd.Short)
		}
		for line := range strings.SplitSeq(cmd.Long+"\n"+cmd.Example, "\n") {
			if len(line) > 80 {
				t.Errorf("%s: a line is too long: %s", cmd.CommandPath(), line)
			}
		}
		if cmd.Example == "" && (cmd.Use != cmd.Name() || cmd.HasAvailableLocalFlags()) {
			t.Errorf("%s has no example", cmd.CommandPath())
		}
	}
}

func TestExamplesHaveValidOptionsAndArgumentCounts(t *testing.T) {
	arguments := regexp.MustCompile(` admin ([^<>]*)`)
	for path, lines := range examples {
		for _, line := range lines {
			cmd, rest, err := Tree().Find(strings.Fields(arguments.FindStringSubmatch(line)[1]))
			if err == nil {
				err = cmd.ParseFlags(rest)
			}
			if err == nil {
				err = cmd.ValidateArgs(cmd.Flags().Args())
			}
			if err != nil || cmd.CommandPath() != "moniker admin "+path {
				t.Errorf("%s: runs %s, error %v", line, cmd.CommandPath(), err)
			}
		}
	}
}

func TestWatchHelpNamesEveryJSONField(t *testing.T) {
	_, help, _ := strings.Cut((&call{}).watchCommand().Long, "-o json")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[eventJSON]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !regexp.MustCompile(`\b` + name + `\b`).MatchString(help) {
			t.Errorf("the help lacks the field %s", name)
		}
	}
}
