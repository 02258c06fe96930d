package fsm

import (
	"reflect"
	"strings"
	"testing"

	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/setting"
)

func lines(place string, all ...string) draft.Text { return draft.Text{Place: place, Lines: all} }

func TestDraftIsKeptUntilItIsTaken(t *testing.T) {
	st, a, b := storyAt(t, 2), incA+200, incB+200
	s := sess(a, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.ok(a, KeepDraft{s, token, lines("#lobby", "old")})
	old, _ := st.s.Drafts().Of(alice)
	st.ok(a, KeepDraft{s, token, lines("#ops", "half a li", "unsent")})
	if len(st.last.Events) > 0 {
		t.Errorf("a draft is private, and caused %+v", st.last.Events)
	}
	st.ok(a, Detach{Session: s})
	kept, _ := restored(t, st.s).Drafts().Of(alice)
	if !reflect.DeepEqual(kept.Text, lines("#ops", "half a li", "unsent")) {
		t.Fatalf("%+v is kept", kept)
	}
	s = sess(b, 1)
	st.attach(s, alice, nick("alice"))
	st.refused(b, TakeDraft{s, token, old.Kept}, NotThere)
	st.ok(b, TakeDraft{s, token, kept.Kept})
	st.refused(b, TakeDraft{s, token, kept.Kept}, NotThere)
	if len(st.last.Events) > 0 {
		t.Errorf("%+v", st.last.Events)
	}
}

func TestDraftsThatAreRefused(t *testing.T) {
	st, inc := newestStory(t), incA+200
	st.ok(inc, SetSetting{setting.Guests, 1, ""})
	s, guest := sess(inc, 1), sess(inc, 2)
	token := st.attach(s, alice, nick("alice")).Token
	guests := st.attach(guest, id.Guest("1"), nick("guest")).Token
	half := strings.Repeat("x", draft.MaxBytes/2+1)
	st.refused(inc, KeepDraft{guest, guests, lines("#lobby", "x")}, NoKey)
	st.refused(inc, KeepDraft{s, token + 9, lines("#lobby", "x")}, Fenced)
	st.refused(inc, KeepDraft{s, token, lines("#lobby")}, TooLong)
	st.refused(inc, KeepDraft{s, token, lines("", "x")}, TooLong)
	st.refused(inc, KeepDraft{s, token, lines("#lobby", half, half)}, TooLong)
	st.ok(inc, Detach{Session: s})
	st.refused(inc, KeepDraft{s, token, lines("#lobby", "x")}, NoSession)
}

func TestDraftExpires(t *testing.T) {
	st, inc := newestStory(t), incA+200
	s := sess(inc, 1)
	st.ok(inc, KeepDraft{s, st.attach(s, alice, nick("alice")).Token, lines("#lobby", "x")})
	until := st.now.Add(draft.Life)
	st.ok(inc, Release{Session: s})
	st.now = until - 1
	st.tick()
	if _, kept := st.s.Drafts().Of(alice); !kept {
		t.Fatal("it is gone too early")
	}
	if due, some := st.s.Due(); !some || due > until {
		t.Fatalf("the next Tick is due at %d, %v", due, some)
	}
	st.now = until
	st.tick()
	if _, kept := st.s.Drafts().Of(alice); kept {
		t.Fatal("it is kept for ever")
	}
}

func TestDraftIsForgottenWithItsUser(t *testing.T) {
	st, inc := newestStory(t), incA+200
	s := sess(inc, 1)
	st.ok(inc, KeepDraft{s, st.attach(s, bob, nick("bob")).Token, lines("#lobby", "x")})
	st.ok(inc, Release{Session: s})
	s = sess(inc, 2)
	st.ok(inc, OpenCode{s, st.attach(s, alice, nick("alice")).Token, keyring.Proof{1}})
	st.ok(inc, AddKey{bob.First(), keyring.Proof{1}})
	if d, kept := st.s.Drafts().Of(bob); kept {
		t.Fatalf("%+v is kept", d)
	}
}

// drafts returns the first line of each of alice's drafts, oldest first.
func (st *story) drafts() string {
	var all []string
	for _, d := range st.s.Drafts().All(alice) {
		all = append(all, d.Place+" "+d.Lines[0])
	}
	return strings.Join(all, ", ")
}

func TestDraftsOfSeveralTerminalsAreKept(t *testing.T) {
	st, inc := newestStory(t), incA+200
	s := sess(inc, 1)
	token := st.attach(s, alice, nick("alice")).Token
	keep := func(place, text string) Proposal { return st.proposal(inc, KeepDraft{s, token, lines(place, text)}) }
	want := func(drafts string) {
		t.Helper()
		st.reload()
		if st.drafts() != drafts {
			t.Fatalf("the drafts are %q, want %q", st.drafts(), drafts)
		}
	}
	st.entry(keep("#a", "one"), keep("#b", "two"), keep("#a", "three")) // lost at the same moment
	want("#a one, #b two, #a three")
	second := st.s.Drafts().All(alice)[1].Kept
	st.ok(inc, TakeDraft{s, token, second})
	st.refused(inc, TakeDraft{s, token, second}, NotThere)
	want("#a one, #a three")
	st.entry(keep("#a", "one"))
	want("#a three, #a one")
	st.entry(keep("#c", "4"), keep("#c", "5"))
	first := st.now.Add(draft.Life)
	st.pass(id.Second)
	st.entry(keep("#c", "6"))
	want("#a three, #a one, #c 4, #c 5, #c 6")
	st.now = first
	st.tick()
	want("#c 6")
}
