package compat

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/rig"
)

// fingerprint returns the fingerprint of a test user's key.
func fingerprint(user string) string { return ssh.FingerprintSHA256(rig.Key(user).PublicKey()) }

// publicKeyLine returns a test user's key as a line of an authorized_keys file. For a principal, the line lists its
// authority.
func publicKeyLine(user string) string {
	if isPrincipal(user) {
		return `cert-authority,principals="` + user + `" ` + string(ssh.MarshalAuthorizedKey(authorityOf(user).PublicKey()))
	}
	return string(ssh.MarshalAuthorizedKey(rig.Key(user).PublicKey()))
}

// guest is a user without a key.
const guest = "visitor"

// clientVersion makes a node treat a test user's key as it treats a key of ssh. An SSH library's unlisted key fails in
// the handshake, and so gets no exit status.
const clientVersion = "SSH-2.0-moniker_test"

// dial connects a test user to a node.
func dial(addr, user string) (*ssh.Client, error) {
	if user == guest {
		return rig.Login{User: user, Timeout: waitTimeout}.Dial(addr)
	}
	if isPrincipal(user) {
		key, err := issueCertificate(user)
		if err != nil {
			return nil, err
		}
		return dialWithKey(addr, nickOf(user), key)
	}
	return dialWithKey(addr, user, rig.Key(user))
}

func dialWithKey(addr, nick string, key ssh.Signer) (*ssh.Client, error) {
	return rig.Login{User: nick, Key: key, Timeout: waitTimeout, Version: clientVersion}.Dial(addr)
}

// mustDial connects a test user to a node or fails the test. The connection is closed when the test ends.
func mustDial(t *testing.T, addr, user string) *ssh.Client {
	t.Helper()
	client, err := dial(addr, user)
	if err != nil {
		t.Fatalf("%s cannot connect: %v", user, err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// sshExec runs a command as `ssh HOST command` does.
func sshExec(t *testing.T, addr, user, command string) rig.Result {
	t.Helper()
	client := mustDial(t, addr, user)
	defer client.Close()
	r, err := runSession(client, func(s *ssh.Session) error { return s.Run(command) })
	if err != nil {
		t.Fatalf("%v\n%s", err, r)
	}
	return r
}

// runChatSession sends the lines as user in a session without a terminal, and waits for the session to end.
func runChatSession(t *testing.T, addr, user string, lines ...string) rig.Result {
	t.Helper()
	client := mustDial(t, addr, user)
	defer client.Close()
	r, err := pipeLines(client, lines...)
	if err != nil {
		t.Fatalf("%v\n%s", err, r)
	}
	return r
}

func pipeLines(client *ssh.Client, lines ...string) (rig.Result, error) {
	return runSession(client, func(s *ssh.Session) error {
		s.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
		if err := s.Shell(); err != nil {
			return err
		}
		return s.Wait()
	})
}

// runSession opens an SSH session and passes it to run, which must wait for it to end. A non-zero exit status is
// returned in the result and not as an error.
func runSession(client *ssh.Client, run func(*ssh.Session) error) (rig.Result, error) {
	s, err := client.NewSession()
	if err != nil {
		return rig.Result{}, err
	}
	defer s.Close()
	var out, errs bytes.Buffer
	s.Stdout, s.Stderr = &out, &errs
	err = run(s)
	r := rig.Result{Out: out.String(), Err: errs.String()}
	if exit, ok := errors.AsType[*ssh.ExitError](err); ok {
		r.Exit, err = exit.ExitStatus(), nil
	}
	return r, err
}

// interactiveSession is a session that stays open while a test types and reads.
type interactiveSession struct {
	t     *testing.T
	in    io.Writer
	out   *rig.Output
	close func() // ends the connection as if it were lost
}

// openSession opens an SSH session and calls begin to start its shell or subsystem.
func openSession(t *testing.T, n *node, user string, begin func(*ssh.Session) error) *interactiveSession {
	t.Helper()
	client := mustDial(t, n.SSH, user)
	s, err := client.NewSession()
	must(t, err)
	c := &interactiveSession{t: t, out: &rig.Output{}, close: func() { client.Close() }}
	c.in, err = s.StdinPipe()
	must(t, err)
	out, err := s.StdoutPipe()
	must(t, err)
	go io.Copy(c.out, out) // The goroutine exits when the connection closes.
	must(t, begin(s))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s has read:\n%s", user, c.out.Tail())
		}
	})
	return c
}

func (s *interactiveSession) typeText(text string) {
	s.t.Helper()
	_, err := io.WriteString(s.in, text)
	must(s.t, err)
}

// awaitOutput waits until the session's output contains text.
func (s *interactiveSession) awaitOutput(text string) {
	s.t.Helper()
	rig.Eventually(s.t, waitTimeout, "the session shows "+text, func() bool { return strings.Contains(s.out.String(), text) })
}

// openTerminalSession opens a session with a terminal, and waits for its prompt.
func openTerminalSession(t *testing.T, n *node, user string) *interactiveSession {
	t.Helper()
	c := openSession(t, n, user, func(s *ssh.Session) error {
		return errors.Join(s.Setenv("NO_COLOR", "1"), s.RequestPty("xterm", 40, 120, nil), s.Shell())
	})
	c.awaitOutput(user + "> ")
	return c
}

// openIdleSession opens a session without a terminal. The session stays open until the returned function is called or
// the test ends.
func openIdleSession(t *testing.T, n *node, user string) (leave func()) {
	t.Helper()
	c := openSession(t, n, user, (*ssh.Session).Shell)
	rig.Eventually(t, waitTimeout, user+" is there", func() bool {
		return strings.Contains(sshExec(t, n.SSH, "alice", "who --json").Out, `"`+user+`"`)
	})
	return c.close
}
