package outbox

import (
	"context"
	"errors"

	"moniker/cluster/internal/base"
	"moniker/fsm"
)

// Wait is a caller that waits for its answer.
type Wait struct {
	ch chan struct{}
	a  fsm.Answer
	e  error
}

// NewWait returns a Wait without an answer.
func NewWait() *Wait { return &Wait{ch: make(chan struct{})} }

// Done completes the caller.
func (w *Wait) Done(a fsm.Answer, err error) {
	w.a, w.e = a, err
	close(w.ch)
}

// Result returns the answer, or ErrUnknown if ctx or the node ends first.
func (w *Wait) Result(ctx, stopped context.Context) (fsm.Answer, error) {
	select {
	case <-w.ch:
		return w.a, w.e
	default:
	}
	select {
	case <-w.ch:
		return w.a, w.e
	case <-ctx.Done():
		return fsm.Answer{}, errors.Join(base.ErrUnknown, ctx.Err())
	case <-stopped.Done():
		return fsm.Answer{}, base.ErrUnknown
	}
}
