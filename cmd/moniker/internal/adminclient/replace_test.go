package adminclient

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/cmdtest"
	"moniker/fsm"
	"moniker/fsm/archival"
)

func newState(t *testing.T, cluster string) *fsm.State {
	t.Helper()
	s := fsm.New()
	p := fsm.Proposal{Command: fsm.Found{Cluster: cluster, Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "a:2"}}
	if _, err := s.Apply(1, 1, fsm.EncodeEntry(nil, fsm.Stamp{}, 1, p.Encode(nil))); err != nil {
		t.Fatal(err)
	}
	return s
}

func backupOf(t *testing.T, cluster string) string {
	t.Helper()
	var file strings.Builder
	if err := backup.Write(&file, backup.Header{Made: time.Date(2026, 1, 6, 3, 0, 0, 0, time.UTC)}, newState(t, cluster).Image()); err != nil {
		t.Fatal(err)
	}
	return file.String()
}

func gzipped(content string) string {
	var file bytes.Buffer
	z := gzip.NewWriter(&file)
	io.WriteString(z, content)
	z.Close()
	return file.String()
}

func TestBackupReplacesNoBackupOfAnotherCluster(t *testing.T) {
	ours, theirs := backupOf(t, "c1"), backupOf(t, "c2")
	const refusal = "is a backup of another cluster: c2, as of 2026-01-06 03:00:00 UTC. This cluster is c1."
	for name, c := range map[string]struct {
		cluster, earlier string
		exit             int
		message          string
	}{
		"same cluster":         {"c1", ours, cli.Done, ""},
		"empty":                {"c1", "", cli.Done, ""},
		"no backup":            {"c1", "text", cli.Done, ""},
		"cut off":              {"c1", ours[:len(ours)-1], cli.Done, ""},
		"damaged":              {"c1", strings.Replace(ours, "2026", "2025", 1), cli.Done, ""},
		"another cluster":      {"c1", theirs, cli.Failed, refusal},
		"compressed":           {"c1", gzipped(theirs), cli.Failed, refusal},
		"newer format":         {"c1", "moniker backup\n\x7f", cli.Failed, "cannot be checked: it was created by a newer release."},
		"node without cluster": {"", ours, cli.NoLeader, "the node is not serving a cluster."},
	} {
		t.Run(name, func(t *testing.T) {
			dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
			if err := os.WriteFile(file, []byte(c.earlier), 0o600); err != nil {
				t.Fatal(err)
			}
			cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r admin.Request, _ func(string)) int {
				if r.Args[0] == "status" {
					fmt.Fprintf(r.Stdout, `{"cluster_id":%q}`, c.cluster)
					return cli.Done
				}
				if c.exit != cli.Done {
					t.Error("the node writes a backup that is then refused")
				}
				io.WriteString(r.Stdout, "new")
				io.Copy(io.Discard, r.Stdin)
				return cli.Done
			})
			exit, _, errs := adminOutput(t, "--dir", dir, "backup", "--to", file)
			if exit != c.exit || !strings.Contains(errs, c.message) {
				t.Errorf("exit status %d: %s", exit, errs)
			}
			want := c.earlier
			if c.exit == cli.Done {
				want = "new"
			}
			got, _ := os.ReadFile(file)
			if left, _ := os.ReadDir(filepath.Dir(file)); string(got) != want || len(left) != 1 {
				t.Errorf("the file has %q, and its directory %v", got, left)
			}
		})
	}
}

func TestBackupReplacesNoBackupWithMessagesThatItWouldLack(t *testing.T) {
	var full strings.Builder
	err := backup.WriteAll(&full, backup.Header{}, func(func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
		return newState(t, "c1").Image(), archival.Coverage{Through: 50, Gaps: archival.Ranges{{Through: 10}}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ earlier, unfillable, flag, refusal string }{
		"nothing is missing":     {full.String(), "", "--stale", ""},
		"it lacks the same":      {full.String(), `{"after":0,"through":10}`, "--stale", ""},
		"the gap is later":       {full.String(), `{"after":50,"through":60}`, "--stale", ""},
		"it can fill the gap":    {full.String(), `{"after":0,"through":60}`, "--stale", "archive fill --from"},
		"only it has an archive": {full.String(), "", "--without-archive", "has an archive"},
		"neither has an archive": {backupOf(t, "c1"), "", "--without-archive", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
			if err := os.WriteFile(file, []byte(c.earlier), 0o600); err != nil {
				t.Fatal(err)
			}
			cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r admin.Request, _ func(string)) int {
				fmt.Fprintf(r.Stdout, `{"cluster_id":"c1","nodes":[{},{"archive":{"unfillable":[%s]}}]}`, c.unfillable)
				if r.Args[0] != "status" {
					io.Copy(io.Discard, r.Stdin)
				}
				return cli.Done
			})
			exit, _, errs := adminOutput(t, "--dir", dir, "backup", c.flag, "--to", file)
			got, _ := os.ReadFile(file)
			if refused := c.refusal != ""; (exit == cli.Failed) != refused || (string(got) == c.earlier) != refused || !strings.Contains(errs, c.refusal) {
				t.Errorf("exit status %d, and the file is unchanged: %t\n%s", exit, string(got) == c.earlier, errs)
			}
		})
	}
}
