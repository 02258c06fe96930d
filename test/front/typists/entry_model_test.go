package typists

import (
	"slices"
	"time"

	"moniker/fsm/id"
)

// entryRoom is the model of a room. A room that is closed and created again gets a new entryRoom.
type entryRoom struct {
	name       string
	isDefault  bool
	isPrivate  bool
	isClosed   bool
	isReopened bool // an earlier room had the same name
	hasCall    bool
	messages   []*roomMessage
	membership *membership // nil while the user is not a member
}

// membership lasts from the user's join until the user leaves the room.
type membership struct {
	since        int // the number of messages from before the join
	byCommand    bool
	muted        bool
	readByScript bool
	entries      []printing
}

// hasReportedEntry reports whether the cluster must know that the user has entered the room.
func (s *membership) hasReportedEntry() bool {
	return slices.ContainsFunc(s.entries, printing.isReported)
}

// roomMessage is a message from another user, identified by a unique word.
type roomMessage struct {
	word     string
	id       id.Event
	room     *entryRoom
	index    int // the position in the room's messages
	author   *actor
	forUser  bool // the message is a mention or a call
	isCall   bool
	deleted  bool
	printed  []printing
	listings []printing
}

// predatesJoin reports whether the message is older than the user's current membership, if there is one.
func (m *roomMessage) predatesJoin() bool {
	return m.room.membership == nil || m.index < m.room.membership.since
}

// printing records that a client printed a message or the heading of a room.
type printing struct {
	client     *entryClient
	at         time.Time
	membership *membership
	fromAfar   bool // a login listed a message of a default room without entering that room
	awaitsKey  bool // the room stays unread until a key, because the output came unasked
}

// confirmByKey records that a key of the client confirms the output that came unasked.
func confirmByKey(v *entryClient, printings []printing) {
	for i := range printings {
		if p := &printings[i]; p.client == v && p.awaitsKey {
			p.awaitsKey, p.at = false, time.Now()
		}
	}
}

// isReported reports whether the client has had the time to confirm the output, and its node to commit the position.
func (p printing) isReported() bool {
	if p.awaitsKey {
		return false
	}
	deadline := p.at.Add(reportTime)
	for _, lost := range p.client.lostAt {
		if !lost.Before(p.at) && lost.Before(deadline) {
			return false
		}
	}
	return p.client.hasQuit || time.Now().After(deadline)
}

// entryClient is one login of the user.
type entryClient struct {
	*simTerminal
	label    string
	isScript bool
	end      func()
	visited  map[*entryRoom]bool
	mentions []*roomMessage // the mentions that were printed, oldest first
	lostAt   []time.Time    // when the client lost its connections
	hasQuit  bool
}

// mayHaveForgotten reports whether the client has printed too many other mentions to remember that it printed m.
func (v *entryClient) mayHaveForgotten(m *roomMessage) bool {
	later := map[*roomMessage]bool{}
	for _, other := range v.mentions[slices.Index(v.mentions, m)+1:] {
		if other != m {
			later[other] = true
		}
	}
	return len(later) >= rememberedMentions
}
