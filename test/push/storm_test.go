package push

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/sim"
)

func TestCallsRingOrWarnAcrossRandomSeeds(t *testing.T) {
	playSeeds(t, simulateStorms, tally{called: 10, botCalled: 10, stoodIn: 2, warned: 2, unwarned: 2})
}

// simulateStorms calls a team while some or all nodes lose their way to ntfy. Failovers overlap those faults.
func simulateStorms(r *run, seed uint64) *oracle {
	nodes := startNodes(r)
	defer nodes.close()
	team := newTeam(r, nodes, []string{"#ops", "#dev", "#db"}, "alice", "bob", "carol")
	defer team.logOut()
	plan := newDice(seed, 1) // separate from the callers' choices, whose number depends on the scheduling
	faults := outages{nodes, plan}
	failovers := []func(){nodes.killLeader, nodes.restartLeader, nodes.isolateLeader, nodes.killFollowers, nodes.isolateAll}
	play := func(inject func(), length time.Duration) {
		team.callAtTerminal()
		inject()
		nodes.wait(plan.between(0, 10*time.Second))
		team.callAtTerminal()                    // no node may have noticed the fault yet
		team.callMember(team.bot, team.users[0]) // who never reads
		team.callFor(length)
		if plan.oneIn(2) {
			pick(plan, failovers)()
			team.callFor(plan.between(20*time.Second, 90*time.Second))
		}
		faults.end()
	}
	const standInTime = minInterval + patience + 10*poll // lets law 1 judge a call that waits for its phone
	nodes.wait(settled)
	if seed == briefSeed {
		faults.cutLeader()
		team.storm()
		team.callAtTerminal()
		team.callFor(patience + poll)
		faults.cutAll()
		team.callAtTerminal()
		team.callFor(minInterval + timeout + warningTime)
		return team.finish()
	}

	// Law 1 requires a stand-in only while it is sound, so the first and the last round follow a time without faults.
	team.alert()
	nodes.wait(patience + poll)
	play(pick(plan, []func(){faults.cutLeader, faults.cutLeaderAndFollower}), standInTime)
	rounds := []func(){faults.cutAll, faults.cutEachDifferently, pick(plan, []func(){faults.limit, faults.dropURLs})}
	for _, i := range plan.rng.Perm(len(rounds)) {
		team.callFor(plan.between(0, time.Minute))
		play(rounds[i], plan.between(90*time.Second, 150*time.Second))
	}
	team.stormFor(aftermath + patience) // a room's interval reaches its maximum
	play(pick(plan, []func(){faults.cutLeader, faults.cutLeaderAndFollower, faults.dropURLs, faults.limit}), standInTime)
	return team.finish()
}

// outages injects the faults between nodes and ntfy.
type outages struct {
	*nodes
	plan dice
}

func (o outages) aFollower() *sim.Node { return pick(o.plan, o.cluster.Others(o.awaitLeader())) }

// aFailure picks a failure that delivers nothing.
func (o outages) aFailure() behaviour {
	return pick(o.plan, filter(failures, func(b behaviour) bool { return b != losesAnswer }))
}

func (o outages) cutLeader() { o.setNtfy(o.aFailure(), o.awaitLeader()) }
func (o outages) cutAll()    { o.setNtfy(o.aFailure(), o.cluster.Nodes...) }

func (o outages) cutLeaderAndFollower() {
	o.cutLeader()
	o.setNtfy(o.aFailure(), o.aFollower())
}

func (o outages) cutEachDifferently() {
	for _, n := range o.cluster.Nodes {
		o.setNtfy(pick(o.plan, append(slices.Clone(failures), limits)), n)
	}
}

func (o outages) limit() {
	o.setNtfy(limits, pick(o.plan, [][]*sim.Node{o.cluster.Nodes, {o.awaitLeader()}})...)
}

// dropURLs restarts one or both followers without a push URL, and then the leader, so that one of them may lead. The
// former leader may then lose its way to ntfy.
func (o outages) dropURLs() {
	former := o.awaitLeader()
	for _, n := range o.cluster.Others(former)[:1+o.plan.rng.IntN(2)] {
		o.restart(n, pick(o.plan, []behaviour{noURL, pushOff}))
	}
	o.restartLeader()
	if o.plan.oneIn(3) {
		o.setNtfy(o.aFailure(), former)
	}
}

// end removes all faults.
func (o outages) end() {
	o.setNtfy(accepts, o.cluster.Nodes...)
	o.heal()
	for _, n := range o.cluster.Nodes {
		if o.withoutURL[n] != "" {
			o.restart(n, "")
		}
	}
}

// team is a closed server with a bot, a caller for each node, and members who are offline and have push.
type team struct {
	*chat
	bot       *user
	callers   map[*sim.Node]*user
	current   map[*sim.Node]*terminal
	terminals []*terminal
}

