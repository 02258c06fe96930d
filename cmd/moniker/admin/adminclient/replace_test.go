package adminclient

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/sshfront"
	"moniker/test/support/cmdtest"
)

func newState(t *testing.T, cluster string) *fsm.State {
	t.Helper()
	s := fsm.New()
	p := fsm.Proposal{Command: fsm.Bootstrap{Cluster: cluster, Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "a:2"}}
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

func backupWithArchive(t *testing.T, coverage archival.Coverage) string {
	t.Helper()
	var file strings.Builder
	err := backup.WriteAll(&file, backup.Header{}, func(func(archival.Batch) error) (*fsm.Image, archival.Coverage, error) {
		return newState(t, "c1").Image(), coverage, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return file.String()
}

// assertReplacement runs `backup --to` on a file with the content earlier, at a node whose backup is next. The file
// must stay if there is a refusal, and be replaced otherwise.
func assertReplacement(t *testing.T, earlier, next, refusal string) {
	t.Helper()
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	if err := os.WriteFile(file, []byte(earlier), 0o600); err != nil {
		t.Fatal(err)
	}
	cmdtest.StartFakeNode(t, dir, "n1", func(_ context.Context, r sshfront.AdminRequest, _ func(string)) int {
		io.WriteString(r.Stdout, next)
		answer, _ := io.ReadAll(r.Stdin) // the node makes a sentence of a reason
		if (string(answer) == admin.Saved) != (refusal == "") || bytes.HasSuffix(answer, []byte(".")) {
			t.Errorf("the client answers %q", answer)
		}
		return cli.Done
	})
	wantExit, want := cli.Done, next
	if refusal != "" {
		wantExit, want = cli.Failed, earlier
	}
	exit, _, errs := adminOutput(t, "--dir", dir, "backup", "--to", file)
	if exit != wantExit || !strings.Contains(errs, refusal) || strings.Contains(errs, "cannot write") {
		t.Errorf("exit status %d: %s", exit, errs)
	}
	got, _ := os.ReadFile(file)
	if left, _ := os.ReadDir(filepath.Dir(file)); string(got) != want || len(left) != 1 {
		t.Errorf("the file has %q, and its directory %v", got, left)
	}
}

func TestBackupReplacesOnlyBackupOfItsCluster(t *testing.T) {
	ours, theirs := backupOf(t, "c1"), backupOf(t, "c2")
	const refusal = "is a backup of another cluster: c2, as of 2026-01-06 03:00:00 UTC. This cluster is c1."
	for name, c := range map[string]struct{ earlier, refusal string }{
		"same cluster":    {ours, ""},
		"empty":           {"", ""},
		"no backup":       {"alice ssh-ed25519 AAAA", "is not an earlier backup"},
		"encrypted":       {"age-encryption.org/v1", "is not an earlier backup"},
		"cut off":         {ours[:len(ours)-1], ""},
		"damaged":         {strings.Replace(ours, "2026", "2025", 1), ""},
		"another cluster": {theirs, refusal},
		"compressed":      {gzipped(theirs), refusal},
		"newer format":    {"moniker backup\n\x7f", "cannot be checked: it was created by a newer release."},
	} {
		t.Run(name, func(t *testing.T) {
			assertReplacement(t, c.earlier, backupWithArchive(t, archival.Coverage{Through: 1}), c.refusal)
		})
	}
}

func TestBackupReplacesNoBackupWithMessagesThatItLacks(t *testing.T) {
	const refusal = "archive fill --from"
	earlier := backupWithArchive(t, archival.Coverage{Through: 50, Gaps: archival.Ranges{{Through: 10}}})
	for name, c := range map[string]struct {
		next    archival.Coverage
		refusal string
	}{
		"nothing is missing": {archival.Coverage{Through: 70}, ""},
		"it lacks the same":  {archival.Coverage{Through: 70, Gaps: archival.Ranges{{Through: 10}}}, ""},
		"the gap is later":   {archival.Coverage{Through: 70, Gaps: archival.Ranges{{After: 50, Through: 60}}}, ""},
		"a gap":              {archival.Coverage{Through: 70, Gaps: archival.Ranges{{Through: 60}}}, refusal},
		"a hole":             {archival.Coverage{Through: 70, Holes: archival.Ranges{{After: 20, Through: 21}}}, refusal},
		"an accepted loss":   {archival.Coverage{Through: 70, Lost: archival.Ranges{{Through: 60}}}, refusal},
		"the node is behind": {archival.Coverage{Through: 40}, refusal},
	} {
		t.Run(name, func(t *testing.T) { assertReplacement(t, earlier, backupWithArchive(t, c.next), c.refusal) })
	}
	t.Run("no archive", func(t *testing.T) { assertReplacement(t, earlier, backupOf(t, "c1"), refusal) })
}
