package session

import (
	"time"

	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// health shows the user that their node has lost the majority, or has it again.
type health struct{ *base }

// check looks at the node's health, and shows what has changed.
func (h health) check(now time.Time) {
	if h.life.closing() {
		h.outage.Next = time.Time{}
		return
	}
	is := h.host.Health()
	switch worse, over, lasted := h.outage.Follow(is, now); {
	case h.outage.Level > 0 && !h.user.Named():
		h.outage.Level = 0 // there is no prompt whose status could show it
		h.life.finish(h.nameless(h.queue.Busy()))
	case worse:
		h.report(is.Removed)
	case over:
		if h.kind != resumable {
			h.screen.System(h.screen.Text("%s has a majority again after %s.", h.host.NodeName, lang.Span(render.Ago(lasted))), false)
		}
		h.offer()
	}
}

// report says what it means for the user that the node is cut off, or was removed from the cluster.
func (h health) report(removed bool) {
	node, u := h.host.NodeName, h.texts()
	switch level := h.outage.Level; {
	case level == Lost:
		text := u.Lang.Text("%s has been cut off for so long that %s may have another owner now.", node, u.Name.Display)
		if removed {
			text = u.Lang.Text("%s was removed from the cluster. %s", node, u.NameKept())
		}
		h.screen.System(text+h.otherNodes(u.Lang.Text(" Come back through another node:")), true)
		h.life.finish(nodeLost)
	case h.kind == resumable: // its client looks for another node, and the status row says enough
	case level == Waiting:
		h.screen.System(u.Lang.Text("%s cannot reach a majority. What you type waits here, unsent.", node), true)
	default:
		h.screen.System(u.Lang.Text("Read-only. %s", u.NameKept())+h.otherNodes(u.Lang.Text(" If another node answers, come back through it:")), true)
	}
}
