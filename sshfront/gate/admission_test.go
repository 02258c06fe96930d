package gate

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"
)

func from(ip string) Source { return SourceOf(&net.TCPAddr{IP: net.ParseIP(ip)}) }

// rig is an admission with limits and a clock.
type rig struct {
	t *testing.T
	*admission
	limits Limits
	now    time.Time
}

func newRig(t *testing.T, l Limits) *rig {
	return &rig{t, newAdmission(), l, time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC)}
}

// comes admits a connection, which must succeed. closed is the one that is closed for it.
func (l *rig) comes(ip string) (c, closed *Connection) {
	l.t.Helper()
	c = &Connection{}
	why, closed := l.admit(l.limits, from(ip), c, l.now)
	if why != 0 {
		l.t.Fatalf("%s: %s", ip, why)
	}
	return c, closed
}

func (l *rig) refused(ip string, want Refusal) {
	l.t.Helper()
	if why, _ := l.admit(l.limits, from(ip), &Connection{}, l.now); why != want {
		l.t.Errorf("%s: %q, want %q", ip, why, want)
	}
}

var usual = Limits{Connections: 20_000, Address: 2_000, Handshakes: 32, PerAddress: 8}

func TestConnectionsAreBounded(t *testing.T) {
	l := newRig(t, Limits{Connections: 3, Address: 2, Handshakes: 32, PerAddress: 8})
	a, _ := l.comes("10.0.0.1")
	l.authenticated(a)
	l.comes("10.0.0.1")
	l.refused("10.0.0.1", TooManyFromAddress)
	l.comes("10.0.0.2")
	l.refused("10.0.0.3", TooMany)
	l.leave(a)
	l.leave(a)
	l.comes("10.0.0.1")
	l.refused("10.0.0.1", TooManyFromAddress)
}

func TestFullAddressClosesItsOwnQuietestConnection(t *testing.T) {
	l := newRig(t, usual)
	first, _ := l.comes("10.0.0.1")
	for range usual.UnauthenticatedPerAddress() - 1 {
		l.comes("10.0.0.1")
	}
	l.refused("10.0.0.1", TooManyUnauthenticatedFromAddress)
	if _, out := l.comes("10.0.0.2"); out != nil {
		t.Error("a connection was closed for another address")
	}
	l.now = l.now.Add(quietTime - 1)
	l.refused("10.0.0.1", TooManyUnauthenticatedFromAddress)
	l.now = l.now.Add(1)
	first.progress = l.now
	if _, out := l.comes("10.0.0.1"); out == nil || out == first || out.from != first.from || !out.gone {
		t.Errorf("%+v gave way", out)
	}
}

// Connections from few addresses, however many, keep no other address out, not even for a
// moment.
func TestCrowdedAddressGivesWayToOthers(t *testing.T) {
	l := newRig(t, usual)
	for i := range usual.Unauthenticated() {
		l.comes(fmt.Sprintf("10.0.0.%d", i%4))
	}
	slow, out := l.comes("10.0.1.1") // a user who is asked for a passphrase
	if out == nil || out.from.source == slow.from.source {
		t.Fatalf("%+v gave way", out)
	}
	l.now = l.now.Add(time.Hour)
	for range 1000 {
		l.now = l.now.Add(50 * time.Millisecond)
		if _, out := l.comes("10.0.0.1"); out == slow {
			t.Fatal("the only connection of an address was closed for a crowd")
		}
	}
	// If all addresses have one connection, a new one waits for one without progress.
	l = newRig(t, usual)
	for i := range usual.Unauthenticated() {
		l.comes(fmt.Sprintf("10.0.%d.%d", i/256, i%256))
	}
	l.refused("10.1.0.0", TooManyUnauthenticated)
	l.now = l.now.Add(quietTime)
	l.comes("10.1.0.0")
}

// A crowd delays a connection from another address by one slot at most.
func TestSlotsGoRoundTheAddresses(t *testing.T) {
	l := newRig(t, Limits{Connections: 1000, Address: 1000, Handshakes: 3, PerAddress: 2})
	var order []string
	names := map[*Connection]string{}
	ask := func(name, ip string) {
		v, _ := l.comes(ip)
		names[v] = name
		l.enqueue(v, l.now)
	}
	for i := range 6 {
		ask(fmt.Sprint("flood", i), "10.0.0.1")
	}
	ask("alice", "10.0.0.2")
	ask("bob", "10.0.0.3")
	var working []*Connection
	for {
		v := l.next(l.limits, l.now)
		if v == nil {
			if len(working) == 0 {
				break
			}
			l.release(working[0])
			working = working[1:]
			continue
		}
		order = append(order, names[v])
		working = append(working, v)
	}
	if want := []string{"flood0", "alice", "bob", "flood1", "flood2", "flood3", "flood4", "flood5"}; !slices.Equal(order, want) {
		t.Errorf("%v\nwant %v", order, want)
	}
}

