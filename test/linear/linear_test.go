package linear

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"moniker/test/support/long"
)

var (
	seedCount  = flag.Int("seeds", 0, "how many seeds the randomized test runs; 0: a few, and more with MONIKER_LONG=1")
	firstSeed  = flag.Uint64("from", 1, "the first of them")
	rerunsFlag = flag.Int("again", 20, "how often a failing seed is run again")
)

func TestMain(m *testing.M) {
	long.CollectGarbageLessOften()
	os.Exit(m.Run())
}

// markRunning creates a marker file that exists while a seed is running. The file identifies the seed if a panic in a
// node's goroutine kills the test process.
func markRunning(t *testing.T, seed uint64) (done func()) {
	if *seedCount < 100 {
		return func() {}
	}
	path := filepath.Join(os.TempDir(), fmt.Sprintf("moniker-linear-%d-runs-seed-%d", os.Getpid(), seed))
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return func() { os.Remove(path) }
}

// artifactDir returns a directory for findings that outlives the test.
func artifactDir(t *testing.T, seed uint64) string {
	if f := flag.Lookup("test.artifacts"); f != nil && f.Value.String() == "true" {
		return t.ArtifactDir()
	}
	dir, err := os.MkdirTemp("", fmt.Sprintf("moniker-linear-seed-%d-", seed))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// planForSeed returns the plan for a seed. Only a few plans use SQLite, because it costs real time. No plan uses it
// under the race detector, which makes SQLite twenty times slower.
func planForSeed(seed uint64) Plan {
	p := newPlan(seed)
	p.SQLite = !long.Race && seed%9 == 5
	return p
}

func TestInvariantsHoldAcrossRandomSeeds(t *testing.T) {
	*seedCount = cmp.Or(*seedCount, long.Size(1, 2, 24))
	var mu sync.Mutex
	var sum Activity
	var passed, done, undecided int
	began := time.Now()
	t.Run("all", func(t *testing.T) {
		for seed := *firstSeed; seed < *firstSeed+uint64(*seedCount); seed++ {
			t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
				t.Parallel()
				defer markRunning(t, seed)()
				h := Run(t, planForSeed(seed))
				if testing.Verbose() {
					t.Log(h.Activity, "; archives:", h.archiveVerdict())
				}
				found := Check(h)
				isUndecided := len(found) > 0 && !slices.ContainsFunc(found, func(f Finding) bool { return !f.Undecided })
				switch {
				case isUndecided:
					fmt.Fprintf(os.Stderr, "seed %d: %v\n", h.Seed, found[0])
				case len(found) > 0:
					reportFailure(t, h, found)
				}
				mu.Lock()
				defer mu.Unlock()
				sum.Add(h.Activity)
				switch {
				case isUndecided:
					undecided++
				case len(found) == 0:
					passed++
				}
				done++
				if done%50 == 0 {
					fmt.Fprintf(os.Stderr, "%d seeds, %d passed, %.0f a minute\n", done, passed, float64(done)/time.Since(began).Minutes())
				}
			})
		}
	})
	took := time.Since(began)
	if undecided > 1+*seedCount/20 { // on a busy machine, a few percent of the seeds time out
		t.Errorf("%d of %d seeds could not be decided in time", undecided, *seedCount)
	}
	t.Logf("%d of %d seeds passed, %.0f a minute: %v", passed, *seedCount, float64(*seedCount)/took.Minutes(), sum)
}

// reportFailure reports the findings, saves the history, and runs the seed again to find out how
// often it fails.
func reportFailure(t *testing.T, h *History, found []Finding) {
	dir := artifactDir(t, h.Seed)
	if err := WriteArtifacts(dir, h, found); err != nil {
		t.Error(err)
	}
	for _, f := range found {
		t.Error(f)
	}
	fmt.Fprintf(os.Stderr, "seed %d: %v; see %s\n", h.Seed, found[0], dir) // print it now, because the test's own output comes at the end
	bad := 0
	for range *rerunsFlag {
		h := Run(t, planForSeed(h.Seed))
		found := Check(h)
		if len(found) == 0 {
			continue
		}
		bad++
		if bad <= 3 {
			if err := WriteArtifacts(filepath.Join(dir, fmt.Sprintf("again-%d", bad)), h, found); err != nil {
				t.Error(err)
			}
		}
	}
	t.Errorf("seed %d: %[3]d of %[2]d more runs failed; the history is in %[4]s; run it again with\n\tgo test ./test/linear -run Seeds -seeds 1 -from %[5]d", h.Seed, *rerunsFlag, bad, dir, h.Seed)
}
