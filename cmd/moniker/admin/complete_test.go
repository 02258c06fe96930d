package admin

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"moniker/sshfront"
)

func TestCompletionWorksWithoutNode(t *testing.T) {
	for _, c := range []struct{ line, begun, want string }{
		{"", "", "allow archive audit backup ban bot ca card hostkey key message motd mute nick node operator person room session setting status team token upgrade watch"},
		{"", "s", "session setting status"},
		{"nick", "", "history list permit refuse refused register release rename reserve show unregister"},
		{"-o json session", "", "kick list"},
		{"node", "", "demote lead list promote remove"},
		{"room", "sh", "show"},
		{"nick list", "--", "--dir --json --output --stale"},
		{"token create", "--t", "--ttl"},
		{"ban", "", "add list remove"},
		{"mute add", "--", "--for --reason --dir --json --output --stale"},
		{"allow add", "--n", "--note"},
		{"audit", "--", "--by --last --since --dir --json --output --stale"},
		{"nick show", "", ""},
		{"nonsense", "", "allow archive audit backup ban bot ca card hostkey key message motd mute nick node operator person room session setting status team token upgrade watch"},
	} {
		var got []string
		for _, word := range Complete(strings.Fields(c.line), c.begun) {
			name, what, _ := strings.Cut(word, "\t")
			if what == "" {
				t.Errorf("%s is not explained", name)
			}
			got = append(got, name)
		}
		if want := strings.Fields(c.want); !slices.Equal(got, want) {
			t.Errorf("%q and then %q: %q, want %q", c.line, c.begun, got, want)
		}
	}
}

func TestArgumentCompletionUsesListCommands(t *testing.T) {
	f := newPopulatedCluster(t)
	for line, want := range map[string]string{
		"node remove": "node name", "nick show": "nick nick", "nick rename": "nick nick", "key add": "nick nick", "ban add": "nick nick",
		"room show": "room room", "session kick": "session id", "setting set": "setting name", "token revoke": "token id",
		"watch alice": "nick nick", "node remove --json": "node name",
		"": "", "nick": "", "nick show alice": "", "nick rename alice": "", "setting set guests": "", "motd set": "", "operator add": "", "status": "",
	} {
		list, ok := Known(strings.Fields(line))
		if got := strings.Join(append(list.Args[:min(1, len(list.Args))], list.Field), " "); ok != (want != "") || ok && got != want {
			t.Errorf("%q: %s, want %s", line, got, want)
		}
	}
	for _, line := range []string{"node remove", "nick show", "room show", "session kick", "setting set", "token revoke"} {
		list, _ := Known(strings.Fields(line))
		if got := f.runRequest(sshfront.AdminRequest{Args: list.Args}); got.exit != 0 || got.out != "[]\n" && !strings.Contains(got.out, `"`+list.Field+`":"`) {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func TestOnlyWatchCommandRunsUntilInterrupted(t *testing.T) {
	for line, want := range map[string]bool{
		"watch": true, "watch alice": true, "--json watch": true, "-o json watch": true, "nick show watch": false, "status": false, "": false,
	} {
		if got := Endless(strings.Fields(line)); got != want {
			t.Errorf("%q: %v", line, got)
		}
	}
}

// forEachCommand calls visit with an example command line for each admin command except watch.
func forEachCommand(t *testing.T, visit func(words []string)) {
	arguments := map[string]string{
		"NAME": "alice", "OLD": "alice", "NEW": "alicia", "KEY": string(mallory), "WHO": "alice", "ROOM": "#lobby", "TEXT": "hello", "ID": "n2-c1", "VALUE": "0",
		"[NAME...]": "alice", "FILE": "-", "AGE": "30d",
	}
	var walk func(cmd *cobra.Command, path []string)
	walk = func(cmd *cobra.Command, path []string) {
		for _, child := range cmd.Commands() {
			walk(child, append(path[:len(path):len(path)], child.Name()))
		}
		if cmd.HasSubCommands() || cmd.Name() == "watch" {
			return
		}
		words := path
		for _, a := range strings.Fields(cmd.Use)[1:] {
			value, known := arguments[a]
			if path[0] == "setting" && a == "NAME" {
				value = "guests"
			}
			if !known {
				t.Errorf("%q: no example of %s", path, a)
			}
			words = append(words, value)
		}
		visit(words)
	}
	walk((&call{}).rootCommand(), nil)
}

// A command must reject --stale if and only if it can change the cluster. The test runs every command with --stale,
// and checks that the Changes function returns true for exactly the commands that reject the flag.
func TestEveryMutatingCommandIsClassifiedAsMutating(t *testing.T) {
	f := newPopulatedCluster(t)
	forEachCommand(t, func(words []string) {
		changes := strings.Contains(f.run(noTerminal, strings.Join(words, " ")+" --stale").err, "commands that only read")
		if got := Changes(words); got != changes {
			t.Errorf("Changes(%q) is %v", words, got)
		}
	})
	if Changes([]string{"watch"}) || !Changes([]string{"nonsense"}) {
		t.Error("a watch changes something, or what is not known does not")
	}
}
