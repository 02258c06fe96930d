package e2e

import (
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

// closeToAliceAndWebhook admits only alice and the webhook, because only on a closed server may every member call.
func closeToAliceAndWebhook(t *testing.T, d *demoCluster) {
	t.Helper()
	var team []byte
	for _, name := range []string{"alice", "alerts"} {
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
	d.mustAdmin(t, "team", "sync", "--yes", file)
}

// awaitPriority returns the priority of the first push that contains the text. It waits long enough for
// Alertmanager's group_wait and for the phone's first interval.
func (s subscription) awaitPriority(t *testing.T, text string) int {
	t.Helper()
	hasText := func(p phonePush) bool { return strings.Contains(p.Message, text) }
	rig.Eventually(t, time.Minute+waitTimeout, "a push has "+text, func() bool { return slices.ContainsFunc(readPushes(s.stream), hasText) })
	pushes := readPushes(s.stream)
	return pushes[slices.IndexFunc(pushes, hasText)].Priority
}

// Alertmanager and ntfy have the configurations of the manual, with its times.
func TestEachFiringAlertRingsThroughNtfy(t *testing.T) {
	requireNtfy(t, "prometheus-alertmanager", "curl")
	c := startPushCluster(t)
	phone := c.subscribe(t, "alice", "-")
	closeToAliceAndWebhook(t, c.demoCluster)
	alerts := startAlertmanager(t, c.demoCluster, startWebhook(t, c.demoCluster).url)
	for _, alert := range []struct{ name, summary string }{{"DiskFull", "the disk is 80% full"}, {"DatabaseDown", "the database is down"}} {
		fireAlert(t, alerts, alert.name, alert.summary)
		if priority := phone.awaitPriority(t, "@all firing: "+alert.summary); priority != callPriority {
			t.Fatalf("%s has the priority %d:\n%s", alert.name, priority, phone.stream)
		}
	}
}

func TestAlertmanagerOfManualCallsUntilWholeGroupIsResolved(t *testing.T) {
	rig.RequireTools(t, "prometheus-alertmanager")
	d := startDemo(t)
	closeToAliceAndWebhook(t, d)
	d.runSSH(t, "alice", "alice", "n2", "", "join", "ops").Want(t, exitOK)
	url := startAlertmanager(t, d, startWebhook(t, d).url, "group_wait: 100ms", "group_interval: 1s")
	for _, step := range []struct {
		host, status string
		lifetime     time.Duration
		calls        bool
	}{
		{"db1", "firing", time.Hour, true},
		{"db2", "firing", time.Hour, true},
		{"db1", "resolved", 0, true},
		{"db2", "resolved", 0, false},
	} {
		body := fmt.Sprintf(`[{"labels":{"alertname":"HostDown","host":%q},"annotations":{"summary":%[1]q},
			"startsAt":"2020-01-01T00:00:00Z","endsAt":%q}]`, step.host, time.Now().Add(step.lifetime).Format(time.RFC3339Nano))
		rig.Eventually(t, waitTimeout, "Alertmanager takes the alert", func() bool { return postJSON(url, body) == http.StatusOK })
		var last string
		rig.Eventually(t, waitTimeout, step.host+" is "+step.status, func() bool {
			last = d.runSSH(t, "alice", "alice", "n2", "", "tail", "--json", "-n", "1", "ops").Want(t, exitOK).Out
			return strings.Contains(last, step.status+": "+step.host)
		})
		if strings.Contains(last, `"call":true`) != step.calls || strings.Contains(last, "@all") != step.calls {
			t.Errorf("want a call: %t, got %s", step.calls, last)
		}
	}
}
