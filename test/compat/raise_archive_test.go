package compat

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster/archive"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm/archival"
	"moniker/sshfront/text/match"
)

// TestRaiseArchivesExistingMessages takes over a cluster of 0.1.0 whose lobby history is at its limit, and then posts
// enough to evict the old messages from memory. Every archive must contain the old messages. This includes a node that
// joins later, and a cluster that is restored from a backup that predates the raise.
func TestRaiseArchivesExistingMessages(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, base := buildRelease(t, releaseNamed("0.1.0")), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	flood := func(n *node, text string) {
		t.Helper()
		var lines []string
		for i := range 25 {
			lines = append(lines, fmt.Sprint(text, " ", i))
		}
		clusterDriver{t, n}.sendLines("alice", lines...)
	}
	n1.start(t, released, "--init")
	n2.join(t, released, n1, "--non-voter") // n1 must have a quorum without n2.
	n1.RetryAdmin(t, "setting", "set", "limit.history.messages", "20")
	n1.RetryAdmin(t, "setting", "set", "rate.burst", "1000")
	flood(n1, "old")
	clusterDriver{t, n2}.sendLines("bob", "a tpyo", "/edit a typo", "a mistake", "/delete", "/msg alice between us")
	stopAll(t, []*node{n2, n1})
	n1.launch(t, program)
	n1.awaitClosedFor(t, n2)
	file := n1.takeBackup(t)
	var want []archival.Row
	var texts []string
	for _, l := range readBackup(t, file).Logs() {
		for _, m := range l.Messages {
			want, texts = append(want, archival.Row{Place: l.Place, Version: m.ID, Message: m}), append(texts, m.Text)
		}
	}
	slices.SortFunc(want, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	if all := strings.Join(texts, "|") + "|"; !strings.Contains(all, "old 24|a typo|") || !strings.Contains(all, "between us") ||
		strings.Contains(all, "old 0") || strings.Contains(all, "mistake") {
		t.Fatalf("the release has %q", texts)
	}
	if _, err := os.Stat(filepath.Join(n1.Dir, archive.File)); err == nil {
		t.Error("n1 has an archive before the raise")
	}

	n2.start(t, program)
	n1.awaitServing(t)
	restored := restoreCluster(t, program, file)
	flood(n1, "new")
	flood(restored, "new")
	n3.join(t, program, n2, "--non-voter")
	n3.AwaitReady(t)
	for _, n := range []*node{n3, n2, n1, restored} {
		n.RetryAdmin(t, "setting", "get", "guests") // The read ensures that the node has applied all messages.
	}
	for _, n := range []*node{n3, n2, n1, restored} {
		n.Stop(t, syscall.SIGTERM)
		if got := readArchivedRows(t, n); len(got) != len(want)+25 || !reflect.DeepEqual(got[:len(want)], want) {
			t.Errorf("%s has\n%v\nwant 25 more than\n%v", n.Dir, got, want)
		}
	}
}

// readArchivedRows returns the rows of a stopped node, whose archive must be complete.
func readArchivedRows(t *testing.T, n *node) []archival.Row {
	t.Helper()
	db := openArchive(t, n.Dir)
	defer db.Close()
	var rows []archival.Row
	q := archival.Query{Everywhere: true, Forward: true, Limit: 1000}
	for {
		p, err := db.Select(t.Context(), q)
		must(t, err)
		rows = append(rows, p.Rows...)
		if p.Next.IsZero() {
			return rows
		}
		q = q.Continued(p)
	}
}

// openArchive opens the archive in a data directory, and fails the test unless it is complete.
func openArchive(t *testing.T, dir string) *archive.DB {
	t.Helper()
	r, _, err := datadir.ReadRecord(dir)
	must(t, err)
	db, err := archive.Open(dir, cmp.Or(r.ArchiveOwner, r.Cluster+"/"+r.Node), match.Searchable, hclog.NewNullLogger())
	must(t, err)
	if c := db.Coverage(); len(c.Gaps)+len(c.Holes)+len(c.Lost) > 0 {
		t.Errorf("%s has the coverage %+v", dir, c)
	}
	return db
}
