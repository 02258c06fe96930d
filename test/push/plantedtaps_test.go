package push

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/host"
	"moniker/test/sim"
	"moniker/test/support/testkey"
)

func TestPlantedBugsOfTapsAreFound(t *testing.T) {
	findBugs(t, simulateTaps, []plantedBug{
		{"a tap is posted for another user", postForBob, wrongTap},
		{"the MAC is not checked", signForBob, wrongTap},
		{"a replaced address is not fenced", renewTopic, wrongTap},
		{"a tap is posted again", repeatTaps, tappedTwice},
		{"every third tap is lost", loseSomeTaps, notPosted},
		{"a subscription gets no old posts", forgetSince, notPosted},
		{"a node subscribes only once", subscribeOnce, notListening},
		{"a ticket names a room", editPushes(`"body":"`, `"body":"#ops `), wrongButton},
		{"calls have no button", editPushes(`"actions":`, `"unknown":`), wrongButton},
	})
}

func topicOf(c host.Cluster, who id.Identity) string {
	return fsm.Query(c.View, func(s *fsm.State) string { return s.Profiles().OfUser(who).PushTopic })
}

func postForBob(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	next := c.Cluster
	c.Cluster = tapInterceptor{next, func(ctx context.Context, tap fsm.Tap) (fsm.Answer, error) {
		tap.Who = testkey.ID("bob")
		tap.Topic = topicOf(next, tap.Who)
		return next.Propose(ctx, tap)
	}}
}

// renewTopic proposes a tap under its user's new topic.
func renewTopic(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	next := c.Cluster
	c.Cluster = tapInterceptor{next, func(ctx context.Context, tap fsm.Tap) (fsm.Answer, error) {
		tap.Topic = topicOf(next, tap.Who)
		return next.Propose(ctx, tap)
	}}
}

func loseSomeTaps(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	next := c.Cluster
	var taps atomic.Int64
	c.Cluster = tapInterceptor{next, func(ctx context.Context, tap fsm.Tap) (fsm.Answer, error) {
		if taps.Add(1)%3 == 0 {
			return fsm.Answer{Code: fsm.OK}, nil
		}
		return next.Propose(ctx, tap)
	}}
}

// repeatTaps posts each of alice's taps in the private room once more, through a session.
func repeatTaps(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	next := c.Cluster
	c.Cluster = tapInterceptor{next, func(ctx context.Context, tap fsm.Tap) (fsm.Answer, error) {
		answer, err := next.Propose(ctx, tap)
		if err != nil || answer.Code != fsm.OK || tap.Who != testkey.ID("alice") || tap.Place != privateRoom {
			return answer, err
		}
		seat := next.Open(tap.Who, "", func() {})
		defer seat.Leave(ctx, fsm.LinkLost)
		if _, err := seat.Claim(ctx, sim.Nick("alice")); err == nil {
			seat.Do(fsm.Post{Room: tap.Place, Text: tapText, Emote: true}.By, func(fsm.Answer, error) {})
		}
		return answer, nil
	}}
}

// interceptSubscriptions hands each subscription to f. Other requests pass unchanged.
func interceptSubscriptions(c *host.Config, f func(req *http.Request, next http.RoundTripper) (*http.Response, error)) {
	next := c.Push.Transport
	c.Push.Transport = roundTripper(func(req *http.Request) (*http.Response, error) {
		if !isSubscription(req) {
			return next.RoundTrip(req)
		}
		return f(req, next)
	})
}

func forgetSince(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	interceptSubscriptions(c, func(req *http.Request, next http.RoundTripper) (*http.Response, error) {
		sent := req.Clone(req.Context())
		sent.URL.RawQuery = ""
		return next.RoundTrip(sent)
	})
}

func subscribeOnce(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	var isUsed atomic.Bool
	interceptSubscriptions(c, func(req *http.Request, next http.RoundTripper) (*http.Response, error) {
		if isUsed.Swap(true) {
			return refuses.answer(req)
		}
		return next.RoundTrip(req)
	})
}

// signForBob makes a node accept every ticket as bob's.
func signForBob(c *host.Config, _ *sim.Cluster, _ *sim.Node) {
	node := c.Cluster
	interceptSubscriptions(c, func(req *http.Request, next http.RoundTripper) (*http.Response, error) {
		got, err := next.RoundTrip(req)
		if err == nil {
			got.Body = signer{got.Body, func() string { return topicOf(node, testkey.ID("bob")) }}
		}
		return got, err
	})
}

var ticketInStream = regexp.MustCompile(`([0-9,-]+) [0-9a-f]{32}`)

// signer replaces the MACs in a stream.
type signer struct {
	io.ReadCloser
	topic func() string
}

func (s signer) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	for _, match := range ticketInStream.FindAllSubmatch(p[:n], -1) {
		copy(match[0], ticket{s.topic(), strings.Split(string(match[1]), ",")}.String())
	}
	return n, err
}
