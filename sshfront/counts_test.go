package sshfront_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
)

func TestRefusalsAreLogged(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitConnections, 1)
	log := &fake.Tape{}
	h := startSourceServer(t, w.N1, func(c *sshfront.Config) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Info})
	})
	h.LogInToLobby("alice")
	for range 50 {
		if _, err := measureLoginTime(h, "127.0.0.1", "bob"); err == nil {
			t.Fatal("bob got in")
		}
	}
	if got := log.String(); !strings.Contains(got, `connection refused: from=127.0.0.1:`) || !strings.Contains(got, `why="too many connections"`) ||
		strings.Count(got, "\n") > 10 {
		t.Errorf("logged\n%s", got)
	}
}
