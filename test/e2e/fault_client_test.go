package e2e

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/test/rig"
)

// Limits of the laws with the default settings.
const (
	goneWithin  = 100 * time.Millisecond // after the end of a connection: the time for a commit
	proofWithin = 15 * time.Second       // 3 x 3 s without a sign of life, and the tolerance of the law
	stands      = 6 * time.Second        // minimum time that a dead connection stays open
	// scheduling is the tolerance for processes that wait for the CPU on a busy machine.
	// Measurements are reported without it.
	scheduling = 900 * time.Millisecond * leeway
	// atOnce is the limit from the start of ssh to the prompt. It allows a handshake and a commit,
	// but no waiting for the end of a dead connection, which takes 9 s.
	atOnce = 2 * time.Second * leeway
)

// clientFault is something that can happen to a client.
type clientFault struct {
	name   string // used in the names of users
	row    string // in the table of measurements
	within time.Duration
	// strike applies the fault to a machine and its clients. soothe ends it after the server has
	// released the sessions.
	strike, soothe func(t *testing.T, m *machine, clients []*terminal)
	asleep         time.Duration // minimum time before soothe
	gone           bool          // strike ends ssh
	heard          bool          // the node still receives what the client types
	own            bool          // the user can reconnect from the same machine
	room           bool          // its cost for other users is measured separately
}

func clientFaults() []clientFault {
	signal := func(sig syscall.Signal) func(*testing.T, *machine, []*terminal) {
		return func(t *testing.T, _ *machine, clients []*terminal) {
			for _, p := range clients {
				if err := p.Signal(sig); err != nil {
					t.Error(err)
				}
			}
		}
	}
	loses := func(what ...func(*machine) string) (strike, soothe func(*testing.T, *machine, []*terminal)) {
		list := func(m *machine) (sets []string) {
			for _, f := range what {
				sets = append(sets, f(m))
			}
			return sets
		}
		return func(t *testing.T, m *machine, _ []*terminal) { m.lose(t, list(m)...) },
			func(t *testing.T, m *machine, _ []*terminal) { m.heal(t, list(m)...) }
	}
	both := func(a, b func(*testing.T, *machine, []*terminal)) func(*testing.T, *machine, []*terminal) {
		return func(t *testing.T, m *machine, c []*terminal) { a(t, m, c); b(t, m, c) }
	}
	nothing := func(*testing.T, *machine, []*terminal) {}
	stop, cont := signal(syscall.SIGSTOP), signal(syscall.SIGCONT)
	dark, lit := loses((*machine).sends, (*machine).gets)
	mute, unmute := loses((*machine).sends)
	deaf, undeaf := loses((*machine).gets)
	return []clientFault{
		{name: "killed", room: true, row: "ssh is killed (`kill -9`)", within: goneWithin, strike: signal(syscall.SIGKILL), soothe: nothing, gone: true, own: true},
		{name: "stopped", room: true, row: "ssh is suspended (`SIGSTOP`)", within: proofWithin, strike: stop, soothe: cont, own: true},
		{name: "dark", room: true, row: "the client's network fails in both directions", within: proofWithin, strike: dark, soothe: lit},
		{name: "mute", row: "packets from the client are lost", within: proofWithin, strike: mute, soothe: unmute},
		{name: "deaf", row: "packets to the client are lost", within: proofWithin, strike: deaf, soothe: undeaf, heard: true},
		{name: "unplugged", room: true, row: "the client's link goes down", within: proofWithin,
			strike: func(t *testing.T, m *machine, _ []*terminal) { m.unplug(t) },
			soothe: func(t *testing.T, m *machine, _ []*terminal) { m.plug(t) }},
		{name: "restarted", row: "the client's machine loses power and restarts", within: proofWithin,
			strike: func(t *testing.T, m *machine, _ []*terminal) { m.cutPower(t); m.start(t) }, soothe: nothing, gone: true, own: true},
		{name: "asleep", row: "the client's machine sleeps for 20 s", within: proofWithin, strike: both(stop, dark), soothe: both(lit, cont), asleep: 20 * time.Second},
	}
}

// sharedCluster is the cluster that all tests of client faults share.
var sharedCluster struct {
	once  sync.Once
	wire  *faultCluster
	cafe  *machine  // the machine that users reconnect from
	judge *listener // receives every line in the room
	hurt  atomic.Int32
}

func openSharedCluster(t *testing.T) {
	t.Helper()
	needsNetworks(t)
	sharedCluster.once.Do(func() {
		w := newFaultCluster(t)
		sharedCluster.wire, sharedCluster.cafe = w, w.net.machine(t, "cafe")
		w.raiseRateLimits(t)
		sharedCluster.judge = w.startListener(t, w.net.machine(t, "judge"), "judge", "n2", "-T")
	})
	if sharedCluster.judge == nil {
		t.Fatal("the cluster did not start")
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(sharedCluster.wire.logs())
		}
	})
}

