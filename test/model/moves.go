package model

import "slices"

// MoveKind is a kind of move.
type MoveKind uint8

// Kinds of moves. The kinds declared before elect are unlimited by default. The remaining kinds, starting with elect,
// occur only as often as Config.MoveLimits allows.
const (
	passTime MoveKind = iota
	barrier
	lateLeaderStart
	propose
	tickAlone
	commit
	resumeRaft
	apply
	resume
	wake
	restart
	heal
	sendRenew
	sendCommand
	sendRegister
	deliver

	elect
	lateAppend
	stallRaft
	suspend
	sleep
	crash
	partition
	jumpWallClock
	drift
	duplicate
	lose
	connect
	hangUp
	quit
	changeNick
	postMessage
	retryPost
	changeSettings
	abandonIncarnation
	numMoves
)

func isUnlimitedByDefault(k MoveKind) bool { return k < elect }

// Move is one step of the model. Depending on the kind, the operands A, B and C identify a node, a client, a message
// and so on.
type Move struct {
	Kind MoveKind
	A, B uint8
	C    uint8
}

// possibleMoves collects the moves that are possible in a state.
type possibleMoves struct {
	transition
	list []Move
}

// AppendPossibleMoves appends all moves that are possible in s to list.
func (c *Config) AppendPossibleMoves(s *State, list []Move) []Move {
	x := possibleMoves{transition{State: s, cfg: c}, list}
	x.addLeaderMoves()
	for n := range c.Nodes {
		x.addClockMoves(n)
		x.addProcessMoves(n)
		x.addSendMoves(n)
		x.addConnectMoves(n)
	}
	x.addNetworkMoves()
	for i := range uint8(maxSeats) {
		x.addClientMoves(i)
	}
	return x.list
}

// add adds a move if it is possible and its limit is not reached.
func (x *possibleMoves) add(possible bool, m Move) {
	if possible && x.MovesLeft[m.Kind] > 0 {
		x.list = append(x.list, m)
	}
}

// addLeaderMoves adds the moves of raft and of the newest leader.
func (x *possibleMoves) addLeaderMoves() {
	r := &x.Leader
	works := x.hasActiveLeader(open)
	hasCapacity := r.PendingN < maxPending
	x.add(x.Real < x.cfg.Horizon && x.canAdvanceTime(), Move{Kind: passTime})
	x.add(r.Phase == elected && x.hasActiveLeader(elected) && !x.RaftStalled, Move{Kind: barrier})
	x.add(works && r.StartMissing && hasCapacity, Move{Kind: lateLeaderStart})
	x.add(works && hasCapacity && x.hasWork(), Move{Kind: propose})
	x.add(works && hasCapacity && !x.isEnabled(TickWaitsForRenew) && x.queuedRenewalMask() != 0 && x.isTickDue(), Move{Kind: tickAlone})
	x.add(x.hasActiveLeader(starting) && !x.RaftStalled && r.PendingN > 0, Move{Kind: commit})
	x.add(works && !x.RaftStalled, Move{Kind: stallRaft})
	x.add(x.RaftStalled && x.hasActiveLeader(starting), Move{Kind: resumeRaft})
	x.add(works, Move{Kind: drift})
	x.add(works && r.BatchN < maxBatch, Move{Kind: changeSettings})
	x.add(x.StaleEntry.Term != 0 && x.hasActiveLeader(elected) && x.StaleEntryNode == r.Node && !x.RaftStalled && (r.Phase == elected || !x.isEnabled(DrainBeforeLeading)), Move{Kind: lateAppend})
	for n := range x.cfg.Nodes {
		for k := uint8(0); k <= r.PendingN; k++ {
			x.add(x.isRunning(n) && !x.Nodes[n].Partitioned, Move{Kind: elect, A: n, B: k})
		}
	}
}

// canAdvanceTime reports whether real time may advance. Work takes no time in the model, so time cannot advance while
// a running leader has work due. If Raft is stalled, time may advance as soon as the leader has proposed one entry.
func (x *possibleMoves) canAdvanceTime() bool {
	switch {
	case !x.hasActiveLeader(starting):
		return true
	case x.Leader.PendingN > 0:
		return x.RaftStalled
	}
	return !x.hasWork()
}

// addClockMoves adds the moves that affect a node's clocks: a wall clock jump, sleeping and waking, and suspending
// and resuming.
func (x *possibleMoves) addClockMoves(n uint8) {
	node := &x.Nodes[n]
	x.add(node.Wall == 0, Move{Kind: jumpWallClock, A: n})
	x.add(x.isRunning(n), Move{Kind: sleep, A: n})
	x.add(node.Asleep, Move{Kind: wake, A: n})
	x.add(x.isRunning(n), Move{Kind: suspend, A: n})
	x.add(node.Suspended, Move{Kind: resume, A: n})
}

