package fronttest

import (
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
)

// AltUp and the other keys are written as a terminal sends them.
const (
	AltUp   = "\x1b[1;3A"
	AltDown = "\x1b[1;3B"
	KeyUp   = "\x1b[A"
	KeyEsc  = "\x1b"
)

// Pointing is alice at a prompt in #ops, where bob and carol have each said a line.
type Pointing struct {
	*Visit
	Conn       *ssh.Client
	Bob, Carol id.Event
}

// AtPrompt runs a test for each of some ways, or else for both that have a prompt.
func AtPrompt(t *testing.T, test func(*Pointing), names ...string) {
	t.Parallel()
	if names == nil {
		names = []string{"terminal", "moniker chat"}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := NewScene(t, WayNamed(name))
				p := &Pointing{Conn: s.Connection(), Bob: s.Says("bob", "ops", "Friday?"), Carol: s.Says("carol", "ops", "lunch?")}
				p.Visit = s.Open(s.Way, p.Conn, "ops")
				test(p)
			})
		})
	}
}

// Keys types each text, and lets it settle. What was shown before is forgotten.
func (p *Pointing) Keys(all ...string) {
	p.Out.Clear()
	for _, text := range all {
		p.Input(text)
		p.Settle()
	}
}

// Deletes lets a user delete a message of #ops.
func (p *Pointing) Deletes(name string, of id.Event) {
	p.As(name, fsm.Amend{Place: "#ops", Of: of})
	p.Settle()
}
