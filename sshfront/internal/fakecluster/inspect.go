package fakecluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/turn"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/testkey"
)

// Until polls a condition that no channel reports.
func Until(t testing.TB, what string, ok func() bool) {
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

// WantKept compares the texts in the history of a place.
func (w *World) WantKept(place string, want ...string) {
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

// LastSaid returns the newest message of a place.
func (w *World) LastSaid(place string) (text string) {
	w.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 1) {
			text = m.Text
		}
	})
	return text
}

// Texts returns the messages of the lobby.
func (w *World) Texts() string {
	var all []string
	w.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last("#lobby", 50) {
			all = append(all, m.Text)
		}
	})
	return strings.Join(all, "|")
}

// KeptDraft reports whether the state has a draft of a user.
func (w *World) KeptDraft(who string) (kept bool) {
	w.N1.View(func(st *fsm.State) { _, kept = st.Drafts().Of(testkey.ID(who)) })
	return kept
}

// Knows reports whether the state has a record of a user.
func (w *World) Knows(name string) (known bool) {
	w.N1.View(func(st *fsm.State) { _, known = st.People().Get(testkey.ID(name)) })
	return known
}

// Away returns since when a user is away in the state.
func (w *World) Away(name string) (a fsm.Away, is bool) {
	w.N1.View(func(st *fsm.State) { a, is = st.Away(testkey.ID(name)) })
	return a, is
}

// CheckState returns an error if the state breaks an invariant.
func (w *World) CheckState() error {
	return fsm.Query(w.N1.View, (*fsm.State).Invariants)
}

// Said returns the texts that were said in a place, from all events.
func (w *World) Said(place string) (all []string) {
	events, _, _ := w.Events.Next(0, 1<<30)
	for _, e := range events {
		if e.Kind == turn.Said && e.Place == place {
			all = append(all, e.Text)
		}
	}
	return all
}
