// Package member holds the cluster's nodes, join tokens, shared secret and operators. It does not depend on Raft. The
// leader reconciles the Raft configuration with this table.
package member

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Size limits for the fields of a row, in bytes.
const (
	MaxName = 64
	MaxAddr = 260
	maxID   = 128
)

// Role is the role of a node in the cluster.
type Role byte

// Roles.
const (
	Voter    Role = iota + 1 // votes once it has caught up
	NonVoter                 // serves users but does not vote
	Removed                  // permanently removed; the row blocks the node from rejoining until Table.Forget deletes it
)

// Member is a node of the cluster.
type Member struct {
	ID          id.Node
	Name        string // display name, such as "n1"
	Peer        string // address for connections from other nodes
	SSH         string // address for connections from users
	Role        Role
	Version     uint64         // the highest feature level that the node supports
	Incarnation id.Incarnation // the node's latest incarnation, live or not
	Wall        id.Wall        // when the node joined, for display
}

// Key returns the node's id.
func (m Member) Key() id.Node { return m.ID }

// Serialize implements wire.Serializable.
func (m *Member) Serialize(x *wire.Coder) {
	wire.String(x, &m.ID, maxID)
	wire.String(x, &m.Name, MaxName)
	wire.String(x, &m.Peer, MaxAddr)
	wire.String(x, &m.SSH, MaxAddr)
	wire.Byte(x, &m.Role)
	wire.Uint(x, &m.Version)
	wire.Fixed64(x, &m.Incarnation)
	wire.Int(x, &m.Wall)
}

// Token is a one-time join token. Its secret is not stored.
type Token struct {
	ID      string
	Key256  [32]byte // derived from the secret
	Role    Role     // role given to the joining node
	Expires id.Time
	By      id.Identity
	Wall    id.Wall
	Used    id.Node // the node that joined with the token; only that node may present the token again, to retry its join
}

// Key returns the token's id.
func (t Token) Key() string { return t.ID }

// Serialize implements wire.Serializable.
func (t *Token) Serialize(x *wire.Coder) {
	wire.String(x, &t.ID, maxID)
	x.Raw(t.Key256[:])
	wire.Byte(x, &t.Role)
	wire.Int(x, &t.Expires)
	wire.String(x, &t.By, maxID)
	wire.Int(x, &t.Wall)
	wire.String(x, &t.Used, maxID)
}

// Operator is an identity that may run admin commands.
type Operator struct {
	ID   id.Identity
	Note string // describes the operator, for display
	By   id.Identity
	Wall id.Wall
}

// Key returns the identity.
func (o Operator) Key() id.Identity { return o.ID }

// Serialize implements wire.Serializable.
func (o *Operator) Serialize(x *wire.Coder) {
	wire.String(x, &o.ID, maxID)
	wire.String(x, &o.Note, MaxAddr)
	wire.String(x, &o.By, maxID)
	wire.Int(x, &o.Wall)
}

// Table holds members, join tokens and operators.
type Table struct {
	members   memberMap
	removals  removalMap
	tokens    tokenMap
	secret    secretMap
	operators operatorMap
}

type (
	memberMap   table.Map[id.Node, Member]
	removalMap  table.Map[id.Node, removal]
	tokenMap    table.Map[string, Token]
	secretMap   table.Map[string, Secret]
	operatorMap table.Map[id.Identity, Operator]
)

// New returns an empty table.
func New() *Table {
	return &Table{
		members:   table.NewTextMap[id.Node, Member](nil),
		removals:  table.NewTextMap[id.Node, removal](nil),
		tokens:    table.NewTextMap[string, Token](nil),
		secret:    table.NewTextMap[string, Secret](nil),
		operators: table.NewTextMap[id.Identity, Operator](nil),
	}
}

// Member returns a node, even if it was removed.
func (t *Table) Member(n id.Node) (Member, bool) { return t.members.Get(n) }

// Members returns all nodes, including removed ones, sorted by ID.
func (t *Table) Members() []Member { return t.members.Sorted() }

// Len returns the number of nodes, including removed ones.
func (t *Table) Len() int { return t.members.Len() }

// Voters returns the number of nodes with the role Voter.
func (t *Table) Voters() (n int) {
	for _, m := range t.Members() {
		if m.Role == Voter {
			n++
		}
	}
	return n
}

// Named returns the node with the given name, ignoring removed nodes.
func (t *Table) Named(name string) (found Member, ok bool) {
	ok = t.members.Any(func(m Member) bool { // at most one node matches
		found = m
		return m.Name == name && m.Role != Removed
	})
	if !ok {
		return Member{}, false
	}
	return found, true
}

