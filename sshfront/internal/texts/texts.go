// Package texts words refusals, decisions of operators and the fate of a name for one user.
// Terminals, commands and bots all use these sentences. The package reads the state and changes
// nothing.
//
//	refusals.go  why the state machine refused a command
//	names.go     why a user did not get a name, and what becomes of it when a session ends
//	events.go    bans, topics, invitations, keys and the like
//	parts.go     parts of sentences: lists, reasons and look-alike names
package texts

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// MakeKey is the command that makes an SSH key.
const MakeKey = "ssh-keygen -t ed25519"

// User is the reader of the texts.
type User struct {
	View func(func(*fsm.State)) // runs a function on the newest applied state
	Node string                 // the name of the node that the user is connected to
	Who  id.Identity
	Key  id.Fingerprint // that authenticated
	Name lease.Nick     // of the session, as the user knows it; zero while it has none
	Held lease.Nick     // of the session, as the node knows it; zero while it is not attached

	Lang     lang.Lang
	Clock    func(id.Wall) string // returns a time with its zone; nil: UTC
	Terminal bool                 // the user can answer a question
}

func (u User) clock(at id.Wall) string {
	if u.Clock == nil {
		return fsmtime.ToTime(at).UTC().Format(time.DateTime) + " UTC"
	}
	return u.Clock(at)
}

func (u User) clusterTime() id.Time {
	return fsm.Query(u.View, (*fsm.State).Time)
}

// Left returns how much longer something lasts, rounded up.
func Left(d id.Duration) string { return render.Left(fsmtime.ToDuration(d)) }

// Count returns a number with separators between its thousands.
func Count(n int) string { return render.Thousands(int64(n)) }

// Terminals returns those of some sessions that are not known to be of programs.
func Terminals(st *fsm.State, sessions []id.Session) (all []id.Session) {
	for _, sid := range sessions {
		if row, _ := st.Lease().Session(sid); !row.For.Program() {
			all = append(all, sid)
		}
	}
	return all
}

// NodeOf returns the name of the node that a session is on, or "another node".
func NodeOf(l lang.Lang, st *fsm.State, sid id.Session) string {
	if _, ok := st.Lease().Incarnation(sid.Incarnation); !ok {
		return l.Text("another node")
	}
	return st.NodeName(sid.Incarnation)
}

// Lasted returns a rounded duration as an argument of a text.
func Lasted(d id.Duration) lang.Span { return lang.Span(render.Ago(fsmtime.ToDuration(d))) }

// Exact returns a duration to the second, as an argument of a text.
func Exact(d id.Duration) lang.Span { return lang.Span(render.Exact(fsmtime.ToDuration(d))) }

// Span returns a duration that a user has typed, without rounding.
func Span(d id.Duration) lang.Span { return lang.Span(amount.FormatSpan(fsmtime.ToDuration(d))) }
