package admin

import (
	"fmt"
	"strings"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/sshfront"
)

func TestSettingsAcceptHumanReadableValues(t *testing.T) {
	f := newAuditedCluster(t)
	for _, c := range []struct{ name, typed, said, stored string }{
		{"guests", "on", "on (1)", "1"},
		{"guests", "false\r", "off (0)", "0"},
		{"lease.grace", "1.5h", "1 h 30 min", "1h30m"},
		{"lease.grace", "0", "0 s", "0s"},
		{"registration.ttl", "2 weeks", "14 d", "14d"},
		{"limit.history.bytes", "256KiB", "262,144 bytes", "262144"},
		{"limit.all.names", "1,000,000", "1,000,000", "1000000"},
	} {
		expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: []string{"setting", "set", c.name, c.typed}}), cli.Done, "", c.name+" is "+c.said+".\n")
		expectExactOutput(t, f.run(terminal, "setting get "+c.name), cli.Done, c.stored+"\n", "")
	}
	expectExactOutput(t, f.run(terminal, "setting set guests yes --json"), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "setting set guests maybe"), cli.Usage, "", "moniker: \"maybe\" is neither on nor off.\n  guests is between 0 and 1.\n")
	expectExactOutput(t, f.run(terminal, "setting set lease.grace forever"), cli.Failed, "", "moniker: lease.grace is between 0s and 7d.\n")
}

func TestDurationFlagsEchoParsedValue(t *testing.T) {
	f := newAuditedCluster(t)
	expectExactOutput(t, f.run(terminal, "ban add 192.0.2.0/24 --for 1w1min"), cli.Done, "192.0.2.0/24 is banned for 7 d 1 min.\n", "")
	expectExactOutput(t, f.run(terminal, "ban add 192.0.2.0/24 --for forever"), cli.Done, "192.0.2.0/24 is banned.\n", "This ban is permanent.\n")
	for _, since := range []string{"1w", "2 hours ago", "2001-01-31", "2001-01-31 08:00", "forever"} {
		if got := f.runRequest(sshfront.AdminRequest{Args: []string{"audit", "--since", since}}); !strings.Contains(got.out, "ban add") {
			t.Errorf("--since %s: %+v", since, got)
		}
	}
}

func TestSettingsShowDefaultInForce(t *testing.T) {
	for level, defaults := range map[uint64]map[string]string{
		6: {"allowlist": "0", "forget": "1", "retention.bytes": "4000000000"},
		7: {"allowlist": "1", "forget": "0", "retention.bytes": "0"},
	} {
		f := newDefaultCluster(t, level)
		for name, value := range defaults {
			expectOutputContains(t, f.run(noTerminal, "setting list --json"), cli.Done, fmt.Sprintf(`{"name":%q,"value":%q,"default":%[2]q,`, name, value))
		}
	}
}

func TestAdmittingGuestsWarnsIfAllowlistKeepsThemOut(t *testing.T) {
	f := newDefaultCluster(t, fsm.Newest)
	expectOutputContains(t, f.run(noTerminal, "setting set guests 1"), cli.Done, "The allowlist is on, and keeps guests out.", "setting set allowlist 0")
	expectExactOutput(t, f.run(noTerminal, "setting set guests 0"), cli.Done, "", "")
}
