package e2e

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// These are the time limits that moniker guarantees, with default settings, for ending the session of a disconnected
// client.
const (
	closedConnReleaseLimit = 100 * time.Millisecond // allows for one commit after a connection has closed
	deadConnReleaseLimit   = 15 * time.Second       // three missed keepalives of 3 s each, plus the invariant's tolerance
	minDeadConnLifetime    = 6 * time.Second        // minimum time that a dead connection stays open
	// schedulingSlack is the tolerance for processes that wait for the CPU on a busy machine.
	// Measurements are reported without it.
	schedulingSlack = 900 * time.Millisecond * leeway
	// loginTimeLimit is the maximum time from starting ssh until the prompt appears. It is long enough for a
	// handshake and a commit. A login that waited the 9 s for the user's dead connection to time out would exceed it.
	loginTimeLimit = 2 * time.Second * leeway
	// socketCloseLimit is the maximum time from the end of a session until the node has closed its socket.
	socketCloseLimit = 20 * time.Second * slower
)

// clientFault describes a failure of a client's process, machine or network.
type clientFault struct {
	name         string // part of the test users' nicknames
	row          string // row label in the table of measurements
	releaseLimit time.Duration
	// inject applies the fault to a machine and its clients. heal removes the fault after the server has released the
	// sessions.
	inject, heal   func(t *testing.T, m *machine, clients []*terminal)
	minDuration    time.Duration // minimum time between inject and heal
	killsSSH       bool          // the fault terminates the ssh process
	inputArrives   bool          // the node still receives what the client types
	machineUsable  bool          // the user can reconnect from the same machine
	measureLatency bool          // the fault's effect on other users' latency is measured separately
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
	packetLoss := func(what ...func(*machine) string) (inject, heal func(*testing.T, *machine, []*terminal)) {
		list := func(m *machine) (sets []string) {
			for _, f := range what {
				sets = append(sets, f(m))
			}
			return sets
		}
		return func(t *testing.T, m *machine, _ []*terminal) { m.addDropRules(t, list(m)...) },
			func(t *testing.T, m *machine, _ []*terminal) { m.removeDropRules(t, list(m)...) }
	}
	both := func(a, b func(*testing.T, *machine, []*terminal)) func(*testing.T, *machine, []*terminal) {
		return func(t *testing.T, m *machine, c []*terminal) { a(t, m, c); b(t, m, c) }
	}
	nothing := func(*testing.T, *machine, []*terminal) {}
	stop, cont := signal(syscall.SIGSTOP), signal(syscall.SIGCONT)
	dropBoth, restoreBoth := packetLoss((*machine).outboundRule, (*machine).inboundRule)
	dropOutbound, restoreOutbound := packetLoss((*machine).outboundRule)
	dropInbound, restoreInbound := packetLoss((*machine).inboundRule)
	return []clientFault{
		{name: "killed", measureLatency: true, row: "ssh is killed (`kill -9`)", releaseLimit: closedConnReleaseLimit,
			inject: signal(syscall.SIGKILL), heal: nothing, killsSSH: true, machineUsable: true},
		{name: "stopped", measureLatency: true, row: "ssh is suspended (`SIGSTOP`)", releaseLimit: deadConnReleaseLimit,
			inject: stop, heal: cont, machineUsable: true},
		{name: "dark", measureLatency: true, row: "the client's network fails in both directions",
			releaseLimit: deadConnReleaseLimit, inject: dropBoth, heal: restoreBoth},
		{name: "mute", row: "packets from the client are lost", releaseLimit: deadConnReleaseLimit, inject: dropOutbound, heal: restoreOutbound},
		{name: "deaf", row: "packets to the client are lost", releaseLimit: deadConnReleaseLimit, inject: dropInbound, heal: restoreInbound, inputArrives: true},
		{name: "unplugged", measureLatency: true, row: "the client's link goes down", releaseLimit: deadConnReleaseLimit,
			inject: func(t *testing.T, m *machine, _ []*terminal) { m.unplug(t) },
			heal:   func(t *testing.T, m *machine, _ []*terminal) { m.plug(t) }},
		{name: "restarted", row: "the client's machine loses power and restarts", releaseLimit: deadConnReleaseLimit,
			inject: func(t *testing.T, m *machine, _ []*terminal) { m.cutPower(t); m.start(t) }, heal: nothing, killsSSH: true, machineUsable: true},
		{name: "asleep", row: "the client's machine sleeps for 20 s", releaseLimit: deadConnReleaseLimit, inject: both(stop, dropBoth),
			heal: both(restoreBoth, cont), minDuration: 20 * time.Second},
	}
}

