package slash

import (
	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// describeRetention returns a sentence that states how long a room retains its messages.
func describeRetention(l lang.Lang, r room.Room, cluster fsm.Retention) string {
	switch {
	case r.Retention == room.RetainNothing:
		return l.Text("%s keeps no messages. They reach only users whose current room it is, and online members whom they mention.", r.Name)
	case r.Retention > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.DurationAsTyped(min(r.Retention, cluster.Longest())))
	case cluster.Age > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.DurationAsTyped(cluster.Age))
	}
	return l.Text("Messages in %s do not expire by age.", r.Name)
}

// runRetentionCommand implements /keep, which shows or sets the room's retention period.
func runRetentionCommand(c Call) Outcome {
	r := c.RoomProperties()
	cluster := fsm.Query(c.View, (*fsm.State).Retention)
	if c.Args == "" && c.IsMemberOf(c.Place) {
		return Outcome{Answer: describeRetention(c.Lang, r, cluster)}
	}
	if err := c.CheckOperator(); err != nil {
		return c.errorOutcome(err)
	}
	period, err := chat.ParseRetention(c.Args, cluster)
	switch {
	case err != nil:
		return refuse(c.Lang.Error(err))
	case period == r.Retention:
		return Outcome{Answer: describeRetention(c.Lang, r, cluster)}
	}
	return c.toOutcome(c.SetRetention(period, c.Args))
}
