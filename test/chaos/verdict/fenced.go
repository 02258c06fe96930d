package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"moniker/test/chaos/record"
)

// checkFencing checks that no message was posted for a session that had ended, or under a nickname that another user
// owned by then.
func checkFencing(w *messageIndex) Finding {
	f := passingFinding("Fenced", "no message was posted for a session that had ended, or under a name that another user owned by then")
	run, c := w.run, w.clock
	ends := map[sessionID]time.Duration{} // when the session had certainly ended
	holds := holdIntervalsByNick(run, c)
	for _, list := range holds {
		for _, s := range list {
			end := s.endLatest
			if s.end.Kind == record.Quit && s.end.Outcome == record.OK {
				end = s.end.Return + visibleMax
			}
			ends[s.session] = max(ends[s.session], end)
		}
	}
	type showing struct {
		at     time.Duration
		second bool // whether a second session also saw the message live
		seat   sessionID
	}
	live := map[string]showing{}
	for _, l := range run.Lines {
		if l.IsHistory {
			continue
		}
		s, ok := live[l.Text]
		at := sessionID{l.Client, l.Session}
		switch {
		case !ok:
			live[l.Text] = showing{at: l.At, seat: at}
		case s.seat != at:
			s.second = true
			s.at = min(s.at, l.At)
			live[l.Text] = s
		}
	}
	var all []string
	for i := range run.Ops {
		op := &run.Ops[i]
		s, ok := live[op.Text]
		if op.Text == "" || !ok || !s.second {
			continue // a single client may just have been slow to read the message
		}
		end, ok := ends[sessionID{op.Client, op.Session}]
		if !ok || end == forever {
			continue
		}
		for _, fault := range run.Faults {
			if fault.From <= s.at && faultEndTime(run, fault)+faultAftermath >= end {
				end = max(end, faultEndTime(run, fault)+faultAftermath)
			}
		}
		if s.at > end {
			all = append(all, fmt.Sprintf("the message %s appeared at %s, but its session had ended by %s", op.Text, formatDuration(s.at), formatDuration(end)))
		}
	}
	return withViolations(f, append(w.findPostsByNonOwners(holds), all...))
}

// ownershipInterval is an interval in which a nickname certainly had one owner.
type ownershipInterval struct {
	owner    string
	token    string // empty if no read has shown it
	from, to time.Duration
}

// ownershipIntervals returns, for every nickname, the intervals in which all reads saw the same owner and token.
func ownershipIntervals(run *record.Run) map[string][]ownershipInterval {
	var reads []record.Op
	for _, op := range run.Ops {
		if op.Kind == record.Read && op.Outcome == record.OK {
			reads = append(reads, op)
		}
	}
	slices.SortStableFunc(reads, func(a, b record.Op) int { return cmp.Compare(a.Call, b.Call) })
	all := map[string][]ownershipInterval{}
	for _, op := range reads {
		list := all[op.Name]
		if n := len(list); n > 0 && list[n-1].owner == op.Owner && list[n-1].token == op.Token {
			list[n-1].to = op.Call
			continue
		}
		all[op.Name] = append(list, ownershipInterval{op.Owner, op.Token, op.Return, op.Call})
	}
	return all
}

// heldIntervals returns how long sessions certainly kept a nickname, judged by their claims and posts that were
// accepted before the given time. Reads alone miss most owners during a partition, because they wait for their node.
func heldIntervals(holds []*nameHold, before time.Duration) []ownershipInterval {
	var intervals []ownershipInterval
	for _, h := range holds {
		if h.confirmed {
			until := h.earliestNickLossTime(before, minSessionLifetime(h))
			intervals = append(intervals, ownershipInterval{owner: h.identity, from: h.claim.Return, to: until})
		}
	}
	return intervals
}

