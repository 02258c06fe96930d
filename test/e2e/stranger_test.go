package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const (
	keyless = "guest" // the device name of a client without a key

	// A node refuses the unlisted key of some clients in the handshake, and that of others only in the session.
	refusedInHandshake = "SSH-2.0-Go"
	refusedInSession   = "SSH-2.0-paramiko_3.0"

	attemptInterval = 10 * time.Millisecond
)

// loginOutcome is the result of a loginAttempt.
type loginOutcome int

const (
	loginUnanswered loginOutcome = iota // the port is closed, or the node cannot decide yet
	loginRefused
	loginAdmitted
)

func (o loginOutcome) String() string { return [...]string{"unanswered", "refused", "admitted"}[o] }

// loginAttempt is one way in which a client tries to use a node.
type loginAttempt struct {
	addr    string
	device  string // names the key, and begins with the nickname
	version string // of the SSH client
	command string // empty for a terminal
}

// loginAttempts returns the ways in which a device tries a node. Only an operator's device can succeed with admin.
func loginAttempts(n *rig.Node, device string) []loginAttempt {
	all := []loginAttempt{
		{n.SSH, device, refusedInSession, ""},
		{n.SSH, device, refusedInSession, "history lobby"},
	}
	if deviceOwner(device) == "operator" {
		return append(all, loginAttempt{n.SSH, device, refusedInSession, "admin status"})
	}
	if device != keyless {
		return append(all, loginAttempt{n.SSH, device, refusedInHandshake, "send lobby hello"})
	}
	return all
}

// run connects once. It returns the outcome, and the node's output or the error.
func (a loginAttempt) run(ctx context.Context) (loginOutcome, string) {
	login := rig.Login{User: deviceOwner(a.device), Version: a.version, Timeout: waitTimeout}
	if a.device != keyless {
		login.Key = rig.Key(a.device)
	}
	client, err := login.Dial(a.addr)
	if err != nil {
		// The SSH library has no types for these errors. Message 51 refuses a client that has no key.
		if strings.Contains(err.Error(), "unable to authenticate") || strings.Contains(err.Error(), "message type 51") {
			return loginRefused, err.Error()
		}
		return loginUnanswered, err.Error()
	}
	defer client.Close()
	defer context.AfterFunc(ctx, func() { client.Close() })()

	var out rig.Output
	err = a.runSession(client, &out)
	var exit *ssh.ExitError
	switch {
	case err == nil, out.Has("#lobby"):
		return loginAdmitted, out.String()
	case errors.As(err, &exit) && exit.ExitStatus() == exitRefused, out.Has("Logins are suspended"):
		return loginRefused, out.String()
	}
	return loginUnanswered, fmt.Sprintf("%v: %s", err, &out)
}

// runSession runs the command, or a terminal that quits at its first prompt.
func (a loginAttempt) runSession(client *ssh.Client, out *rig.Output) error {
	session, err := client.NewSession()
	if err != nil {
		return err
	}
	session.Stdout, session.Stderr = out, out
	if a.command != "" {
		return session.Run(a.command)
	}
	keyboard, err := session.StdinPipe()
	if err != nil {
		return err
	}
	if err := errors.Join(session.RequestPty("xterm", 24, 80, nil), session.Shell()); err != nil {
		return err
	}
	ctx, ended := context.WithCancel(context.Background())
	var typist sync.WaitGroup
	typist.Go(func() {
		if rig.Poll(ctx, attemptInterval, func() bool { return out.Has("#lobby") }) == nil {
			fmt.Fprint(keyboard, "/quit\r")
		}
	})
	defer typist.Wait()
	defer ended()
	return session.Wait()
}

// strangers are clients that connect in a loop, and fail the test if they get in.
type strangers struct {
	t     *testing.T
	loops []*strangerLoop
	stop  func()
}

