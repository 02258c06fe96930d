package moves

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/sim"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

var (
	seedCount = flag.Int("seeds", 0, "how many seeds the randomized test runs; 0: one, and more with MONIKER_LONG=1")
	firstSeed = flag.Uint64("from", 0, "the first of them")
)

// A node usually returns before longTTL is over, and usually does not before shortTTL is.
const (
	longTTL  = 100 * id.Second
	shortTTL = 9 * id.Second
)

// faults describes one round.
type faults struct {
	ttl         id.Duration
	lapsesFirst bool          // the node has lost its lease before, and its clients have stayed
	paused      bool          // the node is also cut off from its clients
	pausedAfter time.Duration // counted from the first requests, which the node has received unless this is zero
	failsAgain  bool          // the next node is cut off from its clients during or after their login
}

// planRounds returns the faults of each round. Seed 0 is brief, because every run of the tests plays it.
func planRounds(seed uint64, rng *rand.Rand) (all []faults) {
	if seed == 0 {
		return []faults{{ttl: longTTL, lapsesFirst: true}, {ttl: longTTL, paused: true, pausedAfter: time.Second, failsAgain: true}}
	}
	for range 6 {
		all = append(all, drawFaults(rng))
	}
	return all
}

func drawFaults(rng *rand.Rand) faults {
	return faults{
		ttl:         []id.Duration{longTTL, longTTL, shortTTL}[rng.IntN(3)],
		lapsesFirst: rng.IntN(3) == 0,
		paused:      rng.IntN(2) == 0,
		pausedAfter: time.Duration(rng.IntN(3)) * 300 * time.Millisecond,
		failsAgain:  rng.IntN(3) == 0,
	}
}

func TestFinalStateFollowsEachClientsOrder(t *testing.T) {
	long.SkipIfShort(t, "it simulates a cluster for several minutes")
	long.CollectGarbageLessOften()
	for i := range cmp.Or(*seedCount, long.Size(0, 1, 20)) {
		seed := *firstSeed + uint64(i)
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				rng := rand.New(rand.NewPCG(seed, 0))
				ns := startNodes(t)
				users := ns.startUsers()
				for round, f := range planRounds(seed, rng) {
					victim := ns.nodeOf(users[round%len(users)].nick)
					ns.playRound(round, victim, f, users, rng)
				}
			})
		})
	}
}

// A claim times out sooner than other requests, although its node still holds it.
func TestNicknameThatWasAskedForDuringOutageDoesNotComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ns := startNodes(t)
		ns.set(setting.LeaseTTL, int64(longTTL))
		u := ns.startTerminal("alice")
		synctest.Sleep(time.Second)
		u.send(request{typed: "/join " + u.room})
		u.sendAndAwait("ready")
		old := ns.nodeOf(u.nick)
		for _, n := range ns.Nodes {
			ns.Isolate(n)
		}
		u.send(request{typed: "/nick wrong"})
		synctest.Sleep(20 * time.Second)
		others := ns.Others(old)
		ns.Net.Heal(others[0].Name, others[1].Name)
		ns.Net.Heal(others[1].Name, others[0].Name)
		ns.awaitMove(u, old)
		hasRightNick := func(st *fsm.State) bool {
			user, _ := st.Users().Get(testkey.ID(u.nick))
			return user.Nick == "right"
		}
		u.confirm("after.", []request{{typed: "/nick right"}}, hasRightNick)
		ns.heal()
		if !ns.holds(hasRightNick) {
			t.Error("the first /nick has taken effect after the second")
		}
	})
}

// playRound lets each user make a change and take it back while the victim is away.
func (ns *nodes) playRound(round int, victim *sim.Node, f faults, users []*user, rng *rand.Rand) {
	ns.t.Logf("round %d: %s, %+v", round, victim.Name, f)
	if f.lapsesFirst {
		ns.lapseLease(victim)
	}
	ns.set(setting.LeaseTTL, int64(f.ttl))
	chosen := make([]reversal, len(users))
	for i, u := range users {
		u.confirm(fmt.Sprintf("before %d.", round), nil, func(*fsm.State) bool { return true })
		all := u.reversals(round)
		chosen[i] = all[rng.IntN(len(all))]
	}

	ns.Isolate(victim)
	if f.paused && f.pausedAfter == 0 {
		ns.cutFromClients(victim)
	}
	for i, u := range users {
		u.send(chosen[i].first)
	}
	synctest.Sleep(f.pausedAfter)
	if f.paused {
		ns.cutFromClients(victim)
	}
	if f.failsAgain {
		ns.failNextNode(victim, users[round%len(users)])
	}
	for i, u := range users {
		u.confirm(fmt.Sprintf("after %d.", round), chosen[i].later, chosen[i].prevails)
	}

	ns.heal()
	for i, u := range users {
		if !ns.holds(chosen[i].prevails) {
			ns.t.Errorf("round %d: the first %s of %s has taken effect after the later requests", round, chosen[i].name, u.nick)
		}
	}
	if ns.t.Failed() {
		ns.t.FailNow()
	}
}

// lapseLease lets a node lose its lease and return, while its clients can reach no other node.
func (ns *nodes) lapseLease(victim *sim.Node) {
	ns.set(setting.LeaseTTL, int64(shortTTL))
	synctest.Sleep(time.Second)
	ns.onlyListed.Store(victim)
	defer ns.onlyListed.Store(nil)
	ns.cutFromClients(ns.Others(victim)...)
	ns.Isolate(victim)
	ns.Await("the lease has expired", func() bool {
		return ns.holds(func(st *fsm.State) bool {
			m, _ := st.Members().Member(victim.ID)
			return !st.Lease().Live(m.Incarnation)
		})
	})
	for _, other := range ns.Others(victim) {
		ns.Net.Heal(victim.Name, other.Name)
		ns.Net.Heal(other.Name, victim.Name)
	}
	ns.Await("the node serves again", victim.IsServing)
	synctest.Sleep(5 * time.Second)
	ns.heal()
}

// failNextNode cuts the node to which a user moves off from its clients, as soon as it has begun the user's session.
func (ns *nodes) failNextNode(victim *sim.Node, u *user) {
	others := ns.Others(victim)
	ns.SetRTT(others[0], others[1], 40*time.Millisecond) // so that the cut can fall between the commits of a login
	ns.cutFromClients(ns.awaitMove(u, victim))
}

// awaitMove waits until a user has a session on a node other than old, and returns that node.
func (ns *nodes) awaitMove(u *user, old *sim.Node) (next *sim.Node) {
	ns.Await(u.nick+" has moved", func() bool {
		next = ns.nodeOf(u.nick)
		return next != nil && next != old
	})
	return next
}

// confirm sends requests and then a message, until the message is posted and the condition holds. It repeats them,
// because a terminal does not repeat a command with an unknown outcome, and holds lines after an outage.
func (u *user) confirm(message string, requests []request, condition func(*fsm.State) bool) {
	u.t.Helper()
	for attempt := range 5 {
		marker := fmt.Sprint(message, attempt)
		for _, r := range requests {
			u.send(r)
		}
		u.send(u.say(marker))
		for end := time.Now().Add(20 * time.Second); !u.hasPosted(marker) && time.Now().Before(end); {
			synctest.Sleep(200 * time.Millisecond)
		}
		if u.hasPosted(marker) && u.holds(condition) {
			return
		}
	}
	u.t.Fatalf("the requests of %s before %q have no effect", u.nick, message)
}