func TestMassReconnectIsAdmitted(t *testing.T) {
	l := newRig(t, Limits{Connections: 20_000, Address: 1_000, Handshakes: 32, PerAddress: 8})
	for i := range 3500 {
		ip := "192.0.2.1" // an office of 500
		if i%7 > 0 {
			ip = fmt.Sprintf("10.0.%d.%d", i/256, i%256)
		}
		if _, out := l.comes(ip); out != nil {
			t.Fatalf("a connection was closed for number %d", i)
		}
	}
}

func TestWaitingForASlotIsNotHeldAgainstAConnection(t *testing.T) {
	l := newRig(t, Limits{Connections: 1, Address: 1, Handshakes: 1, PerAddress: 1})
	c, _ := l.comes("10.0.0.1")
	l.enqueue(c, l.now)
	l.now = l.now.Add(time.Minute)
	l.refused("10.0.0.2", TooMany)
	l.release(l.next(l.limits, l.now))
	l.refused("10.0.0.2", TooMany)
	l.now = l.now.Add(quietTime)
	if _, out := l.comes("10.0.0.2"); out != c {
		t.Error("a client that stalls keeps its place in a full node")
	}
	l.now = l.now.Add(quietTime)
	if _, out := l.comes("10.0.0.2"); out == nil {
		t.Error("a client that stalls keeps its place at a full address")
	}
}

func TestHandshakePastItsKeyExchangeGoesFirstForABoundedTime(t *testing.T) {
	l := newRig(t, usual)
	endless, _ := l.comes("10.0.0.1")
	other, _ := l.comes("10.0.0.2")
	endless.turns = exchangeTurn - 1
	l.enqueue(endless, l.now)
	l.enqueue(other, l.now)
	for c := l.next(l.limits, l.now); c != other && c.turns <= handshakeTurns; c = l.next(l.limits, l.now) {
		l.release(c)
		l.enqueue(c, l.now)
	}
	if endless.turns != handshakeTurns {
		t.Errorf("it had %d slots before the other one", endless.turns)
	}
}

func TestSlotsOfOneAddressAreLimited(t *testing.T) {
	l := newRig(t, usual)
	n := 0
	for range 20 {
		v, _ := l.comes("10.0.0.1")
		l.enqueue(v, l.now)
		if l.next(l.limits, l.now) != nil {
			n++
		}
	}
	if n != usual.PerAddress {
		t.Errorf("one address has %d slots", n)
	}
	v, _ := l.comes("10.0.0.2")
	l.enqueue(v, l.now)
	if l.next(l.limits, l.now) != v {
		t.Error("another address has no slot")
	}
}

// The counters are right after any sequence of calls, and nothing is left of connections
// that are over.
func TestAdmissionCountsRight(t *testing.T) {
	for seed := range uint64(50) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			l := newRig(t, Limits{Connections: 60, Address: 40, Handshakes: 1 + r.IntN(3), PerAddress: 1})
			var in []*Connection
			asked := map[*Connection]bool{}
			for range 2000 {
				l.now = l.now.Add(time.Duration(r.IntN(100)) * time.Millisecond)
				if v := l.next(l.limits, l.now); v != nil && (!v.unauthenticated || v.gone) {
					t.Fatal("a slot for a connection that is over")
				}
				if len(in) == 0 || r.IntN(3) == 0 {
					v := &Connection{}
					if why, _ := l.admit(l.limits, from(fmt.Sprintf("10.0.0.%d", r.IntN(5))), v, l.now); why == 0 {
						in = append(in, v)
					}
					continue
				}
				i := r.IntN(len(in))
				switch v := in[i]; r.IntN(5) {
				case 0:
					if !asked[v] {
						asked[v] = true
						l.enqueue(v, l.now)
					}
				case 1:
					asked[v] = asked[v] && !v.slot
					l.release(v)
				case 2:
					v.progress = l.now
				case 3:
					l.authenticated(v)
				case 4:
					l.leave(v)
					in = slices.Delete(in, i, i+1)
				}
				l.check()
			}
			for _, v := range in {
				l.leave(v)
			}
			l.check()
			if l.open+l.admission.unauthenticated+l.busy+l.closing+len(l.addresses)+len(l.crowded)+len(l.waiting)+len(l.begun) != 0 {
				t.Errorf("left: %+v", l.admission)
			}
		})
	}
}

