package fsm

import (
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
	"slices"
)

// Found creates a cluster of one node, which is its first voter. It does nothing if this
// cluster exists, and is refused if another one does. Level is the feature level that the
// cluster starts at; zero, as in all entries of release 0.1.0, is level 1.
type Found struct {
	Cluster string
	Node    id.Node
	Name    string
	Peer    string
	SSH     string
	Level   uint64
}

// Kind implements Command.
func (Found) Kind() Kind { return KindFound }

func (c Found) fields(x *wire.Coder) Command {
	wire.String(x, &c.Cluster, maxShort)
	wire.String(x, &c.Node, lease.MaxNode)
	wire.String(x, &c.Name, member.MaxName)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	wire.Added(x, &c.Level)
	return c
}

func (c Found) run(t *tx) Answer {
	if t.meta.cluster != "" {
		if t.meta.cluster == c.Cluster {
			return Answer{Code: OK}
		}
		return refuse(Exists)
	}
	if c.Cluster == "" || c.Node == "" || c.Name == "" {
		return refuse(BadName)
	}
	t.meta.cluster = c.Cluster
	level := max(1, c.Level)
	at := t.members.PutMember(t.Turn, member.Member{
		ID: c.Node, Name: c.Name, Peer: c.Peer, SSH: c.SSH, Role: member.Voter, Version: level, Wall: t.Wall,
	}, turn.MemberAdded)
	if level > 1 {
		t.raise(level, "")
	}
	return done(at)
}

// MakeToken creates a one-time join token that expires after TTL. Key256 is derived from
// the token's secret, which the state never holds.
type MakeToken struct {
	ID     string
	Key256 [32]byte
	Role   member.Role
	TTL    id.Duration
	By     id.Identity
}

// Kind implements Command.
func (MakeToken) Kind() Kind { return KindMakeToken }

func (c MakeToken) fields(x *wire.Coder) Command {
	wire.String(x, &c.ID, maxShort)
	x.Raw(c.Key256[:])
	wire.Byte(x, &c.Role)
	wire.Int(x, &c.TTL)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c MakeToken) run(t *tx) Answer {
	if c.ID == "" || c.TTL <= 0 || c.TTL > 30*id.Day || (c.Role != member.Voter && c.Role != member.NonVoter) {
		return refuse(BadName)
	}
	if _, ok := t.members.Token(c.ID); ok {
		return refuse(Exists)
	}
	var unused int64
	var over []member.Token
	for _, k := range t.members.Tokens() {
		switch {
		case k.Expires <= t.Now:
			over = append(over, k)
		case k.Used == "":
			unused++
		}
	}
	if limit := t.setting.Get(setting.LimitTokens); unused >= limit {
		return tooMany(limit)
	}
	for _, k := range over {
		t.members.DropToken(t.Turn, k, false)
	}
	return done(t.members.PutToken(t.Turn, member.Token{
		ID: c.ID, Key256: c.Key256, Role: c.Role, Expires: t.Now.Add(c.TTL), By: c.By, Wall: t.Wall,
	}, turn.TokenMade))
}

// RevokeToken deletes a join token. A node that has used it stays a member.
type RevokeToken struct{ ID string }

// Kind implements Command.
func (RevokeToken) Kind() Kind { return KindRevokeToken }

func (c RevokeToken) fields(x *wire.Coder) Command {
	wire.String(x, &c.ID, maxShort)
	return c
}

func (c RevokeToken) run(t *tx) Answer {
	k, ok := t.members.Token(c.ID)
	if !ok {
		return refuse(NotThere)
	}
	return done(t.members.DropToken(t.Turn, k, true))
}

// AddMember makes a node a member and uses up a join token. The same node may repeat it,
// because the answer to its first try may have been lost.
type AddMember struct {
	Token string
	Node  id.Node
	Name  string
	Peer  string
	SSH   string
}

// Kind implements Command.
func (AddMember) Kind() Kind { return KindAddMember }

func (c AddMember) fields(x *wire.Coder) Command {
	wire.String(x, &c.Token, maxShort)
	wire.String(x, &c.Node, lease.MaxNode)
	wire.String(x, &c.Name, member.MaxName)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	return c
}

func (c AddMember) run(t *tx) Answer {
	if c.Node == "" || c.Name == "" || c.Peer == "" {
		return refuse(BadName)
	}
	k, ok := t.members.Token(c.Token)
	if !ok || k.Expires <= t.Now || (k.Used != "" && k.Used != c.Node) {
		return refuse(NoSuchToken)
	}
	m, known := t.members.Member(c.Node)
	if known && m.Role == member.Removed {
		return refuse(Denied)
	}
	if other, taken := t.members.Named(c.Name); taken && other.ID != c.Node {
		return refuse(Exists)
	}
	if known {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitMembers); int64(t.members.Len()) >= limit {
		return tooMany(limit)
	}
	t.members.SetBarred(t.Turn, c.Name, false)
	k.Used = c.Node
	t.members.PutToken(t.Turn, k, turn.TokenSpent)
	return done(t.members.PutMember(t.Turn, member.Member{
		ID: c.Node, Name: c.Name, Peer: c.Peer, SSH: c.SSH, Role: k.Role, Wall: t.Wall,
	}, turn.MemberAdded))
}

