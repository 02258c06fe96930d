package queue

import (
	"iter"
	"slices"
	"strings"
	"time"

	"moniker/fsm/id"
)

// Limits on the drafts that are stored for other places. The memory charged to a channel includes these drafts.
const (
	MaxDrafts     = 32
	maxDraftBytes = 48 << 10
	lineOverhead  = 256 // bytes charged per line, including the name of the place
)

// Draft is the unsent lines of one place.
type Draft struct {
	Place  string
	Joined id.Event // the event at which the user joined the room; tells it from a later room with the same name
	Lines  []Unsent // the first line returns to the prompt first
}

// Texts returns the texts of lines.
func Texts(lines []Unsent) (texts []string) {
	for _, u := range lines {
		texts = append(texts, u.Text)
	}
	return texts
}

// groupByPlace returns the drafts that the lines make, in the order of their first lines.
func groupByPlace(lines []Unsent) (all []Draft) {
	for _, u := range lines {
		i := slices.IndexFunc(all, func(d Draft) bool { return d.Place == u.Audience.Place })
		if i < 0 {
			i = len(all)
			all = append(all, Draft{Place: u.Audience.Place, Joined: u.Audience.joined})
		}
		all[i].Lines = append(all[i].Lines, u)
	}
	return all
}

func (q *Queue) isHere(u Unsent) bool { return u.Audience.Place == q.here }

// isNear reports whether a kept line is for the current place, or for one to which the user is on the way.
func (q *Queue) isNear(u Unsent) bool { return q.isHere(u) || u.Audience.behind != 0 }

func (q *Queue) keep(u Unsent) {
	q.kept = append(q.kept, u)
	q.mayRefill = true
}

func (q *Queue) takeKept(match func(Unsent) bool) (taken []Unsent) {
	q.kept = slices.DeleteFunc(q.kept, func(u Unsent) bool {
		if !match(u) {
			return false
		}
		taken = append(taken, u)
		return true
	})
	return taken
}

// Returned returns the lines that wait for the prompt.
func (q *Queue) Returned() (lines []Unsent) {
	for _, u := range q.kept {
		if q.isNear(u) {
			lines = append(lines, u)
		}
	}
	return lines
}

// NeedsRefill reports whether Refill is due. It waits until the queue is idle, because a waiting line may switch
// places. A prompt that the user has erased stays empty.
func (q *Queue) NeedsRefill() bool { return q.mayRefill && q.Idle() && !q.Prompt.editor.Pasting() }

// Refill returns the next line of the current place to an empty prompt. NeedsRefill must be true.
func (q *Queue) Refill() {
	q.mayRefill = false
	if q.Prompt.editor.Blank() && (q.restore(slices.Backward(q.kept), q.isAstray) || q.restore(slices.All(q.kept), q.isHere)) {
		q.moveKeptToHistory(q.isAstray)
		q.record(refilled)
		q.sight.refilledAt = time.Now()
	}
}

// restore moves the first kept line that matches, in the given order, into the prompt. It reports whether there is one.
func (q *Queue) restore(order iter.Seq2[int, Unsent], match func(Unsent) bool) bool {
	for i, u := range order {
		if match(u) {
			q.Prompt.put(u)
			q.kept = slices.Delete(q.kept, i, i+1)
			return true
		}
	}
	return false
}

// withdrawReturnedLine takes an untouched line out of the prompt again.
func (q *Queue) withdrawReturnedLine() {
	if q.Prompt.untouched && !q.Prompt.editor.ShowsHistory() {
		q.kept = slices.Insert(q.kept, 0, q.Prompt.take())
	}
}

// closeDrafts turns the drafts of the current place into held lines. The user has written another message since, and
// does not expect to continue them.
func (q *Queue) closeDrafts() {
	for i, u := range q.kept {
		q.kept[i].Held = u.Held || q.isHere(u)
	}
}

// Stashed returns the drafts of other places, oldest first.
func (q *Queue) Stashed() []Draft {
	return groupByPlace(slices.DeleteFunc(slices.Clone(q.kept), q.isNear))
}

// fits reports whether drafts are within the limits.
func fits(all ...Draft) bool {
	size, places := 0, map[string]bool{}
	for _, d := range all {
		places[d.Place] = true
		for _, u := range d.Lines {
			size += lineOverhead + len(u.Text)
		}
	}
	return size <= maxDraftBytes && len(places) <= MaxDrafts
}

// HasSpaceFor reports whether d can be stored without evicting another draft.
func (q *Queue) HasSpaceFor(d Draft) bool { return fits(append(q.Stashed(), d)...) }

// Stash adds d to the draft of its place, and returns the oldest drafts if they no longer fit. If d alone is too
// large, Stash returns d instead.
func (q *Queue) Stash(d Draft) (evicted []Draft) {
	if !fits(d) {
		return []Draft{d}
	}
	for _, u := range d.Lines {
		u.Audience.Place, u.Audience.joined = d.Place, d.Joined
		q.keep(u)
	}
	for all := q.Stashed(); !fits(all...); all = all[1:] {
		evicted = append(evicted, q.TakeStashed(func(place string, _ id.Event) bool { return place == all[0].Place })...)
	}
	return evicted
}

// TakeStashed removes and returns the drafts of the other places that match.
func (q *Queue) TakeStashed(match func(place string, joined id.Event) bool) []Draft {
	return groupByPlace(q.takeKept(func(u Unsent) bool { return !q.isNear(u) && match(u.Audience.Place, u.Audience.joined) }))
}

// Drafts returns all unsent messages by place. The draft of the current place, if any, comes last.
func (q *Queue) Drafts() []Draft {
	lines := q.Returned()
	if u := q.Prompt.value(); strings.TrimSpace(u.Text) != "" {
		lines = slices.Insert(lines, 0, u)
	}
	for _, l := range q.waiting {
		if l.PostsOrEdits() {
			lines = append(lines, l.held())
		}
	}
	elsewhere := groupByPlace(slices.DeleteFunc(slices.Clone(lines), q.isHere))
	here := groupByPlace(slices.DeleteFunc(lines, func(u Unsent) bool { return !q.isHere(u) }))
	return slices.Concat(q.Stashed(), elsewhere, here)
}

// SaveToHistory appends the unsent lines of a place to the prompt history, and notifies the user.
func (q *Queue) SaveToHistory(title string, lines ...Unsent) {
	if len(lines) > 0 {
		q.Prompt.remember(lines...)
		q.screen.ShowResponse(q.screen.Text("What you typed for %s was not sent. To get it back, press Up.", title))
	}
}
