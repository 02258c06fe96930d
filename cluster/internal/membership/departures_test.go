package membership

import (
	"strings"
	"testing"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
)

// A node goes down, and some of its users' nicknames enter their grace period only after the logger has read the
// feed. The logger must count those nicknames too before it logs the node's departure.
func TestNodeDepartureIsLoggedOnceItsNicknamesAreInGracePeriod(t *testing.T) {
	env := fake.Env("me", fake.NewClock())
	m, log := replica.New(env), fake.CaptureLog(env)
	n := fake.NewLog(t, m, "me")
	const inc = id.Incarnation(7)
	n.Register("me", inc)
	n.Apply(inc, fsm.Attach{Session: id.Session{Incarnation: inc, Number: 1}, Identity: "SHA256:alice", Nick: fake.Nick("alice")})
	d := newDepartureLogger(env, view.New("me", m, nil), m)
	n.Apply(0, fsm.Exit{Incarnation: inc})
	d.readFeed()
	for range 10 {
		n.Apply(0, fsm.Tick{})
	}
	d.logCompletedDepartures()
	if log.Len() > 0 {
		t.Errorf("logged before the feed was read: %s", log)
	}
	d.readFeed()
	d.logCompletedDepartures()
	if !strings.Contains(log.String(), "names_in_grace=1") {
		t.Errorf("logged: %s", log)
	}
}