func (l *rig) check() {
	l.t.Helper()
	open, unauthenticated, busy, waiting := 0, 0, 0, 0
	for _, o := range l.addresses {
		open += o.open
		unauthenticated += len(o.unauthenticated)
		busy += o.busy
		if o.busy > l.limits.PerAddress || len(o.unauthenticated) > l.limits.UnauthenticatedPerAddress() || o.open > l.limits.Address {
			l.t.Fatalf("over its limits: %+v", o)
		}
		if len(o.queue) > 0 {
			waiting++
		}
	}
	if open != l.open || unauthenticated != l.admission.unauthenticated || busy != l.busy || waiting != len(l.waiting) ||
		busy > l.limits.Handshakes || unauthenticated > l.limits.Unauthenticated() || open > l.limits.Connections {
		l.t.Fatalf("%d open, %d unauthenticated, %d busy, %d addresses wait; admission has %+v", open, unauthenticated, busy, waiting, l.admission)
	}
}

func TestSourceIsWhatOneClientHas(t *testing.T) {
	same := [][2]string{
		{"192.0.2.1", "::ffff:192.0.2.1"},
		{"2001:db8:1:2::1", "2001:db8:1:2:ffff:ffff:ffff:ffff"},
	}
	other := [][2]string{
		{"192.0.2.1", "192.0.2.2"},
		{"2001:db8:1:2::1", "2001:db8:1:3::1"},
		{"127.0.0.1", "::1"},
		{"0.0.0.0", "::"},
	}
	for _, p := range same {
		if a, b := from(p[0]), from(p[1]); a != b {
			t.Errorf("%s is %v and %s is %v", p[0], a, p[1], b)
		}
	}
	for _, p := range other {
		if a, b := from(p[0]), from(p[1]); a == b {
			t.Errorf("%s and %s are both %v", p[0], p[1], a)
		}
	}
	zone := func(z string) Source { return SourceOf(&net.TCPAddr{IP: net.ParseIP("fe80::1"), Zone: z}) }
	if zone("eth0") != zone("") {
		t.Error("a zone makes another source")
	}
	if got := SourceOf(&net.UnixAddr{Name: "x"}); got != (Source{}) {
		t.Errorf("a local socket is %v", got)
	}
}

func TestUserWhoIsAskedKeepsThePlaceAtTheLimitsOnConnections(t *testing.T) {
	for why, limits := range map[Refusal]Limits{
		TooMany:            {Connections: 1, Address: 9, Handshakes: 1, PerAddress: 1},
		TooManyFromAddress: {Connections: 9, Address: 1, Handshakes: 1, PerAddress: 1},
	} {
		l := newRig(t, limits)
		asked, _ := l.comes("10.0.0.1")
		asked.turns = exchangeTurn
		l.now = l.now.Add(thinkTime - 1)
		l.refused("10.0.0.1", why)
		l.now = l.now.Add(1)
		if _, out := l.comes("10.0.0.1"); out != asked {
			t.Errorf("%s: a client that stalls keeps its place", why)
		}
	}
}

func TestFullNodeClosesOnlyHandshakesThatCanGetTheReason(t *testing.T) {
	l := newRig(t, Limits{Connections: 3, Address: 9, Handshakes: 1, PerAddress: 1})
	early, _ := l.comes("10.0.0.1")
	for range 2 {
		c, _ := l.comes("10.0.0.1")
		c.turns = exchangeTurn
	}
	if _, out := l.comes("10.0.0.2"); out != early {
		t.Errorf("%+v gave way", out)
	}
	l.refused("10.0.0.3", TooMany)
}

func TestBalancersBacklogNeitherTakesNorMakesRoom(t *testing.T) {
	g := New(func() Limits { return Limits{Connections: 2, Address: 9, Handshakes: 1, PerAddress: 1, Sockets: 20} })
	closeIt := func() { t.Error("a connection was closed") }
	var backlog []*Connection
	for range 30 {
		if c, why, _ := g.AdmitBalancer(from("10.0.0.9"), closeIt); why == 0 {
			backlog = append(backlog, c)
		}
	}
	if len(backlog) != 20 {
		t.Errorf("%d connections have the 20 sockets", len(backlog))
	}
	for i, c := range backlog {
		g.Leave(c)
		if _, why, _ := g.Admit(from(fmt.Sprint("192.0.2.", i)), closeIt); (why == 0) != (i < 2) {
			t.Errorf("client %d: %q", i, why)
		}
	}
}

func TestSocketsOfThoseThatGaveWayCountUntilTheyLeave(t *testing.T) {
	l := newRig(t, Limits{Connections: 100, Address: 100, Handshakes: 1, PerAddress: 1, Sockets: 100})
	for range 100 {
		l.comes("10.0.0.1")
	}
	var out *Connection
	for range spareSockets {
		_, out = l.comes("10.0.0.2")
	}
	l.refused("10.0.0.2", TooMany)
	l.leave(out)
	l.comes("10.0.0.2")
}
