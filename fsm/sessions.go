package fsm

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Purpose is the kind of client that a session serves.
type Purpose uint32

// Session purposes. Sessions of exec commands are not announced to other users.
const (
	ForUser    Purpose = iota
	ForCommand         // an exec command without a terminal; requires level 2
	ForBot             // a bot, which is announced like any other user; requires level 3
	ForPipe            // input piped into `ssh -T`; requires level 3
)

// toLeasePurpose returns the purpose that the state records for a session at a feature level.
func (p Purpose) toLeasePurpose(level uint64) lease.Purpose {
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

// checkLoginKey reports whether a key authenticates an identity, and returns the refusal if not. An empty key means
// the identity's first key.
func (t *tx) checkLoginKey(key id.Fingerprint, who id.Identity) (Answer, bool) {
	switch owner, ok := t.keys.Who(cmp.Or(key, who.First())); {
	case !ok:
		return refuse(KeyDenied), false
	case owner != who:
		return refuse(NotByKey), false
	}
	return Answer{}, true
}

// EndReason is the reason why a session ends.
type EndReason uint32

// Reasons why a session ends. When its last session ends, a nickname enters its grace period, unless the user
// released it.
const (
	LinkLost     EndReason = iota // the connection was lost, and the user may reconnect
	SaidBye                       // the user quit, which is announced immediately
	ReleasedNick                  // the user quit and released the nickname
	Finished                      // the session's exec command has finished
)

// Leave returns the Release or Detach command that ends a session for reason p.
func (p EndReason) Leave(session id.Session, reads []Position) Command {
	if p == ReleasedNick {
		return Release{Session: session, Reads: reads}
	}
	return Detach{Session: session, Reads: reads, How: p}
}

// Kick ends a session on behalf of an operator. If the nickname has no other session, its grace period begins.
type Kick struct {
	Session id.Session
	By      id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (Kick) Kind() Kind { return KindKick }

func (c Kick) serializeFields(x *wire.Coder) Command {
	c.Session.Serialize(x)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c Kick) run(t *tx) Answer {
	s, ok := t.lease.Session(c.Session)
	if !ok || !t.lease.Live(c.Session.Incarnation) {
		return refuse(NotThere)
	}
	return okWithEvent(t.lease.Kick(t.Turn, s, t.nickExpiryPeriods(), turn.ByOperator, c.By))
}

// liveSession returns a session if it exists, its node lease is live, and it belongs to the proposing incarnation.
func (t *tx) liveSession(s id.Session) (lease.Session, bool) {
	if s.Incarnation != t.from {
		return lease.Session{}, false
	}
	row, ok := t.lease.Session(s)
	return row, ok && t.lease.Live(s.Incarnation)
}

// checkFencingToken returns the session if it is live and token is the current fencing token of its nickname.
// Otherwise it returns a refusal.
func (t *tx) checkFencingToken(s id.Session, token id.Token) (lease.Session, Answer, bool) {
	row, ok := t.liveSession(s)
	if !ok {
		return row, refuse(NoSession), false
	}
	if t.lease.Row(row.Nick).Token != token {
		return row, refuse(Fenced), false
	}
	return row, Answer{}, true
}
