// Package timeline shows one terminal what happens in the cluster, in the order that all users see.
// It knows which place the user looks at, what they have been shown, and what is unread elsewhere.
// It gets its events from a host.Reader, which decides what the user may read. It knows nothing of
// what is typed.
//
//	timeline.go   follows the events, and reports those that are lost
//	events.go     the text of each kind of event
//	messages.go   how messages, edits and reactions are shown
//	arrival.go    what a user is shown on entering a place; recap.go finds its messages
//	unread.go     counts messages in other places
//	terminals.go  the user's sessions on other nodes
package timeline

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/render"
)

const (
	maxRedraw  = 32 << 10 // bytes of lines in one redraw
	maxCatchUp = 1 << 20  // before the user leaves a place or the session
)

// Where is the place that a user looks at.
type Where struct {
	Place string // a room, or a conversation of two
	Room  string // Place, or the room to go back to from a conversation
	With  string // the other name of a conversation, as the prompt shows it; empty in a room
	Focus bool   // nothing of other places is shown
}

// InRoom returns where a user is who looks at a room.
func InRoom(name string) Where { return Where{Place: name, Room: name} }

// Title returns the place as the prompt shows it.
func (w Where) Title() string {
	if w.With != "" {
		return "@" + w.With
	}
	return w.Place
}

// Changes is what events have changed beyond the screen.
type Changes struct {
	Presence     bool // the user may be away or back, or the setting for that is another
	EarlierEnded bool // a session has ended that this terminal had on another node
}

// Timeline belongs to the goroutine that runs its session.
type Timeline struct {
	Where
	Seen    screen.Marks // the newest message shown of each place
	Earlier []id.Session // the sessions that this terminal has had, on any node
	Wrote   chat.Wrote   // who sent the user a private message last

	host   *host.Host
	user   *host.Attachment
	reader *host.Reader
	screen *screen.Screen
	live   bool // events are shown as they come

	unread    unread
	terminals terminals
	changes   Changes
	left      departure       // from the last room that the user left
	joined    join            // the last one that was shown
	barred    map[string]bool // the rooms whose ban the user was shown
}

// New returns a timeline that shows nothing until the user arrives.
func New(h *host.Host, user *host.Attachment, s *screen.Screen) *Timeline {
	return &Timeline{
		Where: InRoom(room.Lobby), host: h, user: user, reader: user.NewReader(), screen: s, barred: map[string]bool{},
		unread: unread{host: h, client: user.Client()}, terminals: terminals{host: h},
	}
}

func (t *Timeline) who() id.Identity { return t.user.Client().Identity() }

// Past returns the event up to which the terminal has been shown what happened.
func (t *Timeline) Past() id.Event { return t.reader.Position().Event }

// SetPast is for a terminal that another node has shown all up to an event.
func (t *Timeline) SetPast(e id.Event) { t.reader.Seek(host.Position{Event: e}) }

// Stop shows no more events until the user arrives again.
func (t *Timeline) Stop() { t.live = false }

// Unread returns the part of the status row that lists unread places.
func (t *Timeline) Unread() string { return t.unread.text }

// TakeChanges returns what has changed since it was last called.
func (t *Timeline) TakeChanges() (c Changes) {
	c, t.changes = t.changes, Changes{}
	return c
}

// Reconnected reports whether the status row says that the user came from a lost node.
func (t *Timeline) Reconnected() bool { return !t.terminals.back.IsZero() }

// Due returns when Tick must be called, or zero.
func (t *Timeline) Due() time.Time { return t.terminals.back }

// Tick does what is due.
func (t *Timeline) Tick(now time.Time) {
	if !now.Before(t.terminals.back) {
		t.terminals.back = time.Time{}
	}
}

// Look takes what the user may read from the newest applied state.
func (t *Timeline) Look() {
	t.user.Look()
	t.unread.forgetClosed(&t.user.Access)
}

// LoadPrefs makes the screen follow what the user has set, at any of their terminals.
func (t *Timeline) LoadPrefs() {
	var row profile.Row
	t.host.View(func(st *fsm.State) { row = st.Profiles().Of(t.who()) })
	t.screen.SetPrefs(row)
}

// Drain shows what has happened since the last call, and reports whether more is left. It does
// nothing while the outbox still has something to write, so that a slow client gets more events in
// one redraw, later.
func (t *Timeline) Drain() (more bool) {
	if !t.live || t.screen.Out.Over(0) {
		return false
	}
	for t.screen.Pending() < maxRedraw {
		if !t.follow(t.reader.Head()) {
			return false
		}
	}
	return true
}

// CatchUp shows all that has happened, so that what is shown next appears below it.
func (t *Timeline) CatchUp() { t.catchUp(t.reader.Head()) }

func (t *Timeline) catchUp(head uint64) {
	for t.live && t.screen.Pending() < maxCatchUp && t.follow(head) {
	}
}

// follow shows the next events before head. It reports false if there were none.
func (t *Timeline) follow(head uint64) bool {
	b, more := t.reader.Next(head)
	if b.Lost > 0 {
		t.fellBehind(b.Until)
	}
	t.show(b.Events)
	return more
}

// fellBehind shows how many messages the user has missed before an event, because events were lost.
// The history knows what was said. The number of lost events says little, because most are no
// messages.
func (t *Timeline) fellBehind(until id.Event) {
	who, missed := t.who(), 0
	t.host.View(func(st *fsm.State) {
		places := host.Conversations(st, who)
		if t.user.Access.Reads(t.Place) && !slices.Contains(places, t.Place) {
			places = append(places, t.Place)
		}
		for _, place := range places {
			for _, m := range chat.Heard(st, who, st.History().After(place, readUpTo(st, place, who, t.Seen))) {
				if until == (id.Event{}) || until.After(m.ID) {
					missed++
				}
			}
		}
	})
	if missed > 0 {
		t.screen.Marker(render.Plural(missed, "message") + " skipped, /history")
	}
	t.LoadPrefs()
	t.recount()
}

func (t *Timeline) recount() { t.unread.recount(t.user.Name().Display, t.Place, t.Seen) }

// readUpTo returns how far a user has read a place, by the state or at this terminal. The state
// learns it later.
func readUpTo(st *fsm.State, place string, who id.Identity, seen screen.Marks) id.Event {
	at := st.Rooms().ReadAt(room.Participant{Place: place, Who: who})
	if shown := seen.Of(place); shown.After(at) {
		return shown
	}
	return at
}
