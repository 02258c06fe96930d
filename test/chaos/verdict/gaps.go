package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

const recapMax = 20 // old messages that a session is shown when it enters a room

// noGaps checks that every session was shown each message of its room exactly once from entering
// it, and that messages above the marker for unread ones had been shown before.
func noGaps(w *runView) Finding {
	f := lawHeld("No gap, no repeat", "every session was shown every message of its room, once")
	var all []string
	for _, s := range w.visits {
		all = append(all, w.gaps(s)...)
	}
	all = append(all, w.repeats()...)
	all = append(all, w.wronglyRead()...)
	f.Numbers = fmt.Sprintf("%d messages on screens; %d sessions were told that they skipped messages", len(w.run.Lines), len(w.skips))
	return withBreaches(f, all)
}

// gaps returns the messages that are missing between two that a session was shown, or before the
// first if it was shown fewer old messages than it should.
func (w *runView) gaps(s visit) []string {
	var all []string
	var last *record.Line
	old := 0
	for i := range s.lines {
		l := &s.lines[i]
		if l.Old {
			old++
		}
	}
	for i := range s.lines {
		l := &s.lines[i]
		if !strings.HasPrefix(l.Place, "#") {
			continue
		}
		at, ok := w.index[l.Text]
		if !ok {
			continue
		}
		switch {
		case last == nil && at > 0 && old < recapMax && l.Place == "#lobby" && !w.skipped(s.session, 0, l.At) && !w.shownBefore(s, w.places[l.Place][at-1]):
			all = append(all, fmt.Sprintf("%s entered %s and was shown %d old messages, starting with %s, although %d messages precede it",
				s.session, l.Place, old, l.Text, at))
		case last == nil || last.Place != l.Place:
		case at > w.index[last.Text]+1 && !w.skipped(s.session, last.At, l.At):
			all = append(all, fmt.Sprintf("%s was shown %s and then %s, but not %s between them, at %s",
				s.session, last.Text, l.Text, w.places[l.Place][w.index[last.Text]+1], roundMS(l.At)))
		}
		last = l
	}
	return all
}

// skipped reports whether the session was told about skipped messages in that time.
func (w *runView) skipped(at sessionID, from, to time.Duration) bool {
	for _, s := range w.skips[at] {
		if s.At >= from-clockError && s.At <= to+clockError {
			return true
		}
	}
	return false
}

// repeats returns the messages that a session was shown twice in one visit to a room, or twice as
// new.
func (w *runView) repeats() []string {
	var all []string
	live := map[sessionID]map[string]bool{}
	for _, s := range w.visits {
		if live[s.session] == nil {
			live[s.session] = map[string]bool{}
		}
		shown := map[string]bool{}
		for _, l := range s.lines {
			if shown[l.Text] || (!l.Old && live[s.session][l.Text]) {
				all = append(all, fmt.Sprintf("%s was shown %s twice, at %s", s.session, l.Text, roundMS(l.At)))
			}
			shown[l.Text] = true
			if !l.Old {
				live[s.session][l.Text] = true
			}
		}
	}
	return all
}

// wronglyRead returns the messages above the marker that the user had never been shown, although
// they count as read. Three kinds are excluded: messages from before the user's first login,
// messages of rooms other than the lobby, because the record lacks when the user joined them, and
// the user's own messages.
func (w *runView) wronglyRead() []string {
	var all []string
	came := map[string]time.Duration{} // by identity: the first login
	for _, op := range w.run.Ops {
		if at, ok := came[op.Identity]; op.Kind == record.Claim && op.Outcome == record.OK && (!ok || op.Return < at) {
			came[op.Identity] = op.Return
		}
	}
	missed := func(l record.Line, who string) bool {
		op, at := w.posts[l.Text], came[who]
		return op != nil && op.Identity != who && at > 0 && op.Call > at && l.Place == "#lobby"
	}
	seen := map[string]map[string]bool{} // by identity
	skips := map[string]bool{}
	for at := range w.skips {
		skips[w.identities[at.client]] = true
	}
	marked := map[sessionID]map[int]bool{}
	for _, s := range w.visits {
		for _, l := range s.lines {
			if l.Below {
				if marked[s.session] == nil {
					marked[s.session] = map[int]bool{}
				}
				marked[s.session][s.arrival] = true
			}
		}
	}
	for _, l := range w.run.Lines {
		who := w.identities[l.Client]
		if seen[who] == nil {
			seen[who] = map[string]bool{}
		}
		above := l.Old && !l.Below && marked[sessionID{l.Client, l.Session}][l.Arrival]
		if above && !seen[who][l.Text] && !skips[who] && missed(l, who) {
			all = append(all, fmt.Sprintf("%s was shown %s above the marker for unread messages, but no session with that key had shown it before (at %s)",
				sessionID{l.Client, l.Session}, l.Text, roundMS(l.At)))
		}
		seen[who][l.Text] = true
	}
	return all
}

// shownBefore reports whether the session was shown a text in an earlier visit. A terminal that returns to a
// room is not shown those messages again.
func (w *runView) shownBefore(s visit, text string) bool {
	return slices.ContainsFunc(w.visits, func(v visit) bool {
		return v.session == s.session && v.arrival < s.arrival && slices.ContainsFunc(v.lines, func(l record.Line) bool { return l.Text == text })
	})
}
