package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// addProbes adds the commands with which a child process measures itself.
func addProbes(all commands) {
	var began float64
	all["begin"] = func(file string) (float64, error) {
		began = cpuUsed()
		if file == "" {
			return 0, nil
		}
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return 0, err
		}
		f, err := os.Create(file) // closed with the process
		if err != nil {
			return 0, err
		}
		return 0, pprof.StartCPUProfile(f)
	}
	all["end"] = func(string) (float64, error) {
		defer pprof.StopCPUProfile()
		return cpuUsed() - began, nil
	}
	all["memory"] = func(string) (float64, error) {
		for range 3 { // pools are emptied, and stacks shrink, in steps
			runtime.GC()
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc + m.StackInuse), nil
	}
	all["rss"] = func(string) (float64, error) { return resident(), nil }
	all["resident"] = func(string) (float64, error) { debug.FreeOSMemory(); return resident(), nil } // SQLite's memory is not in Go's heap
	all["cpu"] = func(string) (float64, error) { return cpuUsed(), nil }
	all["written"] = func(string) (float64, error) { return bytesWritten(), nil }
	all["wake-ups"] = func(string) (float64, error) { return wakeUps(), nil }
	all["settle"] = func(string) (float64, error) { settle(); return 0, nil }
	var longest atomic.Int64
	all["hold-begin"] = func(string) (float64, error) { return 0, watchHolds(&longest) }
	all["hold"] = func(string) (float64, error) { return millis(time.Duration(longest.Swap(0))), nil }
}

// cpuUsed returns the seconds of CPU that this process has used.
func cpuUsed() float64 {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // it fails only for wrong arguments
	return time.Duration(r.Utime.Nano() + r.Stime.Nano()).Seconds()
}

// resident returns the RSS of this process in MiB. It is zero on systems other than Linux.
func resident() float64 {
	var size, pages int
	text, _ := os.ReadFile("/proc/self/statm")
	_, _ = fmt.Sscan(string(text), &size, &pages)
	return float64(pages*os.Getpagesize()) / (1 << 20)
}

// bytesWritten returns how many bytes this process has caused to be written to a disk. It is zero on systems other than Linux.
func bytesWritten() (total float64) {
	text, _ := os.ReadFile("/proc/self/io")
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
	_, _ = fmt.Sscan(rest, &total)
	return total
}

// wakeUps returns about how often a goroutine of this process has begun to run.
func wakeUps() (total float64) {
	const sampled = 8 // the runtime times one in so many: gTrackingPeriod in runtime/runtime2.go
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(s)
	for _, n := range s[0].Value.Float64Histogram().Counts {
		total += sampled * float64(n)
	}
	return total
}

// settle returns when this process has twice in a row used less than half a core, and few goroutines wait for
// one. Keepalives of some thousand sessions stay below that.
func settle() {
	const step, few = 20 * time.Millisecond, 16
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	for calm := 0; calm < 2; {
		began, cpu := time.Now(), cpuUsed()
		<-time.After(step)
		metrics.Read(s)
		calm++
		if s[0].Value.Uint64() > few || cpuUsed()-cpu > time.Since(began).Seconds()/2 {
			calm = 0
		}
	}
}

// watchHolds keeps the longest time for which an entry has waited for the readers of the state's lock, until
// the process ends. The mutex profile charges such a wait to the last reader. It has only sums, so it is read
// about as often as entries come.
func watchHolds(longest *atomic.Int64) error {
	var header bytes.Buffer
	var perSecond float64
	if err := pprof.Lookup("mutex").WriteTo(&header, 1); err != nil {
		return err
	}
	if _, err := fmt.Fscanf(&header, "--- mutex:\ncycles/second=%f", &perSecond); err != nil {
		return err
	}
	runtime.SetMutexProfileFraction(1)
	go func() {
		var before int64
		records := make([]runtime.BlockProfileRecord, 4096)
		for range time.Tick(time.Millisecond) {
			n, _ := runtime.MutexProfile(records)
			var cycles int64
			for _, r := range records[:min(n, len(records))] {
				if readsState(r.Stack()) {
					cycles += r.Cycles
				}
			}
			longest.Store(max(longest.Load(), int64(1e9*float64(cycles-before)/perSecond)))
			before = cycles
		}
	}()
	return nil
}

// readsState reports whether a stack of the mutex profile is that of a reader who releases the state's lock.
func readsState(stack []uintptr) bool {
	frames := runtime.CallersFrames(stack)
	for unlocks, more := false, true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if !strings.HasPrefix(f.Function, "sync.") && !strings.HasPrefix(f.Function, "runtime.") {
			return unlocks && strings.Contains(f.Function, "replica.(*Machine).")
		}
		unlocks = unlocks || strings.HasSuffix(f.Function, ".RUnlock")
	}
	return false
}
