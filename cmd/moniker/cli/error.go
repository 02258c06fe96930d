// Package cli provides the helpers shared by all moniker commands. It defines errors that carry a hint and an exit
// status, and constructors for cobra commands that report usage mistakes with those errors.
package cli

import (
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"syscall"

	"moniker/transport"
)

// Exit statuses. Scripts rely on them.
const (
	Done     = 0
	Failed   = 1 // the command was rejected or failed
	Usage    = 2 // the command line is invalid
	NoLeader = 3 // no leader or no running node; nothing was changed
	Unknown  = 4 // the command may or may not have been applied
	Removed  = 5 // the node was removed from its cluster and should not be restarted
	Degraded = 6 // the cluster has a quorum, but backups fail, or a voter is down, lagging or otherwise unhealthy
)

// Error is a user-facing error with an exit status and an optional hint.
type Error struct {
	Exit int
	What string // the error message, including its final punctuation
	Do   string // hint on what the user can do; may be empty or have several lines
}

func (e *Error) Error() string { return e.What }

// Failf returns an Error with exit status Failed and the given hint, which may be empty.
func Failf(hint, format string, args ...any) *Error {
	return &Error{Exit: Failed, What: fmt.Sprintf(format, args...), Do: hint}
}

// Print writes err to w with the prefix "moniker: ", followed by the indented hint. It redacts join token secrets
// anywhere in the text. It returns the error's exit status, which is 0 (Done) if err is nil and 1 (Failed) if err is
// not of type *Error.
func Print(w io.Writer, err error) int {
	if err == nil {
		return Done
	}
	var e *Error
	if !errors.As(err, &e) {
		e = &Error{Exit: Failed, What: err.Error()}
	}
	out := "moniker: " + e.What + "\n"
	if e.Do != "" {
		out += "  " + strings.ReplaceAll(strings.TrimRight(e.Do, "\n"), "\n", "\n  ") + "\n"
	}
	io.WriteString(w, transport.HideSecrets(out))
	return e.Exit
}

// Warn writes each warning to w as a line.
func Warn(w io.Writer, warnings ...string) {
	for _, warning := range warnings {
		io.WriteString(w, "moniker: "+warning+"\n")
	}
}

// Path formats p for display. It prefixes a path inside the working directory with "./".
func Path(p string) string {
	p = filepath.Clean(p)
	if filepath.IsAbs(p) || p == "." || strings.HasPrefix(p, "..") {
		return p
	}
	return "." + string(filepath.Separator) + p
}

// QuoteArg returns p as an argument for a shell, in quotes if it needs them.
func QuoteArg(p string) string {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("-_./:@%+=,", r)
	}
	if p != "" && strings.IndexFunc(p, func(r rune) bool { return !plain(r) }) < 0 {
		return p
	}
	return "'" + strings.ReplaceAll(p, "'", `'\''`) + "'"
}

// Reason returns the underlying cause of a system or DNS error, without the operation and address that wrap it.
func Reason(err error) string {
	var errno syscall.Errno
	var dns *net.DNSError
	switch {
	case errors.As(err, &errno):
		return errno.Error()
	case errors.As(err, &dns):
		return "unknown host " + dns.Name
	}
	return err.Error()
}
