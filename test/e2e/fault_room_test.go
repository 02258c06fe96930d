package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

const (
	roomLines   = 1000
	lineBytes   = 1000
	maxInFlight = 15 // maximum number of messages that bob has sent but the observer eve has not yet received
	// postInterval is the time between bob's messages if the machine is fast enough. It is short enough that all
	// messages are posted before the nodes close the faulty connections.
	postInterval = 8 * time.Millisecond
	roomTries    = 3
	// blockedWriteTimeout is how long a write to a client may block before the node closes the connection.
	blockedWriteTimeout = 30 * time.Second
	slowRow             = "the client reads 1 byte per second"
	// maxMemoryGrowth limits the additional memory that faulty clients may cause.
	maxMemoryGrowth = 64 << 20 * slower
)

// roomLatencyTest measures latency in a room with one author and several observers. The kernel's socket buffers are
// small, so that a write to a client that does not read blocks immediately instead of after megabytes.
type roomLatencyTest struct {
	*faultCluster
	in        io.Writer // stdin of bob's ssh process
	home      string    // bob's node
	posted    int       // number of messages posted so far
	observers map[string]*observerClient
	// deferredChecks holds the checks of faulty clients that can wait until the measurements are done.
	deferredChecks []func()
}

func TestBlockedClientDelaysNoOthers(t *testing.T) {
	// By default, a busy node with a small heap lets garbage grow to four times its heap size. This test's messages alone
	// would then raise the node's RSS by about maxMemoryGrowth, so the test overrides that default. With -fault.runs,
	// the test keeps the default and only logs the memory usage.
	var env []string
	if *faultRuns == 1 {
		env = []string{"GOGC=100"}
	}
	w := startDedicatedFaultCluster(t, env...)
	for _, m := range w.machines {
		m.shrinkSocketBuffers(t)
	}
	w.raiseRateLimits(t)
	leader := w.awaitLeaderStatus(t).Leader
	rest := otherNodes(leader)
	a := &roomLatencyTest{faultCluster: w, home: leader, observers: map[string]*observerClient{
		"carol": w.startObserver(t, w.net.addMachine(t, "carol"), "carol", rest[0], "-tt"),
		"dave":  w.startObserver(t, w.net.addMachine(t, "dave"), "dave", rest[1], "-T"),
		"eve":   w.startObserver(t, w.net.addMachine(t, "eve"), "eve", leader, "-T"),
	}}
	bob, in := startPiped(t, rig.Command(w.env, w.sshCommandLine(t, w.net.addMachine(t, "bob"), "bob", leader, "-T")...))
	a.in = in
	t.Cleanup(func() {
		bob.Kill()
		for _, e := range a.observers {
			e.disconnect()
		}
	})
	a.postAndMeasure(t, 20, 0) // warm up
	for run := range *faultRuns {
		for _, fault := range clientFaults() {
			if fault.measureLatency && *faultRuns > 1 {
				a.measureWithFault(t, fault, run)
			}
		}
		a.measureWithDeadClients(t, run)
		a.measureWithSlowReader(t, run)
	}
	parallelUnlessMeasuring(t) // The rest of the test only waits.
	for _, end := range a.deferredChecks {
		end()
	}
}

// raiseRateLimits removes the limits on how fast users may post.
func (w *faultCluster) raiseRateLimits(t *testing.T) {
	t.Helper()
	for _, set := range [][2]string{{"rate.lines", "600000"}, {"rate.burst", "10000"}} {
		w.mustAdmin(t, "setting", "set", set[0], set[1])
	}
}

// maxAddedLatency returns how much latency faulty clients may add for other users. The product guarantees 50 ms, and
// the result adds slack for a busy machine. With the race detector, the limit is so high that the test fails only if
// a blocked client stalls the whole room.
func maxAddedLatency() time.Duration {
	if long.Race {
		return 15 * time.Second
	}
	return 50*time.Millisecond + 200*time.Millisecond*leeway
}

