package overssh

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
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
)

func TestTerminalResumesAfterClientStall(t *testing.T) {
	long.SkipIfShort(t, "it waits for a real pause")
	w := fronttest.NewShortKeepaliveCluster(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, tap := h.LogInPausable("alice")
	alice.WaitForText("#lobby alice> ")
	bob := h.LogInToLobby("bob")
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	bob.Type("/join #ops\r")
	alice.WaitForText("bob joined")
	bob.Type("before\r")
	alice.WaitForText("bob  before")
	alice.Type("half a li")
	alice.WaitForText("half a li")
	phone := fronttest.StartServer(t, w.N2, nil).LogIn("alice") // Messages read on the phone must still be shown on the stalled terminal.
	phone.WaitForText("#ops alice> ")
	tap.Pause()
	bob.Type("under way\r") // This message is written to alice's connection, and she reads it after the stall.
	fakecluster.WaitUntil(t, "gone here", func() bool { return len(w.NickStatus("alice").Live) == 1 })
	missed := []string{"bob  before", "bob  under way", "bob  while she is away", "[bob]  psst"}
	for i := range 2 * 20 { // Post more messages than the minimum number that is shown at login.
		line := fmt.Sprintf("number %d.", i)
		bob.Type(line + "\r")
		bob.WaitForText("bob  " + line)
		missed = append(missed, "bob  "+line)
	}
	bob.Type("while she is away\r/msg alice psst\r")
	phone.WaitForText("[bob]  psst")
	phone.Type("\x04")
	phone.WaitExit()
	tap.Resume()
	alice.WaitForText("42 messages in the ")
	alice.WaitForText("[bob]  psst")
	fakecluster.WaitUntil(t, "back here", func() bool { return len(w.NickStatus("alice").Live) == 1 })
	alice.Type("ne\r")
	bob.WaitForText("alice  half a line")
	s := alice.WaitForText("alice  half a line")
	for _, once := range missed {
		if n := strings.Count(s, once); n != 1 {
			t.Errorf("%q was shown %d times in\n%s", once, n, s)
		}
	}
	if n := h.Srv.Counts(); n.Evicted != 0 {
		t.Errorf("the counts are %+v, want no eviction", n)
	}
}

func TestResumePromptsForNewNicknameIfAnotherUserClaimedOldOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.NewShortKeepaliveCluster(t)
		w.Set(setting.LeaseGrace, 0)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		alice.Type("my draft")
		alice.WaitForText("my draft")
		tap.Pause()
		fakecluster.WaitUntil(t, "free", func() bool {
			w.AdvanceAndRenew(id.Millisecond)
			return w.NickStatus("alice").State == lease.Free
		})
		h.LogInWithKey("alice", "mallory", true).WaitForText("#lobby alice> ")
		tap.Resume()
		alice.WaitForText("alice belongs to another key, and its owner is connected.")
		alice.WaitForText("Another nickname [alice2]: my draft")
		alice.Type("\r")
		alice.WaitForText("was not taken as a nickname")
		alice.Type("\r")
		alice.WaitForText("#lobby alice2> ")
		alice.Type("\r")
		alice.WaitForText("alice2  my draft")
	})
}

func TestStalledClientIsEvictedAfterHoldTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.NewShortKeepaliveCluster(t)
		w.Set(setting.KeepaliveHold, int64(3*id.Second))
		h := fronttest.StartServer(t, w.N1, nil)
		alice, tap := h.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		tap.Pause()
		fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("alice").State == lease.Grace })
		if n := h.Srv.Counts(); n.Connections != 1 {
			t.Errorf("the counts are %+v, want one connection", n)
		}
		fakecluster.WaitUntil(t, "given up", func() bool { return h.Srv.Counts().EvictedSilent == 1 })
	})
}

// A client that resumes while the node is cut off keeps its draft and retries the nickname claim.
func TestResumeRetriesClaimUntilClusterResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fronttest.NewShortKeepaliveCluster(t)
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Limits.Commit = time.Second / 2 })
		alice, tap := h.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		alice.Type("my draft")
		alice.WaitForText("my draft")
		tap.Pause()
		fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("alice").State == lease.Grace })
		w.PauseCommits()
		tap.Resume()
		fakecluster.WaitUntil(t, "asked for twice", func() bool { return w.PendingProposals() >= 2 })
		w.ResumeCommits()
		alice.WaitForText("Back after")
		alice.Type("\r")
		alice.WaitForText("alice  my draft")
	})
}

func TestReportedStallDurationStartsAtLastClientResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		alice, tap := h.LogInPausable("alice")
		alice.WaitForText("#lobby alice> ")
		synctest.Wait()
		tap.Pause()
		<-time.After(20 * time.Second)
		tap.Resume()
		alice.WaitForText("Back after 17 s.") // One keepalive got through, because a read was already in flight.
	})
}
