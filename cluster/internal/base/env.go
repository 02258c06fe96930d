package base

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/id"
)

// About describes a node. See cluster.Config for the fields.
type About struct {
	Self                   id.Node
	Name, Cluster, Release string
	Peer, SSH              string
	Level                  uint64
	Found                  bool
	Process                uint64 // a random number that differs between two processes of this node; never zero
}

// Env is the process in which the parts of a node run.
type Env struct {
	About
	Clock Clock
	Log   hclog.Logger

	Ready   *Latch // the node has served, so it has applied all that was committed before it started
	Removed *Latch // the node knows that it is no longer a member
	Leaving *Latch // the node is ending its incarnation on purpose

	stopped  context.Context
	stop     context.CancelCauseFunc
	haltOnce sync.Once
}

// NewEnv returns the Env of a node that has just started.
func NewEnv(about About, clock Clock, log hclog.Logger) *Env {
	e := &Env{About: about, Clock: clock, Log: log, Ready: NewLatch(), Removed: NewLatch(), Leaving: NewLatch()}
	e.stopped, e.stop = context.WithCancelCause(context.Background())
	return e
}

// Stopped returns a context that ends when the node stops. Its cause is the argument of Halt, or
// context.Canceled after Stop.
func (e *Env) Stopped() context.Context { return e.stopped }

// Stop stops the node without an error.
func (e *Env) Stop() { e.stop(context.Canceled) }

// Halt stops the node because it must not continue. Only the first call has an effect.
func (e *Env) Halt(why error) {
	e.haltOnce.Do(func() {
		e.Log.Error("this node stops: " + why.Error())
		e.stop(why)
	})
}

// IsEnding reports whether the node is stopping, on purpose or because it must.
func (e *Env) IsEnding() bool { return e.stopped.Err() != nil || e.Leaving.IsSet() }
