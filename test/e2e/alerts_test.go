package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

var useDocumentedTimes = flag.Bool("page-times", false, "run the storm of alerts with Alertmanager's default times, which takes six minutes")

// tailOpsRoom joins alice to #ops on n2, and returns the live output of her `tail -f` of the room.
func tailOpsRoom(t *testing.T, d *demoCluster) *rig.Output {
	t.Helper()
	d.runSSH(t, "alice", "alice", "n2", "", "join", "ops").Want(t, exitOK)
	d.runSSH(t, "alice", "alice", "n2", "", "send", "ops", "watching").Want(t, exitOK)
	tail := d.sshArgs(t, "alice", "alice", "n2", "tail", "-f", "ops")
	return &d.launchAndAwaitOutput(t, "watching", append([]string{"ssh"}, tail...)...).Out
}

// countMatches returns the number of distinct matches of pattern in text, and the number of duplicate matches.
func countMatches(pattern, text string) (distinct, repeated int) {
	matches := regexp.MustCompile(pattern).FindAllString(text, -1)
	seen := map[string]bool{}
	for _, m := range matches {
		seen[m] = true
	}
	return len(seen), len(matches) - len(seen)
}

func TestAlertStormIsDeliveredDespiteNodeKill(t *testing.T) {
	long.Only(t, "it waits for Alertmanager and for the rate limit")
	rig.RequireTools(t, "prometheus-alertmanager")
	const count = 500
	// Choose the alerts' lifetime so that they resolve before Alertmanager's second group interval. Otherwise a
	// repeated notification could hide that the first notification was rejected. Alertmanager sends "resolved" only
	// for alerts that it delivered within the first interval. That interval must therefore be long enough for a
	// failover and for rate limiting.
	lifetime := 10 * time.Second * slower
	interval := lifetime + 30*time.Second
	times := []string{"group_wait: 1s", fmt.Sprint("group_interval: ", interval)}
	if *useDocumentedTimes {
		lifetime, interval, times = 55*time.Second, 5*time.Minute, nil
	}
	d := startDemo(t)
	d.makeLeader(t, "n1")
	room, hook := tailOpsRoom(t, d), startWebhook(t, d)
	url := startAlertmanager(t, d, hook.url, times...)
	rig.Eventually(t, waitTimeout, "Alertmanager is ready", func() bool { return postJSON(url, "[]") == http.StatusOK })

	began := time.Now()
	alerts := make([]string, count)
	for i := range alerts {
		alerts[i] = fmt.Sprintf(`{"labels":{"alertname":"Storm%03d"},"annotations":{"summary":"db%03d is down"},"startsAt":%q,"endsAt":%q}`,
			i, i, began.Format(time.RFC3339Nano), began.Add(lifetime).Format(time.RFC3339Nano))
	}
	if status := postJSON(url, "["+strings.Join(alerts, ",")+"]"); status != http.StatusOK {
		t.Fatalf("Alertmanager answers the alerts with %d", status)
	}
	rig.Eventually(t, interval, "the first alert appears", func() bool { return room.Has("Storm") })
	d.kill(t, "n1", syscall.SIGKILL)
	t.Logf("n1 is dead after %s and %d alerts", time.Since(began), strings.Count(room.String(), "is down"))

	const post = `(Resolved: )?(db\d{3}) is down`
	for _, want := range []int{count, 2 * count} { // All alerts fire, and then all are resolved.
		shown := 0
		complete := func() bool {
			shown, _ = countMatches(post, room.String())
			return shown >= want
		}
		if !rig.WaitUntil(interval+waitTimeout, complete) {
			t.Fatalf("%d of %d posts appear. The webhook's log:\n%s", shown, want, hook.Err.Tail())
		}
		t.Logf("%d posts have appeared after %s", want, time.Since(began))
	}
	// This final post is delivered after all queued retries.
	postJSON(hook.url, `{"text":"calm"}`)
	rig.Eventually(t, waitTimeout, "the queue is empty", func() bool { return room.Has("calm") })
	text := room.String()
	isResolved := map[string]bool{} // by the last post about each host
	for _, match := range regexp.MustCompile(post).FindAllStringSubmatch(text, -1) {
		isResolved[match[2]] = match[1] != ""
	}
	for host, resolved := range isResolved {
		if !resolved {
			t.Errorf("the alert of %s fires after its end", host)
		}
	}
	if !hook.Err.Has("n1: ") {
		t.Errorf("the webhook has not reported the loss of n1: %s", &hook.Err)
	}
	_, duplicates := countMatches(post, text)
	t.Logf("%d posts are doubled after %s", duplicates, time.Since(began))
}

