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
	"syscall"
	"time"
)

// addProbeCommands registers the commands with which a child process reports its own resource use.
func addProbeCommands(all commandHandlers) {
	var began float64
	all["begin"] = func(file string) (float64, error) {
		began = cpuUsed()
		if file == "" {
			return 0, nil
		}
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return 0, err
		}
		f, err := os.Create(file) // stays open until the process exits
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
		for range 3 { // it takes several GC cycles to empty sync.Pools and shrink stacks
			runtime.GC()
		}
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc + m.StackInuse), nil
	}
	all["rss"] = func(string) (float64, error) { return residentMiB(), nil }
	all["resident"] = func(string) (float64, error) { debug.FreeOSMemory(); return residentMiB(), nil } // report the RSS, because Go's heap statistics do not include SQLite's memory
	all["cpu"] = func(string) (float64, error) { return cpuUsed(), nil }
	all["written"] = func(string) (float64, error) { return bytesWritten(), nil }
	all["switches"] = func(string) (float64, error) { return contextSwitches(), nil }
	all["wake-ups"] = func(string) (float64, error) { return goroutineWakeUps(), nil }
	all["settle"] = func(string) (float64, error) { waitUntilIdle(); return 0, nil }
	longest := make(chan time.Duration)
	all["hold-begin"] = func(string) (float64, error) { return 0, watchStateLockWaits(longest) }
	all["hold-end"] = func(string) (float64, error) { return millis(<-longest), nil }
}

func readRusage() syscall.Rusage {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // Getrusage fails only on invalid arguments
	return r
}

// cpuUsed returns the seconds of CPU that this process has used.
func cpuUsed() float64 {
	r := readRusage()
	return time.Duration(r.Utime.Nano() + r.Stime.Nano()).Seconds()
}

// contextSwitches returns how often the threads of this process have blocked or were preempted.
func contextSwitches() float64 {
	r := readRusage()
	return float64(r.Nvcsw + r.Nivcsw)
}

// residentMiB returns the RSS of this process in MiB. It is zero on systems other than Linux.
func residentMiB() float64 {
	var size, pages int
	_ = scanFile("/proc/self/statm", &size, &pages)
	return float64(pages*os.Getpagesize()) / mib
}

// bytesWritten returns how many bytes this process has caused to be written to a disk. It is zero on systems other than Linux.
func bytesWritten() (total float64) {
	text, _ := os.ReadFile("/proc/self/io")
	_, rest, _ := strings.Cut(string(text), "\nwrite_bytes:")
	_, _ = fmt.Sscan(rest, &total)
	return total
}

// wakeUpsPerSample is the sampling period of /sched/latencies. See gTrackingPeriod in runtime/runtime2.go.
const wakeUpsPerSample = 8

// goroutineWakeUps estimates how many times this process's goroutines have been scheduled to run.
func goroutineWakeUps() (total float64) {
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(s)
	for _, n := range s[0].Value.Float64Histogram().Counts {
		total += wakeUpsPerSample * float64(n)
	}
	return total
}

// waitUntilIdle returns once two consecutive samples show that this process uses less than half a core and has few
// runnable goroutines. The keepalives of a few thousand sessions stay below these thresholds.
func waitUntilIdle() {
	const step, few = 20 * time.Millisecond, 16
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	for idleSamples := 0; idleSamples < 2; {
		began, cpu := time.Now(), cpuUsed()
		<-time.After(step)
		metrics.Read(s)
		idleSamples++
		if s[0].Value.Uint64() > few || cpuUsed()-cpu > time.Since(began).Seconds()/2 {
			idleSamples = 0
		}
	}
}

// watchStateLockWaits starts a goroutine that records the longest time that applying a log entry had to wait for
// readers to release the state lock. The goroutine runs until its result is received. It uses the mutex profile, which
// attributes such a wait to the last reader. The profile only has cumulative totals. To tell individual waits apart,
// the goroutine samples the profile about once per log entry. That can take half a core, so waitUntilIdle may not
// return meanwhile.
func watchStateLockWaits(result chan<- time.Duration) error {
	var header bytes.Buffer
	var perSecond float64
	if err := pprof.Lookup("mutex").WriteTo(&header, 1); err != nil {
		return err
	}
	if _, err := fmt.Fscanf(&header, "--- mutex:\ncycles/second=%f", &perSecond); err != nil {
		return err
	}
	runtime.SetMutexProfileFraction(1)
	records := make([]runtime.BlockProfileRecord, 4096)
	totalWait := func() time.Duration {
		n, _ := runtime.MutexProfile(records)
		var cycles int64
		for _, r := range records[:min(n, len(records))] {
			if isStateReadUnlock(r.Stack()) {
				cycles += r.Cycles
			}
		}
		return time.Duration(1e9 * float64(cycles) / perSecond)
	}
	before := totalWait()
	go func() {
		var longest time.Duration
		for range time.Tick(time.Millisecond) {
			total := totalWait()
			longest = max(longest, total-before)
			before = total
			select {
			case result <- longest:
				return
			default:
			}
		}
	}()
	return nil
}

// isStateReadUnlock reports whether a stack from the mutex profile is an RUnlock of the state lock.
func isStateReadUnlock(stack []uintptr) bool {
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
