package model

// The invariants. Each value is the message that reports a violation.
const (
	invSingleOwner         = "One owner: a session of another user has the name"
	invNoEarlyExpiry       = "Never early: a lease ended before its ttl had passed in real time since its last accepted renewal was sent"
	invTimeToRenew         = "Never early: a stall or a change of leader used up a lease: its node did not have a TTL with a working leader to renew it"
	invTimelyRenewalCounts = "Never early: a lease ended although its renewal had reached the leader in time"
	invNoStaleReplacement  = "Never early: an ended process replaced a running one"
	invFullGracePeriod     = "Never early: another user got a name before the promised grace period of its owner was over"
	invNoLateExpiry        = "Never late: a lease lasted longer in cluster time than its last renewal allows"
	invExpiryProgress      = "Never late: a lease has not ended although leaders worked for longer than it may last"
	invOwnerCanReclaim     = "The owner returns at once: the owner was refused the name"
	invReclaimBeforeExpiry = "The owner returns at once: the name was freed although the owner returned in the same entry"
	invPostsFenced         = "Fenced: a line was posted by an ended session or with an old token"
	invNoStaleLease        = "Fenced: a node relies on a lease that has ended"
	invNoStaleOwnership    = "Fenced: a node considers a name its client's, but another user owns it"
	invTokensIncrease      = "Fenced: a grant has no larger token than all earlier grants"
	invMonotonicTime       = "Time is the log's: cluster time went back"
	invEndIsFinal          = "An end is final: an ended incarnation is live again"
	invAtMostOnce          = "Exactly once: a command was executed twice"
	invNoSkippedCommand    = "Exactly once: a command was skipped and will never be executed"
	invNoOrphanedSession   = "No ghosts: a session without a client has a name, and no Detach is on its way"
)

// recordLeaseGuarantee records the earliest and latest allowed expiry of a lease after the command c has renewed it.
func (w *transition) recordLeaseGuarantee(c Cmd) {
	t := &w.Committed
	ttl := w.ttl(t)
	v := &w.Guarantees[c.Inc]
	if t.Inc[c.Inc].Deadline > t.Now+ttl { // an earlier renewal set a later deadline
		v.LatestExpiry = max(v.LatestExpiry, t.Inc[c.Inc].Deadline+1)
	} else {
		v.LatestExpiry = t.Now + ttl + 1
	}
	v.Sent, v.TTL, v.ClockDrift = c.At, ttl, w.entry.ClockDrift
	v.WorkedTime, v.RenewWindowStart, v.RenewWindowLength, v.LeaderChanges = w.WorkedTime, w.entry.RenewTime, ttl, 0
}

// recordLeaderReady records that a new leader has started to accept commands. Renewals may have been lost with the
// previous leader, so each lease is guaranteed a full TTL from this point. A lease gets this extra guarantee only
// once between two renewals.
func (w *transition) recordLeaderReady(renewTime uint8) {
	for i := uint8(1); i <= w.Incs; i++ {
		v := &w.Guarantees[i]
		if v.LeaderChanges == 0 {
			v.RenewWindowStart = renewTime
		}
		v.LeaderChanges = min(v.LeaderChanges+1, 100)
	}
}

// markExecuted records the execution of a numbered command.
func (w *transition) markExecuted(c Cmd) {
	v := &w.Guarantees[c.Inc]
	if v.ExecutedMask&(1<<(c.Num&7)) != 0 {
		w.reportViolation(invAtMostOnce)
	}
	v.ExecutedMask |= 1 << (c.Num & 7)
	for n := uint8(1); n < c.Num; n++ {
		if v.ExecutedMask&(1<<(n&7)) == 0 {
			w.reportViolation(invNoSkippedCommand)
		}
	}
}

// checkExpiry checks that the lease of incarnation i is not expiring earlier than guaranteed.
func (w *transition) checkExpiry(i uint8) {
	v := w.Guarantees[i]
	if w.Real+w.ClockDrift-v.ClockDrift < v.Sent+v.TTL {
		w.reportViolation(invNoEarlyExpiry)
	}
	if w.RenewTime < v.RenewWindowStart+v.RenewWindowLength {
		w.reportViolation(invTimeToRenew)
	}
	waiting := w.entry.QueuedRenewals&(1<<i) != 0
	for _, c := range w.commandsAfterTick() {
		waiting = waiting || (c.Kind == renew && c.Inc == i && c.Num > w.Committed.Inc[i].Counter)
	}
	if waiting {
		w.reportViolation(invTimelyRenewalCounts)
	}
}

