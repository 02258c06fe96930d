// Package cli has what all commands of the program share: errors with a hint and an
// exit status, and constructors for cobra commands that report wrong usage with such
// errors.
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
	Failed   = 1 // refused or failed
	Usage    = 2 // wrong usage
	NoLeader = 3 // no leader or no running node; nothing was changed
	Unknown  = 4 // the command may or may not have been applied
	Removed  = 5 // the node was removed from its cluster, so starting it again is of no use
	Degraded = 6 // the cluster has a majority, but a voter is down or behind
)

// Error is an error as the user reads it.
type Error struct {
	Exit int
	What string // what happened, with its closing punctuation
	Do   string // what the user can do about it; may have several lines, or be empty
}

func (e *Error) Error() string { return e.What }

// Failf returns an Error with exit status Failed. do is its hint, which may be empty.
func Failf(do, format string, args ...any) *Error {
	return &Error{Exit: Failed, What: fmt.Sprintf(format, args...), Do: do}
}

// Print writes err to w as "moniker: " and what happened, then the hint, indented. It
// returns the exit status: Done for nil, Failed for an error that is not an Error. It hides the
// secrets of join tokens, wherever the user has put them.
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

// Path returns p for display. A relative path begins with "./".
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

// Reason returns the system's error without the operation and the address.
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
