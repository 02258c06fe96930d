package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// postJSON sends a POST request and returns the HTTP status, or zero if there is no response.
func postJSON(url, body string) int {
	answer, err := (&http.Client{Timeout: waitTimeout}).Post(url, "application/json", strings.NewReader(body))
	if err != nil {
		return 0
	}
	answer.Body.Close()
	return answer.StatusCode
}

// runningWebhook is a running `moniker webhook` process.
type runningWebhook struct {
	*rig.Process
	args        []string
	secret, url string
}

// startWebhook starts a webhook for #ops, which connects to n1.
func startWebhook(t *testing.T, d *demoCluster) runningWebhook {
	t.Helper()
	addr, secretFile := ports.FreeAddr(t), filepath.Join(d.base, "secret")
	line := []string{"webhook", "alerts@n1,n2,n3", "-F", d.keylessConfig(t), "-i", d.keyPath(t, "alerts"),
		"--room", "ops", "--listen", addr, "--secret-file", secretFile}
	hook := d.launchAndAwaitOutput(t, "Listening on http://"+addr, append([]string{program}, line...)...)
	saved, _ := os.ReadFile(secretFile)
	secret := strings.TrimSpace(string(saved))
	return runningWebhook{hook, line, secret, "http://" + addr + "/" + secret}
}

// startAlertmanager starts Alertmanager with the configuration from docs/webhooks.md, and returns the URL for posting
// alerts. It substitutes the webhook URL, and adds the given lines to the route, such as "group_wait: 1s".
func startAlertmanager(t *testing.T, d *demoCluster, webhook string, routeLines ...string) string {
	t.Helper()
	_, config, _ := strings.Cut(readRepoFile(t, "docs/webhooks.md"), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	config = strings.ReplaceAll(config, "http://127.0.0.1:8065/SECRET", webhook)
	for _, line := range routeLines {
		config = strings.Replace(config, "route:\n", "route:\n  "+line+"\n", 1)
	}
	if !strings.Contains(config, webhook) {
		t.Fatalf("the manual's configuration has another URL:\n%s", config)
	}
	file, addr := filepath.Join(d.base, "alertmanager.yml"), ports.FreeAddr(t)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	d.launch(t, "prometheus-alertmanager", "--config.file", file, "--storage.path", filepath.Join(d.base, "alertmanager"),
		"--web.listen-address", addr, "--web.external-url", "http://am", "--cluster.listen-address=")
	return "http://" + addr + "/api/v2/alerts"
}

func TestWebhookDeliversAlertmanagerAlertsAcrossFailover(t *testing.T) {
	rig.RequireTools(t, "prometheus-alertmanager")
	d := startDemo(t)
	alice := d.logIn(t, "alice", "n2")
	alice.sendLine("/join #ops")
	alice.waitForPrompt("#ops alice>")

	hook := startWebhook(t, d)
	alerts := startAlertmanager(t, d, hook.url, "group_interval: 1s")
	const summary = "*db1* has < 5% free"

	sendAlerts(t, alerts, alertJSON("DiskFull", "db1", summary, time.Hour))
	alice.waitFor(summary, waitTimeout)
	d.kill(t, "n1", syscall.SIGKILL)
	sendAlerts(t, alerts, alertJSON("DiskFull", "db1", summary, 0))
	alice.waitFor("Resolved: "+summary, waitTimeout)
	if !hook.Err.Has("n1: ") {
		t.Errorf("the webhook has not reported the loss of n1: %s", &hook.Err)
	}

	alice.sendLine("/ban alerts")
	alice.waitFor("banned", waitTimeout)
	if status := postJSON(hook.url, `{"text":"again"}`); status != http.StatusForbidden {
		t.Errorf("a post after a ban has the status %d", status)
	}
	if text := alice.screenText(); strings.Count(text, summary) != 2 || strings.Count(text, "Resolved: ") != 1 {
		t.Errorf("the alert and its end are not shown once each:\n%s", text)
	}
	if err := hook.Stop(syscall.SIGTERM, stopLimit); err != nil || hook.ExitCode() != exitOK {
		t.Errorf("exit status %d after SIGTERM, %v: %s", hook.ExitCode(), err, &hook.Err)
	}
	if hook.Out.Has(hook.secret) || hook.Err.Has(hook.secret) {
		t.Errorf("the secret is in the output: %s%s", &hook.Out, &hook.Err)
	}
	runMoniker(t, d.env, hook.args...).Want(t, 1, "alerts cannot join #ops")
}
