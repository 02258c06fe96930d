package verdict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"moniker/test/chaos/record"
	"moniker/test/support/long"
)

const carol = "SHA256:carol"

// fakeNickServer simulates a minimal server that manages one nickname.
type fakeNickServer struct {
	rng       *rand.Rand
	run       *record.Run
	now       time.Duration
	owner     string
	token     int
	lastToken int
	holders   map[sessionID]time.Duration // the sessions that hold the nickname, with their end times
	graceEnd  time.Duration               // end of the grace period, if no session is left
	open      map[sessionID]string        // the identity of each open connection
	count     int
}

// randomRun returns a correct run on one nickname. Clients with three keys claim it, post, release it and go silent.
// The recorded times are inexact.
func randomRun(seed uint64, ops int) *record.Run {
	n := &fakeNickServer{
		rng: rand.New(rand.NewPCG(seed, 3)), holders: map[sessionID]time.Duration{}, open: map[sessionID]string{},
		run: &record.Run{TTL: secs(2), KeepaliveTimeout: secs(1.5), Grace: secs(2)},
	}
	for range 2 {
		from := time.Duration(n.rng.Int64N(int64(secs(10))))
		n.run.Faults = append(n.run.Faults, record.Fault{Kind: "kill", Node: []string{"n1"}, From: from, To: from + secs(1)})
	}
	for len(n.run.Ops) < ops {
		n.now += time.Duration(n.rng.Int64N(int64(secs(0.6))))
		n.expire()
		n.step()
	}
	n.run.Took = n.now + secs(2)
	return n.run
}

func (n *fakeNickServer) expire() {
	for s, until := range n.holders {
		if until <= n.now {
			delete(n.holders, s)
			n.graceEnd = max(n.graceEnd, until+n.run.Grace)
		}
	}
	if len(n.holders) == 0 && n.owner != "" && n.graceEnd <= n.now {
		n.owner, n.token = "", 0
	}
}

func (n *fakeNickServer) step() {
	client := 1 + n.rng.IntN(4)
	identity := []string{alice, alice, bob, carol}[client-1]
	var mine []sessionID
	for s := range n.open {
		if s.client == client {
			mine = append(mine, s)
		}
	}
	slices.SortFunc(mine, func(a, b sessionID) int { return a.session - b.session })
	if len(mine) == 0 || n.rng.IntN(3) == 0 {
		n.count++
		n.claim(sessionID{client, n.count}, identity)
		return
	}
	s := mine[0]
	switch _, holdsName := n.holders[s]; n.rng.IntN(6) {
	case 0, 1:
		if holdsName {
			n.record(record.Op{Client: client, Session: s.session, Identity: identity, Kind: record.Post, Outcome: record.OK, Text: fmt.Sprint("t", n.count, len(n.run.Ops))})
		}
	case 2:
		n.quit(s, identity, holdsName)
	case 3, 4:
		n.drop(s, identity, holdsName)
	case 5:
		n.read()
	}
}

func (n *fakeNickServer) claim(s sessionID, identity string) {
	op := record.Op{Client: s.client, Session: s.session, Identity: identity, Kind: record.Claim, Outcome: record.OK}
	switch {
	case n.rng.IntN(6) == 0:
		op.Outcome = record.Unknown
		n.open[s] = identity
		if n.rng.IntN(2) == 0 || n.owner != "" && n.owner != identity {
			break
		}
		fallthrough
	case n.owner == "" || n.owner == identity:
		if n.owner == "" {
			n.lastToken++
			n.owner, n.token = identity, n.lastToken
		}
		n.holders[s], n.open[s] = forever, identity
	default:
		op.Outcome, op.Owner, op.State = record.Refused, n.owner, n.state()
	}
	n.record(op)
}

func (n *fakeNickServer) state() string {
	switch {
	case n.owner == "":
		return ""
	case len(n.holders) == 0:
		return "grace"
	}
	return "held"
}

func (n *fakeNickServer) quit(s sessionID, identity string, holdsName bool) {
	op := record.Op{Client: s.client, Session: s.session, Identity: identity, Kind: record.Quit, Outcome: record.OK}
	if n.rng.IntN(4) == 0 {
		op.Outcome = record.Unknown
	}
	delete(n.holders, s)
	if holdsName && len(n.holders) == 0 {
		n.owner, n.token = "", 0
	}
	delete(n.open, s)
	n.record(op)
}

