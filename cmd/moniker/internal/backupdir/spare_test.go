package backupdir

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

// covering returns a node whose backups consist of a coverage.
func covering(t *testing.T, dir, name string, has archival.Coverage) *node {
	n := newNode(t, dir, name)
	n.Keep = 2
	n.Write = func(_ context.Context, w io.Writer) (archival.Coverage, error) {
		return has, json.NewEncoder(w).Encode(has)
	}
	n.Read = func(_ context.Context, r io.Reader) (c archival.Coverage, err error) {
		err = json.NewDecoder(r).Decode(&c)
		return c, err
	}
	return n
}

// Each backup is made by another node that has just started, so only the folder knows the past.
func TestLastBackupFromBeforeAGapIsKept(t *testing.T) {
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
					n := covering(t, dir, fmt.Sprint("n", i), kinds[kind])
					made = append(made, fileName(time.Now(), "c1", n.Node))
					n.run(t, time.Minute)
					if warns := strings.Contains(n.log.String(), "the backup lacks messages"); warns != (len(kinds[kind].Lacks()) > 0) {
						t.Errorf("the log of backup %d has:\n%s", i, &n.log)
					}
					pass(every)
				}
				for _, i := range kept {
					want = append(want, made[i])
				}
				wantFiles(t, dir, want...)
			})
		})
	}
}

func TestUnreadableBackupDoesNotReplaceTheLastGoodOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		covering(t, dir, "n1", archival.Coverage{}).run(t, time.Minute)
		pass(every)
		plant(t, dir, of(begin, 1))
		covering(t, dir, "n1", archival.Coverage{Gaps: archival.Ranges{{Through: 9}}}).run(t, 4*every)
		wantFiles(t, dir, of(begin, 0), of(begin, 1), of(begin, 4), of(begin, 5))
	})
}
