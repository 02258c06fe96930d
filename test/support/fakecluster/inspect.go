package fakecluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
)

// WaitUntil polls ok until it returns true, and fails the test on timeout. Use it for conditions that no channel
// signals.
func WaitUntil(t testing.TB, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	for late := time.After(fake.Patience); !ok(); {
		select {
		case <-tick.C:
		case <-late:
			t.Fatalf("never %s", what)
		}
	}
}

// AssertHistory checks that the in-memory history of a place contains exactly the given texts.
func (w *Cluster) AssertHistory(place string, want ...string) {
	w.t.Helper()
	var got []string
	w.Mu.RLock()
	defer w.Mu.RUnlock()
	for _, m := range w.Log.State.History().Last(place, 100) {
		got = append(got, m.Text)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s has %q, want %q", place, got, want)
	}
}

// LastMessageText returns the text of the newest message in a place.
func (w *Cluster) LastMessageText(place string) (text string) {
	w.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 1) {
			text = m.Text
		}
	})
	return text
}

// LobbyTexts returns the texts of the lobby's recent messages, joined by "|".
func (w *Cluster) LobbyTexts() string {
	var all []string
	w.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last("#lobby", 50) {
			all = append(all, m.Text)
		}
	})
	return strings.Join(all, "|")
}

// HasDraft reports whether the state has a saved draft for a user.
func (w *Cluster) HasDraft(who string) (kept bool) {
	w.N1.View(func(st *fsm.State) { _, kept = st.Drafts().NewestOf(testkey.ID(who)) })
	return kept
}

// HasUser reports whether the state has a record of a user.
func (w *Cluster) HasUser(name string) (known bool) {
	w.N1.View(func(st *fsm.State) { _, known = st.Users().Get(testkey.ID(name)) })
	return known
}

// AwayStatus returns a user's away status, and reports whether the user is away.
func (w *Cluster) AwayStatus(name string) (a fsm.Away, is bool) {
	w.N1.View(func(st *fsm.State) { a, is = st.Away(testkey.ID(name)) })
	return a, is
}

// CheckState returns an error if the state breaks an invariant.
func (w *Cluster) CheckState() error {
	return fsm.Query(w.N1.View, (*fsm.State).Invariants)
}

// PostedTexts returns the texts of all messages posted in a place, according to the event feed.
func (w *Cluster) PostedTexts(place string) (all []string) {
	events, _, _ := w.Events.Next(0, 1<<30)
	for _, e := range events {
		if e.Kind == turn.Said && e.Place == place {
			all = append(all, e.Text)
		}
	}
	return all
}
