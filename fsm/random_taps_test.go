package fsm

import (
	"fmt"
	"maps"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
)

// randomTapCommand returns a new or repeated Tap, or a SetPush that gives a user a topic to tap with.
func (g *logGenerator) randomTapCommand(from id.Incarnation) Command {
	topics := pushTopics(g.s)
	switch {
	case len(topics) == 0 || g.oneIn(6):
		s := g.randomSession(from)
		return SetPush{s, g.randomToken(s), profile.On, fmt.Sprint("topic", g.s.Applied())}
	case len(g.taps) > 0 && g.oneIn(3):
		return g.taps[g.intN(len(g.taps), "again")]
	}
	who := slices.Sorted(maps.Keys(topics))[g.intN(len(topics), "taps")]
	c := Tap{Who: who, Topic: topics[who], Place: g.randomPlaceOf(who), Call: id.Event{Index: g.s.Applied(), Sub: 1}}
	if recent := g.s.History().Last(c.Place, 3); len(recent) > 0 && g.oneIn(2) {
		c.Call = recent[0].ID
	}
	if g.oneIn(6) {
		c.Topic = topics[g.randomIdentity()]
	}
	g.taps = append(g.taps, c)
	return c
}

// randomPlaceOf returns a room or a conversation, which the user can usually read.
func (g *logGenerator) randomPlaceOf(who id.Identity) string {
	if places := g.s.Rooms().Reads(who); len(places) > 0 && !g.oneIn(4) {
		return places[g.intN(len(places), "reads")]
	}
	if g.oneIn(3) {
		return room.Conversation(g.randomIdentity(), g.randomIdentity())
	}
	return g.randomRoom()
}
