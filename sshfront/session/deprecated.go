package session

import (
	"errors"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// runSlash runs a slash command on behalf of the deprecated Sender.Run.
func runSlash(actor ops.Actor, line string) (ops.Change, error) {
	out := chat.Parse(line).Run(chat.CallOf(actor))
	if out.Refused {
		return ops.Change{}, errors.New(out.Answer)
	}
	return out.Change(), nil
}

// NodeOf returns the name of the node that a session is on.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func NodeOf(st *fsm.State, sid id.Session) string {
	return texts.SessionNodeName(lang.English, st, sid)
}

// Program applies a session's rate limits and access rules to a seat. The caller is responsible for opening and
// leaving the seat. A Program is not safe for concurrent use.
//
// Deprecated: It exists only for programs that were written against earlier releases.
type Program struct{ user *host.Attachment }

// NewProgram returns a Program for a client that has already been identified. The caller must call Close.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func NewProgram(c *Client, seat Seat) *Program { return &Program{c.AttachOn(seat)} }

// Close releases the program's resources. It does not leave the seat.
func (p *Program) Close() { p.user.StopListening() }

// Wait returns the time at which the rate limit allows the next line. If the line is allowed now, Wait charges it to
// the limit and returns the zero time.
func (p *Program) Wait(now time.Time) time.Time { return p.user.Wait(host.CostWrite, now) }

// Look refreshes the user's read access from the latest applied state. It returns false if the session is not in the
// state or the user is not admitted.
func (p *Program) Look() (live bool) {
	p.user.RefreshAccess()
	return p.user.Access.Live
}

// Reads reports whether the user may read a place, as of the last call to Look.
func (p *Program) Reads(place string) bool { return p.user.Access.Reads(place) }

// Hears reports whether the user may receive an event, as of the last call to Look.
func (p *Program) Hears(e *turn.Event) bool { return p.user.Access.Hears(e) }

// Refused says why the state machine refused a command.
func (p *Program) Refused(a fsm.Answer) string { return p.attachmentWithNick().Texts().Refused(a) }

// NameRefused explains why a nickname claim was refused.
func (p *Program) NameRefused(a fsm.Answer, wanted string) string {
	return p.attachmentWithNick().Texts().NameRefused(lease.Nick{Display: wanted}, fsm.Answer{Code: a.Code})
}

// Ended explains why the session is no longer in the state. It returns "" if no reason is known, in which case the
// node may reattach the session.
func (p *Program) Ended() string {
	if err := p.attachmentWithNick().Check(); err != nil {
		return err.Error()
	}
	return ""
}

func (p *Program) attachmentWithNick() *host.Attachment {
	p.user.SetName(p.user.Seat().Holds().Nick)
	return p.user
}
