package cluster

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

type failedFuture struct{ err error }

func (f failedFuture) Error() error { return f.err }

func TestBatcherGoesOnAfterAFailedHandover(t *testing.T) {
	for name, begin := range map[string]func() raft.Future{
		"raft fails":           func() raft.Future { return failedFuture{errors.New("no")} },
		"the heir is too late": func() raft.Future { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTestNode(t)
			l := newTestLeadership(n.machine)
			l.opened, l.term = true, 7
			n.trans = &raftTransport{absences: newAbsences(t.Context(), n.replicates)}
			if err := n.transfer(t.Context(), l, begin); !errors.Is(err, ErrNotTaken) {
				t.Errorf("the handover ended with %v", err)
			}
			if released, asked := n.trans.absences.released == l.term, begin() != nil; released != asked {
				t.Errorf("failed appends are released: %v, but raft was asked: %v", released, asked)
			}
			l.enqueue([][]byte{proposal(1, 1)}, false, false)
			if !l.hasWork(0) {
				t.Error("the batcher still rests")
			}
		})
	}
}

// Raft may refuse all commands for as long as a leadership transfer can take, and no
// longer.
func TestWedgedRaftEndsTheNode(t *testing.T) {
	refused := fmt.Errorf("barrier: %w", raft.ErrLeadershipTransferInProgress)
	var w wedgeDetector
	for _, c := range []struct {
		at     time.Duration
		why    error
		opened bool
		want   bool
	}{
		{time.Second, refused, false, false},
		{time.Second + wedgeLimit, refused, false, false},
		{time.Second + wedgeLimit + 1, refused, false, true},
		{5 * time.Second, raft.ErrLeadershipLost, false, false},
		{6 * time.Second, refused, false, false},
		{6*time.Second + wedgeLimit, nil, false, false},
		{6*time.Second + wedgeLimit + 1, refused, false, false},
		{time.Hour, refused, true, false}, // a leadership that accepted commands lies between
	} {
		if got := w.wedged(c.why, c.opened, c.at); got != c.want {
			t.Errorf("at %v, after %v: %v, want %v", c.at, c.why, got, c.want)
		}
	}
}
