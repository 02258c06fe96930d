package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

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
	if r.Keeps == 0 || keeps < r.Keeps {
		if err := c.confirmAge(cmd.Context(), archival.Span{Place: name, After: r.Made}, keeps); err != nil {
			return err
		}
	}
	if err := c.propose(cmd.Context(), fsm.Retain{Room: name, Keeps: keeps, By: c.Who}, "room "+name); err != nil || c.json {
		return err
	}
	fmt.Fprintf(c.Stderr, "%s %s.\n", name, describeKeeps(keeps))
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

// confirmRetention asks before a setting gets a value that erases messages at once.
func (c *call) confirmRetention(ctx context.Context, name setting.Name, value int64) error {
	var was int64
	c.node.View(func(s *fsm.State) { was = s.Settings().Get(name) })
	switch {
	case value <= 0 || (was > 0 && value >= was): // a script may repeat a limit
	case name == setting.RetentionAge && id.Duration(value) < fsm.MinKeeps:
		return &cli.Error{Exit: cli.Usage, What: "retention.age is a minute at least.", Do: "Write a span such as 90d, or 0 for no limit."}
	case name == setting.RetentionAge:
		return c.confirmAge(ctx, archival.Span{}, id.Duration(value))
	case name == setting.RetentionBytes && value < minRetentionBytes:
		return &cli.Error{Exit: cli.Usage, What: fmt.Sprintf("%s would keep next to nothing.", render.Plural(int(value), "byte")), Do: "Write 1MB or more, such as 10GB, or 0 for no limit."}
	case name == setting.RetentionBytes:
		places, err := c.config.Archive.Places(ctx)
		total := int64(0)
		for _, u := range places {
			total += u.Bytes
		}
		if total > value {
			return c.confirmExpiry(ctx, nil, fmt.Sprintf("about %s of the %s bytes of messages, the oldest of the largest places", render.Thousands(total-value), render.Thousands(total)))
		} else if err != nil && !errors.Is(err, archival.ErrPurging) {
			return c.confirmExpiry(ctx, err, "the oldest messages of the largest places")
		}
	}
	return nil
}

// confirmAge asks if an age erases messages of a room at once. The empty place stands for all.
func (c *call) confirmAge(ctx context.Context, in archival.Span, keeps id.Duration) error {
	var now id.Wall
	c.node.View(func(s *fsm.State) { now = s.Clock() })
	oldest, err := c.config.Archive.Select(ctx, archival.Query{Spans: []archival.Span{in}, Everywhere: in.Place == "", Forward: true, Limit: 20})
	old := func(r archival.Row) bool { return keeps == room.KeepsNothing || r.Wall < now-id.Wall(keeps) }
	if keeps == 0 || (err == nil && !slices.ContainsFunc(oldest.Rows, old)) {
		return nil
	}
	what := "all messages"
	if in.Place != "" {
		what += " of " + in.Place
	}
	if keeps > 0 {
		what += " from before " + stamp(now-id.Wall(keeps)).time().Format("2006-01-02 15:04") + " UTC"
	}
	return c.confirmExpiry(ctx, err, what)
}

// confirmExpiry asks whether to erase something. unsure is why the archive cannot say whether it has any of it.
func (c *call) confirmExpiry(ctx context.Context, unsure error, what string) error {
	verb := "erases"
	if errors.Is(unsure, archival.ErrNone) { // the command is refused
		return nil
	} else if unsure != nil {
		verb = "may erase"
	}
	warning := &cli.Error{What: fmt.Sprintf("this %s %s, on every node.", verb, what), Do: "Only a backup can bring them back."}
	return c.insist(ctx, warning, "Erase them? [y/N] ", "y", "yes")
}
