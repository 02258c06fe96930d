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
	"moniker/sshfront/text/fsmtime"
)

const (
	eventsPerRead  = 1024
	membersPerLock = 100
)

// Feed provides the applied events. See host.Feed.
type Feed interface {
	Head() uint64
	Next(after uint64, limit int) (events []turn.Event, next uint64, skipped int)
	Watch(wake func()) (stop func())
}

// scanner sorts the messages that a leader applies into the mailboxes of their recipients.
type scanner struct {
	view      func(func(*fsm.State))
	feed      Feed
	wall      func() time.Time
	cursor    uint64
	last      id.Event // the event at the cursor
	peeked    uint64   // the cursor of hasNewCall
	mailboxes map[mailboxKey]*mailbox
}

// newScanner returns a scanner that has scanned the recent messages in memory.
func newScanner(view func(func(*fsm.State)), feed Feed, wall func() time.Time) *scanner {
	s := &scanner{view: view, feed: feed, wall: wall, mailboxes: map[mailboxKey]*mailbox{}}
	s.scanHistory()
	return s
}

// hasNewCall reports whether a call has arrived that needs a scan. It reads only a flag of each event, because a scan
// after every message would cost too much in a large room.
func (s *scanner) hasNewCall() bool {
	events, next, _ := s.feed.Next(max(s.peeked, s.cursor), eventsPerRead) // the next poll finds what this leaves out
	s.peeked = next
	return slices.ContainsFunc(events, func(e turn.Event) bool { return e.Kind == turn.Said && e.Call })
}

// scan handles the messages that were posted or edited since the last call.
func (s *scanner) scan() {
	for head := s.feed.Head(); s.cursor < head; {
		events, next, skipped := s.feed.Next(s.cursor, eventsPerRead)
		if skipped > 0 || len(events) == 0 {
			s.scanHistory()
			return
		}
		s.cursor = next
		s.last = events[len(events)-1].ID
		byPlace := map[string][]history.Message{}
		for i := range events {
			if e := &events[i]; e.Kind == turn.Said || e.Kind == turn.Amended {
				byPlace[e.Place] = append(byPlace[e.Place], mention.MessageOf(s.view, e))
			}
		}
		for place, messages := range byPlace {
			s.distribute(place, messages)
		}
	}
}

// scanHistory handles the messages in memory that follow the last scanned event, and moves the cursor to the head of
// the feed. The feed may then repeat a message, which a mailbox ignores.
func (s *scanner) scanHistory() {
	after := s.last
	var places []string
	s.view(func(st *fsm.State) {
		places = st.History().Keys()
		s.cursor = s.feed.Head()
		s.last = archival.End(st.Applied())
	})
	for _, place := range places {
		messages := fsm.Query(s.view, func(st *fsm.State) []history.Message { return st.History().After(place, after) })
		s.distribute(place, messages)
	}
}

// distribute adds the recent messages of a place to the mailboxes of the users to whom they are addressed.
func (s *scanner) distribute(place string, messages []history.Message) {
	now := time.Now()
	clock := s.wall()
	age := func(m *history.Message) time.Duration { return max(0, clock.Sub(fsmtime.ToTime(m.Wall))) }
	var recent []*history.Message
	for i := range messages {
		if m := &messages[i]; age(m) <= maxAge {
			recent = append(recent, m)
		}
	}
	if len(recent) == 0 {
		return
	}
	for _, who := range s.subscribers(place) {
		var rule mention.Rule
		var read id.Event
		s.view(func(st *fsm.State) {
			rule = ruleOf(s.view, st, who)
			read = readPosition(st, who, place)
		})
		for _, m := range recent {
			if m.ID.After(read) && rule.Classify(place, m) == mention.ForUser {
				s.mailboxOf(mailboxKey{who, m.Call}).add(place, newEntry(m, age(m), now))
			}
		}
		runtime.Gosched() // Sessions must not wait for the scan of a large room.
	}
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

func (s *scanner) mailboxOf(key mailboxKey) *mailbox {
	if s.mailboxes[key] == nil {
		s.mailboxes[key] = newMailbox(key)
	}
	return s.mailboxes[key]
}
