// Package socket passes admin commands to a running node on this machine through a local
// socket in the node's folder. The client sends the arguments and the properties of its
// terminal, and the node sends the output and the exit status. The socket has mode 0600, so
// only the node's user can open it.
//
// The client reads its standard input only when the command does, piece by piece, so that a
// command in a shell loop does not consume the input of the loop.
//
// A node asks questions only after kindTerminal, because a client of 0.2.0 would ignore them. That
// is a frame of its own, because a node of 0.2.0 refuses a call with a further field.
package socket

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/transport"
)

// Kinds of frames. Numbers are append-only.
const (
	kindCall     byte = iota + 1 // client: a call, once, first
	kindInput                    // client: a piece of standard input; empty at its end
	kindOut                      // node: standard output
	kindErr                      // node: standard error
	kindWant                     // node: requests a piece of standard input
	kindExit                     // node: the exit status, last
	kindReady                    // client: instead of a call, asks for an answer once the node serves users
	kindServes                   // node: the answer to kindReady
	kindHere                     // node: once, first, because the system also connects to a suspended process
	kindStopping                 // node: its name, because the call ends since the node stops; only text about that follows on standard error
	kindTerminal                 // client: before the call, it can ask questions; node: the answer to that
	kindAsk                      // node: a question; the answer is a kindInput
)

const (
	maxCall  = 64 << 10
	maxPiece = 32 << 10
	// hereWithin is the time that a node has to send kindHere.
	hereWithin = 2 * time.Second
	// maxPath is the length of a path that fits into a socket address on every system
	// (sun_path has 104 bytes on macOS and 108 on Linux, with the final zero).
	maxPath = 103
)

// Call is an admin command for a node.
type Call struct {
	Args  []string `json:"args"`
	Width int      `json:"width"` // of the terminal; 0: none
	Color bool     `json:"color"`

	// Ask shows a question of the node and returns the answer, or nothing when ctx ends. It is nil
	// without a terminal.
	Ask func(ctx context.Context, question string) string `json:"-"`
}

func encodeCall(c Call) ([]byte, error) {
	data, err := json.Marshal(c)
	if err == nil && len(data) > maxCall {
		return nil, &cli.Error{Exit: cli.Usage, What: "the arguments are too long."}
	}
	return data, err
}

// Listen opens the socket of a folder and writes its path to folder.SocketFile. If the path is
// too long for the system, the socket is in a new temporary folder, which Close removes.
func Listen(f *folder.Folder) (net.Listener, error) {
	path, err := filepath.Abs(f.Path(folder.SocketName))
	if err != nil {
		return nil, err
	}
	away := ""
	if len(path) > maxPath {
		if away, err = shortFolder(); err != nil {
			return nil, cli.Failf("", "cannot create a socket for %s.", cli.Path(f.Dir()))
		}
		path = filepath.Join(away, folder.SocketName)
	}
	os.Remove(path) // a process that was killed may have left it
	l, err := ListenPrivate(path)
	if err == nil {
		err = f.Write(folder.SocketFile, []byte(path+"\n"))
	}
	if err != nil {
		if l != nil {
			l.Close()
		}
		os.RemoveAll(away)
		return nil, cli.Failf("", "cannot create a socket in %s.", cli.Path(f.Dir()))
	}
	return &listener{Listener: l, away: away}, nil
}

// shortFolder creates a folder with mode 0700 and a path that is short enough.
func shortFolder() (string, error) {
	for _, base := range []string{os.TempDir(), "/tmp"} {
		dir, err := os.MkdirTemp(base, "moniker-")
		if err != nil {
			continue
		}
		if len(filepath.Join(dir, folder.SocketName)) <= maxPath {
			return dir, nil
		}
		os.Remove(dir)
	}
	return "", errors.New("no temporary folder with a short path")
}

// ListenPrivate creates a socket with mode 0600. Systems that ignore the mode before the socket is
// bound get it right after that.
func ListenPrivate(path string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { setPrivate(fd) })
	}}
	l, err := config.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

type listener struct {
	net.Listener
	away string
}

func (l *listener) Close() error {
	err := l.Listener.Close()
	if l.away != "" {
		os.RemoveAll(l.away)
	}
	return err
}

// Dial connects to the node that has dir open. ok is false if no node answers.
func Dial(dir string) (conn net.Conn, ok bool) {
	var paths []string
	if recorded, err := os.Open(filepath.Join(dir, folder.SocketFile)); err == nil {
		data, _ := io.ReadAll(io.LimitReader(recorded, 4096))
		recorded.Close()
		if path := strings.TrimSpace(string(data)); !ofAnotherFolder(path, dir) {
			paths = append(paths, path)
		}
	}
	// The folder may have been moved, or may have another path for this process.
	paths = append(paths, filepath.Join(dir, folder.SocketName))
	for _, path := range paths {
		if path == "" {
			continue
		}
		if conn, err := net.Dial("unix", path); err == nil {
			return greeted(conn, path)
		}
	}
	return nil, false
}

// ofAnotherFolder reports whether a socket lies in the folder of a node other than dir. A copy of a folder names the
// socket of its original.
func ofAnotherFolder(path, dir string) bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(path), folder.SocketFile))
	here, _ := os.Stat(dir)
	there, _ := os.Stat(filepath.Dir(path))
	return err == nil && !os.SameFile(here, there)
}

// dialed is a connection to a node, with the path that led to it.
type dialed struct {
	net.Conn
	path string
}

// greeted waits for kindHere. It closes conn if that does not come.
func greeted(conn net.Conn, path string) (_ net.Conn, ok bool) {
	conn.SetReadDeadline(time.Now().Add(hereWithin))
	if kind, _, err := transport.ReadFrame(conn, 0, nil); err != nil || kind != kindHere {
		conn.Close()
		return nil, false
	}
	conn.SetReadDeadline(time.Time{})
	return dialed{conn, path}, true
}
