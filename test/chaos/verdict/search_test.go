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
	"moniker/test/long"
)

const carol = "SHA256:carol"

// nameServer is a minimal server for one name.
type nameServer struct {
	rng   *rand.Rand
	run   *record.Run
	now   time.Duration
	owner string
	token int
	last  int
	on    map[sessionID]time.Duration // sessions that hold the name, and until when
	grace time.Duration               // end of the grace period, if no session is left
	open  map[sessionID]string        // the identity of each open connection
	count int
}

// randomRun returns a correct run on one name: clients with three keys claim it, post, leave and
// fall silent. The recorded times are inexact.
func randomRun(seed uint64, ops int) *record.Run {
	n := &nameServer{
		rng: rand.New(rand.NewPCG(seed, 3)), on: map[sessionID]time.Duration{}, open: map[sessionID]string{},
		run: &record.Run{TTL: at(2), Silence: at(1.5), Grace: at(2)},
	}
	for range 2 {
		from := time.Duration(n.rng.Int64N(int64(at(10))))
		n.run.Faults = append(n.run.Faults, record.Fault{Kind: "kill", Node: []string{"n1"}, From: from, To: from + at(1)})
	}
	for len(n.run.Ops) < ops {
		n.now += time.Duration(n.rng.Int64N(int64(at(0.6))))
		n.expire()
		n.step()
	}
	n.run.Took = n.now + at(2)
	return n.run
}

func (n *nameServer) expire() {
	for s, until := range n.on {
		if until <= n.now {
			delete(n.on, s)
			n.grace = max(n.grace, until+n.run.Grace)
		}
	}
	if len(n.on) == 0 && n.owner != "" && n.grace <= n.now {
		n.owner, n.token = "", 0
	}
}

func (n *nameServer) step() {
	client := 1 + n.rng.IntN(4)
	who := []string{alice, alice, bob, carol}[client-1]
	var mine []sessionID
	for s := range n.open {
		if s.client == client {
			mine = append(mine, s)
		}
	}
	slices.SortFunc(mine, func(a, b sessionID) int { return a.session - b.session })
	if len(mine) == 0 || n.rng.IntN(3) == 0 {
		n.count++
		n.claim(sessionID{client, n.count}, who)
		return
	}
	s := mine[0]
	switch _, on := n.on[s]; n.rng.IntN(6) {
	case 0, 1:
		if on {
			n.record(record.Op{Client: client, Session: s.session, Identity: who, Kind: record.Post, Outcome: record.OK, Text: fmt.Sprint("t", n.count, len(n.run.Ops))})
		}
	case 2:
		n.quit(s, who, on)
	case 3, 4:
		n.drop(s, who, on)
	case 5:
		n.read()
	}
}

func (n *nameServer) claim(s sessionID, who string) {
	op := record.Op{Client: s.client, Session: s.session, Identity: who, Kind: record.Claim, Outcome: record.OK}
	switch {
	case n.rng.IntN(6) == 0:
		op.Outcome = record.Unknown
		n.open[s] = who
		if n.rng.IntN(2) == 0 || n.owner != "" && n.owner != who {
			break
		}
		fallthrough
	case n.owner == "" || n.owner == who:
		if n.owner == "" {
			n.last++
			n.owner, n.token = who, n.last
		}
		n.on[s], n.open[s] = forever, who
	default:
		op.Outcome, op.Owner, op.State = record.Refused, n.owner, n.state()
	}
	n.record(op)
}

func (n *nameServer) state() string {
	switch {
	case n.owner == "":
		return ""
	case len(n.on) == 0:
		return "grace"
	}
	return "held"
}

func (n *nameServer) quit(s sessionID, who string, on bool) {
	op := record.Op{Client: s.client, Session: s.session, Identity: who, Kind: record.Quit, Outcome: record.OK}
	if n.rng.IntN(4) == 0 {
		op.Outcome = record.Unknown
	}
	delete(n.on, s)
	if on && len(n.on) == 0 {
		n.owner, n.token = "", 0
	}
	delete(n.open, s)
	n.record(op)
}

