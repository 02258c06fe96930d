package linear

import (
	"cmp"
	"fmt"
	"slices"
)

// checkRoom checks that the room's final history agrees with the outcome of every post, with every read, and with the
// order in which each process applied the messages. No linearizability search is needed, because the final history
// already fixes the order.
func checkRoom(h *History) []Finding {
	r := &roomChecker{h: h, position: map[string]int{}}
	for i, l := range h.FinalRoom {
		if first, twice := r.position[l.Text]; twice {
			r.report("%q is said twice, as line %d and as line %d", l.Text, first, i)
			continue
		}
		r.position[l.Text] = i
		if i > 0 && h.FinalRoom[i-1].ID.Compare(l.ID) >= 0 {
			r.report("line %d, %q, has not a later place in the log than the line before it", i, l.Text)
		}
	}
	r.checkPosts()
	r.checkOrder()
	r.checkReads()
	r.checkApplied()
	return r.found
}

// mergeSegments returns all messages that any process has applied, in log order. Reads are checked against this list,
// because a replica holds only the newest messages in memory.
func mergeSegments(applied []AppliedSegment) (lines []Message) {
	for _, t := range applied {
		lines = append(lines, t.Messages...)
	}
	slices.SortStableFunc(lines, func(a, b Message) int { return a.ID.Compare(b.ID) })
	return slices.Compact(lines)
}

// setMessageCounts sets Op.MessageCount for each read.
func (h *History) setMessageCounts() {
	for i, op := range h.Ops {
		if len(op.Messages) > 0 {
			h.Ops[i].MessageCount = slices.Index(h.FinalRoom, op.Messages[len(op.Messages)-1]) + 1
		}
	}
}

type roomChecker struct {
	h        *History
	position map[string]int // position of each text in the room
	found    []Finding
}

func (r *roomChecker) report(format string, args ...any) {
	r.found = append(r.found, Finding{Checker: "room", Message: fmt.Sprintf(format, args...)})
}

// checkPosts checks that the room's content is consistent with the outcome of every post.
func (r *roomChecker) checkPosts() {
	known := map[string]bool{}
	for _, op := range r.h.Ops {
		if op.Kind != Post && op.Kind != StalePost {
			continue
		}
		known[op.Text] = true
		pos, present := r.position[op.Text]
		switch {
		case op.Kind == StalePost && op.Outcome == OK:
			r.report("%q was accepted from an ended session or with an old token (#%d)", op.Text, op.ID)
		case op.Outcome == OK && !present:
			r.report("%q was accepted, but is missing (#%d)", op.Text, op.ID)
		case present && op.Kind == StalePost:
			r.report("%q is in the room, but is from an ended session or has an old token (#%d)", op.Text, op.ID)
		case present && (op.Outcome == Refused || op.Outcome == Unsent):
			r.report("%q is in the room, but its author was told that it was %v (#%d)", op.Text, op.Outcome, op.ID)
		case op.Outcome == OK && r.h.FinalRoom[pos].ID != op.Event:
			r.report("%q was accepted as event %v and is event %v (#%d)", op.Text, op.Event, r.h.FinalRoom[pos].ID, op.ID)
		case present && r.h.FinalRoom[pos].Identity != op.Identity:
			r.report("%q is %s's and stands there as %s's (#%d)", op.Text, op.Identity, r.h.FinalRoom[pos].Identity, op.ID)
		case present && op.Outcome == OK && op.Name != "" && r.h.FinalRoom[pos].Nick != op.Name:
			r.report("%q was said as %s and stands there as %s's (#%d)", op.Text, op.Name, r.h.FinalRoom[pos].Nick, op.ID)
		}
	}
	for _, l := range r.h.FinalRoom {
		if !known[l.Text] {
			r.report("%q is in the room, but no client posted it", l.Text)
		}
	}
}

