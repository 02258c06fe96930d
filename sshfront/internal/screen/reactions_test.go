package screen

import (
	"testing"

	"moniker/sshfront/lang"
)

func TestReactionsShareALine(t *testing.T) {
	r := reactions{to: "alice", text: "it is four\nnot five", order: []string{"+1", "tada"}, by: map[string][]string{"+1": {"bob", "carol"}, "tada": {"dave"}}}
	if got, want := r.line(lang.English), "bob and carol +1, dave tada to alice: it is four ..."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
