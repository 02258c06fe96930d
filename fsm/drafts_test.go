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

func draftText(place string, all ...string) draft.Text { return draft.Text{Place: place, Lines: all} }

func TestDraftIsRetainedUntilRestored(t *testing.T) {
	st, a, b := newHarnessAtLevel(t, 2), incA+200, incB+200
	s := sessionID(a, 1)
	token := st.attach(s, alice, nick("alice")).Token
	st.mustApply(a, KeepDraft{s, token, draftText("#lobby", "old")})
	old, _ := st.s.Drafts().NewestOf(alice)
	st.mustApply(a, KeepDraft{s, token, draftText("#ops", "half a li", "unsent")})
	if len(st.last.Events) > 0 {
		t.Errorf("a draft is private, and caused %+v", st.last.Events)
	}
	st.mustApply(a, Detach{Session: s})
	kept, _ := cloneViaSnapshot(t, st.s).Drafts().NewestOf(alice)
	if !reflect.DeepEqual(kept.Text, draftText("#ops", "half a li", "unsent")) {
		t.Fatalf("%+v is kept", kept)
	}
	s = sessionID(b, 1)
	st.attach(s, alice, nick("alice"))
	st.wantRefused(b, TakeDraft{s, token, old.Kept}, NotThere)
	st.mustApply(b, TakeDraft{s, token, kept.Kept})
	st.wantRefused(b, TakeDraft{s, token, kept.Kept}, NotThere)
	if len(st.last.Events) > 0 {
		t.Errorf("the refusal emitted %+v, want no event", st.last.Events)
	}
}

func TestInvalidDraftsAreRefused(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	st.mustApply(inc, SetSetting{setting.Guests, 1, ""})
	s, guest := sessionID(inc, 1), sessionID(inc, 2)
	token := st.attach(s, alice, nick("alice")).Token
	guests := st.attach(guest, id.Guest("1"), nick("guest")).Token
	half := strings.Repeat("x", draft.MaxBytes/2+1)
	st.wantRefused(inc, KeepDraft{guest, guests, draftText("#lobby", "x")}, NoKey)
	st.wantRefused(inc, KeepDraft{s, token + 9, draftText("#lobby", "x")}, Fenced)
	st.wantRefused(inc, KeepDraft{s, token, draftText("#lobby")}, TooLong)
	st.wantRefused(inc, KeepDraft{s, token, draftText("", "x")}, TooLong)
	st.wantRefused(inc, KeepDraft{s, token, draftText("#lobby", half, half)}, TooLong)
	st.mustApply(inc, Detach{Session: s})
	st.wantRefused(inc, KeepDraft{s, token, draftText("#lobby", "x")}, NoSession)
}

func TestDraftExpires(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	s := sessionID(inc, 1)
	st.mustApply(inc, KeepDraft{s, st.attach(s, alice, nick("alice")).Token, draftText("#lobby", "x")})
	until := st.now.Add(draft.Life)
	st.mustApply(inc, Release{Session: s})
	st.now = until - 1
	st.tick()
	if _, kept := st.s.Drafts().NewestOf(alice); !kept {
		t.Fatal("it is gone too early")
	}
	if due, some := st.s.Due(); !some || due > until {
		t.Fatalf("the next Tick is due at %d, %v", due, some)
	}
	st.now = until
	st.tick()
	if _, kept := st.s.Drafts().NewestOf(alice); kept {
		t.Fatal("it is kept for ever")
	}
}

func TestDraftIsDeletedWithItsUser(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	s := sessionID(inc, 1)
	st.mustApply(inc, KeepDraft{s, st.attach(s, bob, nick("bob")).Token, draftText("#lobby", "x")})
	st.mustApply(inc, Release{Session: s})
	s = sessionID(inc, 2)
	st.mustApply(inc, OpenCode{s, st.attach(s, alice, nick("alice")).Token, keyring.Proof{1}})
	st.mustApply(inc, AddKey{bob.First(), keyring.Proof{1}})
	if d, kept := st.s.Drafts().NewestOf(bob); kept {
		t.Fatalf("%+v is kept", d)
	}
}

// formatDrafts returns the first line of each of alice's drafts, oldest first.
func (st *harness) formatDrafts() string {
	var all []string
	for _, d := range st.s.Drafts().All(alice) {
		all = append(all, d.Place+" "+d.Lines[0])
	}
	return strings.Join(all, ", ")
}

func TestDraftsFromSeveralTerminalsAreRetained(t *testing.T) {
	st, inc := newUpgradedHarness(t), incA+200
	s := sessionID(inc, 1)
	token := st.attach(s, alice, nick("alice")).Token
	keep := func(place, text string) Proposal {
		return st.nextProposal(inc, KeepDraft{s, token, draftText(place, text)})
	}
	want := func(drafts string) {
		t.Helper()
		st.reloadFromSnapshot()
		if st.formatDrafts() != drafts {
			t.Fatalf("the drafts are %q, want %q", st.formatDrafts(), drafts)
		}
	}
	st.applyEntry(keep("#a", "one"), keep("#b", "two"), keep("#a", "three")) // several terminals disconnect at the same time
	want("#a one, #b two, #a three")
	second := st.s.Drafts().All(alice)[1].Kept
	st.mustApply(inc, TakeDraft{s, token, second})
	st.wantRefused(inc, TakeDraft{s, token, second}, NotThere)
	want("#a one, #a three")
	st.applyEntry(keep("#a", "one"))
	want("#a three, #a one")
	st.applyEntry(keep("#c", "4"), keep("#c", "5"))
	first := st.now.Add(draft.Life)
	st.advanceTime(id.Second)
	st.applyEntry(keep("#c", "6"))
	want("#a three, #a one, #c 4, #c 5, #c 6")
	st.now = first
	st.tick()
	want("#c 6")
}
