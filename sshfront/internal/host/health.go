package host

import (
	"context"
	"strings"
	"time"

	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// electing is how long a node may be without a leader before its users learn of it. Most
// elections are over sooner.
const electing = 1500 * time.Millisecond

const (
	maxStart  = 5 * time.Second // for which a command waits for a node that starts
	startPoll = 50 * time.Millisecond
)

// outage returns the standing that users learn of, or zero if there is nothing to report.
func (h Health) outage() Standing {
	if h.Standing == ReadOnly || h.Standing == Lost || (h.Standing == Waiting && h.For >= electing) {
		return h.Standing
	}
	return 0
}

// CutOff says for how long the node has been cut off from the others, or "" if it is not.
func (h *Host) CutOff() string { return h.CutOffIn(lang.English) }

// CutOffIn is CutOff in a language.
func (h *Host) CutOffIn(l lang.Lang) string {
	now := h.Health()
	if now.outage() == 0 {
		return ""
	}
	return l.Text("%s has no majority for %s", h.NodeName, lang.Span(render.Ago(max(now.For, now.Away))))
}

// Trouble returns why a node cannot take a terminal now, or "".
func (h *Host) Trouble() string {
	if is := h.Health(); is.outage() > 0 || is.Standing == Starting {
		return h.NoMajority()
	}
	return ""
}

// AwaitStart waits until the node has served once, and returns an End if that takes too long. Until then its state
// may be that of an old snapshot, with text that was erased later. A client with a name needs no call, because only a
// node that serves gives one.
func (h *Host) AwaitStart(ctx context.Context, c *Client) error {
	for began := time.Now(); h.Health().Standing == Starting; {
		if time.Since(began) >= maxStart {
			text := c.Lang().Text("%s is starting and cannot reach a majority, so it shows nothing yet.", h.NodeName)
			return &End{Cause: Unreachable, Text: text + h.OtherNodes(c.Lang().Text(" Through another node:"), c.user, c.user)}
		}
		if !pause(ctx, startPoll, nil) {
			return ErrUnsent
		}
	}
	return nil
}

// OtherNodes lists the commands by which name, who logged in as user, reaches the other nodes. Each is on a line of
// its own, below an introduction. It returns "" if there are none.
func (h *Host) OtherNodes(introduction, name, user string) string {
	commands := h.Others(name, user)
	if len(commands) == 0 {
		return ""
	}
	return introduction + "\n    " + strings.Join(commands, "\n    ")
}

// NoMajority says that the node is cut off.
func (h *Host) NoMajority() string { return h.NodeName + " cannot reach a majority" }

// Outage records what one client was shown of a node without a majority. It is zero while
// the node serves.
type Outage struct {
	Level Standing // the worst so far: Waiting, ReadOnly or Lost
	Began time.Time
	Next  time.Time // when to call Follow again though nothing happens; zero: not at all
}

// Follow takes the present health of the node. It reports whether the outage has begun or become
// worse, and returns how long it has lasted if it has just ended.
func (o *Outage) Follow(h Health, now time.Time) (worse, over bool, lasted time.Duration) {
	o.Next = time.Time{}
	switch level := h.outage(); {
	case level > o.Level:
		if o.Level == 0 {
			o.Began = now.Add(-max(h.For, h.Away))
		}
		o.Level, worse = level, true
	case h.Standing == Serving && o.Level > 0:
		over, lasted = true, now.Sub(o.Began)
		*o = Outage{}
	case h.Standing == Waiting && level == 0:
		o.Next = now.Add(electing - h.For)
	}
	if o.Level > 0 {
		o.Next = now.Add(time.Second)
	}
	return worse, over, lasted
}
