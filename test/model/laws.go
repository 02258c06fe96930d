package model

// The laws as they are reported when they break.
const (
	lawOwner    = "One owner: a session of another user has the name"
	lawEarly    = "Never early: a lease ended before its ttl had passed in real time since its last accepted renewal was sent"
	lawBurned   = "Never early: a stall or a change of leader used up a lease: its node did not have a TTL with a working leader to renew it"
	lawInTime   = "Never early: a lease ended although its renewal had reached the leader in time"
	lawReplaced = "Never early: an ended process replaced a running one"
	lawGrace    = "Never early: another user got a name before the promised grace period of its owner was over"
	lawLate     = "Never late: a lease lasted longer in cluster time than its last renewal allows"
	lawPace     = "Never late: a lease has not ended although leaders worked for longer than it may last"
	lawReturns  = "The owner returns at once: the owner was refused the name"
	lawMissed   = "The owner returns at once: the name was freed although the owner returned in the same entry"
	lawFenced   = "Fenced: a line was posted by an ended session or with an old token"
	lawBelief   = "Fenced: a node relies on a lease that has ended"
	lawRobbed   = "Fenced: a node considers a name its client's, but another user owns it"
	lawTokens   = "Fenced: a grant has no larger token than all earlier grants"
	lawTime     = "Time is the log's: cluster time went back"
	lawFinal    = "An end is final: an ended incarnation is live again"
	lawOnce     = "Exactly once: a command was executed twice"
	lawSkipped  = "Exactly once: a command was skipped and will never be executed"
	lawGhost    = "No ghosts: a session without a client has a name, and no Detach is on its way"
)

// promise records what an accepted sign of life promises to its node.
func (w *move) promise(c Cmd) {
	t := &w.Committed
	ttl := w.ttl(t)
	v := &w.Promises[c.Inc]
	if t.Inc[c.Inc].Deadline > t.Now+ttl { // an earlier promise lasts longer
		v.Latest = max(v.Latest, t.Inc[c.Inc].Deadline+1)
	} else {
		v.Latest = t.Now + ttl + 1
	}
	v.Sent, v.TTL, v.Gained = c.At, ttl, w.entry.Gained
	v.WorkedTime, v.From, v.Need, v.Changes = w.WorkedTime, w.entry.RenewTime, ttl, 0
}

// leaderOpened records that a leader has opened. Earlier renewals may be lost, so each lease gets
// a TTL from then, once.
func (w *move) leaderOpened(chances uint8) {
	for i := uint8(1); i <= w.Incs; i++ {
		v := &w.Promises[i]
		if v.Changes == 0 {
			v.From = chances
		}
		v.Changes = min(v.Changes+1, 100)
	}
}

// markExecuted records the execution of a numbered command.
func (w *move) markExecuted(c Cmd) {
	v := &w.Promises[c.Inc]
	if v.Done&(1<<(c.Num&7)) != 0 {
		w.breakLaw(lawOnce)
	}
	v.Done |= 1 << (c.Num & 7)
	for n := uint8(1); n < c.Num; n++ {
		if v.Done&(1<<(n&7)) == 0 {
			w.breakLaw(lawSkipped)
		}
	}
}

// checkExpiry checks an expired lease against its promise.
func (w *move) checkExpiry(i uint8) {
	v := w.Promises[i]
	if w.Real+w.Gained-v.Gained < v.Sent+v.TTL {
		w.breakLaw(lawEarly)
	}
	if w.RenewTime < v.From+v.Need {
		w.breakLaw(lawBurned)
	}
	waiting := w.entry.Waiting&(1<<i) != 0
	for _, c := range w.afterTick() {
		waiting = waiting || (c.Verb == renew && c.Inc == i && c.Num > w.Committed.Inc[i].Counter)
	}
	if waiting {
		w.breakLaw(lawInTime)
	}
}

// afterTick returns the commands that follow the Tick in its entry.
func (w *move) afterTick() []Cmd { return w.entry.Cmds[w.ran:w.entry.N] }

// checkGrace checks the end of a grace period against its promise.
func (w *move) checkGrace(k uint8) {
	if w.Committed.Now < w.LastOwners[k].Until {
		w.breakLaw(lawGrace)
	}
	for _, c := range w.afterTick() {
		back := c.Verb == attach && c.Name == k && w.SessionOwner[c.Sess] == w.Committed.Name[k].Owner
		if inc := w.Committed.Inc[c.Inc]; back && inc.Status == live && inc.Stream+1 == c.Num {
			w.breakLaw(lawMissed)
		}
	}
}

// checkTruth checks the replicated state after every entry.
func (w *move) checkTruth() {
	t := &w.Committed
	for i := uint8(1); i <= w.Incs; i++ {
		if t.Inc[i].Status == live && t.Now > w.Promises[i].Latest+w.Gained-w.Promises[i].Gained {
			w.breakLaw(lawLate)
		}
	}
	for s := uint8(1); s <= w.Sess; s++ {
		if k := t.On[s]; k != 0 && t.Name[k].Owner != w.SessionOwner[s] {
			w.breakLaw(lawOwner)
		}
	}
}

// checkWorld checks nodes and replicated state together after every move.
func (w *move) checkWorld() {
	t := &w.Committed
	for n := range w.cfg.Nodes {
		if node := &w.Nodes[n]; w.believes(n) && t.Inc[node.Trying].Status != live {
			w.breakLaw(lawBelief)
		}
	}
	for _, seat := range w.Seats {
		if seat.Who == 0 || !seat.Attached || !w.believes(seat.Node) {
			continue
		}
		if o := t.Name[seat.Has].Owner; o != seat.Who && o != 0 && t.On[seat.Sess] == 0 {
			w.breakLaw(lawRobbed)
		}
	}
	for s := uint8(1); s <= w.Sess; s++ {
		if t.On[s] != 0 && w.isGhost(s) {
			w.breakLaw(lawGhost)
		}
	}
	for i := uint8(1); i <= w.Incs; i++ {
		if v := w.Promises[i]; t.Inc[i].Status == live && w.WorkedTime-v.WorkedTime > w.longest(v) {
			w.breakLaw(lawPace)
		}
	}
}

// longest returns how long leaders may work until an unrenewed lease ends: one TTL, or two if the
// leader changed, plus a second for each change.
func (w *move) longest(v Promise) uint8 {
	longest := max(v.TTL, w.cfg.TTL[0], w.cfg.TTL[1])
	if v.Changes == 0 {
		return longest + 1
	}
	return 2*longest + v.Changes
}

// isGhost reports whether the session has neither a client at its node nor a pending command that
// ends it.
func (w *move) isGhost(s uint8) bool {
	n := w.IncOf[w.SessionInc[s]]
	node := &w.Nodes[n]
	if !node.Alive || node.Trying != w.SessionInc[s] {
		return false
	}
	for _, seat := range w.Seats {
		if seat.Who != 0 && seat.Node == n && seat.Sess == s {
			return false
		}
	}
	for _, c := range node.Out[:node.OutN] {
		if c.Sess == s && (c.Verb == detach || c.Verb == release) {
			return false
		}
	}
	return true
}

var laws = []string{
	lawOwner, lawEarly, lawBurned, lawInTime, lawReplaced, lawGrace, lawLate, lawPace, lawReturns, lawMissed, lawFenced,
	lawBelief, lawRobbed, lawTokens, lawTime, lawFinal, lawOnce, lawSkipped, lawGhost,
}
