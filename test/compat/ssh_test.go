package compat

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/rig"
)

// fingerprint returns the fingerprint of a test user's key.
func fingerprint(user string) string { return ssh.FingerprintSHA256(rig.Key(user).PublicKey()) }

// guest is a user without a key.
const guest = "visitor"

// dial connects a test user to a node.
func dial(addr, user string) (*ssh.Client, error) {
	if user == guest {
		return rig.Login{User: user, Within: deadline}.Dial(addr)
	}
	return rig.Dial(addr, user, deadline)
}

// connect is dial for tests that need the connection. It lasts until their end.
func connect(t *testing.T, addr, user string) *ssh.Client {
	t.Helper()
	client, err := dial(addr, user)
	if err != nil {
		t.Fatalf("%s cannot connect: %v", user, err)
	}
	t.Cleanup(func() { client.Close() })
	return client
}

// execute runs a command as `ssh HOST command` does.
func execute(t *testing.T, addr, user, command string) rig.Result {
	t.Helper()
	client := connect(t, addr, user)
	defer client.Close()
	r, err := session(client, func(s *ssh.Session) error { return s.Run(command) })
	if err != nil {
		t.Fatalf("%v\n%s", err, r)
	}
	return r
}

// chat opens a session without a terminal in which a user types lines, and waits for
// its end.
func chat(t *testing.T, addr, user string, lines ...string) rig.Result {
	t.Helper()
	client := connect(t, addr, user)
	defer client.Close()
	r, err := typeLines(client, lines...)
	if err != nil {
		t.Fatalf("%v\n%s", err, r)
	}
	return r
}

func typeLines(client *ssh.Client, lines ...string) (rig.Result, error) {
	return session(client, func(s *ssh.Session) error {
		s.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
		if err := s.Shell(); err != nil {
			return err
		}
		return s.Wait()
	})
}

// session opens a session, which run runs to its end. An exit status is no error.
func session(client *ssh.Client, run func(*ssh.Session) error) (rig.Result, error) {
	s, err := client.NewSession()
	if err != nil {
		return rig.Result{}, err
	}
	defer s.Close()
	var out, errs bytes.Buffer
	s.Stdout, s.Stderr = &out, &errs
	err = run(s)
	r := rig.Result{Out: out.String(), Err: errs.String()}
	var exit *ssh.ExitError
	if errors.As(err, &exit) {
		r.Exit, err = exit.ExitStatus(), nil
	}
	return r, err
}

// conversation is a session that stays open while a test types and reads.
type conversation struct {
	t     *testing.T
	in    io.Writer
	out   *rig.Output
	close func() // ends the connection as if it were lost
}

// converse opens a session, which begin starts.
func converse(t *testing.T, n *node, user string, begin func(*ssh.Session) error) *conversation {
	t.Helper()
	client := connect(t, n.ssh, user)
	s, err := client.NewSession()
	must(t, err)
	c := &conversation{t: t, out: &rig.Output{}, close: func() { client.Close() }}
	c.in, err = s.StdinPipe()
	must(t, err)
	out, err := s.StdoutPipe()
	must(t, err)
	go io.Copy(c.out, out) // until the connection ends
	must(t, begin(s))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s has read:\n%s", user, c.out.Tail())
		}
	})
	return c
}

func (c *conversation) types(text string) {
	c.t.Helper()
	_, err := io.WriteString(c.in, text)
	must(c.t, err)
}

// sees waits until the session has shown a text.
func (c *conversation) sees(text string) {
	c.t.Helper()
	rig.Eventually(c.t, deadline, "the session shows "+text, func() bool { return strings.Contains(c.out.String(), text) })
}

// atTerminal opens a session with a terminal, and waits for its prompt.
func atTerminal(t *testing.T, n *node, user string) *conversation {
	t.Helper()
	c := converse(t, n, user, func(s *ssh.Session) error {
		return errors.Join(s.Setenv("NO_COLOR", "1"), s.RequestPty("xterm", 40, 120, nil), s.Shell())
	})
	c.sees(user + "> ")
	return c
}

// stay opens a session without a terminal. It lasts until the function that it returns is
// called, or the test ends.
func stay(t *testing.T, n *node, user string) (leave func()) {
	t.Helper()
	c := converse(t, n, user, (*ssh.Session).Shell)
	rig.Eventually(t, deadline, user+" is there", func() bool {
		return strings.Contains(execute(t, n.ssh, "alice", "who --json").Out, `"`+user+`"`)
	})
	return c.close
}
