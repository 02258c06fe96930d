package host

import (
	"context"

	"moniker/fsm"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/push"
	"moniker/sshfront/chat/pushtopic"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// newPusher returns the node's pusher, or nil if the node has no ntfy server.
func newPusher(c Config) *push.Pusher {
	if c.PushURL == "" {
		return nil
	}
	role := func() push.Role {
		switch h := c.Health(); {
		case h.Leader != "" && h.Leader != c.NodeName:
			return push.Follower
		case h.Leader != "" && h.State == Serving:
			return push.Leader
		}
		return push.Undecided
	}
	return push.New(push.Config{
		URL: c.PushURL, Token: c.PushToken, Transport: c.PushTransport,
		View: c.Cluster.View, Feed: c.Cluster.Feed(), Archive: c.Archive, Role: role, Now: c.Now, Logger: c.Logger.Named("push"),
	})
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
