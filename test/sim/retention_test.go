package sim

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
)

const oneDay = 24 * time.Hour

// skewAllClocks sets the wall clock of every node ahead by d.
func (c *Cluster) skewAllClocks(d time.Duration) {
	for _, n := range c.Nodes {
		n.Clock.Skew(d)
	}
}

// awaitRetainedMessages waits until each node has exactly the given messages, both in memory and in its archive.
func awaitRetainedMessages(t *testing.T, nodes []*Node, want ...string) {
	t.Helper()
	for _, n := range nodes {
		n.c.Await(n.Name+" keeps only "+strings.Join(want, ", "), func() bool {
			var texts []string
			p, _ := n.ArchiveStore.Select(t.Context(), archival.Query{Everywhere: true, Forward: true, Limit: 1000})
			for _, r := range p.Rows {
				texts = append(texts, r.Text)
			}
			return slices.Equal(texts, want) && slices.Equal(n.lobbyMessages(), want)
		})
	}
}

func TestOneSkewedClockDoesNotExpireMessagesEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, slowDownHeartbeats)
		defer c.Close()
		leader := c.Leader()
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		mustPost(t, seat, "old")
		leader.Clock.Skew(99 * 365 * oneDay)
		mustPost(t, seat, "2099")
		c.skewAllClocks(oneDay)
		mustPost(t, seat, "a day later")
		leader.Clock.Skew(-30 * 365 * oneDay)
		mustPost(t, seat, "1970")
		c.skewAllClocks(20 * oneDay)
		mustPost(t, seat, "young")

		leader.Clock.Skew(5 * 365 * oneDay)
		since := leader.Feed().Head()
		setDurationSetting(t, leader, setting.RetentionAge, 30*oneDay)
		time.Sleep(5 * time.Second) // virtual time
		c.Others(leader)[0].Crash()
		time.Sleep(70 * time.Second)
		if n := leader.countEvents(since, turn.Expired); n > 0 {
			t.Fatalf("a leader whose clock is ahead has proposed %d floors, which leave %q", n, leader.lobbyMessages())
		}

		c.skewAllClocks(32 * oneDay)
		awaitRetainedMessages(t, c.Others(c.Others(leader)[0]), "1970", "young")
		time.Sleep(70 * time.Second)
		if n := leader.countEvents(since, turn.Expired); n != 1 {
			t.Errorf("%d floors were proposed, want 1", n)
		}
	})
}

func TestRoomRetentionPeriodErasesOldMessagesPromptly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 2) // a single node would ignore the jump of its clock
		defer c.Close()
		seat, _ := mustClaimNick(t, c.Leader(), alice, "alice")
		for range 600 { // more messages than a single command erases
			mustPost(t, seat, "old")
		}
		c.skewAllClocks(2 * time.Hour)
		mustPost(t, seat, "young")
		began := time.Now()
		c.must(c.Leader().Do(fsm.Retain{Room: "#lobby", Retention: id.Hour}))
		awaitRetainedMessages(t, c.Nodes, "young")
		if time.Since(began) > 5*time.Second {
			t.Errorf("it took %v of virtual time", time.Since(began))
		}
	})
}

func TestHistorySizeLimitIsEnforcedDespiteFailingArchiveOnLeader(t *testing.T) {
	skipUnlessLong(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		seat, _ := mustClaimNick(t, leader, alice, "alice")
		for _, text := range []string{"one", "two", "six", "ten"} { // each message counts as 99 bytes towards the size limit
			mustPost(t, seat, text)
		}
		awaitRetainedMessages(t, c.Nodes, "one", "two", "six", "ten")
		leader.ArchiveFile.FailWrites(syscall.ENOSPC)
		mustPost(t, seat, "new")
		c.Await("the archive fails", func() bool { return leader.Archive().Report().Trouble != "" })
		since := leader.Feed().Head()
		c.must(leader.Do(fsm.SetSetting{Name: setting.RetentionBytes, Value: 250}))
		awaitRetainedMessages(t, c.Others(leader), "six", "ten", "new")
		time.Sleep(110 * time.Second) // virtual time
		leader.ArchiveFile.FailWrites(nil)
		awaitRetainedMessages(t, c.Nodes, "ten", "new")
		if n := leader.countEvents(since, turn.Expired); n != 2 {
			t.Errorf("%d floors were proposed, want 2", n)
		}

		time.Sleep(30 * time.Second)
		for _, n := range c.Nodes {
			n.Crash()
		}
		for _, n := range c.Others(leader) {
			n.Start()
		}
		for _, n := range c.Leader().Status(t.Context()).Nodes {
			if n.Reachable && n.ErasedBySize.Messages != 3 {
				t.Errorf("%s has counted %+v", n.Name, n.ErasedBySize)
			}
		}
	})
}

func TestClockJumpOnSingleNodeErasesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		seat, _ := mustClaimNick(t, c.Leader(), alice, "alice")
		mustPost(t, seat, "young")
		setDurationSetting(t, c.Leader(), setting.RetentionAge, 30*oneDay)
		c.skewAllClocks(365 * oneDay)
		time.Sleep(3 * time.Minute) // virtual time
		awaitRetainedMessages(t, c.Nodes, "young")
	})
}
