package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/text/lang"
)

const (
	// maxEndedIncarnations is how many ended incarnations a session remembers.
	maxEndedIncarnations = 64

	// leaseExpirySlack is the typical extra delay before the lease of a failed node expires. If the node was the
	// leader, a new leader is elected first, and the lease period then restarts.
	leaseExpirySlack = 2 * id.Second
)

// terminalTracker tracks the user's sessions on other nodes, which can be lost and come back.
type terminalTracker struct {
	host             *host.Host
	reconnectedUntil time.Time                  // the status row shows "reconnected" until this time
	lostNodes        map[id.Node]bool           // nodes that were reported to the user as lost
	down             map[id.Incarnation]id.Node // the node of each recently ended incarnation; stored here because the state forgets an incarnation before the events about it are shown

	programs map[id.Session]bool // the user's exec commands and bots, whose loss is not shown
}

// recordScriptAndBotSessions remembers which of the user's sessions belong to programs, because the state drops an
// ended session before its event is read.
func (t *terminalTracker) recordScriptAndBotSessions(st *fsm.State, who id.Identity) {
	all := st.Lease().SessionsOf(who)
	terminals := terminalSessions(st, all)
	for _, sid := range all {
		if !slices.Contains(terminals, sid) {
			if t.programs == nil {
				t.programs = map[id.Session]bool{}
			}
			t.programs[sid] = true
		}
	}
}

// recordNodeDown remembers which node an ended incarnation ran on.
func (t *terminalTracker) recordNodeDown(e *turn.Event) {
	if len(t.down) >= maxEndedIncarnations || t.down == nil {
		t.down = map[id.Incarnation]id.Node{}
	}
	t.down[e.Session.Incarnation] = e.Node
}

// setReconnected sets whether the status row shows that the user has reconnected after losing a node.
func (t *terminalTracker) setReconnected(lost bool) {
	t.reconnectedUntil = time.Time{}
	if lost {
		t.reconnectedUntil = time.Now().Add(t.host.Limits.Return)
	}
}

// terminalLostNotice records the loss of another node on which the user had a session. It returns a notice for the
// user, or "" if none is needed. If ownSession began after the lost node last renewed its lease, the user probably
// reconnected because of the failure. In that case the status row shows "reconnected".
func (t *terminalTracker) terminalLostNotice(l lang.Lang, e *turn.Event, ownSession id.Session) string {
	node := l.Text("another node")
	late := false
	here := false
	at := t.down[e.Session.Incarnation]
	t.host.View(func(st *fsm.State) {
		if m, ok := st.Members().Member(at); ok {
			node = m.Name
		}
		inc, _ := st.Lease().Incarnation(ownSession.Incarnation)
		here = inc.Node == at
		session, _ := st.Lease().Session(ownSession)
		late = st.Time().Sub(session.Since) < st.Settings().Span(setting.LeaseTTL)+leaseExpirySlack
	})
	if here {
		return "" // It was this node's lease that expired, and the node has reattached its sessions.
	}
	if t.lostNodes == nil {
		t.lostNodes = map[id.Node]bool{}
	}
	t.lostNodes[at] = true
	if late {
		t.setReconnected(true)
	}
	return l.Text("Your terminal on %s is offline: %s does not answer.", node, node)
}

// terminalMovedNotice returns a notice that another terminal of the user has abandoned its session.
func (t *terminalTracker) terminalMovedNotice(l lang.Lang, e *turn.Event) string {
	node := fsm.Query(t.host.View, func(st *fsm.State) string { return sessionNodeName(l, st, e.Session) })
	return l.Text("Your terminal on %s has moved.", node)
}

// terminalReconnectedNotice returns a notice that the user's other terminal is back, if the event attaches a session
// on a node that was reported as lost. Such a node was only partitioned. For other events it returns "".
func (t *terminalTracker) terminalReconnectedNotice(l lang.Lang, e *turn.Event) string {
	var at id.Node
	node := ""
	t.host.View(func(st *fsm.State) {
		inc, _ := st.Lease().Incarnation(e.Session.Incarnation)
		at, node = inc.Node, sessionNodeName(l, st, e.Session)
	})
	if !t.lostNodes[at] {
		return ""
	}
	delete(t.lostNodes, at)
	return l.Text("A terminal of yours on %s is back.", node)
}

// terminalSessions returns the given sessions without those that are known to belong to programs.
func terminalSessions(st *fsm.State, sessions []id.Session) (all []id.Session) {
	for _, sid := range sessions {
		if session, _ := st.Lease().Session(sid); !session.For.Program() {
			all = append(all, sid)
		}
	}
	return all
}

// sessionNodeName returns the name of the node that a session is on, or "another node".
func sessionNodeName(l lang.Lang, st *fsm.State, sid id.Session) string {
	if _, ok := st.Lease().Incarnation(sid.Incarnation); !ok {
		return l.Text("another node")
	}
	return st.NodeName(sid.Incarnation)
}
