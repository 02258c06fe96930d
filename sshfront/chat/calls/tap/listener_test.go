package tap_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/calls/tap"
)

const (
	subscription = "GET /json?since=15m Bearer " + token
	testPost     = "POST ?up=1"
)

func startingWith(r rules) func(*standIn, *sshfront.Config) {
	return func(s *standIn, _ *sshfront.Config) { s.set(r) }
}

func (f *fixture) assertRequestsWithin(d time.Duration, want ...string) {
	f.Helper()
	f.Wait(d)
	f.AssertEqual("requests", strings.Join(f.ntfy.takeRequests(), "\n"), strings.Join(want, "\n"))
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

func silentStream(context.Context) io.Reader { return strings.NewReader("") }

func openThenSilentStream(context.Context) io.Reader {
	return strings.NewReader(`{"event":"open"}` + "\n")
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
		f.ntfy.breakStreams()
		f.assertRequestsWithin(29*time.Minute, subscription)
		f.assertRequestsWithin(time.Minute, testPost)
	})
}

func TestButtonAppearsOnlyWhenTestHasComeBack(t *testing.T) {
	for name, c := range map[string]struct {
		rules   rules
		failure string
		mendsIn time.Duration
	}{
		"reading denied": {rules{readStatus: http.StatusForbidden}, subscribeStatus + "403", time.Minute},
		"too many":       {rules{readStatus: http.StatusTooManyRequests}, subscribeStatus + "429", time.Minute},
		"writing denied": {rules{writeStatus: http.StatusForbidden}, postStatus + "403", time.Minute},
		"buffered":       {rules{stream: silentStream}, silence, time.Minute},
		"test lost":      {rules{holdsBack: true}, lostTest, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.AssertEqual("has a button", f.hasButton(), false)
				f.assertFailure(c.failure)
				f.assertLogged(c.failure)
				f.AssertEqual("warnings", strings.Count(f.log.String(), "cannot receive taps"), 1)
				f.ntfy.set(rules{})
				f.Wait(c.mendsIn)
				f.assertFailure("")
				f.AssertEqual("has a button afterwards", f.hasButton(), true)
			}, startingWith(c.rules))
		})
	}
}

func TestButtonStaysUntilNtfyRefusesTopicAndEveryFailureIsReported(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, c := range []struct {
			rules     rules
			wait      time.Duration
			failure   string
			hasButton bool
		}{
			{rules{}, time.Second, "", true},
			{rules{stream: silentStream}, time.Minute, silence, true},
			{rules{}, time.Minute, "", true},
			{rules{stream: openThenSilentStream}, 2 * time.Minute, silence, true},
			{rules{readStatus: http.StatusBadGateway}, time.Minute, subscribeStatus + "502", true},
			{rules{readStatus: http.StatusTooManyRequests}, time.Minute, subscribeStatus + "429", true},
			{rules{readStatus: http.StatusForbidden}, time.Minute, subscribeStatus + "403", false},
			{rules{readStatus: http.StatusBadGateway}, time.Minute, subscribeStatus + "502", false},
			{rules{}, time.Minute, "", true},
			{rules{readStatus: http.StatusNotFound}, time.Minute, subscribeStatus + "404", false},
			{rules{}, 5 * time.Second, "", true},
			{rules{holdsBack: true}, time.Hour, lostTest, true},
			{rules{writeStatus: http.StatusTooManyRequests}, time.Hour, postStatus + "429", true},
			{rules{writeStatus: http.StatusForbidden}, time.Minute, postStatus + "403", false},
			{rules{}, time.Minute, "", true},
		} {
			f.Logf("%+v", c)
			f.ntfy.set(c.rules)
			f.ntfy.breakStreams()
			f.Wait(c.wait)
			f.assertFailure(c.failure)
			f.AssertEqual("has a button", f.hasButton(), c.hasButton)
		}
	})
}

func TestLostTestIsReportedIfStreamEndsBeforeItIsDue(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ntfy.breakStreams()
		f.Wait(time.Minute)
		f.assertFailure(lostTest)
	}, startingWith(rules{holdsBack: true}))
}

func TestButtonAvoidsFirebaseWhereNtfyRefusesUnifiedPush(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.assertRequestsWithin(time.Minute, subscription, testPost, "POST ?firebase=no")
		f.call("#ops", "outage")
		f.tap(f.nextPush())
		f.assertRequestsWithin(0, "POST ?firebase=no")
		f.assertComing("alice #ops")
	}, startingWith(rules{limitsUP: true}))
}

func TestSingleDenialIsNoRefusal(t *testing.T) {
	withFixture(t, func(f *fixture) { f.assertFailure("") }, startingWith(rules{denials: 1}))
}

func TestRefusedNodeLeavesRateLimitToPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.assertRequestsWithin(time.Minute, subscription, subscription, subscription, subscription)
	}, startingWith(rules{readStatus: http.StatusForbidden}))
}

func TestNodeDoesNotSubscribeWithRefusedToken(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ntfy.takeRequests()
		f.assertRequestsWithin(4 * time.Minute)
		f.ntfy.set(rules{})
		f.assertRequestsWithin(2*time.Minute, subscription, testPost)
	}, startingWith(rules{readStatus: http.StatusUnauthorized, checkStatus: http.StatusUnauthorized}))
}

// trickle never ends its line.
type trickle struct{ ctx context.Context }

func (t trickle) Read(p []byte) (int, error) {
	select {
	case <-time.After(time.Second):
		return copy(p, strings.Repeat("x", 1000)), nil
	case <-t.ctx.Done():
		return 0, io.EOF
	}
}

func TestTapArrivesAfterStreamHasStalled(t *testing.T) {
	for name, stream := range map[string]func(context.Context) io.Reader{
		"silent":       openThenSilentStream,
		"endless line": func(ctx context.Context) io.Reader { return io.MultiReader(openThenSilentStream(ctx), trickle{ctx}) },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.ntfy.set(rules{})
				f.ntfy.post(mint("alice", f.call("#ops", "outage")))
				f.Wait(time.Minute)
				f.assertComing()
				f.Wait(25 * time.Second)
				f.assertComing("alice #ops")
			}, startingWith(rules{stream: stream}))
		})
	}
}