// sharedCluster is the cluster that all tests of client faults share.
var sharedCluster struct {
	once          sync.Once
	cluster       *faultCluster
	reconnectFrom *machine        // the machine that users reconnect from
	observer      *observerClient // receives every line in the room
	runCount      atomic.Int32
}

func openSharedCluster(t *testing.T) {
	t.Helper()
	requireNetworkNamespaces(t)
	sharedCluster.once.Do(func() {
		w := newFaultCluster(t)
		sharedCluster.cluster, sharedCluster.reconnectFrom = w, w.net.addMachine(t, "cafe")
		w.raiseRateLimits(t)
		sharedCluster.observer = w.startObserver(t, w.net.addMachine(t, "judge"), "judge", "n2", "-T")
	})
	if sharedCluster.observer == nil {
		t.Fatal("the cluster did not start")
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(sharedCluster.cluster.logTails())
		}
	})
}

func shutDownSharedCluster() error {
	if sharedCluster.observer != nil {
		sharedCluster.observer.disconnect()
	}
	if sharedCluster.cluster != nil {
		return sharedCluster.cluster.shutdown()
	}
	return nil
}

// TestOwnerReturnsWhileOldConnectionIsOpenAndKeepsNickname breaks clients' connections in various ways, all but one
// of which leave the connection open on the node. Each fault hits two users. The first user reconnects immediately
// from another machine. The second user stays disconnected, and the node must release that user's nickname in time.
func TestOwnerReturnsWhileOldConnectionIsOpenAndKeepsNickname(t *testing.T) {
	parallelUnlessMeasuring(t)
	openSharedCluster(t)
	for i, fault := range clientFaults() {
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", fault.name, n+1), func(t *testing.T) {
				parallelUnlessMeasuring(t)
				// Use unique nicknames, because the observer still has the messages of earlier runs.
				testClientFault(t, fault, i+n, fmt.Sprintf("%s-%d", fault.name, sharedCluster.runCount.Add(1)))
			})
		}
	}
}

// faultyUser is a logged-in user whose connection is subjected to a fault.
type faultyUser struct {
	*terminal
	staleSession string // id of the session on the dead connection
	token        string
}

