package demo

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParseAcceptsValidCommands(t *testing.T) {
	for _, c := range []struct {
		line  string
		nodes int
		want  string
	}{
		{"kill 1", 3, "kill [0]"},
		{"KILL n3", 3, "kill [2]"},
		{"go 2", 3, "go [1]"},
		{"cut 2", 3, "cut [1]"},
		{" cut  n1   2 3", 3, "cut [0 1 2]"},
		{"heal", 3, "heal []"},
		{"?", 3, "help []"},
		{"chaos", 3, "chaos [] 30s 0"},
		{"chaos 2 minutes", 3, "chaos [] 2m0s 0"},
		{"chaos １min 30s 4711", 3, "chaos [] 1m30s 4711"},
		{"chaos 5s 4711", 3, "chaos [] 5s 4711"},
	} {
		o, errMsg := parse(c.line, c.nodes)
		got := fmt.Sprint(o.name, " ", o.nodes)
		if o.duration > 0 {
			got += fmt.Sprint(" ", o.duration.Round(time.Second), " ", o.seed)
		}
		if errMsg != "" || got != c.want || o.run == nil {
			t.Errorf("%q: %s, %q, want %s", c.line, got, errMsg, c.want)
		}
	}
}

func TestParseExplainsInvalidCommands(t *testing.T) {
	for _, c := range []struct {
		line  string
		nodes int
		want  string
	}{
		{"kil 1", 3, "unknown command: kil. Did you mean kill?"},
		{"stat", 3, "unknown command: stat. Did you mean status?"},
		{"xyzzy", 3, "unknown command: xyzzy. To list all commands: help"},
		{"watch", 3, "run this in another terminal: moniker admin watch"},
		{"nick list", 3, "run this in another terminal: moniker admin nick list"},
		{"admin nick show Bob", 3, "run this in another terminal: moniker admin nick show Bob"},
		{"go run ./cmd/moniker admin watch", 3, "run this in another terminal: moniker admin watch"},
		{"ssh -F d/ssh_config bob@n2", 3, "run this in another terminal: ssh -F d/ssh_config bob@n2"},
		{"kill", 3, "kill requires a node. Example: kill 1"},
		{"kill 4", 3, "there is no node 4. The nodes are n1 to n3."},
		{"kill n0", 1, "there is no node n0. The only node is n1."},
		{"kill all", 3, "there is no node all. The nodes are n1 to n3."},
		{"kill 1 2", 3, "unexpected argument: 2. Example: kill 1"},
		{"cut 1 n1", 3, "n1 cannot be cut off from itself."},
		{"cut 1", 1, "there is no other node to cut n1 off from."},
		{"heal 1", 3, "unexpected argument: 1. Example: heal"},
		{"chaos 30", 3, `"30" has a number without a unit: write 30s, 10m, 2h or 7d. It is between 1s and 1h.`},
		{"chaos 2h", 3, "invalid duration: 2h. It is between 1s and 1h. Example: chaos 30s"},
		{"chaos 9s luck", 3, "invalid seed: luck. It is a number. Example: chaos 30s 4711"},
		{"chaos 9s 1 2", 3, "unexpected argument: 2. Example: chaos 30s"},
		{"chaos", 2, "chaos requires three nodes or more, so that a majority stays up."},
		{"chaos", 1, "chaos requires three nodes or more, so that a majority stays up."},
	} {
		if _, got := parse(c.line, c.nodes); got != c.want {
			t.Errorf("%q: %q, want %q", c.line, got, c.want)
		}
	}
}

func TestHelpTextFits80ColumnsAndHasValidExamples(t *testing.T) {
	shell := userShell{program: "go run ./cmd/moniker", inClone: true}
	for l := range strings.Lines(shell.adapt(helpText(shell))) {
		if len(l) > 80 {
			t.Errorf("%d cells: %s", len(l)-1, l)
		}
	}
	for _, c := range commands() {
		if o, errMsg := parse(c.example, 3); errMsg != "" || o.name != c.name {
			t.Errorf("the example %q: %s", c.example, errMsg)
		}
	}
}

func TestTabCompletionMatchesTypedPrefix(t *testing.T) {
	for _, c := range []struct {
		before, begun string
		want          []string
	}{
		{"", "st", []string{"start", "status"}},
		{"", "k", []string{"kill"}},
		{"", "x", nil},
		{"kill ", "", []string{"1", "2", "3"}},
		{"cut 1 ", "2", []string{"2"}},
		{"heal ", "", nil},
		{"chaos ", "", nil},
		{"bark ", "", nil},
	} {
		if got := completions(c.before, c.begun, 3); !slices.Equal(got, c.want) {
			t.Errorf("%q %q: %q, want %q", c.before, c.begun, got, c.want)
		}
	}
}
