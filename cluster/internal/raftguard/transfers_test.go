package raftguard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/timing"
)

type failedFuture struct{}

func (failedFuture) Error() error { return errors.New("no") }

func TestFailedTransferReleasesAppendsAndDelaysTheNext(t *testing.T) {
	clock, trans := fake.NewClock(), &Transport{timing: timing.New(), backoff: newAppendBackoff(t.Context(), nil)}
	transfers := NewTransfers(clock, trans)
	if transfers.MayBegin(7) != nil || transfers.Await(t.Context(), 7, failedFuture{}) == nil || trans.backoff.released != 7 {
		t.Errorf("the appends of term %d are released", trans.backoff.released)
	}
	clock.Advance(transferPause - 1)
	if transfers.MayBegin(7) == nil || transfers.MayBegin(8) != nil {
		t.Error("the pause is not that of the term with the failure")
	}
	clock.Advance(1)
	if transfers.MayBegin(7) != nil {
		t.Error("the pause does not end")
	}
}

// Raft may refuse all commands for as long as a leadership transfer can take, and no
// longer.
func TestWedgedRaftEndsTheNode(t *testing.T) {
	refused := fmt.Errorf("barrier: %w", raft.ErrLeadershipTransferInProgress)
	var w WedgeDetector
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
		if got := w.Wedged(c.why, c.opened, c.at); got != c.want {
			t.Errorf("at %v, after %v: %v, want %v", c.at, c.why, got, c.want)
		}
	}
}
