package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/test/sim"
)

func (h *hostNode) address() string { return fmt.Sprintf("%s:%d", h.Name, h.Port) }

// moveTo makes the host's next process listen at another port.
func (h *hostNode) moveTo(port int) { h.Port, h.formerPort = port, h.Port }

// newPort returns a port that no host has had.
func (w *testCluster) newPort() int {
	w.moves++
	return 7300 + w.moves
}

// move ends a host's process, gracefully or not, and starts the next one at another port.
func (w *testCluster) move(h *hostNode, r *rand.Rand, port int) (string, func()) {
	halt := w.crash
	if r.IntN(2) == 0 {
		halt = w.stop
	}
	did, restart := halt(h)
	if did == "" {
		return "", nil
	}
	h.moveTo(port)
	w.changed = h
	return did + " and moves to " + h.address(), restart
}

func moveNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.move(w.randomIdle(r), r, w.newPort())
}

// moveBack moves a host to the address that it had before. A host that has never moved does so
// first.
func moveBack(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomIdle(r)
	if h == nil {
		return "", nil
	}
	if h.formerPort == 0 {
		did, restart := w.move(h, r, w.newPort())
		w.rec.note("%s", did)
		restart()
		w.settle()
	}
	return w.move(h, r, h.formerPort)
}

// moveAll moves all hosts that run, as the manual says: all but the first start with the first
// one's new address as a hint. Later starts have no hint.
func moveAll(w *testCluster, r *rand.Rand, long time.Duration) (string, func()) {
	movers := w.idle()
	if len(movers) == 0 {
		return "", nil
	}
	_, restart := crashAll(w, r, long)
	port := w.newPort()
	for _, h := range movers {
		h.moveTo(port)
	}
	for _, h := range movers[1:] {
		h.Hints = []string{movers[0].address()}
	}
	return fmt.Sprintf("%s crash and move to port %d", namesOf(movers), port), restart
}

// introduce does what an operator must do for hosts that know no live address. It restarts them
// with the address of the host with the newest configuration as a hint.
func (w *testCluster) introduce(hosts []*hostNode) {
	if len(hosts) == 0 {
		return
	}
	known := map[*hostNode]sim.StoredConfiguration{}
	newest := hosts[0]
	for _, h := range hosts {
		if all := h.Inspector().Configurations(); len(all) > 0 {
			known[h] = all[len(all)-1]
		}
		if known[h].Index > known[newest].Index {
			newest = h
		}
	}
	finds := func(a, b *hostNode) bool { // a knows where b is, and b lets it in
		s, _ := b.serverIn(known[a].Servers)
		_, member := a.serverIn(known[b].Servers)
		return member && (string(s.Address) == b.address() || slices.Contains(a.hinted, b.address()))
	}
	// A host that has missed a join may refuse the leader, and the leader's followers do not search.
	// So it has to find the others by itself.
	missedJoin := func(h *hostNode) bool {
		return slices.ContainsFunc(hosts, func(o *hostNode) bool { _, in := o.serverIn(known[h].Servers); return !in })
	}
	found := []*hostNode{newest}
	for i := 0; i < len(found); i++ {
		for _, h := range hosts {
			if !slices.Contains(found, h) && (finds(h, found[i]) || (finds(found[i], h) && !missedJoin(h))) {
				found = append(found, h)
			}
		}
	}
	for _, h := range hosts {
		if !slices.Contains(found, h) {
			w.rec.note("%s knows no live address, and is given that of %s", h.Name, newest.Name)
			w.processEnded(h)
			h.Crash()
			h.Hints = []string{newest.address()}
			w.restart(h)
		}
	}
}
