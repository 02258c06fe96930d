package push

import (
	"runtime"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/fsmtime"
)

const (
	eventsPerRead  = 1024
	membersPerLock = 100
)

// Feed provides the applied events. See fanout.Feed.
type Feed interface {
	Head() uint64
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	Watch(wake func()) (stop func())
}

// scanner sorts either the calls or the other messages that a node applies into the mailboxes of their recipients.
type scanner struct {
	view      func(func(*fsm.State))
	feed      Feed
	wall      func() time.Time
	mailboxes mailboxes
	forCalls  bool

	followsFeed bool // the cursor is valid
	cursor      uint64
	last        id.Event // the event at the cursor
}

// leaveFeed makes the next scan continue with the messages in memory. Call it if the scanner pauses for long.
func (s *scanner) leaveFeed() { s.followsFeed = false }

// scan handles the messages that were posted or edited since the last scan, and reports whether there were any recent
// ones. The first scan handles the messages in memory.
func (s *scanner) scan() (found bool) {
	if !s.followsFeed {
		return s.scanHistory()
	}
	for head := s.feed.Head(); s.cursor < head; {
		events, next, skipped := s.feed.Next(s.cursor, eventsPerRead)
		if skipped > 0 || len(events) == 0 {
			return s.scanHistory() || found
		}
		s.cursor = next
		s.last = events[len(events)-1].ID
		byPlace := map[string][]history.Message{}
		for i := range events {
			if e := &events[i]; s.isWanted(e) {
				byPlace[e.Place] = append(byPlace[e.Place], mention.MessageOf(s.view, e))
			}
		}
		for place, messages := range byPlace {
			found = s.distribute(place, messages) || found
		}
	}
	return found
}

// isWanted reports whether an event may concern the scanner. An edit can add a mention, but no call.
func (s *scanner) isWanted(e *turn.Event) bool {
	return (e.Kind == turn.Said && e.Call == s.forCalls) || (e.Kind == turn.Amended && !s.forCalls)
}

// scanHistory handles the messages in memory that follow the last scanned event, and moves the cursor to the head of
// the feed. The feed may then repeat a message, which a mailbox ignores.
func (s *scanner) scanHistory() (found bool) {
	after := s.last
	var places []string
	s.view(func(st *fsm.State) {
		places = st.History().Keys()
		s.cursor = s.feed.Head()
		s.last = archival.End(st.Applied())
	})
	s.followsFeed = true
	for _, place := range places {
		messages := fsm.Query(s.view, func(st *fsm.State) []history.Message { return st.History().After(place, after) })
		found = s.distribute(place, messages) || found
	}
	return found
}

// distribute adds the recent messages of a place to the mailboxes of the users to whom they are addressed. It reports
// whether there were recent messages.
func (s *scanner) distribute(place string, messages []history.Message) bool {
	now := time.Now()
	clock := s.wall()
	age := func(m *history.Message) time.Duration { return max(0, clock.Sub(fsmtime.ToTime(m.Wall))) }
	var recent []*history.Message
	for i := range messages {
		if m := &messages[i]; m.Call == s.forCalls && age(m) <= MaxAge {
			recent = append(recent, m)
		}
	}
	if len(recent) == 0 {
		return false
	}
	if s.forCalls {
		recent = newestOfEachAuthor(recent)
	}
	var lanes []lane
	for _, m := range recent {
		lanes = append(lanes, s.laneOf(m))
	}
	for _, who := range s.subscribers(place) {
		var rule mention.Rule
		var read id.Event
		s.view(func(st *fsm.State) {
			rule = mention.NewRuleForOwner(s.view, st, who)
			read = readPosition(st, who, place)
		})
		for i, m := range recent {
			if m.ID.After(read) && rule.Classify(place, m) == mention.ForUser {
				s.mailboxes.of(mailboxKey{who, lanes[i]}).add(place, newEntry(m, age(m), now))
			}
		}
		runtime.Gosched() // Sessions must not wait for the scan of a large room.
	}
	return true
}

// newestOfEachAuthor returns as many calls of each author as a mailbox can hold, in their order. An author's calls in a
// place address the same users, so no phone misses its push. Without this limit, each rest of the loop would make the
// next scan of a fast storm longer.
func newestOfEachAuthor(calls []*history.Message) (newest []*history.Message) {
	counts := map[id.Identity]int{}
	for _, m := range slices.Backward(calls) {
		counts[m.From]++
		if counts[m.From] <= maxEntries {
			newest = append(newest, m)
		}
	}
	slices.Reverse(newest)
	return newest
}

func (s *scanner) laneOf(m *history.Message) lane {
	switch {
	case !m.Call:
		return mentions
	case m.To == "" && fsm.Query(s.view, func(st *fsm.State) bool { return record.CountsAsBot(st, m.From) }):
		return botCalls
	}
	return personalCalls
}

// subscribers returns the users in a place who get pushes.
func (s *scanner) subscribers(place string) (all []id.Identity) {
	one, other, direct := room.Partners(place)
	members := []id.Identity{one, other}
	if !direct {
		s.view(func(st *fsm.State) { members = st.Rooms().Crowd(place) })
	}
	for some := range slices.Chunk(members, membersPerLock) {
		s.view(func(st *fsm.State) {
			for _, who := range some {
				if topicOf(st, who) != "" {
					all = append(all, who)
				}
			}
		})
	}
	return all
}
