package push

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/sshfront/chat/calls/tap"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/wakeup"
)

// The search for push addresses may read all profiles. A pause after each search keeps it to a small share of a core.
const (
	addressPauseFactor = 100
	minAddressPause    = 100 * time.Millisecond
	maxAddressPause    = 5 * time.Second
)

// Options holds how a node is set up for pushes.
type Options struct {
	URL       string            // the ntfy server, without a path or a final slash; if empty, the node makes no requests
	Off       bool              // the node has no URL on purpose
	Token     string            // access token for the ntfy server; may be empty
	Transport http.RoundTripper // nil means http.DefaultTransport
	CallText  bool              // in an open room, calls are pushed with their text, and so are mentions of those who are coming
	ClusterID string            // names the topic for taps if there is no token
	Reports   Reports           // if nil, the node knows no report, and pushes while it leads
}

// Config holds what pushes need from their node.
type Config struct {
	Options
	NodeName string
	Leader   func() (name string, isServing bool) // the leader, or "", and whether this node has a majority

	Cluster tap.Cluster
	Feed    Feed
	Archive chathistory.Archive // may be nil
	Now     func() time.Time    // the wall clock with which this node stamps messages as leader
	Logger  hclog.Logger
}

// Node is a node's part in pushes, whether or not it has an ntfy server. Its methods are safe for concurrent use.
type Node struct {
	config   Config
	pusher   *pusher     // nil without a URL
	lacksURL atomic.Bool // the node has no URL, although phones are subscribed
}

// New returns a Node, and offers its report to the other nodes. Call Run to start it.
func New(c Config) *Node {
	if c.Reports == nil {
		c.Reports = noReports{}
	}
	n := &Node{config: c}
	if c.URL != "" {
		n.pusher = newPusher(c)
	}
	c.Reports.Offer(n.Report)
	return n
}

// Counts returns the numbers of accepted requests, of failed requests and of unread messages that were given up.
func (n *Node) Counts() (sent, failed, dropped int64) {
	if n.pusher == nil {
		return 0, 0, 0
	}
	return n.pusher.server.sent.Load(), n.pusher.server.failed.Load(), n.pusher.dropped.Load()
}

// ClusterState returns the state of the node that rings the phones, which may be another node. It does not block.
func (n *Node) ClusterState() pushstate.State {
	n.config.Reports.Refresh()
	leader, _ := n.config.Leader()
	_, state := pushstate.Choose(leader, n.config.Reports.OfVoters())
	return state
}

// Report returns whether this node can push. It does not block.
func (n *Node) Report() pushstate.Report {
	switch {
	case n.pusher != nil:
		return n.pusher.report()
	case n.lacksURL.Load():
		return pushstate.Report{State: pushstate.Failing, Cause: "it has no --push, although users have push addresses. If that is intended, start it with --push off"}
	}
	return pushstate.Report{State: pushstate.Off}
}

// Run sends the node's pushes, proposes the taps and keeps Report current, until ctx ends.
func (n *Node) Run(ctx context.Context) {
	switch {
	case n.pusher != nil:
		n.pusher.run(ctx)
	case !n.config.Off:
		n.watchPushAddresses(ctx)
	}
}

// watchPushAddresses keeps lacksURL current until ctx ends.
func (n *Node) watchPushAddresses(ctx context.Context) {
	changed := wakeup.NewSignal()
	stop := n.config.Feed.Watch(changed.Raise)
	defer stop()
	for {
		began := time.Now()
		n.lacksURL.Store(n.hasPushAddresses())
		pause := max(minAddressPause, addressPauseFactor*time.Since(began))
		wakeup.Sleep(ctx, min(pause, maxAddressPause))
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// hasPushAddresses reads the profiles in groups, so that it does not lock the state for long.
func (n *Node) hasPushAddresses() bool {
	for group := range lease.Groups {
		if fsm.Query(n.config.Cluster.View, func(st *fsm.State) bool { return len(st.Profiles().WithPushTopic(group)) > 0 }) {
			return true
		}
	}
	return false
}

// PrepareTest returns a function that sends a user a test push, waits for the ntfy server and describes the
// result. Any goroutine may call the function. PrepareTest returns nil if the user has push off.
func (n *Node) PrepareTest(who id.Identity, l lang.Lang) func(context.Context) (text string, ok bool) {
	prefs := fsm.Query(n.config.Cluster.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(who) })
	if prefs.Get(profile.Push) == profile.Off {
		return nil
	}
	return func(ctx context.Context) (string, bool) {
		switch {
		case n.pusher == nil:
			return texts.NoPush(l, n.config.NodeName), false
		case !pushtopic.HasPush(prefs, n.config.URL):
			return texts.PushRenewal(l, prefs, n.config.URL, n.config.NodeName), false
		}
		if err := n.pusher.test(ctx, prefs.ID, l); err != nil {
			return l.Text("No push was sent: %s.", l.Error(err)), false
		}
		return l.Text("The ntfy server has accepted a test push. If your locked phone does not ring, allow the app's notifications, and check the address: /set push"), true
	}
}
