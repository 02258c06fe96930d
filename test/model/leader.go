package model

// mono returns the node's monotonic clock, which stops while the machine sleeps.
func (w *move) mono(n uint8) uint8 { return w.Real - w.Nodes[n].Slept }

// running reports whether the node's process can act now.
func (w *move) running(n uint8) bool {
	node := &w.Nodes[n]
	return node.Alive && !node.Stopped && !node.Asleep
}

// leads reports whether there is a leader that has reached the phase and can act.
func (w *move) leads(phase Phase) bool {
	return w.Leader.Phase >= phase && w.running(w.Leader.Node)
}

// elect makes n the leader of a new term. The given number of the last leader's pending entries
// survive.
func (w *move) elect(n, survive uint8) {
	last := w.Leader
	for _, e := range last.Pending[:survive] {
		w.log("an entry of term %d survives", w.Term)
		w.commit(e, w.Term)
	}
	if survive < last.PendingN && w.Left[lateAppend] > 0 && w.Nodes[last.Node].Alive {
		w.Old, w.OldBy = last.Pending[survive], last.Node
	}
	w.Term++
	w.Stuck = false
	w.Leader = Leadership{Node: n, Phase: elected}
	if !w.on(AnchorAfterBarrier) {
		w.Leader.Clock = w.anchor()
	}
	if !w.on(MarkAfterBarrier) {
		w.Leader.Mark = w.mono(n)
	}
	w.replicate()
}

// anchor returns the start of the new leader's clock, according to the entries that it has
// applied.
func (w *move) anchor() uint8 {
	at := w.Nodes[w.Leader.Node].Sees.Now
	if !w.on(TimeStandsStill) {
		at += w.Real - w.Stamped
	}
	return at
}

// barrier lets the new leader apply all committed entries, start its clock and propose
// LeaderStart.
func (w *move) barrier() {
	r := &w.Leader
	w.applyAll(r.Node)
	if w.on(AnchorAfterBarrier) {
		r.Clock = w.anchor()
	}
	if w.on(MarkAfterBarrier) {
		r.Mark = w.mono(r.Node)
	}
	w.log("its clock starts at %d", r.Clock)
	r.Phase = starting
	if !w.on(LeaderStartFirst) {
		r.StartMissing = true
		w.log("LeaderStart is still to come")
		w.open(w.RenewTime)
		return
	}
	w.giveToRaft(Entry{N: 1, Cmds: [maxEntry]Cmd{{Verb: leaderStart}}})
}

func (w *move) open(chances uint8) {
	w.Leader.Phase = open
	w.leaderOpened(chances)
	w.log("%n is open", w.Leader.Node)
}

// turn updates the leader's clock.
func (w *move) turn() {
	r := &w.Leader
	mono := w.mono(r.Node)
	elapsed := mono - r.Mark
	r.Mark = mono
	stalled := r.PendingN > 0 && mono-r.Pending[0].At > 1
	switch {
	case !w.on(LeaderClock):
		r.Clock = w.Real + w.Nodes[r.Node].Wall
		return
	case stalled && w.on(StallAddsNothing):
		return
	case w.on(TurnCapped):
		elapsed = min(elapsed, 1)
	}
	r.Clock += elapsed
}

// giveToRaft stamps an entry and gives it to raft, which commits it at once if nothing prevents
// that.
func (w *move) giveToRaft(e Entry) {
	r := &w.Leader
	w.turn()
	e.Term, e.Now, e.At = w.Term, r.Clock, w.mono(r.Node)
	e.RenewTime, e.Gained = w.RenewTime, w.Gained
	r.Pending[r.PendingN] = e
	r.PendingN++
	if !w.Stuck && !w.cfg.Slow {
		w.commitOldest()
	}
}

// commitOldest commits the oldest pending entry.
func (w *move) commitOldest() {
	r := &w.Leader
	e := r.Pending[0]
	copy(r.Pending[:], r.Pending[1:])
	r.PendingN--
	r.Pending[r.PendingN] = Entry{}
	w.commit(e, w.Term)
	if e.N > 0 && e.Cmds[0].Verb == leaderStart {
		if r.StartMissing {
			r.StartMissing = false
		} else {
			w.open(e.RenewTime)
			if w.mono(r.Node) != r.Mark {
				w.RenewTime++ // the commit took time, and up to a second of that may be lost
			}
		}
	}
	w.replicate()
}

// tickDue reports whether the leader would propose a Tick: something has expired, no other Tick is
// pending, and no Renew waits.
func (w *move) tickDue() bool {
	r := &w.Leader
	for _, e := range r.Pending[:r.PendingN] {
		if e.Tick && w.on(OneTick) {
			return false
		}
	}
	if w.on(TickWaitsForRenew) && w.waiting() != 0 {
		return false
	}
	return w.due(&w.Nodes[r.Node].Sees, r.Clock)
}

// waiting returns the incarnations whose Renew waits at the leader, one bit each.
func (w *move) waiting() (mask uint8) {
	r := &w.Leader
	for _, c := range r.Batch[:r.BatchN] {
		if c.Verb == renew && c.Num > w.Committed.Inc[c.Inc].Counter {
			mask |= 1 << c.Inc
		}
	}
	return mask
}

// stampDue reports whether the leader would commit an entry only for its stamp.
func (w *move) stampDue() bool {
	sees := &w.Nodes[w.Leader.Node].Sees
	return w.on(IdleStamps) && w.Leader.PendingN == 0 && w.Leader.Clock > sees.Now && w.needsStamp(sees)
}

// hasWork reports whether the leader has a reason to propose an entry.
func (w *move) hasWork() bool {
	return w.Leader.BatchN > 0 || w.tickDue() || w.stampDue()
}

// proposeBatch proposes an entry with the waiting commands, Renews first, and a Tick if one is
// due.
func (w *move) proposeBatch(tickOnly bool) {
	r := &w.Leader
	var e Entry
	for !tickOnly && e.N < maxEntry && r.BatchN > 0 {
		at := uint8(0)
		for i, c := range r.Batch[:r.BatchN] {
			if c.Verb == renew {
				at = uint8(i)
				break
			}
		}
		e.Cmds[e.N] = r.Batch[at]
		if w.story != nil {
			w.log(w.command(r.Batch[at]))
		}
		e.N++
		copy(r.Batch[at:], r.Batch[at+1:])
		r.BatchN--
		r.Batch[r.BatchN] = Cmd{}
	}
	e.Waiting = w.waiting()
	e.Tick = tickOnly || w.tickDue()
	if e.Tick {
		w.log("with a Tick")
	}
	w.giveToRaft(e)
}

// receive adds a command to the leader's batch. It returns false if no leader accepts it.
func (w *move) receive(c Cmd) bool {
	r := &w.Leader
	if !w.leads(open) || r.BatchN == maxBatch {
		return false
	}
	r.Batch[r.BatchN] = c
	r.BatchN++
	return true
}

// letTimePass advances real time by one unit.
func (w *move) letTimePass() {
	r := &w.Leader
	turns := w.leads(open)
	works := turns && r.PendingN == 0
	young := turns && r.PendingN > 0 && w.mono(r.Node) == r.Pending[0].At
	w.Real++
	for n := range w.cfg.Nodes {
		if w.Nodes[n].Asleep {
			w.Nodes[n].Slept++
		}
	}
	if turns && w.on(IdleTurns) {
		w.turn()
	}
	if works {
		w.WorkedTime++
	}
	if works || young {
		w.RenewTime++ // an entry that was unapplied for up to a second may still use up that second
	}
}
