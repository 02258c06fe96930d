package sshfront

import (
	"context"
	"errors"
	"io"
	"net/netip"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/session"
)

// Config is what a Server needs.
type Config struct {
	session.Config
	HostKeys func() []ssh.Signer                     // the first one is shown to clients, and they learn the others
	Admin    func(context.Context, AdminRequest) int // runs an operator's command; nil: there is none

	// HostKeysChanged receives a value when HostKeys has a new answer, so that the clients that are
	// connected hear of a new key. It may be nil.
	HostKeysChanged <-chan struct{}

	// ClientMemory is how many bytes all connections together may hold beyond the first MiB of each.
	// For seconds they may hold twice as much. Zero means 1 GiB.
	ClientMemory int64

	// OpenFiles is how many files the process may have open. The server refuses clients before it has used
	// them all. Zero means any number.
	OpenFiles int

	// ProxyFrom are the networks of load balancers. A connection from there must begin with a PROXY
	// header, which names its client. A connection from elsewhere must not.
	ProxyFrom []netip.Prefix
}

// AdminRequest is one `ssh host admin ...` of an operator.
type AdminRequest struct {
	Args           []string // without "admin"
	Line           string   // the command as it was typed, if it came over SSH
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Who            id.Identity    // empty if it came through the node's socket
	Key            id.Fingerprint // with which Who has logged in
	Address        string         // of the client of Who
	UID            uint32         // of the local user, if Who is empty
	User           string         // the name of the local user, if it has one
	Width          int            // of the terminal; 0 if there is none
	Color          bool           // the terminal wants colour

	// Ask shows a question and returns the line that the operator types. It is nil without a user's terminal.
	// A command asks before it changes anything.
	Ask func(ctx context.Context, question string) (answer string, err error)

	// Changed reports that the command has made all its changes. Its exit status then holds, even if they
	// have locked the operator out. It may be nil.
	Changed func()
}

// Validate returns an error if something is missing or out of range.
func (c Config) Validate() error {
	if c.HostKeys == nil || len(c.HostKeys()) == 0 {
		return errors.New("sshfront: no host key")
	}
	if c.ClientMemory < 0 {
		return errors.New("sshfront: a negative amount of memory")
	}
	if c.OpenFiles < 0 {
		return errors.New("sshfront: a negative number of open files")
	}
	return c.Config.Validate()
}
