package session

import (
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/terminal/screen"
)

// These aliases describe what a session needs from its node and shares with exec commands and bots. The types are
// documented in package host.
type (
	Config   = host.Config
	Limits   = host.Limits
	Cluster  = host.Cluster
	Feed     = host.Feed
	Seat     = host.Seat
	Holding  = host.Holding
	Health   = host.Health
	Standing = host.Standing
	Client   = host.Client
)

// Terminal describes a client's terminal as the client reports it.
type Terminal = screen.Terminal

// The health states of a node, from best to worst.
const (
	Serving  = host.Serving
	Waiting  = host.Waiting
	ReadOnly = host.ReadOnly
	Lost     = host.Lost
	Starting = host.Starting
)

// MakeKey is the command that makes an SSH key.
const MakeKey = texts.MakeKey

// Errors returned by Seat methods and by Propose. Every error that they return matches one of these with errors.Is.
var (
	// ErrUnsent means that the command was not applied and never will be.
	ErrUnsent = host.ErrUnsent
	// ErrUnknown means that the command may or may not have been applied.
	ErrUnknown = host.ErrUnknown
)

// Reasons why a node that has a quorum declines a command. A Seat wraps the reason together with ErrUnsent.
var (
	// ErrDiskFull means that the disks have no room for new messages.
	ErrDiskFull = host.ErrDiskFull
	// ErrBusy means that the cluster is overloaded with commands.
	ErrBusy = host.ErrBusy
)

// Host holds the state that all sessions of a node share. Its methods are safe for concurrent use.
type Host struct {
	*host.Host
	screens *screen.Shared
}

// NewHost returns a new Host. c must be valid.
func NewHost(c Config) *Host {
	h := host.New(c)
	return &Host{h, screen.NewShared(h.Now, h.Limits.Stall, h.Limits.Gather)}
}
