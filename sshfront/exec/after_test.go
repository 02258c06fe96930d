package exec_test

import (
	"strings"
	"testing"
	"time"

	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

const countsAsNow = "--after counts as now"

var (
	readingCommands   = []string{"history ops", "tail ops", "mentions"}
	followingCommands = []string{"tail -f ops", "mentions -f"}
)

func TestAfterBeyondLeadersLogCountsAsNow(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		for _, command := range readingCommands {
			f.RunCommand(command+" --after 9000000-1").AssertExited(0, countsAsNow)
		}
		for _, command := range followingCommands {
			f.Post("bob", "ops", "@alice before")
			v := f.RunCommand(command + " --after 9000000-1")
			f.Post("bob", "ops", "@alice later")
			f.WaitIdle()
			v.AssertShown(countsAsNow, "@alice later")
			v.AssertNotShown("@alice before")
		}
	})
}

func TestAfterAheadOfLaggingNodeLosesAndRepeatsNothing(t *testing.T) {
	for _, command := range append(readingCommands, followingCommands...) {
		t.Run(command, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				c := f.MustDial()
				f.Cluster.FallBehind()
				seen := f.Post("bob", "ops", "@alice seen")
				f.Post("bob", "ops", "@alice missed")
				v := f.Start(fronttest.Interface{First: command + " --after " + fronttest.EventID(seen)}, c, "")
				f.Wait(100 * time.Millisecond)
				f.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
				f.WaitIdle()
				f.AssertEqual("the copies of the missed message", strings.Count(v.Text(), "@alice missed"), 1)
				v.AssertNotShown(countsAsNow, "@alice seen")
			})
		})
	}
}

func TestAfterIsKeptIfNodeCannotAskLeader(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.Cluster.FallBehind()
		after := " --after " + fronttest.EventID(f.Post("bob", "ops", "seen"))
		lagging := f.RunCommand("history ops" + after)
		lagging.AssertExited(0, "")
		lagging.AssertNotShown(countsAsNow)

		f.SetQuorum(false)
		cutOff := f.Start(fronttest.Interface{First: "history ops" + after}, f.MustDial(), "")
		f.Wait(time.Millisecond)
		cutOff.AssertExited(0, "")
		cutOff.AssertNotShown(countsAsNow)

		follower := f.RunCommand("tail -f ops" + after)
		f.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		f.SetQuorum(true)
		f.Post("bob", "ops", "later")
		f.WaitIdle()
		follower.AssertShown("later")
		follower.AssertNotShown(countsAsNow, "seen")
	})
}
