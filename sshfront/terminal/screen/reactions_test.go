package screen

import (
	"testing"

	"moniker/sshfront/text/lang"
)

func TestReactionsToOneMessageAreShownOnOneLine(t *testing.T) {
	r := reactionGroup{author: "alice", text: "it is four\nnot five", order: []string{"+1", "tada"},
		nicksByReaction: map[string][]string{"+1": {"bob", "carol"}, "tada": {"dave"}}}
	if got, want := r.format(lang.English), "bob and carol +1, dave tada to alice: it is four ..."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
