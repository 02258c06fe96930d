package model

// leaseClock returns the current time on the clock that a node uses to check its own lease.
func (w *transition) leaseClock(n uint8) uint8 {
	if w.isEnabled(BootClock) {
		return w.Real
	}
	return w.monotonicTime(n)
}

// trustsLease reports whether node n considers its lease valid. The node must be running, its replica must show the
// lease as live, and its last confirmed renewal must be recent enough.
func (w *transition) trustsLease(n uint8) bool {
	node := &w.Nodes[n]
	inc := &node.Replica.Inc[node.Incarnation]
	if !w.isRunning(n) || !node.Live || inc.Status != live {
		return false
	}
	lease := w.ttl(&node.Replica)
	if w.isEnabled(WorthApplied) {
		lease = min(lease, inc.Deadline-inc.Renewed)
	}
	if w.isEnabled(Margin) {
		lease -= margin
	}
	return w.leaseClock(n)-node.ConfirmedAt < lease
}

// replicate lets the leader and all followers that do not lag apply the committed entries.
func (w *transition) replicate() {
	for n := range w.cfg.Nodes {
		leads := w.Leader.Node == n && w.Leader.Phase >= starting
		if leads || (!w.cfg.DelayFollowers && w.isRunning(n) && !w.Nodes[n].Partitioned) {
			w.applyAll(n)
		}
	}
}

// applyAll lets a node apply all committed entries and react to them.
func (w *transition) applyAll(n uint8) {
	node := &w.Nodes[n]
	if node.Replica == w.Committed {
		return
	}
	node.Replica = w.Committed
	inc := &node.Replica.Inc[node.Incarnation]
	w.confirmAppliedCommands(n)
	switch {
	case node.Live && inc.Status != live:
		w.log("%n learns that %i has ended", n, node.Incarnation)
		w.abandonIncarnation(n)
	case !node.Live && inc.Status == live:
		w.markIncarnationLive(n)
	case !node.Live && node.Replica.NodeIncarnation[n] != node.Replaces:
		w.newIncarnation(n)
	}
	w.updateSeats(n)
}

// confirmAppliedCommands records which of the node's own commands have been applied. Each of them counts as a lease
// renewal as of the time when it was first sent.
func (w *transition) confirmAppliedCommands(n uint8) {
	node := &w.Nodes[n]
	inc := &node.Replica.Inc[node.Incarnation]
	confirmRenewal := func(at uint8) {
		if !w.isEnabled(FirstSending) {
			at = w.leaseClock(n)
		}
		node.ConfirmedAt = max(node.ConfirmedAt, at)
	}
	for i, at := range node.SentAt {
		if c := latestRenewalCounterInSlot(uint8(i), node.Counter); at != none && c != 0 && c <= inc.Counter {
			node.SentAt[i] = none
			confirmRenewal(at)
		}
	}
	for node.OutN > 0 && node.Out[0].Num <= inc.Stream {
		if c := node.Out[0]; c.Kind == post {
			w.Messages[c.Post].Status = settled
		}
		confirmRenewal(node.OutAt[0])
		node.dequeueCommand()
	}
}

// latestRenewalCounterInSlot returns the most recent renewal counter, up to and including last, that maps to the
// given slot of the ring buffer Node.SentAt.
func latestRenewalCounterInSlot(slot, last uint8) uint8 {
	for c := last; c > 0 && c+maxUnconfirmed > last; c-- {
		if c%maxUnconfirmed == slot {
			return c
		}
	}
	return 0
}

// dequeueCommand removes the first command from the stream.
func (node *Node) dequeueCommand() {
	copy(node.Out[:], node.Out[1:])
	copy(node.OutAt[:], node.OutAt[1:])
	node.OutN--
	node.Out[node.OutN], node.OutAt[node.OutN] = Cmd{}, 0
}

