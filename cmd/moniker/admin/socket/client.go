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
	"slices"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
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
	var asking sync.WaitGroup // prompts run concurrently with the read loop, so that a node exit cancels a pending prompt
	var unanswered atomic.Bool
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if call.Ask != nil {
		if err := announceTerminal(ctx, conn); err != nil {
			return 0, err
		}
	}
	data, err := encodeCall(call)
	if err != nil {
		return 0, err
	}
	if err := transport.WriteFrame(conn, kindCall, data); err != nil {
		return 0, ErrConnectionLost
	}
	var buf []byte
	var stopping *StoppingError
	for {
		kind, payload, err := transport.ReadFrame(conn, maxChunkBytes, buf)
		switch {
		case ctx.Err() != nil && unanswered.Load():
			return 0, cli.Failf("", "nothing was changed.")
		case ctx.Err() != nil:
			return 0, unknownOutcomeError("interrupted before the answer arrived.")
		case err != nil && unanswered.Load():
			return 0, nodeExitedError()
		case err != nil:
			return 0, ErrConnectionLost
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
			s.Err.Write(payload) // a failed write to standard error is ignored, because the caller still receives the command's exit status
		case kindWantInput:
			err = sendInput(conn, s.In)
		case kindAsk: // the node sends a prompt only if the client has announced that it has a terminal
			question := string(payload)
			unanswered.Store(true)
			asking.Go(func() {
				if answer := call.Ask(ctx, question); ctx.Err() == nil {
					unanswered.Store(false)
					transport.WriteFrame(conn, kindInput, []byte(answer)) // a write error is ignored, because the read loop detects a lost connection
				}
			})
		case kindExit:
			if len(payload) != 1 {
				return 0, ErrConnectionLost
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

// announceTerminal reports to the node that the client can prompt its user, and waits for the acknowledgement. After an
// error, the call has not been sent.
func announceTerminal(ctx context.Context, conn net.Conn) error {
	if transport.WriteFrame(conn, kindTerminal, nil) == nil {
		if kind, _, err := transport.ReadFrame(conn, 0, nil); err == nil && kind == kindTerminal {
			return nil
		}
	}
	if ctx.Err() != nil {
		return cli.Failf("", "nothing was changed.")
	}
	return nodeExitedError()
}

func nodeExitedError() error {
	return &cli.Error{Exit: cli.NoLeader, What: "the node has ended.", Do: "Nothing was changed."}
}

// sendInput sends one chunk of standard input, or an empty chunk at EOF.
func sendInput(conn net.Conn, in io.Reader) error {
	chunk := make([]byte, maxChunkBytes)
	n, err := 0, io.EOF
	for in != nil {
		if n, err = in.Read(chunk); n > 0 || err != nil {
			break
		}
	}
	if n == 0 && !errors.Is(err, io.EOF) {
		return cli.Failf("", "cannot read standard input.")
	}
	if transport.WriteFrame(conn, kindInput, chunk[:n]) != nil {
		return ErrConnectionLost
	}
	return nil
}

// ErrConnectionLost is the *cli.Error for a call whose node ended before it answered.
var ErrConnectionLost error = unknownOutcomeError("the node ended before it answered.")

// unknownOutcomeError returns the error for a call whose response is incomplete. The command may or may not have
// taken effect.
func unknownOutcomeError(what string) *cli.Error {
	return &cli.Error{Exit: cli.Unknown, What: what, Do: "If the command changes something, check the current state before you repeat it."}
}

// StoppingError means that a call ended because its node is shutting down. Do returns a valid exit status along with
// this error.
type StoppingError struct {
	Node string
	Said []byte // the node's shutdown message, which Do withheld from standard error
}

func (e *StoppingError) Error() string { return e.Node + " is stopping" }

// OutputError means that the command's output could not be written to standard output.
type OutputError struct{ Err error }

func (e *OutputError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the *cli.Error to show to the user.
func (e *OutputError) Unwrap() error {
	cause := e.Err
	if errno, ok := errors.AsType[syscall.Errno](cause); ok {
		cause = errno
	}
	return unknownOutcomeError(fmt.Sprintf("cannot write to standard output: %s.", cause))
}

// AwaitReady blocks until the node at the other end of conn serves users. It closes conn.
func AwaitReady(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := transport.WriteFrame(conn, kindAwaitReady, nil); err != nil {
		return err
	}
	kind, _, err := transport.ReadFrame(conn, 0, nil)
	if err == nil && kind != kindServing {
		err = fmt.Errorf("a frame of kind %d instead of readiness", kind)
	}
	return err
}

// Any connects to the node whose data directory is dir. If dir belongs to a demo, it connects to any of the demo's
// running nodes.
func Any(dir string) (net.Conn, error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrPermission) {
		return nil, notReadableError(dir)
	}
	if err != nil || !info.IsDir() {
		return nil, notRunningError("there is no directory %s.", cli.Path(dir))
	}
	if conn, ok := Dial(dir); ok {
		return conn, nil
	}
	if _, err := os.Lstat(filepath.Join(dir, datadir.RecordFile)); err == nil {
		return nil, notRunningError("the node of %s is not running.", cli.Path(dir))
	}
	nodes := demoNodeNames(dir)
	for _, n := range nodes {
		if conn, ok := Dial(filepath.Join(dir, n)); ok {
			return conn, nil
		}
	}
	switch len(nodes) {
	case 0:
		if !isReadable(dir) {
			return nil, notReadableError(dir)
		}
		return nil, notRunningError("%s is not the data directory of a node or a demo.", cli.Path(dir))
	case 1:
		return nil, notRunningError("the only node in %s, %s, is not running.", cli.Path(dir), nodes[0])
	}
	return nil, notRunningError("none of the %d nodes in %s is running.", len(nodes), cli.Path(dir))
}

// Last connects to the running demo node with the highest number. If there is none, it returns the result of Any.
func Last(dir string) (net.Conn, error) {
	for _, n := range slices.Backward(demoNodeNames(dir)) {
		if conn, ok := Dial(filepath.Join(dir, n)); ok {
			return conn, nil
		}
	}
	return Any(dir)
}

// Other connects to a running demo node whose name is not in exclude. ok is false if there is no such node, or if dir
// does not belong to a demo.
func Other(dir string, exclude map[string]bool) (conn net.Conn, name string, ok bool) {
	for _, n := range demoNodeNames(dir) {
		if exclude[n] {
			continue
		}
		if conn, ok := Dial(filepath.Join(dir, n)); ok {
			return conn, n, true
		}
	}
	return nil, "", false
}

// notReadableError returns the error for a data directory that belongs to another user.
func notReadableError(dir string) error {
	return cli.Failf("Nothing was changed. Only root and the user that runs a node can use its data directory: sudo moniker admin ...",
		"cannot read %s: permission denied.", cli.Path(dir))
}

func notRunningError(format string, args ...any) error {
	return &cli.Error{
		Exit: cli.NoLeader, What: fmt.Sprintf(format, args...),
		Do: "Nothing was changed. To start a node: moniker demo, or moniker serve --dir DIR\nTo use another data directory: --dir OTHER",
	}
}

// demoNodeNames returns the names of the demo nodes in dir (n1, n2 and so on), in numeric order.
func demoNodeNames(dir string) []string {
	found, _ := fs.Glob(os.DirFS(dir), "n*/"+datadir.RecordFile) // the pattern is valid
	var names []string
	for _, path := range found {
		name := filepath.Dir(path)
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
