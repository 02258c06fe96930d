package bridge

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"moniker/fsm/room"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

const (
	checkBurst       = 5           // checks without a pause, so that the first person runs a room at once
	minCheckInterval = time.Second // so that users who come and go do not use up the bot's rate limit
	maxCheckInterval = time.Minute // a bot gets no event when a mute or the allowlist changes
)

// roomSharer lets people run the bot's rooms. When the bot is the only operator of a room, it adds the heir that the
// node names. The bot stays an operator, because its posts may need that.
type roomSharer struct {
	cluster requester
	rooms   []string
	log     io.Writer
	changed chan struct{}
	canList atomic.Bool       // the node knows the request rooms
	logged  map[string]string // the last problem of each room
}

func newRoomSharer(c requester, rooms []string, log io.Writer) *roomSharer {
	return &roomSharer{cluster: c, rooms: rooms, log: log, changed: make(chan struct{}, 1), logged: map[string]string{}}
}

// observe schedules a check if an event may have changed an heir. It does not block.
func (s *roomSharer) observe(e client.Event) {
	switch e.Event {
	case "hello":
		s.canList.Store(slices.Contains(e.Requests, "rooms"))
	case record.Joined, record.Left, record.RoomTaken:
		if !slices.Contains(s.rooms, e.Room) {
			return
		}
	default:
		return
	}
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// run checks the rooms until ctx ends.
func (s *roomSharer) run(ctx context.Context) {
	pace := rate.NewLimiter(rate.Every(minCheckInterval), checkBurst)
	for pace.Wait(ctx) == nil {
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-time.After(maxCheckInterval):
		}
		if s.canList.Load() {
			s.check(ctx)
		}
	}
}

// check shares each room, and logs a problem once while it lasts.
func (s *roomSharer) check(ctx context.Context) {
	joined, _ := s.cluster.All(ctx, client.Request{Do: "rooms", Joined: true}) // the next check asks again
	for _, p := range joined.Places {
		if !slices.Contains(s.rooms, p.Room) {
			continue
		}
		problem := s.share(ctx, p)
		if problem != "" && problem != s.logged[p.Room] {
			fmt.Fprintln(s.log, problem)
		}
		s.logged[p.Room] = problem
	}
}

// share makes the heir of a room an operator. It returns why no person runs the room, or "".
func (s *roomSharer) share(ctx context.Context, p client.Place) (problem string) {
	if p.Private && p.Members == 1 {
		return fmt.Sprintf("%s is private, and the bot is its only member. To add a reader, log in with the bot's key, /join %[1]s and /invite NAME.", p.Room)
	}
	if p.Members == 1 && p.Room != room.Lobby {
		return fmt.Sprintf("%s is open to every user, and the bot is its only member. The first person who joins will run it.", p.Room)
	}
	if p.Heir == "" {
		return ""
	}
	if _, err := s.cluster.Do(ctx, client.Request{Do: "op", Room: p.Room, Owner: p.Heir}); isRefusal(err) {
		return fmt.Sprintf("The bot is the only operator of %s, and cannot add another. %v", p.Room, err)
	}
	return ""
}
