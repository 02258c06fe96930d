package lease

import (
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Bounds on what a row may hold, in bytes. Longer values are refused when decoded.
const (
	MaxNick     = 128 // a name's display form or key
	MaxSkeleton = 512 // a skeleton may be longer than the name
	MaxIdentity = 96
	MaxNode     = 96
	maxSessions = 1 << 16 // of one name; the settings allow far fewer
)

// Incarnation is a node lease. The node process renews it, and its sessions depend on it.
type Incarnation struct {
	ID       id.Incarnation
	Node     id.Node
	Counter  uint64  // of the newest renewal; older ones are ignored
	Began    id.Time // when it was registered
	Renewed  id.Time
	Deadline id.Time // Renewed + ttl, or the extension by a new leader
	Extended bool    // a new leader has extended it since Renewed

	Ended   bool // its sessions wait to be cleaned up
	EndedAt id.Time
	Grace   id.Duration // the setting when it ended
	Why     turn.Why    // why it ended
}

// Key returns the incarnation's number.
func (i Incarnation) Key() id.Incarnation { return i.ID }

// Code implements wire.Coded.
func (i *Incarnation) Code(x *wire.Coder) {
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
	wire.Byte(x, &i.Why)
}

// Session is a user's connection that is on a name.
type Session struct {
	ID       id.Session
	Identity id.Identity
	Nick     string // the key of the name it is on
	Since    id.Time
	Wall     id.Wall        // Since, for display
	Heard    id.Time        // when the last command came from it
	By       id.Fingerprint // the key that authenticated; empty: the identity's first key
	For      Purpose
	Began    id.Index // the entry that attached it; zero below feature level 3
}

// Purpose says what a session is for. Numbers are append-only.
type Purpose byte

// Purposes of sessions.
const (
	ForUnknown Purpose = iota // the session began below feature level 3, and may be a terminal
	ForTerminal
	ForCommand
	ForBot
	ForPipe
)

// Program reports whether the session is known to be a command, a bot or a pipe.
func (p Purpose) Program() bool { return p == ForCommand || p == ForBot || p == ForPipe }

// String returns "terminal", "command", "bot" or "pipe", and "" if the purpose is not known.
func (p Purpose) String() string {
	return [...]string{ForTerminal: "terminal", ForCommand: "command", ForBot: "bot", ForPipe: "pipe"}[p]
}

func (s *Session) codePurpose(x *wire.Coder) { wire.Byte(x, &s.For) }

func (s *Session) codeBegan(x *wire.Coder) { wire.Uint(x, &s.Began) }

func (s Session) cost() int { return 380 + len(s.Nick) + len(s.By) }

// Print returns the key that authenticated the session.
func (s Session) Print() id.Fingerprint {
	if s.By == "" {
		return s.Identity.First()
	}
	return s.By
}

// Key returns the session's number.
func (s Session) Key() id.Session { return s.ID }

// Code implements wire.Coded.
func (s *Session) Code(x *wire.Coder) {
	s.ID.Code(x)
	wire.String(x, &s.Identity, MaxIdentity)
	wire.String(x, &s.Nick, MaxNick)
	wire.Int(x, &s.Since)
	wire.Int(x, &s.Wall)
	wire.Int(x, &s.Heard)
	wire.String(x, &s.By, MaxIdentity)
}

// Nick is a name as the proposer has normalised it. Key is the same for all spellings of
// the name, and Skeletons are the same for names that look like it. This package only
// compares their bytes.
type Nick struct {
	Display   string
	Key       string
	Skeletons [2]string
}

// Code implements wire.Coded.
func (n *Nick) Code(x *wire.Coder) {
	wire.String(x, &n.Display, MaxNick)
	wire.String(x, &n.Key, MaxNick)
	wire.String(x, &n.Skeletons[0], MaxSkeleton)
	wire.String(x, &n.Skeletons[1], MaxSkeleton)
}

// Whole reports whether no part is empty.
func (n Nick) Whole() bool {
	return n.Display != "" && n.Key != "" && n.Skeletons[0] != "" && n.Skeletons[1] != ""
}

// Name is a name with its owner and token.
type Name struct {
	Nick
	Owner      id.Identity
	Token      id.Token
	Since      id.Time // when Token was granted
	Wall       id.Wall // Since, for display
	Sessions   []id.Session
	GraceUntil id.Time // while Sessions is empty: the end of the grace

	Registered    bool    // it is reserved after the grace, instead of free
	ReservedUntil id.Time // while it is reserved: the end of the reservation
	Team          bool    // it is registered, and its reservation does not end; from feature level 4 on
}

func (n *row) codeTeam(x *wire.Coder) { x.Bool(&n.Team) }

func (n row) cost() int {
	return 720 + len(n.Display) + len(n.Nick.Key) + len(n.Skeletons[0]) + len(n.Skeletons[1])
}

// ends returns when the state of a name without sessions changes.
func (n Name) ends() id.Time {
	if n.ReservedUntil > 0 {
		return n.ReservedUntil
	}
	return n.GraceUntil
}

// Code implements wire.Coded.
func (n *Name) Code(x *wire.Coder) {
	n.Nick.Code(x)
	wire.String(x, &n.Owner, MaxIdentity)
	wire.Uint(x, &n.Token)
	wire.Int(x, &n.Since)
	wire.Int(x, &n.Wall)
	wire.List(x, &n.Sessions, maxSessions, func(x *wire.Coder, s *id.Session) { s.Code(x) })
	wire.Int(x, &n.GraceUntil)
	x.Bool(&n.Registered)
	wire.Int(x, &n.ReservedUntil)
}

// row is a Name in a table. It has the method Key, which Name cannot have because of the
// field of that name.
type row struct{ Name }

// Key returns the name's key.
func (r row) Key() string { return r.Name.Nick.Key }
