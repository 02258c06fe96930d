// Package texts words the decisions of the state machine, and has the sentences that several packages share. It only
// reads the state.
//
// # Where a sentence belongs
//
// A sentence for the user has one home. Take the first case that applies:
//
//  1. Two packages would each have to spell it out. Put it in this package, and let both call it.
//  2. It words a decision of the state machine, which has no words of its own. Put it in this package. These
//     decisions are the meaning of a refusal's code, the end of a session, the fate of a nickname, and a change to a
//     room's properties, to a user's rights in it or to a user's keys.
//  3. Otherwise put it beside the code that decides to say it, whichever interface prints it. Package chat has the
//     refusals, questions and results of an operation, and package chathistory says why messages are missing. An
//     interface has its own usage, help and lists. Package timeline has what a terminal shows unasked, such as the
//     greeting, joins, leaves and renames.
//
// A caller that knows more than a refusal's code says may word that refusal itself, as in the third case. Labels such
// as "Not sent:" are no sentences, and may be repeated. The errors of the bot protocol are not translated, and stay in
// package bot. Package lang describes how to translate a new sentence.
//
// # Files
//
//	refusals.go      why the state machine refused a command
//	names.go         why a nickname claim was refused, and when a nickname expires
//	events.go        notices about bans, topics, invitations and keys
//	notification.go  notifications, and the state of a user's push
//	readers.go       the readers of a room who are not connected
//	shared.go        the other sentences that several packages share
//	fragments.go     sentence fragments: lists, reasons and look-alike names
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

// RoundedDuration formats a rounded duration for use as an argument to lang.Lang.Text.
func RoundedDuration(d id.Duration) lang.Span { return lang.Span(render.Ago(fsmtime.ToDuration(d))) }

// ExactDuration formats a duration to the second, for use as an argument to lang.Lang.Text.
func ExactDuration(d id.Duration) lang.Span { return lang.Span(render.Exact(fsmtime.ToDuration(d))) }

// DurationAsTyped formats a user-supplied duration without rounding.
func DurationAsTyped(d id.Duration) lang.Span {
	return lang.Span(amount.FormatSpan(fsmtime.ToDuration(d)))
}
