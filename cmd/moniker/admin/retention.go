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
	"moniker/sshfront/render"
)

// minRetentionBytes keeps a size whose unit was forgotten from erasing everything.
const minRetentionBytes = 1_000_000

func (c *call) roomKeepCommand() *cobra.Command {
	cmd := cli.Command("keep ROOM AGE", "set how long a room keeps its messages", c.roomKeep)
	cmd.Long = "Set how long a room keeps its messages, as /keep does. AGE is a span such as 30d, and not longer than\n" +
		"the setting retention.age. With 'nothing', messages are only delivered to those who are connected.\n" +
		"With 'default', the room has no age of its own. A room that has one loses all its messages when its\n" +
		"last member leaves. If the command erases messages at once, it asks first, or needs --yes."
	return c.asking(cmd)
}

func (c *call) roomKeep(cmd *cobra.Command, args []string) error {
	name, err := chat.Room(args[0])
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	var r room.Room
	var exists bool
	var cluster fsm.Retention
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		r, exists = s.Rooms().Room(name)
		cluster = s.Retention()
	}); err != nil {
		return err
	}
	keeps, err := chat.Keeps(args[1], cluster)
	switch {
	case err != nil:
		return &cli.Error{Exit: cli.Usage, What: err.Error()}
	case !exists:
		return noSuchRoom(name)
	}
	ctx := cmd.Context()
	cost := c.costOfAge(ctx, archival.Span{Place: name, After: r.Made}, keeps)
	if isStricter(int64(keeps), int64(r.Keeps)) {
		if err := c.confirmCost(ctx, name+" "+describeKeeps(keeps), cost); err != nil {
			return err
		}
	}
	if err := c.propose(ctx, fsm.Retain{Room: name, Keeps: keeps, By: c.Who}, "room "+name); err != nil {
		return err
	}
	fmt.Fprintf(c.Stderr, "%s %s. That %s.\n", name, describeKeeps(keeps), cost)
	if keeps > 0 && name != room.Lobby {
		fmt.Fprintln(c.Stderr, "All of them are erased when its last member leaves.")
	}
	return nil
}

// describeKeeps says what room.Room.Keeps means.
func describeKeeps(keeps id.Duration) string {
	switch keeps {
	case 0:
		return "keeps messages as long as the cluster does"
	case room.KeepsNothing:
		return "keeps no messages"
	}
	return "keeps messages for " + exactSpan(keeps)
}

// setRetention sets retention.age or retention.bytes, and says what that erases.
func (c *call) setRetention(ctx context.Context, d setting.Definition, value int64) error {
	var cost expiry
	switch {
	case value <= 0:
	case d.Name == setting.RetentionAge && id.Duration(value) < fsm.MinKeeps:
		return &cli.Error{Exit: cli.Usage, What: "retention.age is a minute at least.", Do: "Write a span such as 90d, or 0 for no limit."}
	case d.Name == setting.RetentionAge:
		cost = c.costOfAge(ctx, archival.Span{}, id.Duration(value))
	case value < minRetentionBytes:
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("%s would keep next to nothing.", render.Plural(int(value), "byte")), Do: "Write 1MB or more, such as 10GB, or 0 for no limit."}
	default:
		cost = c.costOfSize(ctx, value)
	}
	was := fsm.QuerySetting(c.node.View, d.Name)
	rule := fmt.Sprintf("%s is %s", d.Name, describeSetting(d, value))
	if isStricter(value, was) {
		if err := c.confirmCost(ctx, rule, cost); err != nil {
			return err
		}
	}
	if err := c.propose(ctx, fsm.SetSetting{Name: d.Name, Value: value, By: c.Who}, string(d.Name)); err != nil {
		return err
	}
	fmt.Fprintf(c.Stderr, "%s. That %s.\n", rule, cost)
	return nil
}

// isStricter reports whether a limit keeps less than the one before it. Zero is no limit. Only a stricter limit needs
// consent, so that a script can repeat one.
func isStricter(limit, was int64) bool { return limit != 0 && (was == 0 || limit < was) }

// confirmCost asks before a rule erases messages, or may do so.
func (c *call) confirmCost(ctx context.Context, rule string, cost expiry) error {
	// Without an archive the rule is refused.
	archived := fsm.Query(c.node.View, func(s *fsm.State) bool { return s.HasArchive() })
	if !archived || (cost.messages == 0 && cost.uncounted == nil) {
		return nil
	}
	warning := &cli.Error{What: fmt.Sprintf("if %s, that %s.", rule, cost), Do: "They are erased on every node. Only backups keep them."}
	return c.insist(ctx, warning, "Erase them? [y/N] ", "y", "yes")
}
