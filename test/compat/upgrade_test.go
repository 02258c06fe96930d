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
	"moniker/cmd/moniker/folder"
	"moniker/fsm/archival"
	"moniker/sshfront/render"
	"moniker/test/support/rig"
)

// TestUpgradeArchivesExistingMessages upgrades a 0.2.0 cluster whose lobby history is at its limit, and then posts
// enough to evict the old messages from memory. Every archive must contain the old messages. This includes a node
// that joins later, and a cluster that is restored from a 0.2.0 backup and upgraded.
func TestUpgradeArchivesExistingMessages(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, base := buildRelease(t, releasesSince("0.2.0")[0]), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	mustAdmin := func(n *node, args ...string) string {
		t.Helper()
		r := n.Admin(t, args...)
		if r.Exit != 0 {
			t.Fatalf("%v: %s", args, r)
		}
		return r.Out
	}
	flood := func(n *node, text string) {
		t.Helper()
		var lines []string
		for i := range 25 {
			lines = append(lines, fmt.Sprint(text, " ", i))
		}
		runChatSession(t, n.SSH, "alice", lines...)
	}
	n1.start(t, released, "--init")
	n2.join(t, released, n1)
	mustAdmin(n1, "setting", "set", "limit.history.messages", "20")
	mustAdmin(n1, "setting", "set", "rate.burst", "1000")
	flood(n1, "old")
	runChatSession(t, n2.SSH, "bob", "a tpyo", "/edit a typo", "a mistake", "/delete", "/msg alice between us")
	file := filepath.Join(base, "backup")
	clusterDriver{t, n1}.writeBackup(file)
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

	for _, step := range []struct {
		node    *node
		program string
	}{{n2, program}, {n2, released}, {n1, program}, {n2, program}} {
		step.node.Stop(t, syscall.SIGTERM)
		if _, err := os.Stat(filepath.Join(step.node.Dir, archive.File)); err == nil {
			t.Errorf("%s has an archive before the upgrade", step.node.Name)
		}
		step.node.start(t, step.program)
	}
	restored := restoreCluster(t, program, file)
	for _, n := range []*node{n1, restored} {
		var r rig.Result
		rig.Eventually(t, waitTimeout, "the cluster is upgraded", func() bool { r = n.Admin(t, "upgrade"); return r.Exit == 0 })
		if !strings.Contains(r.Out, "They are kept\nwithout a time limit, up to ") {
			t.Errorf("upgrade: %s", r)
		}
		flood(n, "new")
	}
	n3.join(t, program, n2)
	rig.Eventually(t, waitTimeout, "n3 is ready", func() bool { return strings.Contains(n3.Out.String(), "n3 is ready") })
	for _, n := range []*node{n3, n2, n1, restored} {
		mustAdmin(n, "setting", "get", "guests") // The read ensures that the node has applied all messages.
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
	r, _, err := folder.ReadRecord(dir)
	must(t, err)
	db, err := archive.Open(dir, cmp.Or(r.ArchiveOwner, r.Cluster+"/"+r.Node), render.NewSearchable(), hclog.NewNullLogger())
	must(t, err)
	if c := db.Coverage(); len(c.Gaps)+len(c.Holes)+len(c.Lost) > 0 {
		t.Errorf("%s has the coverage %+v", dir, c)
	}
	return db
}
