package session

import (
	"time"

	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// outageNotifier notifies the user when their node stops serving, and when it serves again.
type outageNotifier struct{ *base }

// check polls the node's health and notifies the user of any change.
func (n outageNotifier) check(now time.Time) {
	if n.lifecycle.isClosing() {
		n.outage.Next = time.Time{}
		return
	}
	current, stalled := n.host.Health(), n.outage.Disk
	switch worse, over, lasted := n.outage.Follow(current, now); {
	case n.outage.Level > 0 && !n.user.HasNick():
		n.outage.Level = 0 // Before login there is no status row that could show the outage.
		n.lifecycle.finish(n.reportLoginUnanswered(n.queue.Busy()))
	case worse:
		n.showOutage(current.Removed)
	case over:
		n.showOutageOver(stalled, lang.Span(render.Ago(lasted)))
	}
}

// showOutageOver notifies the user that the node serves again. stalled means that its disk caused the outage.
func (n outageNotifier) showOutageOver(stalled bool, lasted lang.Span) {
	switch {
	case n.kind == clientkind.Resumable:
	case stalled:
		n.screen.ShowSystem(n.screen.Text("The disk of %s works again after %s.", n.host.NodeName, lasted), false)
	default:
		n.screen.ShowSystem(n.screen.Text("%s has a majority again after %s.", n.host.NodeName, lasted), false)
	}
}

// showOutage explains to the user the consequences of the node being cut off or removed from the cluster.
func (n outageNotifier) showOutage(removed bool) {
	node, u := n.host.NodeName, n.texts()
	switch level := n.outage.Level; {
	case level == host.Lost:
		text := u.Lang.Text("%s has been cut off for so long that %s may have another owner now.", node, u.Nick.Display)
		if removed {
			text = u.Lang.Text("%s was removed from the cluster. %s", node, u.NickKept())
		}
		n.screen.ShowSystem(text+n.otherNodesHint(u.Lang.Text(" Come back through another node:")), true)
		n.lifecycle.finish(endNodeLost)
	case n.kind == clientkind.Resumable: // "moniker chat" fails over by itself, so showing the outage in the status row is enough.
	case level == host.Waiting && n.outage.Disk:
		n.screen.ShowSystem(u.Lang.Text("The disk of %s is stalled. What you type waits here, unsent.", node), true)
	case level == host.Waiting:
		n.screen.ShowSystem(u.Lang.Text("%s cannot reach a majority. What you type waits here, unsent.", node), true)
	default:
		n.screen.ShowSystem(u.Lang.Text("Read-only. %s", u.NickKept())+n.otherNodesHint(u.Lang.Text(" If another node answers, come back through it:")), true)
	}
}