// abandonIncarnation ends the node's stream and starts a new incarnation. Unapplied posts are reported as
// unsent.
func (w *transition) abandonIncarnation(n uint8) {
	node := &w.Nodes[n]
	for node.OutN > 0 {
		if c := node.Out[0]; c.Kind == post {
			w.Messages[c.Post].Status = unsent
			w.log("line %d is shown as unsent", c.Post)
		}
		node.dequeueCommand()
	}
	for i := range w.Seats {
		if s := &w.Seats[i]; s.Who != 0 && s.Node == n {
			s.Attached, s.ClaimPending, s.Sess = false, false, 0
		}
	}
	w.newIncarnation(n)
}

// newIncarnation assigns a new incarnation to the node.
func (w *transition) newIncarnation(n uint8) {
	node := &w.Nodes[n]
	node.Live, node.Incarnation, node.Counter, node.LastSequence = false, 0, 0, 0
	node.SentAt = emptySendTimes()
	if w.Incs == maxIncs {
		return // the model's limit on incarnations has been reached
	}
	w.Incs++
	w.NodeOfInc[w.Incs] = n
	node.Incarnation, node.Replaces, node.RegisterStartedAt = w.Incs, node.Replica.NodeIncarnation[n], w.leaseClock(n)
}

// markIncarnationLive records that the incarnation is live and attaches all clients again.
func (w *transition) markIncarnationLive(n uint8) {
	node := &w.Nodes[n]
	node.Live, node.ConfirmedAt = true, node.RegisterStartedAt
	w.log("%n learns that %i is live", n, node.Incarnation)
	for i := range w.Seats {
		if s := &w.Seats[i]; s.Who != 0 && s.Node == n && s.WantedNick != 0 {
			w.openSession(uint8(i))
		}
	}
}

// enqueueCommand appends a command to the node's stream. It returns false if the stream is full.
func (w *transition) enqueueCommand(n uint8, c Cmd) bool {
	node := &w.Nodes[n]
	if node.OutN == maxOut || node.LastSequence == 7 {
		return false
	}
	node.LastSequence++
	c.Inc, c.Num = node.Incarnation, node.LastSequence
	node.Out[node.OutN], node.OutAt[node.OutN] = c, none
	node.OutN++
	return true
}

// sendRenew sends a new renewal.
func (w *transition) sendRenew(n uint8) {
	node := &w.Nodes[n]
	node.Counter++
	node.SentAt[node.Counter%maxUnconfirmed] = w.leaseClock(n)
	w.send(n, Cmd{Kind: renew, Inc: node.Incarnation, Num: node.Counter, At: w.Real})
}

// sendQueuedCommand sends an unapplied command of the stream, for the first time or again.
func (w *transition) sendQueuedCommand(n, i uint8) {
	node := &w.Nodes[n]
	if node.OutAt[i] == none {
		node.OutAt[i], node.Out[i].At = w.leaseClock(n), w.Real
	}
	w.send(n, node.Out[i])
}

// send sends a message to the leader. Unless Config.DelayMessages is set, the message either arrives immediately or
// is lost.
func (w *transition) send(n uint8, c Cmd) {
	switch {
	case w.Nodes[n].Partitioned:
		w.log("the message is lost")
	case w.cfg.DelayMessages:
		w.Net[maxNet-1] = c // callers keep the last position empty
		w.sortInFlightMessages()
	case !w.receiveCommand(c):
		w.log("no leader accepts it")
	}
}

func (w *transition) sortInFlightMessages() {
	for i := maxNet - 1; i > 0 && messageLess(w.Net[i], w.Net[i-1]); i-- {
		w.Net[i], w.Net[i-1] = w.Net[i-1], w.Net[i]
	}
}

// messageLess defines a canonical order of messages, so that states that differ only in send order are equal. Empty
// slots sort last.
func messageLess(a, b Cmd) bool {
	if (a.Kind == nothing) != (b.Kind == nothing) {
		return b.Kind == nothing
	}
	if a.Inc != b.Inc {
		return a.Inc < b.Inc
	}
	if a.Kind != b.Kind {
		return a.Kind < b.Kind
	}
	return a.Num < b.Num
}

// removeMessage removes a message from the network.
func (w *transition) removeMessage(i uint8) {
	copy(w.Net[i:], w.Net[i+1:])
	w.Net[maxNet-1] = Cmd{}
}
