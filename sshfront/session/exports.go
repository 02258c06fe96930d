package session

import (
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/texts"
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
