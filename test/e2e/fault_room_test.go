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

	"moniker/test/long"
	"moniker/test/rig"
)

const (
	roomLines = 1000
	lineBytes = 1000
	ahead     = 15 // lines that bob may be ahead of eve's screen
	// pace is the interval of bob's lines on a fast enough machine. All lines are posted before
	// the nodes close the faulty connections.
	pace      = 8 * time.Millisecond
	roomTries = 3
	// A blocked write ends a connection after this time.
	stuckWithin = 30 * time.Second
	slowRow     = "the client reads 1 byte per second"
	// mostGrowth limits the additional memory that faulty clients may cause.
	mostGrowth = 64 << 20 * slower
)

// roomTest is a room with one author and several listeners. The kernel's buffers are small, so
// that a write to a client that does not read blocks at once and not only after megabytes.
type roomTest struct {
	*faultCluster
	in   io.Writer // of bob's ssh
	home string    // bob's node
	said int       // number of the last line
	ears map[string]*listener
	// later has checks of faulty clients that do not affect the measurements.
	later []func()
}

func TestBlockedClientDelaysNoOthers(t *testing.T) {
	// By default a small node lets four times its heap gather as garbage. The history of these lines alone would
	// then raise its RSS by about mostGrowth. Runs that measure delays keep the default and only log the memory.
	var env []string
	if *faultRuns == 1 {
		env = []string{"GOGC=100"}
	}
	w := ownFaultCluster(t, env...)
	for _, m := range w.nodes {
		m.smallBuffers(t)
	}
	w.raiseRateLimits(t)
	leader := w.status(t).Leader
	rest := others(leader)
	a := &roomTest{faultCluster: w, home: leader, ears: map[string]*listener{
		"carol": w.startListener(t, w.net.machine(t, "carol"), "carol", rest[0], "-tt"),
		"dave":  w.startListener(t, w.net.machine(t, "dave"), "dave", rest[1], "-T"),
		"eve":   w.startListener(t, w.net.machine(t, "eve"), "eve", leader, "-T"),
	}}
	bob, in := startPiped(t, command(w.env, w.ssh(t, w.net.machine(t, "bob"), "bob", leader, "-T")...))
	a.in = in
	t.Cleanup(func() {
		bob.Kill()
		for _, e := range a.ears {
			e.disconnect()
		}
	})
	a.post(t, 20, 0) // warm up
	for run := range *faultRuns {
		for _, h := range clientFaults() {
			if h.room && *faultRuns > 1 {
				a.withFault(t, h, run)
			}
		}
		a.withDead(t, run)
		a.withSlow(t, run)
	}
	inParallel(t) // the rest only waits
	for _, end := range a.later {
		end()
	}
}

// raiseRateLimits removes the limits on how fast users may post.
func (w *faultCluster) raiseRateLimits(t *testing.T) {
	t.Helper()
	for _, set := range [][2]string{{"rate.lines", "600000"}, {"rate.burst", "10000"}} {
		w.change(t, "setting", "set", set[0], set[1])
	}
}

// addedLate returns the delay that faulty clients may cause for others. The law allows 50 ms, and
// the rest is for other load on the machine. With the race detector, the test only detects a room
// that waits for a blocked client.
func addedLate() time.Duration {
	if long.Race {
		return 15 * time.Second
	}
	return 50*time.Millisecond + 200*time.Millisecond*leeway
}

func (m *machine) smallBuffers(t *testing.T) {
	t.Helper()
	line := m.on("sh", "-c", "echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem && echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_rmem")
	if said, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
}

