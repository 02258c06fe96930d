package model

// ApplyMove applies a move to s and returns the invariant that it violated, or "". If effects is not nil,
// descriptions of the move's effects are appended to it.
func (c *Config) ApplyMove(s *State, m Move, effects *[]string) string {
	w := &transition{State: s, cfg: c, trace: effects}
	if s.MovesLeft[m.Kind] != none {
		s.MovesLeft[m.Kind]--
	}
	switch {
	case m.Kind <= resumeRaft, m.Kind == elect, m.Kind == lateAppend, m.Kind == stallRaft, m.Kind == drift, m.Kind == changeSettings:
		w.applyLeaderMove(m)
	case m.Kind >= connect:
		w.applyClientMove(m)
	default:
		w.applyNodeMove(m)
	}
	w.checkGlobalInvariants()
	return w.violated
}

// applyLeaderMove applies a move that affects real time, Raft or the leader.
func (w *transition) applyLeaderMove(m Move) {
	r := &w.Leader
	switch m.Kind {
	case passTime:
		w.advanceRealTime()
	case barrier:
		w.completeBarrier()
	case lateLeaderStart:
		w.submitToRaft(Entry{N: 1, Cmds: [maxEntry]Cmd{{Kind: leaderStart}}})
	case propose:
		w.proposeBatch(false)
	case tickAlone:
		w.proposeBatch(true)
	case commit:
		w.commitOldest()
	case resumeRaft:
		w.RaftStalled = false
		for r.PendingN > 0 {
			w.commitOldest()
		}
	case elect:
		w.electLeader(m.A, m.B)
	case lateAppend:
		e := w.StaleEntry
		w.StaleEntry, w.StaleEntryNode = Entry{}, 0
		w.commit(e, w.Term)
		w.replicate()
	case stallRaft:
		w.RaftStalled = true
	case drift:
		r.Clock++
		w.ClockDrift++
		w.RenewTime++
	case changeSettings:
		w.receiveCommand(Cmd{Kind: set})
	}
}

// applyNodeMove applies a move that affects a node or the network.
func (w *transition) applyNodeMove(m Move) {
	node := &w.Nodes[min(m.A, maxNodes-1)]
	switch m.Kind {
	case apply:
		w.applyAll(m.A)
	case resume, wake:
		w.resumeNode(m.A)
	case restart:
		node.Alive = true
		node.Replica = w.Committed
		w.newIncarnation(m.A)
		w.log("as %i", node.Incarnation)
	case heal:
		node.Partitioned = false
		w.replicate()
	case sendRenew:
		w.sendRenew(m.A)
	case sendCommand:
		w.sendQueuedCommand(m.A, m.B)
	case sendRegister:
		w.send(m.A, Cmd{Kind: register, Inc: node.Incarnation, Token: node.Replaces, At: w.Real})
	case deliver:
		w.receiveCommand(w.Net[m.A])
		w.removeMessage(m.A)
	case duplicate:
		w.receiveCommand(w.Net[m.A])
	case lose:
		w.removeMessage(m.A)
	case suspend:
		node.Suspended = true
	case sleep:
		node.Asleep = true
	case crash:
		w.crash(m.A)
	case partition:
		node.Partitioned = true
	case jumpWallClock:
		node.Wall = w.cfg.TTL[0] + 1
	}
}

// resumeNode resumes the suspended process of node n. If that node is the leader, resumeNode also updates the
// leader's clock.
func (w *transition) resumeNode(n uint8) {
	node := &w.Nodes[n]
	node.Suspended, node.Asleep = false, false
	if r := &w.Leader; r.Node == n && r.Phase == open && w.monotonicTime(n) != r.ClockUpdatedAt {
		w.RenewTime++ // the protocol allows a stall to use up one second of a lease's TTL
		w.advanceLeaderClock()
	}
	w.replicate()
}

// crash kills a node's process and discards its in-memory state.
func (w *transition) crash(n uint8) {
	node := &w.Nodes[n]
	for _, c := range node.Out[:node.OutN] {
		if c.Kind == post {
			w.Messages[c.Post].Status = settled // the message's author will not send it again
		}
	}
	w.Nodes[n] = Node{Wall: node.Wall, Slept: node.Slept}
	for i := range w.Seats {
		if w.Seats[i].Who != 0 && w.Seats[i].Node == n {
			w.Seats[i] = Seat{}
		}
	}
	if w.Leader.Node == n {
		w.Leader = Leadership{Node: n, Pending: w.Leader.Pending, PendingN: w.Leader.PendingN}
	}
	if w.StaleEntry.Term != 0 && w.StaleEntryNode == n {
		w.StaleEntry, w.StaleEntryNode = Entry{}, 0
	}
}

// applyClientMove applies a client's action, or a node's decision to abandon its incarnation.
func (w *transition) applyClientMove(m Move) {
	switch m.Kind {
	case connect:
		w.connect(m.A, m.B, m.C)
	case hangUp:
		w.hangUp(m.A, false)
	case quit:
		w.hangUp(m.A, true)
	case changeNick:
		s := &w.Seats[m.A]
		s.ClaimPending = true
		w.enqueueCommand(s.Node, Cmd{Kind: claim, Sess: s.Sess, Name: m.B})
	case postMessage, retryPost:
		w.postMessage(m.A, m.B)
	case abandonIncarnation:
		w.abandonIncarnation(m.A)
	}
}