func TestConcurrentWebhookPostsAreDeliveredWithoutClientRetries(t *testing.T) {
	const count = 100
	d := startDemo(t)
	room, hook := tailOpsRoom(t, d), startWebhook(t, d)
	var senders sync.WaitGroup
	for i := range count {
		senders.Go(func() {
			// On a busy machine the request may time out. The message must still be posted.
			status := postJSON(hook.url, fmt.Sprintf(`{"text":"build %d failed"}`, i))
			if status != http.StatusOK && status != http.StatusServiceUnavailable {
				t.Errorf("post %d has the status %d", i, status)
			}
		})
	}
	senders.Wait()
	postJSON(hook.url, `{"text":"calm"}`)
	rig.Eventually(t, waitTimeout, "the queue is empty", func() bool { return room.Has("calm") })
	if shown, duplicates := countMatches(`build \d+ failed`, room.String()); shown != count || duplicates > 0 {
		t.Errorf("%d of %d posts appear, and %d are doubled", shown, count, duplicates)
	}
}

// TestFirstExampleInWebhookDocsCanBeRunTwice runs the first two code blocks of docs/webhooks.md, each in its own
// shell. It substitutes only the node names and the port.
func TestFirstExampleInWebhookDocsCanBeRunTwice(t *testing.T) {
	rig.RequireTools(t, "curl")
	d := startDemo(t)
	addr, dir := ports.FreeAddr(t), t.TempDir()
	page := strings.NewReplacer(
		"\nmoniker webhook -p 2222 ", fmt.Sprintf("\nexec %q webhook -F %q --listen %s ", program, d.keylessConfig(t), addr),
		"chat1,chat2,chat3", "n1,n2,n3",
		"127.0.0.1:8065", addr,
	).Replace(readRepoFile(t, "docs/webhooks.md"))
	blocks := regexp.MustCompile("(?s)```\\w*\n(.*?)```").FindAllStringSubmatch(page, 2)
	if len(blocks) < 2 || !strings.Contains(blocks[0][1], "@n1,n2,n3") || !strings.Contains(blocks[1][1], addr) {
		t.Fatalf("the page does not begin with a webhook and a post to it: %q", blocks)
	}
	enter := fmt.Sprintf("cd %q\n", dir)
	for round := 1; round <= 2; round++ {
		hook := d.launchAndAwaitOutput(t, "Listening on http://"+addr, "sh", "-ec", enter+blocks[0][1])
		if r := run(t, d.env, "", "sh", "-ec", enter+blocks[1][1]); r.Exit != 0 || r.Out != "ok" {
			t.Fatalf("round %d: %s", round, r)
		}
		d.runSSH(t, "alice", "alice", "n1", "", "join", "lobby").Want(t, exitOK)
		history := d.runSSH(t, "alice", "alice", "n1", "", "tail", "lobby").Want(t, exitOK).Out
		if strings.Count(history, "The build is green.") != round {
			t.Errorf("after round %d the room has:\n%s", round, history)
		}
		if err := interrupt(hook); err != nil || hook.ExitCode() != exitOK {
			t.Fatalf("exit status %d after Ctrl-C, %v: %s", hook.ExitCode(), err, &hook.Err)
		}
	}
}
