package slash

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/chat/chathistory"
)

func TestUserCanEditAndDeleteOwnMessages(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.post("alice", "#lobby", "one")
	w.post("bob", "#lobby", "his")
	w.post("alice", "#lobby", "two apples")
	runAndCheck := func(line, want string) {
		t.Helper()
		if out, a := w.runAndApply("alice", line); out.Refused || a.Code != fsm.OK {
			t.Errorf("%s: %+v, %d", line, out, a.Code)
		}
		if got := joinMessageTexts(w.State.History().Last("#lobby", 9)); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	runAndCheck("/edit three", "one his three")
	runAndCheck("/edit 2 first", "first his three")
	runAndCheck("/edit 1 2 pears", "first his 2 pears")
	runAndCheck("/edit s／pears／a/b／", "first his 2 a/b")
	runAndCheck("/edit s|a/b|c/d|", "first his 2 c/d")
	runAndCheck("/edit ｓ、c/d、pears、ｇ", "first his 2 pears")
	runAndCheck("/edit s/pears/figs/", "first his 2 figs")
	runAndCheck("/edit 2 s/fir/wor", "worst his 2 figs")
	runAndCheck("/delete", "worst his ")
	runAndCheck("/edit +1 to that", "+1 to that his ")
	runAndCheck("/edit only", "only his ")
	runAndCheck("/delete 1", " his ")
	for line, want := range map[string]string{
		"/edit x":   "You have no message in #lobby that can be changed.",
		"/delete 3": "You have no message in #lobby that can be changed.",
	} {
		if got := w.run("alice", line); !got.Refused || got.Answer != want {
			t.Errorf("%s: %+v", line, got)
		}
	}
	w.post("alice", "#lobby", "last")
	for line, want := range map[string]string{
		"/edit 2 x":       "Only 1 message of yours in #lobby can be changed.",
		"/edit s/no/x/":   "No message of yours in #lobby contains that: no",
		"/edit 1 s/no/x/": "Your message does not contain that: last",
		"/edit s//a//b/":  "Not changed. Write s/OLD/NEW/, with no slash in OLD. /edit alone puts the message into your prompt.",
		"/edit s、a、l":     "Not changed. Write s/OLD/NEW/, with no slash in OLD. /edit alone puts the message into your prompt.",
		"/edit s/last//":  "Nothing would be left of the message. To delete it: /delete",
	} {
		if got := w.run("alice", line); !got.Refused || got.Answer != want {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

func TestReactCommandRefusesConfusableNick(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("carol", 1)
	w.post("carol", "#lobby", "hi")
	w.wantAnswer("alice", "/react caroI +1", "No user has the nickname caroI, but carol looks like it.")
	if out := w.run("alice", "/react @CAROL +1"); out.Refused {
		t.Errorf("/react = %+v, want no refusal", out)
	}
}

func TestReactCommandAddsAndRemovesReaction(t *testing.T) {
	w := newTestCluster(t, 1)
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.post("bob", "#lobby", "one")
	w.post("carol", "#lobby", "two")
	w.post("alice", "#lobby", "mine")
	runAndCheck := func(line, want string) {
		t.Helper()
		if out, a := w.runAndApply("alice", line); out.Refused || a.Code != fsm.OK {
			t.Errorf("%s: %+v, %d", line, out, a.Code)
		}
		var all []string
		for _, m := range w.State.History().Last("#lobby", 9) {
			for _, r := range m.Reactions {
				all = append(all, m.Text+" "+r.Text)
			}
		}
		if got := strings.Join(all, ", "); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	runAndCheck("/react +1", "two +1")
	runAndCheck("/react 2 :tada:", "one 🎉, two +1")
	runAndCheck("/react bob 🎉", "two +1")
	runAndCheck("/react @alice yes!", "two +1, mine yes!")
	runAndCheck("/react +1", "mine yes!")
	for line, want := range map[string]string{
		"/react 3 ok":      "You can react to only 2 messages of others in #lobby.",
		"/react dave ok":   "No user has the nickname dave. /names shows who is connected.",
		"/react **":        "A reaction is an emoji, a short code such as :tada:, or a word of at most 32 letters and digits.",
		"/react :no-such:": "A reaction is an emoji, a short code such as :tada:, or a word of at most 32 letters and digits.",
	} {
		if got := w.run("alice", line); !got.Refused || got.Answer != want {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

func TestOperatorDeletesMessagesOfOthers(t *testing.T) {
	w := newOpsRoom(t)
	for _, text := range []string{"one", "two", "three"} {
		w.post("bob", "#ops", text)
	}
	w.wantAnswer("bob", "/delete alice", "Only moderators can do that. #ops is moderated by alice.")
	w.mustRunAndApply("alice", "/delete bob 2")
	w.releaseNick("bob")
	w.mustRunAndApply("alice", "/delete bob")
	w.wantAnswer("alice", "/delete 2 bob", "Only 1 message of bob in #ops can be found.")
	w.wantAnswer("alice", "/delete bob 2", "Only 1 message of bob in #ops can be found.")
	w.wantAnswer("alice", "/delete carol", "carol has no message in #ops that can be found.")
	var left []string
	for _, m := range w.State.History().Last("#ops", 9) {
		if !m.Deleted() {
			left = append(left, m.Text)
		}
	}
	if strings.Join(left, " ") != "one" {
		t.Errorf("left is %q", left)
	}
}

// A nickname refers to its current owner, so /delete must not touch messages that a previous owner posted under that
// nickname.
func TestDeleteByNickSkipsMessagesOfFormerOwner(t *testing.T) {
	w := newOpsRoom(t)
	w.post("bob", "#ops", "of the first bob")
	w.renameAndExpireOldNick("bob", "robert")
	delete(w.users, "bob")
	w.connectWithIdentity("bob", identityOf("other"), 1)
	w.wantAnswer("alice", "/delete bob", "bob has no message in #ops that can be found.")
	w.wantAnswer("alice", "/delete bob all", "bob has no message in #ops that can be found.")
	w.mustConfirm("alice", "/delete robert all")
	if left := w.State.History().CountFrom("#ops", identityOf("bob")); left > 0 {
		t.Errorf("%d messages are left", left)
	}
}

func TestTombstonesAreCollapsed(t *testing.T) {
	w := newOpsRoom(t)
	w.post("alice", "#ops", "first")
	for range 25 {
		w.post("bob", "#ops", "buy")
	}
	w.post("alice", "#ops", "last")
	w.post("bob", "#ops", "buy")
	for _, m := range slices.Clone(w.State.History().Last("#ops", 100)) {
		if m.From == identityOf("bob") {
			w.mustApplyAsUser("alice", w.newCall("alice").Delete(chathistory.Said{Place: "#ops", Message: m}).Command)
		}
	}
	if got := joinMessageTexts(WithoutDeleted(w.State.History().Last("#ops", 100))); got != "first last " {
		t.Errorf("the room shows %q", got)
	}
}

func joinMessageTexts(list []history.Message) string {
	var out []string
	for _, m := range list {
		out = append(out, m.Text)
	}
	return strings.Join(out, " ")
}

func TestHitNumberMayHaveChineseBrackets(t *testing.T) {
	for word, want := range map[string]int{"[3]": 3, "【3】": 3, "3": 0, "【3": 0} {
		if got := parseHitNumber(word); got != want {
			t.Errorf("%s is hit %d, want %d", word, got, want)
		}
	}
}
