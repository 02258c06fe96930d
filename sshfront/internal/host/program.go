package host

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/lang"
)

// A command or a bot has no user who could decide. So it waits for its login, and repeats what the
// cluster did not answer.

const (
	// RetryPause is how long a program waits before it repeats a command.
	RetryPause = 200 * time.Millisecond
	// maxAnswerTime is how long Do waits for an answer, over changes of the leader.
	maxAnswerTime = time.Minute
	// purposeLevel is the feature level from which the state keeps programs from ending terminals.
	purposeLevel = 3
)

// Refusal is why the cluster refuses what a command without a terminal asks for.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Login gives a program a session under a name, and returns the answer of the cluster. The error is
// an *End.
func (a *Attachment) Login(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	h := a.client.host
	ctx, cancel := context.WithTimeout(ctx, h.Limits.Commit)
	defer cancel()
	answer, err := a.NameRequest(n)(ctx)
	if err != nil {
		return answer, &End{Cause: Unreachable, Text: a.client.Lang().Text("%s has no answer from the other nodes.", h.NodeName)}
	}
	a.NameAnswered(n, answer)
	if answer.Code != fsm.OK {
		return answer, a.nameRefused(n, answer)
	}
	a.Look()
	return answer, nil
}

func (a *Attachment) nameRefused(n lease.Nick, answer fsm.Answer) *End {
	return &End{Cause: NameRefused, Text: a.Texts().NameRefused(n, answer), Code: answer.Code}
}

// takeForProgram asks for the first name of a program, which must not end a terminal. Below
// purposeLevel the node refuses it if the user has as many sessions as they may have.
func (h *Host) takeForProgram(ctx context.Context, seat Seat, who id.Identity, n lease.Nick) (fsm.Answer, error) {
	level := fsm.QueryLevel(h.View)
	if level >= purposeLevel {
		return seat.Take(ctx, n)
	}
	done, ok := h.logins.turn(ctx, who)
	if !ok {
		return fsm.Answer{}, ErrUnsent
	}
	defer done()
	var limit, open int64
	h.View(func(st *fsm.State) {
		limit, open = st.Settings().Get(setting.LimitSessions), int64(len(st.Lease().Of(who)))
	})
	if open >= limit {
		return fsm.TooManySessions(limit), nil
	}
	return seat.Take(ctx, n)
}

// logins lets the programs of a user log in one after the other, so that each sees the sessions of
// those before it.
type logins struct {
	mu      sync.Mutex
	running map[id.Identity]chan struct{} // closed when the login is over
}

// turn waits until no other program of a user logs in. The caller calls done, unless ctx has ended
// before.
func (l *logins) turn(ctx context.Context, who id.Identity) (done func(), ok bool) {
	mine := make(chan struct{})
	for {
		l.mu.Lock()
		other := l.running[who]
		if other == nil {
			if l.running == nil {
				l.running = map[id.Identity]chan struct{}{}
			}
			l.running[who] = mine
		}
		l.mu.Unlock()
		if other == nil {
			return func() {
				l.mu.Lock()
				defer l.mu.Unlock()
				delete(l.running, who)
				close(mine)
			}, true
		}
		select {
		case <-other:
		case <-ctx.Done():
			return nil, false
		}
	}
}

// Check returns an *End if the session of a program has ended for good. It follows a new name that
// an operator has given. A program calls it after each wake-up. That is cheap while no event has
// come that could change the access.
func (a *Attachment) Check() error {
	h, holds := a.client.host, a.Seat().Holds()
	if holds.Attached && holds.Nick.Key != a.name.Key {
		a.SetName(holds.Nick)
	}
	if !a.Access.Live || !holds.Attached || a.Access.at != h.Cluster.Feed().Head() {
		a.Look()
	}
	if a.Access.Live && holds.Refused == nil && h.Health().Standing != Lost {
		return nil
	}
	switch end := a.WhyEnded(); {
	case end != nil:
		if end.Cause == Excluded {
			a.TurnAway()
		}
		return end
	case h.Health().Standing == Lost:
		return &End{Cause: Unreachable, Text: a.client.Lang().Text("%s has been cut off for too long. Connect to another node.", h.NodeName)}
	case holds.Attached || holds.Refused == nil:
		return nil
	case holds.Refused.Code == fsm.NoSession:
		return &End{Cause: Ended, Text: a.client.Lang().Text("The session has ended. Connect again.")}
	}
	return a.nameRefused(a.name, *holds.Refused)
}

// Repeats reports whether a program sends a command again after an answer: if it is not known to
// have been applied, or if the node has lost the session meanwhile. It calls Check before.
func Repeats(answer fsm.Answer, err error) bool {
	return err != nil || answer.Code == fsm.NoSession || answer.Code == fsm.Stale || answer.Code == fsm.Fenced
}

// Do proposes a change and waits. It repeats the command until the state machine has
// accepted or refused it or the node declines it, so it must not matter if it is applied twice. wake is the signal that
// the attachment raises. An error is an *End, a result of Declined, or ErrUnsent or ErrUnknown by errors.Is.
func (a *Attachment) Do(ctx context.Context, wake Signal, line string, change ops.Change) (fsm.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, maxAnswerTime)
	defer cancel()
	for unsure := ErrUnsent; ; {
		answer, err := awaitAnswer(ctx, func(done func(fsm.Answer, error)) { a.Apply(line, change, done) })
		if !Repeats(answer, err) {
			return answer, nil
		}
		if ctx.Err() != nil && errors.Is(err, ErrUnknown) {
			return fsm.Answer{}, ErrUnknown
		}
		if err != nil && !errors.Is(err, ErrUnsent) {
			unsure = ErrUnknown
		}
		switch err := cmp.Or(Declined(err), a.Check()); {
		case err != nil && unsure == ErrUnknown:
			return fsm.Answer{}, lang.New("%s The last request was sent, and %s", a.client.Lang().Error(err), ErrUnknown)
		case err != nil:
			return fsm.Answer{}, err
		case !pause(ctx, RetryPause, wake):
			return fsm.Answer{}, lang.New("%s cannot reach the others: %s", a.client.host.NodeName, unsure)
		}
	}
}

// awaitAnswer calls propose, and waits for the call of done. It returns ErrUnknown if ctx ends first.
func awaitAnswer(ctx context.Context, propose func(done func(fsm.Answer, error))) (fsm.Answer, error) {
	type result struct {
		answer fsm.Answer
		err    error
	}
	answered := make(chan result, 1)
	propose(func(answer fsm.Answer, err error) { answered <- result{answer, err} })
	select {
	case r := <-answered:
		return r.answer, r.err
	case <-ctx.Done():
		return fsm.Answer{}, ErrUnknown
	}
}

// MarkIdle records that no person types in this session, so that a program that runs for long does
// not keep its user from being away.
func (a *Attachment) MarkIdle() {
	a.Propose("", fsm.SetIdle{Idle: true}.By, func(fsm.Answer, error) {})
}
