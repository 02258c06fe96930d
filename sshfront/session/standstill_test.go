package session_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/test/long"
)

func TestTerminalGoesOnAfterAStandstill(t *testing.T) {
	long.SkipIfShort(t, "it waits for a real pause")
	w := fronttest.Restless(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, tap := h.Tapped("alice")
	alice.Sees("#lobby alice> ")
	bob := h.InLobby("bob")
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	bob.Types("/join #ops\r")
	alice.Sees("bob joined")
	bob.Types("before\r")
	alice.Sees("bob  before")
	alice.Types("half a li")
	alice.Sees("half a li")
	phone := fronttest.StartServer(t, w.N2, nil).Arrive("alice") // what it shows was read, and is missing here all the same
	phone.Sees("#ops alice> ")
	tap.Shut()
	bob.Types("under way\r") // written to her, and read when she wakes up
	fakecluster.Until(t, "gone here", func() bool { return len(w.State("alice").Live) == 1 })
	missed := []string{"bob  before", "bob  under way", "bob  while she is away", "[bob]  psst"}
	for i := range 2 * 20 { // more than a login shows
		line := fmt.Sprintf("number %d.", i)
		bob.Types(line + "\r")
		bob.Sees("bob  " + line)
		missed = append(missed, "bob  "+line)
	}
	bob.Types("while she is away\r/msg alice psst\r")
	phone.Sees("[bob]  psst")
	phone.Types("\x04")
	phone.Ends()
	tap.Open()
	alice.Sees("42 messages in the ")
	alice.Sees("[bob]  psst")
	fakecluster.Until(t, "back here", func() bool { return len(w.State("alice").Live) == 1 })
	alice.Types("ne\r")
	bob.Sees("alice  half a line")
	s := alice.Sees("alice  half a line")
	for _, once := range missed {
		if n := strings.Count(s, once); n != 1 {
			t.Errorf("%q was shown %d times in\n%s", once, n, s)
		}
	}
	if n := h.Srv.Counts(); n.Evicted != 0 {
		t.Errorf("%+v", n)
	}
}

func TestNameIsAskedForIfItWasTakenDuringAStandstill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.Restless(t)
		w.Set(setting.LeaseGrace, 0)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.Tapped("alice")
		alice.Sees("#lobby alice> ")
		alice.Types("my draft")
		alice.Sees("my draft")
		tap.Shut()
		fakecluster.Until(t, "free", func() bool {
			w.Pass(id.Millisecond)
			return w.State("alice").State == lease.Free
		})
		h.Come("alice", "mallory", true).Sees("#lobby alice> ")
		tap.Open()
		alice.Sees("alice belongs to another key, and its owner is here.")
		alice.Sees("Another name [alice2]: ")
		alice.Types("\r")
		alice.Sees("#lobby alice2> ")
		alice.Types("\r")
		alice.Sees("alice2  my draft")
	})
}

func TestStandstillEndsAtItsLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.Restless(t)
		w.Set(setting.KeepaliveHold, int64(3*id.Second))
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.Tapped("alice")
		alice.Sees("#lobby alice> ")
		tap.Shut()
		fakecluster.Until(t, "in grace", func() bool { return w.State("alice").State == lease.Grace })
		if n := h.Srv.Counts(); n.Connections != 1 {
			t.Errorf("%+v", n)
		}
		fakecluster.Until(t, "given up", func() bool { return h.Srv.Counts().EvictedSilent == 1 })
	})
}

// While the node is cut off, a user who comes back waits with their draft.
func TestComingBackWaitsForTheOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.Restless(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		alice, tap := h.Tapped("alice")
		alice.Sees("#lobby alice> ")
		alice.Types("my draft")
		alice.Sees("my draft")
		tap.Shut()
		fakecluster.Until(t, "in grace", func() bool { return w.State("alice").State == lease.Grace })
		w.Hold()
		tap.Open()
		fakecluster.Until(t, "asked for twice", func() bool { return w.Waiting() >= 2 })
		w.Release()
		alice.Sees("Nothing was said.")
		alice.Types("\r")
		alice.Sees("alice  my draft")
	})
}

func TestAbsenceCountsFromWhenTheClientWasLastHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		alice, tap := h.Tapped("alice")
		alice.Sees("#lobby alice> ")
		synctest.Wait()
		tap.Shut()
		<-time.After(20 * time.Second)
		tap.Open()
		alice.Sees("Back after 17 s.") // the read in flight has let one keepalive pass
	})
}
