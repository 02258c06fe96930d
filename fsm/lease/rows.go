package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Size limits for the fields of a row, in bytes. Decoding rejects longer values.
const (
	MaxNick     = 128 // a nickname's display form or key
	MaxSkeleton = 512 // a skeleton may be longer than the nickname
	MaxIdentity = 96
	MaxNode     = 96
	maxSessions = 1 << 16 // the maximum number of sessions per nickname; the settings allow far fewer
)

// Incarnation is the lease of one run of a node process. The process renews the lease, and the node's sessions end
// when the lease ends.
type Incarnation struct {
	ID       id.Incarnation
	Node     id.Node
	Counter  uint64  // counter of the latest renewal; older renewals are ignored
	Began    id.Time // when the incarnation was registered
	Renewed  id.Time
	Deadline id.Time // when the lease expires: one TTL after its last renewal or extension by a new leader
	Extended bool    // a new leader has extended the lease since its last renewal

	Ended   bool // the incarnation has ended and its sessions await cleanup
	EndedAt id.Time
	Grace   id.Duration // the grace period in effect when the incarnation ended
	Cause   turn.Cause  // why the incarnation ended
}

// Key returns the incarnation's ID.
func (i Incarnation) Key() id.Incarnation { return i.ID }

// Serialize implements wire.Serializable.
func (i *Incarnation) Serialize(x *wire.Coder) {
	wire.Fixed64(x, &i.ID)
	wire.String(x, &i.Node, MaxNode)
	wire.Uint(x, &i.Counter)
	wire.Int(x, &i.Began)
	wire.Int(x, &i.Renewed)
	wire.Int(x, &i.Deadline)
	x.Bool(&i.Extended)
	x.Bool(&i.Ended)
	wire.Int(x, &i.EndedAt)
	wire.Int(x, &i.Grace)
	wire.Byte(x, &i.Cause)
}

// Session is a user's connection. Each session holds one nickname.
type Session struct {
	ID       id.Session
	Identity id.Identity
	Nick     string // key of the nickname that the session holds
	Since    id.Time
	Wall     id.Wall        // the wall-clock time at which the session began, for display
	Heard    id.Time        // time of the session's last command
	By       id.Fingerprint // the key that authenticated; empty means the identity's first key
	For      Purpose
	Began    id.Index // the log entry that attached the session; zero below feature level 3
}

// Purpose is the kind of client that a session serves. Existing values must not be renumbered.
type Purpose byte

// Purposes of sessions.
const (
	ForUnknown Purpose = iota // the session began below feature level 3, and may be a terminal
	ForTerminal
	ForCommand
	ForBot
	ForPipe
)

// Program reports whether the session is known to be an exec command, a bot or a pipe.
func (p Purpose) Program() bool { return p == ForCommand || p == ForBot || p == ForPipe }

// String returns "terminal", "command", "bot" or "pipe", and "" if the purpose is not known.
func (p Purpose) String() string {
	return [...]string{ForTerminal: "terminal", ForCommand: "command", ForBot: "bot", ForPipe: "pipe"}[p]
}

func (s *Session) serializePurpose(x *wire.Coder) { wire.Byte(x, &s.For) }

func (s *Session) serializeAttachIndex(x *wire.Coder) { wire.Uint(x, &s.Began) }

func (s Session) cost() int { return 380 + len(s.Nick) + len(s.By) }

// Print returns the fingerprint of the key that authenticated the session.
func (s Session) Print() id.Fingerprint {
	if s.By == "" {
		return s.Identity.First()
	}
	return s.By
}

// Key returns the session's ID.
func (s Session) Key() id.Session { return s.ID }

// Serialize implements wire.Serializable.
func (s *Session) Serialize(x *wire.Coder) {
	s.ID.Serialize(x)
	wire.String(x, &s.Identity, MaxIdentity)
	wire.String(x, &s.Nick, MaxNick)
	wire.Int(x, &s.Since)
	wire.Int(x, &s.Wall)
	wire.Int(x, &s.Heard)
	wire.String(x, &s.By, MaxIdentity)
}

// Nick is a nickname as normalised by the proposer. All spellings of a nickname have the same Key, and look-alike
// nicknames share a skeleton. This package only compares these strings byte by byte.
type Nick struct {
	Display   string
	Key       string
	Skeletons [2]string
}

// Serialize implements wire.Serializable.
func (n *Nick) Serialize(x *wire.Coder) {
	wire.String(x, &n.Display, MaxNick)
	wire.String(x, &n.Key, MaxNick)
	wire.String(x, &n.Skeletons[0], MaxSkeleton)
	wire.String(x, &n.Skeletons[1], MaxSkeleton)
}

// Valid reports whether the nickname is valid, meaning that none of its fields is empty.
func (n Nick) Valid() bool {
	return n.Display != "" && n.Key != "" && n.Skeletons[0] != "" && n.Skeletons[1] != ""
}

// Ownership is the ownership record of a nickname, including its owner and fencing token.
type Ownership struct {
	Nick
	Owner      id.Identity
	Token      id.Token
	Since      id.Time // when the fencing token was granted
	Wall       id.Wall // the wall-clock time at which the fencing token was granted, for display
	Sessions   []id.Session
	GraceUntil id.Time // when the grace period expires; applies only while the nickname has no session

	Registered    bool    // after the grace period, the nickname becomes reserved instead of free
	ReservedUntil id.Time // when the reservation expires; zero if not reserved
	Team          bool    // the nickname belongs to a team member, so its reservation never expires; requires feature level 4
}

func (n *nameRow) serializeTeamFlag(x *wire.Coder) { x.Bool(&n.Team) }

func (n nameRow) cost() int {
	return 720 + len(n.Display) + len(n.Nick.Key) + len(n.Skeletons[0]) + len(n.Skeletons[1])
}

// expiresAt returns when the reservation or grace period of a nickname without sessions expires.
func (n Ownership) expiresAt() id.Time {
	if n.ReservedUntil > 0 {
		return n.ReservedUntil
	}
	return n.GraceUntil
}

// Serialize implements wire.Serializable.
func (n *Ownership) Serialize(x *wire.Coder) {
	n.Nick.Serialize(x)
	wire.String(x, &n.Owner, MaxIdentity)
	wire.Uint(x, &n.Token)
	wire.Int(x, &n.Since)
	wire.Int(x, &n.Wall)
	wire.List(x, &n.Sessions, maxSessions, func(x *wire.Coder, s *id.Session) { s.Serialize(x) })
	wire.Int(x, &n.GraceUntil)
	x.Bool(&n.Registered)
	wire.Int(x, &n.ReservedUntil)
}

// nameRow wraps Ownership to add the Key method that a table row needs. Ownership cannot have this method, because it
// already has a Key field.
type nameRow struct{ Ownership }

// Key returns the nickname's key.
func (r nameRow) Key() string { return r.Ownership.Nick.Key }
