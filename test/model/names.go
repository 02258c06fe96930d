package model

// leave ends a session's use of its name. After the last one, the name is free if the owner
// released it, and otherwise in grace.
func (w *move) leave(s uint8, free bool) {
	t := &w.Committed
	k := t.On[s]
	t.On[s] = 0
	if t.held(k) {
		w.log("%s leaves %k", s, k)
		return
	}
	if free {
		w.LastOwners[k].Until = t.Now
	} else {
		w.LastOwners[k].Until = t.Now + w.grace(t)
	}
	if free || !w.on(GraceFirst) {
		t.Name[k] = Name{}
		w.log("%s leaves %k, it is free", s, k)
		return
	}
	t.Name[k].Since, t.Name[k].Until = t.Now, t.Now+w.grace(t)
	w.log("%s leaves %k, in grace until %d", s, k, t.Name[k].Until)
}

// mayOwn reports whether an identity may have a name.
func (w *move) mayOwn(who, k uint8) bool {
	n := w.Committed.Name[k]
	switch {
	case n.Owner == 0:
		return true
	case n.Owner != who && w.on(RivalsRefused):
		w.log("%k belongs to %w: refused", k, n.Owner)
		return false
	case n.Owner == who && w.Committed.held(k) && !w.on(OwnerJoins):
		w.log("%k is in use: refused", k)
		w.breakLaw(lawReturns)
		return false
	}
	return true
}

// attachTo gives a name to a session, with a new token if the name was free.
func (w *move) attachTo(s, k uint8) {
	t := &w.Committed
	who, n := w.SessionOwner[s], t.Name[k]
	t.On[s] = k
	if n.Owner == who {
		t.Name[k].Until, w.LastOwners[k].Until = 0, none
		w.log("%w has %k again with %s, token %d", who, k, s, n.Token)
		return
	}
	token := t.Last + 1
	if !w.on(TokensGrow) {
		token = w.LastOwners[k].Token + 1
	}
	if kept := w.LastOwners[k]; kept.Owner != who && kept.Owner != 0 && t.Now < kept.Until && kept.Until != none {
		w.breakLaw(lawGrace)
	}
	if token <= t.Last {
		w.breakLaw(lawTokens)
	}
	t.Last = max(t.Last, token)
	t.Name[k] = Name{Owner: who, Token: token}
	w.LastOwners[k] = Name{Owner: who, Token: token, Until: none}
	w.log("%k is granted to %w with %s under token %d", k, who, s, token)
}

func (w *move) runAttach(c Cmd) {
	if w.Committed.On[c.Sess] != 0 || !w.mayOwn(w.SessionOwner[c.Sess], c.Name) {
		return
	}
	w.enforceSessionLimit(w.SessionOwner[c.Sess])
	w.attachTo(c.Sess, c.Name)
}

// enforceSessionLimit ends an identity's sessions with the oldest signs of life until there is
// space for a new one.
func (w *move) enforceSessionLimit(who uint8) {
	t := &w.Committed
	for {
		count, worst := uint8(0), uint8(0)
		for s := uint8(1); s <= w.Sess; s++ {
			if t.On[s] == 0 || w.SessionOwner[s] != who {
				continue
			}
			count++
			if worst == 0 || t.Inc[w.SessionInc[s]].Renewed < t.Inc[w.SessionInc[worst]].Renewed {
				worst = s
			}
		}
		if count < w.cfg.Limit || worst == 0 {
			return
		}
		w.log("%s ends because of the session limit", worst)
		w.leave(worst, false)
	}
}

func (w *move) runClaim(c Cmd) {
	t := &w.Committed
	if t.On[c.Sess] == 0 || t.On[c.Sess] == c.Name || !w.mayOwn(w.SessionOwner[c.Sess], c.Name) {
		return
	}
	w.leave(c.Sess, true)
	w.attachTo(c.Sess, c.Name)
}

func (w *move) runLeave(c Cmd) {
	on := w.Committed.On[c.Sess]
	switch {
	case on == 0:
		w.log("%v of %s, which has ended", uint8(c.Verb), c.Sess)
	case on != c.Name && !w.on(LeaveNamesSession):
		w.log("%v of %s from %k, but it has %k: ignored", uint8(c.Verb), c.Sess, c.Name, on)
	default:
		w.leave(c.Sess, c.Verb == release)
	}
}

func (w *move) runPost(c Cmd) {
	t := &w.Committed
	on := t.On[c.Sess]
	fits := on != 0 && t.Name[on].Token == c.Token
	switch {
	case on == 0 && w.on(SessionChecked):
		w.log("line %d of ended %s: refused", c.Post, c.Sess)
		return
	case on != 0 && !fits && w.on(TokenChecked):
		w.log("line %d with token %d, but %k has token %d: refused", c.Post, c.Token, on, t.Name[on].Token)
		return
	case !fits:
		w.breakLaw(lawFenced)
	}
	w.log("line %d is POSTED", c.Post)
	l := &w.Lines[c.Post]
	l.Times++
	if l.Times > 1 {
		w.breakLaw(lawOnce)
	}
}
