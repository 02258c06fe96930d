package session

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// What a session needs of its node, and what it shares with commands and bots. Package host
// documents these types.
type (
	Config   = host.Config
	Limits   = host.Limits
	Counts   = host.Counts
	Cluster  = host.Cluster
	Feed     = host.Feed
	Seat     = host.Seat
	Holding  = host.Holding
	Health   = host.Health
	Standing = host.Standing
	Client   = host.Client
	Sender   = host.Sender
	Refusal  = host.Refusal
)

// Terminal is what a client says about its terminal.
type Terminal = screen.Terminal

// Standings, from best to worst.
const (
	Serving  = host.Serving
	Waiting  = host.Waiting
	ReadOnly = host.ReadOnly
	Lost     = host.Lost
	Starting = host.Starting
)

const (
	// MakeKey is the command that makes an SSH key.
	MakeKey = texts.MakeKey
	// MostRows is how many rows a message has at most.
	MostRows = host.MaxRows
)

// The errors of a Seat and of Propose. Each error that they return is one of these by errors.Is.
var (
	// ErrUnsent means that the command was not applied and never will be.
	ErrUnsent = host.ErrUnsent
	// ErrUnknown means that the command may or may not have been applied.
	ErrUnknown = host.ErrUnknown
)

// The reasons for which a node that is not cut off declines a command. A Seat wraps one together with ErrUnsent.
var (
	// ErrDiskFull means that the disks have no room for new messages.
	ErrDiskFull = host.ErrDiskFull
	// ErrBusy means that the cluster does not keep up with its commands.
	ErrBusy = host.ErrBusy
)

// Host is what all sessions of a node share. Its methods are safe for concurrent use.
type Host struct {
	*host.Host
	screens *screen.Shared
}

// NewHost returns a host with a valid Config.
func NewHost(c Config) *Host {
	h := host.New(c)
	h.RunSlash = runSlash
	return &Host{h, screen.NewShared(h.Now, h.Limits.Stall, h.Limits.Gather)}
}

// NodeOf returns the name of the node that a session is on.
func NodeOf(st *fsm.State, sid id.Session) string { return texts.NodeOf(lang.English, st, sid) }

// Program applies the rules of a session to a seat that its caller has opened, and leaves. It
// belongs to one goroutine.
type Program struct{ user *host.Attachment }

// NewProgram returns a program of a client, who is identified. The caller calls Close.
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