func testClientFault(t *testing.T, fault clientFault, i int, name string) {
	w, observer := sharedCluster.cluster, sharedCluster.observer
	home, away := nodeNames()[i%3], nodeNames()[(i+1)%3]
	m := w.net.addMachine(t, name)
	returning, absent := w.logInAndPost(t, m, "b-"+name, home), w.logInAndPost(t, m, "a-"+name, home)

	lastHealthyAt := time.Now() // On a busy machine, injecting a two-step fault can take seconds.
	fault.inject(t, m, []*terminal{returning.terminal, absent.terminal})
	injectedAt := time.Now()
	typeOnDeadConnections := func() {
		if !fault.killsSSH {
			returning.typeKeys("ghost of " + returning.name + "\r")
			absent.typeKeys("ghost of " + absent.name + "\r")
		}
	}
	if !fault.inputArrives {
		typeOnDeadConnections()
	}
	later := make(chan func(), 1)
	go func() { later <- w.awaitNickGracePeriod(t, fault, absent, injectedAt) }()
	testReconnect(t, fault, m, returning, home, away, lastHealthyAt, injectedAt)
	(<-later)()

	open := 0
	if fault.machineUsable {
		open = 1 // Only the reconnected user's new connection remains open.
	}
	// The nicknames were checked above. The node must also close the dead connections.
	rig.Eventually(t, socketCloseLimit, "the node has closed its connections", func() bool {
		return countConnections(t, w.pids()[home], m) == open
	})
	reconnected, took := w.logInTimed(t, sharedCluster.reconnectFrom, absent.name, away)
	faultMeasurements.add(fault.row, columnLateReconnect, took)
	if took > loginTimeLimit {
		t.Errorf("%s was back in %s, after her ghost had gone", absent.name, took)
	}
	reconnected.assertShown("Welcome back, " + absent.name + ".")
	checkMissedMessagesUnread(t, reconnected, returning.name)
	w.checkSameToken(t, absent)

	if !fault.killsSSH {
		rig.WaitUntil(timeLeft(injectedAt, fault.minDuration), func() bool { return false })
		fault.heal(t, m, []*terminal{returning.terminal, absent.terminal})
		if fault.inputArrives {
			typeOnDeadConnections()
		}
		for _, p := range []faultyUser{returning, absent} {
			p.Keyboard.WriteString("x") // Send a byte, because an idle ssh client does not notice that the server has closed the connection.
			// Extend the timeout by the length of the outage, because TCP's retransmission backoff has grown to about
			// that length.
			p.waitForExitWithin(waitTimeout + time.Since(injectedAt))
		}
	}
	reconnected.postAfterLogin("the end of "+name, observer.hasOnce(absent.name, "the end of "+name))
	for _, p := range []faultyUser{returning, absent} {
		if strings.Contains(observer.Out.String(), "ghost of "+p.name) {
			t.Errorf("the ghost of %s has spoken", p.name)
		}
	}
}

// checkMissedMessagesUnread checks that the messages which were written to the dead connection are shown as unread.
func checkMissedMessagesUnread(t *testing.T, p *terminal, author string) {
	t.Helper()
	out, unread := p.Out.String(), ""
	if at := unreadMarker.FindStringIndex(out); at != nil {
		unread = out[at[0]:]
	}
	if !strings.Contains(unread, "late word 0 of "+author) && !strings.Contains(unread, ", here the last ") {
		t.Errorf("%s is not told what she has missed; the screen is\n%s", p.name, p.screenText())
	}
}

// timeLeft returns the time remaining until since+d, but at least one millisecond.
func timeLeft(since time.Time, d time.Duration) time.Duration {
	return max(time.Until(since.Add(d)), time.Millisecond)
}

// logInAndPost connects a user, posts a message and waits until the observer has received it.
func (w *faultCluster) logInAndPost(t *testing.T, m *machine, name, node string) faultyUser {
	t.Helper()
	p, _ := w.logInTimed(t, m, name, node)
	p.sendLine(name + " is here")
	sharedCluster.observer.waitForMessage(p, name+" is here")
	n := w.mustSnapshotNicks(t).names[name]
	if n.State != "held" || len(n.Sessions) != 1 || n.Sessions[0].Node != node {
		t.Fatalf("%s is %+v", name, n)
	}
	return faultyUser{p, n.Sessions[0].ID, n.Token}
}

// checkSameToken checks that a nickname is still held under its original fencing token, and that its stale session is
// gone.
func (w *faultCluster) checkSameToken(t *testing.T, p faultyUser) {
	t.Helper()
	if n := w.mustSnapshotNicks(t).names[p.name]; n.State != "held" || n.Token != p.token || n.hasSession(p.staleSession) {
		t.Errorf("%s is %+v, want it held under token %s without %s", p.name, n, p.token, p.staleSession)
	}
}

