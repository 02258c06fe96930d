package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
)

func (c *call) roomDefaultCommand() *cobra.Command {
	off := false
	cmd := cli.Command("default ROOM", "make new users join a room", func(cmd *cobra.Command, args []string) error {
		return c.runRoomDefault(cmd.Context(), args[0], !off)
	})
	cmd.Long = "Make new users join a room at their first login. Existing users are not added.\n" +
		"The room is created if it does not exist. It cannot be private, it stays when\n" +
		"its last member leaves, and only /op makes a member its moderator. With --off, a\n" +
		"room without members closes. If it has messages, the command asks first."
	cmd.Flags().BoolVar(&off, "off", false, "make it an ordinary room again; its members stay")
	return c.withYesFlag(cmd)
}

func (c *call) runRoomDefault(ctx context.Context, arg string, on bool) error {
	name, err := chat.ParseRoom(arg)
	if err != nil {
		return cli.Failf("", "%s", err)
	}
	var before room.Room
	var existed, closes bool
	if err := c.readForAuditedChange(ctx, func(s *fsm.State) {
		before, existed = s.Rooms().Room(name)
		closes = !on && before.Default && s.Rooms().Size(name) == 0
	}); err != nil {
		return err
	}
	if closes {
		if err := c.confirmCloseRoom(ctx, before); err != nil {
			return err
		}
	}
	answer, err := c.submit(ctx, fsm.SetDefaultRoom{Room: name, Skeletons: chat.JoinOrCreateCommand(c.node.View, name).Skeletons, On: on, By: c.Who})
	if err != nil {
		return err
	}
	if err := defaultRoomError(answer, name); err != nil {
		return err
	}
	var exists bool
	c.node.View(func(s *fsm.State) { _, exists = s.Rooms().Room(name) })
	switch {
	case on:
		if !existed {
			fmt.Fprintf(c.Stderr, "%s is a new room, open to all. Operators moderate it.\n", name)
		} else if !before.Default {
			fmt.Fprintf(c.Stderr, "%s keeps its moderators. To see them: moniker admin room show %s\n", name, cli.QuoteArg(name))
		}
		fmt.Fprintf(c.Stderr, "New users join %s. Existing users can type: /join %[1]s\n", name)
	case exists:
		fmt.Fprintf(c.Stderr, "New users do not join %s. Its members stay.\n", name)
	default:
		fmt.Fprintf(c.Stderr, "%s had no members, so it is closed.\n", name)
	}
	return nil
}

// confirmCloseRoom asks for confirmation if a room that is about to close may have messages.
func (c *call) confirmCloseRoom(ctx context.Context, r room.Room) error {
	count := c.countMessagesWithTimeout(ctx, archival.Query{Spans: []archival.Span{{Place: r.Name, After: r.Made}}})
	if count.Messages == 0 && !count.AtLeast {
		return nil
	}
	warning := &cli.Error{
		What: fmt.Sprintf("%s has no members, so this closes it, with %s.", r.Name, count.formatCount()),
		Do:   "Only operators can export the messages afterwards.",
	}
	if r.Retention > 0 {
		warning.Do = "The messages are erased, because the room has its own retention period."
	}
	return c.requireYes(ctx, warning, "Close it?")
}

// defaultRoomError converts the answer to fsm.SetDefaultRoom to an error, which is nil if the command was accepted.
func defaultRoomError(a fsm.Answer, name string) error {
	refusal := cmp.Or(a.Refusal, &fsm.Refusal{})
	switch a.Code {
	case fsm.BadName:
		return cli.Failf("", "every new user joins %s, and that cannot be changed.", room.Lobby)
	case fsm.NotThere:
		return noSuchRoomError(name)
	case fsm.Uninvited:
		return cli.Failf("To publish it with all its messages, type /open in the room.", "%s is private, and a default room is open to all.", name)
	case fsm.Alike:
		return cli.Failf(roomListHint, "the name %s looks like %s.", name, cmp.Or(refusal.Room, "that of another room"))
	case fsm.TooMany:
		return cli.Failf("To see all limits: moniker admin setting list", "another default room would exceed limit.rooms or limit.all.rooms.")
	}
	return answerToError(a, name)
}
