package host

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/gate"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/scheduler"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// Way is how a user comes in.
type Way string

// Ways, as the log shows them.
const (
	Terminal Way = "terminal" // also moniker chat
	Pipe     Way = "pipe"     // lines that are piped into `ssh -T`
	Command  Way = "command"  // its login and logout are not announced
	Bot      Way = "bot"
)

// Build returns a command of the state machine for a session and the token of its name.
type Build = func(id.Session, id.Token) fsm.Command

// Attachment is a client's session in the cluster. It belongs to one goroutine, except for Seat.
type Attachment struct {
	Access Access // as of the last Look

	client   *Client
	way      Way
	seat     atomic.Pointer[Seat]
	name     lease.Nick // as the user knows it; zero while the session has none
	onSeat   func()
	listener listener
	reading  bool   // there is a Reader, so messages wake the listener
	place    string // see Reader.LookAt
	waiting  bool   // the next line is counted as held back
	turned   bool   // the client is counted as turned away
	auditor  auditor
}

// Attach returns an attachment without a name for the client, which is identified. onSeat is
// called when the seat or the health of the node has changed, and onEvents when there may be events
// for the user. Neither may block. The caller calls Close.
func (c *Client) Attach(way Way, onSeat, onEvents func()) *Attachment {
	a := &Attachment{client: c, way: way, onSeat: onSeat, listener: listener{wake: onEvents}}
	a.Reopen()
	return a
}

// programSeat is a Seat that can also record that it is for a bot or a pipe.
type programSeat interface {
	ForBot()
	ForPipe()
}

// seatsQueue is the scheduler's queue for changed seats. They have their own, because a new leader changes all at once.
const seatsQueue = "seats"

// Reopen takes a new seat for the identity that the client has now. The caller has left the old one.
func (a *Attachment) Reopen() {
	c := a.client
	seat := c.host.Cluster.Open(c.who, c.key, func() { c.host.Scheduler.Wake(scheduler.Events, seatsQueue, a.onSeat) })
	if from, ok := gate.AddressOf(c.addr); ok {
		seat.From(from.String())
	}
	switch s, knows := seat.(programSeat); {
	case a.way == Command:
		seat.ForCommand()
	case a.way == Bot && knows:
		s.ForBot()
	case a.way == Pipe && knows:
		s.ForPipe()
	}
	a.seat.Store(&seat)
}

// Client returns the client that is attached.
func (a *Attachment) Client() *Client { return a.client }

// Seat returns the present seat. Any goroutine may call it.
func (a *Attachment) Seat() Seat { return *a.seat.Load() }

// Name returns the name of the session as its user knows it. It is zero while there is none.
func (a *Attachment) Name() lease.Nick { return a.name }

// Named reports whether the session has a name.
func (a *Attachment) Named() bool { return a.name.Key != "" }

// SetName records the name that the session has, as all others see it. A user who logs in as ALICE
// is still alice, because only /nick changes the spelling.
func (a *Attachment) SetName(n lease.Nick) {
	a.client.host.View(func(st *fsm.State) {
		if is := st.Lease().Name(n.Key); is.Owner == a.client.who {
			n = is.Nick
		}
	})
	a.name = n
}

// NameRequest returns a function that asks the present seat for a name. Any goroutine may call that,
// and the owner of the attachment then calls NameAnswered.
func (a *Attachment) NameRequest(n lease.Nick) func(context.Context) (fsm.Answer, error) {
	h := a.client.host
	who := a.client.who
	seat := a.Seat()
	program := a.way != Terminal && !a.Named()
	return func(ctx context.Context) (fsm.Answer, error) {
		if program {
			return h.takeForProgram(ctx, seat, who, n)
		}
		return seat.Take(ctx, n)
	}
}

// NameAnswered records the answer to a NameRequest. A login waits for its turn here.
func (a *Attachment) NameAnswered(n lease.Nick, answer fsm.Answer) {
	counts := &a.client.host.counts
	switch {
	case answer.Code != fsm.OK:
		counts.namesRefused.Add(1)
		a.Log("name refused", "wanted", n.Display, "because", answer.Code)
	case a.Named():
		a.Log("changed name", "to", n.Display)
		a.SetName(n)
	default:
		a.client.host.Scheduler.Wait(scheduler.Login, scheduler.Shared) // one entry can answer the logins of a crowd
		a.SetName(n)
		counts.begun.Add(1)
		a.Log("joined")
	}
}

