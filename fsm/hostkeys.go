package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/internal/learned"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// LearnHostKey records that the client that logs in with Key knows an SSH host key. Key has
// authenticated on the node that proposes this. It needs no session, because a client learns a host key
// before it has one.
type LearnHostKey struct {
	Key     id.Fingerprint
	HostKey id.Fingerprint
	Node    string // name of the node at which the client has learned it; empty if the user has added it for all nodes
}

// Kind implements Command.
func (LearnHostKey) Kind() Kind { return KindLearnHostKey }

func (c LearnHostKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, learned.MaxPrint)
	wire.String(x, &c.HostKey, learned.MaxPrint)
	wire.String(x, &c.Node, member.MaxName)
	return c
}

func (c LearnHostKey) run(t *tx) Answer {
	switch {
	case !room.Sound(c.Key.Own()) || c.HostKey == "":
		return refuse(BadName)
	case c.Key.Own().Guest():
		return refuse(NoKey)
	}
	limit := t.learnedLimit()
	if t.full() {
		limit = min(limit, t.learned.Bytes()) // so that a new row takes the place of the oldest one
	}
	t.learned.Record(t.Turn, c.Key, c.HostKey, c.Node)
	t.learned.Trim(t.Turn, limit, 1)
	return Answer{Code: OK}
}
