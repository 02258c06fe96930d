package socket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/transport"
)

// Streams are the standard streams of the client.
type Streams struct {
	In       io.Reader
	Out, Err io.Writer
}

// Do sends call to the node at the other end of conn, copies the output and returns the exit
// status. It closes conn.
func Do(ctx context.Context, conn net.Conn, call Call, s Streams) (exit int, err error) {
	if call.Ask != nil {
		if conn, err = offerTerminal(ctx, conn); err != nil {
			return 0, err
		}
	}
	var asking sync.WaitGroup // beside the loop, so that the end of the node ends a question
	var unanswered atomic.Bool
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	data, err := encodeCall(call)
	if err != nil {
		return 0, err
	}
	if err := transport.WriteFrame(conn, kindCall, data); err != nil {
		return 0, connectionLost()
	}
	var buf []byte
	var stopping *StoppingError
	for {
		kind, payload, err := transport.ReadFrame(conn, maxPiece, buf)
		switch {
		case ctx.Err() != nil && unanswered.Load():
			return 0, cli.Failf("", "nothing was changed.")
		case ctx.Err() != nil:
			return 0, unknown("interrupted before the answer arrived.")
		case err != nil && unanswered.Load():
			return 0, endedEarly()
		case err != nil:
			return 0, connectionLost()
		}
		buf = payload
		switch kind {
		case kindOut:
			if _, err = s.Out.Write(payload); err != nil {
				err = &OutputError{err}
			}
		case kindStopping:
			stopping = &StoppingError{Node: string(payload)}
		case kindErr:
			if stopping != nil {
				stopping.Said = append(stopping.Said, payload...)
				break
			}
			s.Err.Write(payload) // an error does not matter, because the exit status still arrives
		case kindWant:
			err = sendInput(conn, s.In)
		case kindAsk: // it comes only after offerTerminal
			question := string(payload)
			unanswered.Store(true)
			asking.Go(func() {
				if answer := call.Ask(ctx, question); ctx.Err() == nil {
					unanswered.Store(false)
					transport.WriteFrame(conn, kindInput, []byte(answer)) // the loop notices a lost connection
				}
			})
		case kindExit:
			if len(payload) != 1 {
				return 0, connectionLost()
			}
			if stopping != nil {
				return int(payload[0]), stopping
			}
			return int(payload[0]), nil
		}
		if err != nil {
			return 0, err
		}
	}
}

// offerTerminal announces that the client can ask questions, and returns the connection for the call.
// A node of 0.2.0 closes conn, so it is dialled again.
func offerTerminal(ctx context.Context, conn net.Conn) (net.Conn, error) {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if transport.WriteFrame(conn, kindTerminal, nil) == nil {
		if kind, _, err := transport.ReadFrame(conn, 0, nil); err == nil && kind == kindTerminal {
			return conn, nil
		}
	}
	conn.Close()
	was, _ := conn.(dialed)
	if again, err := new(net.Dialer).DialContext(ctx, "unix", was.path); err == nil {
		if again, ok := greeted(again, was.path); ok {
			return again, nil
		}
	}
	if ctx.Err() != nil {
		return nil, cli.Failf("", "nothing was changed.")
	}
	return nil, endedEarly()
}

func endedEarly() error {
	return &cli.Error{Exit: cli.NoLeader, What: "the node has ended.", Do: "Nothing was changed."}
}

// sendInput sends one piece of standard input, or an empty one at its end.
func sendInput(conn net.Conn, in io.Reader) error {
	piece := make([]byte, maxPiece)
	n, err := 0, io.EOF
	for in != nil {
		if n, err = in.Read(piece); n > 0 || err != nil {
			break
		}
	}
	if n == 0 && !errors.Is(err, io.EOF) {
		return cli.Failf("", "cannot read standard input.")
	}
	if transport.WriteFrame(conn, kindInput, piece[:n]) != nil {
		return connectionLost()
	}
	return nil
}

func connectionLost() error { return unknown("the node ended before it answered.") }