func (n *nameServer) drop(s sessionID, who string, on bool) {
	op := record.Op{Client: s.client, Session: s.session, Identity: who, Kind: record.Drop, Outcome: record.OK, Why: record.Closed, Proof: n.now - at(0.2)}
	until := n.now
	if n.rng.IntN(2) == 0 {
		op.Why = record.Silent
		until += n.run.Silence
	}
	if on {
		n.on[s] = until
	}
	delete(n.open, s)
	n.record(op)
}

func (n *nameServer) read() {
	op := record.Op{Kind: record.Read, Outcome: record.OK, Owner: n.owner, State: n.state()}
	if n.owner != "" {
		op.Token = strconv.Itoa(n.token)
	}
	n.record(op)
}

// record records an operation that begins a little before now and ends a little after.
func (n *nameServer) record(op record.Op) {
	op.ID, op.Name, op.Node = len(n.run.Ops)+1, "nova", "n1"
	op.Call = max(n.now-time.Duration(n.rng.Int64N(int64(at(0.5)))), 0)
	op.Return = n.now + time.Duration(n.rng.Int64N(int64(at(0.5))))
	if op.Outcome == record.Unknown {
		op.Return = 0
	}
	n.run.Ops = append(n.run.Ops, op)
}

// corrupt changes a few random answers or times.
func corrupt(run *record.Run, dice *rand.Rand) {
	for range dice.IntN(4) {
		op := &run.Ops[dice.IntN(len(run.Ops))]
		switch dice.IntN(5) {
		case 0:
			move := time.Duration(dice.Int64N(int64(at(12)))) - at(6)
			op.Call = max(op.Call+move, 0)
			if op.Return > 0 {
				op.Return = max(op.Return+move, op.Call)
			}
		case 1:
			op.Owner = []string{"", alice, bob, carol}[dice.IntN(4)]
		case 2:
			op.Identity = []string{alice, bob, carol}[dice.IntN(3)]
		case 3:
			op.Token = strconv.Itoa(1 + dice.IntN(3))
		case 4:
			if op.Kind == record.Claim && op.Return > 0 {
				op.Outcome = record.OK
			}
		}
	}
}

// byPorcupine lets porcupine judge the whole history.
func byPorcupine(m model, steps []*step) outcome {
	switch porcupine.CheckOperationsTimeout(m.porcupine(), operations(steps), 300*time.Millisecond) {
	case porcupine.Ok:
		return legal
	case porcupine.Illegal:
		return illegal
	}
	return undecided
}

// TestSearchAgreesWithPorcupine checks that the search, which simplifies states, gives the same
// result as porcupine, for correct and for broken runs.
func TestSearchAgreesWithPorcupine(t *testing.T) {
	count := map[string]int{}
	for seed := range uint64(200) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareWithPorcupine(t, seed, 14, seed%4 != 0, count) })
	}
	// An operation that may have happened until 6.01 s makes one at 6.14 s possible, and no
	// earlier operation needs it. It must take effect at its end.
	t.Run("seed 67 of 25", func(t *testing.T) { compareWithPorcupine(t, 67, 25, true, count) })
	t.Log(count)
	for _, r := range []rules{ownerOnly, noEarly, noLate, allRules} {
		for _, o := range []outcome{legal, illegal} {
			if what := fmt.Sprint(r, o); count[what] < 10 {
				t.Errorf("only %d histories were %s", count[what], what)
			}
		}
	}
}

func compareWithPorcupine(t *testing.T, seed uint64, ops int, broken bool, count map[string]int) {
	run := withDefaults(randomRun(seed, ops))
	if broken {
		corrupt(run, rand.New(rand.NewPCG(seed, 4)))
	}
	c := newClock(run)
	list := steps(run, c, holdsByName(run, c))["nova"]
	for _, r := range []rules{ownerOnly, noEarly, noLate, allRules} {
		m := model{rules: r, run: run}
		want := byPorcupine(m, list)
		count[fmt.Sprint(r, want)]++
		if want == undecided {
			continue
		}
		s := search{model: m, until: time.Now().Add(time.Minute), steps: list}
		got := s.run()
		if got.outcome != want {
			t.Errorf("%s: got %d, porcupine says %d", r, got.outcome, want)
		}
		if want == illegal && got.first == nil {
			t.Errorf("%s: the result lacks the step that broke the history", r)
		}
		if !broken && want != legal {
			t.Errorf("%s: a correct run is reported as broken", r)
		}
	}
}

