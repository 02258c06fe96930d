package timeline

import (
	"cmp"
	"hash/crc32"
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/screen"
)

// MaxMentions is the maximum length of ScrollbackState.Mentions.
const MaxMentions = 50

// ScrollbackState records facts about a terminal's earlier output that cannot be derived from the replicated state.
type ScrollbackState struct {
	Mentions []id.Event // IDs of the most recently printed room mentions, even if edited later; the slice is copy-on-write
	Hidden   id.Event   // focus mode may have hidden changes after this event; zero if it hid none
	Topic    uint32     // CRC-32 of the topic of the user's place
}

// recordMention remembers a printed mention. It ignores direct messages.
func (s *ScrollbackState) recordMention(m *history.Message) {
	if m.To == "" && !slices.Contains(s.Mentions, m.ID) {
		s.Mentions = append(slices.Clip(s.Mentions[max(0, len(s.Mentions)+1-MaxMentions):]), m.ID)
	}
}

// recordTopicIfChanged remembers a topic as printed. It returns false if that topic was the last one printed.
func (s *ScrollbackState) recordTopicIfChanged(text string) bool {
	was := s.Topic
	s.Topic = crc32.ChecksumIEEE([]byte(text))
	return s.Topic != was
}

// shouldShowChanges reports whether edits and other changes to the message m are shown when focus mode is off.
// Changes are shown if the terminal has shown, or would show, the message itself.
func (t *Timeline) shouldShowChanges(place string, m *history.Message) bool {
	if place == t.Place || isConversation(place) || slices.Contains(t.Printed.Mentions, m.ID) {
		return true
	}
	rule := t.mentionRule()
	return rule.Classify(place, m) == mention.ForUser
}

// recordChangeVisibility records whether a change to a message is shown or is hidden by focus mode. It returns true
// if the change is to be shown.
func (t *Timeline) recordChangeVisibility(e *turn.Event) bool {
	if t.Focus && e.Place != t.Place {
		t.Printed.Hidden = cmp.Or(t.Printed.Hidden, e.ID.Previous())
		return false
	}
	t.reading.ChangeShown(e.Place, e.ID)
	return true
}

// otherPlacesToCatchUp returns the other places that must be checked for missed changes, each with the event to start
// from. The after parameter is the last event before the gap, or zero if the terminal missed no events. In focus mode
// the check is deferred and the result is nil.
func (t *Timeline) otherPlacesToCatchUp(after id.Event) (followed screen.Marks) {
	after = cmp.Or(t.Printed.Hidden, after)
	if t.Focus || after.IsZero() {
		t.Printed.Hidden = after
		return nil
	}
	t.Printed.Hidden = id.Event{}
	t.host.View(func(st *fsm.State) {
		for _, place := range st.Rooms().Reads(t.identity()) {
			if place != t.Place {
				followed = append(followed, screen.Mark{Place: place, At: after.Max(t.reading.LastViewed(place))})
			}
		}
	})
	return followed
}

// takeChangedTopic records the topic of the current place as printed. It returns the topic if it has changed, and
// zero otherwise.
func (t *Timeline) takeChangedTopic() room.Topic {
	var r room.Room
	t.host.View(func(st *fsm.State) {
		if t.user.Client().Reads(st, t.Place) {
			r, _ = st.Rooms().Room(t.Place)
		}
	})
	if !t.Printed.recordTopicIfChanged(r.Topic.Text) {
		return room.Topic{}
	}
	return r.Topic
}

// dropErasedMentions forgets the printed mentions whose text is no longer in the state, and reports whether there
// were any.
func (t *Timeline) dropErasedMentions() bool {
	was := t.Printed.Mentions
	t.host.View(func(st *fsm.State) {
		rooms := st.Rooms().OfUser(t.identity())
		t.Printed.Mentions = slices.DeleteFunc(slices.Clone(was), func(at id.Event) bool {
			return !slices.ContainsFunc(rooms, func(name string) bool {
				m, _ := st.History().Find(name, at)
				return !m.Deleted()
			})
		})
	})
	return len(t.Printed.Mentions) < len(was)
}
