package queue

import (
	"slices"
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
)

// Limits on the drafts that are stored for other places. The memory charged to a channel includes these drafts.
const (
	MaxDrafts     = 32
	maxDraftBytes = 48 << 10
	lineOverhead  = 256 // bytes charged per line, including the name of the place
)

// UnknownPlace is the Draft.Place of lines that were typed while a command to switch places was still pending.
const UnknownPlace = "elsewhere"

// Draft holds the unsent lines of a place.
type Draft struct {
	Place  string
	Joined id.Event // the event at which the user joined the room; distinguishes the room from a later room with the same name
	Lines  []string // the unsent lines; when the draft is restored, the first line goes into the prompt
}

func (d Draft) size() (n int) {
	for _, l := range d.Lines {
		n += lineOverhead + len(l)
	}
	return n
}

// StashedDrafts returns the drafts stored for other places, oldest first. The caller must not modify them.
func (q *Queue) StashedDrafts() []Draft { return q.parked }

// HasSpaceForDraft reports whether d can be stored without evicting another draft.
func (q *Queue) HasSpaceForDraft(d Draft) bool {
	n, places := d.size(), 1
	for _, other := range q.parked {
		n += other.size()
		if other.Place != d.Place {
			places++
		}
	}
	return n <= maxDraftBytes && places <= MaxDrafts
}

// StashDraft stores d for its place, appending it to any draft already stored there. If the limits are exceeded, it
// evicts the oldest drafts and returns them. If d alone is too large, it returns d instead of storing it.
func (q *Queue) StashDraft(d Draft) (evicted []Draft) {
	for _, existing := range q.TakeStashedDrafts(func(other Draft) bool { return other.Place == d.Place && other.Joined == d.Joined }) {
		d.Lines = slices.Concat(existing.Lines, d.Lines)
	}
	if d.size() > maxDraftBytes {
		return []Draft{d}
	}
	for !q.HasSpaceForDraft(d) {
		evicted, q.parked = append(evicted, q.parked[0]), slices.Delete(q.parked, 0, 1)
	}
	q.parked = append(q.parked, d)
	return evicted
}

// TakeStashedDrafts removes and returns the stored drafts for which match returns true.
func (q *Queue) TakeStashedDrafts(match func(Draft) bool) (taken []Draft) {
	q.parked = slices.DeleteFunc(q.parked, func(d Draft) bool {
		if !match(d) {
			return false
		}
		taken = append(taken, d)
		return true
	})
	return taken
}

// TakeLinesToRestore removes the unsent lines that are waiting to go back into the prompt, and returns them. It is
// called when the user leaves their place.
func (q *Queue) TakeLinesToRestore() (lines []string) {
	lines, q.returned = q.returned, nil
	return lines
}

// Drafts returns all unsent message text, grouped by place. The draft of currentPlace, if any, comes last.
func (q *Queue) Drafts(currentPlace string) []Draft {
	own, later := Draft{Place: currentPlace, Lines: slices.Clone(q.returned)}, Draft{Place: UnknownPlace}
	to := &own
	if q.request.line.Moves() {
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

// PushPlaceSwitchShortcut queues a keyboard shortcut that switches places. The draft is moved from the prompt into
// the queued line, because the following keystrokes are for the new place.
func (q *Queue) PushPlaceSwitchShortcut(key string) {
	ed := q.screen.Editor
	l, _ := chat.ParseKey(key, ed.Typed())
	ed.SetDraft("")
	if strings.TrimSpace(l.Draft) == "" {
		l.Draft = ""
	}
	q.Push(l)
	q.recordRequestedPlaceSwitch()
}

// returnDraftToPrompt takes the draft that was saved with a queued place-switching shortcut, and makes it the next
// line to go back into the prompt.
func (q *Queue) returnDraftToPrompt(l chat.Line) {
	if l.Draft != "" {
		q.returned = slices.Insert(q.returned, 0, l.Draft)
	}
}
