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

// runSlash serves the deprecated Sender.Run.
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
func NodeOf(st *fsm.State, sid id.Session) string { return texts.NodeOf(lang.English, st, sid) }

// Program applies the rules of a session to a seat that its caller has opened, and leaves. It
// belongs to one goroutine.
//
// Deprecated: It exists only for programs that were written against earlier releases.
type Program struct{ user *host.Attachment }

// NewProgram returns a program of a client, who is identified. The caller calls Close.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func NewProgram(c *Client, seat Seat) *Program { return &Program{c.AttachOn(seat)} }

// Close ends the use of the program.
func (p *Program) Close() { p.user.StopListening() }

// Wait returns when the program may send its next line. If that is now, it returns zero and counts
// the line.
func (p *Program) Wait(now time.Time) time.Time { return p.user.Wait(host.Line, now) }

// Look takes what the user may read from the newest applied state. It reports false while the
// state does not have the session, or does not let its user in.
func (p *Program) Look() (live bool) {
	p.user.Look()
	return p.user.Access.Live
}

// Reads reports whether the user could read a place at the last Look.
func (p *Program) Reads(place string) bool { return p.user.Access.Reads(place) }

// Hears reports whether the user gets an event, by the last Look.
func (p *Program) Hears(e *turn.Event) bool { return p.user.Access.Hears(e) }

// Refused says why the state machine refused a command.
func (p *Program) Refused(a fsm.Answer) string { return p.named().Texts().Refused(a) }

// NameRefused says why the user did not get a name.
func (p *Program) NameRefused(a fsm.Answer, wanted string) string {
	return p.named().Texts().NameRefused(lease.Nick{Display: wanted}, fsm.Answer{Code: a.Code})
}

// Ended says why the state does not have the session any more. It returns "" if that is not known,
// and the node may attach it again.
func (p *Program) Ended() string {
	if err := p.named().Check(); err != nil {
		return err.Error()
	}
	return ""
}

func (p *Program) named() *host.Attachment {
	p.user.SetName(p.user.Seat().Holds().Nick)
	return p.user
}