// checkOrder checks that the room's order agrees with real time and with the order in which each
// seat posted.
func (r *roomChecker) checkOrder() {
	var posts []Op
	lastPost := map[int]Op{} // latest post of each seat so far
	for _, op := range r.h.Ops {
		if _, present := r.position[op.Text]; op.Kind == Post && present {
			posts = append(posts, op)
		}
	}
	slices.SortFunc(posts, func(a, b Op) int { return cmp.Compare(a.Call, b.Call) })
	for _, op := range posts {
		last, any := lastPost[op.Seat]
		if any && r.position[last.Text] > r.position[op.Text] {
			r.report("%q stands before %q, which its author said first (#%d, #%d)", op.Text, last.Text, op.ID, last.ID)
		}
		lastPost[op.Seat] = op
	}
	slices.SortFunc(posts, func(a, b Op) int { return cmp.Compare(r.position[a.Text], r.position[b.Text]) })
	var newest Op // the post with the latest invocation so far
	for _, op := range posts {
		if op.Return < newest.Call {
			r.report("%q was accepted before %q was said, and stands after it (#%d, #%d)", op.Text, newest.Text, op.ID, newest.ID)
		}
		if op.Call > newest.Call {
			newest = op
		}
	}
}

// checkReads checks that each read returned all messages that were accepted before the read began, and no message
// that was posted after the read ended. It also checks that the reads agree with each other.
func (r *roomChecker) checkReads() {
	type event struct {
		order int64
		size  int // number of messages in the room
		op    Op
	}
	var lower, upper []event // lower and upper bounds on the size of the room over time
	for _, op := range r.h.Ops {
		pos, present := r.position[op.Text]
		switch {
		case op.Kind == Post && op.Outcome == OK && present:
			lower = append(lower, event{op.Return, pos + 1, op})
		case op.Kind == Read && op.Outcome == OK:
			lower = append(lower, event{op.Return, op.MessageCount, op})
		}
		if op.Kind == Post && present {
			upper = append(upper, event{op.Call, pos, op})
		}
	}
	slices.SortFunc(lower, func(a, b event) int { return cmp.Compare(a.order, b.order) })
	for i := 1; i < len(lower); i++ {
		if lower[i].size < lower[i-1].size {
			lower[i].size, lower[i].op = lower[i-1].size, lower[i-1].op
		}
	}
	slices.SortFunc(upper, func(a, b event) int { return cmp.Compare(a.order, b.order) })
	for i := len(upper) - 2; i >= 0; i-- {
		if upper[i].size > upper[i+1].size {
			upper[i].size, upper[i].op = upper[i+1].size, upper[i+1].op
		}
	}
	before := func(x event, order int64) int { return cmp.Compare(x.order, order) }
	for _, op := range r.h.Ops {
		if op.Kind != Read || op.Outcome != OK {
			continue
		}
		if op.MessageCount > len(r.h.FinalRoom) || !slices.Equal(r.h.FinalRoom[max(0, op.MessageCount-inMemoryMessages):op.MessageCount], op.Messages) {
			r.report("a read through %s showed %v, which were never the newest lines of the room (#%d)", op.Node, op.Messages, op.ID)
			continue
		}
		if i, _ := slices.BinarySearchFunc(lower, op.Call, before); i > 0 && lower[i-1].size > op.MessageCount {
			r.report("a read through %s showed %d lines, though %d were there before it began: see #%d (#%d)",
				op.Node, op.MessageCount, lower[i-1].size, lower[i-1].op.ID, op.ID)
		}
		if i, _ := slices.BinarySearchFunc(upper, op.Return, before); i < len(upper) && upper[i].size < op.MessageCount {
			r.report("a read through %s showed line %d, which was said after it had returned: see #%d (#%d)", op.Node, upper[i].size, upper[i].op.ID, op.ID)
		}
	}
}

// checkApplied checks that each process applied a contiguous part of the room's messages in the final order.
func (r *roomChecker) checkApplied() {
	for _, t := range r.h.Applied {
		if len(t.Messages) == 0 {
			continue
		}
		first, present := r.position[t.Messages[0].Text]
		if !present {
			r.report("%s/%d applied %q, which the room has not", t.Node, t.Process, t.Messages[0].Text)
			continue
		}
		for i, l := range t.Messages {
			if first+i >= len(r.h.FinalRoom) || r.h.FinalRoom[first+i] != l {
				r.report("%s/%d applied %q in another place than others: as line %d", t.Node, t.Process, l.Text, first+i)
				break
			}
		}
	}
}
