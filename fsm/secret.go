package fsm

import (
	"slices"

	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// SetSecret registers the shared secret with which nodes join, or revokes the secret if Fingerprint is empty. If
// First is true, the command is refused when a secret has already been set or revoked in this epoch. A node sets
// First so that it cannot override an operator's change.
type SetSecret struct {
	Fingerprint string
	First       bool
	By          id.Identity
}

// Kind implements Command.
func (SetSecret) Kind() Kind { return KindSetSecret }

func (c SetSecret) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Fingerprint, member.MaxFingerprint)
	x.Bool(&c.First)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetSecret) run(t *tx) Answer {
	s, had := t.members.Secret()
	// A secret that was inherited from the previous epoch is always replaced, even by itself. It thereby becomes this
	// epoch's secret, which a node's First can no longer override.
	setInThisEpoch := had && !s.Inherited
	switch {
	case setInThisEpoch && s.Fingerprint == c.Fingerprint:
		return Answer{Code: OK}
	case setInThisEpoch && c.First:
		return refuse(Exists)
	}
	at := t.members.SetSecret(t.Turn, c.Fingerprint, c.By)
	for _, m := range t.members.Members() {
		if _, present := t.members.Named(m.Name); !had && !present { // the node was removed before the cluster had a secret
			t.members.SetBlocked(t.Turn, m.Name, true)
		}
	}
	return okWithEvent(at)
}

// PermitNode unblocks the name of a removed node, so that a node with this name can join with the shared secret
// again.
type PermitNode struct{ Name string }

// Kind implements Command.
func (PermitNode) Kind() Kind { return KindPermitNode }

func (c PermitNode) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Name, member.MaxName)
	return c
}

func (c PermitNode) run(t *tx) Answer {
	if !t.members.SetBlocked(t.Turn, c.Name, false) {
		return refuse(NotThere)
	}
	return Answer{Code: OK}
}

// AdmitMember adds a node that has proven that it knows the shared secret. If an existing member has the same name
// and address but no live lease, that member is assumed to have lost its disk. The new node then replaces that member
// and inherits its role. The command is idempotent, and is recorded in the audit log.
type AdmitMember struct {
	Fingerprint string // the fingerprint of the shared secret
	Node        id.Node
	Name        string
	Peer        string
	SSH         string
	Forget      id.Node // a removed node whose record is deleted to free a slot if limit.members is reached. That node must have left the Raft configuration.
}

// Kind implements Command.
func (AdmitMember) Kind() Kind { return KindAdmitMember }

func (c AdmitMember) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Fingerprint, member.MaxFingerprint)
	wire.String(x, &c.Node, lease.MaxNode)
	wire.String(x, &c.Name, member.MaxName)
	wire.String(x, &c.Peer, member.MaxAddr)
	wire.String(x, &c.SSH, member.MaxAddr)
	wire.String(x, &c.Forget, lease.MaxNode)
	return c
}

// Check is a dry run of AdmitMember. It returns the answer, and the member that the new node would conflict with or
// replace. Members call Check before proposing the command, so that a refused node that keeps retrying its join adds
// no log entries.
func (c AdmitMember) Check(s *State) (a Answer, other member.Member) {
	secret, _ := s.members.Secret()
	m, known := s.members.Member(c.Node)
	switch {
	case c.Node == "" || c.Name == "" || c.Peer == "":
		return refuse(BadName), other
	case c.Fingerprint == "" || c.Fingerprint != secret.Fingerprint:
		return refuse(NoSuchToken), other
	case known && m.Role == member.Removed:
		return refuse(Denied), other
	case known && m.Name != c.Name:
		return refuse(Exists), m
	case known:
		return Answer{Code: OK}, other
	}
	for _, m := range s.members.Members() {
		switch {
		case m.Role == member.Removed || (m.Name != c.Name && m.Peer != c.Peer):
		case m.Name != c.Name || m.Peer != c.Peer:
			return refuse(Exists), m
		default:
			other = m
		}
	}
	forget, _ := s.members.Member(c.Forget)
	switch limit := s.setting.Get(setting.LimitMembers); {
	case slices.Contains(secret.BlockedNames, c.Name):
		return refuse(Unwanted), other
	case s.lease.Live(other.Incarnation):
		return refuse(InUse), other
	case other.Role == member.Voter && s.members.Voters() == 1:
		return refuse(LastVoter), other
	case int64(s.members.Len()) >= limit && forget.Role != member.Removed:
		return refuseTooMany(limit), other
	}
	return Answer{Code: OK}, other
}

func (c AdmitMember) run(t *tx) Answer {
	a, old := c.Check(t.State)
	if _, known := t.members.Member(c.Node); known || a.Code != OK {
		return a
	}
	if int64(t.members.Len()) >= t.setting.Get(setting.LimitMembers) {
		t.members.ForgetEarly(t.Turn, c.Forget)
	}
	role, action := member.Voter, "join "+c.Name
	if old.ID != "" {
		role, action = old.Role, "replace "+c.Name
		t.removeMember(old)
	}
	at := t.members.PutMember(t.Turn, member.Member{ID: c.Node, Name: c.Name, Peer: c.Peer, SSH: c.SSH, Role: role, Wall: t.Wall}, turn.MemberAdded)
	i, _ := t.lease.Incarnation(t.from)
	admitter, _ := t.members.Member(i.Node)
	t.auditLog.Begin(t.Turn, audit.Entry{
		ID: at, Wall: t.Wall, Name: audit.BySecret, Address: c.Peer[:min(len(c.Peer), audit.MaxAddress)], Node: admitter.Name, Command: action, Ended: true,
	})
	return okWithEvent(at)
}
