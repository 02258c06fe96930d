package admin

import (
	"strings"
	"testing"

	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
)

func TestStrictStatusFailsOnLowDiskSpace(t *testing.T) {
	for _, c := range []struct {
		free       int64
		refuses    bool
		exit       int
		text, json string
	}{
		{10e9, false, cli.Done, "", `"low":false,"full":false`},
		{2e9, false, cli.Degraded, "The disk of n1 is almost full: 2.0 GB are free, and its reserve is 268.4 MB.\n", `"low":true,"full":false`},
		{2e8, false, cli.Degraded, "The disk of n1 is full", `"low":true,"full":true`},
		{2e8, true, cli.Degraded, "New messages are refused", `"refuses_messages":true`},
	} {
		f := newClusterWithArchives(t)
		f.status.Nodes[0].Disk = store.Space{Size: 1e12, Free: c.free}
		f.status.Nodes[0].Archive = nil // the disk is reported even without an archive
		f.status.RefusesMessages = c.refuses
		got := f.run(noTerminal, "status --strict")
		if got.exit != c.exit || !strings.Contains(got.out, c.text) || strings.Contains(got.out, diskAdvice) != (c.text != "") {
			t.Errorf("want %d and %q, got %+v", c.exit, c.text, got)
		}
		if got := f.run(noTerminal, "status --json").out; !strings.Contains(got, c.json) {
			t.Errorf("no %s in %s", c.json, got)
		}
	}
}
