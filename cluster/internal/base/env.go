package base

import (
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/id"
)

// NodeInfo describes a node. See cluster.Config for the fields.
type NodeInfo struct {
	Self                   id.Node
	Name, Cluster, Release string
	Peer, SSH              string
	Level                  uint64
	Bootstrap              bool
	Process                uint64 // random number that distinguishes this process from other processes of the same node; never zero
}

// Env is the environment that a node's components share: its description, clock, logger and lifecycle.
type Env struct {
	NodeInfo
	Clock Clock
	Log   hclog.Logger

	Ready   *Latch // set once the node starts serving; by then it has applied every entry committed before startup
	Removed *Latch // set once the node knows that it is no longer a member
	Leaving *Latch // set once the node begins to end its incarnation deliberately

	stopped  context.Context
	stop     context.CancelCauseFunc
	haltOnce sync.Once
}

// NewEnv returns the Env of a node that has just started.
func NewEnv(info NodeInfo, clock Clock, log hclog.Logger) *Env {
	e := &Env{NodeInfo: info, Clock: clock, Log: log, Ready: NewLatch(), Removed: NewLatch(), Leaving: NewLatch()}
	e.stopped, e.stop = context.WithCancelCause(context.Background())
	return e
}

// Stopped returns a context that is canceled when the node stops. Its cause is the error passed to Halt, or
// context.Canceled if Stop was called.
func (e *Env) Stopped() context.Context { return e.stopped }

// Stop stops the node without an error.
func (e *Env) Stop() { e.stop(context.Canceled) }

// Halt stops the node with a fatal error. Only the first call has an effect.
func (e *Env) Halt(reason error) {
	e.haltOnce.Do(func() {
		e.Log.Error("this node stops: " + reason.Error())
		e.stop(reason)
	})
}

// IsStopping reports whether the node is stopping, either gracefully or after a fatal error.
func (e *Env) IsStopping() bool { return e.stopped.Err() != nil || e.Leaving.IsSet() }
