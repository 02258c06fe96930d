package sshfront

import (
	"context"
	"errors"
	"io"
	"net/netip"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/chat/host"
)

// Config configures a Server.
type Config struct {
	host.Config
	HostKeys func() []ssh.Signer                     // the first key is used in handshakes; the others are announced to clients
	Admin    func(context.Context, AdminRequest) int // runs an admin command; nil disables admin commands

	// HostKeysChanged receives a value when the result of HostKeys changes, so that a new key can be announced to
	// connected clients. It may be nil.
	HostKeysChanged <-chan struct{}

	// ClientMemory limits the total bytes held by all connections, not counting the first MiB of each. Usage may
	// reach twice the limit for a few seconds. Zero means 1 GiB.
	ClientMemory int64

	// OpenFiles is the process's limit on open files. The server starts refusing clients before it reaches the limit.
	// Zero means no limit.
	OpenFiles int

	// ProxyFrom lists the networks of load balancers. A connection from one of these networks must begin with a PROXY
	// header, which gives the client's address. Other connections must not send the header.
	ProxyFrom []netip.Prefix
}

// AdminRequest describes one `ssh host admin ...` command run by an operator.
type AdminRequest struct {
	Args           []string // the arguments after "admin"
	Line           string   // the command as it was typed, if it came over SSH
	EndsEmpty      bool     // the last argument was empty, so ssh has left it out of Args
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Who            id.Identity    // the operator; empty if the request came through the node's local socket
	Key            id.Fingerprint // the key that the operator logged in with
	Address        string         // the IP address of the operator's client
	UID            uint32         // the Unix user ID of the caller, if the request came through the local socket
	User           string         // the caller's Unix user name, if known and if the request came through the local socket
	Width          int            // the terminal width; 0 without a terminal
	Color          bool           // the output may use colour

	// Ask shows a question and returns the line that the operator types. It is nil unless there is an interactive
	// terminal. A command must ask before it changes anything.
	Ask func(ctx context.Context, question string) (answer string, err error)

	// Changed is called by the command once it has made all its changes. The command's exit status is then preserved,
	// even if the changes have locked the operator out. Changed may be nil.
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
