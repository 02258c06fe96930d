package memnet

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestStallingOneConnectionDoesNotDelayOthers(t *testing.T) {
	for _, c := range []struct {
		name        string
		halfway     bool
		release     func(*Net, *Stall)
		early, late string
	}{
		{"whole", false, func(_ *Net, s *Stall) { s.Release() }, "", "head body tail"},
		{"halfway", true, func(n *Net, _ *Stall) { n.HealAll() }, "head ", "body tail"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New()
				n.SetLatency("a", "b", time.Millisecond)
				a, b := connectHosts(t, n)
				otherA, otherB := connectHosts(t, n)
				s := n.Stall("b", 8, c.halfway)
				otherA.Write([]byte("small"))
				for _, part := range []string{"head ", "body ", "tail"} {
					a.Write([]byte(part))
				}
				a.Close()
				if from := <-s.Caught(); from != "a" {
					t.Errorf("caught a connection from %q", from)
				}
				otherA.Write([]byte(" and large enough"))
				expectRead(t, otherB, "small and large enough")

				b.SetReadDeadline(time.Now().Add(time.Hour))
				if got, err := io.ReadAll(b); string(got) != c.early || err == nil {
					t.Errorf("while it stalls, read %q, %v, want %q and a time-out", got, err, c.early)
				}
				b.SetReadDeadline(time.Time{})
				c.release(n, s)
				if got, err := io.ReadAll(b); string(got) != c.late || err != nil {
					t.Errorf("then read %q, %v, want %q", got, err, c.late)
				}
			})
		})
	}
}
