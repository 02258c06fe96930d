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

// Bootstrap bootstraps a cluster with one node as its first voter. It does nothing if the state already belongs to this
// cluster, and is refused if the state belongs to a different cluster. Level is the initial feature level. Zero,
// which release 0.1.0 always wrote, means level 1.
type Bootstrap struct {
	Cluster string
	Node    id.Node
	Name    string
	Peer    string
	SSH     string
	Level   uint64
}

// Kind implements Command.
func (Bootstrap) Kind() Kind { return KindBootstrap }

func (c Bootstrap) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Cluster, maxShortString)
	wire.String(x, &c.Node, lease.MaxNode)
	wire.String(x, &c.Name, member.MaxName)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	wire.Added(x, &c.Level)
	return c
}

func (c Bootstrap) run(t *tx) Answer {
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
		t.raiseLevel(level, "")
	}
	return okWithEvent(at)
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

func (c MakeToken) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.ID, maxShortString)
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
	var expired []member.Token
	for _, k := range t.members.Tokens() {
		switch {
		case k.Expires <= t.Now:
			expired = append(expired, k)
		case k.Used == "":
			unused++
		}
	}
	if limit := t.setting.Get(setting.LimitTokens); unused >= limit {
		return refuseTooMany(limit)
	}
	for _, k := range expired {
		t.members.DropToken(t.Turn, k, false)
	}
	return okWithEvent(t.members.PutToken(t.Turn, member.Token{
		ID: c.ID, Key256: c.Key256, Role: c.Role, Expires: t.Now.Add(c.TTL), By: c.By, Wall: t.Wall,
	}, turn.TokenMade))
}

// RevokeToken deletes a join token. A node that has already joined with the token remains a member.
type RevokeToken struct{ ID string }

// Kind implements Command.
func (RevokeToken) Kind() Kind { return KindRevokeToken }

func (c RevokeToken) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.ID, maxShortString)
	return c
}

func (c RevokeToken) run(t *tx) Answer {
	k, ok := t.members.Token(c.ID)
	if !ok {
		return refuse(NotThere)
	}
	return okWithEvent(t.members.DropToken(t.Turn, k, true))
}

// AddMember adds a node to the cluster and consumes a join token. The same node may retry the command, because the
// answer to its first attempt may have been lost.
type AddMember struct {
	Token string
	Node  id.Node
	Name  string
	Peer  string
	SSH   string
}

// Kind implements Command.
func (AddMember) Kind() Kind { return KindAddMember }

func (a AddMember) serializeFields(x *wire.Coder) Command {
	wire.String(x, &a.Token, maxShortString)
	wire.String(x, &a.Node, lease.MaxNode)
	wire.String(x, &a.Name, member.MaxName)
	wire.String(x, &a.Peer, member.MaxAddr)
	wire.String(x, &a.SSH, member.MaxAddr)
	return a
}

func (a AddMember) run(t *tx) Answer {
	if a.Node == "" || a.Name == "" || a.Peer == "" {
		return refuse(BadName)
	}
	k, ok := t.members.Token(a.Token)
	if !ok || k.Expires <= t.Now || (k.Used != "" && k.Used != a.Node) {
		return refuse(NoSuchToken)
	}
	m, known := t.members.Member(a.Node)
	if known && m.Role == member.Removed {
		return refuse(Denied)
	}
	if other, taken := t.members.Named(a.Name); taken && other.ID != a.Node {
		return refuse(Exists)
	}
	if known {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitMembers); int64(t.members.Len()) >= limit {
		return refuseTooMany(limit)
	}
	t.members.SetBlocked(t.Turn, a.Name, false)
	k.Used = a.Node
	t.members.PutToken(t.Turn, k, turn.TokenSpent)
	return okWithEvent(t.members.PutMember(t.Turn, member.Member{
		ID: a.Node, Name: a.Name, Peer: a.Peer, SSH: a.SSH, Role: k.Role, Wall: t.Wall,
	}, turn.MemberAdded))
}

// SetRole makes a member a voter or a non-voter. The leader then updates the Raft configuration to match.
type SetRole struct {
	Node id.Node
	Role member.Role
}

// Kind implements Command.
func (SetRole) Kind() Kind { return KindSetRole }

func (c SetRole) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	wire.Byte(x, &c.Role)
	return c
}

func (c SetRole) run(t *tx) Answer {
	m, ok := t.activeMember(c.Node)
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
	return okWithEvent(t.members.PutMember(t.Turn, m, turn.MemberChanged))
}

