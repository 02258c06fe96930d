package host

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/auditlog"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/limit/gate"
	"moniker/sshfront/limit/ratelimit"
)

// CommandBuilder builds a state machine command from a session ID and the fencing token of the session's nickname.
type CommandBuilder = func(id.Session, id.Token) fsm.Command

// Apply proposes a change. Every operation of package chat reaches the cluster this way, on all interfaces. See Propose
// for idempotencyKey and done.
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
	send := func(done func(fsm.Answer, error)) { a.Propose("", change.Command, done) }
	a.audit.Start(auditlog.Change{Entry: entry, Describe: change.Audit, Propose: send}, done)
}

// Propose sends a command to the cluster. If the command is a message and idempotencyKey is not empty, the cluster
// does not post a retry with the same key a second time. done is called once, on any goroutine, and must not block.
func (a *Attachment) Propose(idempotencyKey string, build CommandBuilder, done func(fsm.Answer, error)) {
	message := false
	a.Seat().Do(func(s id.Session, token id.Token) fsm.Command {
		c := build(s, token)
		if post, is := c.(fsm.Post); is {
			post.IdempotencyKey, message = idempotencyKey, true
			return post
		}
		return c
	}, func(answer fsm.Answer, err error) {
		if err == nil && answer.Code == fsm.OK && message {
			a.client.host.counts.linesPosted.Add(1)
		}
		if message && propose.DeclineReason(err) != nil {
			if earlier, found := a.findAnswerByIdempotencyKey(idempotencyKey); found {
				answer, err = earlier, nil
			}
		}
		done(answer, err)
	})
}

// findAnswerByIdempotencyKey returns the answer for a message that the cluster has already accepted under the
// idempotency key. A node that declines a retry of that message returns this answer instead of an error. After an
// error, the author would send the message a second time.
func (a *Attachment) findAnswerByIdempotencyKey(idempotencyKey string) (answer fsm.Answer, found bool) {
	answer.Code = fsm.OK
	a.client.host.View(func(st *fsm.State) { answer.Event, found = st.Users().FindPost(a.client.who, idempotencyKey) })
	return answer, found && idempotencyKey != ""
}

// NextStep returns the next change of a multi-step operation, after the previous change was accepted. The command of
// the next change counts against the write rate limit.
func (a *Attachment) NextStep(accepted chat.Change) (chat.Change, error) {
	next, err := accepted.NextStep()
	if next.Command != nil {
		a.client.host.RateLimiter.Charge(a.rateKey(ratelimit.Write), time.Now())
	}
	return next, err
}
