package webhook

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

// queryTimeout limits the query for the rooms, and a post that reaches it is lost. It outlasts the move from a hung node
// to another, and a storm in up to 15 rooms, each of which has one message ahead of the query.
const queryTimeout = 20 * time.Second

var (
	errUserChannel = errors.New("the channel names a user, and this webhook posts only in rooms")

	// slackUserID matches Slack's IDs for users and direct conversations. The pattern also matches some upper-case
	// words, so callers must additionally check that the text contains a digit.
	slackUserID = regexp.MustCompile(`^[UWD][A-Z0-9]{8,}$`)
)

// roomChooser maps the "channel" field of a post to a room.
type roomChooser struct {
	client Client
	rooms  []string
	others []string // the rooms apart from the first

	running context.Context // ends when the webhook stops
	stop    context.CancelFunc

	turn      chan struct{} // admits one post at a time, in arrival order, to the fields below
	checkedAt time.Time     // the last check of the other rooms answers the posts that arrived before this time
	obstacle  error         // the result of that check
}

func newRoomChooser(c Client, rooms []string) *roomChooser {
	others := slices.DeleteFunc(slices.Clone(rooms), func(room string) bool { return room == rooms[0] })
	running, stop := context.WithCancel(context.Background())
	return &roomChooser{client: c, rooms: rooms, others: others, running: running, stop: stop, turn: make(chan struct{}, 1)}
}

// choose returns the room for a channel. An unknown channel means the first room, because many tools send a built-in
// name such as #general. It is an error if it may instead be the misspelled name of a private room.
func (c *roomChooser) choose(channel string) (string, error) {
	channel = strings.TrimSpace(channel)
	room, _ := chat.ParseRoom(channel)
	switch {
	case strings.ContainsAny(channel, "@＠"):
		return "", errUserChannel
	case slices.Contains(c.rooms, room):
		return room, nil
	case slackUserID.MatchString(channel) && strings.ContainsAny(channel, "0123456789"):
		return "", errUserChannel
	case channel == "" || len(c.others) == 0:
		return c.rooms[0], nil
	}
	if err := c.checkOthersAreOpen(); err != nil {
		return "", fmt.Errorf("the channel %.60q is none of the rooms %s, and %w", channel, strings.Join(c.rooms, ", "), err)
	}
	return c.rooms[0], nil
}

// checkOthersAreOpen returns nil if the bot's node reports that the other rooms are open. Concurrent calls share a
// query, so that a storm of posts does not exhaust the bot's rate limit.
func (c *roomChooser) checkOthersAreOpen() error {
	arrived := time.Now()
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if arrived.Before(c.checkedAt) {
		return c.obstacle
	}
	c.checkedAt = time.Now()
	ctx, cancel := context.WithTimeout(c.running, queryTimeout) // a post is delivered even if its sender disconnects
	defer cancel()
	visible, err := c.client.All(ctx, client.Request{Do: "rooms"})
	if err != nil && c.running.Err() != nil {
		c.obstacle = errStopped
		return c.obstacle
	}
	if err != nil {
		c.checkedAt = time.Now() // otherwise each waiting post would wait for another timeout
		c.obstacle = errors.New("the cluster has not answered whether one of them is private")
		return c.obstacle
	}
	c.obstacle = checkOpen(c.others, visible.Places)
	return c.obstacle
}

// checkOpen returns an error that names the first room that is private or may be.
func checkOpen(rooms []string, visible []client.Place) error {
	for _, room := range rooms {
		switch i := slices.IndexFunc(visible, func(p client.Place) bool { return p.Room == room }); {
		case i < 0:
			return fmt.Errorf("%s is private or deleted", room)
		case visible[i].Private:
			return fmt.Errorf("%s is private", room)
		}
	}
	return nil
}
