package host

import (
	"context"
	"errors"
	"sync"
	"time"

	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/limit/gate"
)

// maxResultWait limits how long the answer to an operator's change waits for the result to be written to the audit
// log.
const maxResultWait = time.Second

// Apply proposes a change. See Propose for idempotencyKey and done. A change by which a cluster operator gives access
// to a private room requires an audit entry, which is normally committed first. If this node learns that the room is
// private only when the change is answered, the entry is written afterwards.
func (a *Attachment) Apply(idempotencyKey string, change chat.Change, done func(fsm.Answer, error)) {
	if change.HasLateCallWord {
		a.Log("called nobody", "because", "a letter or digit stands before the call word of a program")
	}
	if change.Audit == nil {
		a.Propose(idempotencyKey, change.Command, done)
		return
	}
	entry := fsm.BeginAuditEntry{Who: a.client.who}
	if from, ok := gate.AddressOf(a.client.addr); ok {
		entry.Address = from.String()
	}
	a.auditor.start(func(ctx context.Context) { done(a.applyAudited(ctx, change, entry)) })
}

func (a *Attachment) applyAudited(ctx context.Context, change chat.Change, entry fsm.BeginAuditEntry) (fsm.Answer, error) {
	h := a.client.host
	recorded, err := h.beginAuditEntry(ctx, entry, change.Audit())
	if err != nil {
		return fsm.Answer{}, errors.Join(ErrUnsent, DeclineReason(err))
	}
	answer, err := awaitAnswer(ctx, func(done func(fsm.Answer, error)) { a.Propose("", change.Command, done) })
	if err != nil {
		return answer, err // the audit entry stays without a result
	}
	var result audit.Result
	if answer.Code != fsm.OK {
		result = audit.Result{Exit: 1, Error: answer.Code.String()}
	} else if recorded.IsZero() {
		recorded, _ = h.beginAuditEntry(ctx, entry, change.Audit()) // if this fails, only the node's log records the action
	}
	if !recorded.IsZero() {
		ctx, cancel := context.WithTimeout(ctx, maxResultWait)
		defer cancel()
		_, _ = h.Cluster.Propose(ctx, fsm.EndAuditEntry{Entry: recorded, Result: result})
	}
	return answer, nil
}

// beginAuditEntry logs an operator's command and adds it to the audit log. It returns a zero event if the command is
// empty.
func (h *Host) beginAuditEntry(ctx context.Context, entry fsm.BeginAuditEntry, command string) (id.Event, error) {
	if command == "" {
		return id.Event{}, nil
	}
	h.Logger.Info("command of an operator", "key", entry.Who, "from", entry.Address, "command", command)
	entry.Command = command
	answer, err := h.Cluster.Propose(ctx, entry)
	if err == nil && answer.Code != fsm.OK {
		err = ErrUnsent
	}
	return answer.Event, err
}

// auditor manages the goroutine that applies a change and writes its audit entry. A session has only one change in
// flight at a time.
type auditor struct {
	running sync.WaitGroup
	cancel  context.CancelFunc // nil before the first start
}

func (a *auditor) start(apply func(context.Context)) {
	a.stop()
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	a.cancel = cancel
	a.running.Go(func() { apply(ctx) })
}

func (a *auditor) stop() {
	if a.cancel != nil {
		a.cancel()
	}
	a.running.Wait()
}