func (n *fakeNickServer) drop(s sessionID, identity string, holdsName bool) {
	op := record.Op{Client: s.client, Session: s.session, Identity: identity, Kind: record.Drop,
		Outcome: record.OK, Reason: record.Closed, LastAcked: n.now - secs(0.2)}
	until := n.now
	if n.rng.IntN(2) == 0 {
		op.Reason = record.Silent
		until += n.run.KeepaliveTimeout
	}
	if holdsName {
		n.holders[s] = until
	}
	delete(n.open, s)
	n.record(op)
}

func (n *fakeNickServer) read() {
	op := record.Op{Kind: record.Read, Outcome: record.OK, Owner: n.owner, State: n.state()}
	if n.owner != "" {
		op.Token = strconv.Itoa(n.token)
	}
	n.record(op)
}

// record records an operation that begins a little before now and ends a little after.
func (n *fakeNickServer) record(op record.Op) {
	op.ID, op.Name, op.Node = len(n.run.Ops)+1, "nova", "n1"
	op.Call = max(n.now-time.Duration(n.rng.Int64N(int64(secs(0.5)))), 0)
	op.Return = n.now + time.Duration(n.rng.Int64N(int64(secs(0.5))))
	if op.Outcome == record.Unknown {
		op.Return = 0
	}
	n.run.Ops = append(n.run.Ops, op)
}

// corruptRun changes a few random answers or times.
func corruptRun(run *record.Run, rng *rand.Rand) {
	for range rng.IntN(4) {
		op := &run.Ops[rng.IntN(len(run.Ops))]
		switch rng.IntN(5) {
		case 0:
			move := time.Duration(rng.Int64N(int64(secs(12)))) - secs(6)
			op.Call = max(op.Call+move, 0)
			if op.Return > 0 {
				op.Return = max(op.Return+move, op.Call)
			}
		case 1:
			op.Owner = []string{"", alice, bob, carol}[rng.IntN(4)]
		case 2:
			op.Identity = []string{alice, bob, carol}[rng.IntN(3)]
		case 3:
			op.Token = strconv.Itoa(1 + rng.IntN(3))
		case 4:
			if op.Kind == record.Claim && op.Return > 0 {
				op.Outcome = record.OK
			}
		}
	}
}

// checkWithPorcupine checks the whole history with the porcupine checker.
func checkWithPorcupine(m nameModel, steps []*step) searchOutcome {
	switch porcupine.CheckOperationsTimeout(m.porcupineModel(), porcupineOperations(steps), 300*time.Millisecond) {
	case porcupine.Ok:
		return legal
	case porcupine.Illegal:
		return illegal
	}
	return undecided
}

// TestLinearizabilitySearchAgreesWithPorcupine checks that the search, which simplifies states, gives the same
// result as porcupine, for correct and for broken runs.
func TestLinearizabilitySearchAgreesWithPorcupine(t *testing.T) {
	count := map[string]int{}
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareWithPorcupine(t, seed, 14, seed%4 != 0, count) })
	}
	// In this history, an operation at 6.14 s depends on an unanswered operation that ends at 6.01 s. The search must
	// try applying the unanswered operation by 6.01 s, before it can see the dependency.
	t.Run("seed 67 of 25", func(t *testing.T) { compareWithPorcupine(t, 67, 25, true, count) })
	t.Log(count)
	for _, r := range []ruleSet{ownerOnly, noEarlyExpiry, noLateExpiry, allRules} {
		for _, o := range []searchOutcome{legal, illegal} {
			if what := fmt.Sprint(r, o); count[what] < 10 {
				t.Errorf("only %d histories were %s", count[what], what)
			}
		}
	}
}

func compareWithPorcupine(t *testing.T, seed uint64, ops int, broken bool, count map[string]int) {
	run := withDefaults(randomRun(seed, ops))
	if broken {
		corruptRun(run, rand.New(rand.NewPCG(seed, 4)))
	}
	c := newClusterClock(run)
	list := stepsByName(run, c, holdIntervalsByNick(run, c))["nova"]
	for _, r := range []ruleSet{ownerOnly, noEarlyExpiry, noLateExpiry, allRules} {
		m := nameModel{rules: r, run: run}
		want := checkWithPorcupine(m, list)
		count[fmt.Sprint(r, want)]++
		if want == undecided {
			continue
		}
		s := linearizationSearch{model: m, deadline: time.Now().Add(time.Minute), steps: list}
		got := s.run()
		if got.outcome != want {
			t.Errorf("%s: got %d, porcupine says %d", r, got.outcome, want)
		}
		if want == illegal && got.failedStep == nil {
			t.Errorf("%s: the result lacks the step that broke the history", r)
		}
		if !broken && want != legal {
			t.Errorf("%s: a correct run is reported as broken", r)
		}
	}
}

