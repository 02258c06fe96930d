package chat

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
	"moniker/sshfront/lang"
)

// Keeps reads how long a room keeps its messages, as room.Room has it: a span, "nothing" or "default".
// The error is a sentence for people.
func Keeps(typed string, cluster fsm.Retention) (id.Duration, error) {
	word := strings.ToLower(fold(typed))
	long, err := amount.Span(typed)
	_, notSwitch := amount.Switch(typed)
	switch keeps := id.Duration(long / time.Microsecond); {
	case word == "nothing":
		return room.KeepsNothing, nil
	case word == "default", long == amount.Forever && cluster.Age == 0:
		return 0, nil
	case notSwitch == nil: // "off" and "0" can mean either
		return 0, lang.New("%.40s is not clear. Write a span such as 30d, nothing, or default.", typed)
	case search.MinOrMonths(word, typed) != nil:
		return 0, search.MinOrMonths(word, typed)
	case err != nil:
		return 0, lang.New("%v, or nothing, or default.", err)
	case keeps == 0 || !cluster.Allows(keeps):
		return 0, lang.New("A room can keep messages for %s to %s.", span(fsm.MinKeeps), span(cluster.Longest()))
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
		return l.Text("%s keeps messages for %s.", r.Name, span(min(r.Keeps, cluster.Longest())))
	case cluster.Age > 0:
		return l.Text("%s keeps messages for %s.", r.Name, span(cluster.Age))
	}
	return l.Text("Messages in %s do not expire by age.", r.Name)
}

// keep shows or sets how long the room keeps its messages.
func keep(c Call) Outcome {
	var r room.Room
	var cluster fsm.Retention
	var now id.Wall
	var archived bool
	c.View(func(st *fsm.State) {
		r, _ = st.Rooms().Room(c.Place)
		cluster = st.Retention()
		now = st.Clock()
		archived = st.HasArchive()
	})
	if c.Args == "" && isIn(c, c.Place) {
		return Outcome{Answer: keepsIn(c.Lang, r, cluster)}
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	keeps, err := Keeps(c.Args, cluster)
	switch {
	case err != nil:
		return refuse(c.Lang.Error(err))
	case keeps == r.Keeps:
		return Outcome{Answer: keepsIn(c.Lang, r, cluster)}
	}
	again := fmt.Sprint("/keep ", c.Place, " ", keeps)
	if c.Width == 0 || c.Warned == again || !archived || !wouldErase(c, keeps, now) {
		return Outcome{Propose: fsm.RoomRetain{Room: c.Place, Keeps: keeps}.By}
	}
	out := c.refusef("This erases the messages of %s that are older than %s, for good. To do that, type again: /keep %s", c.Place, span(keeps), c.Args)
	if keeps == room.KeepsNothing {
		out = c.refusef("This erases all messages of %s, for good. To do that, type again: /keep %s", c.Place, c.Args)
	}
	out.Warned = again
	return out
}

// wouldErase reports whether the room has a message that an age removes at once, or may have one.
func wouldErase(c Call, keeps id.Duration, now id.Wall) bool {
	if keeps == 0 {
		return false
	}
	reader := c.past()
	reader.Ignored = true
	oldest := reader.Collect(archival.Query{Spans: past.In(c.Place), Forward: true, Limit: 20, Match: func(r *archival.Row) bool { return !r.Deleted() }})
	return oldest.Partial() || (len(oldest.Rows) == 0 && oldest.More()) ||
		slices.ContainsFunc(oldest.Rows, func(r archival.Row) bool { return keeps == room.KeepsNothing || r.Wall < now-id.Wall(keeps) })
}
