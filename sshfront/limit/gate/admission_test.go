package gate

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"
)

func sourceFromIP(ip string) Source { return SourceOf(&net.TCPAddr{IP: net.ParseIP(ip)}) }

// admissionFixture bundles an admission with limits and a fake clock.
type admissionFixture struct {
	t *testing.T
	*admission
	limits Limits
	now    time.Time
}

func newAdmissionFixture(t *testing.T, l Limits) *admissionFixture {
	return &admissionFixture{t, newAdmission(), l, time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC)}
}

// mustAdmit admits a connection, and fails the test if it is refused. It also returns the evicted connection, if any.
func (f *admissionFixture) mustAdmit(ip string) (c, closed *Connection) {
	f.t.Helper()
	c = &Connection{}
	refusal, closed := f.admit(f.limits, sourceFromIP(ip), c, f.now)
	if refusal != 0 {
		f.t.Fatalf("%s: %s", ip, refusal)
	}
	return c, closed
}

func (f *admissionFixture) assertRefused(ip string, want Refusal) {
	f.t.Helper()
	if refusal, _ := f.admit(f.limits, sourceFromIP(ip), &Connection{}, f.now); refusal != want {
		f.t.Errorf("%s: %q, want %q", ip, refusal, want)
	}
}

var defaultLimits = Limits{Connections: 20_000, Address: 2_000, Handshakes: 32, PerAddress: 8}

func TestConnectionsAreBounded(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 3, Address: 2, Handshakes: 32, PerAddress: 8})
	a, _ := l.mustAdmit("10.0.0.1")
	l.markAuthenticated(a)
	l.mustAdmit("10.0.0.1")
	l.assertRefused("10.0.0.1", TooManyFromAddress)
	l.mustAdmit("10.0.0.2")
	l.assertRefused("10.0.0.3", TooMany)
	l.leave(a)
	l.leave(a)
	l.mustAdmit("10.0.0.1")
	l.assertRefused("10.0.0.1", TooManyFromAddress)
}

func TestAddressAtLimitEvictsItsLongestStalledConnection(t *testing.T) {
	l := newAdmissionFixture(t, defaultLimits)
	first, _ := l.mustAdmit("10.0.0.1")
	for range defaultLimits.UnauthenticatedPerAddress() - 1 {
		l.mustAdmit("10.0.0.1")
	}
	l.assertRefused("10.0.0.1", TooManyUnauthenticatedFromAddress)
	if _, out := l.mustAdmit("10.0.0.2"); out != nil {
		t.Error("a connection was closed for another address")
	}
	l.now = l.now.Add(stallTimeout - 1)
	l.assertRefused("10.0.0.1", TooManyUnauthenticatedFromAddress)
	l.now = l.now.Add(1)
	first.progress = l.now
	if _, out := l.mustAdmit("10.0.0.1"); out == nil || out == first || out.from != first.from || !out.gone {
		t.Errorf("%+v was evicted", out)
	}
}

// A flood from a few addresses must never lock out another address, even briefly.
func TestEvictionTargetsBusiestAddress(t *testing.T) {
	l := newAdmissionFixture(t, defaultLimits)
	for i := range defaultLimits.Unauthenticated() {
		l.mustAdmit(fmt.Sprintf("10.0.0.%d", i%4))
	}
	slow, out := l.mustAdmit("10.0.1.1") // a user who is asked for a passphrase
	if out == nil || out.from.source == slow.from.source {
		t.Fatalf("%+v was evicted", out)
	}
	l.now = l.now.Add(time.Hour)
	for range 1000 {
		l.now = l.now.Add(50 * time.Millisecond)
		if _, out := l.mustAdmit("10.0.0.1"); out == slow {
			t.Fatal("the only connection of an address was closed for a crowd")
		}
	}
	// If every address has one connection, a new connection is refused until one of them has stalled.
	l = newAdmissionFixture(t, defaultLimits)
	for i := range defaultLimits.Unauthenticated() {
		l.mustAdmit(fmt.Sprintf("10.0.%d.%d", i/256, i%256))
	}
	l.assertRefused("10.1.0.0", TooManyUnauthenticated)
	l.now = l.now.Add(stallTimeout)
	l.mustAdmit("10.1.0.0")
}

