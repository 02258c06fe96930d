package backupset

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/archival"
)

// newNodeWithCoverage returns a node whose backup files contain only the given coverage, as JSON.
func newNodeWithCoverage(t *testing.T, dir, name string, coverage archival.Coverage) *testNode {
	n := newTestNode(t, dir, name)
	n.Keep = 2
	n.Write = func(_ context.Context, w io.Writer) (archival.Coverage, error) {
		return coverage, json.NewEncoder(w).Encode(coverage)
	}
	n.Read = func(_ context.Context, r io.Reader) (c archival.Coverage, err error) {
		err = json.NewDecoder(r).Decode(&c)
		return c, err
	}
	return n
}

// Each backup is written by a different, freshly started node, so retention can rely only on the files in the
// directory.
func TestLastBackupBeforeArchiveGapIsRetained(t *testing.T) {
	early, all := archival.Ranges{{Through: 10}}, archival.Ranges{{Through: 50}}
	kinds := map[rune]archival.Coverage{
		'.': {}, 'g': {Gaps: early}, 'G': {Gaps: all}, 'h': {Holes: early}, 'l': {Lost: early}, 'H': {Lost: early, Holes: early},
	}
	for backups, kept := range map[string][]int{
		"..gggg":   {1, 4, 5},
		"..hhhh":   {1, 4, 5},
		"..llll":   {1, 4, 5},
		"..gglll":  {1, 5, 6},
		"..ggGGG":  {1, 3, 5, 6},
		"..llHHH":  {1, 3, 5, 6},
		"..ggg.":   {4, 5},
		".gg.gggg": {3, 6, 7},
		"llll":     {2, 3},
	} {
		t.Run(backups, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				var made, want []string
				for i, kind := range backups {
					n := newNodeWithCoverage(t, dir, fmt.Sprint("n", i), kinds[kind])
					made = append(made, fileName(time.Now(), "c1", n.Node))
					n.runFor(t, time.Minute)
					if warns := strings.Contains(n.log.String(), "the backup lacks messages"); warns != (len(kinds[kind].Lacks()) > 0) {
						t.Errorf("the log of backup %d has:\n%s", i, &n.log)
					}
					advanceTime(testInterval)
				}
				for _, i := range kept {
					want = append(want, made[i])
				}
				checkFiles(t, dir, want...)
			})
		})
	}
}

func TestUnreadableBackupDoesNotEvictLastCompleteBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		newNodeWithCoverage(t, dir, "n1", archival.Coverage{}).runFor(t, time.Minute)
		advanceTime(testInterval)
		createFiles(t, dir, backupName(begin, 1))
		newNodeWithCoverage(t, dir, "n1", archival.Coverage{Gaps: archival.Ranges{{Through: 9}}}).runFor(t, 4*testInterval)
		checkFiles(t, dir, backupName(begin, 0), backupName(begin, 1), backupName(begin, 4), backupName(begin, 5))
	})
}
