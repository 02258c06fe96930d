package admin

import (
	"errors"
	"strings"
	"testing"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
)

func TestCARotationRequiresVoterNode(t *testing.T) {
	f := newAuditedCluster(t)
	for _, step := range []struct {
		args      string
		fails     error
		exit      int
		out, errs string
	}{
		{"ca rotate", nil, 0, "The new CA is SHA256:new", "Not reached: n3."},
		{"ca rotate -o json", nil, 0, `{"fingerprint":"SHA256:new","not_reached":["n3"]}`, ""},
		{"ca rotate", cluster.ErrNotVoter, 1, "", "Run this on a voter."},
		{"ca rotate", cluster.ErrNoLeader, 3, "", ""},
		{"ca rotate", errors.New("disk full"), 1, "", "n1 cannot rotate the CA: disk full."},
	} {
		f.rotateErr = step.fails
		if r := f.run(100, step.args); r.exit != step.exit || !strings.Contains(r.out, step.out) || !strings.Contains(r.err, step.errs) {
			t.Errorf("%s, %v: exit %d, %s%s", step.args, step.fails, r.exit, r.out, r.err)
		}
	}
}

func TestShowingCAFailsWithHintIfNoNodesAreKnown(t *testing.T) {
	f := newEmptyCluster(t)
	f.status.Nodes = nil
	expectExactOutput(t, f.run(terminal, "ca show"), cli.NoLeader, "",
		"moniker: n1 has not heard from a leader since it started, and knows no nodes yet.\n  Try again in a moment, or ask another node.\n")
}