// A flood from one address delays a connection from another address by at most one slot.
func TestHandshakeSlotsAreGrantedRoundRobinByAddress(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 1000, Address: 1000, Handshakes: 3, PerAddress: 2})
	var order []string
	names := map[*Connection]string{}
	ask := func(name, ip string) {
		v, _ := l.mustAdmit(ip)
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
		v := l.grantNextSlot(l.limits, l.now)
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

// If the server first sent its version to the whole crowd, no login could complete during that time.
func TestCrowdCompletesOneByOne(t *testing.T) {
	const crowd, steps = 100, 5
	for _, addresses := range []int{1, crowd} {
		l := newAdmissionFixture(t, defaultLimits)
		for i := range crowd {
			c, _ := l.mustAdmit(fmt.Sprint("10.0.0.", i%addresses))
			l.enqueue(c, l.now)
		}
		slots := 0
		for authenticated := 0; authenticated < crowd/2; slots++ {
			c := l.grantNextSlot(l.limits, l.now)
			l.release(c)
			if c.slotsGranted < steps {
				l.enqueue(c, l.now)
				continue
			}
			l.markAuthenticated(c)
			authenticated++
		}
		if want := crowd * steps / 2; slots > want {
			t.Errorf("%d addresses: half of the crowd needs %d slots, want %d", addresses, slots, want)
		}
	}
}

// A flood can collect connections that have the server's version, and then start all their key exchanges at once.
func TestKeyExchangesOfFloodDoNotDelayAnotherAddress(t *testing.T) {
	const floodAddresses = 8
	l := newAdmissionFixture(t, defaultLimits)
	for i := range 1000 {
		c, _ := l.mustAdmit(fmt.Sprint("10.0.0.", i%floodAddresses))
		c.slotsGranted = keyExchangeSlot - 1
		l.enqueue(c, l.now)
	}
	alice, _ := l.mustAdmit("10.0.1.1")
	slots := 0
	for range keyExchangeSlot {
		l.enqueue(alice, l.now)
		for c := (*Connection)(nil); c != alice; slots++ {
			c = l.grantNextSlot(l.limits, l.now)
			l.release(c)
		}
	}
	if want := keyExchangeSlot * (floodAddresses + 1); slots > want {
		t.Errorf("alice has her key exchange after %d slots, want %d", slots, want)
	}
}

func TestFloodInOneQueueAtMostDoublesWaitInOther(t *testing.T) {
	const users = 200
	for floodSlots, userSlots := range []int{keyExchangeSlot - 1, 0} {
		l := newAdmissionFixture(t, defaultLimits)
		queue := func(ip string, slotsGranted int) *Connection {
			c, _ := l.mustAdmit(ip)
			c.slotsGranted = slotsGranted
			l.enqueue(c, l.now)
			return c
		}
		for range 1000 {
			queue("10.0.0.1", floodSlots)
		}
		var last *Connection
		for i := range users {
			last = queue(fmt.Sprint("10.0.1.", i), userSlots)
		}
		for range 2 * users {
			l.release(l.grantNextSlot(l.limits, l.now))
		}
		if last.slotsGranted == userSlots {
			t.Errorf("the last user with %d slots still waits", userSlots)
		}
	}
}

func TestMassReconnectIsAdmitted(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 20_000, Address: 1_000, Handshakes: 32, PerAddress: 8})
	for i := range 3500 {
		ip := "192.0.2.1" // 500 users share one office address
		if i%7 > 0 {
			ip = fmt.Sprintf("10.0.%d.%d", i/256, i%256)
		}
		if _, out := l.mustAdmit(ip); out != nil {
			t.Fatalf("a connection was closed for number %d", i)
		}
	}
}

