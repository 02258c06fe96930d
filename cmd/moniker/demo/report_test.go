package demo

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"moniker/cmd/moniker/admin/socket"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront"
)

// The fake node answers reads immediately, but fails status requests until it has served a read.
func TestFailoverTimeIsMeasuredWithReads(t *testing.T) {
	d := &demo{Config: Config{Dir: t.TempDir()}, plan: plan{Nodes: []nodeSpec{{Name: "n1"}}}, nodes: []*process{{}}}
	f, err := datadir.Open(filepath.Join(d.Dir, "n1"), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	l, err := socket.Listen(f)
	if err != nil {
		t.Fatal(err)
	}
	var reads atomic.Int64
	run := func(ctx context.Context, r sshfront.AdminRequest, _ func(string)) int {
		if r.Args[0] != "status" {
			reads.Add(1)
			return 0
		}
		if reads.Load() == 0 {
			return 1
		}
		return fakeAdminHandler(ctx, r, nil)
	}
	ready := make(chan struct{})
	close(ready)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { _ = socket.Server{Run: run, Ready: ready}.Serve(t.Context(), l) })

	text := newController(d, nil, false).awaitAndDescribeLeader(t.Context(), clusterView{leader: -1}, time.Now())
	var seconds float64
	if _, err := fmt.Sscanf(text, "n1 is the new leader after %f s.", &seconds); err != nil {
		t.Errorf("%q after %d reads", text, reads.Load())
	}
}
