package bridge

import (
	"context"
	"fmt"
	"io"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/bot/client"
)

// joinExistingRoom makes the bot a member of a room that exists. A join request creates a missing room, so it first
// looks for the room. If the room is deleted between the two requests, it leaves again, which closes the new room.
func joinExistingRoom(ctx context.Context, c requester, nick, room string) error {
	before, err := findRoom(ctx, c, room)
	switch {
	case err != nil:
		return joinError(nick, room, err)
	case before.Room == "":
		return missingRoomError(nick, room)
	case before.Joined:
		return nil
	}
	if _, err := c.Do(ctx, client.Request{Do: "join", Room: room}); err != nil {
		return joinError(nick, room, err)
	}
	after, err := findRoom(ctx, c, room)
	if err != nil {
		return joinError(nick, room, err)
	}
	if !after.Made.Equal(before.Made) {
		_, _ = c.Do(ctx, client.Request{Do: "leave", Room: room}) // the error below says more than a failure here
		return missingRoomError(nick, room)
	}
	return nil
}

// findRoom returns the zero Place if the room does not exist, or if it is private and hidden from the bot.
func findRoom(ctx context.Context, c requester, room string) (client.Place, error) {
	found, err := c.Do(ctx, client.Request{Do: "rooms", Room: room})
	if len(found.Places) == 0 {
		return client.Place{}, err
	}
	return found.Places[0], err
}

func joinError(nick, room string, err error) error {
	return cli.Failf("", "%s cannot join %s: %v", nick, room, err)
}

func missingRoomError(nick, room string) error {
	do := fmt.Sprintf("Check the name. To create the room, type /join %s or /private %[1]s in the chat.\n"+
		"If it is private, ask a moderator to type /invite %[2]s there.\n"+
		"Then start the webhook again.", room, nick)
	return cli.Failf(do, "There is no room %s that %s can see.", room, nick)
}

// warnIfUnread logs a warning if no user can read what the bot posts in a room.
func warnIfUnread(ctx context.Context, c requester, room string, log io.Writer) {
	switch p, err := findRoom(ctx, c, room); {
	case err != nil: // the webhook is stopping
	case !p.Joined:
		fmt.Fprintf(log, "%s: the bot is not in the room any more, so posts are refused.\n", room)
	case p.Members == 1:
		fmt.Fprintf(log, "%s: the bot is the only member, so no user reads its posts.\n", room)
	}
}