func TestWaitingForSlotDoesNotCountAsStalling(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 1, Address: 1, Handshakes: 1, PerAddress: 1})
	c, _ := l.mustAdmit("10.0.0.1")
	l.enqueue(c, l.now)
	l.now = l.now.Add(time.Minute)
	l.assertRefused("10.0.0.2", TooMany)
	l.release(l.grantNextSlot(l.limits, l.now))
	l.assertRefused("10.0.0.2", TooMany)
	l.now = l.now.Add(stallTimeout)
	if _, out := l.mustAdmit("10.0.0.2"); out != c {
		t.Error("a client that stalls keeps its place in a full node")
	}
	l.now = l.now.Add(stallTimeout)
	if _, out := l.mustAdmit("10.0.0.2"); out == nil {
		t.Error("a client that stalls keeps its place at a full address")
	}
}

func TestEndlessHandshakeCannotStarveOtherConnections(t *testing.T) {
	l := newAdmissionFixture(t, defaultLimits)
	endless, _ := l.mustAdmit("10.0.0.1")
	other, _ := l.mustAdmit("10.0.0.2")
	endless.slotsGranted = keyExchangeSlot - 1
	l.enqueue(endless, l.now)
	l.enqueue(other, l.now)
	for c := l.grantNextSlot(l.limits, l.now); c != other && c.slotsGranted <= maxHandshakeSlots; c = l.grantNextSlot(l.limits, l.now) {
		l.release(c)
		l.enqueue(c, l.now)
	}
	if endless.slotsGranted != maxHandshakeSlots {
		t.Errorf("it had %d slots before the other one", endless.slotsGranted)
	}
}

func TestHandshakeSlotsPerAddressAreLimited(t *testing.T) {
	l := newAdmissionFixture(t, defaultLimits)
	n := 0
	for range 20 {
		v, _ := l.mustAdmit("10.0.0.1")
		l.enqueue(v, l.now)
		if l.grantNextSlot(l.limits, l.now) != nil {
			n++
		}
	}
	if n != defaultLimits.PerAddress {
		t.Errorf("one address has %d slots", n)
	}
	v, _ := l.mustAdmit("10.0.0.2")
	l.enqueue(v, l.now)
	if l.grantNextSlot(l.limits, l.now) != v {
		t.Error("another address has no slot")
	}
}

// The counters must be correct after any sequence of calls, and ended connections must leave no state behind.
func TestAdmissionCountersStayConsistent(t *testing.T) {
	for seed := range uint64(50) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			l := newAdmissionFixture(t, Limits{Connections: 60, Address: 40, Handshakes: 1 + r.IntN(3), PerAddress: 1})
			var in []*Connection
			asked := map[*Connection]bool{}
			for range 2000 {
				l.now = l.now.Add(time.Duration(r.IntN(100)) * time.Millisecond)
				if v := l.grantNextSlot(l.limits, l.now); v != nil && (!v.unauthenticated || v.gone) {
					t.Fatal("a slot for a connection that is over")
				}
				if len(in) == 0 || r.IntN(3) == 0 {
					v := &Connection{}
					if refusal, _ := l.admit(l.limits, sourceFromIP(fmt.Sprintf("10.0.0.%d", r.IntN(5))), v, l.now); refusal == 0 {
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
					asked[v] = asked[v] && !v.hasSlot
					l.release(v)
				case 2:
					v.progress = l.now
				case 3:
					l.markAuthenticated(v)
				case 4:
					l.leave(v)
					in = slices.Delete(in, i, i+1)
				}
				l.checkInvariants()
			}
			for _, v := range in {
				l.leave(v)
			}
			l.checkInvariants()
			if l.open+l.admission.unauthenticated+l.busy+l.closing+len(l.addresses)+len(l.withUnauthenticated)+len(l.ungreeted.byAddress)+len(l.greeted.byAddress)+len(l.priorityQueue) != 0 {
				t.Errorf("left: %+v", l.admission)
			}
		})
	}
}