// DropName records that the session has no name any more, and logs why. A reason that the state has, such
// as a ban, takes the place of because.
func (a *Attachment) DropName(because string) {
	if a.Named() {
		if end := a.WhyEnded(); end != nil {
			because = end.because
		}
		a.Log("left", "because", because)
		a.client.host.counts.ended.Add(1)
		a.name = lease.Nick{}
	}
}

// Close ends the session, and waits for the answer of the cluster for limit at most. Without an
// answer the session ends with the lease of the node. Close then waits for its turn in the scheduler.
func (a *Attachment) Close(how fsm.Parting, because string, limit time.Duration) error {
	a.StopListening()
	a.auditor.stop()
	a.DropName(because)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	_, err := a.Seat().Leave(ctx, how)
	a.client.host.Scheduler.Wait(scheduler.Departure, scheduler.Shared) // one entry can answer a crowd that leaves
	return err
}

// StopListening ends the calls of onEvents, until the next Look.
func (a *Attachment) StopListening() { a.client.host.audience.leave(&a.listener) }

// Look takes Access from the newest applied state.
func (a *Attachment) Look() {
	c, session := a.client, a.Seat().Holds().Session
	c.host.View(func(st *fsm.State) { a.Access.load(st, c, session) })
	a.listen()
}

// listen puts the session into the groups whose events it needs.
func (a *Attachment) listen() {
	who := a.client.who
	groups := append(make([]group, 0, 8), group{}, userGroup(who))
	terminal := a.way == Terminal || a.way == Pipe
	if a.reading {
		for _, name := range a.Access.Rooms {
			if terminal || a.place == "" || a.place == name {
				groups = append(groups, group{ofMessages, name})
			}
			switch {
			case terminal && a.place == name:
				groups = append(groups, group{ofScreen, name})
			case a.way == Bot || a.place == name:
				groups = append(groups, group{ofRecords, name})
			}
		}
	}
	if partner, private := ops.Partner(a.place, who); private && terminal {
		groups = append(groups, group{ofScreen, string(partner)})
	}
	if a.way == Bot {
		groups = append(groups, group{of: ofLogins})
	}
	a.client.host.audience.listen(&a.listener, groups)
}

// Again has onEvents called once more, for a session that has left events unread.
func (a *Attachment) Again() {
	a.client.host.Scheduler.Wake(scheduler.Events, scheduler.Shared, a.listener.wake)
}

// Wait returns when the user may make one more request. If that is now, it returns zero and counts
// the request.
func (a *Attachment) Wait(cost Cost, now time.Time) time.Time {
	h := a.client.host
	at := h.spend(budget{a.client.who, cost, a.way != Terminal}, now)
	if !at.IsZero() && !a.waiting {
		h.counts.heldBack.Add(1)
	}
	a.waiting = !at.IsZero()
	return at
}

// Propose sends a command to the cluster. If it is a message and line is not "", that is its id, and
// the cluster does not say it twice. done is called once, on any goroutine, and must not block.
func (a *Attachment) Propose(line string, build Build, done func(fsm.Answer, error)) {
	message := false
	a.Seat().Do(func(s id.Session, token id.Token) fsm.Command {
		c := build(s, token)
		if post, is := c.(fsm.Post); is {
			post.Line, message = line, true
			return post
		}
		return c
	}, func(answer fsm.Answer, err error) {
		if err == nil && answer.Code == fsm.OK && message {
			a.client.host.counts.linesSaid.Add(1)
		}
		if message && Declined(err) != nil {
			if earlier, said := a.earlierAnswer(line); said {
				answer, err = earlier, nil
			}
		}
		done(answer, err)
	})
}

// Actor returns the user of the session, in no place.
func (a *Attachment) Actor() ops.Actor {
	actor := a.client.Actor()
	actor.Nick, actor.Person = a.name, a.client.Person
	return actor
}

// Texts returns the user as the reader of texts, in the client's language and in UTC.
func (a *Attachment) Texts() texts.User {
	c := a.client
	u := texts.User{View: c.host.Cluster.View, Node: c.host.NodeName, Who: c.who, Key: c.key, Name: a.name, Lang: c.Lang()}
	if h := a.Seat().Holds(); h.Attached {
		u.Held = h.Nick
	}
	return u
}

