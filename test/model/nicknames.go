package model

// releaseNick releases the nickname of session s. If no other session holds the nickname, it enters its grace period,
// or becomes free if skipGrace is set.
func (w *transition) releaseNick(s uint8, skipGrace bool) {
	t := &w.Committed
	k := t.SessionNick[s]
	t.SessionNick[s] = 0
	if t.isHeld(k) {
		w.log("%s leaves %k", s, k)
		return
	}
	if skipGrace {
		w.LastOwners[k].Until = t.Now
	} else {
		w.LastOwners[k].Until = t.Now + w.gracePeriod(t)
	}
	if skipGrace || !w.isEnabled(GraceFirst) {
		t.Name[k] = NickLease{}
		w.log("%s leaves %k, it is free", s, k)
		return
	}
	t.Name[k].Since, t.Name[k].Until = t.Now, t.Now+w.gracePeriod(t)
	w.log("%s leaves %k, in grace until %d", s, k, t.Name[k].Until)
}

// canClaim reports whether an identity may claim nickname k.
func (w *transition) canClaim(who, k uint8) bool {
	n := w.Committed.Name[k]
	switch {
	case n.Owner == 0:
		return true
	case n.Owner != who && w.isEnabled(ConflictsRefused):
		w.log("%k belongs to %w: refused", k, n.Owner)
		return false
	case n.Owner == who && w.Committed.isHeld(k) && !w.isEnabled(OwnerJoins):
		w.log("%k is in use: refused", k)
		w.reportViolation(invOwnerCanReclaim)
		return false
	}
	return true
}

// grantNick grants nickname k to session s, with a new fencing token if the nickname was free.
func (w *transition) grantNick(s, k uint8) {
	t := &w.Committed
	who, n := w.SessionOwner[s], t.Name[k]
	t.SessionNick[s] = k
	if n.Owner == who {
		t.Name[k].Until, w.LastOwners[k].Until = 0, none
		w.log("%w has %k again with %s, token %d", who, k, s, n.Token)
		return
	}
	token := t.LastToken + 1
	if !w.isEnabled(TokensGrow) {
		token = w.LastOwners[k].Token + 1
	}
	if previous := w.LastOwners[k]; previous.Owner != who && previous.Owner != 0 && t.Now < previous.Until && previous.Until != none {
		w.reportViolation(invFullGracePeriod)
	}
	if token <= t.LastToken {
		w.reportViolation(invTokensIncrease)
	}
	t.LastToken = max(t.LastToken, token)
	t.Name[k] = NickLease{Owner: who, Token: token}
	w.LastOwners[k] = NickLease{Owner: who, Token: token, Until: none}
	w.log("%k is granted to %w with %s under token %d", k, who, s, token)
}

func (w *transition) runAttach(c Cmd) {
	if w.Committed.SessionNick[c.Sess] != 0 || !w.canClaim(w.SessionOwner[c.Sess], c.Name) {
		return
	}
	w.enforceSessionLimit(w.SessionOwner[c.Sess])
	w.grantNick(c.Sess, c.Name)
}

// enforceSessionLimit evicts an identity's least recently renewed sessions until a new session fits within the limit.
func (w *transition) enforceSessionLimit(who uint8) {
	t := &w.Committed
	for {
		count, oldest := uint8(0), uint8(0)
		for s := uint8(1); s <= w.SessionCount; s++ {
			if t.SessionNick[s] == 0 || w.SessionOwner[s] != who {
				continue
			}
			count++
			if oldest == 0 || t.Inc[w.SessionInc[s]].Renewed < t.Inc[w.SessionInc[oldest]].Renewed {
				oldest = s
			}
		}
		if count < w.cfg.SessionLimit || oldest == 0 {
			return
		}
		w.log("%s ends because of the session limit", oldest)
		w.releaseNick(oldest, false)
	}
}

// runClaim moves a session to another nickname. The old nickname gets a grace period.
func (w *transition) runClaim(c Cmd) {
	t := &w.Committed
	if t.SessionNick[c.Sess] == 0 || t.SessionNick[c.Sess] == c.Name || !w.canClaim(w.SessionOwner[c.Sess], c.Name) {
		return
	}
	w.releaseNick(c.Sess, false)
	w.grantNick(c.Sess, c.Name)
}

func (w *transition) runDetachOrRelease(c Cmd) {
	on := w.Committed.SessionNick[c.Sess]
	switch {
	case on == 0:
		w.log("%v of %s, which has ended", uint8(c.Kind), c.Sess)
	case on != c.Name && !w.isEnabled(LeaveNamesSession):
		w.log("%v of %s from %k, but it has %k: ignored", uint8(c.Kind), c.Sess, c.Name, on)
	default:
		w.releaseNick(c.Sess, c.Kind == release)
	}
}

func (w *transition) runPost(c Cmd) {
	t := &w.Committed
	on := t.SessionNick[c.Sess]
	tokenMatches := on != 0 && t.Name[on].Token == c.Token
	switch {
	case on == 0 && w.isEnabled(SessionChecked):
		w.log("line %d of ended %s: refused", c.Post, c.Sess)
		return
	case on != 0 && !tokenMatches && w.isEnabled(TokenChecked):
		w.log("line %d with token %d, but %k has token %d: refused", c.Post, c.Token, on, t.Name[on].Token)
		return
	case !tokenMatches:
		w.reportViolation(invPostsFenced)
	}
	w.log("line %d is POSTED", c.Post)
	l := &w.Messages[c.Post]
	l.ApplyCount++
	if l.ApplyCount > 1 {
		w.reportViolation(invAtMostOnce)
	}
}
