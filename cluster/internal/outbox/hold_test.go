package outbox

import (
	"slices"
	"testing"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
)

func TestGateHoldsMessagesAndWhatTheirSessionsSendNext(t *testing.T) {
	s := New(fake.NewClock(), timing.New(), func() uint64 { return fsm.Newest })
	s.Open(1)
	var g Gate
	var numbered []string
	propose := func(session uint64, name string, c fsm.Command) {
		g.Propose(s, id.Session{Incarnation: 1, Number: session}, c, func(fsm.Answer, error) { numbered = append(numbered, name) })
	}
	g.Hold(true)
	propose(1, "post", fsm.Post{Text: "bye"})
	propose(1, "part", fsm.Part{})
	propose(2, "delete", fsm.Amend{})
	g.Hold(false)
	propose(2, "later", fsm.Post{Text: "hi"})
	s.Close(1, nil) // completes the callers in the order of their numbers
	if want := []string{"delete", "post", "part", "later"}; !slices.Equal(numbered, want) {
		t.Errorf("numbered %q, want %q", numbered, want)
	}
}
