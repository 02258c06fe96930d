package bridge

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"moniker/fsm/room"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

const (
	checkBurst       = 5           // this many room checks may run back to back, so that the bot can promote the first user who joins to room operator without delay
	minCheckInterval = time.Second // minimum delay between room checks, so that frequent joins and leaves do not exhaust the bot's rate limit
	maxCheckInterval = time.Minute // rooms are checked at least this often, because a bot gets no event when a mute or the allowlist changes
)

// operatorPromoter gives each of the bot's rooms a human operator. When the bot is a room's only operator, it
// promotes the longest-standing human member, as reported by the node. The bot stays an operator, because it may need
// that role to post.
type operatorPromoter struct {
	cluster requester
	rooms   []string
	log     io.Writer
	changed chan struct{}
	logged  map[string]string // the last problem logged for each room
}

func newOperatorPromoter(c requester, rooms []string, log io.Writer) *operatorPromoter {
	return &operatorPromoter{cluster: c, rooms: rooms, log: log, changed: make(chan struct{}, 1), logged: map[string]string{}}
}

// observe schedules a check of the rooms if e may have changed which member should be promoted. It does not block.
func (o *operatorPromoter) observe(e client.Event) {
	switch e.Event {
	case "hello": // the rooms may have changed while the bot was disconnected
	case record.Joined, record.Left, record.RoomTaken:
		if !slices.Contains(o.rooms, e.Room) {
			return
		}
	default:
		return
	}
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

// run checks the rooms until ctx ends.
func (o *operatorPromoter) run(ctx context.Context) {
	limiter := rate.NewLimiter(rate.Every(minCheckInterval), checkBurst)
	for limiter.Wait(ctx) == nil {
		select {
		case <-ctx.Done():
			return
		case <-o.changed:
		case <-time.After(maxCheckInterval):
		}
		o.checkRooms(ctx)
	}
}

// checkRooms promotes an operator in each room that needs one. A persistent problem is logged only once.
func (o *operatorPromoter) checkRooms(ctx context.Context) {
	joined, _ := o.cluster.All(ctx, client.Request{Do: "rooms", Joined: true}) // on error, the next check retries
	for _, p := range joined.Places {
		if !slices.Contains(o.rooms, p.Room) {
			continue
		}
		problem := o.promoteOldestMember(ctx, p)
		if problem != "" && problem != o.logged[p.Room] {
			fmt.Fprintln(o.log, problem)
		}
		o.logged[p.Room] = problem
	}
}

// promoteOldestMember makes the room's longest-standing human member (p.Heir) a room operator. If the room is left
// without a human operator, it returns the reason. Otherwise it returns "".
func (o *operatorPromoter) promoteOldestMember(ctx context.Context, p client.Place) (problem string) {
	if p.Private && p.Members == 1 {
		return fmt.Sprintf("%s is private, and the bot is its only member. To add a reader, log in with the bot's key, /join %[1]s and /invite NAME.", p.Room)
	}
	if p.Members == 1 && p.Room != room.Lobby && !p.Default {
		return fmt.Sprintf("%s is open to every user, and the bot is its only member. The first user who joins becomes its moderator.", p.Room)
	}
	if p.Heir == "" {
		return ""
	}
	if _, err := o.cluster.Do(ctx, client.Request{Do: "op", Room: p.Room, Owner: p.Heir}); isRefusal(err) {
		return fmt.Sprintf("The bot is the only moderator of %s, and cannot add another. %v", p.Room, err)
	}
	return ""
}
