package base

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestAgreeEndsWhenEnoughHaveAgreed(t *testing.T) {
	for _, c := range []struct {
		answers string // yes, no, or silent
		needed  int
		want    bool
		waits   bool
	}{
		{"yys", 2, true, false}, {"yns", 2, false, true}, {"ynn", 2, false, false}, {"snsy", 1, true, false}, {"", 1, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got := Agree(ctx, []rune(c.answers), c.needed, func(ctx context.Context, answer rune) bool {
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

func TestOnlyTheFirstHaltCounts(t *testing.T) {
	env, first := NewEnv(About{}, nil, hclog.NewNullLogger()), errors.New("first")
	if env.IsEnding() {
		t.Error("a new node is ending")
	}
	env.Halt(first)
	env.Halt(errors.New("second"))
	env.Stop()
	if why := context.Cause(env.Stopped()); why != first || !env.IsEnding() {
		t.Errorf("the node stops because of %v", why)
	}
}
