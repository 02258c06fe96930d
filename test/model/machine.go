package model

// commit applies an entry to the replicated state. logTerm is the term of the entry in raft's log.
func (w *move) commit(e Entry, logTerm uint8) {
	w.entry, w.ran = e, 0
	w.takeStamp(e, logTerm)
	if !w.on(ExpiryOnlyInTick) {
		w.expire()
	}
	if e.Tick && !w.on(TickLast) {
		w.tick()
	}
	for _, c := range e.Cmds[:e.N] {
		w.ran++
		w.run(c)
	}
	if e.Tick && w.on(TickLast) {
		w.tick()
	}
	w.checkTruth()
}

// takeStamp advances cluster time if the stamp is valid.
func (w *move) takeStamp(e Entry, logTerm uint8) {
	t := &w.Committed
	switch {
	case w.on(StampOfItsTerm) && e.Term != logTerm:
		w.log("its stamp is of term %d, but its term is %d: ignored", e.Term, logTerm)
		return
	case e.Now < t.Now && w.on(LaterStampsOnly):
		w.log("its stamp %d is earlier than %d: ignored", e.Now, t.Now)
		return
	case e.Now < t.Now:
		w.breakLaw(lawTime)
	}
	if t.Now != e.Now {
		w.log("cluster time is %d", e.Now)
	}
	t.Now, w.Stamped = e.Now, w.Real
}

func (w *move) run(c Cmd) {
	switch c.Verb {
	case renew:
		w.runRenew(c)
	case register:
		w.runRegister(c)
	case leaderStart:
		w.runLeaderStart()
	case set:
		w.Committed.Set ^= 1
		w.log("ttl is %d, grace %d now", w.ttl(&w.Committed), w.grace(&w.Committed))
	default:
		w.runNumbered(c)
	}
}

// runNumbered executes a command of a stream if it is the next one.
func (w *move) runNumbered(c Cmd) {
	inc := &w.Committed.Inc[c.Inc]
	if inc.Status != live {
		w.log("%v of ended %i: refused", uint8(c.Verb), c.Inc)
		return
	}
	switch {
	case c.Num <= inc.Stream && w.on(OnceOnly):
		w.log("%v number %d again: not executed", uint8(c.Verb), c.Num)
		return
	case c.Num > inc.Stream+1 && w.on(GapRefused):
		w.log("%v number %d, one before it is missing: refused", uint8(c.Verb), c.Num)
		return
	}
	w.markExecuted(c)
	inc.Stream = max(inc.Stream, c.Num)
	w.renewed(c, true)
	switch c.Verb {
	case attach:
		w.runAttach(c)
	case claim:
		w.runClaim(c)
	case post:
		w.runPost(c)
	default:
		w.runLeave(c)
	}
}

func (w *move) runRenew(c Cmd) {
	inc := &w.Committed.Inc[c.Inc]
	if inc.Status != live {
		if w.on(EndIsFinal) {
			w.log("Renew of ended %i: refused", c.Inc)
			return
		}
		inc.Status = live
		w.breakLaw(lawFinal)
	}
	fresh := c.Num > inc.Counter
	if !fresh && w.on(RenewCounter) {
		w.log("a late copy of %i's Renew %d: ignored", c.Inc, c.Num)
		return
	}
	inc.Counter = max(inc.Counter, c.Num)
	w.renewed(c, fresh)
}

// renewed extends the lease of the command's incarnation.
func (w *move) renewed(c Cmd, fresh bool) {
	t := &w.Committed
	inc := &t.Inc[c.Inc]
	inc.Renewed, inc.Extended = t.Now, false
	to := t.Now + w.ttl(t)
	if w.on(NeverShortens) {
		to = max(to, inc.Deadline)
	}
	inc.Deadline = to
	w.log("%i is renewed until %d", c.Inc, to)
	if fresh {
		w.promise(c)
	}
}

func (w *move) runRegister(c Cmd) {
	t := &w.Committed
	n := w.IncOf[c.Inc]
	have := t.Member[n]
	switch {
	case have == c.Inc && t.Inc[have].Status == live:
		return
	case have == c.Inc:
		w.log("Register of ended %i: refused", c.Inc)
		return
	case have != c.Token && w.on(CompareAndSwap):
		w.log("Register of %i would replace %i, but %n has %i: refused", c.Inc, c.Token, n, have)
		return
	}
	if t.Inc[have].Status == live {
		if w.Nodes[n].Alive && w.Nodes[n].Trying == have {
			w.breakLaw(lawReplaced)
		}
		w.end(have)
	}
	if t.Inc[c.Inc].Status == ended {
		w.breakLaw(lawFinal)
	}
	t.Member[n] = c.Inc
	t.Inc[c.Inc] = Incarnation{Status: live, Renewed: t.Now, Deadline: t.Now + w.ttl(t)}
	w.log("%i is live until %d", c.Inc, t.Now+w.ttl(t))
	w.promise(c)
}

func (w *move) runLeaderStart() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		inc := &t.Inc[i]
		if inc.Status != live || (inc.Extended && w.on(OncePerRenewal)) || !w.on(LeaderStartExtends) {
			continue
		}
		if !inc.Extended {
			w.Promises[i].Latest = max(w.Promises[i].Latest, t.Now+w.ttl(t)+1)
			w.Promises[i].Need = w.ttl(t)
		}
		inc.Extended = true
		inc.Deadline = max(inc.Deadline, t.Now+w.ttl(t))
		w.log("%i is extended until %d", i, inc.Deadline)
	}
}

// expire ends the leases whose deadline has passed and checks them against their promises.
func (w *move) expire() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		if t.Inc[i].Status == live && w.deadline(t, i) <= t.Now {
			w.checkExpiry(i)
			w.end(i)
		}
	}
}

// tick ends leases first and grace periods second.
func (w *move) tick() {
	t := &w.Committed
	w.expire()
	for k := uint8(1); k <= w.cfg.Names; k++ {
		if t.Name[k].Owner == 0 || w.until(t, k) > t.Now || t.held(k) {
			continue
		}
		w.checkGrace(k)
		w.log("the grace of %k is over: it is free", k)
		t.Name[k] = Name{}
	}
}

// end ends an incarnation and starts the grace periods of its names. The later cleanup is not
// modelled.
func (w *move) end(i uint8) {
	t := &w.Committed
	t.Inc[i].Status = ended
	w.log("%i ENDS", i)
	for s := uint8(1); s <= w.Sess; s++ {
		if w.SessionInc[s] == i && t.On[s] != 0 {
			w.leave(s, false)
		}
	}
}