// SetRole makes a member a voter or a non-voter. The leader brings raft's configuration in
// line.
type SetRole struct {
	Node id.Node
	Role member.Role
}

// Kind implements Command.
func (SetRole) Kind() Kind { return KindSetRole }

func (c SetRole) fields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	wire.Byte(x, &c.Role)
	return c
}

func (c SetRole) run(t *tx) Answer {
	m, ok := t.member(c.Node)
	switch {
	case !ok:
		return refuse(NoSuchNode)
	case c.Role != member.Voter && c.Role != member.NonVoter:
		return refuse(BadName)
	case m.Role == c.Role:
		return Answer{Code: OK}
	case c.Role == member.NonVoter && t.members.Voters() == 1:
		return refuse(LastVoter)
	}
	m.Role = c.Role
	return done(t.members.PutMember(t.Turn, m, turn.MemberChanged))
}

// RemoveMember removes a node for good: its key is refused, its node lease ends, and its
// names are in grace. The leader removes it from raft's configuration. The shared secret does
// not admit another node of its name.
type RemoveMember struct{ Node id.Node }

// Kind implements Command.
func (RemoveMember) Kind() Kind { return KindRemoveMember }

func (c RemoveMember) fields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	return c
}

func (c RemoveMember) run(t *tx) Answer {
	m, ok := t.member(c.Node)
	switch {
	case !ok:
		return refuse(NoSuchNode)
	case m.Role == member.Voter && t.members.Voters() == 1:
		return refuse(LastVoter)
	}
	t.members.SetBarred(t.Turn, m.Name, true)
	return done(t.removeMember(m))
}

func (t *tx) removeMember(m member.Member) id.Event {
	t.lease.End(t.Turn, m.Incarnation, t.grace(), turn.NodeRemoved)
	m.Role = member.Removed
	if t.meta.level >= 2 {
		t.members.NoteRemoval(t.Turn, m.ID)
	}
	return t.members.PutMember(t.Turn, m, turn.MemberRemoved)
}

// noteEarlierRemovals counts the removals of level 1, which have no time, from now.
func (t *tx) noteEarlierRemovals() {
	for _, m := range t.members.Members() {
		if m.Role == member.Removed {
			t.members.NoteRemoval(t.Turn, m.ID)
		}
	}
}

// ForgetMember deletes a node that was removed at least member.KeepRemoved ago, so that it does
// not count for limit.members any more. The leader proposes it. Tick cannot do this, because the
// row must stay as long as raft's configuration has the node.
type ForgetMember struct{ Node id.Node }

// Kind implements Command.
func (ForgetMember) Kind() Kind { return KindForgetMember }

func (c ForgetMember) fields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	return c
}

func (c ForgetMember) run(t *tx) Answer {
	if !t.members.MayForget(c.Node, t.Now) {
		return refuse(NoSuchNode)
	}
	t.members.Forget(t.Turn, c.Node)
	return Answer{Code: OK}
}

// AddOperator lets an identity use admin, by any of its keys, or changes the note if it
// may already.
type AddOperator struct {
	Identity id.Identity
	Note     string
	By       id.Identity
}

// Kind implements Command.
func (AddOperator) Kind() Kind { return KindAddOperator }

func (c AddOperator) fields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.Note, maxShort)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c AddOperator) run(t *tx) Answer {
	if c.Identity == "" {
		return refuse(BadName)
	}
	who, a, ok := t.person(c.Identity)
	if !ok {
		return a
	}
	c.Identity = who
	old, ok := t.members.Operator(c.Identity)
	if ok && old.Note == c.Note {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitOperators); !ok && int64(t.members.OperatorsLen()) >= limit {
		return tooMany(limit)
	}
	return done(t.members.PutOperator(t.Turn, member.Operator{ID: c.Identity, Note: c.Note, By: c.By, Wall: t.Wall}))
}

// RemoveOperator takes that away. Bans that had no effect on an operator take effect now.
type RemoveOperator struct{ Identity id.Identity }

// Kind implements Command.
func (RemoveOperator) Kind() Kind { return KindRemoveOperator }

func (c RemoveOperator) fields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	return c
}

func (c RemoveOperator) run(t *tx) Answer {
	who, _ := t.keys.Who(c.Identity.First())
	if _, ok := t.members.Operator(who); !ok {
		return refuse(NotThere)
	}
	at := t.members.DropOperator(t.Turn, who)
	if _, barred := t.Barred("", ban.Out, who); barred {
		t.endSessions(who, "")
	}
	for _, name := range slices.Clone(t.rooms.Of(who)) {
		if b, barred := t.bans.Get(ban.Key{Place: name, Kind: ban.Out, Subject: string(who)}); barred {
			t.removeFromRoom(name, who, turn.Barred, room.Actor{Who: b.By, Nick: b.ByNick}, b.Reason)
		}
	}
	return done(at)
}

// member returns a node that is a member and was not removed.
func (t *tx) member(n id.Node) (member.Member, bool) {
	m, ok := t.members.Member(n)
	return m, ok && m.Role != member.Removed
}
