package sim

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/chaos/autopsy"
)

const eraseWithin = 32 * time.Second

// scrubFixture is an on-disk cluster with a user who posts and deletes messages in #lobby.
type scrubFixture struct {
	*Cluster
	t    *testing.T
	seat *cluster.Seat
}

func withScrubFixture(t *testing.T, logger func(string) hclog.Logger, test func(scrubFixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithOptions(t, 3, Options{OnDisk: true, Logger: logger})
		defer c.Close()
		c.must(c.Nodes[0].Do(fsm.SetSetting{Name: setting.EraseWithin, Value: eraseWithin.Microseconds()}))
		seat, _ := mustClaimNick(t, c.Nodes[0], mallory, "mallory")
		test(scrubFixture{c, t, seat})
	})
}

func (f scrubFixture) mustExecute(c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	f.t.Helper()
	done := make(chan commandResult, 1)
	f.seat.Do(c.By, func(a fsm.Answer, err error) { done <- commandResult{a, err} })
	o := <-done
	if o.err != nil || o.a.Code != fsm.OK {
		f.t.Fatalf("%+v: code %d, %v", c, o.a.Code, o.err)
	}
	return o.a.Event
}

func (f scrubFixture) post(word string) id.Event {
	return f.mustExecute(fsm.Post{Room: "#lobby", Text: word})
}
func (f scrubFixture) deleteMessage(msgID id.Event) {
	f.mustExecute(fsm.Amend{Place: "#lobby", Of: msgID})
}

// assertOnDisk fails the test unless the presence of word in the node's data directory matches wantPresent.
func (f scrubFixture) assertOnDisk(n *Node, word string, wantPresent bool) {
	f.t.Helper()
	synctest.Wait()
	if found, err := autopsy.FindWords(n.Dir(), word); err != nil || len(found[word]) > 0 != wantPresent {
		f.t.Fatalf("%s has %q in %v, want it there: %v (%v)", n.Name, word, found[word], wantPresent, err)
	}
}

func TestDeletedTextIsScrubbedDespiteFrequentRestarts(t *testing.T) {
	skipUnlessLong(t)
	withScrubFixture(t, nil, func(e scrubFixture) {
		n3 := e.Nodes[2]
		e.post("keptword")
		msgID := e.post("goneword")
		awaitSameState(t, e.Cluster)
		e.must(n3.startedRaft.Snapshot().Error())
		n3.Crash()
		e.deleteMessage(msgID)
		e.assertOnDisk(e.Nodes[0], "goneword", true)
		if e.Nodes[0].Counts().ErasedTextSince == 0 {
			t.Error("n1 does not report the erased text")
		}
		time.Sleep(eraseWithin)
		e.assertOnDisk(e.Nodes[0], "goneword", false)
		e.assertOnDisk(e.Nodes[1], "goneword", false)
		e.assertOnDisk(n3, "goneword", true)
		for range 4 {
			n3.Start()
			time.Sleep(eraseWithin / 4)
			n3.Crash()
		}
		e.assertOnDisk(n3, "goneword", false)
		n3.Start()
		awaitSameState(t, e.Cluster)
		for _, n := range e.Nodes {
			e.assertOnDisk(n, "keptword", true)
			if n.Counts().ErasedTextSince != 0 {
				t.Errorf("%s still reports erased text", n.Name)
			}
		}
	})
}

func TestScrubbingIsBatchedAndDoesNotTriggerSnapshotTransfer(t *testing.T) {
	skipUnlessLong(t)
	withScrubFixture(t, nil, func(e scrubFixture) {
		const each = eraseWithin / 8
		for i := range 16 {
			e.deleteMessage(e.post(fmt.Sprint("word", i, ".")))
			time.Sleep(each)
			for _, n := range e.Nodes {
				e.assertOnDisk(n, fmt.Sprint("word", i-7, "."), false)
			}
		}
		for _, n := range e.Nodes {
			if c := n.Counts(); c.SnapshotsTaken > 8 || c.SnapshotsInstalled > 0 || c.ErasedTextOverdue != 0 {
				t.Errorf("%s: %+v", n.Name, c)
			}
		}
	})
}

// In an idle cluster, a message's deletion stays the last entry of the log, and Raft never compacts the last entry.
// The message's text must still be removed from the disk.
func TestDeletedTextIsScrubbedInIdleCluster(t *testing.T) {
	withScrubFixture(t, nil, func(e scrubFixture) {
		e.must(e.Nodes[0].Do(fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(10 * id.Minute)}))
		time.Sleep(10 * time.Second) // wait until all leases have the new TTL
		e.deleteMessage(e.post("goneword"))
		time.Sleep(eraseWithin)
		for _, n := range e.Nodes {
			e.assertOnDisk(n, "goneword", false)
			if n.Counts().ErasedTextSince != 0 {
				t.Errorf("%s still reports erased text", n.Name)
			}
		}
	})
}

// scrubFailureCounter is a log writer that counts the warnings about failed scrubs.
type scrubFailureCounter struct{ atomic.Int64 }

func (f *scrubFailureCounter) Write(line []byte) (int, error) {
	f.Add(int64(strings.Count(string(line), "erased text could not be removed")))
	return len(line), nil
}

func TestFailedScrubIsReportedAndRetried(t *testing.T) {
	var warnings scrubFailureCounter
	withScrubFixture(t, func(string) hclog.Logger { return hclog.New(&hclog.LoggerOptions{Output: &warnings}) }, func(e scrubFixture) {
		n2 := e.Nodes[1]
		obstacle := filepath.Join(n2.Dir(), "raft.db.copy")
		e.must(os.MkdirAll(filepath.Join(obstacle, "not empty"), 0o700))
		e.deleteMessage(e.post("goneword"))
		time.Sleep(eraseWithin + time.Second)
		for _, n := range e.Nodes[0].Status(context.Background()).Nodes {
			if stuck := n.Name == n2.Name; n.ErasedOverdue != stuck || n.ErasedSince.IsZero() == stuck {
				t.Errorf("%s has erased text since %v, overdue: %v", n.Name, n.ErasedSince, n.ErasedOverdue)
			}
		}
		if c := n2.Counts(); warnings.Load() != 1 || c.ErasedTextOverdue != 1 || c.SnapshotsTaken != 2 {
			t.Errorf("%d warnings, %+v", warnings.Load(), c)
		}
		e.must(os.RemoveAll(obstacle))
		e.Await("n2 has scrubbed", func() bool { return n2.Counts().ErasedTextSince == 0 })
		e.assertOnDisk(n2, "goneword", false)
	})
}
