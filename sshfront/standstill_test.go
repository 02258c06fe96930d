package sshfront

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

// restless returns a world in which clients count as gone after a second of silence.
func restless(t *testing.T) *world {
	w := newWorld(t)
	w.set(setting.KeepaliveInterval, int64(id.Second/2))
	w.set(setting.KeepaliveMisses, 2)
	return w
}

func TestTerminalGoesOnAfterAStandstill(t *testing.T) {
	w := restless(t)
	h := startServer(t, w.n1, nil)
	alice, tap := h.tapped("alice")
	alice.sees("#lobby alice> ")
	bob := h.inLobby("bob")
	alice.types("/join #ops\r")
	alice.sees("#ops alice> ")
	bob.types("/join #ops\r")
	alice.sees("bob joined")
	bob.types("before\r")
	alice.sees("bob  before")
	alice.types("half a li")
	alice.sees("half a li")
	phone := startServer(t, w.n2, nil).arrive("alice") // what it shows was read, and is missing here all the same
	phone.sees("#ops alice> ")
	tap.shut()
	bob.types("under way\r") // written to her, and read when she wakes up
	until(t, "gone here", func() bool { return len(w.state("alice").Live) == 1 })
	missed := []string{"bob  before", "bob  under way", "bob  while she is away", "[bob]  psst"}
	for i := range 2 * 20 { // more than a login shows
		line := fmt.Sprintf("number %d.", i)
		bob.types(line + "\r")
		bob.sees("bob  " + line)
		missed = append(missed, "bob  "+line)
	}
	bob.types("while she is away\r/msg alice psst\r")
	phone.sees("[bob]  psst")
	phone.types("\x04")
	phone.ends()
	tap.open()
	alice.sees("42 messages in the ")
	alice.sees("[bob]  psst")
	until(t, "back here", func() bool { return len(w.state("alice").Live) == 1 })
	alice.types("ne\r")
	bob.sees("alice  half a line")
	s := alice.sees("alice  half a line")
	for _, once := range missed {
		if n := strings.Count(s, once); n != 1 {
			t.Errorf("%q was shown %d times in\n%s", once, n, s)
		}
	}
	if n := h.srv.Counts(); n.Evicted != 0 {
		t.Errorf("%+v", n)
	}
}

func TestNameIsAskedForIfItWasTakenDuringAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := restless(t)
		w.set(setting.LeaseGrace, 0)
		h := startServer(t, w.n1, nil)
		alice, tap := h.tapped("alice")
		alice.sees("#lobby alice> ")
		alice.types("my draft")
		alice.sees("my draft")
		tap.shut()
		until(t, "free", func() bool {
			w.pass(id.Millisecond)
			return w.state("alice").State == lease.Free
		})
		h.come("alice", "mallory", true).sees("#lobby alice> ")
		tap.open()
		alice.sees("alice belongs to another key, and its owner is here.")
		alice.sees("Another name [alice2]: ")
		alice.types("\r")
		alice.sees("#lobby alice2> ")
		alice.types("\r")
		alice.sees("alice2  my draft")
	})
}

func TestStandstillEndsAtItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := restless(t)
		w.set(setting.KeepaliveHold, int64(3*id.Second))
		h := startServer(t, w.n1, nil)
		alice, tap := h.tapped("alice")
		alice.sees("#lobby alice> ")
		tap.shut()
		until(t, "in grace", func() bool { return w.state("alice").State == lease.Grace })
		if n := h.srv.Counts(); n.Connections != 1 {
			t.Errorf("%+v", n)
		}
		until(t, "given up", func() bool { return h.srv.Counts().EvictedSilent == 1 })
	})
}

// While the node is cut off, a user who comes back waits with their draft.
func TestComingBackWaitsForTheOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := restless(t)
		h := startServer(t, w.n1, func(c *Config) { c.Limits.Commit = time.Second / 2 })
		alice, tap := h.tapped("alice")
		alice.sees("#lobby alice> ")
		alice.types("my draft")
		alice.sees("my draft")
		tap.shut()
		until(t, "in grace", func() bool { return w.state("alice").State == lease.Grace })
		w.hold()
		tap.open()
		until(t, "asked for twice", func() bool { return w.waiting() >= 2 })
		w.release()
		alice.sees("Nothing was said.")
		alice.types("\r")
		alice.sees("alice  my draft")
	})
}
