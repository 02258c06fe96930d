package tap_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/calls/tap"
	"moniker/test/support/fakentfy"
)

const (
	subscription = "GET /json?since=15m Bearer " + token
	testPost     = "POST ?up=1"
)

func startingWith(all faults) func(*fixture, *sshfront.Config) {
	return func(f *fixture, _ *sshfront.Config) { f.setFaults(all) }
}

func (f *fixture) assertRequestsWithin(d time.Duration, want ...string) {
	f.Helper()
	f.Wait(d)
	f.AssertEqual("requests", strings.Join(f.takeRequests(), "\n"), strings.Join(want, "\n"))
}

// assertFailure checks the cause in the node's report, and that taps do not affect the state of its pushes.
func (f *fixture) assertFailure(cause string) {
	f.Helper()
	want := pushstate.Report{State: pushstate.Working, TapFailure: cause}
	if strings.HasSuffix(cause, "403") {
		want.ClosedTopic = topic
	}
	f.AssertEqual("report", f.server.Srv.Host.PushNode.Report(), want)
}

const (
	subscribeStatus = "subscribing: the answer is HTTP "
	postStatus      = "posting a test without a login: the answer is HTTP "
	silence         = "subscribing: the stream is silent. If that lasts for minutes while ntfy is up, a proxy may be buffering it"
	lostTest        = "posting a test without a login: it has not come back. A proxy must not buffer the stream. " +
		"The node tests again within an hour, or at a restart"
)

func TestTopicIsNamedAfterTokenOrElseCluster(t *testing.T) {
	if withToken, without := tap.TopicName(token, "cluster"), tap.TopicName("", token); withToken != topic || without != topic {
		t.Errorf("the names are %s and %s, want %s", withToken, without, topic)
	}
}

func TestNodeKeepsOneSubscriptionAndPostsOneTestAnHour(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.assertRequestsWithin(30*time.Minute, subscription, testPost)
		f.ntfy.EndSubscriptions()
		f.assertRequestsWithin(29*time.Minute, subscription)
		f.assertRequestsWithin(time.Minute, testPost)
	})
}

func TestButtonAppearsOnlyWhenTestHasComeBack(t *testing.T) {
	for name, c := range map[string]struct {
		faults  faults
		failure string
		mendsIn time.Duration
	}{
		"reading denied": {faults{read: fakentfy.Deny(http.StatusForbidden)}, subscribeStatus + "403", time.Minute},
		"too many":       {faults{read: fakentfy.Deny(http.StatusTooManyRequests)}, subscribeStatus + "429", time.Minute},
		"writing denied": {faults{write: fakentfy.Deny(http.StatusForbidden)}, postStatus + "403", time.Minute},
		"buffered":       {faults{read: silentStream}, silence, time.Minute},
		"test lost":      {faults{write: losePost}, lostTest, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.AssertEqual("has a button", f.hasButton(), false)
				f.assertFailure(c.failure)
				f.assertLogged(c.failure)
				f.AssertEqual("warnings", strings.Count(f.log.String(), "cannot receive taps"), 1)
				f.setFaults(faults{})
				f.Wait(c.mendsIn)
				f.assertFailure("")
				f.AssertEqual("has a button afterwards", f.hasButton(), true)
			}, startingWith(c.faults))
		})
	}
}

func TestButtonStaysUntilNtfyRefusesTopicAndEveryFailureIsReported(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for i, c := range []struct {
			faults    faults
			wait      time.Duration
			failure   string
			hasButton bool
		}{
			{faults{}, time.Second, "", true},
			{faults{read: silentStream}, time.Minute, silence, true},
			{faults{}, time.Minute, "", true},
			{faults{read: openThenSilentStream}, 2 * time.Minute, silence, true},
			{faults{read: fakentfy.Deny(http.StatusBadGateway)}, time.Minute, subscribeStatus + "502", true},
			{faults{read: fakentfy.Deny(http.StatusTooManyRequests)}, time.Minute, subscribeStatus + "429", true},
			{faults{read: fakentfy.Deny(http.StatusForbidden)}, time.Minute, subscribeStatus + "403", false},
			{faults{read: fakentfy.Deny(http.StatusBadGateway)}, time.Minute, subscribeStatus + "502", false},
			{faults{}, time.Minute, "", true},
			{faults{read: fakentfy.Deny(http.StatusNotFound)}, time.Minute, subscribeStatus + "404", false},
			{faults{}, 5 * time.Second, "", true},
			{faults{write: losePost}, time.Hour, lostTest, true},
			{faults{write: fakentfy.Deny(http.StatusTooManyRequests)}, time.Hour, postStatus + "429", true},
			{faults{write: fakentfy.Deny(http.StatusForbidden)}, time.Minute, postStatus + "403", false},
			{faults{}, time.Minute, "", true},
		} {
			f.Logf("step %d", i)
			f.setFaults(c.faults)
			f.ntfy.EndSubscriptions()
			f.Wait(c.wait)
			f.assertFailure(c.failure)
			f.AssertEqual("has a button", f.hasButton(), c.hasButton)
		}
	})
}

func TestRightToReadAloneDoesNotBringButtonBack(t *testing.T) {
	withFixture(t, func(f *fixture) {
		denied := fakentfy.Deny(http.StatusForbidden)
		f.setFaults(faults{read: denied, write: denied})
		f.ntfy.EndSubscriptions()
		f.Wait(10 * time.Second)
		f.setFaults(faults{write: denied})
		f.Wait(time.Minute)
		f.assertFailure(postStatus + "403")
		f.AssertEqual("has a button", f.hasButton(), false)
	})
}

func TestLostTestIsReportedIfStreamEndsBeforeItIsDue(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ntfy.EndSubscriptions()
		f.Wait(time.Minute)
		f.assertFailure(lostTest)
	}, startingWith(faults{write: losePost}))
}

func TestButtonAvoidsFirebaseWhereNtfyRefusesUnifiedPush(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.assertRequestsWithin(time.Minute, subscription, testPost, "POST ?firebase=no")
		f.call("#ops", "outage")
		f.tap(f.nextPush())
		f.assertRequestsWithin(0, "POST ?firebase=no")
		f.assertComing("alice #ops")
	}, startingWith(faults{write: refuseUnifiedPush}))
}

func TestSingleDenialIsNoRefusal(t *testing.T) {
	withFixture(t, func(f *fixture) { f.assertFailure("") }, startingWith(faults{read: denyOnce()}))
}

func TestRefusedNodeLeavesRateLimitToPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.assertRequestsWithin(time.Minute, subscription, subscription, subscription, subscription)
	}, startingWith(faults{read: fakentfy.Deny(http.StatusForbidden)}))
}

func TestNodeDoesNotSubscribeWithRefusedToken(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.takeRequests()
		f.assertRequestsWithin(4 * time.Minute)
		f.setFaults(faults{})
		f.assertRequestsWithin(2*time.Minute, subscription, testPost)
	}, startingWith(faults{read: fakentfy.Deny(http.StatusUnauthorized), check: fakentfy.Deny(http.StatusUnauthorized)}))
}

func TestTapArrivesAfterStreamHasStalled(t *testing.T) {
	for name, stream := range map[string]fakentfy.Fault{
		"silent":       openThenSilentStream,
		"endless line": streamWithEndlessLine,
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.setFaults(faults{})
				f.ntfy.Publish(topic, mint("alice", f.call("#ops", "outage")))
				f.Wait(time.Minute)
				f.assertComing()
				f.Wait(25 * time.Second)
				f.assertComing("alice #ops")
			}, startingWith(faults{read: stream}))
		})
	}
}
