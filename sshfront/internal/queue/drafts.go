package queue

import (
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
)

// Bounds of the drafts that wait in other places. They are part of what a channel is charged.
const (
	MaxDrafts     = 32
	maxDraftBytes = 48 << 10
	lineOverhead  = 256 // with the name of the place
)

// Unknown is the place of lines that were typed after a command to go somewhere, before that was done.
const Unknown = "elsewhere"

// Draft holds the unsent lines of a place.
type Draft struct {
	Place  string
	Joined id.Event // when the user had joined the room, because a later room may have the same name
	Lines  []string // the first is for the prompt
}

func (d Draft) bytes() (n int) {
	for _, l := range d.Lines {
		n += lineOverhead + len(l)
	}
	return n
}

// Parked returns the drafts that wait in other places, the oldest first. The caller does not change them.
func (q *Queue) Parked() []Draft { return q.parked }

// Fits reports whether Park would keep all other drafts.
func (q *Queue) Fits(d Draft) bool {
	n, places := d.bytes(), 1
	for _, other := range q.parked {
		n += other.bytes()
		if other.Place != d.Place {
			places++
		}
	}
	return n <= maxDraftBytes && places <= MaxDrafts
}

// Park lets a draft wait in its place, after what waits there. It returns the oldest drafts if they have
// to make room, or d if that is too large by itself.
func (q *Queue) Park(d Draft) (over []Draft) {
	for _, there := range q.Unpark(func(other Draft) bool { return other.Place == d.Place && other.Joined == d.Joined }) {
		d.Lines = slices.Concat(there.Lines, d.Lines)
	}
	if d.bytes() > maxDraftBytes {
		return []Draft{d}
	}
	for !q.Fits(d) {
		over, q.parked = append(over, q.parked[0]), slices.Delete(q.parked, 0, 1)
	}
	q.parked = append(q.parked, d)
	return over
}

// Unpark removes the waiting drafts for which is returns true, and returns them.
func (q *Queue) Unpark(is func(Draft) bool) (taken []Draft) {
	q.parked = slices.DeleteFunc(q.parked, func(d Draft) bool {
		if !is(d) {
			return false
		}
		taken = append(taken, d)
		return true
	})
	return taken
}

// TakeReturned removes the returned lines and returns them, because the user leaves their place.
func (q *Queue) TakeReturned() (lines []string) {
	lines, q.returned = q.returned, nil
	return lines
}

// Drafts returns all that was typed as a message and not sent. The last draft is that of here, which is
// the place that the user looks at, if it has one.
func (q *Queue) Drafts(here string) []Draft {
	own, later := Draft{Place: here, Lines: slices.Clone(q.returned)}, Draft{Place: Unknown}
	to := &own
	if q.flight.line.Moves() {
		to = &later
	}
	add := func(at int, text string) {
		if strings.TrimSpace(text) != "" {
			to.Lines = slices.Insert(to.Lines, at, text)
		}
	}
	for _, l := range q.waiting {
		add(0, l.Draft)
		if l.Says() {
			add(len(to.Lines), l.Typed)
		} else if l.Moves() {
			to = &later
		}
	}
	add(0, q.screen.Editor.Typed())
	return slices.DeleteFunc(append(slices.Clone(q.parked), later, own), func(d Draft) bool { return len(d.Lines) == 0 })
}

// PushKey adds a key that goes to another place. The draft leaves the prompt with it, because the keys
// that follow are for that place.
func (q *Queue) PushKey(key string) {
	ed := q.screen.Editor
	l, _ := chat.ParseKey(key, ed.Typed())
	ed.SetDraft("")
	if strings.TrimSpace(l.Draft) == "" {
		l.Draft = ""
	}
	q.Push(l)
	q.goesElsewhere()
}

// returnDraft makes the draft that a key has taken the next line for the prompt.
func (q *Queue) returnDraft(l chat.Line) {
	if l.Draft != "" {
		q.returned = slices.Insert(q.returned, 0, l.Draft)
	}
}
