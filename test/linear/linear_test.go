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

// numFixedSeeds is the number of seeds, from 1, that a long run plays by default. All other seeds are fresh.
const numFixedSeeds = 24

// failsSeed reports whether a single finding of this class fails the test.
func (c Class) failsSeed(seed uint64) bool {
	return c == Violation || (seed <= numFixedSeeds && c == Inconclusive)
}

// checkUndecided returns an error if more of n seeds are undecided than chance explains.
//
// That happens to at most one seed in 250 without a bug. Three of 24 seeds are then undecided once in 8,000 runs.
func checkUndecided(seeds []uint64, n int) error {
	if allowed := min((n+1)/2, 2+n/40); len(seeds) > allowed {
		return fmt.Errorf("%d of %d seeds could not be decided, want at most %d: %v", len(seeds), n, allowed, seeds)
	}
	return nil
}

func TestInvariantsHoldAcrossRandomSeeds(t *testing.T) {
	*seedCount = cmp.Or(*seedCount, long.Size(1, 2, numFixedSeeds))
	var mu sync.Mutex
	var sum Activity
	var clean, done int
	var undecided []uint64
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
				switch {
				case slices.ContainsFunc(found, func(f Finding) bool { return f.Class.failsSeed(seed) }):
					reportFailure(t, h, found)
				case len(found) > 0:
					fmt.Fprintf(os.Stderr, "seed %d, which alone proves no bug: %v\n", seed, found)
				}
				mu.Lock()
				defer mu.Unlock()
				sum.Add(h.Activity)
				if slices.ContainsFunc(found, func(f Finding) bool { return f.Class == Undecided }) {
					undecided = append(undecided, seed)
				}
				if len(found) == 0 {
					clean++
				}
				done++
				if done%50 == 0 {
					fmt.Fprintf(os.Stderr, "%d seeds, %d without findings, %.0f a minute\n", done, clean, float64(done)/time.Since(began).Minutes())
				}
			})
		}
	})
	if err := checkUndecided(undecided, *seedCount); err != nil {
		t.Error(err)
	}
	t.Logf("%d of %d seeds without findings, %.0f a minute: %v", clean, *seedCount, float64(*seedCount)/time.Since(began).Minutes(), sum)
}

func TestFreshSeedFailsAloneOnlyForViolation(t *testing.T) {
	for class, want := range map[Class]struct{ fixed, fresh bool }{
		Violation: {true, true}, Inconclusive: {true, false}, Undecided: {false, false},
	} {
		if fixed, fresh := class.failsSeed(numFixedSeeds), class.failsSeed(numFixedSeeds+1); fixed != want.fixed || fresh != want.fresh {
			t.Errorf("class %d fails a fixed seed: %t, a fresh seed: %t; want %+v", class, fixed, fresh, want)
		}
	}
}

func TestUndecidedSeedsFailAboveTheirShare(t *testing.T) {
	for n, allowed := range map[int]int{1: 1, 2: 1, 24: 2, 500: 14} {
		if err := checkUndecided(make([]uint64, allowed), n); err != nil {
			t.Error(err)
		}
		if checkUndecided(make([]uint64, allowed+1), n) == nil {
			t.Errorf("%d undecided seeds of %d pass", allowed+1, n)
		}
	}
}

func TestLongElectionFailsItsSeed(t *testing.T) {
	found := checkElections(&History{StablePeriods: []StablePeriod{{Leaderless: 6 * time.Second, Limit: leaderlessTimeout}}})
	if len(found) != 1 || !found[0].Class.failsSeed(numFixedSeeds+1) {
		t.Errorf("the findings are %v, want one violation", found)
	}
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
