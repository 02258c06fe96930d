package bridge

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"moniker/sshfront/bot/client"
)

type requesterFunc func(client.Request) (client.Event, error)

func (f requesterFunc) Do(_ context.Context, r client.Request) (client.Event, error) { return f(r) }

func TestBotRegistrationRespectsNicknameLimitAndRetriesAfterFailover(t *testing.T) {
	spare := client.User{SpareNames: new(1)}
	for name, c := range map[string]struct {
		bot     client.User
		answers []error // the result of each successive /register
		want    string
	}{
		"new":          {spare, []error{nil}, "<nil>"},
		"failover":     {spare, []error{&client.Error{Code: "unknown"}, nil}, "<nil>"},
		"refused":      {spare, []error{&client.Error{Text: "No."}}, "No."},
		"of the team":  {client.User{Registered: true, SpareNames: new(0)}, nil, "<nil>"},
		"at the limit": {client.User{SpareNames: new(0)}, nil, "limit.names"},
		"taken":        {client.User{}, nil, "Another user"},
	} {
		commands := 0
		cluster := requesterFunc(func(r client.Request) (client.Event, error) {
			if r.Do == "whois" {
				return client.Event{Users: []client.User{c.bot}}, nil
			}
			commands++
			if commands > len(c.answers) {
				t.Fatalf("%s: unexpected request %+v", name, r)
			}
			return client.Event{}, c.answers[commands-1]
		})
		err := registerBotNick(t.Context(), cluster, "alerts")
		if !strings.Contains(fmt.Sprint(err), c.want) || commands != len(c.answers) {
			t.Errorf("%s: got %v after %d commands, want %s after %d", name, err, commands, c.want, len(c.answers))
		}
	}
}
