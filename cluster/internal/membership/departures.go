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

// LogDepartures logs nodes that go down or come back, from the moment this node serves until ctx ends. It reads the
// feed like a session does, so that applying entries never blocks on the logger.
func LogDepartures(ctx context.Context, env *base.Env, v *view.View, m *replica.Machine) {
	select {
	case <-ctx.Done():
		return
	case <-env.Ready.Done():
	}
	d, wake := newDepartureLogger(env, v, m), base.NewSignal()
	defer m.Feed().Watch(wake.Notify)()
	for {
		d.readFeed()
		d.logCompletedDepartures()
		select {
		case <-ctx.Done():
			return
		case <-wake:
		}
	}
}

// departure describes a node whose incarnation has ended and whose users' nicknames are entering their grace period.
type departure struct {
	node         id.Node
	reason       turn.Cause
	nicksInGrace int
	returned     bool // the node has a new incarnation already
}

// departureLogger collects node departures from the feed and logs them.
type departureLogger struct {
	env        *base.Env
	view       *view.View
	machine    *replica.Machine
	cursor     uint64 // the cursor up to which the feed was read
	pending    map[id.Incarnation]*departure
	loggedDown map[id.Node]bool // nodes whose departure has been logged
}

func newDepartureLogger(env *base.Env, v *view.View, m *replica.Machine) *departureLogger {
	return &departureLogger{env: env, view: v, machine: m, cursor: m.Feed().Head(), pending: map[id.Incarnation]*departure{}, loggedDown: map[id.Node]bool{}}
}

// readFeed reads the feed to its end.
func (dl *departureLogger) readFeed() {
	for {
		var events []turn.Event
		events, dl.cursor, _ = dl.machine.Feed().Next(dl.cursor, 1000)
		if len(events) == 0 {
			return
		}
		for _, e := range events {
			switch e.Kind {
			case turn.NodeDown:
				dl.pending[e.Session.Incarnation] = &departure{node: e.Node, reason: e.Cause}
			case turn.NodeUp:
				dl.logNodeRecovered(e.Node)
			case turn.Graced:
				for _, d := range dl.pending {
					if d.node == e.Node && d.reason == e.Cause {
						d.nicksInGrace++
					}
				}
			}
		}
	}
}

// logCompletedDepartures logs each pending departure once all of the node's nicknames have entered their grace period
// and the feed has been read up to that point.
func (dl *departureLogger) logCompletedDepartures() {
	for inc, d := range dl.pending {
		complete := fsm.Query(dl.machine.View, func(s *fsm.State) bool { return s.Lease().Carried(inc) == 0 && dl.machine.Feed().Head() == dl.cursor })
		if !complete {
			continue
		}
		delete(dl.pending, inc)
		level, what := hclog.Warn, dl.view.NameOf(d.node)+" is offline: "
		switch {
		case d.node == dl.env.Self:
			what = "this node's incarnation has ended: "
			if dl.env.IsStopping() {
				level = hclog.Info
			}
		case d.reason == turn.NodeRemoved:
			level = hclog.Info
			delete(dl.loggedDown, d.node)
		case d.reason == turn.NodeExited:
			level = hclog.Info
			fallthrough
		default:
			dl.loggedDown[d.node] = true
		}
		dl.env.Log.Log(level, what+departureReason(d.reason), "names_in_grace", d.nicksInGrace)
		if d.returned {
			dl.logNodeRecovered(d.node)
		}
	}
}

// logNodeRecovered logs that a node is serving again. If the node's departure has not been logged yet, the return is
// logged later, after the departure.
func (dl *departureLogger) logNodeRecovered(node id.Node) {
	for _, d := range dl.pending {
		d.returned = d.returned || d.node == node
	}
	if dl.loggedDown[node] {
		delete(dl.loggedDown, node)
		dl.env.Log.Info(dl.view.NameOf(node) + " is back")
	}
}

func departureReason(reason turn.Cause) string {
	switch reason {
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
