package outbox

import (
	"maps"
	"slices"
	"testing"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
)

func TestBackpressurePreservesCommandOrderWithinSession(t *testing.T) {
	s := New(fake.NewClock(), timing.New(), func() uint64 { return fsm.Newest })
	s.Open(1)
	var g Backpressure
	var numbered []string
	propose := func(session uint64, name string, c fsm.Command) {
		g.Propose(s, id.Session{Incarnation: 1, Number: session}, c, func(fsm.Answer, error) { numbered = append(numbered, name) })
	}
	g.SetReason(base.ErrBusy)
	propose(1, "post", fsm.Post{Text: "bye"})
	propose(1, "part", fsm.Part{})
	propose(2, "delete", fsm.Amend{})
	g.SetReason(nil)
	propose(2, "later", fsm.Post{Text: "hi"})
	s.Close(1, nil) // calls the callbacks in sequence order
	if want := []string{"delete", "post", "part", "later"}; !slices.Equal(numbered, want) {
		t.Errorf("numbered %q, want %q", numbered, want)
	}
}

func TestFullDiskRefusesMessagesImmediatelyButAllowsOtherCommands(t *testing.T) {
	s := New(fake.NewClock(), timing.New(), func() uint64 { return fsm.Newest })
	s.Open(1)
	var g Backpressure
	got := map[string]error{}
	propose := func(name string, c fsm.Command) {
		g.Propose(s, id.Session{Incarnation: 1, Number: 1}, c, func(_ fsm.Answer, err error) { got[name] = err })
	}
	g.SetReason(base.ErrBusy)
	propose("held", fsm.Post{Text: "bye"})
	propose("part after it", fsm.Part{})
	g.SetReason(base.ErrDiskFull)
	propose("post", fsm.Post{Text: "hi"})
	propose("edit", fsm.Amend{Text: "ho"})
	propose("delete", fsm.Amend{})
	want := map[string]error{"held": base.ErrDiskFull, "post": base.ErrDiskFull, "edit": base.ErrDiskFull}
	if !maps.Equal(got, want) || len(s.NextBundle()) != 2 {
		t.Errorf("got %v, want %v and two commands in the stream", got, want)
	}
}
