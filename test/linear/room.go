package linear

import (
	"cmp"
	"fmt"
	"slices"
)

// checkRoom checks the final history of the room against the outcomes of all posts, the reads, and
// the order in which each process applied the lines. The final order is the only possible one for
// a correct run, so no search is needed.
func checkRoom(h *History) []Finding {
	r := &roomCheck{h: h, at: map[string]int{}}
	for i, l := range h.FinalRoom {
		if first, twice := r.at[l.Text]; twice {
			r.report("%q is said twice, as line %d and as line %d", l.Text, first, i)
			continue
		}
		r.at[l.Text] = i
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

// roomOf returns the lines that the processes have applied, in the order of the log. Each state keeps only
// the newest ones, so the reads compare the states with this.
func roomOf(applied []Applied) (lines []Line) {
	for _, t := range applied {
		lines = append(lines, t.Lines...)
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return a.ID.Compare(b.ID) })
	return slices.Compact(lines)
}

// countLines sets Said of each read.
func (h *History) countLines() {
	for i, op := range h.Ops {
		if len(op.Lines) > 0 {
			h.Ops[i].Said = slices.Index(h.FinalRoom, op.Lines[len(op.Lines)-1]) + 1
		}
	}
}

type roomCheck struct {
	h     *History
	at    map[string]int // position of each text in the room
	found []Finding
}

func (r *roomCheck) report(format string, args ...any) {
	r.found = append(r.found, Finding{By: "room", What: fmt.Sprintf(format, args...)})
}

// checkPosts compares every post with its outcome.
func (r *roomCheck) checkPosts() {
	known := map[string]bool{}
	for _, op := range r.h.Ops {
		if op.Kind != Post && op.Kind != Stale {
			continue
		}
		known[op.Text] = true
		place, there := r.at[op.Text]
		switch {
		case op.Kind == Stale && op.Outcome == OK:
			r.report("%q was accepted from an ended session or with an old token (#%d)", op.Text, op.ID)
		case op.Outcome == OK && !there:
			r.report("%q was accepted, but is missing (#%d)", op.Text, op.ID)
		case there && op.Kind == Stale:
			r.report("%q is in the room, but is from an ended session or has an old token (#%d)", op.Text, op.ID)
		case there && (op.Outcome == Refused || op.Outcome == Unsent):
			r.report("%q is in the room, but its author was told that it was %v (#%d)", op.Text, op.Outcome, op.ID)
		case op.Outcome == OK && r.h.FinalRoom[place].ID != op.Event:
			r.report("%q was accepted as event %v and is event %v (#%d)", op.Text, op.Event, r.h.FinalRoom[place].ID, op.ID)
		case there && r.h.FinalRoom[place].Who != op.Who:
			r.report("%q is %s's and stands there as %s's (#%d)", op.Text, op.Who, r.h.FinalRoom[place].Who, op.ID)
		case there && op.Outcome == OK && op.Name != "" && r.h.FinalRoom[place].Nick != op.Name:
			r.report("%q was said as %s and stands there as %s's (#%d)", op.Text, op.Name, r.h.FinalRoom[place].Nick, op.ID)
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
func (r *roomCheck) checkOrder() {
	var said []Op
	spoken := map[int]Op{} // newest line of each seat so far
	for _, op := range r.h.Ops {
		if _, there := r.at[op.Text]; op.Kind == Post && there {
			said = append(said, op)
		}
	}
	slices.SortFunc(said, func(a, b Op) int { return cmp.Compare(a.Call, b.Call) })
	for _, op := range said {
		last, any := spoken[op.Seat]
		if any && r.at[last.Text] > r.at[op.Text] {
			r.report("%q stands before %q, which its author said first (#%d, #%d)", op.Text, last.Text, op.ID, last.ID)
		}
		spoken[op.Seat] = op
	}
	slices.SortFunc(said, func(a, b Op) int { return cmp.Compare(r.at[a.Text], r.at[b.Text]) })
	var newest Op // the line with the latest call so far
	for _, op := range said {
		if op.Return < newest.Call {
			r.report("%q was accepted before %q was said, and stands after it (#%d, #%d)", op.Text, newest.Text, op.ID, newest.ID)
		}
		if op.Call > newest.Call {
			newest = op
		}
	}
}

// checkReads checks that each read shows everything accepted before it and nothing posted after
// it, and that reads agree with each other.
func (r *roomCheck) checkReads() {
	type event struct {
		order int64
		size  int // number of lines in the room
		op    Op
	}
	var least, most []event // lower and upper bounds on the size of the room over time
	for _, op := range r.h.Ops {
		place, there := r.at[op.Text]
		switch {
		case op.Kind == Post && op.Outcome == OK && there:
			least = append(least, event{op.Return, place + 1, op})
		case op.Kind == Read && op.Outcome == OK:
			least = append(least, event{op.Return, op.Said, op})
		}
		if op.Kind == Post && there {
			most = append(most, event{op.Call, place, op})
		}
	}
	slices.SortFunc(least, func(a, b event) int { return cmp.Compare(a.order, b.order) })
	for i := 1; i < len(least); i++ {
		if least[i].size < least[i-1].size {
			least[i].size, least[i].op = least[i-1].size, least[i-1].op
		}
	}
	slices.SortFunc(most, func(a, b event) int { return cmp.Compare(a.order, b.order) })
	for i := len(most) - 2; i >= 0; i-- {
		if most[i].size > most[i+1].size {
			most[i].size, most[i].op = most[i+1].size, most[i+1].op
		}
	}
	before := func(x event, order int64) int { return cmp.Compare(x.order, order) }
	for _, op := range r.h.Ops {
		if op.Kind != Read || op.Outcome != OK {
			continue
		}
		if op.Said > len(r.h.FinalRoom) || !slices.Equal(r.h.FinalRoom[max(0, op.Said-keeps):op.Said], op.Lines) {
			r.report("a read through %s showed %v, which were never the newest lines of the room (#%d)", op.Node, op.Lines, op.ID)
			continue
		}
		if i, _ := slices.BinarySearchFunc(least, op.Call, before); i > 0 && least[i-1].size > op.Said {
			r.report("a read through %s showed %d lines, though %d were there before it began: see #%d (#%d)", op.Node, op.Said, least[i-1].size, least[i-1].op.ID, op.ID)
		}
		if i, _ := slices.BinarySearchFunc(most, op.Return, before); i < len(most) && most[i].size < op.Said {
			r.report("a read through %s showed line %d, which was said after it had returned: see #%d (#%d)", op.Node, most[i].size, most[i].op.ID, op.ID)
		}
	}
}

// checkApplied checks that each process applied a gapless part of the room in its order.
func (r *roomCheck) checkApplied() {
	for _, t := range r.h.Applied {
		if len(t.Lines) == 0 {
			continue
		}
		first, there := r.at[t.Lines[0].Text]
		if !there {
			r.report("%s/%d applied %q, which the room has not", t.Node, t.Process, t.Lines[0].Text)
			continue
		}
		for i, l := range t.Lines {
			if first+i >= len(r.h.FinalRoom) || r.h.FinalRoom[first+i] != l {
				r.report("%s/%d applied %q in another place than others: as line %d", t.Node, t.Process, l.Text, first+i)
				break
			}
		}
	}
}
