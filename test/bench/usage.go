package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

// traceCollections is the environment variable with which a Go program prints a line after each garbage collection.
const traceCollections = "GODEBUG=gctrace=1"

var collectionTrace = regexp.MustCompile(`gc \d+ @`)

// usage holds the totals of some processes.
type usage struct {
	cpu    time.Duration
	ownMiB float64 // RssAnon, which excludes the pages of the program's file
}

// readUsage reads the usage of the processes from /proc. It adds up the nanoseconds of their threads, because
// /proc/PID/stat counts in ticks of 10 ms. The sum omits threads that have exited, but Go retains its threads.
func readUsage(pids []int) (u usage, err error) {
	for _, pid := range pids {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err != nil {
			return u, err
		}
		for _, thread := range threads {
			var used time.Duration
			if err := scanFile(fmt.Sprintf("/proc/%d/task/%s/schedstat", pid, thread.Name()), &used); err != nil {
				return u, err
			}
			u.cpu += used
		}
	}
	u.ownMiB, err = readOwnMiB(pids)
	return u, err
}

// readOwnMiB returns the total RssAnon of the processes.
func readOwnMiB(pids []int) (total float64, err error) {
	for _, pid := range pids {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return 0, err
		}
		var kib float64
		_, rest, _ := strings.Cut(string(status), "\nRssAnon:")
		if _, err := fmt.Sscan(rest, &kib); err != nil {
			return 0, fmt.Errorf("RssAnon of process %d: %w", pid, err)
		}
		total += kib / 1024
	}
	return total, nil
}

// meanOwnMiB runs the load, and returns the mean of the processes' total RssAnon meanwhile. A single sample would
// depend on the time since the last garbage collection.
func meanOwnMiB(pids []int, load func()) (mean float64, err error) {
	var all []float64
	stop, stopped := make(chan time.Time), make(chan struct{})
	go func() {
		defer close(stopped)
		for range atRate(4, stop) {
			var now float64
			if now, err = readOwnMiB(pids); err != nil {
				return
			}
			all = append(all, now)
		}
	}()
	load()
	close(stop)
	<-stopped
	return sum(all) / float64(len(all)), err
}

// machineTicks holds the time that all cores have spent since the machine started.
type machineTicks struct{ busy, idle float64 }

func readMachineTicks() (machineTicks, error) {
	var label string
	var user, nice, system, idle, iowait, irq, softirq, steal float64
	err := scanFile("/proc/stat", &label, &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal)
	return machineTicks{user + nice + system + irq + softirq + steal, idle + iowait}, err
}

// busyPercentSince returns the share of the cores that was in use since an earlier reading.
func (t machineTicks) busyPercentSince(before machineTicks) float64 {
	busy := t.busy - before.busy
	return 100 * busy / max(busy+t.idle-before.idle, 1)
}

func (g *processGroup) pids() (all []int) {
	for _, p := range g.nodes {
		all = append(all, p.proc.Pid())
	}
	return all
}

// countCollections returns how many garbage collections the servers of g.program have finished.
func (g *processGroup) countCollections() (count int) {
	for _, p := range g.nodes {
		count += len(collectionTrace.FindAllStringIndex(p.proc.Err.String(), -1))
	}
	return count
}

// scanFile parses the first fields of a file into values.
func scanFile(file string, values ...any) error {
	text, err := os.ReadFile(file)
	if err == nil {
		_, err = fmt.Sscan(string(text), values...)
	}
	return err
}
