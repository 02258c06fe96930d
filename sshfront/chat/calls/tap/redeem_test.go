package tap_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
	"moniker/test/support/fakecluster"
	"moniker/test/support/testkey"
)

func TestTicketPostsOnlyForItsUser(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("carol")
		ops, spare := f.call("#ops", "outage"), f.call("#spare", "outage")
		valid := mint("alice", ops)
		macOfOps := valid[len(valid)-33:]
		otherID := mint("alice", spare)
		before := f.applied()
		f.ntfy.Publish(topic, "", "hello", valid[:len(valid)-1], valid+"0", " "+valid, otherID[:len(otherID)-33]+macOfOps, mint("stranger", ops))
		f.WaitIdle()
		f.AssertEqual("entries after invalid tickets", f.applied(), before)
		f.ntfy.Publish(topic, valid, mint("carol", spare))
		f.WaitIdle()
		f.assertComing("alice #ops", "carol #spare")
	})
}

func TestTicketPostsOnlyForCallThatIsAddressedToItsUser(t *testing.T) {
	for name, prepare := range map[string]func(*fixture) id.Event{
		"no call":        func(f *fixture) id.Event { return f.Post("bob", "ops", "alice: hello") },
		"no message":     func(f *fixture) id.Event { return f.EarlyEvent },
		"future message": func(*fixture) id.Event { return id.Event{Index: 1 << 62, Sub: 1} },
		"own call": func(f *fixture) id.Event {
			return f.ApplyAsUser("alice", fsm.Post{Room: "#ops", Text: "outage", Form: fsm.Here | fsm.Call})
		},
		"call of another user": func(f *fixture) id.Event {
			return f.ApplyAsUser("bob", fsm.Post{To: "carol", Text: "you", Form: fsm.Call})
		},
		"private room": func(f *fixture) id.Event {
			f.CreateVaultRoom()
			return f.call("#vault", "outage")
		},
		"ignored caller": func(f *fixture) id.Event {
			f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
			return f.call("#ops", "outage")
		},
		"deleted call": func(f *fixture) id.Event {
			call := f.call("#ops", "outage")
			f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: call})
			return call
		},
		"replaced address": func(f *fixture) id.Event {
			f.ApplyAsUser("alice", fsm.SetPush{Value: profile.Off})
			f.ApplyAsUser("alice", fsm.SetPush{Value: "on", Topic: "new"})
			return f.call("#ops", "outage")
		},
		"exposed address": func(f *fixture) id.Event {
			f.exposeAddress()
			return f.call("#ops", "outage")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				call := prepare(f)
				before := f.applied()
				f.ntfy.Publish(topic, mint("alice", call))
				f.WaitIdle()
				f.AssertEqual("entries", f.applied(), before)
			})
		})
	}
}

func TestTicketIsValidForTwelveHoursAlsoFromArchive(t *testing.T) {
	withFixture(t, func(f *fixture) {
		ops, spare := f.call("#ops", "outage"), f.call("#spare", "outage")
		f.OverflowHistory()
		f.Cluster.AdvanceAndRenew(12*id.Hour - id.Minute)
		f.ntfy.Publish(topic, mint("alice", ops))
		f.WaitIdle()
		f.Cluster.AdvanceAndRenew(2 * id.Minute)
		f.ntfy.Publish(topic, mint("alice", spare))
		f.WaitIdle()
		f.assertComing("alice #ops")
	})
}

func TestUnavailableArchiveStopsOnlyTapsForOlderCalls(t *testing.T) {
	withFixture(t, func(f *fixture) {
		old := f.call("#ops", "outage")
		f.OverflowHistory()
		f.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		f.ntfy.Publish(topic, mint("alice", f.call("#spare", "outage"), old))
		f.WaitIdle()
		f.assertComing("alice #spare")
		f.assertLogged("cannot accept taps for older calls")
	})
}

func TestTapWaitsForNodeToCatchUp(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Cluster.FallBehind()
		f.subscribe("carol")
		f.ntfy.Publish(topic, mint("carol", f.call("#ops", "outage")))
		f.WaitIdle()
		f.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		f.WaitIdle()
		f.assertComing("carol #ops")
	})
}

// The state remembers 64 taps of a user, so it takes each of these tickets for new.
func TestUserWhoSignsTicketsInLoopCannotFillLog(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("carol")
		var calls []id.Event
		for range 70 {
			calls = append(calls, f.call("#ops", "outage"))
		}
		before := f.applied()
		for _, call := range slices.Repeat(calls, 3) {
			f.ntfy.Publish(topic, mint("alice", call))
			f.Wait(25 * time.Millisecond)
		}
		f.AssertEqual("entries", f.applied()-before, id.Index(60))
		f.ntfy.Publish(topic, mint("carol", calls[0]))
		f.WaitIdle()
		f.assertComing("alice #ops", "carol #ops")
	})
}

// failingCluster fails reads and proposals, until their counts are used up.
type failingCluster struct {
	host.Cluster
	reads, proposals atomic.Int64
}

func (c *failingCluster) Read(ctx context.Context) error {
	if c.reads.Add(-1) >= 0 {
		return errors.New("no leader")
	}
	return c.Cluster.Read(ctx)
}

func (c *failingCluster) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	if c.proposals.Add(-1) >= 0 {
		return fsm.Answer{}, propose.ErrUnknown
	}
	return c.Cluster.Propose(ctx, command)
}

func TestTapIsProposedUntilItHasAnswer(t *testing.T) {
	cluster := &failingCluster{}
	withFixture(t, func(f *fixture) {
		cluster.reads.Store(30)
		cluster.proposals.Store(30)
		f.ntfy.Publish(topic, mint("alice", f.call("#ops", "outage")))
		f.Wait(59 * time.Second)
		f.assertComing()
		f.Wait(2 * time.Second)
		f.assertComing("alice #ops")
	}, func(_ *fixture, c *sshfront.Config) {
		cluster.Cluster = c.Cluster
		c.Cluster = cluster
	})
}

func TestFloodDelaysNoPushAndLosesNoTap(t *testing.T) {
	withFixture(t, func(f *fixture) {
		const junk = 3000 // more than the queue holds
		f.Cluster.PauseCommits()
		for i := range junk {
			f.ntfy.Publish(topic, fmt.Sprintf("%d-1 %032x", i+1, i))
		}
		f.WaitIdle()
		f.ntfy.Publish(topic, mint("alice", f.call("#ops", "outage")))
		f.Wait(time.Millisecond)
		f.AssertEqual("pushes", len(f.takePushes()), 1)
		f.Cluster.ResumeCommits()
		f.Wait(5 * time.Second)
		f.assertComing("alice #ops")
	})
}
