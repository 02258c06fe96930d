package resume

import (
	"errors"
	"slices"
	"strings"

	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// RefusedError is a permanent error from Config.Dial, which a retry cannot fix. Either the user's keys were refused
// or the node's host key does not match.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }

// In returns the error message in the given language.
func (e *RefusedError) In(l lang.Lang) string { return l.Error(e.Err) }

// Unwrap returns Err.
func (e *RefusedError) Unwrap() error { return e.Err }

// DisconnectError is returned by Config.Dial if a node disconnects during login, for example because it is full. Its
// value is the node's reason.
type DisconnectError string

func (e DisconnectError) Error() string { return string(e) }

// ErrKey is wrapped in the error from Config.Dial if the user's key or certificate cannot be used.
var ErrKey error = lang.New("your key cannot be used")

var errNoAnswer error = lang.New("does not answer")

// NodeError describes why one node cannot serve the terminal.
type NodeError struct {
	Node string // the node's address, as in Config.Nodes
	Err  error
}

func (e *NodeError) Error() string { return e.In(lang.English) }

// In returns the error message in the given language.
func (e *NodeError) In(l lang.Lang) string { return e.Node + ": " + l.Error(e.Err) }

// Unwrap returns Err.
func (e *NodeError) Unwrap() error { return e.Err }

// notReadyError is the reason why a node that authenticated the user is temporarily unable to serve the terminal.
type notReadyError string

// errSuspended is the reason of a node that admits nobody after a restore or recovery.
var errSuspended = notReadyError(texts.LoginsSuspended.Error())

func (e notReadyError) Error() string { return string(e) }

// In returns the error message in the given language. The node sends the reason in English, because it does not know
// the client's language yet. A reason that this release does not know stays in English.
func (e notReadyError) In(l lang.Lang) string {
	if node, is := strings.CutSuffix(string(e), " cannot reach a majority"); is {
		return l.Text("%s cannot reach a majority", node)
	}
	if e == errSuspended {
		return texts.LoginsSuspended.In(l)
	}
	return string(e)
}

// nodeErrors holds one error per node. Its message has one line per error.
type nodeErrors []error

func (e nodeErrors) Error() string   { return e.In(lang.English) }
func (e nodeErrors) Unwrap() []error { return e }

func (e nodeErrors) In(l lang.Lang) string {
	var lines []string
	for _, err := range e {
		lines = append(lines, l.Error(err))
	}
	return strings.Join(lines, "\n")
}

// isRefusedByAll reports whether each of the nodes has refused the client permanently.
func (e nodeErrors) isRefusedByAll() bool {
	return !slices.ContainsFunc(e, func(err error) bool { return !errors.As(err, new(*RefusedError)) })
}

// withoutNetworkErrors leaves out the errors that only say that a node is unreachable.
func (e nodeErrors) withoutNetworkErrors() nodeErrors {
	return slices.DeleteFunc(slices.Clone(e), func(err error) bool {
		return !errors.Is(err, ErrKey) && !errors.As(err, new(*RefusedError)) &&
			!errors.As(err, new(notReadyError)) && !errors.As(err, new(DisconnectError))
	})
}

// formatReasons joins the distinct lines of an error into one line for the status row.
func formatReasons(l lang.Lang, err error) string {
	var all []string
	for line := range strings.Lines(l.Text("%v", err)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	return strings.Join(all, "; ")
}
