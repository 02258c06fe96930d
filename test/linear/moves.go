package linear

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/test/sim"
)

func (h *hostNode) address() string { return fmt.Sprintf("%s:%d", h.Name, h.Port) }

// setPort makes the host's next process listen at another port.
func (h *hostNode) setPort(port int) { h.Port, h.formerPort = port, h.Port }

// newPort returns a port that no host has used yet.
func (w *testCluster) newPort() int {
	w.moves++
	return 7300 + w.moves
}

// changeHostPort stops or crashes a host. The returned function restarts the host on the given port.
func (w *testCluster) changeHostPort(h *hostNode, r *rand.Rand, port int) (string, func()) {
	halt := w.crash
	if r.IntN(2) == 0 {
		halt = w.stop
	}
	desc, restart := halt(h)
	if desc == "" {
		return "", nil
	}
	h.setPort(port)
	w.lastChangedHost = h
	return desc + " and moves to " + h.address(), restart
}

func changeNodeAddress(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.changeHostPort(w.randomAvailableHost(r), r, w.newPort())
}

// restorePreviousAddress moves a host back to its previous address. A host that has never moved is first moved to a
// new address.
func restorePreviousAddress(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomAvailableHost(r)
	if h == nil {
		return "", nil
	}
	if h.formerPort == 0 {
		desc, restart := w.changeHostPort(h, r, w.newPort())
		w.rec.annotate("%s", desc)
		restart()
		w.awaitMembership()
	}
	return w.changeHostPort(h, r, h.formerPort)
}

// changeAllAddresses moves all available hosts to a new port by the procedure in the manual. Every host except the
// first restarts with the first host's new address as a hint. Later restarts have no hint.
func changeAllAddresses(w *testCluster, r *rand.Rand, duration time.Duration) (string, func()) {
	movers := w.availableHosts()
	if len(movers) == 0 {
		return "", nil
	}
	_, restart := crashAll(w, r, duration)
	port := w.newPort()
	for _, h := range movers {
		h.setPort(port)
	}
	for _, h := range movers[1:] {
		h.Hints = []string{movers[0].address()}
	}
	return fmt.Sprintf("%s crash and move to port %d", formatHostNames(movers), port), restart
}

// restartWithAddressHints restarts each host that knows no working peer address, as an operator would have to. It
// gives each restarted host an address hint that points to the host with the newest Raft configuration.
func (w *testCluster) restartWithAddressHints(hosts []*hostNode) {
	if len(hosts) == 0 {
		return
	}
	known := map[*hostNode]sim.StoredConfiguration{}
	newest := hosts[0]
	for _, h := range hosts {
		if all := h.Inspector().Configurations(); len(all) > 0 {
			known[h] = all[len(all)-1]
		}
		if known[h].Index > known[newest].Index || (known[h].Index == known[newest].Index && h.IsServing()) {
			newest = h
		}
	}
	canReach := func(a, b *hostNode) bool { // reports whether host a knows host b's address, and host b accepts host a as a member
		s, _ := b.findServer(known[a].Servers)
		_, member := a.findServer(known[b].Servers)
		stoppedSearching := a.IsServing() && !b.IsServing() // a has found a leader without b, and no longer dials its hints
		return member && (string(s.Address) == b.address() || (slices.Contains(a.hinted, b.address()) && !stoppedSearching))
	}
	// A host that was offline while another node joined may not know the current leader, and then rejects the
	// leader's connections. The other followers already have a leader, so they do not search for peers. The host
	// therefore has to contact the cluster itself.
	missedJoin := func(h *hostNode) bool {
		return slices.ContainsFunc(hosts, func(o *hostNode) bool { _, in := o.findServer(known[h].Servers); return !in })
	}
	found := []*hostNode{newest}
	for i := 0; i < len(found); i++ {
		for _, h := range hosts {
			if !slices.Contains(found, h) && (canReach(h, found[i]) || (canReach(found[i], h) && !missedJoin(h))) {
				found = append(found, h)
			}
		}
	}
	for _, h := range hosts {
		if !slices.Contains(found, h) {
			w.rec.annotate("%s knows no live address, and is given that of %s", h.Name, newest.Name)
			w.onProcessEnded(h)
			h.Crash()
			h.Hints = []string{newest.address()}
			w.restart(h)
		}
	}
}
