package push_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func (f *fixture) state() pushstate.State { return f.own().State }

func TestCheckAsksForAccountEachMinuteAndOftenAfterCall(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setHealth("n2", host.Serving)
		checks := f.checksWithin(150 * time.Second)
		f.AssertEqual("intervals", intervals(checks), "[1m0s 1m0s]")
		f.AssertEqual("request", checks[0].Host+checks[0].RequestURI, "ntfy.example.org/v1/account")
		f.AssertEqual("headers", checks[0].ownHeaders(), http.Header{"Authorization": {"Bearer " + token}})
		f.AssertEqual("refreshes without a call", f.refreshes.Load(), int64(0))

		f.call("bob", "#ops", "outage")
		f.AssertEqual("after a call", intervals(f.checksWithin(12*time.Second)), "[5s 5s]")
		f.AssertEqual("refreshes", f.refreshes.Load(), int64(12))
		f.checksWithin(2 * time.Minute)
		f.AssertEqual("later", len(f.checksWithin(2*time.Minute)), 2)
		f.expectWithin(0)
	})
}

func TestOutageIsFoundWithoutPushAndLogged(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerAllWith(fakentfy.Hang)
		f.Wait(81 * time.Second)
		f.AssertEqual("state", f.state(), pushstate.Failing)
		f.answerAllWith(nil)
		f.Wait(11 * time.Second)
		f.AssertEqual("afterwards", f.state(), pushstate.Working)
		for _, line := range []string{"cannot ring phones: the ntfy server cannot be reached", "can ring phones again"} {
			f.AssertEqual(line, strings.Count(f.log.String(), line), 1)
		}
	})
}

func TestCallRingsSecondsAfterNtfyIsBack(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerAllWith(fakentfy.WebPage(503))
		f.call("bob", "#ops", "outage")
		f.requestsWithin(80 * time.Second) // the pause between attempts has grown to a minute
		f.answerAllWith(nil)
		f.expectWithin(7*time.Second, "#ops bob: outage")
	})
}

func TestWrongTokenIsCheckedSeldom(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.checksWithin(0)
		f.answerAllWith(fakentfy.Deny(401))
		f.AssertEqual("intervals", intervals(f.checksWithin(12*time.Minute)), "[0s 5m0s 5m0s]")
	})
}

func TestVoterStandsInAndRemembersItsPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setHealth("n2", host.Serving)
		f.call("bob", "#ops", "outage")
		f.PostNumberedLines(30) // The call leaves memory.
		f.Post("carol", "ops", "alice: look")
		for _, state := range []pushstate.State{pushstate.Unknown, pushstate.Working, pushstate.Limited} {
			f.setOther(state)
			f.expectWithin(time.Minute)
		}
		f.setOther(pushstate.Failing)
		f.expectWithin(2*time.Second, "#ops bob: outage")
		f.expectWithin(30*time.Second, "#ops carol: alice: look")
		f.AssertEqual("logged", strings.Count(f.log.String(), "this node rings the phones"), 1)

		f.setOther(pushstate.Working)
		f.Wait(2 * time.Minute)
		f.setOther(pushstate.Off)
		f.expectWithin(2 * time.Minute)
		f.call("bob", "#spare", "again")
		f.expectWithin(atOnce, "#spare bob: again")
	})
}

func TestNodeWithoutMajorityDoesNotStandIn(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setHealth("n2", host.Waiting)
		f.setOther(pushstate.Failing)
		f.call("bob", "#ops", "outage")
		f.expectWithin(time.Minute)
	})
}

func TestLeaderKeepsTryingBesideStandInAndDropsNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setOther(pushstate.Working)
		f.answerAllWith(fakentfy.WebPage(503))
		f.call("bob", "#ops", "outage")
		f.requestsWithin(10 * time.Minute)
		f.AssertEqual("late attempts", len(f.requestsWithin(2*time.Minute)), 2)
		f.Wait(5 * time.Minute)
		f.AssertEqual("dropped", f.server.Srv.Counts().PushesDropped, int64(0))
	})
}

func TestFollowerForgetsCallsAndDropsNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setHealth("n2", host.Serving)
		f.call("bob", "#ops", "outage")
		f.Wait(16 * time.Minute)
		f.Cluster.AdvanceAndRenew(id.Minute)
		f.setHealth("n1", host.Serving)
		f.expectWithin(time.Minute)
		f.AssertEqual("dropped", f.server.Srv.Counts().PushesDropped, int64(0))
	})
}

func TestNodeWithoutPushURLFailsOnlyIfUsersHaveAddresses(t *testing.T) {
	withFixture(t, func(f *fixture) {
		forgotten := fronttest.StartServer(f.T, f.Cluster.N1, nil).Srv.Host
		off := fronttest.StartServer(f.T, f.Cluster.N1, func(c *sshfront.Config) { c.Push.Off = true }).Srv.Host
		f.Wait(time.Second)
		f.AssertEqual("without --push", forgotten.PushNode.Report().State, pushstate.Failing)
		f.AssertEqual("with --push off", off.PushNode.Report(), pushstate.Report{State: pushstate.Off})
		f.ApplyAsUser("alice", fsm.SetPush{Value: "off"})
		f.Wait(time.Second)
		f.AssertEqual("without addresses", forgotten.PushNode.Report(), pushstate.Report{State: pushstate.Off})
	})
}

func TestNodeIsLimitedWhileItPacesPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.WebPage(429))
		f.call("bob", "#ops", "outage")
		f.requestsWithin(time.Second)
		f.answerWith(nil)
		f.expectWithin(4*time.Minute, "#ops bob: outage")
		f.AssertEqual("state", f.state(), pushstate.Limited)
		f.Wait(time.Minute)
		f.AssertEqual("afterwards", f.state(), pushstate.Working)
	})
}

func TestRelievedLeaderDoesNotRepeatCallThatWasTapped(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setOther(pushstate.Working)
		f.answerAllWith(fakentfy.WebPage(503))
		call := f.call("bob", "#ops", "outage")
		f.Wait(10 * time.Second)
		f.ApplyAdmin(fsm.Tap{Who: testkey.ID("alice"), Topic: "topic-of-alice", Place: "#ops", Call: call})
		f.requestsWithin(2 * time.Second)
		f.answerAllWith(nil)
		f.expectWithin(5 * time.Minute)
	})
}