func endFaults() error {
	if sharedCluster.judge != nil {
		sharedCluster.judge.disconnect()
	}
	if sharedCluster.wire != nil {
		return sharedCluster.wire.end()
	}
	return nil
}

// TestOwnerReturnsWhileOldConnectionIsOpen applies every fault that leaves a client's connection
// open at the node, and one that does not. There are two users on each machine. One reconnects at
// once from another machine, while the old connection is still open. The other one stays away, and
// the node must release that name in time.
func TestOwnerReturnsWhileOldConnectionIsOpen(t *testing.T) {
	inParallel(t)
	openSharedCluster(t)
	for i, h := range clientFaults() {
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", h.name, n+1), func(t *testing.T) {
				inParallel(t)
				// The judge may have received lines from a user of that name in an earlier run.
				testClientFault(t, h, i+n, fmt.Sprintf("%s-%d", h.name, sharedCluster.hurt.Add(1)))
			})
		}
	}
}

// faultyUser is one of the two users.
type faultyUser struct {
	*terminal
	ghost string // id of the session on the dead connection
	token string
}

func testClientFault(t *testing.T, h clientFault, i int, name string) {
	w, judge := sharedCluster.wire, sharedCluster.judge
	home, away := nodes()[i%3], nodes()[(i+1)%3]
	m := w.net.machine(t, name)
	back, stay := w.logIn(t, m, "b-"+name, home), w.logIn(t, m, "a-"+name, home)

	healthy := time.Now() // on a busy machine, a fault of two steps begins seconds before it is complete
	h.strike(t, m, []*terminal{back.terminal, stay.terminal})
	struck := time.Now()
	ghostTalk := func() {
		if !h.gone {
			back.press("ghost of " + back.name + "\r")
			stay.press("ghost of " + stay.name + "\r")
		}
	}
	if !h.heard {
		ghostTalk()
	}
	later := make(chan func(), 1)
	go func() { later <- w.watchRelease(t, h, stay, struck) }()
	testReturn(t, h, m, back, home, away, healthy, struck)
	(<-later)()

	open := 0
	if h.own {
		open = 1 // the new connection
	}
	// The names were checked before. This checks that the node closes the connections.
	rig.Eventually(t, waitMax, "the node has closed its connections", func() bool {
		return connections(t, w.pids()[home], m) == open
	})
	again, took := w.openPrompt(t, sharedCluster.cafe, stay.name, away)
	faults.add(h.row, graceBack, took)
	if took > atOnce {
		t.Errorf("%s was back in %s, after her ghost had gone", stay.name, took)
	}
	again.wants("Welcome back, " + stay.name + ".")
	missed(t, again, back.name)
	w.checkSameToken(t, stay)

	if !h.gone {
		rig.Holds(left(struck, h.asleep), func() bool { return false })
		h.soothe(t, m, []*terminal{back.terminal, stay.terminal})
		if h.heard {
			ghostTalk()
		}
		for _, p := range []faultyUser{back, stay} {
			p.Keyboard.WriteString("x") // an idle connection does not notice that it was closed
			// TCP retransmits lost data only after a pause as long as the previous silence.
			p.goneWithin(waitMax + time.Since(struck))
		}
	}
	again.say("the end of " + name)
	rig.Eventually(t, waitMax, "the judge hears the end", func() bool { return judge.count(stay.name, "the end of "+name) == 1 })
	for _, p := range []faultyUser{back, stay} {
		if strings.Contains(judge.Out.String(), "ghost of "+p.name) {
			t.Errorf("the ghost of %s has spoken", p.name)
		}
	}
}

// missed checks that the messages which were written to the dead connection are shown as unread.
func missed(t *testing.T, p *terminal, author string) {
	t.Helper()
	_, unread, _ := strings.Cut(p.Out.String(), " messages since you left at ")
	if !strings.Contains(unread, "late word 0 of "+author) && !strings.Contains(unread, ", here the last ") {
		t.Errorf("%s is not told what she has missed; the screen is\n%s", p.name, p.text())
	}
}

// left returns the rest of a duration.
func left(since time.Time, d time.Duration) time.Duration {
	return max(time.Until(since.Add(d)), time.Millisecond)
}

