// Package socket passes admin commands to a running node on this machine through a Unix socket in the node's data
// directory. The client sends the arguments and the properties of its terminal, and the node sends the output and the
// exit status. The socket has mode 0600, so only the user that runs the node can open it.
//
// The client reads its standard input in chunks, and only when the command requests input, so that a command in a
// shell loop does not consume the loop's input.
//
// A node sends prompts only after the client has sent kindTerminal, because a client without a terminal cannot answer
// them.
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
	"moniker/cmd/moniker/node/datadir"
	"moniker/transport"
)

// Frame kinds. The comment on each kind names its sender. The values are part of the protocol, so new kinds must be
// appended.
const (
	kindCall       byte = iota + 1 // sent by the client once, before any input; carries the Call
	kindInput                      // sent by the client; carries a chunk of standard input, which is empty at EOF
	kindOut                        // sent by the node; carries standard output
	kindErr                        // sent by the node; carries standard error
	kindWantInput                  // sent by the node to request a chunk of standard input
	kindExit                       // sent by the node as the last frame; carries the exit status
	kindAwaitReady                 // sent by the client instead of a call, to wait until the node serves users
	kindServing                    // sent by the node in reply to kindAwaitReady
	kindHello                      // the node's first frame, which proves that the node is responsive; a client can connect even to a suspended process
	kindStopping                   // sent by the node at shutdown; carries the node's name. Any standard error output that follows describes the shutdown.
	kindTerminal                   // sent by the client before the call if it can prompt its user; the node sends it back as an acknowledgement
	kindAsk                        // sent by the node; carries a question for the user, to which the client replies with kindInput
)

const (
	maxCallBytes  = 64 << 10
	maxChunkBytes = 32 << 10
	// helloTimeout is how long a client waits for the node's kindHello frame.
	helloTimeout = 2 * time.Second
	// maxPath is the longest socket path that works on every OS. sun_path holds 104 bytes on macOS and 108 on Linux,
	// including the terminating NUL.
	maxPath = 103
)

// Call is an admin command for a node.
type Call struct {
	Args  []string `json:"args"`
	Width int      `json:"width"` // terminal width; 0 without a terminal
	Color bool     `json:"color"`

	// Ask shows the node's question to the user and returns the answer, or "" if ctx is done first. Ask is nil if the
	// client has no terminal.
	Ask func(ctx context.Context, question string) string `json:"-"`
}

func encodeCall(c Call) ([]byte, error) {
	data, err := json.Marshal(c)
	if err == nil && len(data) > maxCallBytes {
		return nil, &cli.Error{Exit: cli.Usage, What: "the arguments are too long."}
	}
	return data, err
}

// Listen creates the admin socket in a data directory and writes its path to datadir.SocketFile. If the path would be
// too long for the OS, Listen creates the socket in a new temporary directory, which Close removes.
func Listen(f *datadir.Directory) (net.Listener, error) {
	path, err := filepath.Abs(f.Path(datadir.SocketName))
	if err != nil {
		return nil, err
	}
	tempDir := ""
	if len(path) > maxPath {
		if tempDir, err = makeShortTempDir(); err != nil {
			return nil, cli.Failf("", "cannot create a socket for %s.", cli.Path(f.Dir()))
		}
		path = filepath.Join(tempDir, datadir.SocketName)
	}
	os.Remove(path) // a killed process may have left a stale socket
	l, err := ListenPrivate(path)
	if err == nil {
		err = f.Write(datadir.SocketFile, []byte(path+"\n"))
	}
	if err != nil {
		if l != nil {
			l.Close()
		}
		os.RemoveAll(tempDir)
		return nil, cli.Failf("", "cannot create a socket in %s.", cli.Path(f.Dir()))
	}
	return &listener{Listener: l, tempDir: tempDir}, nil
}

// makeShortTempDir creates a temporary directory with mode 0700 whose path is short enough to hold a socket.
func makeShortTempDir() (string, error) {
	for _, base := range []string{os.TempDir(), "/tmp"} {
		dir, err := os.MkdirTemp(base, "moniker-")
		if err != nil {
			continue
		}
		if len(filepath.Join(dir, datadir.SocketName)) <= maxPath {
			return dir, nil
		}
		os.Remove(dir)
	}
	return "", errors.New("no temporary directory with a short path")
}

// ListenPrivate listens on a Unix socket with mode 0600. It sets the mode both before and after binding, because some
// systems ignore the mode of an unbound socket.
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
	tempDir string
}

func (l *listener) Close() error {
	err := l.Listener.Close()
	if l.tempDir != "" {
		os.RemoveAll(l.tempDir)
	}
	return err
}

// Dial connects to the node that has dir open. ok is false if no node answers.
func Dial(dir string) (conn net.Conn, ok bool) {
	var paths []string
	if recorded, err := os.Open(filepath.Join(dir, datadir.SocketFile)); err == nil {
		data, _ := io.ReadAll(io.LimitReader(recorded, 4096))
		recorded.Close()
		if path := strings.TrimSpace(string(data)); !isInOtherDataDir(path, dir) {
			paths = append(paths, path)
		}
	}
	// Also try the default path, because the directory may have been moved or be mounted elsewhere for this process.
	paths = append(paths, filepath.Join(dir, datadir.SocketName))
	for _, path := range paths {
		if path == "" {
			continue
		}
		if conn, err := net.Dial("unix", path); err == nil {
			return awaitHello(conn)
		}
	}
	return nil, false
}

// isInOtherDataDir reports whether the socket at path is in a data directory other than dir. This happens when dir is
// a copy, which still records the socket path of the original.
func isInOtherDataDir(path, dir string) bool {
	_, err := os.Stat(filepath.Join(filepath.Dir(path), datadir.SocketFile))
	here, _ := os.Stat(dir)
	there, _ := os.Stat(filepath.Dir(path))
	return err == nil && !os.SameFile(here, there)
}

// awaitHello waits for the node's kindHello frame. It closes conn if the frame does not arrive in time.
func awaitHello(conn net.Conn) (_ net.Conn, ok bool) {
	conn.SetReadDeadline(time.Now().Add(helloTimeout))
	if kind, _, err := transport.ReadFrame(conn, 0, nil); err != nil || kind != kindHello {
		conn.Close()
		return nil, false
	}
	conn.SetReadDeadline(time.Time{})
	return conn, true
}
