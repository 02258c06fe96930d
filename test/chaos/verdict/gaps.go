package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

const recapMax = 20 // number of history messages that a session is shown when it enters a room

// checkNoGapsOrRepeats checks that every session was shown each message of its room exactly once after entering the
// room. It also checks that messages above the unread marker had been shown before.
func checkNoGapsOrRepeats(w *messageIndex) Finding {
	f := passingFinding("No gap, no repeat", "every session was shown every message of its room, once")
	var all []string
	for _, s := range w.visits {
		all = append(all, w.findGaps(s)...)
	}
	all = append(all, w.findRepeats()...)
	all = append(all, w.findUnseenMarkedRead()...)
	f.Numbers = fmt.Sprintf("%d messages on screens; %d sessions were told that they skipped messages", len(w.run.Lines), len(w.skips))
	return withViolations(f, all)
}

// findGaps returns a violation for each gap between two messages that a session was shown. It also reports if the
// session was shown too little history on entering the lobby.
func (w *messageIndex) findGaps(s roomVisit) []string {
	var all []string
	var last *record.ScreenMessage
	old := 0
	for i := range s.lines {
		l := &s.lines[i]
		if l.IsHistory {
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
		case last == nil && at > 0 && old < recapMax && l.Place == "#lobby" && !w.hasSkipNotice(s.session, 0, l.At) && !w.wasShownEarlier(s, w.places[l.Place][at-1]):
			all = append(all, fmt.Sprintf("%s entered %s and was shown %d old messages, starting with %s, although %d messages precede it",
				s.session, l.Place, old, l.Text, at))
		case last == nil || last.Place != l.Place:
		case at > w.index[last.Text]+1 && !w.hasSkipNotice(s.session, last.At, l.At):
			all = append(all, fmt.Sprintf("%s was shown %s and then %s, but not %s between them, at %s",
				s.session, last.Text, l.Text, w.places[l.Place][w.index[last.Text]+1], formatDuration(l.At)))
		}
		last = l
	}
	return all
}

// hasSkipNotice reports whether the session was notified of skipped messages in the given interval.
func (w *messageIndex) hasSkipNotice(at sessionID, from, to time.Duration) bool {
	for _, s := range w.skips[at] {
		if s.At >= from-clockTolerance && s.At <= to+clockTolerance {
			return true
		}
	}
	return false
}

// findRepeats returns the messages that a session was wrongly shown twice. A message must not appear twice during one
// stay in a room, and must never appear twice as a new message.
func (w *messageIndex) findRepeats() []string {
	var all []string
	live := map[sessionID]map[string]bool{}
	for _, s := range w.visits {
		if live[s.session] == nil {
			live[s.session] = map[string]bool{}
		}
		shown := map[string]bool{}
		for _, l := range s.lines {
			if shown[l.Text] || (!l.IsHistory && live[s.session][l.Text]) {
				all = append(all, fmt.Sprintf("%s was shown %s twice, at %s", s.session, l.Text, formatDuration(l.At)))
			}
			shown[l.Text] = true
			if !l.IsHistory {
				live[s.session][l.Text] = true
			}
		}
	}
	return all
}

// findUnseenMarkedRead returns the messages that appeared above the unread marker although the user had never been
// shown them. It ignores the user's own messages and messages from before the user's first login. It also ignores
// rooms other than the lobby, because the record lacks when the user joined them.
func (w *messageIndex) findUnseenMarkedRead() []string {
	var all []string
	firstLogin := map[string]time.Duration{} // time of each identity's first login
	for _, op := range w.run.Ops {
		if at, ok := firstLogin[op.Identity]; op.Kind == record.Claim && op.Outcome == record.OK && (!ok || op.Return < at) {
			firstLogin[op.Identity] = op.Return
		}
	}
	missed := func(l record.ScreenMessage, identity string) bool {
		op, at := w.posts[l.Text], firstLogin[identity]
		return op != nil && op.Identity != identity && at > 0 && op.Call > at && l.Place == "#lobby"
	}
	seen := map[string]map[string]bool{} // the texts shown to each identity
	skips := map[string]bool{}
	for at := range w.skips {
		skips[w.identities[at.client]] = true
	}
	marked := map[sessionID]map[int]bool{}
	for _, s := range w.visits {
		for _, l := range s.lines {
			if l.BelowMarker {
				if marked[s.session] == nil {
					marked[s.session] = map[int]bool{}
				}
				marked[s.session][s.roomEntries] = true
			}
		}
	}
	for _, l := range w.run.Lines {
		identity := w.identities[l.Client]
		if seen[identity] == nil {
			seen[identity] = map[string]bool{}
		}
		above := l.IsHistory && !l.BelowMarker && marked[sessionID{l.Client, l.Session}][l.RoomEntries]
		if above && !seen[identity][l.Text] && !skips[identity] && missed(l, identity) {
			all = append(all, fmt.Sprintf("%s was shown %s above the marker for unread messages, but no session with that key had shown it before (at %s)",
				sessionID{l.Client, l.Session}, l.Text, formatDuration(l.At)))
		}
		seen[identity][l.Text] = true
	}
	return all
}

// wasShownEarlier reports whether the session already saw a message during an earlier stay in the room. The server
// does not repeat such messages when the session returns to the room.
func (w *messageIndex) wasShownEarlier(s roomVisit, text string) bool {
	return slices.ContainsFunc(w.visits, func(v roomVisit) bool {
		return v.session == s.session && v.roomEntries < s.roomEntries && slices.ContainsFunc(v.lines, func(l record.ScreenMessage) bool { return l.Text == text })
	})
}
