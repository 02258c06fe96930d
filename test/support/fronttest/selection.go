package fronttest

import (
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
)

// These are the byte sequences that a terminal sends for special keys.
const (
	AltUp   = "\x1b[1;3A"
	AltDown = "\x1b[1;3B"
	KeyUp   = "\x1b[A"
	KeyEsc  = "\x1b"
)

// SelectionFixture is a fixture for tests of message selection. alice is at a prompt in #ops, where bob and carol
// have each posted a message.
type SelectionFixture struct {
	*Client
	Conn       *ssh.Client
	Bob, Carol id.Event
}

// WithSelectionFixture runs test once for each named interface. By default it uses the two interfaces that have a
// prompt.
func WithSelectionFixture(t *testing.T, test func(*SelectionFixture), names ...string) {
	t.Parallel()
	if names == nil {
		names = []string{"terminal", "moniker chat"}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := NewFixture(t, InterfaceByName(name))
				p := &SelectionFixture{Conn: s.MustDial(), Bob: s.Post("bob", "ops", "Friday?"), Carol: s.Post("carol", "ops", "lunch?")}
				p.Client = s.Open(s.Interface, p.Conn, "ops")
				test(p)
			})
		})
	}
}

// PressKeys clears the recorded output and types each string, waiting after each until the server is idle.
func (f *SelectionFixture) PressKeys(all ...string) {
	f.Out.Clear()
	for _, text := range all {
		f.Input(text)
		f.WaitIdle()
	}
}

// DeleteMessage deletes a message in #ops on behalf of the named user.
func (f *SelectionFixture) DeleteMessage(name string, of id.Event) {
	f.ApplyAsUser(name, fsm.Amend{Place: "#ops", Of: of})
	f.WaitIdle()
}
