package linear

import (
	"math/rand/v2"
	"slices"
	"time"
)

// fault is a fault that can be injected. begin returns a description, which is empty if the fault
// is not possible now, and a function that ends the fault, which may be nil.
type fault struct {
	weight int // among the steps that overlap; zero if only other parts of plans have the fault
	begin  func(w *testCluster, r *rand.Rand, long time.Duration) (did string, end func())
}

// faults holds all faults by name.
var faults = map[string]fault{
	"halves": {4, splitInTwo},
	"isolate": {4, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
		return w.isolate(w.randomIdle(r))
	}},
	"isolate leader":     {4, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.isolate(w.leader()) }},
	"mute":               {2, muteNode},
	"deaf":               {2, deafenNode},
	"one way":            {2, cutOneWay},
	"flap":               {3, cutRepeatedly},
	"crash":              {4, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) { return w.crash(w.randomIdle(r)) }},
	"crash leader":       {3, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.crash(w.leader()) }},
	"crash all":          {1, crashAll},
	"slow":               {3, slowLinks},
	"hang leader":        {3, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.hang(w.leader()) }},
	"hang":               {2, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) { return w.hang(w.randomIdle(r)) }},
	"freeze":             {3, freezeNode},
	"wall clocks":        {2, skewClocks},
	"stop":               {2, func(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) { return w.stop(w.randomIdle(r)) }},
	"hand over":          {3, transferLeadership},
	"join":               {2, joinNode},
	"demote, promote":    {2, demoteVoter},
	"remove":             {2, removeNode},
	"replace a leader":   {2, transferAndCut},
	"replace":            {2, replaceVoter},
	"snapshot":           {4, takeSnapshots},
	"late connection":    {3, delayConnection},
	"frozen sender":      {2, freezeSender},
	"slow disk":          {3, slowDisk},
	"move":               {2, moveNode},
	"move back":          {1, moveBack},
	"move all":           {1, moveAll},
	"uneven disks":       {3, unevenDisks},
	"uneven links":       {2, unevenLinks},
	"firewall":           {3, closeFirewall},
	"DNS down":           {1, stopDNS},
	"DNS late":           {1, delayDNS},
	"DNS wrong":          {1, misleadDNS},
	"frequent snapshots": {3, snapshotOften},
	"power cut":          {2, cutPower},
	"isolate candidate":  {0, isolateCandidate},
	"isolate loser":      {0, isolateLoser},
	"lose a minority":    {0, loseMinority},
	"demote":             {0, demoteNode},
	"promote":            {0, promoteNode},
	"lead in turn":       {0, leadInTurn},
	"two sites":          {0, moveOneAway},
	"new speeds":         {0, drawSpeeds},
	"archive deleted":    {0, whileDown("is deleted", (*archives).delete)},
	"archive torn":       {0, whileDown("is damaged", (*archives).damage)},
	"archive put back":   {0, whileDown("is replaced by an older copy", (*archives).putBack)},
	"archive damaged":    {0, damageArchive},
	"archives deleted":   {0, deleteAllArchives},
	"archives fail":      {0, failArchives},
	"archives slow":      {0, slowArchives},
	"absence":            {0, beginAbsence},
	"return":             {0, func(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) { return w.endAbsence(), nil }},
}

// idle returns the running hosts that no other fault stops.
func (w *testCluster) idle() []*hostNode {
	return slices.DeleteFunc(w.all(), func(h *hostNode) bool { return !w.isIdle(h) })
}

// randomIdle returns one of the idle hosts, or nil.
func (w *testCluster) randomIdle(r *rand.Rand) *hostNode {
	free := w.idle()
	if len(free) == 0 {
		return nil
	}
	return free[r.IntN(len(free))]
}

func (w *testCluster) isIdle(h *hostNode) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return h != nil && h != w.absent && h.Running() && !h.busy && !h.removed && h.node != nil
}

// oneWayLink is the link from one host to another.
type oneWayLink struct{ from, to string }

