package fronttest

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/fake"
	"moniker/test/rig"
)

// User is a client's session and its output.
type User struct {
	T        testing.TB
	Client   *ssh.Client
	Session  *ssh.Session
	In       io.WriteCloser
	Out, Err fake.Tape
}

// Types sends input.
func (p *User) Types(s string) {
	p.T.Helper()
	if _, err := io.WriteString(p.In, s); err != nil {
		p.T.Fatalf("typing %q: %v", s, err)
	}
}

// Sees waits until the output contains want.
func (p *User) Sees(want string) string {
	p.T.Helper()
	s, ok := p.Out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		p.T.Fatalf("never saw %q in\n%s\nstderr\n%s", want, s, p.Err.String())
	}
	return s
}

// SawNot checks that the output does not contain a text so far.
func (p *User) SawNot(what string) {
	p.T.Helper()
	if s := p.Out.String(); strings.Contains(s, what) {
		p.T.Fatalf("saw %q in\n%s", what, s)
	}
}

// Ends waits for the exit status. It returns -1 if the client got none.
func (p *User) Ends() int {
	p.T.Helper()
	done := make(chan error, 1)
	go func() { done <- p.Session.Wait() }()
	select {
	case err := <-done:
		var exit *ssh.ExitError
		switch {
		case err == nil:
			return 0
		case errors.As(err, &exit):
			return exit.ExitStatus()
		}
		return -1
	case <-time.After(fake.Patience):
		p.Client.Close()
		<-done
		p.T.Fatalf("the session did not end; saw\n%s", p.Out.String())
	}
	return -1
}

const Tall = 200 // rows, so that nothing is out of sight

// Objects returns the JSON objects that stand one a line.
func Objects[T any](t *testing.T, text string) (all []T) {
	t.Helper()
	for line := range strings.Lines(text) {
		var v T
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		all = append(all, v)
	}
	return all
}

// Screen returns what a terminal of 80 by 24 shows after the output of p, without blanks at
// the right and below.
func (p *User) Screen() string { return p.ScreenOf(80, 24) }

// ScreenOf returns the screen of a terminal of another size.
func (p *User) ScreenOf(width, height int) string {
	screen := rig.NewScreen(width, height)
	defer screen.Close()
	if _, err := screen.Write([]byte(p.Out.String())); err != nil {
		p.T.Fatal(err)
	}
	return screen.Text()
}

// Shows waits until the screen is want.
func (p *User) Shows(want string) {
	p.T.Helper()
	want = strings.TrimPrefix(want, "\n")
	if _, ok := p.Out.Await(func(string) bool { return p.Screen() == want }); !ok {
		p.T.Errorf("the screen is\n%s\nwant\n%s", p.Screen(), want)
	}
}