// unknown returns the error for a call whose answer is not complete.
func unknown(what string) *cli.Error {
	return &cli.Error{Exit: cli.Unknown, What: what, Do: "If the command changes something, check the current state before you repeat it."}
}

// StoppingError means that a call ended because its node is stopping. Do returns the exit
// status as well.
type StoppingError struct {
	Node string
	Said []byte // the node's text about it on standard error, which Do did not copy
}

func (e *StoppingError) Error() string { return e.Node + " is stopping" }

// OutputError means that the answer could not be written to standard output.
type OutputError struct{ Err error }

func (e *OutputError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the error for the user.
func (e *OutputError) Unwrap() error {
	why := e.Err
	var errno syscall.Errno
	if errors.As(why, &errno) {
		why = errno
	}
	return unknown(fmt.Sprintf("cannot write to standard output: %s.", why))
}

// AwaitReady returns nil when the node at the other end of conn serves users. It closes conn.
func AwaitReady(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := transport.WriteFrame(conn, kindReady, nil); err != nil {
		return err
	}
	kind, _, err := transport.ReadFrame(conn, 0, nil)
	if err == nil && kind != kindServes {
		err = fmt.Errorf("a frame of kind %d instead of readiness", kind)
	}
	return err
}

// Any connects to the node of a folder. For the folder of a demo it connects to any running
// node.
func Any(dir string) (net.Conn, error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil, notReadable(dir)
	}
	if err != nil || !info.IsDir() {
		return nil, notRunning("there is no folder %s.", cli.Path(dir))
	}
	if conn, ok := Dial(dir); ok {
		return conn, nil
	}
	if _, err := os.Lstat(filepath.Join(dir, folder.RecordFile)); err == nil {
		return nil, notRunning("the node of %s is not running.", cli.Path(dir))
	}
	nodes := nodesIn(dir)
	for _, n := range nodes {
		if conn, ok := Dial(filepath.Join(dir, n)); ok {
			return conn, nil
		}
	}
	switch len(nodes) {
	case 0:
		if !readable(dir) {
			return nil, notReadable(dir)
		}
		return nil, notRunning("%s is not the folder of a node or a demo.", cli.Path(dir))
	case 1:
		return nil, notRunning("the only node in %s, %s, is not running.", cli.Path(dir), nodes[0])
	}
	return nil, notRunning("none of the %d nodes in %s is running.", len(nodes), cli.Path(dir))
}

// Other connects to a running node of a demo whose name is not in than. ok is false if there
// is none, or if dir is not the folder of a demo.
func Other(dir string, than map[string]bool) (conn net.Conn, name string, ok bool) {
	for _, n := range nodesIn(dir) {
		if than[n] {
			continue
		}
		if conn, ok := Dial(filepath.Join(dir, n)); ok {
			return conn, n, true
		}
	}
	return nil, "", false
}

// notReadable returns the error for a folder of another user.
func notReadable(dir string) error {
	return cli.Failf("Nothing was changed. Only root and the user that runs a node can use its folder: sudo moniker admin ...", "cannot read %s: permission denied.", cli.Path(dir))
}

func notRunning(format string, args ...any) error {
	return &cli.Error{
		Exit: cli.NoLeader, What: fmt.Sprintf(format, args...),
		Do: "Nothing was changed. To start a node: moniker demo, or moniker serve --dir DIR\nTo use another folder: --dir OTHER",
	}
}

// nodesIn returns the names of a demo's nodes, n1, n2 and so on, in the order of their numbers.
func nodesIn(dir string) []string {
	found, _ := filepath.Glob(filepath.Join(escapeGlob(dir), "n*", folder.RecordFile))
	var names []string
	for _, path := range found {
		name := filepath.Base(filepath.Dir(path))
		if _, err := strconv.Atoi(name[1:]); err == nil {
			names = append(names, name)
		}
	}
	sort.Slice(names, func(i, j int) bool {
		a, _ := strconv.Atoi(names[i][1:])
		b, _ := strconv.Atoi(names[j][1:])
		return a < b
	})
	return names
}

func escapeGlob(dir string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
}