// cut stalls links and returns a function that heals those that no other fault cuts.
func (w *testCluster) cut(wires []oneWayLink) (heal func()) {
	for _, x := range wires {
		w.cuts[x]++
		w.c.Net.Cut(x.from, x.to)
	}
	return func() {
		for _, x := range wires {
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

// isCutOff reports whether the host reaches no other.
func (w *testCluster) isCutOff(h *hostNode) bool {
	return !slices.ContainsFunc(w.linksFrom(h), func(x oneWayLink) bool { return w.cuts[x] == 0 })
}

// beginSilence records that a host can send nothing from now on. It returns a function that
// records the end of that.
func (w *testCluster) beginSilence(h *hostNode) (over func()) {
	w.mu.Lock()
	i := len(w.silences)
	w.silences = append(w.silences, Silence{Node: h.Name, Process: h.process, From: w.rec.now(), To: never})
	w.mu.Unlock()
	clock := w.clock()
	w.mu.Lock()
	w.silences[i].Clock = clock
	w.mu.Unlock()
	return func() {
		w.mu.Lock()
		w.silences[i].To = w.rec.now()
		w.mu.Unlock()
	}
}

func (w *testCluster) isolate(h *hostNode) (string, func()) {
	if h == nil {
		return "", nil
	}
	heal := w.cut(append(w.linksFrom(h), w.linksTo(h)...))
	heard := w.beginSilence(h)
	return h.Name + " is cut off from all others", func() { heard(); heal() }
}

func muteNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomIdle(r)
	if h == nil {
		return "", nil
	}
	heal := w.cut(w.linksFrom(h))
	heard := w.beginSilence(h)
	return h.Name + " can only receive", func() { heard(); heal() }
}

func deafenNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.randomIdle(r)
	if h == nil {
		return "", nil
	}
	return h.Name + " can only send", w.cut(w.linksTo(h))
}

func cutOneWay(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.all()
	i, j := r.IntN(len(all)), r.IntN(len(all)-1)
	if j >= i {
		j++
	}
	return all[i].Name + " does not reach " + all[j].Name, w.cut([]oneWayLink{{all[i].Name, all[j].Name}})
}

func splitInTwo(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.all()
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	some := 1 + r.IntN(len(all)-1)
	var wires []oneWayLink
	did := ""
	for _, a := range all[:some] {
		did += a.Name + " "
		for _, b := range all[some:] {
			wires = append(wires, oneWayLink{a.Name, b.Name}, oneWayLink{b.Name, a.Name})
		}
	}
	return did + "are cut off from the others", w.cut(wires)
}

// cutRepeatedly cuts a node off and reconnects it, again and again.
func cutRepeatedly(w *testCluster, r *rand.Rand, long time.Duration) (string, func()) {
	h := w.leader()
	if r.IntN(2) == 0 {
		h = w.randomIdle(r)
	}
	if h == nil {
		return "", nil
	}
	var end func()
	for left := long; left > 0; {
		heal := w.cut(append(w.linksFrom(h), w.linksTo(h)...))
		away := time.Duration(100+r.IntN(900)) * time.Millisecond
		back := time.Duration(100+r.IntN(1200)) * time.Millisecond
		pause(away)
		heal()
		pause(back)
		left -= away + back
	}
	return h.Name + " was cut off and came back, again and again", end
}

func slowLinks(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.all()
	late := time.Duration(5+r.IntN(120)) * time.Millisecond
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
	set(late)
	return "links take " + late.String(), func() { set(delay) }
}

// hang stalls a host's disk. If that takes too long, the node's process ends.
func (w *testCluster) hang(h *hostNode) (string, func()) {
	if !w.isIdle(h) {
		return "", nil
	}
	release := h.HangDisk()
	return "the disk of " + h.Name + " hangs", release
}

func freezeNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.leader()
	if r.IntN(3) == 0 {
		h = w.randomIdle(r)
	}
	return w.freeze(h, r)
}

// freeze stalls a host's disk and network. That is close to suspending its process.
func (w *testCluster) freeze(h *hostNode, r *rand.Rand) (string, func()) {
	if !w.isIdle(h) {
		return "", nil
	}
	release := h.HangDisk()
	heal := w.cut(append(w.linksFrom(h), w.linksTo(h)...))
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

// skewClocks changes wall clocks by hours, by up to a minute, or by more and more.
func skewClocks(w *testCluster, r *rand.Rand, long time.Duration) (string, func()) {
	all := w.all()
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
		for range 1 + int(long/(100*time.Millisecond)) {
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
