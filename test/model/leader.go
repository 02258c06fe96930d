package model

// monotonicTime returns the node's monotonic clock, which stops while the machine sleeps.
func (w *transition) monotonicTime(n uint8) uint8 { return w.Real - w.Nodes[n].Slept }

// isRunning reports whether the node's process can act now.
func (w *transition) isRunning(n uint8) bool {
	node := &w.Nodes[n]
	return node.Alive && !node.Suspended && !node.Asleep
}

// hasActiveLeader reports whether the leader is running and has reached at least the given phase.
func (w *transition) hasActiveLeader(phase LeaderPhase) bool {
	return w.Leader.Phase >= phase && w.isRunning(w.Leader.Node)
}

// electLeader makes node n the leader of a new term. The second argument is the number of the previous leader's
// pending entries that survive.
func (w *transition) electLeader(n, survive uint8) {
	last := w.Leader
	for _, e := range last.Pending[:survive] {
		w.log("an entry of term %d survives", w.Term)
		w.commit(e, w.Term)
	}
	if survive < last.PendingN && w.MovesLeft[lateAppend] > 0 && w.Nodes[last.Node].Alive {
		w.StaleEntry, w.StaleEntryNode = last.Pending[survive], last.Node
	}
	w.Term++
	w.RaftStalled = false
	w.Leader = Leadership{Node: n, Phase: elected}
	if !w.isEnabled(AnchorAfterBarrier) {
		w.Leader.Clock = w.initialLeaderClock()
	}
	if !w.isEnabled(MarkAfterBarrier) {
		w.Leader.ClockUpdatedAt = w.monotonicTime(n)
	}
	w.replicate()
}

// initialLeaderClock returns the cluster time at which a new leader starts its clock, based on the entries that it
// has applied.
func (w *transition) initialLeaderClock() uint8 {
	at := w.Nodes[w.Leader.Node].Replica.Now
	if !w.isEnabled(TimeStandsStill) {
		at += w.Real - w.Stamped
	}
	return at
}

// completeBarrier lets the new leader apply all committed entries, start its clock and propose
// LeaderStart.
func (w *transition) completeBarrier() {
	r := &w.Leader
	w.applyAll(r.Node)
	if w.isEnabled(AnchorAfterBarrier) {
		r.Clock = w.initialLeaderClock()
	}
	if w.isEnabled(MarkAfterBarrier) {
		r.ClockUpdatedAt = w.monotonicTime(r.Node)
	}
	w.log("its clock starts at %d", r.Clock)
	r.Phase = starting
	if !w.isEnabled(LeaderStartFirst) {
		r.StartMissing = true
		w.log("LeaderStart is still to come")
		w.startAcceptingCommands(w.RenewTime)
		return
	}
	w.submitToRaft(Entry{N: 1, Cmds: [maxEntry]Cmd{{Kind: leaderStart}}})
}

func (w *transition) startAcceptingCommands(renewTime uint8) {
	w.Leader.Phase = open
	w.recordLeaderReady(renewTime)
	w.log("%n is open", w.Leader.Node)
}

// advanceLeaderClock updates the leader's clock.
func (w *transition) advanceLeaderClock() {
	r := &w.Leader
	mono := w.monotonicTime(r.Node)
	elapsed := mono - r.ClockUpdatedAt
	r.ClockUpdatedAt = mono
	stalled := r.PendingN > 0 && mono-r.Pending[0].At > 1
	switch {
	case !w.isEnabled(LeaderClock):
		r.Clock = w.Real + w.Nodes[r.Node].Wall
		return
	case stalled && w.isEnabled(StallAddsNothing):
		return
	case w.isEnabled(TurnCapped):
		elapsed = min(elapsed, 1)
	}
	r.Clock += elapsed
}

// submitToRaft timestamps an entry and submits it to Raft. The entry commits immediately unless Raft is stalled or
// slow.
func (w *transition) submitToRaft(e Entry) {
	r := &w.Leader
	w.advanceLeaderClock()
	e.Term, e.Now, e.At = w.Term, r.Clock, w.monotonicTime(r.Node)
	e.RenewTime, e.ClockDrift = w.RenewTime, w.ClockDrift
	r.Pending[r.PendingN] = e
	r.PendingN++
	if !w.RaftStalled && !w.cfg.DelayCommits {
		w.commitOldest()
	}
}

