package tap_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"moniker/sshfront"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/chat/tap"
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

// assertTopicIsOpen also checks that the topic does not affect the state of the pushes.
func (f *fixture) assertTopicIsOpen(want bool) {
	f.Helper()
	report := pushstate.Report{State: pushstate.Working}
	if !want {
		report.ClosedTopic = topic
	}
	f.AssertEqual("report", f.server.Srv.Host.PushReport(), report)
	f.AssertEqual("has a button", f.hasButton(), want)
}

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
		logged  string
		mendsIn time.Duration
	}{
		"reading denied": {rules{readStatus: http.StatusForbidden}, "subscribing: the answer is HTTP 403", time.Minute},
		"too many":       {rules{readStatus: http.StatusTooManyRequests}, "subscribing: the answer is HTTP 429", time.Minute},
		"writing denied": {rules{writeStatus: http.StatusForbidden}, "without a login: the answer is HTTP 403", time.Minute},
		"buffered":       {rules{stream: func(context.Context) io.Reader { return strings.NewReader("") }}, "the stream is silent", 15 * time.Second},
		"test lost":      {rules{holdsBack: true}, "the test has not come back", time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.Wait(10 * time.Second)
				f.assertTopicIsOpen(false)
				f.assertLogged(c.logged)
				f.AssertEqual("warnings", strings.Count(f.log.String(), "calls have no button"), 1)
				f.ntfy.set(rules{})
				f.Wait(c.mendsIn)
				f.assertTopicIsOpen(true)
			}, startingWith(c.rules))
		})
	}
}

func TestButtonStaysUntilNtfyRefusesTopic(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, c := range []struct {
			rules rules
			wait  time.Duration
			open  bool
		}{
			{rules{readStatus: http.StatusBadGateway}, time.Minute, true},
			{rules{readStatus: http.StatusTooManyRequests}, time.Minute, true},
			{rules{readStatus: http.StatusForbidden}, time.Minute, false},
			{rules{}, time.Minute, true},
			{rules{readStatus: http.StatusNotFound}, time.Minute, false},
			{rules{}, 5 * time.Second, true},
			{rules{writeStatus: http.StatusTooManyRequests}, time.Hour, true},
			{rules{writeStatus: http.StatusForbidden}, time.Minute, false},
			{rules{}, time.Minute, true},
		} {
			f.Logf("%+v", c)
			f.ntfy.set(c.rules)
			f.ntfy.breakStreams()
			f.Wait(c.wait)
			f.assertTopicIsOpen(c.open)
		}
	})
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
	withFixture(t, func(f *fixture) { f.assertTopicIsOpen(true) }, startingWith(rules{denials: 1}))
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
	open := func() io.Reader { return strings.NewReader(`{"event":"open"}` + "\n") }
	for name, stream := range map[string]func(context.Context) io.Reader{
		"silent":       func(context.Context) io.Reader { return open() },
		"endless line": func(ctx context.Context) io.Reader { return io.MultiReader(open(), trickle{ctx}) },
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