// findPostsByNonOwners returns the messages that were posted under a nickname while another user owned that nickname.
// It infers when each message was committed from two facts that hold even for slow clients. The commit happened after
// all earlier messages in the room were sent, and before the message appeared on any screen.
func (w *messageIndex) findPostsByNonOwners(holds map[string][]*nameHold) []string {
	if w.hasCycle {
		return nil // the order of the messages is not known
	}
	sentAt := map[string]time.Duration{} // for each text, the latest send time of that message and all earlier ones in its room
	for _, texts := range w.places {
		var last time.Duration
		for _, t := range texts {
			if op := w.posts[t]; op != nil {
				last = max(last, op.Call)
			}
			sentAt[t] = last
		}
	}
	seen := map[string]record.ScreenMessage{} // for each text, its first appearance on another client's screen
	for _, l := range w.run.Lines {
		op := w.posts[l.Text]
		if s, ok := seen[l.Text]; op != nil && op.Client != l.Client && (!ok || l.At < s.At) {
			seen[l.Text] = l
		}
	}
	names := ownershipIntervals(w.run)
	var all []string
	for i := range w.run.Ops {
		op := &w.run.Ops[i]
		l, ok := seen[op.Text]
		if op.Text == "" || !ok {
			continue
		}
		after := max(op.Call, sentAt[op.Text])
		for _, r := range slices.Concat(names[l.From], heldIntervals(holds[l.From], after)) {
			if r.owner != "" && r.owner != op.Identity && after > r.from && l.At < r.to {
				all = append(all, fmt.Sprintf("the message %s was posted by %s as %s between %s and %s, but the name belonged to %s from %s to %s",
					op.Text, shortFingerprint(op.Identity), l.From, formatDuration(after), formatDuration(l.At),
					shortFingerprint(r.owner), formatDuration(r.from), formatDuration(r.to)))
				break
			}
		}
	}
	return all
}

// observedToken is a fencing token that a client saw when it looked up a nickname's owner.
type observedToken struct {
	op    record.Op
	token uint64
	since time.Duration // the token was granted after this time; zero if unknown
}

// checkTokensIncrease checks that every grant of a nickname gets a unique fencing token that is larger than all
// earlier tokens.
func checkTokensIncrease(run *record.Run) Finding {
	f := passingFinding("Tokens only grow", "every grant had a larger token than all earlier grants")
	var seen []observedToken
	for _, op := range run.Ops {
		if op.Kind != record.Read || op.Outcome != record.OK {
			continue
		}
		token, _ := strconv.ParseUint(op.Token, 10, 64)
		seen = append(seen, observedToken{op: op, token: token})
	}
	slices.SortStableFunc(seen, func(a, b observedToken) int { return cmp.Compare(a.op.Return, b.op.Return) })
	var all []string
	type grant struct{ name, owner string }
	grants := map[uint64]grant{}
	last := map[string]observedToken{}
	var top []observedToken // the running maximum of the observed tokens, ordered by the time at which each read returned
	for _, s := range seen {
		prev, before := last[s.op.Name]
		if s.token == 0 {
			last[s.op.Name] = s
			continue
		}
		g := grant{s.op.Name, s.op.Owner}
		if have, ok := grants[s.token]; ok && have != g {
			all = append(all, fmt.Sprintf("token %d was granted for %s to %s, and for %s to %s",
				s.token, have.name, shortFingerprint(have.owner), g.name, shortFingerprint(g.owner)))
		}
		grants[s.token] = g
		if before && prev.op.Return < s.op.Call && s.token < prev.token {
			all = append(all, fmt.Sprintf("%s had token %d at %s, and the smaller token %d later", s.op.Name, prev.token, formatDuration(prev.op.Return), s.token))
		}
		switch {
		case before && prev.token == s.token:
			s.since = prev.since
		case before:
			s.since = prev.op.Call
		}
		// Compare with the largest token seen before the grant.
		if i, _ := slices.BinarySearchFunc(top, s.since, func(t observedToken, at time.Duration) int { return cmp.Compare(t.op.Return, at) }); i > 0 && s.since > 0 {
			if t := top[i-1]; t.token >= s.token && !(t.token == s.token && t.op.Name == s.op.Name) {
				all = append(all, fmt.Sprintf("%s was granted token %d after %s, but the larger token %d had been seen on %s at %s",
					s.op.Name, s.token, formatDuration(s.since), t.token, t.op.Name, formatDuration(t.op.Return)))
			}
		}
		last[s.op.Name] = s
		largest := s
		if n := len(top); n > 0 && top[n-1].token > s.token {
			largest = top[n-1]
			largest.op.Return = s.op.Return
		}
		top = append(top, largest)
	}
	f.Numbers = fmt.Sprintf("%d grants seen in %d reads", len(grants), len(seen))
	return withViolations(f, all)
}