// post lets bob post lines. It returns the delays at all listeners after each of them has received
// all lines once and in order.
func (a *roomTest) post(t *testing.T, lines int, every time.Duration) []time.Duration {
	t.Helper()
	filler := strings.Repeat("abcdefg ", (lineBytes-numberLen)/8)
	first := a.said
	a.said += lines
	at := make([]time.Time, lines)
	tick := time.NewTicker(max(every, time.Microsecond))
	defer tick.Stop()
	for i := range lines {
		<-tick.C
		// On a slow machine bob posts less often. If the room waits for a blocked client, more
		// than one percent of the lines are late.
		if behind := first + i - ahead; behind >= first {
			if !rig.HoldsEvery(3*waitMax, pace, func() bool { return len(a.ears["eve"].numbers()) > behind }) {
				t.Fatalf("eve has not heard line %d within %s", behind, 3*waitMax)
			}
		}
		at[i] = time.Now()
		if _, err := io.WriteString(a.in, numberedLine(first+i, filler)+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	var late []time.Duration
	for name, e := range a.ears {
		rig.Eventually(t, 3*waitMax, name+" has heard all", func() bool { return len(e.numbers()) >= first+lines })
		for i, n := range e.numbers()[first:] {
			if n != first+i {
				t.Fatalf("%s heard number %d as the %dth", name, n, first+i)
			}
		}
		e.mu.Lock()
		for i := range lines {
			late = append(late, e.at[first+i].Sub(at[i]))
		}
		e.mu.Unlock()
	}
	return late
}

// compare measures delays without and with faulty clients. makeFaulty starts the faults and
// returns a function that ends them. It tries again if the machine was busy.
func (a *roomTest) compare(t *testing.T, row string, hurt func() (end func())) {
	t.Helper()
	const alone = "nobody is hurt"
	for try := 1; ; try++ {
		a.lead(t, a.home) // bob's lines take longer if another node leads
		without := a.post(t, roomLines, pace)
		before := a.load(t)
		end := hurt()
		stop := a.watchLoad()
		with := a.post(t, roomLines, pace)
		most, kept := stop()
		t.Logf("%s\nwithout: %s\nwith:    %s", row, spread(without), spread(with))
		for n, l := range most {
			t.Logf("%s: %s, at most %s while they were hurt, then %s; %d files, then at most %d",
				n, before[n].memory, l.memory, kept[n], before[n].files, l.files)
			if *faultRuns == 1 && kept[n] > before[n].memory+mostGrowth {
				t.Errorf("%s grew from %s to %s", n, before[n].memory, kept[n])
			}
		}
		// On an overloaded machine all lines are late, by varying times.
		added := quantile(with, 0.99) - 2*quantile(without, 0.99)
		again := added > addedLate() && try < roomTries
		if row == slowRow && *faultRuns == 1 && !again {
			a.later = append(a.later, end)
		} else {
			end()
		}
		if again {
			continue
		}
		faults.add(alone, othersLate, without...)
		faults.add(row, othersLate, with...)
		if added > addedLate() {
			t.Errorf("one line in a hundred was %s late with them, and %s without", quantile(with, 0.99), quantile(without, 0.99))
		}
		return
	}
}

func (a *roomTest) withDead(t *testing.T, run int) {
	round := 0
	a.compare(t, "one suspended, one dark, on each node", func() func() {
		round++
		var dead []*terminal
		for _, n := range nodes() {
			name := fmt.Sprintf("%s-%d-%d", n, run, round)
			still, _ := a.openPrompt(t, a.net.machine(t, "still"), "still-"+name, n)
			far := a.net.machine(t, "far")
			away, _ := a.openPrompt(t, far, "away-"+name, n)
			dead = append(dead, still, away)
			still.Signal(syscall.SIGSTOP)
			far.lose(t, far.sends(), far.gets())
		}
		return func() { a.awaitRelease(t, dead, proofWithin) }
	})
}

// withFault applies one fault to a client on each node.
func (a *roomTest) withFault(t *testing.T, h clientFault, run int) {
	round := 0
	a.compare(t, h.row, func() func() {
		round++
		var clients []*terminal
		for _, n := range nodes() {
			m := a.net.machine(t, h.name)
			p, _ := a.openPrompt(t, m, fmt.Sprintf("%s-%s-%d-%d", h.name, n, run, round), n)
			h.strike(t, m, []*terminal{p})
			clients = append(clients, p)
		}
		return func() { a.awaitRelease(t, clients, h.within) }
	})
}

// awaitRelease waits until the sessions of all these users have ended.
func (a *roomTest) awaitRelease(t *testing.T, gone []*terminal, d time.Duration) {
	t.Helper()
	a.until(t, d+scheduling, "they are gone", func(names map[string]nickAnswer) bool {
		return !slices.ContainsFunc(gone, func(p *terminal) bool { return names[p.name].State == "held" })
	})
	for _, p := range gone {
		p.Close()
	}
}

// withSlow adds a client that reads one byte per second.
func (a *roomTest) withSlow(t *testing.T, run int) {
	a.change(t, "setting", "set", "lease.grace", "2h") // the last check may run only after all serial tests
	round := 0
	a.compare(t, slowRow, func() func() {
		round++
		name := fmt.Sprintf("slow-%d-%d", run, round)
		s := a.slow(t, name, a.home)
		a.post(t, 1500, 0) // more than the client buffers
		began := time.Now()
		return func() {
			m := a.until(t, stuckWithin+proofWithin+scheduling, "she is gone", func(names map[string]nickAnswer) bool {
				return names[name].State == "grace"
			})
			most, _ := m.since(began)
			if *faultRuns > 1 { // there were no other operations in between
				t.Logf("she was let go %s after 1,500 lines, having read %d bytes", most, s.read.Load())
				faults.add(slowRow, staysHeld, most)
			}
			faults.add(slowRow, graceBack, a.reconnect(t, name))
			s.Kill()
		}
	})
}

// reconnect connects a user who has missed many lines to another node, and returns the time until the prompt. It emulates
// no screen: with the race detector, drawing those lines would keep ssh from answering keepalives.
func (a *roomTest) reconnect(t *testing.T, name string) time.Duration {
	t.Helper()
	from, node := a.net.machine(t, "again"), others(a.home)[0]
	began := time.Now()
	p, _ := startPiped(t, command(a.env, a.ssh(t, from, name, node, "-tt")...))
	defer p.Kill()
	if !rig.HoldsEvery(waitMax, pace, func() bool { return strings.Contains(p.Out.Tail(), "#lobby "+name+">") }) {
		t.Fatalf("%s has no prompt on %s within %s:\n%s%s", name, node, waitMax, p.Out.Tail(), &p.Err)
	}
	return time.Since(began)
}

type slowReader struct {
	*rig.Process
	read atomic.Int64
}

func (a *roomTest) slow(t *testing.T, name, node string) *slowReader {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := command(a.env, a.ssh(t, a.net.machine(t, "slow"), name, node, "-tt")...)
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
		beat := time.NewTicker(time.Second)
		defer beat.Stop()
		for {
			select {
			case <-stop:
				return
			case <-beat.C:
			}
			if n, err := r.Read(buf[:1]); err == nil {
				s.read.Add(int64(n))
			}
		}
	}()
	return s
}

// load is the CPU time and memory of a node process.
type load struct {
	memory size
	files  int
}

type size int64

func (s size) String() string { return fmt.Sprintf("%.1f MiB", float64(s)/(1<<20)) }

func (a *roomTest) load(t *testing.T) map[string]load {
	t.Helper()
	loads := map[string]load{}
	for node, pid := range a.pids() {
		l, err := loadOf(pid)
		if err != nil {
			t.Fatal(err)
		}
		loads[node] = l
	}
	return loads
}

func loadOf(pid int) (l load, err error) {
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
	l.memory = size(kb << 10)
	return l, err
}

// watchLoad polls the load of all nodes. The returned function ends that and returns the maximum,
// and the memory still in use: the minimum of the last values, because each value may be from just
// before a garbage collection.
func (a *roomTest) watchLoad() func() (most map[string]load, kept map[string]size) {
	const lastLooks = 15
	pids := a.pids()
	most, stop, done := map[string]load{}, make(chan struct{}), make(chan struct{})
	looks := map[string][]size{}
	go func() {
		defer close(done)
		beat := time.NewTicker(200 * time.Millisecond)
		defer beat.Stop()
		for {
			for n, pid := range pids {
				if l, err := loadOf(pid); err == nil {
					most[n] = load{max(most[n].memory, l.memory), max(most[n].files, l.files)}
					looks[n] = append(looks[n], l.memory)
				}
			}
			select {
			case <-stop:
				return
			case <-beat.C:
			}
		}
	}()
	return func() (map[string]load, map[string]size) {
		close(stop)
		<-done
		kept := map[string]size{}
		for n, all := range looks {
			kept[n] = slices.Min(all[max(0, len(all)-lastLooks):])
		}
		return most, kept
	}
}
