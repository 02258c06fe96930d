package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/text/render"
)

// minRetentionBytes is the smallest limit that retention.bytes accepts, so that a size typed without its unit cannot
// erase all messages.
const minRetentionBytes = 1_000_000

func (c *call) roomRetentionCommand() *cobra.Command {
	cmd := cli.Command("keep ROOM AGE", "set how long a room keeps its messages", c.runRoomRetention)
	cmd.Long = "Set how long a room keeps its messages, as /keep does. AGE is a duration such as\n" +
		"30d, and not longer than the setting retention.age. With 'nothing', messages are\n" +
		"only delivered to connected members. With 'default', the room has no retention\n" +
		"period of its own. A room that has one loses all its messages when its last\n" +
		"member leaves. If the command erases messages at once, it asks first, or needs\n" +
		"--yes."
	return c.withYesFlag(cmd)
}

func (c *call) runRoomRetention(cmd *cobra.Command, args []string) error {
	name, err := chat.ParseRoom(args[0])
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	var r room.Room
	var exists bool
	var cluster fsm.Retention
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		r, exists = s.Rooms().Room(name)
		cluster = s.Retention()
	}); err != nil {
		return err
	}
	period, err := chat.ParseRetention(args[1], cluster)
	switch {
	case err != nil:
		return &cli.Error{Exit: cli.Usage, What: err.Error()}
	case !exists:
		return noSuchRoomError(name)
	}
	ctx := cmd.Context()
	impact := c.ageLimitImpact(ctx, archival.Span{Place: name, After: r.Made}, period)
	if isStricter(int64(period), int64(r.Retention)) {
		if err := c.confirmRetentionChange(ctx, name+" "+describeRoomRetention(period), impact); err != nil {
			return err
		}
	}
	if err := c.propose(ctx, fsm.Retain{Room: name, Retention: period, By: c.Who}, "room "+name); err != nil {
		return err
	}
	fmt.Fprintf(c.Stderr, "%s %s. That %s.\n", name, describeRoomRetention(period), impact)
	if period > 0 && !r.Permanent() {
		fmt.Fprintln(c.Stderr, "All of them are erased when its last member leaves.")
	}
	return nil
}

// describeRoomRetention formats a room's retention period as a phrase, such as "keeps no messages".
func describeRoomRetention(period id.Duration) string {
	switch period {
	case 0:
		return "keeps messages as long as the cluster does"
	case room.RetainNothing:
		return "keeps no messages"
	}
	return "keeps messages for " + formatExactDuration(period)
}

// setRetention sets retention.age or retention.bytes and prints how many messages the new value erases.
func (c *call) setRetention(ctx context.Context, d setting.Definition, value int64) error {
	var impact retentionImpact
	switch {
	case value <= 0:
	case d.Name == setting.RetentionAge && id.Duration(value) < fsm.MinRetention:
		return &cli.Error{Exit: cli.Usage, What: "retention.age must be at least a minute.", Do: "Write a duration such as 90d, or 0 for no limit."}
	case d.Name == setting.RetentionAge:
		impact = c.ageLimitImpact(ctx, archival.Span{}, id.Duration(value))
	case value < minRetentionBytes:
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("%s would keep next to nothing.", render.Plural(int(value), "byte")),
			Do: "Write 1MB or more, such as 10GB, or 0 for no limit."}
	default:
		impact = c.sizeLimitImpact(ctx, value)
	}
	previous := fsm.QuerySetting(c.node.View, d.Name)
	rule := fmt.Sprintf("%s is %s", d.Name, describeSetting(d, value))
	if isStricter(value, previous) {
		if err := c.confirmRetentionChange(ctx, rule, impact); err != nil {
			return err
		}
	}
	if err := c.propose(ctx, fsm.SetSetting{Name: d.Name, Value: value, By: c.Who}, string(d.Name)); err != nil {
		return err
	}
	fmt.Fprintf(c.Stderr, "%s. That %s.\n", rule, impact)
	return nil
}

// isStricter reports whether a retention limit retains less than the previous one. Zero means no limit. Only a
// stricter limit needs confirmation, so that scripts can set the same limit repeatedly.
func isStricter(limit, previous int64) bool { return limit != 0 && (previous == 0 || limit < previous) }

// confirmRetentionChange asks for confirmation if a new retention rule will or might erase messages immediately.
func (c *call) confirmRetentionChange(ctx context.Context, rule string, impact retentionImpact) error {
	if impact.messages == 0 && impact.countErr == nil {
		return nil
	}
	warning := &cli.Error{What: fmt.Sprintf("if %s, that %s.", rule, impact), Do: "They are erased on every node. Only backups keep them."}
	return c.requireYes(ctx, warning, "Erase them?")
}
