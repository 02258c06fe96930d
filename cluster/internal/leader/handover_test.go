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
			guard := new(openGuard)
			h := &Handover{timing: timing.New(), transfers: guard}
			if err := h.transfer(t.Context(), l, begin); !errors.Is(err, base.ErrNotTaken) {
				t.Errorf("the handover ended with %v", err)
			}
			if asked := begin() != nil; (guard.awaited == l.term) != asked {
				t.Errorf("the guard has seen a transfer of term %d, but raft was asked: %v", guard.awaited, asked)
			}
			l.enqueue([][]byte{proposal(1, 1)}, false, false)
			if !l.hasWork(0) {
				t.Error("the batcher still rests")
			}
		})
	}
}

// openGuard allows every transfer, and records its term.
type openGuard struct{ awaited uint64 }

func (*openGuard) MayBegin(uint64) error { return nil }

func (g *openGuard) Await(_ context.Context, term uint64, f raft.Future) error {
	g.awaited = term
	return f.Error()
}
