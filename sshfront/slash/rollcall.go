package slash

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/chat/calls/rollcall"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
)

// runRollcall shows who has answered a call. Its arguments are a room, the ID of a call, or both in that order.
func runRollcall(c Call) Outcome {
	var call record.ID
	words := c.words
	if n := len(words); n > 0 && call.UnmarshalText([]byte(words[n-1])) == nil {
		words = words[:n-1]
	}
	if len(words) > 1 {
		return refuseWithUsage(c)
	}
	roll, err := findRoll(c, words, id.Event(call))
	if err != nil {
		return c.errorOutcome(err)
	}
	return answer(c.staleStateWarning() + roll.Text(c.Lang, c.formatTime))
}

// findRoll returns the roll for at most one room and an ID, which may be zero.
func findRoll(c Call, rooms []string, call id.Event) (calls.Roll, error) {
	actor := c.Actor
	actor.Place = cmp.Or(c.Place, c.Room)
	namesPlace := c.Kind == clientkind.Bot || c.Kind == clientkind.Bridge // Their requests have a field for it.
	switch {
	case len(rooms) > 0:
		named, err := c.ResolveJoinedRoom(rooms[0])
		if err != nil {
			return calls.Roll{}, err
		}
		return rollcall.Find(named, call)
	case call.IsZero() && !namesPlace:
		return rollcall.FindInAnyRoom(actor)
	}
	return rollcall.Find(actor, call)
}