func newTeam(r *run, ns *nodes, rooms []string, members ...string) *team {
	t := &team{callers: map[*sim.Node]*user{}, current: map[*sim.Node]*terminal{}}
	t.chat = newChat(r, ns, rooms, members...)
	t.do(t.moderator, fsm.SetPush{Value: "off"})
	for i, value := range []string{"on", "text"} { // only "on" shows every room of a push, and only "text" every call
		t.users[i].push = value
		t.do(t.users[i], fsm.SetPush{Value: value, Topic: t.users[i].topic})
	}
	t.bot = t.newUser(botNick)
	t.admin(fsm.MarkBot{Who: t.bot.identity(), Bot: true})
	for i, nick := range []string{"xena", "yuri", "zoe"} {
		t.callers[ns.cluster.Nodes[i]] = t.newUser(nick)
	}
	t.admin(fsm.SetSetting{Name: setting.KeepaliveInterval, Value: int64(15 * time.Second / time.Microsecond)}) // they take CPU time
	t.admin(fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	t.allowlist = true
	return t
}

func (t *team) logOut() {
	for _, terminal := range t.terminals {
		terminal.close()
	}
}

// finish ends the run, and returns its record.
func (t *team) finish() *oracle {
	t.logOut()
	o := newOracle(t.chat)
	o.terminals = t.terminals
	return o
}

// callFor performs random actions while there is a leader.
func (t *team) callFor(d time.Duration) {
	actions := []func(){t.callAtTerminal, t.callAtTerminal, t.callAtTerminal, t.storm, t.storm, t.alert, t.alert, t.page, t.readOne}
	for end := time.Now().Add(d); time.Now().Before(end); {
		t.nodes.wait(t.between(0, 25*time.Second))
		if t.nodes.serving() != nil {
			pick(t.dice, actions)()
		}
	}
}

// stormFor keeps calling one room. Members read meanwhile, and other calls come between.
func (t *team) stormFor(d time.Duration) {
	actions := []func(){t.callAtTerminal, t.alert, t.readOne}
	for end := time.Now().Add(d); time.Now().Before(end); {
		t.callAsBot(t.rooms[0], 1)
		if t.oneIn(3) {
			pick(t.dice, actions)()
		}
		t.nodes.wait(t.between(0, time.Minute))
	}
}

func (t *team) alert() { t.callAsBot(pick(t.dice, t.rooms), 1) }

// storm sends a burst of calls, which is sometimes larger than a room's memory.
func (t *team) storm() {
	t.callAsBot(pick(t.dice, t.rooms), pick(t.dice, []int{3, 8, messagesInMemory + 2}))
}

func (t *team) callAsBot(place string, calls int) {
	t.record("%s calls %s %d times, from text%d", botNick, place, calls, t.serial+1)
	t.visit(t.bot, func(seat *cluster.Seat) {
		for range calls {
			call := mention{from: t.bot, place: place, text: fmt.Sprint("@all text", t.next()), posted: time.Now()}
			call.id = t.propose(seat, fsm.Post{Room: place, Text: call.text, Form: fsm.Here | fsm.Call})
			t.addCall(call, t.users...)
		}
	})
	t.updateTimelines()
}

// page calls one member as the bot.
func (t *team) page() { t.callMember(t.bot, pick(t.dice, t.users)) }

func (t *team) callMember(from, to *user) {
	call := mention{from: from, place: room.Conversation(from.identity(), to.identity()), text: fmt.Sprint("text", t.next()), posted: time.Now()}
	call.id = t.do(from, fsm.Post{To: to.nick, Text: call.text, Form: fsm.Call})
	t.addCall(call, to)
	t.updateTimelines()
}

// readOne lets a member read a recent call. The first member never reads.
func (t *team) readOne() {
	m := pick(t.dice, t.mentions[max(0, len(t.mentions)-6):])
	if m.to != t.users[0] {
		t.read(m)
		t.updateTimelines()
	}
}

// callAtTerminal calls a room or one member from a random node of the majority.
func (t *team) callAtTerminal() {
	t.nodes.awaitLeader()
	serving := filter(t.nodes.cluster.Others(t.nodes.isolated...), func(n *sim.Node) bool { return n.Running() && n.IsServing() })
	terminal := t.terminalAt(pick(t.dice, serving))
	call := mention{from: terminal.caller, text: fmt.Sprint("text", t.next())}
	recipients := t.users
	var line string
	if t.oneIn(3) {
		to := pick(t.dice, t.users)
		recipients = []*user{to}
		call.place = room.Conversation(call.from.identity(), to.identity())
		line = "/call " + to.nick + " " + call.text
	} else {
		call.place, call.text = pick(t.dice, t.rooms), "@all "+call.text
		line = call.text
		terminal.enter("/join " + call.place)
	}
	call.posted = time.Now()
	terminal.enter(line)
	last := fsm.Query(t.nodes.awaitLeader().View, func(s *fsm.State) []history.Message { return s.History().Last(call.place, 1) })
	if len(last) == 0 || last[0].Text != call.text {
		t.Fatalf("%s has not posted %q", terminal.name(), line)
	}
	call.id = last[0].ID
	terminal.calls = append(terminal.calls, t.addCall(call, recipients...))
	t.updateTimelines()
}

// terminalAt returns the terminal of a node's caller. She logs in again after an upheaval, which may hold her lines.
func (t *team) terminalAt(n *sim.Node) *terminal {
	old := t.current[n]
	if old != nil && !slices.ContainsFunc(t.nodes.upheavals, old.opened.Before) {
		return old
	}
	if old != nil {
		old.close()
	}
	t.current[n] = t.nodes.openTerminal(t.callers[n], n)
	t.terminals = append(t.terminals, t.current[n])
	return t.current[n]
}
