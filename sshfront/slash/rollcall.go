package slash

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
)

// runRollcall shows who has answered a call. Its arguments are a room, the ID of a call, or both in that order.
func runRollcall(c Call) Outcome {
	var call record.ID
	words := c.words
	if n := len(words); n > 0 && call.UnmarshalText([]byte(words[n-1])) == nil {
		words = words[:n-1]
	}
	name := cmp.Or(c.Place, c.Room)
	switch {
	case len(words) > 1:
		return refuseWithUsage(c)
	case len(words) == 1:
		name = words[0]
	case c.PartnerNick != "":
		return c.refusef("A DM has no calls. For a call in a room: /rollcall #ROOM")
	}
	actor, err := c.ResolveJoinedRoom(name)
	if err != nil {
		return c.errorOutcome(err)
	}
	roll, err := actor.Roll(id.Event(call))
	if err != nil {
		return c.errorOutcome(err)
	}
	return answer(c.staleStateWarning() + roll.Text(c.Lang, c.formatTime))
}
