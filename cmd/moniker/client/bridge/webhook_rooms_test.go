package bridge

import (
	"fmt"
	"strings"
	"testing"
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
