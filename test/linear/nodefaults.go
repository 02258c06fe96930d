package linear

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/member"
)

func (w *testCluster) crash(h *hostNode) (string, func()) {
	if !w.isAvailable(h) {
		return "", nil
	}
	clean := h.stalledUntil <= w.rec.now()
	for _, x := range w.linksFrom(h) {
		clean = clean && w.cuts[x] == 0
	}
	w.onProcessEnded(h)
	h.Crash()
	if clean {
		w.recordOutage(h)
	}
	return h.Name + " crashes", func() { w.restart(h) }
}

func crashAll(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	w.latestClusterTime() // cache the cluster time while there are still processes to ask
	down := w.availableHosts()
	for _, h := range down {
		w.onProcessEnded(h)
		h.Crash()
	}
	return "all crash", func() {
		for _, h := range down {
			w.restart(h)
		}
	}
}

// restart starts a new process from the host's disk, unless the host is already running. A host that was removed from
// the cluster is restarted only if Raft may still need its vote. Address hints apply to this start only.
func (w *testCluster) restart(h *hostNode) {
	if h.Running() || w.isFullyRemoved(h) {
		return
	}
	w.onProcessEnded(h)
	w.recordTermination(h, "it started again")
	h.Crash() // discards writes that are still pending if the process ended by itself
	h.Start()
	h.hinted, h.Hints = h.Hints, nil
	w.onProcessStarted(h)
	w.rec.annotate("%s starts", h.Name)
}

func (w *testCluster) recordTermination(h *hostNode, reason string) {
	w.mu.Lock()
	w.terminations = append(w.terminations, Termination{h.Name, h.process, w.rec.now(), reason})
	w.mu.Unlock()
}

// stop stops a host gracefully, which ends its incarnation.
func (w *testCluster) stop(h *hostNode) (string, func()) {
	if !w.isAvailable(h) {
		return "", nil
	}
	w.recordTermination(h, "it was stopped")
	w.mu.Lock()
	h.stopping = true
	w.mu.Unlock()
	stopped := make(chan struct{})
	w.background.Go(func() {
		h.Stop()
		w.onProcessEnded(h)
		close(stopped)
	})
	return h.Name + " is stopped", func() {
		<-stopped
		w.mu.Lock()
		h.stopping = false
		w.mu.Unlock()
		w.restart(h)
	}
}

// transferLeadership requests a leadership transfer. The target is often the node that most recently joined or
// changed its address.
func transferLeadership(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	via, to := w.randomAvailableHost(r), w.randomAvailableHost(r)
	if via == nil {
		return "", nil
	}
	if w.isAvailable(w.lastChangedHost) && r.IntN(3) > 0 {
		to = w.lastChangedHost
	}
	node := via.node
	w.background.Go(func() {
		err := node.Lead(context.Background(), to.ID)
		w.rec.annotate("%s was to have %s lead: %v", via.Name, to.Name, err)
	})
	return via.Name + " is to have " + to.Name + " lead", nil
}

// isolateDuringTransfer cuts off the old leader while it transfers leadership.
func isolateDuringTransfer(w *testCluster, r *rand.Rand, duration time.Duration) (string, func()) {
	old := w.leader()
	desc, _ := transferLeadership(w, r, duration)
	if desc == "" || old == nil {
		return desc, nil
	}
	pause(time.Duration(r.IntN(20)) * time.Millisecond)
	also, end := w.isolate(old)
	return desc + ", and " + also, end
}

// alternateLeaders repeatedly transfers leadership between two hosts. This is a deliberate bug that checkElections
// must detect.
func alternateLeaders(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	hosts := w.allHosts()
	return "two nodes lead in turn", w.repeat(3*time.Second, func() {
		slices.Reverse(hosts)
		_ = hosts[0].Lead(context.Background(), hosts[0].ID) // The error is ignored, because the test counts terms and so notices failed transfers.
	})
}

// joinNode adds a node as a voter or non-voter.
func joinNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.join(w.randomAvailableHost(r), []member.Role{member.NonVoter, member.Voter}[r.IntN(2)]), nil
}

func (w *testCluster) join(through *hostNode, role member.Role) (desc string) {
	if through == nil || len(w.availableHosts()) >= 7 || len(w.c.Nodes) >= maxHosts {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	n, err := w.c.Admit(ctx, through.Node, role)
	if err != nil {
		return through.Name + " was to let in " + n.Name + ": " + err.Error()
	}
	w.lastChangedHost = w.addNode(n)
	return through.Name + " lets in " + n.Name
}

// demoteVoter demotes a follower to non-voter until the fault ends.
func demoteVoter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, via := w.randomAvailableHost(r), w.randomAvailableHost(r)
	if h == nil || h == w.leader() {
		return "", nil
	}
	w.proposeAsync(via, fsm.SetRole{Node: h.ID, Role: member.NonVoter}, nil)
	return h.Name + " is to be a non-voter", func() {
		if via := w.randomAvailableHost(r); via != nil {
			w.proposeAsync(via, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
		}
	}
}

// removeNode permanently removes a random host, which may be the leader, a follower or down.
func removeNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.allHosts()
	return w.remove(all[r.IntN(len(all))], w.randomAvailableHost(r)), nil
}

// remove proposes the removal of h, provided that at least three voters would remain.
func (w *testCluster) remove(h, via *hostNode) (desc string) {
	left := slices.DeleteFunc(w.voters(), func(o *hostNode) bool { return o == h })
	if via == nil || h.removed || len(left) < 3 {
		return ""
	}
	w.mu.Lock()
	h.removed = true
	w.mu.Unlock()
	w.recordTermination(h, "it was removed")
	w.proposeAsync(via, fsm.RemoveMember{Node: h.ID}, nil)
	return h.Name + " is to be removed"
}

// replaceVoter adds a voter, and then removes one of the others.
func replaceVoter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	old := w.voters()
	desc := w.join(w.randomAvailableHost(r), member.Voter)
	if desc == "" || len(old) == 0 {
		return desc, nil
	}
	w.awaitMembership()
	if also := w.remove(old[r.IntN(len(old))], w.randomAvailableHost(r)); also != "" {
		desc += ", and " + also
	}
	return desc, nil
}

// takeSnapshots makes the available hosts take a snapshot and compact their logs, so that a lagging host has to catch
// up from a snapshot.
func takeSnapshots(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	hosts := w.availableHosts()
	for _, h := range hosts {
		r := h.Inspector().Raft
		w.watchers.Go(func() { _ = r.Snapshot().Error() }) // The error is ignored, because Raft logs it.
	}
	return "a snapshot is taken by " + formatHostNames(hosts), nil
}

// snapshotOften makes each host take several snapshots a second, so that local snapshots race with snapshots sent by
// the leader.
func snapshotOften(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	var stops []func()
	for _, h := range w.allHosts() {
		stops = append(stops, w.repeat(millis(50+r.IntN(250)), func() {
			w.mu.Lock()
			inspector := h.inspector
			w.mu.Unlock()
			_ = inspector.Raft.Snapshot().Error() // The error is ignored, because Raft logs it.
		}))
	}
	return "all take snapshots again and again", func() {
		for _, stop := range stops {
			stop()
		}
	}
}
