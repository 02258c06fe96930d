package push

import (
	"bufio"
	"io"
	"net/netip"
	"strings"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/sim"
	"moniker/test/support/testkey"
)

// These words identify the two warnings of a caller.
const (
	failingText = "the ntfy server fail"
	limitedText = "the limit of the ntfy server"
)

// terminal is a caller's SSH session. Its warnings and the time of its end may be read after close.
type terminal struct {
	*run
	caller *user
	node   string
	client *ssh.Client
	keys   io.Writer
	done   chan struct{}

	opened, closed time.Time
	calls          [][]*mention
	warnings       []change[string]
}

// openTerminal logs a user in, at a terminal so wide that no line wraps.
func (ns *nodes) openTerminal(u *user, n *sim.Node) *terminal {
	t := &terminal{run: ns.run, caller: u, node: n.Name, opened: time.Now(), done: make(chan struct{})}
	t.record("%s logs in", t.name())
	conn, err := ns.fronts[n].listener.Dial(netip.MustParseAddr("127.0.0.1"))
	t.must(err)
	t.client, err = testkey.Handshake(conn, testkey.Login(u.nick, u.nick))
	t.must(err)
	session, err := t.client.NewSession()
	t.must(err)
	t.keys, err = session.StdinPipe()
	t.must(err)
	screen, err := session.StdoutPipe()
	t.must(err)
	t.must(session.Setenv("NO_COLOR", "1"))
	t.must(session.RequestPty("xterm", 50, 250, nil))
	t.must(session.Shell())
	go t.read(screen)
	ns.wait(poll)
	return t
}

func (t *terminal) name() string { return t.caller.nick + "@" + t.node }

func (t *terminal) read(screen io.Reader) {
	defer close(t.done)
	for lines := bufio.NewScanner(screen); lines.Scan(); {
		if line := lines.Text(); strings.Contains(line, failingText) || strings.Contains(line, limitedText) {
			t.warnings = append(t.warnings, change[string]{time.Now(), line})
		}
	}
	t.closed = time.Now()
}

// enter types a line, and pauses so that the next one is not taken for a paste.
func (t *terminal) enter(line string) {
	t.record("%s types %s", t.name(), line)
	_, err := io.WriteString(t.keys, line+"\r")
	t.must(err)
	synctest.Sleep(blur / 2)
}

func (t *terminal) close() {
	t.client.Close()
	<-t.done
}
