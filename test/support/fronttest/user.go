package fronttest

import (
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/fake"
	"moniker/test/support/rig"
)

// User is a client's session and its output.
type User struct {
	T        testing.TB
	Client   *ssh.Client
	Session  *ssh.Session
	In       io.WriteCloser
	Out, Err fake.Tape
}

// Type sends input.
func (u *User) Type(s string) {
	u.T.Helper()
	if _, err := io.WriteString(u.In, s); err != nil {
		u.T.Fatalf("typing %q: %v", s, err)
	}
}

// WaitForText waits until the output contains want.
func (u *User) WaitForText(want string) string {
	u.T.Helper()
	s, ok := u.Out.Await(func(s string) bool { return strings.Contains(s, want) })
	if !ok {
		u.T.Fatalf("never saw %q in\n%s\nstderr\n%s", want, s, u.Err.String())
	}
	return s
}

// AssertNotShown checks that the output does not contain a text so far.
func (u *User) AssertNotShown(what string) {
	u.T.Helper()
	if s := u.Out.String(); strings.Contains(s, what) {
		u.T.Fatalf("saw %q in\n%s", what, s)
	}
}

// WaitExit waits for the exit status. It returns -1 if the client got none.
func (u *User) WaitExit() int {
	u.T.Helper()
	done := make(chan error, 1)
	go func() { done <- u.Session.Wait() }()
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
		u.Client.Close()
		<-done
		u.T.Fatalf("the session did not end; saw\n%s", u.Out.String())
	}
	return -1
}

const TallScreenRows = 200 // enough rows that nothing scrolls off the screen

// ParseJSONLines decodes a text that has one JSON object per line.
func ParseJSONLines[T any](t *testing.T, text string) (all []T) {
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

// Screen renders the user's output on an 80x24 terminal, without trailing spaces or empty rows.
func (u *User) Screen() string { return u.ScreenWithSize(80, 24) }

// ScreenWithSize renders the user's output on a terminal of the given size.
func (u *User) ScreenWithSize(width, height int) string {
	screen := rig.NewScreen(width, height)
	defer screen.Close()
	if _, err := screen.Write([]byte(u.Out.String())); err != nil {
		u.T.Fatal(err)
	}
	return screen.Text()
}

// WaitForScreen waits until the rendered screen equals want.
func (u *User) WaitForScreen(want string) {
	u.T.Helper()
	want = strings.TrimPrefix(want, "\n")
	if _, ok := u.Out.Await(func(string) bool { return u.Screen() == want }); !ok {
		u.T.Errorf("the screen is\n%s\nwant\n%s", u.Screen(), want)
	}
}