// TestLinearizabilitySearchDoesNotPruneDisconnectedSession covers a nickname that two sessions hold. One session
// disconnects, and the other then releases the nickname. The nickname must enter its grace period instead of becoming
// free, so the search must not prune the disconnected session as redundant.
func TestLinearizabilitySearchDoesNotPruneDisconnectedSession(t *testing.T) {
	for seed := range uint64(20) {
		run := withDefaults(twoSessionsRun(rand.New(rand.NewPCG(seed, 6))))
		c := newClusterClock(run)
		list := stepsByName(run, c, holdIntervalsByNick(run, c))["nova"]
		for _, r := range []ruleSet{ownerOnly, noEarlyExpiry, noLateExpiry, allRules} {
			m := nameModel{rules: r, run: run}
			if got := checkWithPorcupine(m, list); got != legal {
				t.Errorf("seed %d, %s: porcupine returns %d for a correct run", seed, r, got)
			}
			s := linearizationSearch{model: m, deadline: time.Now().Add(time.Minute), steps: list}
			if got := s.run(); got.outcome != legal {
				t.Errorf("seed %d, %s: got %d at %v for a correct run", seed, r, got.outcome, got.failedStep)
			}
		}
	}
}

// twoSessionsRun returns a correct run in which alice holds the nickname nova with two sessions. One session loses
// its connection, and the other releases the nickname while the first still holds it. bob is refused the nickname
// later.
func twoSessionsRun(rng *rand.Rand) *record.Run {
	run := &record.Run{TTL: secs(2), KeepaliveTimeout: secs(1.5), Grace: secs(5), Took: secs(20)}
	now := secs(1)
	then := func(minDelay, maxDelay float64, op record.Op) {
		now += secs(minDelay) + time.Duration(rng.Int64N(int64(secs(maxDelay-minDelay))))
		op.ID, op.Name, op.Node, op.Call, op.Return = len(run.Ops)+1, "nova", "n1", now, now+secs(0.1)
		op.LastAcked = now - secs(0.2)
		run.Ops = append(run.Ops, op)
	}
	then(0, 0.5, record.Op{Client: 1, Session: 1, Identity: alice, Kind: record.Claim, Outcome: record.OK})
	then(0.2, 1, record.Op{Client: 2, Session: 2, Identity: alice, Kind: record.Claim, Outcome: record.OK})
	then(0.2, 1, record.Op{Client: 1, Session: 1, Identity: alice, Kind: record.Drop, Outcome: record.OK, Reason: record.Closed})
	then(0.2, 1, record.Op{Client: 2, Session: 2, Identity: alice, Kind: record.Quit, Outcome: record.OK})
	then(4, 5, record.Op{Client: 3, Session: 3, Identity: bob, Kind: record.Claim, Outcome: record.Refused, Owner: alice, State: "grace"})
	return run
}

// TestStricterRulesAllowFewerHistories checks that a history that passes under all rules combined also passes under
// each rule alone.
func TestStricterRulesAllowFewerHistories(t *testing.T) {
	long.SkipIfShort(t, "it searches 400 histories")
	for seed := range uint64(100) {
		run := withDefaults(randomRun(seed, 25))
		corruptRun(run, rand.New(rand.NewPCG(seed, 5)))
		c := newClusterClock(run)
		list := stepsByName(run, c, holdIntervalsByNick(run, c))["nova"]
		is := map[ruleSet]searchOutcome{}
		for _, r := range []ruleSet{ownerOnly, noEarlyExpiry, noLateExpiry, allRules} {
			s := linearizationSearch{model: nameModel{rules: r, run: run}, deadline: time.Now().Add(time.Minute), steps: list}
			is[r] = s.run().outcome
		}
		for _, r := range []ruleSet{noEarlyExpiry, noLateExpiry} {
			if is[allRules] == legal && is[r] != legal || is[r] == legal && is[ownerOnly] != legal {
				t.Errorf("seed %d: %v", seed, is)
			}
		}
	}
}

