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
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/screen"
)

// MaxMentions bounds Printed.Mentions.
const MaxMentions = 50

// Printed has the facts about a terminal's earlier lines that the state cannot give.
type Printed struct {
	Mentions []id.Event // the last ones in rooms, whatever their texts are now; replaced, never modified
	Hidden   id.Event   // after which a focus may have hidden changes in other places; zero if it has not
	Topic    uint32     // CRC-32 of the topic of the user's place
}

// add records a message for the user.
func (p *Printed) add(m *history.Message) {
	if m.To == "" && !slices.Contains(p.Mentions, m.ID) {
		p.Mentions = append(slices.Clip(p.Mentions[max(0, len(p.Mentions)+1-MaxMentions):]), m.ID)
	}
}

// setTopic records a topic, and reports whether it is another one.
func (p *Printed) setTopic(text string) bool {
	was := p.Topic
	p.Topic = crc32.ChecksumIEEE([]byte(text))
	return p.Topic != was
}

// follows reports whether changes of a message are shown outside a focus. They are if the message is or was shown.
func (t *Timeline) follows(place string, m *history.Message) bool {
	if place == t.Place || isConversation(place) || slices.Contains(t.Printed.Mentions, m.ID) {
		return true
	}
	rule := t.rule()
	return rule.Weigh(place, m) == mention.ForUser
}

// admitChange reports whether an event that changes a message is shown now, and records that it is shown or hidden.
func (t *Timeline) admitChange(e *turn.Event) bool {
	if t.Focus && e.Place != t.Place {
		t.Printed.Hidden = cmp.Or(t.Printed.Hidden, e.ID.Previous())
		return false
	}
	t.reading.changes = t.reading.changes.With(e.Place, e.ID)
	return true
}

// followedElsewhere returns the other places whose changes are due, for a terminal that has missed the events after
// one. That is zero if it has missed none. A focus puts them off until its end.
func (t *Timeline) followedElsewhere(after id.Event) (followed screen.Marks) {
	after = cmp.Or(t.Printed.Hidden, after)
	if t.Focus || after.IsZero() {
		t.Printed.Hidden = after
		return nil
	}
	t.Printed.Hidden = id.Event{}
	t.host.View(func(st *fsm.State) {
		for _, place := range st.Rooms().Reads(t.who()) {
			if place != t.Place {
				followed = append(followed, screen.Mark{Place: place, At: after.Max(t.reading.looked.Of(place))})
			}
		}
	})
	return followed
}

// takeTopic records the topic of the user's place as printed. It returns the topic if it is new.
func (t *Timeline) takeTopic() room.Topic {
	var r room.Room
	t.host.View(func(st *fsm.State) {
		if t.user.Client().Reads(st, t.Place) {
			r, _ = st.Rooms().Room(t.Place)
		}
	})
	if !t.Printed.setTopic(r.Topic.Text) {
		return room.Topic{}
	}
	return r.Topic
}

// dropErasedMentions forgets the printed mentions whose texts the state does not have, and reports whether there were any.
func (t *Timeline) dropErasedMentions() bool {
	was := t.Printed.Mentions
	t.host.View(func(st *fsm.State) {
		rooms := st.Rooms().Of(t.who())
		t.Printed.Mentions = slices.DeleteFunc(slices.Clone(was), func(at id.Event) bool {
			return !slices.ContainsFunc(rooms, func(name string) bool {
				m, _ := st.History().Find(name, at)
				return !m.Deleted()
			})
		})
	})
	return len(t.Printed.Mentions) < len(was)
}
