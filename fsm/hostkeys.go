package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/internal/learned"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
)

// LearnHostKey records that the client that logs in with Key knows an SSH host key. Key has
// authenticated on the node that proposes this. It needs no session, because a client learns a host key
// before it has one.
type LearnHostKey struct {
	Key     id.Fingerprint
	HostKey id.Fingerprint
}

// Kind implements Command.
func (LearnHostKey) Kind() Kind { return KindLearnHostKey }

func (c LearnHostKey) fields(x *wire.Coder) Command {
	wire.String(x, &c.Key, learned.MaxPrint)
	wire.String(x, &c.HostKey, learned.MaxPrint)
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
	t.learned.Record(t.Turn, c.Key, c.HostKey)
	t.learned.Trim(t.Turn, limit, 1)
	return Answer{Code: OK}
}

// learnedLimit returns the share of limit.all.people.bytes for the records of LearnHostKey. They need a limit
// of their own, because a key that has never had a session is not forgotten with a user.
func (s *State) learnedLimit() int { return int(s.setting.Get(setting.LimitPeopleBytes)) / 16 }

// KnowsHostKey reports whether the client that logs in with a key is recorded as knowing a host key.
func (s *State) KnowsHostKey(key, hostKey id.Fingerprint) bool { return s.learned.Knows(key, hostKey) }
