package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/push"
	"moniker/sshfront/chat/pushstate"
	"moniker/sshfront/chat/pushtopic"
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

// PushReports exchanges the nodes' reports about their pushes. No method blocks.
type PushReports interface {
	// Offer sets the function that supplies this node's report.
	Offer(own func() pushstate.Report)
	// OfVoters returns the reports of the voters in the majority, by name. Those of other nodes are a few seconds old.
	OfVoters() map[string]pushstate.Report
	// Refresh fetches the reports of the other nodes within about a second.
	Refresh()
}

type noPushReports struct{}

func (noPushReports) Offer(func() pushstate.Report)         {}
func (noPushReports) OfVoters() map[string]pushstate.Report { return nil }
func (noPushReports) Refresh()                              {}

// newPusher returns the node's pusher, or nil if the node has no ntfy server.
func newPusher(c Config) *push.Pusher {
	if c.PushURL == "" {
		return nil
	}
	return push.New(push.Config{
		URL: c.PushURL, Token: c.PushToken, Transport: c.PushTransport, CallText: c.PushText, ClusterID: c.ClusterID,
		Cluster: c.Cluster, Feed: c.Cluster.Feed(), Archive: c.Archive, Role: c.pushRole, RefreshRole: c.PushReports.Refresh,
		Now: c.Now, Logger: c.Logger.Named("push"),
	})
}

func (c Config) pushRole() push.Role {
	h := c.Health()
	chosen, _ := pushstate.Choose(h.Leader, c.PushReports.OfVoters())
	isChosen := chosen == c.NodeName
	switch {
	case h.Leader == "":
		return push.Undecided
	case !isChosen && h.Leader != c.NodeName:
		return push.Idle
	case h.State != Serving:
		return push.Undecided
	case !isChosen:
		return push.Relieved
	case h.Leader != c.NodeName:
		return push.StandIn
	}
	return push.Leader
}

// pushes implements chat.Actor.Pushes.
func (h *Host) pushes() pushstate.State {
	h.PushReports.Refresh()
	_, state := pushstate.Choose(h.Health().Leader, h.PushReports.OfVoters())
	return state
}

// PushReport returns whether this node can push. It does not block.
func (h *Host) PushReport() pushstate.Report {
	switch {
	case h.pusher != nil:
		return h.pusher.Report()
	case h.lacksPushURL.Load():
		return pushstate.Report{State: pushstate.Failing, Cause: "it has no --push, although users have push addresses. If that is intended, start it with --push off"}
	}
	return pushstate.Report{State: pushstate.Off}
}

// RunPushes sends the node's pushes, proposes the taps and keeps PushReport current, until ctx ends.
func (h *Host) RunPushes(ctx context.Context) {
	switch {
	case h.pusher != nil:
		h.pusher.Run(ctx)
	case !h.PushOff:
		h.watchPushAddresses(ctx)
	}
}

// watchPushAddresses keeps lacksPushURL current until ctx ends.
func (h *Host) watchPushAddresses(ctx context.Context) {
	changed := wakeup.NewSignal()
	stop := h.Cluster.Feed().Watch(changed.Raise)
	defer stop()
	for {
		began := time.Now()
		h.lacksPushURL.Store(h.hasPushAddresses())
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
func (h *Host) hasPushAddresses() bool {
	for group := range lease.Groups {
		if fsm.Query(h.View, func(st *fsm.State) bool { return len(st.Profiles().WithPushTopic(group)) > 0 }) {
			return true
		}
	}
	return false
}

// Pusher returns the node's pusher, or nil if the node sends no pushes.
func (h *Host) Pusher() *push.Pusher { return h.pusher }

// PushTest returns a function that sends the client's user a test push, waits for the ntfy server and describes the
// result. Any goroutine may call the function. PushTest returns nil if the user has push off.
func (c *Client) PushTest(l lang.Lang) func(context.Context) (text string, ok bool) {
	h := c.host
	prefs := fsm.Query(h.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(c.who) })
	if prefs.Get(profile.Push) == profile.Off {
		return nil
	}
	return func(ctx context.Context) (string, bool) {
		switch {
		case h.pusher == nil:
			return texts.NoPush(l, h.NodeName), false
		case !pushtopic.HasPush(prefs, h.PushURL):
			return texts.PushRenewal(l, prefs, h.PushURL, h.NodeName), false
		}
		if err := h.pusher.Test(ctx, prefs.ID, l); err != nil {
			return l.Text("No push was sent: %s.", l.Error(err)), false
		}
		return l.Text("The ntfy server has accepted a test push. If your locked phone does not ring, allow the app's notifications, and check the address: /set push"), true
	}
}