type strangerLoop struct {
	loginAttempt
	counts [loginAdmitted + 1]atomic.Int64 // by outcome
	last   atomic.Value                    // the text of the latest outcome
}

// startStrangers starts the loops of the devices against nodes that do not run yet. It returns when each loop has found
// its port closed, so that the loops cover the first moment of the nodes.
func startStrangers(t *testing.T, nodes []*rig.Node, devices ...string) *strangers {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s := &strangers{t: t, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(s.stop)
	for _, n := range nodes {
		for _, device := range devices {
			for _, attempt := range loginAttempts(n, device) {
				loop := &strangerLoop{loginAttempt: attempt}
				s.loops = append(s.loops, loop)
				running.Go(func() { loop.run(ctx, t) })
			}
		}
	}
	s.awaitNext(loginUnanswered)
	return s
}

func (l *strangerLoop) run(ctx context.Context, t *testing.T) {
	rig.Poll(ctx, attemptInterval, func() bool {
		outcome, text := l.loginAttempt.run(ctx)
		l.last.Store(text)
		l.counts[outcome].Add(1)
		if outcome == loginAdmitted {
			t.Errorf("%+v got in:\n%s", l.loginAttempt, text)
		}
		return outcome == loginAdmitted
	})
}

// awaitNext waits until each loop has begun a new attempt, and has got the outcome. For loginRefused, that proves that
// the loops reach their nodes.
func (s *strangers) awaitNext(want loginOutcome) {
	s.t.Helper()
	before := make([]int64, len(s.loops))
	for i, loop := range s.loops {
		before[i] = loop.counts[want].Load()
	}
	for i, loop := range s.loops {
		const inFlight = 1
		if !rig.WaitUntil(waitTimeout, func() bool { return s.t.Failed() || loop.counts[want].Load() > before[i]+inFlight }) {
			s.t.Errorf("%+v is never %s: %s", loop.loginAttempt, want, loop.last.Load())
		}
		if s.t.Failed() {
			s.t.FailNow()
		}
	}
}

// outlastSync syncs a team of the devices on a node while the loops run, and then stops the loops. The strangers must be
// refused before and after the sync.
func (s *strangers) outlastSync(n *rig.Node, devices ...string) {
	s.t.Helper()
	s.awaitNext(loginRefused)
	syncDevices(s.t, n, devices...)
	s.awaitNext(loginRefused)
	s.stop()
}

// authorizedKey returns the test key of a device as a line of authorized_keys.
func authorizedKey(device string) string {
	return string(ssh.MarshalAuthorizedKey(rig.Key(device).PublicKey()))
}

// teamFile returns the text of a team file that has the test key of each device.
func teamFile(devices ...string) string {
	var lines strings.Builder
	for _, device := range devices {
		lines.WriteString(deviceOwner(device) + " " + authorizedKey(device))
	}
	return lines.String()
}

func syncDevices(t *testing.T, n *rig.Node, devices ...string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "team")
	if err := os.WriteFile(file, []byte(teamFile(devices...)), 0o600); err != nil {
		t.Fatal(err)
	}
	n.RetryAdmin(t, "team", "sync", file)
}

// assertAdmitted checks that a device gets in by each way that the strangers try.
func assertAdmitted(t *testing.T, n *rig.Node, device string) {
	t.Helper()
	assertLoginOutcome(t, n, device, loginAdmitted)
}

func assertRefused(t *testing.T, n *rig.Node, device string) {
	t.Helper()
	assertLoginOutcome(t, n, device, loginRefused)
}

func assertLoginOutcome(t *testing.T, n *rig.Node, device string, want loginOutcome) {
	t.Helper()
	n.RetryAdmin(t, "allow", "list") // waits until the node has caught up
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for _, attempt := range loginAttempts(n, device) {
		if outcome, text := attempt.run(ctx); outcome != want {
			t.Fatalf("%+v is %s, want %s: %s", attempt, outcome, want, text)
		}
	}
}

