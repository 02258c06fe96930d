package webhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/wakeup"
)

const (
	// queryTimeout is how long an unanswered query for the rooms delays posts. It outlasts the move from a hung node to
	// another, and a storm in up to 15 rooms, each of which has one message ahead of the query.
	queryTimeout = 20 * time.Second

	// queryInterval limits the age of the last answer when an outage begins.
	queryInterval = time.Minute
)

var (
	errUserChannel = errors.New("the channel names a user, and this webhook posts only in rooms")
	errNoAnswer    = errors.New("the cluster has not answered yet")

	// slackUserID matches Slack's IDs for users and direct conversations. The pattern also matches some upper-case
	// words, so callers must additionally check that the text contains a digit.
	slackUserID = regexp.MustCompile(`^[UWD][A-Z0-9]{8,}$`)
)

// roomChooser maps the "channel" field of a post to a room.
type roomChooser struct {
	client Client
	rooms  []string
	others []string // the rooms apart from the first

	wanted  wakeup.Signal // asks run for a query
	stopped chan struct{} // closed when run has returned
	turn    chan struct{} // admits one post with an unknown channel at a time, in arrival order

	mu         sync.Mutex
	askedAt    time.Time     // when the query in flight began; zero if there is none
	nextAnswer chan struct{} // closed when the next query that begins is answered
	obstacle   error         // why an unknown channel is refused, according to the last answer
}

func newRoomChooser(c Client, rooms []string) *roomChooser {
	return &roomChooser{
		client:     c,
		rooms:      rooms,
		others:     slices.DeleteFunc(slices.Clone(rooms), func(room string) bool { return room == rooms[0] }),
		wanted:     wakeup.NewSignal(),
		stopped:    make(chan struct{}),
		turn:       make(chan struct{}, 1),
		nextAnswer: make(chan struct{}),
		obstacle:   errNoAnswer,
	}
}

// run asks whether the other rooms are open until ctx is done: at once, regularly, and whenever a post needs to know.
func (c *roomChooser) run(ctx context.Context) {
	defer close(c.stopped)
	for len(c.others) > 0 && ctx.Err() == nil {
		c.ask(ctx)
		select {
		case <-c.wanted:
		case <-time.After(queryInterval):
		case <-ctx.Done():
		}
	}
}

// ask runs one query, which lasts as long as an outage.
func (c *roomChooser) ask(ctx context.Context) {
	c.mu.Lock()
	answered := c.nextAnswer
	c.nextAnswer = make(chan struct{})
	c.askedAt = time.Now()
	c.mu.Unlock()

	visible, err := c.client.All(ctx, client.Request{Do: "rooms"})
	if ctx.Err() != nil {
		return
	}
	defer close(answered)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.askedAt = time.Time{}
	if err == nil {
		c.obstacle = checkOpen(c.others, visible.Places)
	}
}

// route calls enqueue with the room for a channel, or returns an error. An unknown channel means the first room,
// because many tools send a built-in name such as #general. It is an error if it may instead be the misspelled name of a
// private room.
func (c *roomChooser) route(channel string, enqueue func(room string)) error {
	channel = strings.TrimSpace(channel)
	room, _ := chat.ParseRoom(channel)
	switch {
	case strings.ContainsAny(channel, "@＠"):
		return errUserChannel
	case slices.Contains(c.rooms, room):
		enqueue(room)
		return nil
	case slackUserID.MatchString(channel) && strings.ContainsAny(channel, "0123456789"):
		return errUserChannel
	case channel == "" || len(c.others) == 0:
		enqueue(c.rooms[0])
		return nil
	}
	answered, deadline := c.requestQuery()
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	select {
	case <-answered:
	case <-time.After(time.Until(deadline)):
	case <-c.stopped:
		return errStopped
	}
	if err := c.lastObstacle(); err != nil {
		return fmt.Errorf("the channel %.60q is none of the rooms %s, and %w", channel, strings.Join(c.rooms, ", "), err)
	}
	enqueue(c.rooms[0])
	return nil
}

// requestQuery returns a channel that is closed when a new query is answered, and the time after which a post uses the
// last answer instead. Concurrent calls share a query, so that a storm of posts does not exhaust the bot's rate limit.
func (c *roomChooser) requestQuery() (answered <-chan struct{}, deadline time.Time) {
	defer c.wanted.Raise()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nextAnswer, cmp.Or(c.askedAt, time.Now()).Add(queryTimeout)
}

func (c *roomChooser) lastObstacle() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.obstacle
}

// checkOpen returns an error that names the first room that is private or may be.
func checkOpen(rooms []string, visible []client.Place) error {
	for _, room := range rooms {
		switch i := slices.IndexFunc(visible, func(p client.Place) bool { return p.Room == room }); {
		case i < 0:
			return fmt.Errorf("%s is private or missing", room)
		case visible[i].Private:
			return fmt.Errorf("%s is private", room)
		}
	}
	return nil
}