// commandsAfterTick returns the commands that follow the Tick in its entry.
func (w *transition) commandsAfterTick() []Cmd { return w.entry.Cmds[w.executed:w.entry.N] }

// checkGraceExpiry checks that the grace period of nickname k is not expiring earlier than guaranteed.
func (w *transition) checkGraceExpiry(k uint8) {
	if w.Committed.Now < w.LastOwners[k].Until {
		w.reportViolation(invFullGracePeriod)
	}
	for _, c := range w.commandsAfterTick() {
		ownerReturns := c.Kind == attach && c.Name == k && w.SessionOwner[c.Sess] == w.Committed.Name[k].Owner
		if inc := w.Committed.Inc[c.Inc]; ownerReturns && inc.Status == live && inc.Stream+1 == c.Num {
			w.reportViolation(invReclaimBeforeExpiry)
		}
	}
}

// checkCommittedState checks the replicated state after every entry.
func (w *transition) checkCommittedState() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		if t.Inc[i].Status == live && t.Now > w.Guarantees[i].LatestExpiry+w.ClockDrift-w.Guarantees[i].ClockDrift {
			w.reportViolation(invNoLateExpiry)
		}
	}
	for s := uint8(1); s <= w.SessionCount; s++ {
		if k := t.SessionNick[s]; k != 0 && t.Name[k].Owner != w.SessionOwner[s] {
			w.reportViolation(invSingleOwner)
		}
	}
}

// checkGlobalInvariants checks the invariants that involve both the nodes and the replicated state. It runs after
// every move.
func (w *transition) checkGlobalInvariants() {
	t := &w.Committed
	for n := range w.cfg.Nodes {
		if node := &w.Nodes[n]; w.trustsLease(n) && t.Inc[node.Incarnation].Status != live {
			w.reportViolation(invNoStaleLease)
		}
	}
	for _, seat := range w.Seats {
		if seat.Who == 0 || !seat.Attached || !w.trustsLease(seat.Node) {
			continue
		}
		if o := t.Name[seat.HeldNick].Owner; o != seat.Who && o != 0 && t.SessionNick[seat.Sess] == 0 {
			w.reportViolation(invNoStaleOwnership)
		}
	}
	for s := uint8(1); s <= w.SessionCount; s++ {
		if t.SessionNick[s] != 0 && w.isOrphanedSession(s) {
			w.reportViolation(invNoOrphanedSession)
		}
	}
	for i := uint8(1); i <= w.Incs; i++ {
		if v := w.Guarantees[i]; t.Inc[i].Status == live && w.WorkedTime-v.WorkedTime > w.maxLeaseLifetime(v) {
			w.reportViolation(invExpiryProgress)
		}
	}
}

// maxLeaseLifetime returns how long an unrenewed lease may last, counting only time with a working leader. Without a
// leader change, the limit is one TTL plus a second. Otherwise it is two TTLs plus a second per leader change.
func (w *transition) maxLeaseLifetime(v LeaseGuarantee) uint8 {
	longest := max(v.TTL, w.cfg.TTL[0], w.cfg.TTL[1])
	if v.LeaderChanges == 0 {
		return longest + 1
	}
	return 2*longest + v.LeaderChanges
}

// isOrphanedSession reports whether the session has neither a client at its node nor a pending command that
// ends it.
func (w *transition) isOrphanedSession(s uint8) bool {
	n := w.NodeOfInc[w.SessionInc[s]]
	node := &w.Nodes[n]
	if !node.Alive || node.Incarnation != w.SessionInc[s] {
		return false
	}
	for _, seat := range w.Seats {
		if seat.Who != 0 && seat.Node == n && seat.Sess == s {
			return false
		}
	}
	for _, c := range node.Out[:node.OutN] {
		if c.Sess == s && (c.Kind == detach || c.Kind == release) {
			return false
		}
	}
	return true
}

var invariants = []string{
	invSingleOwner, invNoEarlyExpiry, invTimeToRenew, invTimelyRenewalCounts, invNoStaleReplacement, invFullGracePeriod, invNoLateExpiry,
	invExpiryProgress, invOwnerCanReclaim, invReclaimBeforeExpiry, invPostsFenced,
	invNoStaleLease, invNoStaleOwnership, invTokensIncrease, invMonotonicTime, invEndIsFinal, invAtMostOnce, invNoSkippedCommand, invNoOrphanedSession,
}