// addProcessMoves adds the moves that affect a node's process and connectivity, such as crashes and partitions.
func (x *possibleMoves) addProcessMoves(n uint8) {
	node := &x.Nodes[n]
	leads := x.Leader.Node == n && x.Leader.Phase >= starting
	x.add(node.Alive, Move{Kind: crash, A: n})
	x.add(!node.Alive && x.Incs < maxIncs, Move{Kind: restart, A: n})
	x.add(x.isRunning(n) && !node.Partitioned && !(x.Leader.Node == n && x.Leader.Phase != gone), Move{Kind: partition, A: n})
	x.add(node.Partitioned, Move{Kind: heal, A: n})
	x.add(x.cfg.DelayFollowers && x.isRunning(n) && !node.Partitioned && !leads && node.Replica != x.Committed, Move{Kind: apply, A: n})
	x.add(!x.isEnabled(UnsentAfterEnd) && node.Live && x.isRunning(n) && !x.trustsLease(n) && x.Incs < maxIncs, Move{Kind: abandonIncarnation, A: n})
}

// addSendMoves adds a move for each message that a node can send.
func (x *possibleMoves) addSendMoves(n uint8) {
	node := &x.Nodes[n]
	if !x.isRunning(n) || node.Partitioned || node.Incarnation == 0 || !x.canSend() {
		return
	}
	last := node.SentAt[node.Counter%maxUnconfirmed]
	x.add(node.Live && node.Counter < 100 && (node.Counter == 0 || last != x.leaseClock(n)), Move{Kind: sendRenew, A: n})
	x.add(!node.Live && !x.isInFlight(Cmd{Kind: register, Inc: node.Incarnation}), Move{Kind: sendRegister, A: n})
	for i := range node.OutN {
		x.add(node.Live && !x.isInFlight(node.Out[i]), Move{Kind: sendCommand, A: n, B: i})
	}
}

// canSend reports whether the model has capacity for a node to send another message. If Config.DelayMessages is
// false, the leader must also be ready to accept the message, because the message would otherwise be lost without
// changing the state.
func (x *possibleMoves) canSend() bool {
	if x.cfg.DelayMessages {
		return x.Net[maxNet-1].Kind == nothing
	}
	return x.hasActiveLeader(open) && x.Leader.BatchN < maxBatch
}

// isInFlight reports whether a copy of the command is on the network or at the leader.
func (x *possibleMoves) isInFlight(c Cmd) bool {
	same := func(o Cmd) bool { return o.Kind == c.Kind && o.Inc == c.Inc && o.Num == c.Num }
	for _, o := range x.Net {
		if same(o) {
			return true
		}
	}
	if slices.ContainsFunc(x.Leader.Batch[:x.Leader.BatchN], same) {
		return true
	}
	for _, e := range x.Leader.Pending[:x.Leader.PendingN] {
		if slices.ContainsFunc(e.Cmds[:e.N], same) {
			return true
		}
	}
	return false
}

// addNetworkMoves adds the moves that deliver, duplicate or lose a message in flight.
func (x *possibleMoves) addNetworkMoves() {
	for i := range uint8(maxNet) {
		if x.Net[i].Kind == nothing {
			return
		}
		leaderAccepts := x.hasActiveLeader(open) && x.Leader.BatchN < maxBatch && !x.Nodes[x.Leader.Node].Partitioned
		x.add(leaderAccepts, Move{Kind: deliver, A: i})
		x.add(leaderAccepts, Move{Kind: duplicate, A: i})
		x.add(true, Move{Kind: lose, A: i})
	}
}

// addConnectMoves adds the moves in which a client connects to node n.
func (x *possibleMoves) addConnectMoves(n uint8) {
	node := &x.Nodes[n]
	hasCapacity := x.SessionCount < maxSess && node.OutN < maxOut && node.LastSequence < 6 && x.trustsLease(n)
	free := false
	for _, s := range x.Seats {
		free = free || s.Who == 0
	}
	for who := alice; who <= bob; who++ {
		for k := uint8(1); k <= x.cfg.Names; k++ {
			x.add(hasCapacity && free, Move{Kind: connect, A: who, B: n, C: k})
		}
	}
}

// addClientMoves adds the possible actions of a connected client.
func (x *possibleMoves) addClientMoves(i uint8) {
	s := x.Seats[i]
	if s.Who == 0 || !x.isRunning(s.Node) {
		return
	}
	node := &x.Nodes[s.Node]
	hasCapacity := node.OutN < maxOut && node.LastSequence < 7
	x.add(hasCapacity, Move{Kind: hangUp, A: i})
	x.add(hasCapacity && s.Attached, Move{Kind: quit, A: i})
	canPost := hasCapacity && node.LastSequence < 6 && s.Attached && x.trustsLease(s.Node)
	for k := uint8(1); k <= x.cfg.Names; k++ {
		x.add(canPost && !s.ClaimPending && k != s.HeldNick, Move{Kind: changeNick, A: i, B: k})
	}
	if s.ClaimPending && x.isEnabled(ClaimWaits) {
		return
	}
	for l := uint8(1); l <= maxPosts; l++ {
		if x.Messages[l].Status == unwritten {
			x.add(canPost, Move{Kind: postMessage, A: i, B: l})
			break
		}
	}
	for l := uint8(1); l <= maxPosts; l++ {
		x.add(canPost && x.Messages[l].Status == unsent && x.Messages[l].Who == s.Who, Move{Kind: retryPost, A: i, B: l})
	}
}