func (f *admissionFixture) checkInvariants() {
	f.t.Helper()
	open, unauthenticated, busy, waiting := 0, 0, 0, 0
	for _, o := range f.addresses {
		open += o.open
		unauthenticated += len(o.unauthenticated)
		busy += o.busy
		if o.busy > f.limits.PerAddress || len(o.unauthenticated) > f.limits.UnauthenticatedPerAddress() || o.open > f.limits.Address {
			f.t.Fatalf("over its limits: %+v", o)
		}
		for _, q := range []fairQueue{f.ungreeted, f.greeted} {
			if len(q.byAddress[o]) > 0 {
				waiting++
			}
		}
	}
	if open != f.open || unauthenticated != f.admission.unauthenticated || busy != f.busy || waiting != len(f.ungreeted.order)+len(f.greeted.order) ||
		busy > f.limits.Handshakes || unauthenticated > f.limits.Unauthenticated() || open > f.limits.Connections {
		f.t.Fatalf("%d open, %d unauthenticated, %d busy, %d addresses wait; admission has %+v", open, unauthenticated, busy, waiting, f.admission)
	}
}

func TestClientsAreGroupedByIPv4AddressOrIPv6Prefix(t *testing.T) {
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
		if a, b := sourceFromIP(p[0]), sourceFromIP(p[1]); a != b {
			t.Errorf("%s is %v and %s is %v", p[0], a, p[1], b)
		}
	}
	for _, p := range other {
		if a, b := sourceFromIP(p[0]), sourceFromIP(p[1]); a == b {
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

func TestClientAwaitingUserInputIsEvictedOnlyAfterPromptTimeout(t *testing.T) {
	for refusal, limits := range map[Refusal]Limits{
		TooMany:            {Connections: 1, Address: 9, Handshakes: 1, PerAddress: 1},
		TooManyFromAddress: {Connections: 9, Address: 1, Handshakes: 1, PerAddress: 1},
	} {
		l := newAdmissionFixture(t, limits)
		asked, _ := l.mustAdmit("10.0.0.1")
		asked.slotsGranted = keyExchangeSlot
		l.now = l.now.Add(userPromptTimeout - 1)
		l.assertRefused("10.0.0.1", refusal)
		l.now = l.now.Add(1)
		if _, out := l.mustAdmit("10.0.0.1"); out != asked {
			t.Errorf("%s: a client that stalls keeps its place", refusal)
		}
	}
}

func TestConnectionLimitSparesActiveHandshakesPastKeyExchange(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 3, Address: 9, Handshakes: 1, PerAddress: 1})
	early, _ := l.mustAdmit("10.0.0.1")
	for range 2 {
		c, _ := l.mustAdmit("10.0.0.1")
		c.slotsGranted = keyExchangeSlot
	}
	if _, out := l.mustAdmit("10.0.0.2"); out != early {
		t.Errorf("%+v was evicted", out)
	}
	l.assertRefused("10.0.0.3", TooMany)
}

func TestConnectionLimitIgnoresConnectionsAwaitingProxyHeader(t *testing.T) {
	g := New(func() Limits { return Limits{Connections: 2, Address: 9, Handshakes: 1, PerAddress: 1, Sockets: 20} })
	closeIt := func() { t.Error("a connection was closed") }
	var backlog []*Connection
	for range 30 {
		if c, refusal, _ := g.AdmitBalancer(sourceFromIP("10.0.0.9"), closeIt); refusal == 0 {
			backlog = append(backlog, c)
		}
	}
	if len(backlog) != 20 {
		t.Errorf("%d connections have the 20 sockets", len(backlog))
	}
	for i, c := range backlog {
		g.Leave(c)
		if _, refusal, _ := g.Admit(sourceFromIP(fmt.Sprint("192.0.2.", i)), closeIt); (refusal == 0) != (i < 2) {
			t.Errorf("client %d: %q", i, refusal)
		}
	}
}

func TestEvictedConnectionsCountAgainstSocketLimitUntilClosed(t *testing.T) {
	l := newAdmissionFixture(t, Limits{Connections: 100, Address: 100, Handshakes: 1, PerAddress: 1, Sockets: 100})
	for range 100 {
		l.mustAdmit("10.0.0.1")
	}
	var out *Connection
	for range spareSockets {
		_, out = l.mustAdmit("10.0.0.2")
	}
	l.assertRefused("10.0.0.2", TooMany)
	l.leave(out)
	l.mustAdmit("10.0.0.2")
}
