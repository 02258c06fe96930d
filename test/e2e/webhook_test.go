package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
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
// alerts. It substitutes only the webhook URL and the given overrides, such as "group_wait: 1s".
func startAlertmanager(t *testing.T, d *demoCluster, webhook string, overrides ...string) string {
	t.Helper()
	_, config, _ := strings.Cut(readRepoFile(t, "docs/webhooks.md"), "```yaml\n")
	config, _, _ = strings.Cut(config, "```")
	config = strings.ReplaceAll(config, "http://127.0.0.1:8065/SECRET", webhook)
	for _, line := range overrides {
		config = regexp.MustCompile(strings.Fields(line)[0]+".*").ReplaceAllString(config, line)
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
	alerts := startAlertmanager(t, d, hook.url, "group_wait: 100ms", "group_interval: 1s")
	alertUntil := func(end time.Time) {
		body := fmt.Sprintf(`[{"labels":{"alertname":"DiskFull"},"annotations":{"summary":"*db1* has < 5%% free"},
			"startsAt":"2020-01-01T00:00:00Z","endsAt":%q}]`, end.Format(time.RFC3339Nano))
		rig.Eventually(t, waitTimeout, "Alertmanager takes the alert", func() bool { return postJSON(alerts, body) == http.StatusOK })
	}

	alertUntil(time.Now().Add(time.Hour))
	alice.waitFor("*db1* has < 5% free", waitTimeout)
	d.kill(t, "n1", syscall.SIGKILL)
	alertUntil(time.Now())
	alice.waitFor("[RESOLVED] DiskFull", waitTimeout)
	if !hook.Err.Has("n1: ") {
		t.Errorf("the webhook has not reported the loss of n1: %s", &hook.Err)
	}

	alice.sendLine("/ban alerts")
	alice.waitFor("banned", waitTimeout)
	if status := postJSON(hook.url, `{"text":"again"}`); status != http.StatusForbidden {
		t.Errorf("a post after a ban has the status %d", status)
	}
	if text := alice.screenText(); strings.Count(text, "[FIRING:1] DiskFull") != 1 || strings.Count(text, "[RESOLVED]") != 1 {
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
