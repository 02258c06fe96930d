package pushstate

import "testing"

func TestWhoPushes(t *testing.T) {
	for _, c := range []struct {
		name       string
		leader     string
		n1, n2, n3 State
		node       string
		state      State
	}{
		{"the leader", "n3", Working, Working, Working, "n3", Working},
		{"the leader, although others fail", "n3", Failing, Off, Working, "n3", Working},
		{"a limit needs no stand-in", "n3", Working, Working, Limited, "n3", Limited},
		{"a leader without a report", "n3", Working, Working, Unknown, "n3", Unknown},
		{"the first voter stands in", "n3", Working, Working, Failing, "n1", Working},
		{"the first voter that can", "n3", Failing, Working, Failing, "n2", Working},
		{"a stand-in for a leader with push off", "n1", Off, Off, Working, "n3", Working},
		{"a limited stand-in stays", "n3", Limited, Working, Failing, "n1", Limited},
		{"a voter without a report never stands in", "n3", Unknown, Unknown, Failing, "n3", Failing},
		{"all fail", "n2", Failing, Failing, Failing, "n2", Failing},
		{"the only voter with a server fails", "n1", Off, Off, Failing, "n1", Failing},
		{"push is not set up", "n1", Off, Off, Off, "n1", Off},
		{"no leader", "", Working, Failing, Working, "", Unknown},
	} {
		node, state := Choose(c.leader, map[string]Report{"n1": {State: c.n1}, "n2": {State: c.n2}, "n3": {State: c.n3}})
		if node != c.node || state != c.state {
			t.Errorf("%s: got %q and %q, want %q and %q", c.name, node, state, c.node, c.state)
		}
	}
}
