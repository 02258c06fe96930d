package push

import (
	"fmt"
	"slices"
	"time"
)

// What the manual promises.
const (
	delay          = 30 * time.Second // a message is due at this age
	giveUp         = 15 * time.Minute
	minInterval    = time.Minute // between two pushes from one mailbox
	maxInterval    = 8 * time.Minute
	maxBotInterval = 4 * time.Minute
	loudPushes     = 3 // at least so many pushes of mentions come before one that replaces another
	maxLines       = 5
	comingTime     = time.Hour        // a user who has tapped gets the text of a mention for this long
	timeout        = 10 * time.Second // of a push
	warningTime    = 30 * time.Second // law 2
	watchTime      = 2 * time.Minute  // a terminal watches its call for this long
)

// The bounds that the manual leaves open. They are generous, so that they need not know the product's timers.
const (
	patience  = 2 * time.Minute  // law 1
	settled   = 20 * time.Second // every node knows of a change after this time
	aftermath = 6 * time.Minute  // a failure or a 429 may count against a node for this long
)

// poll is how often the nodes are observed.
const poll = time.Second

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
	silentPush   rule = "push that makes no sound"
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
	unwarned   count = "calls that allow no warning"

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

// phone names a mailbox of a user, at any address.
type phone struct {
	user    *user
	mailbox mailbox
}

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
	requests   []request // the pushes
	byPhone    map[phone][]request
	violations []violation
	tally      tally
}

func newOracle(c *chat) *oracle {
	ns := c.nodes
	ns.stopFronts() // ends the requests in flight
	o := &oracle{
		run: c.run, mentions: c.mentions, owners: c.owners, leaders: ns.leaders, situations: ns.situations, upheavals: ns.upheavals,
		replicas: ns.replicas, topic: &ns.server.topic, taps: ns.taps(),
		requests: ns.server.pushes(), byPhone: map[phone][]request{}, tally: tally{},
	}
	for _, r := range o.requests {
		p := phone{o.owners[r.topic], r.mailbox()}
		o.byPhone[p] = append(o.byPhone[p], r)
	}
	for _, r := range ns.server.received() {
		if !r.isCheck || r.outcome != accepts {
			o.trace = append(o.trace, r.String())
		}
	}
	for _, t := range o.taps {
		o.trace = append(o.trace, t.String())
	}
	return o
}

func (o *oracle) pushesTo(u *user, box mailbox) []request { return o.byPhone[phone{u, box}] }

func (o *oracle) violate(broken rule, format string, args ...any) {
	o.violations = append(o.violations, violation{broken, fmt.Sprintf(format, args...)})
}

// judge records the violations and the tally.
func (o *oracle) judge() {
	o.checkTaps()
	for _, r := range o.requests {
		o.checkSender(r)
		o.checkContent(r)
		o.checkButton(r)
		o.checkUnanswered(r)
	}
	for _, pushes := range o.byPhone {
		for i, r := range pushes {
			o.checkRepeats(r, filter(pushes[:i], func(e request) bool { return e.process == r.process }))
		}
	}
	for _, m := range o.mentions {
		o.checkDelivered(m)
	}
	for _, t := range o.terminals {
		o.checkTerminal(t)
	}
	o.checkElections()
	o.checkListeners()
	o.checkTests()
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

func filter[T any](all []T, keep func(T) bool) (kept []T) {
	for _, v := range all {
		if keep(v) {
			kept = append(kept, v)
		}
	}
	return kept
}
