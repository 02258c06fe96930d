package verdict

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

const forever = time.Duration(1<<62 - 1)

// nameHold is the interval in which one session holds a nickname. The record gives only bounds for its end.
type nameHold struct {
	id        int
	identity  string
	name      string
	session   sessionID
	claim     record.Op
	confirmed bool            // the claim was answered
	posts     []time.Duration // start and end times of the session's accepted posts, alternating and in order
	end       record.Op       // the operation that ended the hold; zero if there is none
	// The session loses the nickname between endEarliest and endLatest. It may lose the nickname earlier if its node
	// is partitioned (see earliestNickLossTime).
	endEarliest, endLatest time.Duration
	freeLatest             time.Duration   // the latest time at which the nickname's grace period can end
	minLife                time.Duration   // minimum time that the session survives after it was last known to be alive
	livenessProofs         []livenessProof // sorted by knownBy
}

// livenessProof records that a session was alive at a certain time, as shown by an accepted post. The knownBy field
// is when the client received the post's acknowledgement.
type livenessProof struct{ knownBy, at time.Duration }

type sessionID struct{ client, session int }

// holdIntervalsByNick returns, for each nickname in the record, the intervals in which sessions held it.
func holdIntervalsByNick(run *record.Run, c clusterClock) map[string][]*nameHold {
	all := map[string][]*nameHold{}
	openHolds := map[sessionID][]*nameHold{} // the nicknames that each session currently holds; a session has two holds while a /nick is unanswered
	n := 0
	for _, op := range sortedOps(run.Ops) {
		at := sessionID{op.Client, op.Session}
		switch op.Kind {
		case record.Claim:
			if op.Outcome != record.OK && op.Outcome != record.Unknown {
				continue
			}
			n++
			s := &nameHold{
				id: n, identity: op.Identity, name: op.Name, session: at, claim: op, confirmed: op.Outcome == record.OK,
				endEarliest: forever, endLatest: forever, minLife: min(run.TTL, run.KeepaliveTimeout),
			}
			if op.PreviousName != "" && s.confirmed {
				for _, old := range openHolds[at] {
					old.end, old.endEarliest, old.endLatest = op, op.Call, op.Return
				}
				openHolds[at] = nil
			} else {
				for _, old := range openHolds[at] { // the unanswered rename may have released the old nickname
					old.endEarliest = min(old.endEarliest, op.Call)
				}
			}
			openHolds[at] = append(openHolds[at], s)
			all[op.Name] = append(all[op.Name], s)
		case record.Post:
			if op.Outcome == record.OK {
				for _, s := range openHolds[at] {
					if s.name == op.Name {
						s.posts = append(s.posts, op.Call, op.Return)
					}
				}
			}
		case record.Drop, record.Quit:
			for _, s := range openHolds[at] {
				s.setEndBounds(run, c, op)
			}
			delete(openHolds, at)
		}
	}
	for _, open := range openHolds {
		for _, s := range open {
			s.limitToNodeLifetime(run)
		}
	}
	for _, list := range all {
		for _, s := range list {
			s.precompute(run, c)
		}
	}
	return all
}

// sortedOps returns the operations sorted by call time, but places each session's disconnect after that session's
// other operations. A disconnect can have an earlier call time, because a client may keep sending on a connection
// that is already dead.
func sortedOps(all []record.Op) []record.Op {
	last := map[sessionID]time.Duration{}
	ends := func(op record.Op) bool { return op.Kind == record.Drop || op.Kind == record.Quit }
	for _, op := range all {
		if at := (sessionID{op.Client, op.Session}); !ends(op) {
			last[at] = max(last[at], op.Call)
		}
	}
	from := func(op record.Op) time.Duration {
		if ends(op) {
			return max(op.Call, last[sessionID{op.Client, op.Session}])
		}
		return op.Call
	}
	ops := slices.Clone(all)
	slices.SortStableFunc(ops, func(a, b record.Op) int {
		switch c := cmp.Compare(from(a), from(b)); {
		case c != 0 || ends(a) == ends(b):
			return c
		case ends(a):
			return 1
		}
		return -1
	})
	return ops
}

