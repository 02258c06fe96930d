package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// admitTeam admits only the named users, with their keys for OpenSSH. Only on such a server may every member call.
func (d *demoCluster) admitTeam(t *testing.T, names ...string) {
	t.Helper()
	var team []byte
	for _, name := range names {
		key, err := os.ReadFile(d.keyPath(t, name) + ".pub")
		if err != nil {
			t.Fatal(err)
		}
		team = fmt.Appendf(team, "%s %s", name, key)
	}
	file := filepath.Join(d.base, "team")
	if err := os.WriteFile(file, team, 0o600); err != nil {
		t.Fatal(err)
	}
	d.mustAdmin(t, "n1", "team", "sync", "--yes", file)
}

// alertJSON returns an alert for Alertmanager's API, which ends after the given time. It has begun long ago, so
// Alertmanager posts a new group without its group_wait.
func alertJSON(name, host, summary string, lifetime time.Duration) string {
	annotations := "{}"
	if summary != "" {
		annotations = fmt.Sprintf(`{"summary":%q}`, summary)
	}
	return fmt.Sprintf(`{"labels":{"alertname":%q,"host":%q},"annotations":%s,"startsAt":"2020-01-01T00:00:00Z","endsAt":%q}`,
		name, host, annotations, time.Now().Add(lifetime).Format(time.RFC3339Nano))
}

// sendAlerts posts results of alertJSON to Alertmanager, which may still be starting.
func sendAlerts(t *testing.T, url string, alerts ...string) {
	t.Helper()
	body := "[" + strings.Join(alerts, ",") + "]"
	rig.Eventually(t, waitTimeout, "Alertmanager takes the alerts", func() bool { return postJSON(url, body) == http.StatusOK })
}

// roomMessage is a line of `history --json`.
type roomMessage struct {
	Nick, Text string
	Call       bool
}

// parseHistory returns the messages in the output of `history --json`.
func parseHistory(history string) (all []roomMessage) {
	for line := range strings.Lines(history) {
		var m roomMessage
		if json.Unmarshal([]byte(line), &m) == nil && m.Text != "" {
			all = append(all, m)
		}
	}
	return all
}

func TestAlertmanagerOfManualBeginsWithFiringAlertsAndCallsForThem(t *testing.T) {
	rig.RequireTools(t, "prometheus-alertmanager")
	d := startDemo(t)
	d.admitTeam(t, "alice", "alerts")
	d.runSSH(t, "alice", "alice", "n2", "", "join", "ops").Want(t, exitOK)
	url := startAlertmanager(t, d, startWebhook(t, d).url, "group_interval: 1s")
	awaitMessage := func(beginning string) (found roomMessage) {
		t.Helper()
		var history string
		if !rig.WaitUntil(waitTimeout, func() bool {
			history = d.runSSH(t, "alice", "alice", "n2", "", "history", "--json", "ops").Want(t, exitOK).Out
			return slices.ContainsFunc(parseHistory(history), func(m roomMessage) bool {
				found = m
				return strings.HasPrefix(m.Text, beginning)
			})
		}) {
			t.Fatalf("no message begins with %q:\n%s", beginning, history)
		}
		return found
	}

	for _, step := range []struct {
		name, host, summary string
		lifetime            time.Duration
		want                string
		calls               bool
	}{
		{"Down", "db1", "no ping", time.Hour, "no ping (Down db1)\n@all", true},
		{"Down", "db2", "no power", time.Hour, "no ping (Down db1)\nno power (Down db2)\n@all", true},
		{"Down", "db1", "no ping", 0, "no power (Down db2)\nResolved: no ping (Down db1)\n@all", true},
		{"Down", "db2", "no power", 0, "Resolved: no power (Down db2)", false},
		{"NoSummary", "db3", "", time.Hour, " (NoSummary db3)\n@all", true},
	} {
		sendAlerts(t, url, alertJSON(step.name, step.host, step.summary, step.lifetime))
		if m := awaitMessage(step.want); m.Call != step.calls || strings.Contains(m.Text, "@all") != step.calls {
			t.Errorf("want a call: %t, got %+v", step.calls, m)
		}
	}

	t.Log("The post of a large group is split, so its first message needs the call from its end.")
	var group []string
	for i := range 100 {
		group = append(group, alertJSON("Full", fmt.Sprintf("web%03d", i), "the disk of the web server is full", time.Hour))
	}
	sendAlerts(t, url, group...)
	if m := awaitMessage("@all the disk of the web server is full"); !m.Call {
		t.Errorf("want a call, got %+v", m)
	}
}