// RemoveMember permanently removes a node. The node's key is rejected from then on, its lease ends, and the nicknames
// of its sessions enter their grace period. The leader removes the node from the Raft configuration. A new node with
// the same name cannot join with the shared secret.
type RemoveMember struct{ Node id.Node }

// Kind implements Command.
func (RemoveMember) Kind() Kind { return KindRemoveMember }

func (c RemoveMember) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Node, lease.MaxNode)
	return c
}

func (c RemoveMember) run(t *tx) Answer {
	m, ok := t.activeMember(c.Node)
	switch {
	case !ok:
		return refuse(NoSuchNode)
	case m.Role == member.Voter && t.members.Voters() == 1:
		return refuse(LastVoter)
	}
	t.members.SetBlocked(t.Turn, m.Name, true)
	return okWithEvent(t.removeMember(m))
}

func (t *tx) removeMember(m member.Member) id.Event {
	t.lease.End(t.Turn, m.Incarnation, t.gracePeriod(), turn.NodeRemoved)
	m.Role = member.Removed
	if t.meta.level >= 2 {
		t.members.NoteRemoval(t.Turn, m.ID)
	}
	return t.members.PutMember(t.Turn, m, turn.MemberRemoved)
}

// timestampEarlierRemovals sets the removal time of all removed nodes to the current time, because level 1 did not
// record removal times.
func (t *tx) timestampEarlierRemovals() {
	for _, m := range t.members.Members() {
		if m.Role == member.Removed {
			t.members.NoteRemoval(t.Turn, m.ID)
		}
	}
}

// ForgetMember deletes the record of a node that was removed at least member.KeepRemoved ago, so that the node no
// longer counts towards limit.members. The record must remain while the node is in the Raft configuration, which the
// state machine cannot see. The leader therefore proposes this command instead of leaving the deletion to Tick.
type ForgetMember struct{ Node id.Node }

// Kind implements Command.
func (ForgetMember) Kind() Kind { return KindForgetMember }

func (c ForgetMember) serializeFields(x *wire.Coder) Command {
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

// AddOperator makes a user a cluster operator, who may run admin commands with any of their keys. If the user is
// already an operator, it updates the note.
type AddOperator struct {
	Identity id.Identity
	Note     string
	By       id.Identity
}

// Kind implements Command.
func (AddOperator) Kind() Kind { return KindAddOperator }

func (c AddOperator) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	wire.String(x, &c.Note, maxShortString)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c AddOperator) run(t *tx) Answer {
	if c.Identity == "" {
		return refuse(BadName)
	}
	who, a, ok := t.resolveUser(c.Identity)
	if !ok {
		return a
	}
	c.Identity = who
	old, ok := t.members.Operator(c.Identity)
	if ok && old.Note == c.Note {
		return Answer{Code: OK}
	}
	if limit := t.setting.Get(setting.LimitOperators); !ok && int64(t.members.OperatorsLen()) >= limit {
		return refuseTooMany(limit)
	}
	return okWithEvent(t.members.PutOperator(t.Turn, member.Operator{ID: c.Identity, Note: c.Note, By: c.By, Wall: t.Wall}))
}

// RemoveOperator revokes a user's cluster operator rights. Any bans from which the user was exempt as an operator
// take effect immediately.
type RemoveOperator struct{ Identity id.Identity }

// Kind implements Command.
func (RemoveOperator) Kind() Kind { return KindRemoveOperator }

func (c RemoveOperator) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Identity, lease.MaxIdentity)
	return c
}

func (c RemoveOperator) run(t *tx) Answer {
	who, _ := t.keys.Who(c.Identity.First())
	if _, ok := t.members.Operator(who); !ok {
		return refuse(NotThere)
	}
	at := t.members.DropOperator(t.Turn, who)
	if _, banned := t.ApplicableBan("", ban.Out, who); banned {
		t.endBannedSessions(who, "")
	}
	for _, name := range slices.Clone(t.rooms.OfUser(who)) {
		if b, banned := t.bans.Get(ban.Key{Place: name, Kind: ban.Out, Subject: string(who)}); banned {
			t.removeFromRoom(name, who, turn.WasBanned, room.Actor{Who: b.By, Nick: b.ByNick}, b.Reason)
		}
	}
	return okWithEvent(at)
}

// activeMember returns the member record of a node, and false if the node is unknown or was removed.
func (t *tx) activeMember(n id.Node) (member.Member, bool) {
	m, ok := t.members.Member(n)
	return m, ok && m.Role != member.Removed
}
