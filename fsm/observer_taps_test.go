package fsm

import (
	"slices"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/fsm/users"
)

// tapRecord is a tap that was accepted.
type tapRecord struct {
	Tap
	at id.Event // its message; zero if it has posted none
}

// checkTapEvent checks that a message without a session comes from a Tap with the user's secret push topic, under a
// nickname that the user owns. Bans and mutes apply to it, but slow mode and read-only rooms do not.
func (o *observer) checkTapEvent(t *observedEntry, e turn.Event) {
	c, isTap := findCause[Tap](t, e)
	nick := o.names[e.Key]
	switch {
	case !isTap || c.Who != e.Identity || c.Place != e.Place || !e.Emote || e.Text != ComingText || e.Here || e.Call:
		o.recordViolation(fenced, "%+v has no session, and is no tap", e)
	case c.Topic == "" || c.Topic != o.topics[c.Who]:
		o.recordViolation(fenced, "%s taps with the topic %q, and has %q", c.Who, c.Topic, o.topics[c.Who])
	case nick.owner != c.Who || nick.token != e.Token:
		o.recordViolation(fenced, "%s taps as %q under token %d, which is %+v", c.Who, e.Key, e.Token, nick)
	case o.isLockedOut(c.Who) || o.rooms.isBannedOrMuted(c.Place, ban.Out, c.Who) || o.rooms.isBannedOrMuted(c.Place, ban.Mute, c.Who):
		o.recordViolation(fenced, "%s, who is locked out, banned or muted, taps in %s", c.Who, c.Place)
	case !room.MayRead(c.Who, c.Place, o.rooms.members[participant(c.Place, c.Who)]):
		o.recordViolation(fenced, "%s taps in %s, and may not read it", c.Who, c.Place)
	}
	o.taps = append(o.taps, tapRecord{c, e.ID})
}

// checkTapAnswer checks that an accepted tap posts once. It may post nothing only if another tap has answered its call.
func (o *observer) checkTapAnswer(t *observedEntry, c Tap, a Answer) {
	if a.Event.IsZero() {
		answers := func(r tapRecord) bool {
			return r.Who == c.Who && (r.Call == c.Call || r.Place == c.Place && r.at.After(c.Call))
		}
		if !slices.ContainsFunc(o.taps, answers) {
			o.recordViolation(acked, "%+v is accepted, and no message answers the call", c)
		}
		o.recordTapWithoutMessage(t, c)
		return
	}
	i := slices.IndexFunc(t.out.Events, func(e turn.Event) bool { return e.ID == a.Event && e.Kind == turn.Said })
	if i < 0 {
		o.recordViolation(oneOrder, "%+v is answered with %v, which is no message of this entry", c, a.Event)
		return
	}
	o.recordIdempotencyKey(t, t.out.Events[i], tapKey(c.Call))
}

// recordTapWithoutMessage records the key of a tap that has posted nothing, unless the tap was a repetition.
func (o *observer) recordTapWithoutMessage(t *observedEntry, c Tap) {
	key := tapKey(c.Call)
	if !slices.ContainsFunc(o.idempotencyKeys[c.Who], func(p users.KeyedPost) bool { return p.ID == key }) {
		o.recordIdempotencyKey(t, turn.Event{Identity: c.Who}, key)
	}
	o.taps = append(o.taps, tapRecord{Tap: c})
}
