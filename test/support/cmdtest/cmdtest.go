package cmdtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
)

// Secret is a valid cluster secret.
const Secret = "dGhpcyBpcyBvbmx5IGEgdGVzdCwgbm8gc2VjcmV0IQ=="

// PlaceholderSecret is long enough for a cluster secret, but looks like an unexpanded placeholder.
const PlaceholderSecret = "vault:secret/data/moniker/cluster#value"

// WantError checks that err is a cli.Error with this exit status and message.
func WantError(t *testing.T, err error, exit int, message string) {
	t.Helper()
	var e *cli.Error
	if !errors.As(err, &e) || e.Exit != exit || e.What != message {
		t.Errorf("got %v\nwant %d: %s", fmt.Sprintf("%+v", err), exit, message)
	}
}

// WantJSONLog checks that every line of text is a JSON log entry, and that each of the given messages appears in the
// log.
func WantJSONLog(t *testing.T, text string, messages ...string) {
	t.Helper()
	var all string
	for l := range strings.Lines(text) {
		var line struct {
			Level   string `json:"@level"`
			Message string `json:"@message"`
		}
		if err := json.Unmarshal([]byte(l), &line); err != nil {
			t.Errorf("%q: %v", l, err)
		}
		all += line.Level + " " + line.Message + "\n"
	}
	for _, m := range messages {
		if !strings.Contains(all, m) {
			t.Errorf("no %q in\n%s", m, all)
		}
	}
}

// StartFakeNode creates the data directory dir/name and serves its admin socket with the given handler until the test
// ends.
func StartFakeNode(t *testing.T, dir, name string, run func(context.Context, sshfront.AdminRequest, func(string)) int) {
	t.Helper()
	f, err := datadir.Open(filepath.Join(dir, name), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.SetRecord(datadir.Record{Name: name, SSH: "127.0.0.1:1", Peer: "127.0.0.1:2"}); err != nil {
		t.Fatal(err)
	}
	l, err := socket.Listen(f)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var server sync.WaitGroup
	server.Go(func() { socket.Server{Run: run}.Serve(ctx, l) })
	t.Cleanup(func() {
		cancel()
		server.Wait()
		f.Close()
	})
}
