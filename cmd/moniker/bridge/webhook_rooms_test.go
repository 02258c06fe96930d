package bridge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
)

func TestRetriesOfRoomOperatorPromotionAreRateLimited(t *testing.T) {
	for name, c := range map[string]struct {
		during client.Event // the event that arrives during each check
		want   int
	}{
		"messages":        {client.Event{Event: "message", Room: "#ops"}, 2},
		"joins elsewhere": {client.Event{Event: "joined", Room: "#other"}, 2},
		"joins":           {client.Event{Event: "joined", Room: "#ops"}, checkBurst + 99},
		"deops":           {client.Event{Event: "room taken", Room: "#ops"}, checkBurst + 99},
		"logins":          {client.Event{Event: "hello"}, checkBurst + 99},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s *operatorPromoter
			var log strings.Builder
			tries := 0
			s = newOperatorPromoter(requesterFunc(func(r client.Request) (client.Event, error) {
				if r.Do == "rooms" {
					return client.Event{Places: []client.Place{{Room: "#ops", Heir: "alice"}, {Room: "#other", Heir: "bob"}}}, nil
				}
				tries++
				s.observe(c.during)
				return client.Event{}, &client.Error{Text: "You are muted."}
			}), []string{"#ops"}, &log)
			s.observe(client.Event{Event: "hello"})
			ctx, stop := context.WithTimeout(t.Context(), 100*time.Second-1)
			defer stop()
			s.run(ctx)
			if tries != c.want || strings.Count(log.String(), "You are muted.") != 1 {
				t.Errorf("%s: %d tries, want %d. The log has:\n%s", name, tries, c.want, &log)
			}
		})
	}
}

func TestRoomWithBotAsOnlyMemberIsReported(t *testing.T) {
	for want, p := range map[string]client.Place{
		"#ops is open to every user": {Room: "#ops", Members: 1},
		"#ops is private":            {Room: "#ops", Members: 1, Private: true},
		"":                           {Room: "#lobby", Members: 1},
	} {
		if got, _, _ := strings.Cut(new(operatorPromoter).promoteOldestMember(t.Context(), p), ","); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