func TestLinearizabilitySearchReportsTimeoutAsUndecided(t *testing.T) {
	run := withDefaults(randomRun(1, 300))
	c := newClusterClock(run)
	list := stepsByName(run, c, holdIntervalsByNick(run, c))["nova"]
	s := linearizationSearch{model: nameModel{rules: allRules, run: run}, deadline: time.Now().Add(-time.Minute), steps: list}
	if got := s.run(); got.outcome != undecided || got.failedStep == nil {
		t.Errorf("got %+v", got)
	}
	o := ownershipResults{names: map[string][]*step{"nova": list}, run: run, results: map[ruleSet]map[string]searchResult{
		noLateExpiry: {"nova": {outcome: undecided}},
	}}
	if f := o.checkNoLateExpiry(); f.Held || !f.Undecided {
		t.Errorf("got %+v", f)
	}
}

// TestLinearizabilitySearchFinishesDespiteManyUnansweredLogins simulates an outage in which clients reconnect
// repeatedly without an answer. Each of dozens of logins on one nickname may or may not have happened. The search
// must still reach a result quickly.
func TestLinearizabilitySearchFinishesDespiteManyUnansweredLogins(t *testing.T) {
	long.Only(t, "it searches a large history to its end")
	for _, token := range []string{"2", "1"} { // alice's lease expires during the outage, so only a new token is legal
		run := withDefaults(outageRun(token))
		c := newClusterClock(run)
		list := stepsByName(run, c, holdIntervalsByNick(run, c))["nova"]
		s := linearizationSearch{model: nameModel{rules: allRules, run: run}, deadline: time.Now().Add(time.Minute), steps: list}
		want := map[string]searchOutcome{"2": legal, "1": illegal}[token]
		if got := s.run(); got.outcome != want {
			t.Errorf("token %s: got %d at %v", token, got.outcome, got.failedStep)
		}
		t.Logf("token %s: %d states visited for %d steps", token, s.visited, len(list))
		if want == legal && s.visited > 10*len(list) {
			t.Errorf("%d states visited for %d steps", s.visited, len(list))
		}
	}
}

// outageRun returns a run in which alice holds the nickname nova with token 1 and all nodes fail for ten seconds.
// During the outage, alice and bob repeatedly try to log in. Afterwards alice holds the nickname with the given
// token.
func outageRun(token string) *record.Run {
	run := &record.Run{TTL: secs(2), KeepaliveTimeout: secs(1.5), Grace: secs(2), Took: secs(60)}
	run.Faults = []record.Fault{{Kind: "kill", Node: []string{"n1"}, From: secs(3), To: secs(13)}}
	op := func(client, session int, kind string, call, ret float64, outcome record.Outcome, more func(*record.Op)) {
		o := record.Op{
			ID: len(run.Ops) + 1, Client: client, Session: session, Identity: []string{"", alice, bob}[client], Kind: kind,
			Name: "nova", Node: "n1", Call: secs(call), Return: secs(ret), Outcome: outcome,
		}
		if more != nil {
			more(&o)
		}
		run.Ops = append(run.Ops, o)
	}
	heldByAlice := func(token string) func(*record.Op) {
		return func(o *record.Op) { o.Owner, o.State, o.Token = alice, "held", token }
	}
	op(1, 1, record.Claim, 1, 1.1, record.OK, nil)
	op(0, 0, record.Read, 1.2, 1.3, record.OK, heldByAlice("1"))
	op(1, 1, record.Drop, 3, 20, record.OK, func(o *record.Op) { o.Reason, o.LastAcked = record.Silent, secs(1.2) })
	for i := range 30 {
		from := 3 + float64(i)/3
		client := 1 + i%2
		op(client, 10+i, record.Claim, from, 0, record.Unknown, nil)
		op(client, 10+i, record.Drop, 0, from+0.1, record.OK, func(o *record.Op) { o.Reason = record.Ended })
	}
	op(1, 90, record.Claim, 40, 40.1, record.OK, nil)
	for i := range 20 {
		from := 41 + float64(i)/2
		op(1, 90, record.Post, from, from+0.1, record.OK, func(o *record.Op) { o.Text = fmt.Sprint("t", i) })
	}
	op(0, 0, record.Read, 52, 52.1, record.OK, heldByAlice(token))
	return run
}
