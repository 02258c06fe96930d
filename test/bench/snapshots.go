package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"

	"moniker/cluster"
	"moniker/fsm"
)

// runSnapshotBenchmark measures writing and reading snapshots. sizes lists the number of nicknames in each state,
// such as "10000,100000". As a baseline, it writes and reads the encoded state as an uncompressed file.
func runSnapshotBenchmark(sizes string, out io.Writer) error {
	dir, err := os.MkdirTemp("", "moniker-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintln(out, "| names | state | in memory | snapshot | write | memory beside | read | memory beside | plain write, read |")
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|---|")
	for size := range strings.SplitSeq(sizes, ",") {
		names, err := strconv.Atoi(size)
		if err != nil {
			return err
		}
		state, err := populatedState(names, 0, 0)
		if err != nil {
			return err
		}
		c, err := measureSnapshot(dir, state)
		if err != nil {
			return fmt.Errorf("%d names: %w", names, err)
		}
		fmt.Fprintf(out, "| %d | %s | %s | %s | %s | %s | %s | %s | %s, %s |\n", names, formatMegabytes(c.stateBytes),
			formatMegabytes(c.read.retainedBytes), formatMegabytes(c.fileBytes),
			formatWithRatio(c.write, c.plainWrite), formatMegabytes(c.write.transientBytes),
			formatWithRatio(c.read, c.plainRead), formatMegabytes(c.read.transientBytes),
			formatSeconds(c.plainWrite.took), formatSeconds(c.plainRead.took))
	}
	return nil
}

// snapshotCost holds the cost of writing and reading a snapshot, and the same costs for the encoded state as a plain
// file.
type snapshotCost struct {
	write, read, plainWrite, plainRead resourceUsage
	stateBytes, fileBytes              int64
}

// measureSnapshot measures writing and reading a snapshot of state. The caller must not use state afterwards, so that
// it can be garbage collected.
func measureSnapshot(dir string, state *fsm.State) (c snapshotCost, err error) {
	var all []byte
	snapshot, plain := filepath.Join(dir, "snapshot"), filepath.Join(dir, "plain")
	c.write, err = measureUsage(func() error {
		return writeFile(snapshot, func(w io.Writer) error { return cluster.WriteSnapshot(w, state.Image()) })
	})
	if err != nil {
		return c, err
	}
	err = writeFile(plain, func(w io.Writer) error {
		return state.Image().Write(func(b []byte) error { _, err := w.Write(b); return err })
	})
	if err != nil {
		return c, err
	}
	if c.read, err = measureUsage(func() (err error) { state = nil; state, err = readSnapshot(snapshot); return err }); err != nil {
		return c, err
	}
	runtime.KeepAlive(state)
	state = nil
	if c.plainRead, err = measureUsage(func() (err error) { all, err = os.ReadFile(plain); return err }); err != nil {
		return c, err
	}
	c.plainWrite, err = measureUsage(func() error { return writeFile(plain, func(w io.Writer) error { _, err := w.Write(all); return err }) })
	if err != nil {
		return c, err
	}
	info, err := os.Stat(snapshot)
	if err != nil {
		return c, err
	}
	c.stateBytes, c.fileBytes = int64(len(all)), info.Size()
	return c, nil
}

// resourceUsage holds the time and the memory that one step used.
type resourceUsage struct {
	took           time.Duration
	retainedBytes  int64 // live heap after the step
	transientBytes int64 // additional live heap at the step's peak
}

// measureUsage runs step twice, once to measure its duration and once to measure its memory use.
func measureUsage(step func() error) (u resourceUsage, err error) {
	runtime.GC()
	began := time.Now()
	if err := step(); err != nil {
		return u, err
	}
	u.took = time.Since(began)

	defer debug.SetGCPercent(debug.SetGCPercent(5)) // collect often, so that little garbage is counted
	runtime.GC()
	before, ended, peak := liveHeapBytes(), make(chan struct{}), make(chan int64)
	go func() {
		high := before
		for tick := time.Tick(time.Millisecond); ; {
			select {
			case <-tick:
				high = max(high, liveHeapBytes())
			case <-ended:
				peak <- high
				return
			}
		}
	}()
	err = step()
	close(ended)
	high := <-peak
	runtime.GC()
	after := liveHeapBytes()
	return resourceUsage{u.took, after, max(0, high-max(before, after))}, err
}

// liveHeapBytes returns the size of the live heap as of the last garbage collection.
func liveHeapBytes() int64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64())
}

func formatWithRatio(c, plain resourceUsage) string {
	return fmt.Sprintf("%s (%.1f x plain)", formatSeconds(c.took), float64(c.took)/float64(plain.took))
}

func formatSeconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func formatMegabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

// writeFile writes a file and syncs it.
func writeFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Sync(), f.Close())
}

func readSnapshot(path string) (*fsm.State, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	state, err := cluster.ReadSnapshot(f)
	return state, errors.Join(err, f.Close())
}
