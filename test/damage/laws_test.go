package damage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/test/sim"
)

type law string

const (
	copiesAreServed  law = "a readable copy is served"
	erasedStaysGone  law = "nothing erased is served"
	lacksAreReported law = "a lack is reported"
	noFalseAlarm     law = "only a lack is reported"
	operatorAccepts  law = "only an operator accepts a loss"
	rowHidesNothing  law = "a bad row hides no other"
	repairsEnd       law = "repairs and commands end"
)

// followTime is the time that the other nodes get to learn the erasures of an import.
const followTime = 10 * time.Second

// breach records that a law is broken, unless err is nil.
func (w *world) breach(l law, err error) {
	if err != nil && w.broken[l] == "" {
		w.broken[l] = err.Error()
		w.logf("BROKEN: %s: %v", l, err)
	}
}

// way is a query, and the messages that it must find.
type way struct {
	name  string
	query archival.Query
	finds func(*message) bool
}

// ways returns queries that use each index of the file.
func (w *world) ways() []way {
	hasNeedle := func(r *archival.Row) bool { return strings.Contains(r.Text, needle) }
	all := []way{
		{"the export", archival.Query{Everywhere: true}, func(*message) bool { return true }},
		{"a search", archival.Query{Everywhere: true, Terms: []string{needle}, Match: hasNeedle}, func(m *message) bool {
			return strings.Contains(m.newest().text, needle)
		}},
	}
	seen := map[string]bool{}
	for _, m := range w.past.messages {
		if !seen[m.place] {
			seen[m.place] = true
			all = append(all, way{"the history of " + m.place, archival.Query{Spans: []archival.Span{{Place: m.place}}}, func(o *message) bool {
				return o.place == m.place
			}})
		}
		if m.to != "" && !seen[string(m.to)] {
			seen[string(m.to)] = true
			all = append(all, way{"the conversations of " + string(m.to), archival.Query{Partner: m.to.identity()}, func(o *message) bool {
				return o.to == m.to || (o.to != "" && o.from == m.to)
			}})
		}
	}
	return all
}

// inState returns how much the state of a node says of each message.
func (w *world) inState(n *sim.Node) map[*message]rank {
	known := map[*message]rank{}
	var logs []archival.Log
	n.View(func(s *fsm.State) { logs = s.Logs() })
	for _, l := range logs {
		for _, kept := range l.Messages {
			m := w.past.find(kept.ID)
			known[m] = m.rankOf(kept)
		}
	}
	for _, m := range w.past.messages {
		if m.forgotten {
			known[m] = erased
		}
	}
	return known
}

// look reads a node in all ways, and judges each row. It returns an error if a read fails or misses a wanted message.
func (w *world) look(n *sim.Node, wanted func(*message) bool) (failure error) {
	state, ctx := w.inState(n), w.patience()
	for _, way := range w.ways() {
		shown := map[*message]rank{}
		q := way.query
		q.Limit = 100
		for more := true; more; {
			p, err := n.Archive().Select(ctx, q)
			if err != nil && failure == nil {
				failure = fmt.Errorf("fails in %s: %w", way.name, err)
			}
			for _, r := range slices.DeleteFunc(p.Rows, isBlank) {
				m := w.past.find(r.ID)
				if m == nil || m.rankOf(r.Message) == 0 {
					w.t.Fatalf("%s shows a message that was never sent: %+v", n.Name, r)
				}
				shown[m] = m.rankOf(r.Message)
				if known := max(m.owed, state[m]); !w.disks[n].invisible && isErased(m, shown[m], known) {
					w.breach(erasedStaysGone, fmt.Errorf("%s shows revision %d of %v in %s; the state knows %v", n.Name, shown[m], m, way.name, state[m]))
				}
			}
			more = !p.Next.IsZero() && (q.Before.IsZero() || q.Before.After(p.Next))
			q = q.Continued(p)
		}
		for _, m := range w.past.messages {
			if failure == nil && m.alive() && way.finds(m) && wanted(m) && shown[m] != m.truth {
				failure = fmt.Errorf("shows revision %d of %v in %s", shown[m], m, way.name)
			}
		}
	}
	return failure
}

// isErased reports whether the text of a shown revision is known to be erased, deleted or replaced.
func isErased(m *message, shown, known rank) bool {
	text := m.revisions[shown-1].text
	return text != "" && shown < known && (known == erased || m.revisions[known-1].text != text)
}

// glance reads all nodes, which may be damaged or incomplete.
func (w *world) glance() {
	w.logf("all nodes are read")
	for _, n := range w.c.Nodes {
		_ = w.look(n, func(*message) bool { return false }) // a node may refuse
		w.judgeLost(n)
	}
}

func (w *world) judgeLost(n *sim.Node) {
	if lost := n.Archive().Report().Lost.Without(w.past.accepted...); len(lost) > 0 {
		w.breach(operatorAccepts, fmt.Errorf("%s calls %v lost", n.Name, lost))
	}
}

// judgeReport requires that a checked node reports each entry of which its file lacks something.
func (w *world) judgeReport(n *sim.Node) {
	lacking := w.past.lacking(w.copies(n))
	r := n.Archive().Report()
	for _, entries := range lacking {
		if !slices.ContainsFunc(entries, func(i id.Index) bool { return !r.Has().Contains(i) }) {
			w.breach(lacksAreReported, fmt.Errorf("%s lacks a record of entry %v (%d in all), and reports %+v", n.Name, entries, len(lacking), r.Coverage))
		}
	}
	w.judgeLost(n)
}

// judgeChecked judges a node whose check has just ended.
func (w *world) judgeChecked(n *sim.Node) {
	w.judgeReport(n)
	has := w.past.ranks(w.copies(n))
	err := w.look(n, func(m *message) bool { return has[m] == m.truth })
	d := w.disks[n]
	if d.beyondRows {
		return
	}
	if len(d.destroyed) > 0 {
		w.reached["reads beside a bad row"]++
	}
	if err != nil {
		w.breach(rowHidesNothing, fmt.Errorf("%s %w", n.Name, err))
	}
}

// judgeAlarms requires that checked nodes become complete if they have everything between them. It makes an exception
// if no member can prove that.
func (w *world) judgeAlarms() {
	records := w.copies(w.c.Nodes...)
	// A row from the state has the right text, but the record that was destroyed is still missing.
	records.Rows = slices.DeleteFunc(slices.Clone(records.Rows), func(r archival.Row) bool { return archival.IsMadeUp(r.Version) })
	whole := len(w.past.lacking(records)) == 0
	provable := slices.ContainsFunc(w.c.Nodes, func(n *sim.Node) bool { return !w.disks[n].proofless })
	switch {
	case whole && provable:
		w.breach(noFalseAlarm, w.eventually(w.eachNode(complete)))
		w.reached["checks with nothing lacking"]++
	case whole && w.eachNode(complete)() != nil:
		w.reached[excusedAlarms]++
	}
	for _, n := range w.c.Nodes {
		w.judgeReport(n)
		if complete(n) == nil {
			w.disks[n].wounds = wounds{}
		}
	}
}

// judgeMended judges a cluster whose gaps are all filled or accepted.
func (w *world) judgeMended() {
	w.past.owe(w.copies(w.c.Nodes...))
	w.breach(copiesAreServed, w.eventually(w.eachNode(func(n *sim.Node) error {
		return w.look(n, func(m *message) bool { return m.owed == m.truth })
	})))
}