// commitOldest commits the oldest pending entry.
func (w *transition) commitOldest() {
	r := &w.Leader
	e := r.Pending[0]
	copy(r.Pending[:], r.Pending[1:])
	r.PendingN--
	r.Pending[r.PendingN] = Entry{}
	w.commit(e, w.Term)
	if e.N > 0 && e.Cmds[0].Kind == leaderStart {
		if r.StartMissing {
			r.StartMissing = false
		} else {
			w.startAcceptingCommands(e.RenewTime)
			if w.monotonicTime(r.Node) != r.ClockUpdatedAt {
				w.RenewTime++ // the protocol allows a slow commit to use up one second of a lease's TTL
			}
		}
	}
	w.replicate()
}

// isTickDue reports whether the leader should propose a Tick. A Tick is due if a deadline has passed, no other Tick
// is pending, and no Renew is queued.
func (w *transition) isTickDue() bool {
	r := &w.Leader
	for _, e := range r.Pending[:r.PendingN] {
		if e.Tick && w.isEnabled(OneTick) {
			return false
		}
	}
	if w.isEnabled(TickWaitsForRenew) && w.queuedRenewalMask() != 0 {
		return false
	}
	return w.hasDueExpiry(&w.Nodes[r.Node].Replica, r.Clock)
}

// queuedRenewalMask returns a bitmask of the incarnations that have a Renew queued at the leader.
func (w *transition) queuedRenewalMask() (mask uint8) {
	r := &w.Leader
	for _, c := range r.Batch[:r.BatchN] {
		if c.Kind == renew && c.Num > w.Committed.Inc[c.Inc].Counter {
			mask |= 1 << c.Inc
		}
	}
	return mask
}

// isTimestampDue reports whether the leader should commit an empty entry just to advance cluster time.
func (w *transition) isTimestampDue() bool {
	sees := &w.Nodes[w.Leader.Node].Replica
	return w.isEnabled(IdleStamps) && w.Leader.PendingN == 0 && w.Leader.Clock > sees.Now && w.needsTimestamp(sees)
}

// hasWork reports whether the leader has a reason to propose an entry.
func (w *transition) hasWork() bool {
	return w.Leader.BatchN > 0 || w.isTickDue() || w.isTimestampDue()
}

// proposeBatch proposes an entry with the waiting commands, Renews first, and a Tick if one is
// due.
func (w *transition) proposeBatch(tickOnly bool) {
	r := &w.Leader
	var e Entry
	for !tickOnly && e.N < maxEntry && r.BatchN > 0 {
		at := uint8(0)
		for i, c := range r.Batch[:r.BatchN] {
			if c.Kind == renew {
				at = uint8(i)
				break
			}
		}
		e.Cmds[e.N] = r.Batch[at]
		if w.trace != nil {
			w.log(w.describeCommand(r.Batch[at]))
		}
		e.N++
		copy(r.Batch[at:], r.Batch[at+1:])
		r.BatchN--
		r.Batch[r.BatchN] = Cmd{}
	}
	e.QueuedRenewals = w.queuedRenewalMask()
	e.Tick = tickOnly || w.isTickDue()
	if e.Tick {
		w.log("with a Tick")
	}
	w.submitToRaft(e)
}

// receiveCommand adds a command to the leader's batch. It returns false if no leader accepts it.
func (w *transition) receiveCommand(c Cmd) bool {
	r := &w.Leader
	if !w.hasActiveLeader(open) || r.BatchN == maxBatch {
		return false
	}
	r.Batch[r.BatchN] = c
	r.BatchN++
	return true
}

// advanceRealTime advances real time by one unit.
func (w *transition) advanceRealTime() {
	r := &w.Leader
	leaderActive := w.hasActiveLeader(open)
	works := leaderActive && r.PendingN == 0
	justProposed := leaderActive && r.PendingN > 0 && w.monotonicTime(r.Node) == r.Pending[0].At
	w.Real++
	for n := range w.cfg.Nodes {
		if w.Nodes[n].Asleep {
			w.Nodes[n].Slept++
		}
	}
	if leaderActive && w.isEnabled(IdleTurns) {
		w.advanceLeaderClock()
	}
	if works {
		w.WorkedTime++
	}
	if works || justProposed {
		w.RenewTime++ // leases keep running during the first second for which an entry is waiting to commit
	}
}
