package sim

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/test/support/long"
)

// stallDisks blocks the log writes of the nodes. release may be called more than once.
func stallDisks(nodes ...*Node) (release func()) {
	var releases []func()
	for _, n := range nodes {
		releases = append(releases, n.HangDisk())
	}
	return sync.OnceFunc(func() {
		for _, release := range releases {
			release()
		}
	})
}

func TestStalledNodeBehavesAsIfCutOff(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := &logCollector{}
				c := NewWithLoggers(t, 3, nil, logs.logger)
				defer c.Close()
				stalled := c.Leader()
				if role == "follower" {
					stalled = c.Others(stalled)[0]
				}
				other := c.Others(stalled)[0]
				mustClaimNick(t, stalled, alice, "alice")
				logged := len(logs.nodeLines(stalled.Name))
				release := stallDisks(stalled)
				defer release()
				mustAcceptCommandWithin(t, other, 3*time.Second)
				time.Sleep(20 * time.Second) // virtual time

				if other.nickHeldCondition("alice")() {
					t.Error("the stalled node still renews its nicknames")
				}
				if h := stalled.Health(); h.State != cluster.ReadOnly || !h.DiskStalled || h.Leader != "" {
					t.Errorf("its health is %+v", h)
				}
				if n := stalled.Counts(); n.Leads != 0 || n.DiskStalled < 18_000 || n.DiskStalled > 22_000 {
					t.Errorf("it leads: %d, and was stalled for %d ms", n.Leads, n.DiskStalled)
				}
				if seen, _ := peerStatus(other, stalled); seen.DiskStall < 19*time.Second || seen.Serves() {
					t.Errorf("another node sees %+v", seen)
				}
				logs.awaitLine(c, stalled, "the disk is stalled")
				if blame := matchingLines(logs.nodeLines(stalled.Name)[logged:], "no answer|no leader|waits for a leader"); len(blame) > 0 {
					t.Errorf("it blames the other nodes: %q", blame)
				}

				release()
				logs.awaitLine(c, stalled, "the disk continues: after=")
				c.Await("alice has her nickname again", other.nickHeldCondition("alice"))
			})
		})
	}
}

func TestStallOfAllDisksLosesNothing(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := New(t, nodes)
				defer c.Close()
				n := c.Nodes[nodes-1]
				seat, _ := mustClaimNick(t, n, alice, "alice")
				held := seat.Holds()
				mustPost(t, seat, "before")
				release := stallDisks(c.Nodes...)
				postAsync(seat, "during")
				time.Sleep(long.Size(12*time.Second, 12*time.Second, 2*time.Minute)) // virtual time
				release()
				for _, each := range c.Nodes {
					mustAcceptCommandWithin(t, each, 5*time.Second)
				}
				mustPost(t, seat, "after")
				if now := seat.Holds(); now != held {
					t.Errorf("alice had %+v, and has %+v", held, now)
				}
				if got := n.lobbyMessages(); !slices.Equal(got, []string{"before", "during", "after"}) {
					t.Errorf("the lobby has %q", got)
				}
			})
		})
	}
}

// Raft on a stalled node still considers it the leader. If its disk was slow before, it must not keep handing that
// leadership over.
func TestStalledFormerLeaderCausesNoElections(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		stalled := c.Leader()
		stalled.SetDiskLatency(150 * time.Millisecond)
		for range 9 {
			mustAcceptCommandWithin(t, stalled, time.Second)
		}
		defer stallDisks(stalled)()
		mustAcceptCommandWithin(t, c.Others(stalled)[0], 3*time.Second)
		leader := c.Leader()
		term := leader.Counts().Term
		time.Sleep(25 * time.Second) // virtual time
		if now := leader.Counts().Term; now != term {
			t.Errorf("the term went from %d to %d", term, now)
		}
	})
}

func TestLeaderGivesUpOneTermInTenMinutesForShortStalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		sick := c.Leader()
		other := c.Others(sick)[0]
		mustBeReplacedWithin := func(limit time.Duration) {
			t.Helper()
			release := stallDisks(sick)
			defer release()
			mustAcceptCommandWithin(t, other, limit)
			release()
			time.Sleep(5 * time.Second) // virtual time
			if _, err := transferLeadership(other, sick); err != nil {
				t.Fatal(err)
			}
			mustAcceptCommandWithin(t, other, time.Second)
		}
		mustBeReplacedWithin(3 * time.Second)

		term := sick.Counts().Term
		time.AfterFunc(4*time.Second, stallDisks(sick))
		mustAcceptCommandWithin(t, other, 5*time.Second)
		time.Sleep(time.Second) // virtual time
		if now := other.Counts().Term; now != term {
			t.Fatalf("a second short stall has led from term %d to %d", term, now)
		}

		mustBeReplacedWithin(6500 * time.Millisecond)
		if long.Enabled() {
			time.Sleep(10 * time.Minute) // virtual time
			mustBeReplacedWithin(3 * time.Second)
		}
	})
}

func TestShortStallOfAllFollowersCausesNoElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		term := leader.Counts().Term
		time.AfterFunc(4*time.Second, stallDisks(c.Others(leader)...))
		mustAcceptCommandWithin(t, leader, 5*time.Second)
		time.Sleep(time.Second) // virtual time
		assertLeaderUnchanged(t, c, leader, term)
	})
}

// One election takes several terms if the writes of its votes stall, so the test judges the median of five runs.
func TestUnevenDisksCauseFewElections(t *testing.T) {
	long.Only(t, "it simulates up to ten minutes")
	t.Parallel()
	var terms []int64
	for range 5 {
		synctest.Test(t, func(t *testing.T) {
			c := newLANCluster(t, 3)
			defer c.Close()
			before := c.Leader().Counts().Term
			for _, n := range c.Nodes {
				n.SetDiskJitter(10, 2*time.Second)
			}
			for i := range 300 {
				c.mustAcceptCommand(c.Nodes[i%3], time.Minute)
			}
			terms = append(terms, c.Leader().Counts().Term-before)
		})
	}
	slices.Sort(terms)
	if terms[len(terms)/2] > 5 {
		t.Errorf("300 commands took %v terms", terms)
	}
}
