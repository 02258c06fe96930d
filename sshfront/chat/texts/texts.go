// Package texts formats the user-facing messages for refusals, operator actions and nickname status. Terminals, exec
// commands and bots all use the same messages. The package only reads the state.
//
//	refusals.go   why the state machine refused a command
//	names.go      why a nickname claim was refused, and when a nickname expires
//	events.go     notices about bans, topics, invitations and keys
//	fragments.go  sentence fragments: lists, reasons and look-alike names
package texts

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// MakeKey is the command that makes an SSH key.
const MakeKey = "ssh-keygen -t ed25519"

// User describes the user for whom messages are formatted.
type User struct {
	View func(func(*fsm.State)) // runs a function on the newest applied state
	Node string                 // the name of the node that the user is connected to
	Who  id.Identity
	Key  id.Fingerprint // the key that the user authenticated with
	Nick lease.Nick     // the session's nickname as the user knows it; zero if there is none
	Held lease.Nick     // the session's nickname as the node knows it; zero while detached

	CertificateFault *pubkey.CertificateFault // why the user's certificate did not admit them; may be nil

	Lang  lang.Lang
	Clock func(id.Wall) string // formats a time with its zone; if nil, UTC is used
	Kind  clientkind.Kind
}

func (u User) formatTime(at id.Wall) string {
	if u.Clock == nil {
		return fsmtime.ToTime(at).UTC().Format(time.DateTime) + " UTC"
	}
	return u.Clock(at)
}

func (u User) clusterTime() id.Time {
	return fsm.Query(u.View, (*fsm.State).Time)
}

// FormatRemaining formats a remaining duration, rounded up.
func FormatRemaining(d id.Duration) string { return render.Left(fsmtime.ToDuration(d)) }

// FormatCount formats a number with thousands separators.
func FormatCount(n int) string { return render.Thousands(int64(n)) }

// TerminalSessions returns the given sessions without those that are known to belong to programs.
func TerminalSessions(st *fsm.State, sessions []id.Session) (all []id.Session) {
	for _, sid := range sessions {
		if session, _ := st.Lease().Session(sid); !session.For.Program() {
			all = append(all, sid)
		}
	}
	return all
}

// SessionNodeName returns the name of the node that a session is on, or "another node".
func SessionNodeName(l lang.Lang, st *fsm.State, sid id.Session) string {
	if _, ok := st.Lease().Incarnation(sid.Incarnation); !ok {
		return l.Text("another node")
	}
	return st.NodeName(sid.Incarnation)
}

// RoundedDuration formats a rounded duration for use as an argument to lang.Lang.Text.
func RoundedDuration(d id.Duration) lang.Span { return lang.Span(render.Ago(fsmtime.ToDuration(d))) }

// ExactDuration formats a duration to the second, for use as an argument to lang.Lang.Text.
func ExactDuration(d id.Duration) lang.Span { return lang.Span(render.Exact(fsmtime.ToDuration(d))) }

// DurationAsTyped formats a user-supplied duration without rounding.
func DurationAsTyped(d id.Duration) lang.Span {
	return lang.Span(amount.FormatSpan(fsmtime.ToDuration(d)))
}
