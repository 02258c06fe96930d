package bridge

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
)

func TestWebhookCreatesNoRoom(t *testing.T) {
	const missing = "There is no room #ops that alerts can see."
	open := []client.Place{{Room: "#ops", Made: time.Unix(1, 0)}}
	joined := []client.Place{{Room: "#ops", Made: time.Unix(1, 0), Joined: true}}
	created := []client.Place{{Room: "#ops", Made: time.Unix(2, 0), Joined: true}}
	for name, c := range map[string]struct {
		before, after  []client.Place
		requests, want string
	}{
		"missing":           {nil, created, "rooms", missing},
		"joined earlier":    {joined, joined, "rooms", "<nil>"},
		"open":              {open, joined, "rooms join rooms", "<nil>"},
		"deleted meanwhile": {open, created, "rooms join rooms leave", missing},
	} {
		var requests []string
		places := c.before
		err := joinExistingRoom(t.Context(), requesterFunc(func(r client.Request) (client.Event, error) {
			requests = append(requests, r.Do)
			if r.Do == "join" {
				places = c.after
			}
			return client.Event{Places: places}, nil
		}), "alerts", "#ops")
		if !strings.HasPrefix(fmt.Sprint(err), c.want) || strings.Join(requests, " ") != c.requests {
			t.Errorf("%s: got %v after %q, want %s after %q", name, err, requests, c.want, c.requests)
		}
	}
}

// fakeRooms answers a bot's requests about rooms. It maps each existing room to whether the bot is in it.
type fakeRooms struct {
	mu       sync.Mutex
	isMember map[string]bool
}

func (f *fakeRooms) Do(_ context.Context, r client.Request) (client.Event, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Do == "join" {
		f.isMember[r.Room] = true
	}
	joined, exists := f.isMember[r.Room]
	if !exists {
		return client.Event{}, nil
	}
	return client.Event{Places: []client.Place{{Room: r.Room, Joined: joined}}}, nil
}

func (f *fakeRooms) create(room string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isMember[room] = false
}

func TestWebhookFailsOnlyIfItCanJoinNoRoom(t *testing.T) {
	rooms := []string{"#ops", "#builds"}
	for i, existing := range rooms {
		other := rooms[1-i]
		cluster := &fakeRooms{isMember: map[string]bool{existing: false}}
		var log strings.Builder
		missing, err := joinRooms(t.Context(), cluster, "alerts", rooms, &log)
		if err != nil || !slices.Equal(missing, []string{other}) || !cluster.isMember[existing] {
			t.Errorf("with %s: got %q, %v", existing, missing, err)
		}
		if !strings.Contains(log.String(), "To create the room, type /join "+other) {
			t.Errorf("with %s: the log is %q", existing, &log)
		}
	}
	if _, err := joinRooms(t.Context(), &fakeRooms{}, "alerts", rooms, io.Discard); err == nil {
		t.Error("the webhook runs without a room")
	}
}

func TestWebhookJoinsRoomThatIsCreatedAfterItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &fakeRooms{isMember: map[string]bool{}}
		const delay = time.Hour + time.Second
		time.AfterFunc(delay, func() { cluster.create("#ops") })
		began := time.Now()
		joinWhenPossible(t.Context(), cluster, "alerts", "#ops", io.Discard)
		if took := time.Since(began); !cluster.isMember["#ops"] || took < delay || took > delay+joinInterval {
			t.Errorf("after %v the bot's rooms are %v", took, cluster.isMember)
		}
	})
}
