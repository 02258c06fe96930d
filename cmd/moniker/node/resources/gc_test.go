package resources

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"testing"
	"time"

	"moniker/test/support/long"
)

const mib = 1 << 20

func TestGCPercentFollowsAllocationRate(t *testing.T) {
	for _, c := range []struct {
		name     string
		used     uint64
		activity activity
		want     uint64
	}{
		{"idle", 4 * mib, activity{}, 100},
		{"a large room that talks slowly", 50 * mib, activity{allocated: 5 * mib / 2}, 100},
		{"a busy room", 16 * mib, activity{allocated: 18 * mib}, 180},
		{"a replay", 16 * mib, activity{allocated: 200 * mib}, 400},
		{"a replay of a large state", 128 * mib, activity{allocated: 200 * mib}, 200},
		{"a replay of a huge state", 4096 * mib, activity{allocated: 200 * mib}, 50},
		{"an idle node with a huge state", 4096 * mib, activity{}, 50},
		{"a crowd", 16 * mib, activity{allocated: 200 * mib, crowdArrives: true}, 50},
	} {
		if got := targetGCPercent(c.used, c.activity); got != c.want {
			t.Errorf("%s: %d %%, want %d %%", c.name, got, c.want)
		}
	}
}

func TestOrdinaryLoginsAreNoCrowd(t *testing.T) {
	for counts, want := range map[[2]int64]bool{
		{0, 10}: false, {0, 100}: true, {5000, 5100}: false, {5000, 5400}: true, {5000, 0}: false,
	} {
		if got := isCrowd(counts[0], counts[1]); got != want {
			t.Errorf("from %d to %d connections: %v", counts[0], counts[1], got)
		}
	}
}

func TestOnlyMemoryOfBurstIsTrimmed(t *testing.T) {
	for _, c := range []struct {
		name    string
		stats   processStats
		percent uint64
		want    bool
	}{
		{"after a burst", processStats{used: 50 * mib, spare: 200 * mib}, 100, true},
		{"during a burst", processStats{used: 50 * mib, spare: 200 * mib}, 400, false},
		{"a steady load", processStats{used: 50 * mib, spare: 60 * mib}, 100, false},
		{"a small node", processStats{used: 2 * mib, spare: 6 * mib}, 100, false},
	} {
		if got := c.stats.shouldTrim(c.percent); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func readGCPercent() uint64 {
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(percent)
	return percent[0].Value.Uint64()
}

// The test runs in a process of its own, because the tuning never ends.
func TestIdleProcessFallsToLowestGCPercent(t *testing.T) {
	long.Only(t, "it waits for the tuner's timer")
	const aloneEnv = "MONIKER_TEST_ALONE"
	if os.Getenv(aloneEnv) == "" {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), aloneEnv+"=1", "GOGC=")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	TuneGC()
	if got := readGCPercent(); got != maxGCPercent {
		t.Errorf("a process starts with %d %%", got)
	}
	deadline := time.After(time.Minute)
	for readGCPercent() != minGCPercent {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-deadline:
			t.Fatalf("the percentage of an idle process stays at %d", readGCPercent())
		}
	}
}

func TestCollectionSetsSoftMemoryLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	tuner := &gcTuner{memoryLimit: 1024 * mib}
	tuner.adjustToCollection()
	if got := debug.SetMemoryLimit(-1); got != 512*mib {
		t.Errorf("the soft limit is %d bytes", got)
	}
}

func TestCallbackFollowsEachCollection(t *testing.T) {
	var calls atomic.Int64
	callAfterEachCollection(func() { calls.Add(1) })
	for end := time.Now().Add(time.Minute); calls.Load() < 3; runtime.GC() {
		if time.Now().After(end) {
			t.Fatalf("the function is called only %d times", calls.Load())
		}
	}
}

var garbage []byte

// The test calls the tuner in place of its timer and of the collector.
func TestTunerFollowsBurstsAndCrowds(t *testing.T) {
	var connections atomic.Int64
	WatchConnections(connections.Load)
	tuner := &gcTuner{memoryLimit: unlimited}
	expect := func(when string, want uint64) {
		t.Helper()
		if got := readGCPercent(); got != want {
			t.Errorf("%s: %d %%, want %d %%", when, got, want)
		}
	}
	burst := func() {
		for range 64 {
			garbage = make([]byte, mib)
		}
		runtime.GC()
		tuner.adjustToCollection()
	}
	tuner.endWindow()
	tuner.endWindow()
	expect("idle", minGCPercent)

	burst()
	expect("as a burst begins", maxGCPercent)
	tuner.endWindow()
	expect("in the burst's next window", maxGCPercent)
	tuner.endWindow()
	expect("after the burst", minGCPercent)
	if spare := readProcessStats().spare; spare > minTrimBytes {
		t.Errorf("the process keeps %d bytes of the burst", spare)
	}

	connections.Store(100)
	burst()
	expect("as a crowd arrives", crowdGCPercent)
	tuner.endWindow()
	burst()
	expect("in the crowd's next window", crowdGCPercent)
	tuner.endWindow()
	expect("in a burst after the crowd", maxGCPercent)
}
