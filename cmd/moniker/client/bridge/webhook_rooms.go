package bridge

import (
	"context"
	"fmt"
	"io"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/sshfront/bot/client"
)

// joinInterval is the time between two attempts to join a room that the bot could not join at its start.
const joinInterval = 10 * time.Second

// joinRooms joins as many of the rooms as possible, and returns the others. It fails only if it can join none.
func joinRooms(ctx context.Context, c requester, nick string, rooms []string, log io.Writer) (missing []string, _ error) {
	for _, room := range rooms {
		err := joinExistingRoom(ctx, c, nick, room)
		if err == nil {
			warnIfUnread(ctx, c, room, log)
			continue
		}
		missing = append(missing, room)
		if len(missing) == len(rooms) || ctx.Err() != nil {
			return nil, err
		}
		cli.Print(log, err)
	}
	for _, room := range missing {
		fmt.Fprintf(log, "%s: posts are refused until the bot can join the room. It keeps trying.\n", room)
	}
	return missing, nil
}

// joinWhenPossible tries to join a room until it succeeds or ctx is done. The bot joins each room only once, so that it
// neither defies a kick nor posts in another user's room that has taken the name of a deleted one.
func joinWhenPossible(ctx context.Context, c requester, nick, room string, log io.Writer) {
	for {
		select {
		case <-time.After(joinInterval):
		case <-ctx.Done():
			return
		}
		if joinExistingRoom(ctx, c, nick, room) == nil {
			fmt.Fprintf(log, "%s: the bot has joined the room.\n", room)
			warnIfUnread(ctx, c, room, log)
			return
		}
	}
}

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
		"If it is private, ask a moderator to type /invite %[2]s there.", room, nick)
	return cli.Failf(do, "There is no room %s that %s can see.", room, nick)
}

// warnIfUnread logs a warning if no user can read what the bot posts in a room.
func warnIfUnread(ctx context.Context, c requester, room string, log io.Writer) {
	switch p, err := findRoom(ctx, c, room); {
	case err != nil: // the webhook is stopping
	case !p.Joined:
		fmt.Fprintf(log, "%s: the bot is not in the room any more, so posts are refused. To join it again, restart the webhook.\n", room)
	case p.Members == 1:
		fmt.Fprintf(log, "%s: the bot is the only member, so no user reads its posts.\n", room)
	}
}