// PutMember stores a node and emits an event of the given kind.
func (t *Table) PutMember(tn *turn.Turn, m Member, kind turn.Kind) id.Event {
	t.members.Put(m)
	m.Serialize(tn.Journal.Put(table.Members))
	return tn.Emit(turn.Event{Kind: kind, Node: m.ID, Nick: m.Name, Text: m.SSH})
}

// NoteIncarnation stores a node whose incarnation, version or addresses changed. It emits no event, because the
// NodeUp event already reports the change.
func (t *Table) NoteIncarnation(tn *turn.Turn, m Member) {
	t.members.Put(m)
	m.Serialize(tn.Journal.Put(table.Members))
}

// Replace makes m the only node, and removes all join tokens.
func (t *Table) Replace(tn *turn.Turn, m Member) {
	for _, old := range t.members.Sorted() {
		t.Forget(tn, old.ID)
	}
	for _, k := range t.tokens.Sorted() {
		t.DropToken(tn, k, false)
	}
	t.inheritSecret(tn)
	t.SetBlocked(tn, m.Name, false)
	t.PutMember(tn, m, turn.MemberAdded)
}

// Token returns a join token.
func (t *Table) Token(tid string) (Token, bool) { return t.tokens.Get(tid) }

// Tokens returns all join tokens in byte order of their ids.
func (t *Table) Tokens() []Token { return t.tokens.Sorted() }

// PutToken stores a join token and emits an event of the given kind.
func (t *Table) PutToken(tn *turn.Turn, k Token, kind turn.Kind) id.Event {
	t.tokens.Put(k)
	k.Serialize(tn.Journal.Put(table.Tokens))
	return tn.Emit(turn.Event{Kind: kind, Key: k.ID, Node: k.Used, Identity: k.By})
}

// DropToken removes a join token. It emits an event only if revoked is true.
func (t *Table) DropToken(tn *turn.Turn, k Token, revoked bool) id.Event {
	t.tokens.Delete(k.ID)
	tn.Journal.Delete(table.Tokens, k.ID)
	if !revoked {
		return id.Event{}
	}
	return tn.Emit(turn.Event{Kind: turn.TokenRevoked, Key: k.ID})
}

// Operator returns an operator.
func (t *Table) Operator(who id.Identity) (Operator, bool) { return t.operators.Get(who) }

// OperatorsLen returns the number of operators.
func (t *Table) OperatorsLen() int { return t.operators.Len() }

// Operators returns all operators, sorted by identity.
func (t *Table) Operators() []Operator { return t.operators.Sorted() }

// PutOperator stores an operator.
func (t *Table) PutOperator(tn *turn.Turn, o Operator) id.Event {
	t.operators.Put(o)
	o.Serialize(tn.Journal.Put(table.Operators))
	return tn.Emit(turn.Event{Kind: turn.OperatorAdded, Identity: o.ID, Text: o.Note})
}

// DropOperator removes an operator.
func (t *Table) DropOperator(tn *turn.Turn, who id.Identity) id.Event {
	t.operators.Delete(who)
	tn.Journal.Delete(table.Operators, string(who))
	return tn.Emit(turn.Event{Kind: turn.OperatorRemoved, Identity: who})
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Members, t.members, nil),
		table.RowsPart(table.Tokens, t.tokens, nil),
		table.RowsPart(table.Operators, t.operators, nil),
		table.RowsPart(table.Removals, t.removals, nil),
		table.RowsPart(table.Secrets, t.secret, nil),
	}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	names := map[string]id.Node{}
	for _, k := range t.tokens.Sorted() {
		if k.Role != Voter && k.Role != NonVoter {
			return fmt.Errorf("member: join token %q is for role %d", k.ID, k.Role)
		}
	}
	for _, r := range t.removals.Sorted() {
		if m, _ := t.members.Get(r.node); m.Role != Removed {
			return fmt.Errorf("member: %s has a time of removal, and role %d", r.node, m.Role)
		}
	}
	for _, m := range t.members.Sorted() {
		if m.Role < Voter || m.Role > Removed {
			return fmt.Errorf("member: %s has role %d", m.ID, m.Role)
		}
		if m.Role == Removed {
			continue
		}
		if other, ok := names[m.Name]; ok {
			return fmt.Errorf("member: %s and %s are both called %s", other, m.ID, m.Name)
		}
		names[m.Name] = m.ID
	}
	return nil
}