// prepareDemoForStrangers is for a test that does not run in parallel, because the loops use all available CPU.
func prepareDemoForStrangers(t *testing.T) *demoCluster {
	long.Only(t, "it starts nodes several times")
	return newDemoWithCleanup(t)
}

// singleServer returns the demo's first node, which has never run.
func (d *demoCluster) singleServer(t *testing.T) *rig.Node {
	d.port = ports.Free(t)
	return d.node("n1")
}

func TestStrangerNeverEntersSingleServerThatIsNewOrHasLostItsDisk(t *testing.T) {
	n := prepareDemoForStrangers(t).singleServer(t)
	s := startStrangers(t, []*rig.Node{n}, "mallory", keyless)
	n.Start(t, "--init")
	s.outlastSync(n, "alice-laptop", "bob-laptop")
	assertAdmitted(t, n, "bob-laptop")

	n.Stop(t, syscall.SIGKILL)
	n.Wipe(t)
	s = startStrangers(t, []*rig.Node{n}, "mallory", keyless, "bob-laptop")
	n.Start(t, "--init")
	s.outlastSync(n, "alice-laptop")
	assertAdmitted(t, n, "alice-laptop")
}

func TestStrangerNeverEntersClusterThatIsNewOrReplacesDisk(t *testing.T) {
	c := newPeerListCluster(t, prepareDemoForStrangers(t))
	nodes := []*rig.Node{c.node("n1"), c.node("n2"), c.node("n3")}
	s := startStrangers(t, nodes, "mallory", keyless)
	c.startNodes(t, nodeNames()...)
	c.awaitSingleCluster(t)
	s.outlastSync(c.node("n2"), "alice-laptop", "alice-lost")
	for _, n := range nodes {
		assertAdmitted(t, n, "alice-lost")
	}

	// The empty node replays a log in which the lost key was listed, and in which the server was open for a while.
	c.node("n2").AllowAnyKey(t)
	c.node("n2").RetryAdmin(t, "setting", "set", "guests", "1")
	assertAdmitted(t, c.node("n2"), "mallory")
	assertAdmitted(t, c.node("n2"), keyless)
	syncDevices(t, c.node("n2"), "alice-laptop")
	wiped := c.node("n1")
	wiped.Stop(t, syscall.SIGTERM)
	wiped.Wipe(t)
	s = startStrangers(t, []*rig.Node{wiped}, "mallory", keyless, "alice-lost")
	wiped.Start(t)
	s.awaitNext(loginRefused)
	s.stop()
	assertAdmitted(t, wiped, "alice-laptop")
}

func TestKeyRemovedAfterBackupNeverEntersRestoredServer(t *testing.T) {
	n := prepareDemoForStrangers(t).singleServer(t)
	n.Start(t, "--init")
	syncDevices(t, n, "alice-laptop", "alice-lost", "bob-laptop", "operator-laptop")
	n.RetryAdmin(t, "operator", "add", "operator")
	assertAdmitted(t, n, "alice-lost")
	assertAdmitted(t, n, "operator-laptop")
	backup := filepath.Join(t.TempDir(), "backup")
	n.RetryAdmin(t, "backup", "--to", backup)
	remaining := []string{"alice-laptop", "bob-laptop"}
	syncDevices(t, n, remaining...)

	n.Stop(t, syscall.SIGKILL)
	n.Wipe(t)
	s := startStrangers(t, []*rig.Node{n}, "alice-lost", "operator-laptop", keyless)
	runMoniker(t, n.Env, restoreArgs(n, backup)...).Want(t, exitOK, "team sync")
	n.Start(t)
	s.awaitNext(loginRefused)

	// A restart does not end the wait for a sync.
	n.Stop(t, syscall.SIGKILL)
	n.Start(t)
	s.outlastSync(n, remaining...)
	assertAdmitted(t, n, "alice-laptop")
}
