package push

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The bounds of the design.
const (
	delay       = 30 * time.Second // a message is due at this age
	giveUp      = 15 * time.Minute
	minInterval = time.Minute // between two requests from one mailbox
	maxInterval = 8 * time.Minute
	maxLines    = 5

	poll       = time.Second
	settle     = 5 * time.Second // a leader waits this long after it first sees a message
	timeout    = 10 * time.Second
	maxPause   = time.Minute     // after a failure
	slowGap    = 5 * time.Second // between two requests after a 429
	slowPeriod = 5 * time.Minute

	maxBotInterval = 10 * time.Minute // between two pushes for the calls of bots in one room
	quietPeriod    = 15 * time.Minute // ends that backoff

	checkInterval = time.Minute
	recheck       = 5 * time.Second // between the checks of a node that cannot push
	tokenRecheck  = 5 * time.Minute
	refusalPeriod = 15 * time.Minute // a 403 counts for this long
	reportAge     = 5 * time.Second
	spread        = 15 * time.Second // every node knows of a failed push this long after its end
)

// blur is the longest time between a commit and its record in the model.
const blur = 100 * time.Millisecond

// rule names what a run has violated.
type rule string

const (
	notPushed    rule = "not pushed in time" // law 1, if it concerns a call
	notWarned    rule = "not warned in time" // law 2
	falseWarning rule = "false warning"
	tooOften     rule = "too often"
	wrongSender  rule = "wrong sender"
	wrongContent rule = "wrong content"
	needlessVote rule = "election without a cause"
	wrongButton  rule = "wrong button"
	wrongTap     rule = "tap without a valid ticket"
	tappedTwice  rule = "tap posted twice"
	notPosted    rule = "tap not posted in time"
	notListening rule = "no subscription"
	needlessPush rule = "answered call pushed again"
)

type violation struct {
	rule    rule
	details string
}

// tally counts what the oracle has judged, so that a run with too little activity can be rejected.
type tally map[count]int

type count string

const (
	covered    count = "pushed messages"
	suppressed count = "suppressed messages"
	called     count = "personal calls"
	botCalled  count = "calls of bots"
	stoodIn    count = "calls through a stand-in"
	warned     count = "due warnings"
	unwarned   count = "answers without a warning"

	buttons        count = "due buttons"
	noButtons      count = "withheld buttons"
	skipped        count = "answered calls at a takeover"
	pushedAfterTap count = "calls pushed after a tap"
)

// These count the calls in the posts to the topic for taps that a node of the majority has heard.
const (
	postedAtOnce  count = "taps posted at once"
	postedLate    count = "taps posted after an outage"
	postedByStale count = "taps posted by a node that was isolated"
	postedEvicted count = "taps for evicted calls"
	postedOld     count = "taps for calls of 11 hours ago"
	repeated      count = "repeated taps"

	forged        count = "junk and forged tickets"
	overtaken     count = "taps that a change has overtaken"
	expired       count = "expired tickets"
	notCalled     count = "tickets of users who were not called"
	lockedOut     count = "tickets of locked-out users"
	voidAddress   count = "tickets of void addresses"
	outsideRoom   count = "tickets from outside the room"
	ignoredCaller count = "tickets for ignored callers"
	muted         count = "tickets of muted users"
)

// oracle judges the record of a finished run.
type oracle struct {
	*run
	mentions   []*mention
	owners     map[string]*user
	leaders    timeline[leader]
	situations timeline[situation]
	upheavals  []time.Time
	terminals  []*terminal
	replicas   map[string]*timeline[replica]
	topic      *topic
	taps       []*tap
	answers    []answer
	requests   []request            // the pushes
	byNode     map[string][]request // the pushes again
	doubts     map[string][]period  // by node; see doubtsOf
	violations []violation
	tally      tally
}

func newOracle(c *chat) *oracle {
	ns := c.nodes
	ns.stopFronts() // ends the requests in flight
	o := &oracle{
		run: c.run, mentions: c.mentions, owners: c.owners, leaders: ns.leaders, situations: ns.situations, upheavals: ns.upheavals,
		replicas: ns.replicas, topic: &ns.server.topic, taps: ns.taps(),
		requests: ns.server.pushes(), byNode: map[string][]request{}, doubts: map[string][]period{}, tally: tally{},
	}
	for _, n := range ns.cluster.Nodes {
		own := filter(ns.server.received(), func(r request) bool { return r.from.node == n.Name })
		o.byNode[n.Name] = filter(own, func(r request) bool { return !r.isCheck })
		o.doubts[n.Name] = doubtsOf(own)
		for _, r := range own {
			if !r.isCheck || r.outcome != accepts {
				o.trace = append(o.trace, r.String())
			}
		}
	}
	for _, t := range o.taps {
		o.trace = append(o.trace, t.String())
	}
	return o
}

