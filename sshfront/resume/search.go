package resume

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/lang"
)

const (
	stagger      = 500 * time.Millisecond // after which the next node is tried as well
	inTurn       = time.Hour              // as a stagger: one node after the other, while the user may be asked
	readyTimeout = 10 * time.Second       // for a node to say whether it can take the terminal
	firstWait    = 250 * time.Millisecond // between two rounds; it doubles
	longWait     = 5 * time.Second
)

// RefusedError is an error of Config.Dial that comes again however often it is tried: the user's
// keys are refused, or the node has another host key.
type RefusedError struct{ Err error }

func (e *RefusedError) Error() string { return e.Err.Error() }

// In returns the error in a language.
func (e *RefusedError) In(l lang.Lang) string { return l.Error(e.Err) }

// Unwrap returns Err.
func (e *RefusedError) Unwrap() error { return e.Err }

// DisconnectError is an error of Config.Dial: the reason with which a node has ended the login, as a full one does.
type DisconnectError string

func (e DisconnectError) Error() string { return string(e) }

// ErrKey is in an error of Config.Dial if the user's key does not sign.
var ErrKey error = lang.New("your key cannot be used")

// NodeError is why a node cannot take the terminal.
type NodeError struct {
	Node string // as in Config.Nodes
	Err  error
}

func (e *NodeError) Error() string { return e.In(lang.English) }

// In returns the error in a language.
func (e *NodeError) In(l lang.Lang) string { return e.Node + ": " + l.Error(e.Err) }

// Unwrap returns Err.
func (e *NodeError) Unwrap() error { return e.Err }

// troubleError is why a node that has let the user in cannot take the terminal for now.
type troubleError string

func (e troubleError) Error() string { return string(e) }

// In translates the usual trouble, which a node reports before it knows the client's language.
func (e troubleError) In(l lang.Lang) string {
	if node, is := strings.CutSuffix(string(e), " cannot reach a majority"); is {
		return l.Text("%s cannot reach a majority", node)
	}
	return string(e)
}

// roundError has an error of each node, and its text has a line for each.
type roundError []error

func (e roundError) Error() string   { return e.In(lang.English) }
func (e roundError) Unwrap() []error { return e }

func (e roundError) In(l lang.Lang) string {
	var lines []string
	for _, err := range e {
		lines = append(lines, l.Error(err))
	}
	return strings.Join(lines, "\n")
}

// join is errors.Join for errors that can be translated.
func join(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	return roundError(errs)
}

// node is a node that can take the terminal.
type node struct {
	address string // as in Config.Nodes
	name    string
	conn    *ssh.Client
}

// reach connects to a node and asks whether it can take the terminal.
func (c *client) reach(ctx context.Context, address string) (*node, error) {
	conn, err := c.Dial(ctx, address)
	if err != nil {
		return nil, &NodeError{address, err}
	}
	late := context.AfterFunc(ctx, func() { conn.Close() })
	timer := time.AfterFunc(readyTimeout, func() { conn.Close() })
	ok, answer, err := conn.SendRequest(ReadyRequest, true, nil)
	timer.Stop()
	var is Ready
	switch {
	case !late():
		err = context.Cause(ctx)
	case err != nil:
		err = lang.New("does not answer")
	case !ok || ssh.Unmarshal(answer, &is) != nil:
		err = &RefusedError{lang.New("is no moniker node, or has a release without this command")}
	case is.Trouble != "":
		err = troubleError(is.Trouble)
	default:
		return &node{address, is.Node, conn}, nil
	}
	conn.Close()
	return nil, &NodeError{address, err}
}

// round tries each node once and returns the first one that can take the terminal, or the errors of
// all. The next node is tried when one has failed, or has not answered for a time.
func (c *client) round(ctx context.Context, nodes []string, stagger time.Duration) (*node, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		node *node
		err  error
	}
	results := make(chan result, len(nodes))
	next := time.NewTimer(0)
	defer next.Stop()
	var errs []error
	for begun := 0; len(errs) < len(nodes); {
		select {
		case <-next.C:
			if begun == len(nodes) {
				continue
			}
			address := nodes[begun]
			begun++
			c.running.Go(func() {
				n, err := c.reach(ctx, address)
				results <- result{n, err}
			})
			next.Reset(stagger)
		case r := <-results:
			if r.node == nil {
				errs = append(errs, r.err)
				next.Reset(0)
				continue
			}
			rest := begun - len(errs) - 1
			c.running.Go(func() {
				for range rest {
					if other := <-results; other.node != nil {
						other.node.conn.Close()
					}
				}
			})
			return r.node, nil
		}
	}
	return nil, join(errs)
}

// search tries nodes until one takes the terminal, ctx ends, or all refuse this client
// for good. It has the loop call failed after each round without a node.
func (c *client) search(ctx context.Context, nodes []string, failed func(error)) {
	for wait := firstWait; ctx.Err() == nil; wait = min(2*wait, longWait) {
		n, err := c.round(ctx, nodes, stagger)
		drop := func() {
			if n != nil {
				n.conn.Close()
			}
		}
		if !c.post(ctx, func() {
			switch {
			case ctx.Err() != nil: // the search has ended meanwhile
				drop()
			case n != nil:
				c.found(n)
			default:
				failed(err)
			}
		}) {
			drop()
		}
		if n != nil || refused(err) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait/2 + rand.N(wait)): // so that the users of a node do not try in step
		}
	}
}

// refused reports whether each node refuses this client for good.
func refused(err error) bool {
	all, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return false
	}
	var is *RefusedError
	return !slices.ContainsFunc(all.Unwrap(), func(err error) bool { return !errors.As(err, &is) })
}

// notOfNetwork returns those errors of round that do not only say that a node is out of reach, or nil.
func notOfNetwork(err error) error {
	all, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	return join(slices.DeleteFunc(slices.Clone(all.Unwrap()), func(err error) bool {
		return !errors.Is(err, ErrKey) && !errors.As(err, new(*RefusedError)) &&
			!errors.As(err, new(troubleError)) && !errors.As(err, new(DisconnectError))
	}))
}

// reasons returns the reasons of an error of round, for the status row.
func reasons(l lang.Lang, err error) string {
	var all []string
	for line := range strings.Lines(l.Text("%v", err)) {
		line = strings.TrimSpace(line)
		if !slices.Contains(all, line) {
			all = append(all, line)
		}
	}
	return strings.Join(all, "; ")
}
