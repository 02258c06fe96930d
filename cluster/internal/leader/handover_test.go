package leader

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
)

type failedFuture struct{ err error }

func (f failedFuture) Error() error { return f.err }

func TestBatcherGoesOnAfterAFailedHandover(t *testing.T) {
	for name, begin := range map[string]func() raft.Future{
		"raft fails":           func() raft.Future { return failedFuture{errors.New("no")} },
		"the heir is too late": func() raft.Future { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			l := batcherWithDueTick()
			l.opened, l.term = true, 7
			h := &Handover{timing: timing.New(), transfers: failingGuard{}}
			if err := h.transfer(t.Context(), l, begin); !errors.Is(err, base.ErrNotTaken) {
				t.Errorf("the handover ended with %v", err)
			}
			l.enqueue([][]byte{proposal(1, 1)}, false, false)
			if !l.hasWork(0) {
				t.Error("the batcher still rests")
			}
		})
	}
}

// failingGuard allows every transfer, and returns the error of its future.
type failingGuard struct{}

func (failingGuard) MayBegin(uint64) error { return nil }

func (failingGuard) Await(_ context.Context, _ uint64, f raft.Future) error { return f.Error() }