// awaitNickGracePeriod polls until the nickname of a disconnected user enters its grace period. The returned function
// checks the result and must be called on the test's goroutine.
func (w *faultCluster) awaitNickGracePeriod(t *testing.T, fault clientFault, p faultyUser, injectedAt time.Time) func() {
	var m timeBounds
	m.after = injectedAt
	for {
		g := w.snapshotNicks()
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
		if time.Since(injectedAt) > 2*deadConnReleaseLimit+schedulingSlack {
			return func() { t.Fatalf("%s is still %+v %s after", p.name, n, time.Since(injectedAt)) }
		}
	}
	return func() {
		upperBound, lowerBound := m.since(injectedAt)
		t.Logf("%s stayed held for %s", p.name, upperBound)
		faultMeasurements.add(fault.row, columnNickHeld, upperBound)
		if lowerBound > fault.releaseLimit+schedulingSlack {
			t.Errorf("%s stayed held for %s at least, want at most %s", p.name, lowerBound, fault.releaseLimit)
		}
	}
}

// testReconnect reconnects a user over several routes while the old connection is still open. The user then posts
// more messages than the server shows as history at login. The fault began between lastHealthyAt and injectedAt.
func testReconnect(t *testing.T, fault clientFault, m *machine, p faultyUser, home, away string, lastHealthyAt, injectedAt time.Time) {
	t.Helper()
	w, observer := sharedCluster.cluster, sharedCluster.observer
	var last *terminal
	type way struct {
		from *machine
		to   string
	}
	routes := []way{{sharedCluster.reconnectFrom, away}, {sharedCluster.reconnectFrom, home}}
	if fault.machineUsable {
		routes = append(routes, way{m, home})
	}
	for i, way := range routes {
		reconnected, took := w.logInTimed(t, way.from, p.name, way.to)
		t.Logf("%s was back on %s in %s", p.name, way.to, took)
		faultMeasurements.add(fault.row, columnEarlyReconnect, took)
		if took > loginTimeLimit {
			t.Errorf("%s was back on %s in %s, %s after", p.name, way.to, took, time.Since(injectedAt))
		}
		reconnected.assertShown("Welcome back, " + p.name + ".")
		text := fmt.Sprintf("back %d of %s", i, p.name)
		reconnected.postAfterLogin(text, observer.hasOnce(p.name, text))
		if n := w.mustSnapshotNicks(t).names[p.name]; !fault.killsSSH && !n.hasSession(p.staleSession) && time.Since(lastHealthyAt) < minDeadConnLifetime {
			t.Errorf("%s has no ghost any more: %+v", p.name, n)
		}
		last = reconnected
	}
	// Wait until the server has sent keepalives to the dead connections but has not closed them yet.
	if !fault.killsSSH {
		rig.WaitUntil(timeLeft(injectedAt, minDeadConnLifetime), func() bool { return false })
	}
	for i := range recapMessages + 1 {
		text := fmt.Sprintf("late word %d of %s", i, p.name)
		last.sendLine(text)
		observer.waitForMessage(last, text)
	}
	gone := timeBounds{after: injectedAt}
	for gone.by.IsZero() {
		g := w.mustSnapshotNicks(t)
		n := g.names[p.name]
		switch {
		case n.State != "held" || n.Token != p.token:
			t.Fatalf("%s is %+v, want it held under token %s", p.name, n, p.token)
		case !n.hasSession(p.staleSession):
			gone.by = g.ended
		case time.Since(injectedAt) > 2*deadConnReleaseLimit+schedulingSlack:
			t.Fatalf("%s is still haunted: %+v", p.name, n)
		default:
			gone.after = g.began
		}
	}
	if _, lowerBound := gone.since(injectedAt); lowerBound > fault.releaseLimit+schedulingSlack && !fault.killsSSH {
		t.Errorf("the ghost of %s stood for %s at least, want at most %s", p.name, lowerBound, fault.releaseLimit)
	}
}
