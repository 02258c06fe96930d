package sshfront

import (
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/setting"
	"moniker/sshfront/session"
)

// Counts must return every counter.
func TestEveryCounterIsCounted(t *testing.T) {
	s, err := New(Config{HostKeys: testHostKeys, Config: session.Config{NodeName: "n1", Cluster: newWorld(t).n1}})
	if err != nil {
		t.Fatal(err)
	}
	c := &s.counts
	n := int64(0)
	for _, a := range []interface{ Store(int64) }{
		&c.accepted, &c.refused, &c.failed, &c.late, &c.gaveWay, &c.proven, &c.evicted, &c.silent, &c.stuck, &c.idle, &c.rekeys, &c.floods,
		&c.overBudget,
	} {
		n++
		a.Store(n)
	}
	if fields := reflect.TypeFor[counters]().NumField(); int64(fields) != n {
		t.Errorf("%d counters, %d of them here", fields, n)
	}
	seen := map[int64]bool{}
	v := reflect.ValueOf(s.Counts())
	for i := range v.NumField() {
		seen[v.Field(i).Int()] = true
	}
	for i := range n {
		if !seen[i+1] {
			t.Errorf("counter %d is in no field of %+v", i+1, s.Counts())
		}
	}
}

func TestRefusalsAreLogged(t *testing.T) {
	w := newWorld(t)
	w.set(setting.LimitConnections, 1)
	log := &tape{}
	h := startServer(t, w.n1, func(c *Config) {
		c.Logger = hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Info})
	})
	h.inLobby("alice")
	for range 50 {
		if _, err := h.login("127.0.0.1", "bob"); err == nil {
			t.Fatal("bob got in")
		}
	}
	if got := log.String(); !strings.Contains(got, `connection refused: from=127.0.0.1:`) || !strings.Contains(got, `why="too many connections"`) ||
		strings.Count(got, "\n") > 10 {
		t.Errorf("logged\n%s", got)
	}
}
