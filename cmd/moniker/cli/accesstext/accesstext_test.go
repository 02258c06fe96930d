package accesstext

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/memlog"
)

const (
	key         = id.Identity("SHA256:JKd708MeFmayqgDUqu9TDZRq3prV1QulrI6oxwebmvg")
	incarnation = id.Incarnation(7)
)

func newServer() *memlog.Log {
	log := memlog.New(time.UnixMicro(0))
	log.Commit(0, fsm.Bootstrap{Cluster: "c1", Node: "SHA256:n1", Name: "n1", Peer: "n1:1", SSH: "n1:2", Level: fsm.Newest})
	log.Commit(0, fsm.Register{Node: "SHA256:n1", Incarnation: incarnation, Peer: "n1:1", SSH: "n1:2", Version: fsm.Newest})
	return log
}

func TestAdviceIsGivenUnlessListedKeysLogIn(t *testing.T) {
	for name, c := range map[string]struct {
		command  fsm.Command
		restored bool
		want     string
	}{
		"new":           {want: "No key may log in yet."},
		"listed key":    {command: fsm.Allow{Identity: key}},
		"operator":      {command: fsm.AddOperator{Identity: key}},
		"open":          {command: fsm.SetSetting{Name: setting.Allowlist}, want: "Any key may log in."},
		"restored":      {command: fsm.AddOperator{Identity: key}, restored: true, want: "Logins are suspended"},
		"restored open": {command: fsm.SetSetting{Name: setting.Allowlist}, restored: true, want: "Any key may log in."},
	} {
		log := newServer()
		if c.command != nil {
			log.Commit(incarnation, c.command)
		}
		if c.restored {
			log.State.SuspendLogins()
		}
		got := strings.Join(Advice(log.State, "ADMIN"), "\n")
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") || (got != "" && !strings.HasSuffix(got, ": ADMIN team sync FILE")) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestNewEpochNamesOperatorsOfClosedAndPublicServer(t *testing.T) {
	for allowlist, namedAtStart := range map[int64]bool{1: true, 0: false} {
		log := newServer()
		log.Commit(incarnation, fsm.SetSetting{Name: setting.Allowlist, Value: allowlist})
		if got := strings.Join(NewEpoch(log.State, "ADMIN"), "\n"); strings.Contains(got, "operator") {
			t.Errorf("allowlist %d, without operators: %q", allowlist, got)
		}
		log.Commit(incarnation, fsm.AddOperator{Identity: key})
		log.State.SuspendLogins()
		const want = ": " + string(key) + "\nIf one has lost these rights since, first run: ADMIN operator remove "
		if got := strings.Join(NewEpoch(log.State, "ADMIN"), "\n"); strings.Count(got, want) != 1 {
			t.Errorf("allowlist %d: %q", allowlist, got)
		}
		if got := strings.Join(Advice(log.State, "ADMIN"), "\n"); strings.Contains(got, want) != namedAtStart {
			t.Errorf("allowlist %d, at a start: %q", allowlist, got)
		}
	}
}
