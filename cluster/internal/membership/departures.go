package membership

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// LogDepartures logs which nodes go and come back, from the moment this node serves until ctx
// ends. It reads the feed as a session does, so that applying entries never waits for the
// log.
func LogDepartures(ctx context.Context, env *base.Env, v *view.View, m *replica.Machine) {
	select {
	case <-ctx.Done():
		return
	case <-env.Ready.Done():
	}
	d, wake := newDepartures(env, v, m), base.NewSignal()
	defer m.Feed().Watch(wake.Poke)()
	for {
		d.read()
		d.log()
		select {
		case <-ctx.Done():
			return
		case <-wake:
		}
	}
}

// departure is a node whose incarnation has ended and whose names are being put in grace.
type departure struct {
	node   id.Node
	reason turn.Why
	names  int
	back   bool // the node has a new incarnation already
}

// departures has the nodes that have gone and are not logged yet.
type departures struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	at      uint64 // the cursor up to which the feed was read
	gone    map[id.Incarnation]*departure
	away    map[id.Node]bool // the nodes that were logged as gone
}

func newDepartures(env *base.Env, v *view.View, m *replica.Machine) *departures {
	return &departures{env: env, view: v, machine: m, at: m.Feed().Head(), gone: map[id.Incarnation]*departure{}, away: map[id.Node]bool{}}
}

// read reads the feed to its end.
func (all *departures) read() {
	for {
		var events []turn.Event
		events, all.at, _ = all.machine.Feed().Next(all.at, 1000)
		if len(events) == 0 {
			return
		}
		for _, e := range events {
			switch e.Kind {
			case turn.NodeDown:
				all.gone[e.Session.Incarnation] = &departure{node: e.Node, reason: e.Why}
			case turn.NodeUp:
				all.logReturn(e.Node)
			case turn.Graced:
				for _, d := range all.gone {
					if d.node == e.Node && d.reason == e.Why {
						d.names++
					}
				}
			}
		}
	}
}

// log logs the nodes that have gone. It waits until all names of a node are in
// grace and all events up to that moment were read.
func (all *departures) log() {
	for inc, d := range all.gone {
		over := fsm.Query(all.machine.View, func(s *fsm.State) bool { return s.Lease().Carried(inc) == 0 && all.machine.Feed().Head() == all.at })
		if !over {
			continue
		}
		delete(all.gone, inc)
		level, what := hclog.Warn, all.view.NameOf(d.node)+" is gone: "
		switch {
		case d.node == all.env.Self:
			what = "this node's incarnation has ended: "
			if all.env.IsEnding() {
				level = hclog.Info
			}
		case d.reason == turn.NodeRemoved:
			level = hclog.Info
			delete(all.away, d.node)
		case d.reason == turn.NodeExited:
			level = hclog.Info
			fallthrough
		default:
			all.away[d.node] = true
		}
		all.env.Log.Log(level, what+departureReason(d.reason), "names_in_grace", d.names)
		if d.back {
			all.logReturn(d.node)
		}
	}
}

// logReturn logs that a node serves again, after the line that it was gone.
func (all *departures) logReturn(node id.Node) {
	for _, d := range all.gone {
		d.back = d.back || d.node == node
	}
	if all.away[node] {
		delete(all.away, node)
		all.env.Log.Info(all.view.NameOf(node) + " is back")
	}
}

func departureReason(why turn.Why) string {
	switch why {
	case turn.NodeExpired:
		return "its lease has ended"
	case turn.NodeReplaced:
		return "it has started again without a clean stop"
	case turn.NodeExited:
		return "it was stopped"
	case turn.NodeRemoved:
		return "it was removed from the cluster"
	}
	return "its incarnation has ended"
}
