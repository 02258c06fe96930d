package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/admission"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/wakeup"
)

const catchUpPoll = 50 * time.Millisecond

// AwaitCatchUp waits until the node's state is recent enough to admit or refuse the client. Every interface calls it
// before NotAdmitted, because programs take a refusal as final. It gives up after Limits.Commit, or when the context
// of the client or the server ends. It also fails while logins are suspended, because that passes and says nothing
// about the client's key. Any error is an *End with the cause Unreachable.
func (c *Client) AwaitCatchUp(ctx, server context.Context) error {
	judgedByOldState := c.certificateFault != nil && c.isStateTooOld()
	for began := time.Now(); c.isStateTooOld(); {
		if time.Since(began) >= c.host.Limits.Commit || server.Err() != nil || !wakeup.Sleep(ctx, catchUpPoll) {
			return c.notCaughtUpError()
		}
	}
	switch {
	case c.host.Health().Removed: // it may have learned that while it was starting, and then never catches up
		return c.NodeRemovedError()
	case c.host.LoginsSuspended():
		c.LogTurnedAway()
		return &End{Cause: Unreachable, Text: texts.LoginsSuspended.In(c.Lang())}
	case judgedByOldState || c.MustReconnect():
		return c.wasBehindError()
	}
	return nil
}

// MustReconnect reports whether the handshake chose among the client's keys by an old state, and another of its keys
// may be the right one.
func (c *Client) MustReconnect() bool {
	return c.CameDuringStart && !fsm.Query(c.host.View, func(st *fsm.State) bool { return chat.MayLogInAs(st, c.key, c.user) })
}

// isStateTooOld reports whether the node must not act on its state for this client. A starting node has only its last
// snapshot, which lacks newer keys and may contain text that has since been erased. A node that has lost its majority
// still shows its users what it knew, but cannot know that a key is still not admitted.
func (c *Client) isStateTooOld() bool {
	state := c.host.Health().State
	return state == Starting || (state != Serving && !c.isAdmitted())
}

func (c *Client) isAdmitted() bool { return c.currentAdmission().LoginRefusal(c.refusalTexts()) == "" }

// notCaughtUpError explains why the node cannot serve the client. Only admitted users whom the state knows learn of the
// other nodes, because the server may have been closed since an old state that admits any key.
func (c *Client) notCaughtUpError() *End {
	h, l := c.host, c.Lang()
	if !c.isAdmitted() {
		return &End{Cause: Unreachable, Text: c.cannotCheckKeyText()}
	}
	text := l.Text("%s is starting and cannot reach a majority, so it shows nothing yet.", h.NodeName)
	if fsm.Query(h.View, c.isKnown) {
		text += h.OtherNodes(l.Text(" Through another node:"), c.user, c.user)
	}
	return &End{Cause: Unreachable, Text: text}
}

func (c *Client) cannotCheckKeyText() string {
	return c.Lang().Text("%s cannot reach a majority, so it cannot check your key.", c.host.NodeName)
}

// Motd returns the message of the day for a client whose login the node cannot complete, because the message may name
// a spare server. It returns zero unless the node admits the client. The state of a starting or removed node may admit
// a key that was removed long ago, so such a node returns zero too.
func (c *Client) Motd() (m setting.Motd) {
	if health := c.host.Health(); health.State == Starting || health.Removed {
		return m
	}
	var v admission.Verdict
	c.host.View(func(st *fsm.State) {
		v = c.checkAdmission(st)
		m = st.Settings().Motd()
	})
	if v.LoginRefusal(c.refusalTexts()) != "" {
		return setting.Motd{}
	}
	return m
}

// isKnown reports whether the client's key is listed, or belongs to a user or an operator.
func (c *Client) isKnown(st *fsm.State) bool {
	who, _ := st.Keys().Who(c.key)
	_, isUser := st.Users().Get(who)
	_, listed := st.Listing(c.key)
	return isUser || listed || st.IsOperator(who)
}

// NodeRemovedError tells the client that its node was removed from the cluster.
func (c *Client) NodeRemovedError() *End {
	return &End{Cause: Unreachable, Text: c.Lang().Text("%s was removed from the cluster. Connect to another node.", c.host.NodeName)}
}

func (c *Client) wasBehindError() *End {
	return &End{Cause: Unreachable, Text: ReconnectText(c.host.NodeName).In(c.Lang())}
}

// ReconnectText asks a client to connect again, because the named node identified it by an old state.
func ReconnectText(node string) *lang.Phrase {
	return lang.New("%s was still catching up when you connected. Connect again.", node)
}

// leaderTimeout is how long CatchUpTo waits. It is short, because the caller can continue without the leader.
const leaderTimeout = 500 * time.Millisecond

// CatchUpTo waits until the node has applied an event or the leader's whole log. It then returns the newest event of
// the node. It reports false if the node cannot ask the leader, or stays behind it.
func (h *Host) CatchUpTo(ctx context.Context, e id.Event) (now id.Event, ok bool) {
	now = fsm.Query(h.View, delivery.LastEvent)
	if !e.After(now) {
		return now, true
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	ok = h.Health().State == Serving && h.Cluster.Read(ctx) == nil
	return fsm.Query(h.View, delivery.LastEvent), ok
}