// logIn connects a user and waits until other users see a message of theirs.
func (w *faultCluster) logIn(t *testing.T, m *machine, name, node string) faultyUser {
	t.Helper()
	p, _ := w.openPrompt(t, m, name, node)
	p.say(name + " is here")
	rig.Eventually(t, waitMax, "the judge hears "+name, func() bool { return sharedCluster.judge.count(name, name+" is here") == 1 })
	n := w.nextGlance(t).names[name]
	if n.State != "held" || len(n.Sessions) != 1 || n.Sessions[0].Node != node {
		t.Fatalf("%s is %+v", name, n)
	}
	return faultyUser{p, n.Sessions[0].ID, n.Token}
}

// checkSameToken checks that a name is still held under its original token.
func (w *faultCluster) checkSameToken(t *testing.T, p faultyUser) {
	t.Helper()
	if n := w.nextGlance(t).names[p.name]; n.State != "held" || n.Token != p.token || n.has(p.ghost) {
		t.Errorf("%s is %+v, want it held under token %s without %s", p.name, n, p.token, p.ghost)
	}
}

// watchRelease watches the name of a user who stays away. The returned function checks the result
// and must be called by the test's own goroutine.
func (w *faultCluster) watchRelease(t *testing.T, h clientFault, p faultyUser, struck time.Time) func() {
	var m moment
	m.after = struck
	for {
		g := w.glance()
		n, ok := g.names[p.name]
		if g.err != nil {
			return func() { t.Fatal(g.err) }
		}
		if ok && n.State == "grace" {
			m.by = g.ended
			break
		}
		if !ok || n.State != "held" {
			return func() { t.Fatalf("%s is %+v, want it in grace after held", p.name, n) }
		}
		m.after = g.began
		if time.Since(struck) > 2*proofWithin+scheduling {
			return func() { t.Fatalf("%s is still %+v %s after", p.name, n, time.Since(struck)) }
		}
	}
	return func() {
		most, proven := m.since(struck)
		t.Logf("%s stayed held for %s", p.name, most)
		faults.add(h.row, staysHeld, most)
		if proven > h.within+scheduling {
			t.Errorf("%s stayed held for %s at least, want at most %s", p.name, proven, h.within)
		}
	}
}

// testReturn reconnects a user from several places while the old connection is open. The user
// posts more lines than are shown to later logins. The fault began between healthy and struck.
func testReturn(t *testing.T, h clientFault, m *machine, p faultyUser, home, away string, healthy, struck time.Time) {
	t.Helper()
	w, judge := sharedCluster.wire, sharedCluster.judge
	var last *terminal
	type way struct {
		from *machine
		to   string
	}
	ways := []way{{sharedCluster.cafe, away}, {sharedCluster.cafe, home}}
	if h.own {
		ways = append(ways, way{m, home})
	}
	for i, way := range ways {
		again, took := w.openPrompt(t, way.from, p.name, way.to)
		t.Logf("%s was back on %s in %s", p.name, way.to, took)
		faults.add(h.row, ghostBack, took)
		if took > atOnce {
			t.Errorf("%s was back on %s in %s, %s after", p.name, way.to, took, time.Since(struck))
		}
		again.wants("Welcome back, " + p.name + ".")
		said := fmt.Sprintf("back %d of %s", i, p.name)
		again.say(said)
		rig.Eventually(t, waitMax, "the judge hears "+said, func() bool { return judge.count(p.name, said) == 1 })
		if n := w.nextGlance(t).names[p.name]; !h.gone && !n.has(p.ghost) && time.Since(healthy) < stands {
			t.Errorf("%s has no ghost any more: %+v", p.name, n)
		}
		last = again
	}
	// The server sends keepalives to the dead connections before this time and closes them after
	// it.
	if !h.gone {
		rig.Holds(left(struck, stands), func() bool { return false })
	}
	for i := range recap + 1 {
		said := fmt.Sprintf("late word %d of %s", i, p.name)
		last.say(said)
		rig.Eventually(t, waitMax, "the judge hears "+said, func() bool { return judge.count(p.name, said) == 1 })
	}
	gone := moment{after: struck}
	for gone.by.IsZero() {
		g := w.nextGlance(t)
		n := g.names[p.name]
		switch {
		case n.State != "held" || n.Token != p.token:
			t.Fatalf("%s is %+v, want it held under token %s", p.name, n, p.token)
		case !n.has(p.ghost):
			gone.by = g.ended
		case time.Since(struck) > 2*proofWithin+scheduling:
			t.Fatalf("%s is still haunted: %+v", p.name, n)
		default:
			gone.after = g.began
		}
	}
	if _, proven := gone.since(struck); proven > h.within+scheduling && !h.gone {
		t.Errorf("the ghost of %s stood for %s at least, want at most %s", p.name, proven, h.within)
	}
}
