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
	if !w.isIdle(h) {
		return "", nil
	}
	clean := h.heldUntil <= w.rec.now()
	for _, x := range w.linksFrom(h) {
		clean = clean && w.cuts[x] == 0
	}
	w.processEnded(h)
	h.Crash()
	if clean {
		w.beginSilence(h)
	}
	return h.Name + " crashes", func() { w.restart(h) }
}

func crashAll(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	w.clock() // remember the time, because no process will know it for a while
	down := w.idle()
	for _, h := range down {
		w.processEnded(h)
		h.Crash()
	}
	return "all crash", func() {
		for _, h := range down {
			w.restart(h)
		}
	}
}

// restart starts the host's next process from its disk, unless one runs. A removed host starts
// only while raft may need its vote. Hints are for one start.
func (w *testCluster) restart(h *hostNode) {
	if h.Running() || w.hasLeft(h) {
		return
	}
	w.processEnded(h)
	w.addEnding(h, "it started again")
	h.Crash() // discards writes that are still pending if the process ended by itself
	h.Start()
	h.hinted, h.Hints = h.Hints, nil
	w.processStarted(h)
	w.rec.note("%s starts", h.Name)
}

func (w *testCluster) addEnding(h *hostNode, why string) {
	w.mu.Lock()
	w.endings = append(w.endings, Ending{h.Name, h.process, w.rec.now(), why})
	w.mu.Unlock()
}

// stop stops a host gracefully, which ends its incarnation.
func (w *testCluster) stop(h *hostNode) (string, func()) {
	if !w.isIdle(h) {
		return "", nil
	}
	w.addEnding(h, "it was stopped")
	w.mu.Lock()
	h.busy = true
	w.mu.Unlock()
	stopped := make(chan struct{})
	w.background.Go(func() {
		h.Stop()
		w.processEnded(h)
		close(stopped)
	})
	return h.Name + " is stopped", func() {
		<-stopped
		w.mu.Lock()
		h.busy = false
		w.mu.Unlock()
		w.restart(h)
	}
}

// transferLeadership asks a node to transfer leadership to another one, often to the one that
// moved or joined last.
func transferLeadership(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	on, to := w.randomIdle(r), w.randomIdle(r)
	if on == nil {
		return "", nil
	}
	if w.isIdle(w.changed) && r.IntN(3) > 0 {
		to = w.changed
	}
	node := on.node
	w.background.Go(func() {
		err := node.Lead(context.Background(), to.ID)
		w.rec.note("%s was to have %s lead: %v", on.Name, to.Name, err)
	})
	return on.Name + " is to have " + to.Name + " lead", nil
}

// transferAndCut cuts off the old leader while it transfers leadership.
func transferAndCut(w *testCluster, r *rand.Rand, long time.Duration) (string, func()) {
	old := w.leader()
	did, _ := transferLeadership(w, r, long)
	if did == "" || old == nil {
		return did, nil
	}
	pause(time.Duration(r.IntN(20)) * time.Millisecond)
	also, end := w.isolate(old)
	return did + ", and " + also, end
}

// leadInTurn makes two hosts take the leadership from each other again and again. It is a planted error.
func leadInTurn(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	hosts := w.all()
	return "two nodes lead in turn", w.repeat(3*time.Second, func() {
		slices.Reverse(hosts)
		_ = hosts[0].Lead(context.Background(), hosts[0].ID) // the count of terms shows a failure
	})
}

// joinNode adds a node as a voter or non-voter.
func joinNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	return w.join(w.randomIdle(r), []member.Role{member.NonVoter, member.Voter}[r.IntN(2)]), nil
}

func (w *testCluster) join(through *hostNode, role member.Role) (did string) {
	if through == nil || len(w.idle()) >= 7 || len(w.c.Nodes) >= maxHosts {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	n, err := w.c.Admit(ctx, through.Node, role)
	if err != nil {
		return through.Name + " was to let in " + n.Name + ": " + err.Error()
	}
	w.changed = w.addNode(n)
	return through.Name + " lets in " + n.Name
}

// demoteVoter makes a voter that does not lead a non-voter for a while.
func demoteVoter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h, on := w.randomIdle(r), w.randomIdle(r)
	if h == nil || h == w.leader() {
		return "", nil
	}
	w.proposeLater(on, fsm.SetRole{Node: h.ID, Role: member.NonVoter}, nil)
	return h.Name + " is to be a non-voter", func() {
		if on := w.randomIdle(r); on != nil {
			w.proposeLater(on, fsm.SetRole{Node: h.ID, Role: member.Voter}, nil)
		}
	}
}

// removeNode removes any host for good, whether it leads, follows or is down.
func removeNode(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	all := w.all()
	return w.remove(all[r.IntN(len(all))], w.randomIdle(r)), nil
}

// remove proposes the removal of a host through another, if three voters are left.
func (w *testCluster) remove(h, on *hostNode) (did string) {
	left := slices.DeleteFunc(w.voters(), func(o *hostNode) bool { return o == h })
	if on == nil || h.removed || len(left) < 3 {
		return ""
	}
	w.mu.Lock()
	h.removed = true
	w.mu.Unlock()
	w.addEnding(h, "it was removed")
	w.proposeLater(on, fsm.RemoveMember{Node: h.ID}, nil)
	return h.Name + " is to be removed"
}

// replaceVoter adds a voter, and then removes one of the others.
func replaceVoter(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	old := w.voters()
	did := w.join(w.randomIdle(r), member.Voter)
	if did == "" || len(old) == 0 {
		return did, nil
	}
	w.settle()
	if also := w.remove(old[r.IntN(len(old))], w.randomIdle(r)); also != "" {
		did += ", and " + also
	}
	return did, nil
}

// takeSnapshots makes the hosts take a snapshot and delete their logs behind it, so that a host
// that lags needs the snapshot of another.
func takeSnapshots(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	hosts := w.idle()
	for _, h := range hosts {
		r := h.Inspector().Raft
		w.watchers.Go(func() { _ = r.Snapshot().Error() }) // raft logs the reason
	}
	return "a snapshot is taken by " + namesOf(hosts), nil
}

// snapshotOften makes each host take several snapshots a second, so that they meet those of the leader.
func snapshotOften(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	var stops []func()
	for _, h := range w.all() {
		stops = append(stops, w.repeat(millis(50+r.IntN(250)), func() {
			w.mu.Lock()
			inspector := h.inspector
			w.mu.Unlock()
			_ = inspector.Raft.Snapshot().Error() // raft logs the reason
		}))
	}
	return "all take snapshots again and again", func() {
		for _, stop := range stops {
			stop()
		}
	}
}
