package e2e

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/fakentfy"
	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

const (
	madeUpPushToken  = "tk_0123456789abcdefghijklmnopqrs"
	testPushAccepted = "has accepted a test push"
)

// pipeLines pipes lines into a user's chat session without OpenSSH, and returns all output. It fails the test unless
// the output contains want.
func pipeLines(t *testing.T, n *rig.Node, user, lines, want string) string {
	t.Helper()
	client, err := rig.Dial(n.SSH, user, waitTimeout)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	defer time.AfterFunc(waitTimeout, func() { client.Close() }).Stop()
	session, err := client.NewSession()
	if err != nil {
		t.Fatal(err)
	}
	var out rig.Output
	session.Stdin, session.Stdout, session.Stderr = strings.NewReader(lines+"\n"), &out, &out
	if err := session.Shell(); err != nil {
		t.Fatal(err)
	}
	if err := session.Wait(); !out.Has(want) {
		t.Fatalf("%s on %s: want %q after %q: %v\n%s", user, n.Name, want, lines, err, &out)
	}
	return out.String()
}

// findTopic returns the topic in the answer to /set push.
func findTopic(t *testing.T, server, answer string) string {
	t.Helper()
	match := regexp.MustCompile(regexp.QuoteMeta(server) + `/(moniker-\w+)`).FindStringSubmatch(answer)
	if match == nil {
		t.Fatalf("no address at %s in:\n%s", server, answer)
	}
	return match[1]
}

// answersTopic returns the topic to which phones post their taps, if the nodes have a token.
func answersTopic(token string) string {
	hash := sha256.Sum256([]byte(token))
	return fmt.Sprintf("answers-%x", hash[:16])
}

// getPage returns the body of a page, and fails the test unless it contains all the texts.
func getPage(t *testing.T, url string, texts ...string) string {
	t.Helper()
	response, err := (&http.Client{Timeout: waitTimeout}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", url, response.Status, err)
	}
	for _, text := range texts {
		if !strings.Contains(string(body), text) {
			t.Errorf("%s lacks %q", url, text)
		}
	}
	return string(body)
}

func TestNodePushesWithItsTokenAndItsRestoredBackupDoesNot(t *testing.T) {
	long.SkipIfShort(t, "it starts a node")
	acquireDemoSlot(t)
	var requests, pushes rig.Output
	ntfy := fakentfy.Handler(func(_ context.Context, body []byte) {
		var push struct{ Topic string }
		json.Unmarshal(body, &push)
		fmt.Fprintln(&pushes, push.Topic)
	})
	standIn := fakentfy.Start(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(&requests, r.Method, r.RequestURI, r.Header.Get("Authorization"))
		ntfy.ServeHTTP(w, r)
	}))
	defer standIn.Close()
	d := newDemoWithCleanup(t)
	d.port = ports.Free(t)
	n, metrics := d.node("n1"), ports.FreeAddr(t)
	n.Flags = []string{"--metrics", metrics}
	n.Env = append(slices.Clone(d.env), "MONIKER_PUSH="+standIn.URL+"/", "MONIKER_PUSH_TOKEN="+madeUpPushToken)
	n.Start(t, "--init")
	n.AllowAnyKey(t)

	topic := findTopic(t, standIn.URL, pipeLines(t, n, "alice", "/register\n/set push on\n/notify test", testPushAccepted))
	getPage(t, "http://"+metrics+"/metrics", "\nmoniker_push_enabled 1\n", "\nmoniker_push_sent_total 1\n", "\nmoniker_push_failures_total 0\n")
	answers := answersTopic(madeUpPushToken)
	requests.Await(t, "POST /"+answers)

	if long.Enabled() {
		backup := filepath.Join(d.base, "backup")
		n.RetryAdmin(t, "backup", "--to", backup)
		n.Stop(t, os.Interrupt)
		n.Wipe(t)
		runMoniker(t, n.Env, "restore", "--dir", n.Dir, "--from", backup, "--name", n.Name, "--ssh", n.SSH, "--peer", n.Peer).Want(t, exitOK)
		n.Env = d.env
		n.Start(t)
		pipeLines(t, n, "alice", "/notify test", "Push is not set up")
		getPage(t, "http://"+metrics+"/metrics", "\nmoniker_push_enabled 0\n")
	}
	login := "Bearer " + madeUpPushToken + "\n"
	check := "GET /v1/account " + login
	want := []string{"GET /" + answers + "/json?since=15m " + login, "POST / " + login, "POST /" + answers + "?up=1 \n"}
	others := strings.ReplaceAll(requests.String(), check, "")
	if !requests.Has(check) || !slices.Equal(slices.Sorted(strings.Lines(others)), want) {
		t.Errorf("the requests are:\n%swant only checks, and once each:\n%s", &requests, strings.Join(want, ""))
	}
	if pushes.String() != topic+"\n" {
		t.Errorf("want one push to %s, got:\n%s", topic, &pushes)
	}
}
