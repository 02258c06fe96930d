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

// eraser says words in the lobby of a cluster on disks, and deletes them.
type eraser struct {
	*Cluster
	t    *testing.T
	seat *cluster.Seat
}

func withEraser(t *testing.T, logger func(string) hclog.Logger, test func(eraser)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWith(t, 3, Options{OnDisk: true, Logger: logger})
		defer c.Close()
		c.must(c.Nodes[0].Do(fsm.SetSetting{Name: setting.EraseWithin, Value: eraseWithin.Microseconds()}))
		seat, _ := must(t, c.Nodes[0], mallory, "mallory")
		test(eraser{c, t, seat})
	})
}

func (e eraser) do(c interface {
	By(id.Session, id.Token) fsm.Command
}) id.Event {
	e.t.Helper()
	done := make(chan outcome, 1)
	e.seat.Do(c.By, func(a fsm.Answer, err error) { done <- outcome{a, err} })
	o := <-done
	if o.err != nil || o.a.Code != fsm.OK {
		e.t.Fatalf("%+v: code %d, %v", c, o.a.Code, o.err)
	}
	return o.a.Event
}

func (e eraser) say(word string) id.Event { return e.do(fsm.Post{Room: "#lobby", Text: word}) }
func (e eraser) remove(said id.Event)     { e.do(fsm.Amend{Place: "#lobby", Of: said}) }

// want checks whether the folder of a node has a word.
func (e eraser) want(n *Node, word string, there bool) {
	e.t.Helper()
	synctest.Wait()
	if found, err := autopsy.FindWords(n.Dir(), word); err != nil || len(found[word]) > 0 != there {
		e.t.Fatalf("%s has %q in %v, want it there: %v (%v)", n.Name, word, found[word], there, err)
	}
}

func TestDeletedTextLeavesANodeThatIsRestartedOften(t *testing.T) {
	withEraser(t, nil, func(e eraser) {
		n3 := e.Nodes[2]
		e.say("keptword")
		said := e.say("goneword")
		sameState(t, e.Cluster)
		e.must(n3.startedRaft.Snapshot().Error())
		n3.Crash()
		e.remove(said)
		e.want(e.Nodes[0], "goneword", true)
		if e.Nodes[0].Counts().ErasedTextSince == 0 {
			t.Error("n1 does not report the erased text")
		}
		time.Sleep(eraseWithin)
		e.want(e.Nodes[0], "goneword", false)
		e.want(e.Nodes[1], "goneword", false)
		e.want(n3, "goneword", true)
		for range 4 {
			n3.Start()
			time.Sleep(eraseWithin / 4)
			n3.Crash()
		}
		e.want(n3, "goneword", false)
		n3.Start()
		sameState(t, e.Cluster)
		for _, n := range e.Nodes {
			e.want(n, "keptword", true)
			if n.Counts().ErasedTextSince != 0 {
				t.Errorf("%s still reports erased text", n.Name)
			}
		}
	})
}

func TestDeletionsShareRoundsAndFollowersNeedNoSnapshot(t *testing.T) {
	withEraser(t, nil, func(e eraser) {
		const each = eraseWithin / 8
		for i := range 16 {
			e.remove(e.say(fmt.Sprint("word", i, ".")))
			time.Sleep(each)
			for _, n := range e.Nodes {
				e.want(n, fmt.Sprint("word", i-7, "."), false)
			}
		}
		for _, n := range e.Nodes {
			if c := n.Counts(); c.SnapshotsTaken > 8 || c.SnapshotsInstalled > 0 || c.ErasedTextOverdue != 0 {
				t.Errorf("%s: %+v", n.Name, c)
			}
		}
	})
}

// The erasure is the last entry of the log, and raft keeps that.
func TestDeletedTextLeavesAnIdleCluster(t *testing.T) {
	withEraser(t, nil, func(e eraser) {
		e.must(e.Nodes[0].Do(fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(10 * id.Minute)}))
		time.Sleep(10 * time.Second) // until the leases have that length
		e.remove(e.say("goneword"))
		time.Sleep(eraseWithin)
		for _, n := range e.Nodes {
			e.want(n, "goneword", false)
			if n.Counts().ErasedTextSince != 0 {
				t.Errorf("%s still reports erased text", n.Name)
			}
		}
	})
}

// failedRounds counts the warnings of failed rounds.
type failedRounds struct{ atomic.Int64 }

func (f *failedRounds) Write(line []byte) (int, error) {
	f.Add(int64(strings.Count(string(line), "erased text could not be removed")))
	return len(line), nil
}

func TestFailedRoundIsReportedAndTriedAgain(t *testing.T) {
	var warnings failedRounds
	withEraser(t, func(string) hclog.Logger { return hclog.New(&hclog.LoggerOptions{Output: &warnings}) }, func(e eraser) {
		n2 := e.Nodes[1]
		obstacle := filepath.Join(n2.Dir(), "raft.db.copy")
		e.must(os.MkdirAll(filepath.Join(obstacle, "not empty"), 0o700))
		e.remove(e.say("goneword"))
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
		e.want(n2, "goneword", false)
	})
}
