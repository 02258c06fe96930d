package chat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
)

// noteAfter says a text a millisecond later, and returns the note that its author gets.
func (w *testCluster) noteAfter(name, text string) string {
	w.t.Helper()
	w.Now = w.Now.Add(id.Millisecond)
	c := w.callOf(name)
	c.Now = time.Time{} // as for send and bots
	out := Say(c, text, false)
	w.applyFor(name, out.Propose)
	return out.Done()
}

func (w *testCluster) wantNote(name, text, want string) {
	w.t.Helper()
	if got := w.noteAfter(name, text); got != want {
		w.t.Errorf("after %q: %q, want %q", text, got, want)
	}
}

func TestMentionOfAbsentUserIsNoted(t *testing.T) {
	const left = " left at 2026-01-06 10:30 UTC and is not connected."
	for text, want := range map[string]string{
		"can Bob look at it?":       "bob" + left,
		"ask dave":                  "dave" + left,
		"请张伟看一下":                    "张伟" + left,
		"carol, bob: look":          "carol is away: lunch\nbob" + left,
		"erin: look":                "erin is not in #dev and will not see this.",
		"thanks, @erin.":            "erin is not in #dev and will not see this.",
		"@erin你好":                   "erin is not in #dev and will not see this.",
		"erin has said so":          "",
		"write to me@erin.org":      "",
		"see https://x.org/bob now": "",
		"`bob` and bobby":           "",
		"alice: frank, @zed":        "",
	} {
		w := office(t, "alice", "bob", "carol", "dave", "frank")
		w.connectWith("张伟", identityOf("zhang"), 1)
		w.join("张伟", "#dev")
		w.connect("erin", 1)
		w.mustDo("carol", "/away lunch")
		w.mustDo("bob", "/ignore alice") // which the note must not show
		w.disconnect("bob")
		w.disconnect("张伟")
		w.goesHome("dave")
		w.wantNote("alice", text, want)
	}
}

func TestNoteComesOnceInAWhile(t *testing.T) {
	w := office(t, "alice", "bob", "carol")
	w.wantNote("alice", "bob: one", "")
	w.mustDo("bob", "/away")
	w.wantNote("alice", "bob: two", "bob is away")
	w.wantNote("alice", "bob: three", "")
	w.wantNote("carol", "bob: four", "bob is away")
	w.waitUntil("11:31:00")
	w.wantNote("alice", "bob: five", "bob is away 1 h 1 min")
	w.disconnect("bob")
	w.wantNote("alice", "bob: six", "bob left at 2026-01-06 11:31 UTC and is not connected.")
	w.wantNote("alice", "bob: seven", "")
}

func TestEditThatAddsAMentionIsNoted(t *testing.T) {
	w := office(t, "alice", "bob", "carol")
	edit := func(line, want string) {
		t.Helper()
		if got := w.mustDo("alice", line).Done(); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	w.wantNote("alice", "one", "")
	w.wantNote("alice", "carol: two", "")
	w.mustDo("bob", "/away")
	w.mustDo("carol", "/away")
	edit("/edit carol: 2", "") // the mention is not new
	w.wantNote("alice", "three", "")
	edit("/edit bob: three", "bob is away")
	edit("/edit s/one/bob: one/", "")
	w.waitUntil("11:31:00")
	edit("/edit s/2/2, @bob/", "bob is away 1 h")
}

func TestReplyToAbsentUserIsNoted(t *testing.T) {
	w := office(t, "alice", "bob")
	w.apply(0, fsm.RaiseLevel{Level: fsm.Newest})
	w.wantNote("bob", "who can?", "")
	c := w.callOf("alice")
	c.Target.Pick = w.State.History().Last("#dev", 1)[0].ID
	w.mustDo("bob", "/away")
	for _, want := range []string{"bob is away", ""} {
		out := Say(c, "I can", false)
		w.applyFor("alice", out.Propose)
		if out.Done() != want {
			t.Errorf("%q, want %q", out.Done(), want)
		}
	}
}

func TestEveryLineForAUserWhoHasLeftTheRoomIsNoted(t *testing.T) {
	w := office(t, "alice", "bob")
	w.wantNote("alice", "bob: are you there", "")
	w.mustDo("bob", "/part #dev")
	w.wantNote("alice", "bob: please restart db2", "bob is not in #dev and will not see this.")
	w.wantNote("alice", "@bob hello?", "bob is not in #dev and will not see this.")
}

func TestConversationNotesThatThePartnerHasLeft(t *testing.T) {
	w := office(t, "alice", "bob")
	w.do("alice", "/query bob")
	w.wantNote("alice", "one", "")
	w.disconnect("bob")
	w.wantNote("alice", "two", "bob is not connected and will see this at the next login.")
	w.wantNote("alice", "three", "")
}

func TestNotesAreBounded(t *testing.T) {
	w := office(t, "alice")
	var all []string
	for i := range ops.MembersPerLock {
		name := fmt.Sprint("user", i, "x")
		w.connect(name, 1)
		w.join(name, "#dev")
		w.disconnect(name)
		all = append(all, "@"+name)
	}
	w.wantNote("alice", "ask user7x", "") // the room is too large to try each name
	w.Now = w.Now.Add(id.Second)
	c, looks := w.callOf("alice"), 0
	c.View = func(f func(*fsm.State)) { looks++; f(w.State) }
	out := Say(c, strings.Join(all[:300], " "), false)
	w.applyFor("alice", out.Propose)
	const maxNotes, maxNoted = 3, 10 // notes after a message, and users for whom the history is searched
	if got := out.Done(); strings.Count(got, "\n") != maxNotes || !strings.HasSuffix(got, "/names shows who is.") || looks > 2*maxNoted {
		t.Errorf("%d looks: %s", looks, got)
	}
}

func TestNoteHasNoAwayTextOfAMutedUser(t *testing.T) {
	w := office(t, "alice", "bob", "carol")
	w.mustDo("bob", "/away rude words")
	w.mustDo("alice", "/mute bob")
	w.wantNote("carol", "bob: hi", "bob is away")
}

func TestNoteHasNoAwayTextOfAnIgnoredUser(t *testing.T) {
	w := office(t, "alice", "bob")
	w.mustDo("bob", "/away rude words")
	w.mustDo("alice", "/ignore bob")
	w.wantNote("alice", "ask bob", "bob is away")
}