// TestSearchKeepsSessionsThatOutliveALeavingOne checks a session that leaves a name while another
// one, whose connection has ended, still holds it. The name is then in grace, not free. So the
// search must not drop a session from a state in favour of one that will leave on purpose.
func TestSearchKeepsSessionsThatOutliveALeavingOne(t *testing.T) {
	for seed := range uint64(20) {
		run := withDefaults(twoSessionsRun(rand.New(rand.NewPCG(seed, 6))))
		c := newClock(run)
		list := steps(run, c, holdsByName(run, c))["nova"]
		for _, r := range []rules{ownerOnly, noEarly, noLate, allRules} {
			m := model{rules: r, run: run}
			if got := byPorcupine(m, list); got != legal {
				t.Errorf("seed %d, %s: porcupine returns %d for a correct run", seed, r, got)
			}
			s := search{model: m, until: time.Now().Add(time.Minute), steps: list}
			if got := s.run(); got.outcome != legal {
				t.Errorf("seed %d, %s: got %d at %v for a correct run", seed, r, got.outcome, got.first)
			}
		}
	}
}

// twoSessionsRun is a correct run: alice holds nova with two sessions, one loses its connection,
// and the other leaves while the first still holds the name. Bob is refused the name later.
func twoSessionsRun(dice *rand.Rand) *record.Run {
	run := &record.Run{TTL: at(2), Silence: at(1.5), Grace: at(5), Took: at(20)}
	now := at(1)
	then := func(least, most float64, op record.Op) {
		now += at(least) + time.Duration(dice.Int64N(int64(at(most-least))))
		op.ID, op.Name, op.Node, op.Call, op.Return = len(run.Ops)+1, "nova", "n1", now, now+at(0.1)
		op.Proof = now - at(0.2)
		run.Ops = append(run.Ops, op)
	}
	then(0, 0.5, record.Op{Client: 1, Session: 1, Identity: alice, Kind: record.Claim, Outcome: record.OK})
	then(0.2, 1, record.Op{Client: 2, Session: 2, Identity: alice, Kind: record.Claim, Outcome: record.OK})
	then(0.2, 1, record.Op{Client: 1, Session: 1, Identity: alice, Kind: record.Drop, Outcome: record.OK, Why: record.Closed})
	then(0.2, 1, record.Op{Client: 2, Session: 2, Identity: alice, Kind: record.Quit, Outcome: record.OK})
	then(4, 5, record.Op{Client: 3, Session: 3, Identity: bob, Kind: record.Claim, Outcome: record.Refused, Owner: alice, State: "grace"})
	return run
}

// TestStricterRulesAllowFewerHistories checks that a history that satisfies all rules satisfies
// each of them.
func TestStricterRulesAllowFewerHistories(t *testing.T) {
	long.SkipIfShort(t, "it searches 400 histories")
	for seed := range uint64(100) {
		run := withDefaults(randomRun(seed, 25))
		corrupt(run, rand.New(rand.NewPCG(seed, 5)))
		c := newClock(run)
		list := steps(run, c, holdsByName(run, c))["nova"]
		is := map[rules]outcome{}
		for _, r := range []rules{ownerOnly, noEarly, noLate, allRules} {
			s := search{model: model{rules: r, run: run}, until: time.Now().Add(time.Minute), steps: list}
			is[r] = s.run().outcome
		}
		for _, r := range []rules{noEarly, noLate} {
			if is[allRules] == legal && is[r] != legal || is[r] == legal && is[ownerOnly] != legal {
				t.Errorf("seed %d: %v", seed, is)
			}
		}
	}
}