// setEndBounds computes endEarliest and endLatest from the operation that ended the session.
func (h *nameHold) setEndBounds(run *record.Run, c clusterClock, op record.Op) {
	h.end = op
	returned := op.Return
	if returned == 0 {
		returned = run.Took
	}
	from, seen, need := op.Call, returned, visibleMax
	switch op.Reason {
	case record.Silent:
		from, seen, need = h.claim.Call+h.minLife, op.Call, run.KeepaliveTimeout+visibleMax
		from = max(from, op.LastAcked+h.minLife)
	case record.Ended:
		from = max(op.LastAcked, h.claim.Call)
	}
	for i := 0; i < len(h.posts); i += 2 {
		if op.Reason == record.Silent {
			from = max(from, h.posts[i]+h.minLife)
		} else {
			from = max(from, h.posts[i])
		}
	}
	h.endEarliest = min(h.endEarliest, from)
	h.limitToNodeLifetime(run)
	if c.overlapsNodeFault(seen-2*run.TTL, seen+need) {
		need = max(run.KeepaliveTimeout, 2*run.TTL+nodeLeaseExtra) + run.TTL + visibleMax
	}
	h.endLatest = c.latestExpiry(seen, need)
}

// precompute caches values that the linearizability checker reads often.
func (h *nameHold) precompute(run *record.Run, c clusterClock) {
	if h.endLatest != forever {
		h.freeLatest = c.latestExpiry(h.endLatest, run.Grace+visibleMax)
	}
	for i := 0; i < len(h.posts); i += 2 {
		h.livenessProofs = append(h.livenessProofs, livenessProof{h.posts[i+1], h.posts[i]})
	}
	slices.SortFunc(h.livenessProofs, func(a, b livenessProof) int { return cmp.Compare(a.knownBy, b.knownBy) })
	for i := range h.livenessProofs {
		h.livenessProofs[i].at = max(h.livenessProofs[i].at, h.claim.Call)
		if i > 0 {
			h.livenessProofs[i].at = max(h.livenessProofs[i].at, h.livenessProofs[i-1].at)
		}
	}
}

// earliestNickLossTime returns the earliest time at which the session may have lost the nickname, either because the
// session ended or because its node lost its lease. It uses only the liveness proofs known before the given time.
func (h *nameHold) earliestNickLossTime(before, life time.Duration) time.Duration {
	proof := h.claim.Call
	if i, _ := slices.BinarySearchFunc(h.livenessProofs, before, func(p livenessProof, t time.Duration) int { return cmp.Compare(p.knownBy, t) }); i > 0 {
		proof = h.livenessProofs[i-1].at
	}
	return min(h.endEarliest, proof+life)
}

// limitToNodeLifetime lowers endEarliest if the session's node exited, because that also ends the session. An
// accepted post proves that the session was still alive.
func (h *nameHold) limitToNodeLifetime(run *record.Run) {
	last := h.claim.Call
	for i := 0; i < len(h.posts); i += 2 {
		last = max(last, h.posts[i])
	}
	h.endEarliest = min(h.endEarliest, max(earliestGraceStart(run, h.claim.Node, last), last))
}

// earliestGraceStart returns the earliest time at which a node's exit can start the grace periods of the nicknames
// held on that node. It looks at the node's process that was running at the given time. If that process never exited,
// the result is the constant forever.
//
// A killed node cannot notify the cluster, so its nicknames stay held until its lease expires or its next process
// replaces it. A node that stops gracefully releases its sessions no earlier than the stop request. If the process
// exited by itself, the record has only the exit time, so the start of the shutdown is estimated.
func earliestGraceStart(run *record.Run, node string, at time.Duration) time.Duration {
	var life record.ProcessLifetime
	next := forever
	for _, l := range run.Lifetimes {
		if l.Node == node && l.To > at && (life.To == 0 || l.To < life.To) {
			life = l
		}
	}
	if life.To == 0 {
		return forever
	}
	for _, l := range run.Lifetimes {
		if l.Node == node && l.From >= life.To {
			next = min(next, l.From)
		}
	}
	off := next
	switch {
	case life.StopRequested > 0:
		off = life.StopRequested
	case life.End != "killed":
		off = max(life.To-stopMax, life.From)
	}
	for _, f := range run.Faults { // removing a node, as some repairs do, ends its sessions at once
		if strings.HasPrefix(f.Kind, "repair-") && slices.Contains(f.Node, node) && f.From < next && faultEndTime(run, f) > at {
			off = min(off, max(f.From, at))
		}
	}
	return off
}
