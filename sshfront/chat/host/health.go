package host

import (
	"strings"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

// outageNoticeDelay is how long a node may be without a leader before its users are notified. Most elections finish
// sooner.
const outageNoticeDelay = 1500 * time.Millisecond

// outageLevel returns the health state to report to users, or zero if there is nothing to report.
func (h Health) outageLevel() HealthState {
	if h.State == ReadOnly || h.State == Lost || (h.State == Waiting && h.For >= outageNoticeDelay) {
		return h.State
	}
	return 0
}

// CutOff returns an English text that says why and for how long the node has not served, or "" if there is no outage.
func (h *Host) CutOff() string { return h.CutOffIn(lang.English) }

// CutOffIn returns a text in language l that says why and for how long the node has not served, or "" if there is no
// outage.
func (h *Host) CutOffIn(l lang.Lang) string {
	var o Outage
	o.Follow(h.Health(), time.Now())
	return o.Text(l, h.NodeName)
}

// NoAnswer returns the beginning of a sentence that says what the node waits for.
func (h *Host) NoAnswer() *lang.Phrase {
	if h.Health().DiskStalled {
		return lang.New("%s has no answer from its disk", h.NodeName)
	}
	return lang.New("%s has no answer from the other nodes", h.NodeName)
}

// Trouble returns the reason why the node cannot accept a terminal session now. It returns "" if the node accepts
// sessions.
func (h *Host) Trouble() string {
	if is := h.Health(); is.outageLevel() > 0 || is.State == Starting {
		return h.NoMajority()
	}
	if h.LoginsSuspended() {
		return texts.LoginsSuspended.Error()
	}
	return ""
}

// LoginsSuspended reports whether the node's state admits nobody after a restore or recovery.
func (h *Host) LoginsSuspended() bool { return fsm.Query(h.View, (*fsm.State).LoginsSuspended) }

// OtherNodes returns the introduction followed by the commands for connecting to the other nodes, one per line. The
// name parameter is the nickname, and user is the SSH user name. It returns "" if there are no such commands.
func (h *Host) OtherNodes(introduction, name, user string) string {
	commands := h.Others(name, user)
	if len(commands) == 0 {
		return ""
	}
	return introduction + "\n    " + strings.Join(commands, "\n    ")
}

// NoMajority returns a text that says that the node cannot reach a majority. "moniker chat" parses this text, so it
// is the same for a stalled disk.
func (h *Host) NoMajority() string { return h.NodeName + " cannot reach a majority" }

// Outage tracks which warnings one client has been shown while its node cannot reach a majority or waits for its
// disk. It is zero while the node is serving.
type Outage struct {
	Level HealthState // worst level so far: Waiting, ReadOnly or Lost
	Began time.Time
	Next  time.Time // when to call Follow again even without a wake-up; zero means never
	Disk  bool      // the node's disk has stalled during the outage
}

// Text says why and for how long the named node has not served. It returns "" if there is no outage.
func (o *Outage) Text(l lang.Lang, node string) string {
	if o.Level == 0 {
		return ""
	}
	span := lang.Span(render.Ago(time.Since(o.Began)))
	if o.Disk {
		return l.Text("%s has waited for its disk for %s", node, span)
	}
	return l.Text("%s has no majority for %s", node, span)
}

// Follow updates the outage from the node's current health. It reports whether the outage has begun or worsened, and
// whether it has just ended. If it has ended, Follow also returns its duration.
func (o *Outage) Follow(h Health, now time.Time) (worse, over bool, lasted time.Duration) {
	o.Next = time.Time{}
	switch level := h.outageLevel(); {
	case level > o.Level:
		if o.Level == 0 {
			o.Began = now.Add(-max(h.For, h.Away))
		}
		o.Level, worse = level, true
	case h.State == Serving && o.Level > 0:
		over, lasted = true, now.Sub(o.Began)
		*o = Outage{}
	case h.State == Waiting && level == 0:
		o.Next = now.Add(outageNoticeDelay - h.For)
	}
	if o.Level > 0 {
		o.Next = now.Add(time.Second)
		o.Disk = o.Disk || h.DiskStalled
	}
	return worse, over, lasted
}