func TestUndecidedHistoryDoesNotCountAsHeld(t *testing.T) {
	run := withDefaults(randomRun(1, 300))
	c := newClock(run)
	list := steps(run, c, holdsByName(run, c))["nova"]
	s := search{model: model{rules: allRules, run: run}, until: time.Now().Add(-time.Minute), steps: list}
	if got := s.run(); got.outcome != undecided || got.first == nil {
		t.Errorf("got %+v", got)
	}
	o := ownership{names: map[string][]*step{"nova": list}, run: run, results: map[rules]map[string]result{
		noLate: {"nova": {outcome: undecided}},
	}}
	if f := o.neverLate(); f.Held || !f.Undecided {
		t.Errorf("got %+v", f)
	}
}

// TestManyUnansweredLoginsAreDecided checks an outage in which clients reconnect again and again
// without an answer. Dozens of logins on one name may each have happened or not. The search must
// still decide the history, and quickly.
func TestManyUnansweredLoginsAreDecided(t *testing.T) {
	long.SkipIfShort(t, "it searches a large history to its end")
	for _, token := range []string{"2", "1"} { // alice's lease is over by then, so she must get a new token
		run := withDefaults(outageRun(token))
		c := newClock(run)
		list := steps(run, c, holdsByName(run, c))["nova"]
		s := search{model: model{rules: allRules, run: run}, until: time.Now().Add(time.Minute), steps: list}
		want := map[string]outcome{"2": legal, "1": illegal}[token]
		if got := s.run(); got.outcome != want {
			t.Errorf("token %s: got %d at %v", token, got.outcome, got.first)
		}
		t.Logf("token %s: %d states visited for %d steps", token, s.visited, len(list))
		if want == legal && s.visited > 10*len(list) {
			t.Errorf("%d states visited for %d steps", s.visited, len(list))
		}
	}
}

// outageRun is a run in which alice holds nova with token 1 and all nodes fail for ten seconds.
// Meanwhile alice and bob try to log in again and again. Then alice holds the name with the given
// token.
func outageRun(token string) *record.Run {
	run := &record.Run{TTL: at(2), Silence: at(1.5), Grace: at(2), Took: at(60)}
	run.Faults = []record.Fault{{Kind: "kill", Node: []string{"n1"}, From: at(3), To: at(13)}}
	op := func(client, session int, kind string, call, ret float64, outcome record.Outcome, more func(*record.Op)) {
		o := record.Op{
			ID: len(run.Ops) + 1, Client: client, Session: session, Identity: []string{"", alice, bob}[client], Kind: kind,
			Name: "nova", Node: "n1", Call: at(call), Return: at(ret), Outcome: outcome,
		}
		if more != nil {
			more(&o)
		}
		run.Ops = append(run.Ops, o)
	}
	look := func(token string) func(*record.Op) {
		return func(o *record.Op) { o.Owner, o.State, o.Token = alice, "held", token }
	}
	op(1, 1, record.Claim, 1, 1.1, record.OK, nil)
	op(0, 0, record.Read, 1.2, 1.3, record.OK, look("1"))
	op(1, 1, record.Drop, 3, 20, record.OK, func(o *record.Op) { o.Why, o.Proof = record.Silent, at(1.2) })
	for i := range 30 {
		from := 3 + float64(i)/3
		client := 1 + i%2
		op(client, 10+i, record.Claim, from, 0, record.Unknown, nil)
		op(client, 10+i, record.Drop, 0, from+0.1, record.OK, func(o *record.Op) { o.Why = record.Ended })
	}
	op(1, 90, record.Claim, 40, 40.1, record.OK, nil)
	for i := range 20 {
		from := 41 + float64(i)/2
		op(1, 90, record.Post, from, from+0.1, record.OK, func(o *record.Op) { o.Text = fmt.Sprint("t", i) })
	}
	op(0, 0, record.Read, 52, 52.1, record.OK, look(token))
	return run
}