func (o *oracle) violate(broken rule, format string, args ...any) {
	o.violations = append(o.violations, violation{broken, fmt.Sprintf(format, args...)})
}

// judge records the violations and the tally.
func (o *oracle) judge() {
	o.checkTaps()
	for i, r := range o.requests {
		earlier := filter(o.requests[:i], func(e request) bool { return e.from == r.from && e.process == r.process })
		o.checkSender(r)
		o.checkRate(r, earlier)
		o.checkContent(r, earlier)
		o.checkButton(r)
		o.checkUnanswered(r)
	}
	o.checkDeliveries()
	for _, t := range o.terminals {
		o.checkTerminal(t)
	}
	o.checkElections()
	o.checkListeners()
	o.countTakeovers()
}

// checkElections requires an upheaval shortly before each loss of a leader.
func (o *oracle) checkElections() {
	for i, c := range o.leaders[1:] {
		explains := func(t time.Time) bool { return !t.After(c.at) && c.at.Sub(t) <= 2*stepDown }
		if lost := o.leaders[i].value; lost != (leader{}) && !slices.ContainsFunc(o.upheavals, explains) {
			o.violate(needlessVote, "%v no longer leads at %s", lost, stamp(c.at))
		}
	}
}

// checkContent requires a separate mention for each line. The mention must be due and allowed, and the sender must not
// know that it was delivered. Failed requests are judged too, because they have left the cluster.
func (o *oracle) checkContent(r request, earlier []request) {
	due := filter(o.mentions, r.mayInclude)
	fresh := filter(due, func(m *mention) bool {
		return !slices.ContainsFunc(earlier, func(e request) bool {
			stillWaits := m.mailbox() == botCalls && !slices.Contains(e.botRooms, m.place)
			return e.outcome == accepts && e.topic == r.topic && !stillWaits && o.isDue(m, e) && m.isOwedUntil(e.at) && o.covers(e, m)
		})
	})
	for i, line := range r.lines {
		shown := func(m *mention) bool { return r.isLineOf(line, m) }
		switch {
		case !slices.ContainsFunc(due, shown):
			o.violate(wrongContent, "not allowed: %q in %v", line, r)
		case !slices.ContainsFunc(fresh, shown), slices.Contains(r.lines[:i], line):
			o.violate(wrongContent, "repeated: %q in %v", line, r)
		}
	}
	if r.more && len(fresh) <= len(r.lines) {
		o.violate(wrongContent, "no more messages wait: %v", r)
	}
	if len(r.lines) > maxLines || len(r.lines) == 0 && !r.more {
		o.violate(wrongContent, "wrong number of lines: %v", r)
	}
	if strings.Contains(r.title, privateRoom) || strings.Contains(r.title, "text") {
		o.violate(wrongContent, "the title leaks: %q in %v", r.title, r)
	}
}

// isSettled reports whether the leader at time t has had the time to see and wait for the messages before its term.
func (o *oracle) isSettled(t time.Time) bool {
	elected := o.leaders.at(t)
	return elected.value != leader{} && t.Sub(elected.at) > settle+poll
}

// isDue reports whether m is old enough that r must include it. A stand-in that has just begun waits for messages as a
// new leader does.
func (o *oracle) isDue(m *mention, r request) bool {
	since := o.situations.at(r.at).at
	showsSettled := func(e request) bool { return e.at.After(since) && r.at.Sub(e.at) > settle+poll }
	return r.at.Sub(m.posted) > m.delay()+blur && o.isSettled(r.at) &&
		(m.isCall || o.isByLeader(r) || slices.ContainsFunc(o.byNode[r.from.node], showsSettled))
}

func (r request) mayInclude(m *mention) bool {
	age := r.at.Sub(m.posted)
	return r.mailbox() == m.mailbox() && age >= m.delay() && age <= giveUp+poll &&
		m.allowed.near(r.at, blur, func(e entry) bool { return e.topic == r.topic })
}

func (r request) isLineOf(line string, m *mention) bool {
	return m.allowed.near(r.at, blur, func(e entry) bool { return e == entry{r.topic, line} })
}

// shows reports whether r has a line that may stand for m.
func (r request) shows(m *mention) bool {
	return r.mayInclude(m) && slices.ContainsFunc(r.lines, func(line string) bool { return r.isLineOf(line, m) })
}

// covers reports whether r has the line of m, or is full and says that more wait.
func (o *oracle) covers(r request, m *mention) bool {
	return r.more && len(r.lines) == maxLines && r.mayInclude(m) || r.shows(m)
}

func filter[T any](all []T, keep func(T) bool) (kept []T) {
	for _, v := range all {
		if keep(v) {
			kept = append(kept, v)
		}
	}
	return kept
}
