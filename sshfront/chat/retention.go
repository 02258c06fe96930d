package chat

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// Keeps reads how long a room keeps its messages, as room.Room has it: a span, "nothing" or "default".
// The error is a sentence for people.
func Keeps(typed string, cluster fsm.Retention) (id.Duration, error) {
	word := strings.ToLower(fold(typed))
	long, err := amount.Age(typed)
	_, notSwitch := amount.Switch(typed)
	switch keeps := fsmtime.FromDuration(long); {
	case word == "nothing":
		return room.KeepsNothing, nil
	case word == "default", long == amount.Forever && cluster.Age == 0:
		return 0, nil
	case notSwitch == nil: // "off" and "0" can mean either
		return 0, lang.New("%.40s is not clear. Write a span such as 30d, nothing, or default.", typed)
	case err != nil:
		return 0, lang.New("%v, or nothing, or default.", err)
	case keeps == 0 || !cluster.Allows(keeps):
		return 0, lang.New("A room can keep messages for %s to %s.", texts.Span(fsm.MinKeeps), texts.Span(cluster.Longest()))
	default:
		return keeps, nil
	}
}

// keepsIn says how long a room keeps its messages.
func keepsIn(l lang.Lang, r room.Room, cluster fsm.Retention) string {
	switch {
	case r.Keeps == room.KeepsNothing:
		return l.Text("%s keeps no messages. Only those who are connected see them.", r.Name)
	case r.Keeps > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.Span(min(r.Keeps, cluster.Longest())))
	case cluster.Age > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.Span(cluster.Age))
	}
	return l.Text("Messages in %s do not expire by age.", r.Name)
}

// keep shows or sets how long the room keeps its messages.
func keep(c Call) Outcome {
	r := c.actor().RoomRow()
	cluster := fsm.Query(c.View, (*fsm.State).Retention)
	if c.Args == "" && c.actor().IsIn(c.Place) {
		return Outcome{Answer: keepsIn(c.Lang, r, cluster)}
	}
	if err := c.actor().CheckOperator(); err != nil {
		return c.refused(err)
	}
	keeps, err := Keeps(c.Args, cluster)
	switch {
	case err != nil:
		return refuse(c.Lang.Error(err))
	case keeps == r.Keeps:
		return Outcome{Answer: keepsIn(c.Lang, r, cluster)}
	}
	return c.outcome(c.actor().SetRetention(keeps, c.Args))
}

// Cutoff returns the Until of a query for the messages that an age erases now. The age is positive, or room.KeepsNothing.
func Cutoff(now id.Wall, keeps id.Duration) id.Wall { return ops.Cutoff(now, keeps) }

// ErasedWith returns the queries for the messages of other users that are erased with a person. all comes from
// fsm.State.MayForget.
func ErasedWith(st *fsm.State, all []id.Identity) []archival.Query { return ops.ErasedWith(st, all) }