// SetLang is Client.SetLang.
func (a *Attachment) SetLang(l lang.Lang) { a.client.SetLang(l) }

// Log logs what the user did, or what happened to their session.
func (a *Attachment) Log(what string, more ...any) {
	args := []any{"name", a.name.Display, "key", id.Short(a.client.who), "session", a.Seat().Holds().Session.Short(), "from", a.client.addr}
	if a.way != Terminal {
		args = append(args, "way", string(a.way))
	}
	a.client.host.Logger.Info(what, append(args, more...)...)
}

// Cause is why a session has ended, or could not begin.
type Cause byte

// Causes.
const (
	Excluded    Cause = iota + 1 // a ban, or the allowlist
	KeyRemoved                   // the key was removed
	KeyMoved                     // the key belongs to another user
	Ended                        // by an operator, or because the user has too many sessions
	NameRefused                  // End.Code has the refusal
	Unreachable                  // the node has no answer from the others
	Erased                       // the user was erased
)

// End is the reason for which a session has ended, or could not begin.
type End struct {
	Cause Cause
	Text  string // for the user
	Code  fsm.Code

	ByNode bool // the state still has the session, and the node does not let it stay

	because string // for the log; set by WhyEnded
}

func (e *End) Error() string { return e.Text }

// Unwrap returns ErrUnsent if the node is unreachable, and a Refusal otherwise.
func (e *End) Unwrap() error {
	if e.Cause == Unreachable {
		return ErrUnsent
	}
	return Refusal(e.Text)
}

// WhyEnded returns why the state has ended the session or does not let it stay. It returns nil if
// the state has no reason. Then the session is live, or the node has lost its lease and attaches
// it again.
func (a *Attachment) WhyEnded() *End {
	c, holds := a.client, a.Seat().Holds()
	var v verdict
	var why turn.Why
	open, erased := false, false
	c.host.View(func(st *fsm.State) {
		v = c.judge(st)
		why = endOf(st, c.who, holds.Session, a.name.Key)
		erased = st.Forgotten(c.who, holds.Token)
		_, open = st.Lease().Session(holds.Session)
	})
	switch {
	case erased:
		return a.erased()
	case v.removed:
		return &End{Cause: KeyRemoved, Text: a.Texts().SessionEnded(turn.KeyGone), because: v.rule()}
	case v.who != c.who:
		return &End{Cause: KeyMoved, Text: a.Texts().Refused(fsm.Answer{Code: fsm.NotByKey}), because: "the key belongs to another user"}
	case !v.stays():
		return &End{Cause: Excluded, Text: c.whyNotAllowed(v), ByNode: open, because: v.rule()}
	case why == turn.ByOperator && v.unlisted: // the user cannot connect again
		return &End{Cause: Excluded, Text: c.whyNotAdmitted(v), because: v.rule()}
	}
	because, ended := map[turn.Why]string{turn.GaveWay: "too many sessions", turn.ByOperator: "ended by an operator", turn.Barred: "banned"}[why]
	if !ended {
		return nil
	}
	return &End{Cause: Ended, Text: a.Texts().SessionEnded(why), because: because}
}

// ErasedSince returns an end if the user was erased after the last event that a client has seen, and else nil.
// A client that comes back by itself must not make the user again.
func (a *Attachment) ErasedSince(seen id.Event) *End {
	erased := fsm.Query(a.client.host.View, func(st *fsm.State) bool { return st.ForgottenSince(a.client.who, seen) })
	if erased {
		return a.erased()
	}
	return nil
}

func (a *Attachment) erased() *End {
	return &End{Cause: Erased, Text: a.Texts().SessionEnded(turn.Erased), because: "erased"}
}

// TurnAway counts and logs, once, that a rule of admission keeps the client out.
func (a *Attachment) TurnAway() {
	if !a.turned {
		a.turned = true
		a.client.TurnedAway()
	}
}

// endOf returns why a session of who has ended, or zero if the state does not remember. name is
// the last name that it was seen with. An operator may have renamed it since.
func endOf(st *fsm.State, who id.Identity, session id.Session, name string) turn.Why {
	for _, key := range append([]string{name}, st.Lease().Owned(who)...) {
		for _, e := range slices.Backward(st.OwnerLog().Of(key)) {
			if e.Kind == turn.Detached && e.Session == session {
				return e.Why
			}
		}
	}
	return 0
}
