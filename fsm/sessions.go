package fsm

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Purpose says what a session is for.
type Purpose uint32

// Purposes. The others are not told of a session for a command.
const (
	ForUser    Purpose = iota
	ForCommand         // a command without a terminal; from level 2 on
	ForBot             // a bot, which is announced as a user is; from level 3 on
	ForPipe            // lines that are piped into `ssh -T`; likewise
)

// At returns the purpose that an Attach can state at a feature level.
func (p Purpose) At(level uint64) Purpose {
	if level < 2 || (level < 3 && p > ForCommand) {
		return ForUser
	}
	return p
}

// stored returns the purpose that the state records for a session at a feature level.
func (p Purpose) stored(level uint64) lease.Purpose {
	switch {
	case level < 3:
		return lease.ForUnknown
	case p == ForCommand:
		return lease.ForCommand
	case p == ForBot:
		return lease.ForBot
	case p == ForPipe:
		return lease.ForPipe
	}
	return lease.ForTerminal
}

// hasSession reports whether a session is open.
func (t *tx) hasSession(s id.Session) bool {
	_, open := t.lease.Session(s)
	return open
}

// keyAllowed reports whether a key authenticates an identity, and the refusal if not. An
// empty key stands for the identity's first.
func (t *tx) keyAllowed(by id.Fingerprint, who id.Identity) (Answer, bool) {
	switch is, ok := t.keys.Who(cmp.Or(by, who.First())); {
	case !ok:
		return refuse(KeyDenied), false
	case is != who:
		return refuse(NotByKey), false
	}
	return Answer{}, true
}

// Parting says how a session ends.
type Parting uint32

// Partings. A name whose last session ends is in grace, unless its user gave it up.
const (
	LinkLost Parting = iota // nobody knows whether the user comes back
	SaidBye                 // the user left: the others are told at once
	GaveUp                  // the user gave the name up, too
	Finished                // the command is done that the session was for
)

// Leave returns the command by which a session ends, at a feature level.
func (p Parting) Leave(session id.Session, reads []Position, level uint64) Command {
	switch {
	case p == GaveUp:
		return Release{Session: session, Reads: reads}
	case level < 2:
		p = LinkLost
	}
	return Detach{Session: session, Reads: reads, How: p}
}

// Kick ends a session on behalf of an operator. If it was the last session on its name,
// the name is in grace.
type Kick struct {
	Session id.Session
	By      id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (Kick) Kind() Kind { return KindKick }

func (c Kick) fields(x *wire.Coder) Command {
	c.Session.Code(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Kick) run(t *tx) Answer {
	s, ok := t.lease.Session(c.Session)
	if !ok || !t.lease.Live(c.Session.Incarnation) {
		return refuse(NotThere)
	}
	return done(t.lease.Kick(t.Turn, s, t.keep(), turn.ByOperator, c.By))
}

// liveSession returns a session that exists and whose node lease is live. Only the
// incarnation that carries the session may act for it.
func (t *tx) liveSession(s id.Session) (lease.Session, bool) {
	if s.Incarnation != t.from {
		return lease.Session{}, false
	}
	row, ok := t.lease.Session(s)
	return row, ok && t.lease.Live(s.Incarnation)
}

// fenced returns the session if token is the one of its name, and the refusal otherwise.
func (t *tx) fenced(s id.Session, token id.Token) (lease.Session, Answer, bool) {
	row, ok := t.liveSession(s)
	if !ok {
		return row, refuse(NoSession), false
	}
	if t.lease.Row(row.Nick).Token != token {
		return row, refuse(Fenced), false
	}
	return row, Answer{}, true
}
