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

// runSnapshots measures snapshots of states with the given numbers of names, such as
// "10000,100000". For comparison it writes and reads the bytes of the state as they are.
func runSnapshots(sizes string, out io.Writer) error {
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
		state, err := crowdedState(names, 0, 0)
		if err != nil {
			return err
		}
		c, err := measureSnapshot(dir, state)
		if err != nil {
			return fmt.Errorf("%d names: %w", names, err)
		}
		fmt.Fprintf(out, "| %d | %s | %s | %s | %s | %s | %s | %s | %s, %s |\n", names, megabytes(c.stateBytes), megabytes(c.read.after), megabytes(c.fileBytes),
			against(c.write, c.plainWrite), megabytes(c.write.beside), against(c.read, c.plainRead), megabytes(c.read.beside),
			seconds(c.plainWrite.took), seconds(c.plainRead.took))
	}
	return nil
}

// snapshotCost is what a snapshot costs, and what the bytes of its state cost as a plain file.
type snapshotCost struct {
	write, read, plainWrite, plainRead usage
	stateBytes, fileBytes              int64
}

// measureSnapshot measures a snapshot of a state that the caller does not use any more.
func measureSnapshot(dir string, state *fsm.State) (c snapshotCost, err error) {
	var all []byte
	snapshot, plain := filepath.Join(dir, "snapshot"), filepath.Join(dir, "plain")
	c.write, err = spend(func() error {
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
	if c.read, err = spend(func() (err error) { state = nil; state, err = readSnapshot(snapshot); return err }); err != nil {
		return c, err
	}
	runtime.KeepAlive(state)
	state = nil
	if c.plainRead, err = spend(func() (err error) { all, err = os.ReadFile(plain); return err }); err != nil {
		return c, err
	}
	c.plainWrite, err = spend(func() error { return writeFile(plain, func(w io.Writer) error { _, err := w.Write(all); return err }) })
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

// usage is what a step has cost.
type usage struct {
	took   time.Duration
	after  int64 // bytes of memory in use after the step
	beside int64 // bytes of memory in use only during the step
}

// spend runs a step twice: to measure its time, and its memory.
func spend(step func() error) (u usage, err error) {
	runtime.GC()
	began := time.Now()
	if err := step(); err != nil {
		return u, err
	}
	u.took = time.Since(began)

	defer debug.SetGCPercent(debug.SetGCPercent(5)) // so that garbage is hardly counted
	runtime.GC()
	before, ended, most := inUse(), make(chan struct{}), make(chan int64)
	go func() {
		high := before
		for tick := time.Tick(time.Millisecond); ; {
			select {
			case <-tick:
				high = max(high, inUse())
			case <-ended:
				most <- high
				return
			}
		}
	}()
	err = step()
	close(ended)
	high := <-most
	runtime.GC()
	after := inUse()
	return usage{u.took, after, max(0, high-max(before, after))}, err
}

// inUse returns how many bytes of memory the last garbage collection has found in use.
func inUse() int64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64())
}

func against(c, plain usage) string {
	return fmt.Sprintf("%s (%.1f x plain)", seconds(c.took), float64(c.took)/float64(plain.took))
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func megabytes(n int64) string { return fmt.Sprintf("%.1f MB", float64(n)/1e6) }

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
