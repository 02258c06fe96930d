package slash

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

// Keeps parses a room's retention period, which is a duration, "nothing" or "default". The result is encoded as in
// room.Room. The error is a user-facing sentence.
func Keeps(typed string, cluster fsm.Retention) (id.Duration, error) {
	word := strings.ToLower(foldWidth(typed))
	duration, err := amount.Age(typed)
	_, notSwitch := amount.Switch(typed)
	switch period := fsmtime.FromDuration(duration); {
	case word == "nothing":
		return room.KeepsNothing, nil
	case word == "default", duration == amount.Forever && cluster.Age == 0:
		return 0, nil
	case notSwitch == nil: // "off" and "0" could mean either no retention or no limit
		return 0, lang.New("%.40s is not clear. Write a duration such as 30d, nothing, or default.", typed)
	case err != nil:
		return 0, lang.New("%v, or nothing, or default.", err)
	case period == 0 || !cluster.Allows(period):
		return 0, lang.New("A room can keep messages for %s to %s.", texts.DurationAsTyped(fsm.MinKeeps), texts.DurationAsTyped(cluster.Longest()))
	default:
		return period, nil
	}
}

// describeRetention returns a sentence that states how long a room retains its messages.
func describeRetention(l lang.Lang, r room.Room, cluster fsm.Retention) string {
	switch {
	case r.Keeps == room.KeepsNothing:
		return l.Text("%s keeps no messages. They reach only users whose current room it is, and online members whom they mention.", r.Name)
	case r.Keeps > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.DurationAsTyped(min(r.Keeps, cluster.Longest())))
	case cluster.Age > 0:
		return l.Text("%s keeps messages for %s.", r.Name, texts.DurationAsTyped(cluster.Age))
	}
	return l.Text("Messages in %s do not expire by age.", r.Name)
}

// runRetentionCommand implements /keep, which shows or sets the room's retention period.
func runRetentionCommand(c Call) Outcome {
	r := c.actor().RoomProperties()
	cluster := fsm.Query(c.View, (*fsm.State).Retention)
	if c.Args == "" && c.actor().IsMemberOf(c.Place) {
		return Outcome{Answer: describeRetention(c.Lang, r, cluster)}
	}
	if err := c.actor().CheckOperator(); err != nil {
		return c.errorOutcome(err)
	}
	period, err := Keeps(c.Args, cluster)
	switch {
	case err != nil:
		return refuse(c.Lang.Error(err))
	case period == r.Keeps:
		return Outcome{Answer: describeRetention(c.Lang, r, cluster)}
	}
	return c.toOutcome(c.actor().SetRetention(period, c.Args))
}

// Cutoff returns the Query.Until value that selects the messages older than a retention period. The period must be
// positive or room.KeepsNothing.
func Cutoff(now id.Wall, period id.Duration) id.Wall { return chat.RetentionCutoff(now, period) }

// ErasedWith returns queries for the messages of other users that are also erased when a user is erased. The
// identities come from fsm.State.MayForget.
func ErasedWith(st *fsm.State, all []id.Identity) []archival.Query {
	return chat.CollateralErasureQueries(st, all)
}

// RemovedKeyWarnings returns a warning for each removed key whose earlier messages remain when a user is erased.
func RemovedKeyWarnings(st *fsm.State, who id.Identity) []string {
	return chat.RemovedKeyWarnings(lang.English, st, who)
}
