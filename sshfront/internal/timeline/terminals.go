package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

const (
	// maxDown is how many ended incarnations a session remembers.
	maxDown = 64

	// lateBy is how much later than its lease says the end of a node mostly comes. A leader
	// that is lost with the node is replaced first, and then the lease begins anew.
	lateBy = 2 * id.Second
)

// terminals follows the user's sessions on other nodes, which can be lost and come back.
type terminals struct {
	host *host.Host
	back time.Time                  // until then the status row says that the user came from a lost node
	gone map[id.Node]bool           // nodes whose loss was shown
	down map[id.Incarnation]id.Node // ended lately; the state forgets them before that is shown

	programs map[id.Session]bool // the user's commands and bots, whose loss is not shown
}

// findPrograms records the sessions of a user's programs, because the state forgets an ended one
// before its event is read.
func (t *terminals) findPrograms(st *fsm.State, who id.Identity) {
	all := st.Lease().Of(who)
	terminals := texts.Terminals(st, all)
	for _, sid := range all {
		if !slices.Contains(terminals, sid) {
			if t.programs == nil {
				t.programs = map[id.Session]bool{}
			}
			t.programs[sid] = true
		}
	}
}

// nodeDown records on which node an incarnation ran that has ended.
func (t *terminals) nodeDown(e *turn.Event) {
	if len(t.down) >= maxDown || t.down == nil {
		t.down = map[id.Incarnation]id.Node{}
	}
	t.down[e.Session.Incarnation] = e.Node
}

// returned records whether the user came because their node was lost.
func (t *terminals) returned(lost bool) {
	t.back = time.Time{}
	if lost {
		t.back = time.Now().Add(t.host.Limits.Return)
	}
}

// lost says that a node is lost on which the user had a session, or returns "". mine is the
// session of this terminal. If it began after the last renewal of that node's lease, the user may
// have come because of the loss, which was not known then.
func (t *terminals) lost(l lang.Lang, e *turn.Event, mine id.Session) string {
	node := l.Text("another node")
	late := false
	here := false
	at := t.down[e.Session.Incarnation]
	t.host.View(func(st *fsm.State) {
		if m, ok := st.Members().Member(at); ok {
			node = m.Name
		}
		inc, _ := st.Lease().Incarnation(mine.Incarnation)
		here = inc.Node == at
		row, _ := st.Lease().Session(mine)
		late = st.Time().Sub(row.Since) < st.Settings().Span(setting.LeaseTTL)+lateBy
	})
	if here {
		return "" // this node had lost its lease, and has attached its sessions again
	}
	if t.gone == nil {
		t.gone = map[id.Node]bool{}
	}
	t.gone[at] = true
	if late {
		t.returned(true)
	}
	return l.Text("Your terminal on %s is gone: nothing is heard of %s.", node, node)
}

// found says that a session is back whose loss was shown, or returns "". Its node
// was only cut off.
func (t *terminals) found(l lang.Lang, e *turn.Event) string {
	var at id.Node
	node := ""
	t.host.View(func(st *fsm.State) {
		inc, _ := st.Lease().Incarnation(e.Session.Incarnation)
		at, node = inc.Node, texts.NodeOf(l, st, e.Session)
	})
	if !t.gone[at] {
		return ""
	}
	delete(t.gone, at)
	return l.Text("A terminal of yours on %s is back.", node)
}
