package linear

import (
	"math/rand/v2"
	"slices"
	"time"
)

// fault is a failure that a plan can inject. Its inject function returns a description and a function that ends the
// fault. The description is empty if the fault is currently impossible, and the end function may be nil.
type fault struct {
	weight int // selection weight in newSteps; zero if newSteps never selects the fault
	inject func(w *testCluster, r *rand.Rand, duration time.Duration) (desc string, end func())
}

// faults holds all faults by name.
var faults = map[string]fault{
	"halves": {4, splitInTwo},
	"isolate": {4, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		return w.isolate(w.randomAvailableHost(r))
	}},
	"isolate leader": {4, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.isolate(w.leader()) }},
	"mute":           {2, cutOutgoingLinks},
	"deaf":           {2, cutIncomingLinks},
	"one way":        {2, cutOneWay},
	"flap":           {3, flapLinks},
	"crash": {4, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		return w.crash(w.randomAvailableHost(r))
	}},
	"crash leader": {3, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.crash(w.leader()) }},
	"crash all":    {1, crashAll},
	"slow":         {3, slowDownLinks},
	"hang leader":  {3, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.hangDisk(w.leader()) }},
	"hang": {2, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		return w.hangDisk(w.randomAvailableHost(r))
	}},
	"hang all":    {1, hangAllDisks},
	"freeze":      {3, freezeNode},
	"wall clocks": {2, skewClocks},
	"stop": {2, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		return w.stop(w.randomAvailableHost(r))
	}},
	"hand over":          {3, transferLeadership},
	"join":               {2, joinNode},
	"demote, promote":    {2, demoteVoter},
	"remove":             {2, removeNode},
	"replace a leader":   {2, isolateDuringTransfer},
	"replace":            {2, replaceVoter},
	"snapshot":           {4, takeSnapshots},
	"late connection":    {3, delayConnection},
	"frozen sender":      {2, freezeSender},
	"slow disk":          {3, slowDownDisk},
	"move":               {2, changeNodeAddress},
	"move back":          {1, restorePreviousAddress},
	"move all":           {1, changeAllAddresses},
	"uneven disks":       {3, addDiskJitter},
	"uneven links":       {2, addLinkJitter},
	"firewall":           {3, blockInbound},
	"DNS down":           {1, stopDNS},
	"DNS late":           {1, delayDNS},
	"DNS wrong":          {1, misdirectDNS},
	"frequent snapshots": {3, snapshotOften},
	"power cut":          {2, cutPower},
	"isolate candidate":  {0, isolateCandidate},
	"isolate loser":      {0, isolateElectionLoser},
	"lose a minority":    {0, failMinorityOfVoters},
	"demote":             {0, demoteNode},
	"promote":            {0, promoteNode},
	"lead in turn":       {0, alternateLeaders},
	"two sites":          {0, raiseFollowerLatency},
	"new speeds":         {0, randomizeSpeeds},
	"archive deleted":    {0, offlineArchiveFault("is deleted", (*archiveWorkload).delete)},
	"archive torn":       {0, offlineArchiveFault("is damaged", (*archiveWorkload).damage)},
	"archive put back":   {0, offlineArchiveFault("is replaced by an older copy", (*archiveWorkload).restoreBackup)},
	"archive damaged":    {0, damageArchive},
	"archives deleted":   {0, deleteAllArchives},
	"archives fail":      {0, failArchiveWrites},
	"archives slow":      {0, slowDownArchiveWrites},
	"absence":            {0, takeVoterOffline},
	"return":             {0, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.bringVoterOnline(), nil }},
}

// availableHosts returns the hosts that a fault can target. They are running and are not absent, stopping or being
// removed.
func (w *testCluster) availableHosts() []*hostNode {
	return slices.DeleteFunc(w.allHosts(), func(h *hostNode) bool { return !w.isAvailable(h) })
}

// randomAvailableHost returns a random host that a fault can target, or nil if there is none.
func (w *testCluster) randomAvailableHost(r *rand.Rand) *hostNode {
	free := w.availableHosts()
	if len(free) == 0 {
		return nil
	}
	return free[r.IntN(len(free))]
}

func (w *testCluster) isAvailable(h *hostNode) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return h != nil && h != w.absentVoter && h.Running() && !h.stopping && !h.removed && h.node != nil
}

// oneWayLink is the link from one host to another.
type oneWayLink struct{ from, to string }

// cutLinks stalls the links and returns a function that heals them. A link remains cut while another fault also cuts
// it.
func (w *testCluster) cutLinks(links []oneWayLink) (heal func()) {
	for _, x := range links {
		w.cuts[x]++
		w.c.Net.Cut(x.from, x.to)
	}
	return func() {
		for _, x := range links {
			w.cuts[x]--
			if w.cuts[x] == 0 {
				w.c.Net.Heal(x.from, x.to)
			}
		}
	}
}

func (w *testCluster) linksFrom(h *hostNode) (out []oneWayLink) {
	for _, o := range hostNames() {
		if o != h.Name {
			out = append(out, oneWayLink{h.Name, o})
		}
	}
	return out
}

func (w *testCluster) linksTo(h *hostNode) (in []oneWayLink) {
	for _, x := range w.linksFrom(h) {
		in = append(in, oneWayLink{x.to, x.from})
	}
	return in
}