func (m *machine) shrinkSocketBuffers(t *testing.T) {
	t.Helper()
	line := m.wrapCommand("sh", "-c", "echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem && echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_rmem")
	if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// postAndMeasure posts messages as bob, checks that every observer receives each message once and in order, and
// returns the delivery latencies.
func (a *roomLatencyTest) postAndMeasure(t *testing.T, lines int, every time.Duration) []time.Duration {
	t.Helper()
	filler := strings.Repeat("abcdefg ", (lineBytes-seqNumberLen)/8)
	first := a.posted
	a.posted += lines
	at := make([]time.Time, lines)
	tick := time.NewTicker(max(every, time.Microsecond))
	defer tick.Stop()
	for i := range lines {
		<-tick.C
		// Limit the messages in flight, so that bob posts more slowly on a slow machine. The limit cannot hide a
		// stall, because a stall still delays enough messages to raise the 99th percentile.
		if behind := first + i - maxInFlight; behind >= first {
			if !rig.WaitUntilWithInterval(waitTimeout, postInterval, func() bool { return len(a.observers["eve"].seqNumbers()) > behind }) {
				t.Fatalf("eve has not heard line %d within %s", behind, waitTimeout)
			}
		}
		at[i] = time.Now()
		if _, err := io.WriteString(a.in, numberedLine(first+i, filler)+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	var latencies []time.Duration
	for name, e := range a.observers {
		rig.Eventually(t, waitTimeout, name+" has heard all", func() bool { return len(e.seqNumbers()) >= first+lines })
		for i, n := range e.seqNumbers()[first:] {
			if n != first+i {
				t.Fatalf("%s heard number %d as the %dth", name, n, first+i)
			}
		}
		e.mu.Lock()
		for i := range lines {
			latencies = append(latencies, e.arrivalTimes[first+i].Sub(at[i]))
		}
		e.mu.Unlock()
	}
	return latencies
}

// compareLatency measures latency without and with faulty clients. injectFaults starts the faults and returns a
// function that ends them. The measurement is retried if the machine was busy.
func (a *roomLatencyTest) compareLatency(t *testing.T, row string, injectFaults func() (end func())) {
	t.Helper()
	const alone = "nobody is hurt"
	for try := 1; ; try++ {
		a.makeLeader(t, a.home) // Make bob's node the leader, because forwarding would add latency to his messages.
		without := a.postAndMeasure(t, roomLines, postInterval)
		before := a.readNodeUsage(t)
		end := injectFaults()
		stop := a.watchUsage()
		with := a.postAndMeasure(t, roomLines, postInterval)
		peak, retained := stop()
		t.Logf("%s\nwithout: %s\nwith:    %s", row, formatPercentiles(without), formatPercentiles(with))
		for n, l := range peak {
			t.Logf("%s: %s, at most %s while they were hurt, then %s; %d files, then at most %d",
				n, before[n].memory, l.memory, retained[n], before[n].files, l.files)
			if *faultRuns == 1 && retained[n] > before[n].memory+maxMemoryGrowth {
				t.Errorf("%s grew from %s to %s", n, before[n].memory, retained[n])
			}
		}
		// Subtract twice the baseline, because an overloaded machine delays all messages by varying amounts.
		added := quantile(with, 0.99) - 2*quantile(without, 0.99)
		retry := added > maxAddedLatency() && try < roomTries
		if row == slowRow && *faultRuns == 1 && !retry {
			a.deferredChecks = append(a.deferredChecks, end)
		} else {
			end()
		}
		if retry {
			continue
		}
		faultMeasurements.add(alone, columnOthersLatency, without...)
		faultMeasurements.add(row, columnOthersLatency, with...)
		if added > maxAddedLatency() {
			t.Errorf("one line in a hundred was %s late with them, and %s without", quantile(with, 0.99), quantile(without, 0.99))
		}
		return
	}
}

func (a *roomLatencyTest) measureWithDeadClients(t *testing.T, run int) {
	round := 0
	a.compareLatency(t, "one suspended, one dark, on each node", func() func() {
		round++
		var dead []*terminal
		for _, n := range nodeNames() {
			name := fmt.Sprintf("%s-%d-%d", n, run, round)
			still, _ := a.logInTimed(t, a.net.addMachine(t, "still"), "still-"+name, n)
			far := a.net.addMachine(t, "far")
			away, _ := a.logInTimed(t, far, "away-"+name, n)
			dead = append(dead, still, away)
			still.Signal(syscall.SIGSTOP)
			far.addDropRules(t, far.outboundRule(), far.inboundRule())
		}
		return func() { a.awaitSessionsEnded(t, dead, deadConnReleaseLimit) }
	})
}

// measureWithFault measures latency while one client on each node has the given fault.
func (a *roomLatencyTest) measureWithFault(t *testing.T, fault clientFault, run int) {
	round := 0
	a.compareLatency(t, fault.row, func() func() {
		round++
		var clients []*terminal
		for _, n := range nodeNames() {
			m := a.net.addMachine(t, fault.name)
			p, _ := a.logInTimed(t, m, fmt.Sprintf("%s-%s-%d-%d", fault.name, n, run, round), n)
			fault.inject(t, m, []*terminal{p})
			clients = append(clients, p)
		}
		return func() { a.awaitSessionsEnded(t, clients, fault.releaseLimit) }
	})
}

// awaitSessionsEnded waits until the sessions of all these users have ended.
func (a *roomLatencyTest) awaitSessionsEnded(t *testing.T, gone []*terminal, d time.Duration) {
	t.Helper()
	a.awaitNicks(t, d+schedulingSlack, "they are gone", func(names map[string]nickJSON) bool {
		return !slices.ContainsFunc(gone, func(p *terminal) bool { return names[p.name].State == "held" })
	})
	for _, p := range gone {
		p.Close()
	}
}

// measureWithSlowReader measures latency while one client reads only one byte per second.
func (a *roomLatencyTest) measureWithSlowReader(t *testing.T, run int) {
	// Use a long grace period, because the check of this nickname may be deferred until all serial tests have
	// finished.
	a.mustAdmin(t, "setting", "set", "lease.grace", "2h")
	round := 0
	a.compareLatency(t, slowRow, func() func() {
		round++
		name := fmt.Sprintf("slow-%d-%d", run, round)
		s := a.startSlowReader(t, name, a.home)
		a.postAndMeasure(t, 1500, 0) // Post more than the client can buffer.
		began := time.Now()
		return func() {
			m := a.awaitNicks(t, blockedWriteTimeout+deadConnReleaseLimit+schedulingSlack, "she is gone", func(names map[string]nickJSON) bool {
				return names[name].State == "grace"
			})
			peak, _ := m.since(began)
			if *faultRuns > 1 { // The time is meaningful only if this check was not deferred.
				t.Logf("she was let go %s after 1,500 lines, having read %d bytes", peak, s.read.Load())
				faultMeasurements.add(slowRow, columnNickHeld, peak)
			}
			faultMeasurements.add(slowRow, columnLateReconnect, a.reconnect(t, name))
			s.Kill()
		}
	})
}

// reconnect logs a user in to another node after the user has missed many messages, and returns the time until the
// prompt appears. It uses no terminal emulator. Under the race detector, the emulator would render so slowly that ssh
// could not answer keepalives.
func (a *roomLatencyTest) reconnect(t *testing.T, name string) time.Duration {
	t.Helper()
	from, node := a.net.addMachine(t, "again"), otherNodes(a.home)[0]
	began := time.Now()
	p, _ := startPiped(t, rig.Command(a.env, a.sshCommandLine(t, from, name, node, "-tt")...))
	defer p.Kill()
	if !rig.WaitUntilWithInterval(waitTimeout, postInterval, func() bool { return strings.Contains(p.Out.Tail(), "#lobby "+name+">") }) {
		t.Fatalf("%s has no prompt on %s within %s:\n%s%s", name, node, waitTimeout, p.Out.Tail(), &p.Err)
	}
	return time.Since(began)
}

type slowReader struct {
	*rig.Process
	read atomic.Int64
}

func (a *roomLatencyTest) startSlowReader(t *testing.T, name, node string) *slowReader {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := rig.Command(a.env, a.sshCommandLine(t, a.net.addMachine(t, "slow"), name, node, "-tt")...)
	cmd.Stdout = w
	s := &slowReader{}
	s.Process, _ = startPiped(t, cmd)
	w.Close()
	buf := make([]byte, 1<<10)
	var got bytes.Buffer
	for !bytes.Contains(got.Bytes(), []byte("#lobby "+name+">")) {
		n, err := r.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		got.Write(buf[:n])
	}
	stop := make(chan struct{})
	t.Cleanup(func() {
		close(stop)
		s.Kill()
		r.Close()
	})
	go func() {
		ticker := time.NewTicker(time.Second)
		defer ticker.Stop()
		for {
			select {
			case <-stop:
				return
			case <-ticker.C:
			}
			if n, err := r.Read(buf[:1]); err == nil {
				s.read.Add(int64(n))
			}
		}
	}()
	return s
}

// resourceUsage is the resident memory and the number of open files of a node process.
type resourceUsage struct {
	memory byteSize
	files  int
}

type byteSize int64

func (s byteSize) String() string { return fmt.Sprintf("%.1f MiB", float64(s)/(1<<20)) }

func (a *roomLatencyTest) readNodeUsage(t *testing.T) map[string]resourceUsage {
	t.Helper()
	loads := map[string]resourceUsage{}
	for node, pid := range a.pids() {
		l, err := readProcessUsage(pid)
		if err != nil {
			t.Fatal(err)
		}
		loads[node] = l
	}
	return loads
}

func readProcessUsage(pid int) (l resourceUsage, err error) {
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	if err != nil {
		return l, err
	}
	l.files = len(files)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return l, err
	}
	_, rest, _ := strings.Cut(string(status), "VmRSS:")
	kb, err := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
	l.memory = byteSize(kb << 10)
	return l, err
}

// watchUsage polls the resource usage of all nodes. The returned function stops polling and returns each node's peak
// usage and retained memory. Retained memory is the minimum of the last samples, because any one sample may have been
// taken just before a garbage collection.
func (a *roomLatencyTest) watchUsage() func() (peak map[string]resourceUsage, retained map[string]byteSize) {
	const lastLooks = 15
	pids := a.pids()
	peak, stop, done := map[string]resourceUsage{}, make(chan struct{}), make(chan struct{})
	samples := map[string][]byteSize{}
	go func() {
		defer close(done)
		ticker := time.NewTicker(200 * time.Millisecond)
		defer ticker.Stop()
		for {
			for n, pid := range pids {
				if l, err := readProcessUsage(pid); err == nil {
					peak[n] = resourceUsage{max(peak[n].memory, l.memory), max(peak[n].files, l.files)}
					samples[n] = append(samples[n], l.memory)
				}
			}
			select {
			case <-stop:
				return
			case <-ticker.C:
			}
		}
	}()
	return func() (map[string]resourceUsage, map[string]byteSize) {
		close(stop)
		<-done
		retained := map[string]byteSize{}
		for n, all := range samples {
			retained[n] = slices.Min(all[max(0, len(all)-lastLooks):])
		}
		return peak, retained
	}
}
