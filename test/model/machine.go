package model

// commit applies an entry to the replicated state. logTerm is the term of the entry in raft's log.
func (w *transition) commit(e Entry, logTerm uint8) {
	w.entry, w.executed = e, 0
	w.applyTimestamp(e, logTerm)
	if !w.isEnabled(ExpiryOnlyInTick) {
		w.expireLeases()
	}
	if e.Tick && !w.isEnabled(TickLast) {
		w.tick()
	}
	for _, c := range e.Cmds[:e.N] {
		w.executed++
		w.runCommand(c)
	}
	if e.Tick && w.isEnabled(TickLast) {
		w.tick()
	}
	w.checkCommittedState()
}

// applyTimestamp advances cluster time to the entry's timestamp, if the timestamp is valid.
func (w *transition) applyTimestamp(e Entry, logTerm uint8) {
	t := &w.Committed
	switch {
	case w.isEnabled(StampOfItsTerm) && e.Term != logTerm:
		w.log("its stamp is of term %d, but its term is %d: ignored", e.Term, logTerm)
		return
	case e.Now < t.Now && w.isEnabled(LaterStampsOnly):
		w.log("its stamp %d is earlier than %d: ignored", e.Now, t.Now)
		return
	case e.Now < t.Now:
		w.reportViolation(invMonotonicTime)
	}
	if t.Now != e.Now {
		w.log("cluster time is %d", e.Now)
	}
	t.Now, w.Stamped = e.Now, w.Real
}

func (w *transition) runCommand(c Cmd) {
	switch c.Kind {
	case renew:
		w.runRenew(c)
	case register:
		w.runRegister(c)
	case leaderStart:
		w.runLeaderStart()
	case set:
		w.Committed.Settings ^= 1
		w.log("ttl is %d, grace %d now", w.ttl(&w.Committed), w.gracePeriod(&w.Committed))
	default:
		w.runStreamCommand(c)
	}
}

// runStreamCommand executes a numbered command if it is the next one in its stream.
func (w *transition) runStreamCommand(c Cmd) {
	inc := &w.Committed.Inc[c.Inc]
	if inc.Status != live {
		w.log("%v of ended %i: refused", uint8(c.Kind), c.Inc)
		return
	}
	switch {
	case c.Num <= inc.Stream && w.isEnabled(OnceOnly):
		w.log("%v number %d again: not executed", uint8(c.Kind), c.Num)
		return
	case c.Num > inc.Stream+1 && w.isEnabled(GapRefused):
		w.log("%v number %d, one before it is missing: refused", uint8(c.Kind), c.Num)
		return
	}
	w.markExecuted(c)
	inc.Stream = max(inc.Stream, c.Num)
	w.renewLease(c, true)
	switch c.Kind {
	case attach:
		w.runAttach(c)
	case claim:
		w.runClaim(c)
	case post:
		w.runPost(c)
	default:
		w.runDetachOrRelease(c)
	}
}

func (w *transition) runRenew(c Cmd) {
	inc := &w.Committed.Inc[c.Inc]
	if inc.Status != live {
		if w.isEnabled(EndIsFinal) {
			w.log("Renew of ended %i: refused", c.Inc)
			return
		}
		inc.Status = live
		w.reportViolation(invEndIsFinal)
	}
	fresh := c.Num > inc.Counter
	if !fresh && w.isEnabled(RenewCounter) {
		w.log("a late copy of %i's Renew %d: ignored", c.Inc, c.Num)
		return
	}
	inc.Counter = max(inc.Counter, c.Num)
	w.renewLease(c, fresh)
}

// renewLease extends the lease of the command's incarnation.
func (w *transition) renewLease(c Cmd, fresh bool) {
	t := &w.Committed
	inc := &t.Inc[c.Inc]
	inc.Renewed, inc.Extended = t.Now, false
	to := t.Now + w.ttl(t)
	if w.isEnabled(NeverShortens) {
		to = max(to, inc.Deadline)
	}
	inc.Deadline = to
	w.log("%i is renewed until %d", c.Inc, to)
	if fresh {
		w.recordLeaseGuarantee(c)
	}
}

func (w *transition) runRegister(c Cmd) {
	t := &w.Committed
	n := w.NodeOfInc[c.Inc]
	have := t.NodeIncarnation[n]
	switch {
	case have == c.Inc && t.Inc[have].Status == live:
		return
	case have == c.Inc:
		w.log("Register of ended %i: refused", c.Inc)
		return
	case have != c.Token && w.isEnabled(CompareAndSwap):
		w.log("Register of %i would replace %i, but %n has %i: refused", c.Inc, c.Token, n, have)
		return
	}
	if t.Inc[have].Status == live {
		if w.Nodes[n].Alive && w.Nodes[n].Incarnation == have {
			w.reportViolation(invNoStaleReplacement)
		}
		w.endIncarnation(have)
	}
	if t.Inc[c.Inc].Status == ended {
		w.reportViolation(invEndIsFinal)
	}
	t.NodeIncarnation[n] = c.Inc
	t.Inc[c.Inc] = Incarnation{Status: live, Renewed: t.Now, Deadline: t.Now + w.ttl(t)}
	w.log("%i is live until %d", c.Inc, t.Now+w.ttl(t))
	w.recordLeaseGuarantee(c)
}

func (w *transition) runLeaderStart() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		inc := &t.Inc[i]
		if inc.Status != live || (inc.Extended && w.isEnabled(OncePerRenewal)) || !w.isEnabled(LeaderStartExtends) {
			continue
		}
		if !inc.Extended {
			w.Guarantees[i].LatestExpiry = max(w.Guarantees[i].LatestExpiry, t.Now+w.ttl(t)+1)
			w.Guarantees[i].RenewWindowLength = w.ttl(t)
		}
		inc.Extended = true
		inc.Deadline = max(inc.Deadline, t.Now+w.ttl(t))
		w.log("%i is extended until %d", i, inc.Deadline)
	}
}

// expireLeases expires the leases whose deadline has passed, and checks that none of them expires early.
func (w *transition) expireLeases() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		if t.Inc[i].Status == live && w.leaseDeadline(t, i) <= t.Now {
			w.checkExpiry(i)
			w.endIncarnation(i)
		}
	}
}

// tick expires leases and then grace periods.
func (w *transition) tick() {
	t := &w.Committed
	w.expireLeases()
	for k := uint8(1); k <= w.cfg.Names; k++ {
		if t.Name[k].Owner == 0 || w.graceDeadline(t, k) > t.Now || t.isHeld(k) {
			continue
		}
		w.checkGraceExpiry(k)
		w.log("the grace of %k is over: it is free", k)
		t.Name[k] = NickLease{}
	}
}

// endIncarnation ends an incarnation and starts the grace periods of its nicknames. The deferred cleanup is not
// modelled.
func (w *transition) endIncarnation(i uint8) {
	t := &w.Committed
	t.Inc[i].Status = ended
	w.log("%i ENDS", i)
	for s := uint8(1); s <= w.SessionCount; s++ {
		if w.SessionInc[s] == i && t.SessionNick[s] != 0 {
			w.releaseNick(s, false)
		}
	}
}
