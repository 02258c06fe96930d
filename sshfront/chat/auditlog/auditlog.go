// Package auditlog records that a cluster operator joins a private room, or invites to it, without being a member.
// Package chat decides which changes those are, in Change.Audit.
//
// The audit entry is committed before its change, and the change is not proposed without it. If this node learns that
// the room is private only when the change is answered, the entry is written afterwards.
package auditlog

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront/chat/propose"
)

// changeTimeout limits the wait for a change and its entries, including leader changes.
const changeTimeout = time.Minute

// maxResultWait limits how long the answer to an operator's change waits for the result to be written to the audit
// log.
const maxResultWait = time.Second

// Cluster proposes the audit entries, which belong to no session.
type Cluster interface {
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
}

// Change is a change that may need an audit entry.
type Change struct {
	Entry    fsm.BeginAuditEntry // without its Command
	Describe func() string       // returns the entry's Command, or "" if the current state requires no entry
	Propose  propose.Func
}

// Writer proposes the changes of one session with their audit entries, one at a time. It is not safe for concurrent use.
type Writer struct {
	Cluster Cluster
	Logger  hclog.Logger

	running sync.WaitGroup
	cancel  context.CancelFunc // nil before the first Start
}

// Start stops waiting for the previous change, and proposes c. It calls done once, on another goroutine.
func (w *Writer) Start(c Change, done func(fsm.Answer, error)) {
	w.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), changeTimeout)
	w.cancel = cancel
	w.running.Go(func() { done(w.apply(ctx, c)) })
}

// Stop stops waiting for the change in flight, and returns after its done callback has run.
func (w *Writer) Stop() {
	if w.cancel != nil {
		w.cancel()
	}
	w.running.Wait()
}

func (w *Writer) apply(ctx context.Context, c Change) (fsm.Answer, error) {
	recorded, err := w.beginEntry(ctx, c)
	if err != nil {
		return fsm.Answer{}, errors.Join(propose.ErrUnsent, propose.DeclineReason(err))
	}
	answer, err := propose.Await(ctx, c.Propose)
	if err != nil {
		return answer, err // the audit entry stays without a result
	}
	var result audit.Result
	if answer.Code != fsm.OK {
		result = audit.Result{Exit: 1, Error: answer.Code.String()}
	} else if recorded.IsZero() {
		recorded, _ = w.beginEntry(ctx, c) // if this fails, only the node's log records the action
	}
	if !recorded.IsZero() {
		ctx, cancel := context.WithTimeout(ctx, maxResultWait)
		defer cancel()
		_, _ = w.Cluster.Propose(ctx, fsm.EndAuditEntry{Entry: recorded, Result: result})
	}
	return answer, nil
}

// beginEntry logs an operator's change and adds it to the audit log. It returns a zero event if the change needs no
// entry.
func (w *Writer) beginEntry(ctx context.Context, c Change) (id.Event, error) {
	entry := c.Entry
	entry.Command = c.Describe()
	if entry.Command == "" {
		return id.Event{}, nil
	}
	w.Logger.Info("command of an operator", "key", entry.Who, "from", entry.Address, "command", entry.Command)
	answer, err := w.Cluster.Propose(ctx, entry)
	if err == nil && answer.Code != fsm.OK {
		err = propose.ErrUnsent
	}
	return answer.Event, err
}
