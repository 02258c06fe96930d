package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/learned"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// LearnHostKey records that an SSH client has learned a host key. The Key field is the client's login key, which the
// proposing node must have authenticated. The command needs no session, because a client learns host keys before its
// session exists.
type LearnHostKey struct {
	Key     id.Fingerprint
	HostKey id.Fingerprint
	Node    string // the name of the node that sent the host key; empty if the user added the key for all nodes
}

// Kind implements Command.
func (LearnHostKey) Kind() Kind { return KindLearnHostKey }

func (c LearnHostKey) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Key, learned.MaxFingerprintLen)
	wire.String(x, &c.HostKey, learned.MaxFingerprintLen)
	wire.String(x, &c.Node, member.MaxName)
	return c
}

func (c LearnHostKey) run(t *tx) Answer {
	switch {
	case !room.ValidPartner(c.Key.Own()) || c.HostKey == "":
		return refuse(BadName)
	case c.Key.Own().Guest():
		return refuse(NoKey)
	}
	limit := t.learnedHostKeysLimit()
	if t.isUserDataFull() {
		limit = min(limit, t.learned.Bytes()) // the table may not grow, so a new row replaces the oldest row
	}
	t.learned.Record(t.Turn, c.Key, c.HostKey, c.Node)
	t.learned.Trim(t.Turn, limit, 1)
	return Answer{Code: OK}
}