// isIsolated reports whether all of the host's outgoing links are cut.
func (w *testCluster) isIsolated(h *hostNode) bool {
	return !slices.ContainsFunc(w.linksFrom(h), func(x oneWayLink) bool { return w.cuts[x] == 0 })
}

// recordOutage records that the host can send nothing from now on. It returns a function that records the end of the
// outage.
func (w *testCluster) recordOutage(h *hostNode) (end func()) {
	w.mu.Lock()
	i := len(w.outages)
	w.outages = append(w.outages, Outage{Node: h.Name, Process: h.process, From: w.rec.now(), To: never})
	w.mu.Unlock()
	clock := w.latestClusterTime()
	w.mu.Lock()
	w.outages[i].ClusterTime = clock
	w.mu.Unlock()
	return func() {
		w.mu.Lock()
		w.outages[i].To = w.rec.now()
		w.mu.Unlock()
	}
}

func (w *testCluster) isolate(h *hostNode) (string, func()) {
	if h == nil {
		return "", nil
	}
	heal := w.cutLinks(append(w.linksFrom(h), w.linksTo(h)...))
	endOutage := w.recordOutage(h)
	return h.Name + " is cut off from all others", func() { endOutage(); heal() }
}

func cutOutgoingLinks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomAvailableHost(r)
	if h == nil {
		return "", nil
	}
	heal := w.cutLinks(w.linksFrom(h))
	endOutage := w.recordOutage(h)
	return h.Name + " can only receive", func() { endOutage(); heal() }
}

func cutIncomingLinks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomAvailableHost(r)
	if h == nil {
		return "", nil
	}
	return h.Name + " can only send", w.cutLinks(w.linksTo(h))
}

func cutOneWay(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.allHosts()
	i, j := r.IntN(len(all)), r.IntN(len(all)-1)
	if j >= i {
		j++
	}
	return all[i].Name + " does not reach " + all[j].Name, w.cutLinks([]oneWayLink{{all[i].Name, all[j].Name}})
}

func splitInTwo(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.allHosts()
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	some := 1 + r.IntN(len(all)-1)
	var links []oneWayLink
	desc := ""
	for _, a := range all[:some] {
		desc += a.Name + " "
		for _, b := range all[some:] {
			links = append(links, oneWayLink{a.Name, b.Name}, oneWayLink{b.Name, a.Name})
		}
	}
	return desc + "are cut off from the others", w.cutLinks(links)
}

// flapLinks repeatedly isolates and reconnects a node.
func flapLinks(w *testCluster, r *rand.Rand, duration time.Duration) (string, func()) {
	h := w.leader()
	if r.IntN(2) == 0 {
		h = w.randomAvailableHost(r)
	}
	if h == nil {
		return "", nil
	}
	var end func()
	for left := duration; left > 0; {
		heal := w.cutLinks(append(w.linksFrom(h), w.linksTo(h)...))
		away := time.Duration(100+r.IntN(900)) * time.Millisecond
		back := time.Duration(100+r.IntN(1200)) * time.Millisecond
		pause(away)
		heal()
		pause(back)
		left -= away + back
	}
	return h.Name + " was cut off and came back, again and again", end
}

func slowDownLinks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.allHosts()
	latency := time.Duration(5+r.IntN(120)) * time.Millisecond
	set := func(d time.Duration) {
		for _, a := range all {
			for _, b := range all {
				w.setLatency(oneWayLink{a.Name, b.Name}, d)
			}
		}
	}
	if r.IntN(2) == 0 {
		all = []*hostNode{all[r.IntN(len(all))], all[r.IntN(len(all))]}
	}
	set(latency)
	return "links take " + latency.String(), func() { set(baseLatency) }
}

// hangDisk blocks a host's disk writes.
func (w *testCluster) hangDisk(h *hostNode) (string, func()) {
	if !w.isAvailable(h) {
		return "", nil
	}
	release := h.HangDisk()
	return "the disk of " + h.Name + " hangs", release
}

func freezeNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.leader()
	if r.IntN(3) == 0 {
		h = w.randomAvailableHost(r)
	}
	return w.freeze(h, r)
}

// freeze stalls a host's disk and network, which approximates suspending its process.
func (w *testCluster) freeze(h *hostNode, r *rand.Rand) (string, func()) {
	if !w.isAvailable(h) {
		return "", nil
	}
	release := h.HangDisk()
	heal := w.cutLinks(append(w.linksFrom(h), w.linksTo(h)...))
	return h.Name + " is frozen", func() {
		if r.IntN(2) == 0 {
			release()
			heal()
			return
		}
		heal()
		release()
	}
}

// skewClocks offsets random wall clocks by hours or by up to a minute, and makes one clock drift.
func skewClocks(w *testCluster, r *rand.Rand, duration time.Duration) (string, func()) {
	all := w.allHosts()
	for _, h := range all {
		switch r.IntN(3) {
		case 0:
			h.Clock.Skew(time.Duration(r.IntN(20)-10) * time.Hour)
		case 1:
			h.Clock.Skew(time.Duration(r.IntN(120)-60) * time.Second)
		}
	}
	drifting := all[r.IntN(len(all))]
	w.background.Go(func() {
		skew := time.Duration(0)
		for range 1 + int(duration/(100*time.Millisecond)) {
			skew += 40 * time.Millisecond
			drifting.Clock.Skew(skew)
			pause(100 * time.Millisecond)
		}
	})
	return "wall clocks go wrong", func() {
		for _, h := range all {
			h.Clock.Skew(0)
		}
	}
}
