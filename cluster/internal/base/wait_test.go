package base

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestWaitEndsOnceEnoughCallsSucceed(t *testing.T) {
	for _, c := range []struct {
		answers string // one letter per call: y for yes, n for no, s for silent
		needed  int
		want    bool
		waits   bool
	}{
		{"yys", 2, true, false}, {"yns", 2, false, true}, {"ynn", 2, false, false}, {"snsy", 1, true, false}, {"", 1, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got := AtLeastN(ctx, []rune(c.answers), c.needed, func(ctx context.Context, answer rune) bool {
				if answer == 's' {
					<-ctx.Done()
				}
				return answer == 'y'
			})
			if waited := ctx.Err() != nil; got != c.want || waited != c.waits {
				t.Errorf("%d of %q: %v, waited to the end: %v", c.needed, c.answers, got, waited)
			}
		})
	}
}

func TestFirstHaltDeterminesStopCause(t *testing.T) {
	env, first := NewEnv(NodeInfo{}, nil, hclog.NewNullLogger()), errors.New("first")
	if env.IsStopping() {
		t.Error("a new node is ending")
	}
	env.Halt(first)
	env.Halt(errors.New("second"))
	env.Stop()
	if cause := context.Cause(env.Stopped()); cause != first || !env.IsStopping() {
		t.Errorf("the node stops because of %v", cause)
	}
}
