package outbox

import (
	"context"
	"errors"

	"moniker/cluster/internal/base"
	"moniker/fsm"
)

// Future lets a caller wait for the answer to a command.
type Future struct {
	ch chan struct{}
	a  fsm.Answer
	e  error
}

// NewFuture returns a Future that has not been completed.
func NewFuture() *Future { return &Future{ch: make(chan struct{})} }

// Complete stores the result and wakes the waiting caller. It may be called only once.
func (f *Future) Complete(a fsm.Answer, err error) {
	f.a, f.e = a, err
	close(f.ch)
}

// Result waits for the answer. It returns ErrUnknown if ctx ends or the node stops first.
func (f *Future) Result(ctx, stopped context.Context) (fsm.Answer, error) {
	select {
	case <-f.ch:
		return f.a, f.e
	default:
	}
	select {
	case <-f.ch:
		return f.a, f.e
	case <-ctx.Done():
		return fsm.Answer{}, errors.Join(base.ErrUnknown, ctx.Err())
	case <-stopped.Done():
		return fsm.Answer{}, base.ErrUnknown
	}
}
