package push

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/test/sim"
)

func TestTapsArePostedOnceForTheirUsersAcrossRandomSeeds(t *testing.T) {
	playSeeds(t, simulateTaps, tally{
		buttons: 30, noButtons: 1, skipped: 5, pushedAfterTap: 1,
		postedAtOnce: 5, postedLate: 5, postedByStale: 3, postedEvicted: 1, postedOld: 2, repeated: 20,
		forged: 30, expired: 2, notCalled: 30, lockedOut: 2, voidAddress: 3, outsideRoom: 2, ignoredCaller: 2, muted: 1, overtaken: 3,
	})
}

// simulateTaps calls a team, whose members tap during one fault after another. It begins with a night of 12 hours.
func simulateTaps(r *run, seed uint64) *oracle {
	r.pushText = seed%2 == 1
	nodes := startNodes(r)
	defer nodes.close()
	d := newDrill(r, nodes, newDice(seed, 1))
	rounds := []func(){d.tapThenFailOver, d.tapAtStaleNode, d.tapWithoutMajority, d.tapWhileLeaderDies, d.tapWhileStreamsFail, d.tapDuringOutage}
	later := rounds[2:] // the first rounds need nodes that have had no failed push
	d.plan.rng.Shuffle(len(later), func(i, j int) { later[i], later[j] = later[j], later[i] })
	d.afterFailover = minInterval + patience // lets law 1 judge the newer call
	if seed == briefSeed {
		rounds = rounds[:2]
		d.afterFailover = settled + poll
	}
	d.tapDuringNight()
	for _, round := range rounds {
		d.alarm()
		d.forge()
		round()
		d.faults.end()
		d.restore()
		d.tapOldButtons()
	}
	return d.finish()
}

// drill is a team whose members answer from their phones.
type drill struct {
	*team
	plan          dice
	faults        outages
	afterFailover time.Duration    // the wait in tapThenFailOver
	began         time.Time        // of the round
	changes       []func(*mention) // those that no member has had yet
}

func newDrill(r *run, ns *nodes, plan dice) *drill {
	d := &drill{team: newTeam(r, ns, []string{"#ops", "#dev", privateRoom}, "alice", "bob", "carol", "dave", "erin", "frank")}
	d.plan, d.faults = plan, outages{ns, plan}
	for _, u := range d.users {
		d.admin(fsm.JoinTeam{Nick: sim.Nick(u.nick), Owner: u.identity()})
	}
	outsider, ignorer := d.users[4], d.users[5]
	d.do(outsider, fsm.Part{Room: privateRoom})
	outsider.in[privateRoom] = false
	d.do(ignorer, fsm.SetIgnored{Who: d.caller(0).identity(), On: true})
	ignorer.ignores[d.caller(0)] = true
	ns.wait(settled)
	return d
}

// caller returns one of three users without push. A tap for a direct call is a direct message to them.
func (d *drill) caller(i int) *user { return d.callers[d.nodes.cluster.Nodes[i]] }

// alarm makes calls of each kind, and waits until the phones have them.
func (d *drill) alarm() {
	d.began = time.Now()
	calls := []func(){
		func() { d.callRoom(d.caller(0), "#ops") },
		func() { d.callRoom(d.caller(1), privateRoom) },
		func() { d.callRoom(pick(d.dice, d.users), "#dev") },
		func() { d.callMember(d.caller(2), pick(d.dice, d.users)) },
		d.page,
	}
	for _, i := range d.rng.Perm(len(calls)) {
		calls[i]()
	}
	d.post(d.caller(1), pick(d.dice, d.users), "#dev")
	d.updateTimelines()
	d.awaitPushes()
}

// awaitPushes waits until the phones have the calls of this round, but for at most one interval.
func (d *drill) awaitPushes() {
	waiting := filter(d.recent(), func(m *mention) bool { return m.isCall && m.isAllowedUntil(time.Now()) })
	for end := time.Now().Add(minInterval); len(waiting) > 0 && !time.Now().After(end); {
		d.nodes.wait(poll)
		pushes := filter(d.nodes.server.pushes(), request.isDelivered)
		waiting = slices.DeleteFunc(waiting, func(m *mention) bool {
			line := m.allowed.at(time.Now()).value.line
			return slices.ContainsFunc(pushes, func(r request) bool { return r.mayInclude(m) && slices.Contains(r.lines, line) })
		})
	}
	d.nodes.wait(poll)
}

// recent returns the mentions of this round.
func (d *drill) recent() []*mention {
	return filter(d.mentions, func(m *mention) bool { return !m.posted.Before(d.began) })
}

func (d *drill) callRoom(from *user, name string) {
	call := mention{from: from, place: name, text: fmt.Sprint("@all text", d.next()), posted: time.Now()}
	call.id = d.do(from, fsm.Post{Room: name, Text: call.text, Form: fsm.Here | fsm.Call})
	d.addCall(call, filter(d.users, func(u *user) bool { return u != from })...)
}

// tickets returns the tickets that have reached the phone of a user since some time, at any address.
func (d *drill) tickets(u *user, since time.Time) (tickets []string) {
	for _, r := range d.nodes.server.pushes() {
		if d.owners[r.topic] == u && r.isDelivered() && !r.at.Before(since) && len(r.buttons) > 0 {
			tickets = append(tickets, r.buttons[0].Body)
		}
	}
	return tickets
}

// send posts to the topic for taps, as a phone does.
func (d *drill) send(sender, body string) {
	d.record("%s posts %.80q", sender, body)
	d.nodes.server.topic.publish(body, 0)
}

// tapButtons lets members tap each button of this round, some of them twice.
func (d *drill) tapButtons(members ...*user) {
	for _, u := range members {
		for _, t := range d.tickets(u, d.began) {
			d.send(u.nick, t)
			if d.oneIn(3) {
				d.send(u.nick, t)
			}
		}
	}
}

// tapOldButtons lets each member tap two buttons of any round.
func (d *drill) tapOldButtons() {
	for _, u := range d.users {
		if tickets := d.tickets(u, time.Time{}); len(tickets) > 0 {
			d.send(u.nick, pick(d.dice, tickets))
			d.send(u.nick, pick(d.dice, tickets))
		}
	}
	d.nodes.wait(tapTime + 2*poll)
}

// forge posts junk, altered tickets, and tickets that members make for messages that do not call them. It comes before
// the members tap, so that no valid ticket can explain a wrong message.
func (d *drill) forge() {
	for _, u := range d.users {
		var foreign []string
		for _, m := range d.recent() {
			callsUser := func(other *mention) bool { return other.to == u && d.rightTo(other).topic != "" }
			if !slices.ContainsFunc(d.ofSameMessage(m), callsUser) && !slices.Contains(foreign, idOf(m.id)) {
				foreign = append(foreign, idOf(m.id))
			}
		}
		for _, call := range append(foreign, "1-0", "999999-0") {
			d.send(u.nick, ticket{u.topic, []string{call}}.String())
		}
		for _, t := range d.tickets(u, d.began) {
			d.send("a stranger", pick(d.dice, d.forgeries(t, u)))
		}
	}
	d.nodes.wait(2 * poll)
}

// forgeries returns what a stranger can make of a user's ticket.
func (d *drill) forgeries(text string, owner *user) []string {
	calls, mac, _ := strings.Cut(text, " ")
	other := pick(d.dice, filter(d.users, func(u *user) bool { return u != owner }))
	_, otherMAC, _ := strings.Cut(ticket{other.topic, []string{"1-0"}}.String(), " ")
	for _, t := range d.tickets(other, d.began) {
		if !strings.HasPrefix(t, calls+" ") { // otherwise the forgery would be that user's ticket
			_, otherMAC, _ = strings.Cut(t, " ")
		}
	}
	return []string{
		calls, calls + " ", calls + " " + mac[:31], calls + " " + mac[1:] + mac[:1], calls + " " + otherMAC,
		calls + ",1-0 " + mac, "1" + text, mac + " " + calls,
		ticket{"", callsOf(text)}.String(), // users without push have no topic
		ticket{tapTopic, callsOf(text)}.String(), ticket{owner.nick, callsOf(text)}.String(),
		"\"}\n" + `{"event":"message","message":"` + calls, strings.Repeat("<", 4096),
	}
}

// change takes something from each member but the first, while one of their taps is on its way into the log. The calls of
// one room then leave the memory, and another call waits for its push.
func (d *drill) change() {
	for _, u := range d.users[1:] {
		calls := filter(d.recent(), func(m *mention) bool { return m.to == u && !m.isDirect() && d.rightTo(m).topic != "" })
		if len(d.changes) == 0 {
			d.changes = []func(*mention){
				d.replaceAddress, d.turnPushOff, d.removeKey, d.leave, d.leaveTeam, d.ban, d.mute, d.muteInRoom, d.ignore, d.read,
			}
			d.plan.rng.Shuffle(len(d.changes), func(i, j int) { d.changes[i], d.changes[j] = d.changes[j], d.changes[i] })
		}
		call := pick(d.dice, calls)
		d.nodes.stalledUntil.Store(new(time.Now().Add(stall)))
		d.send(u.nick, ticket{u.topic, []string{idOf(call.id)}}.String())
		d.nodes.wait(stall / 2)
		d.changes[0](call)
		d.changes = d.changes[1:]
		d.updateTimelines()
		d.nodes.wait(stall)
	}
	d.flood(pick(d.dice, d.rooms))
	d.callRoom(d.caller(2), "#ops")
	d.updateTimelines()
	d.nodes.wait(poll)
}

func (d *drill) replaceAddress(m *mention) {
	d.do(m.to, fsm.SetPush{Value: "off"})
	m.to.topic = ""
	d.turnPushOn(m.to)
}

func (d *drill) leaveTeam(m *mention) {
	u := m.to
	d.admin(fsm.LeaveTeam{Who: u.identity()})
	u.listed, u.exposed = false, u.topic
	d.undo = append(d.undo, func() {
		d.admin(fsm.JoinTeam{Nick: sim.Nick(u.nick), Owner: u.identity()})
		d.allow(u)
	})
	d.later(u, func() { d.turnPushOn(u) })
}

func (d *drill) mute(m *mention) {
	d.admin(fsm.Ban{What: ban.Mute, Subject: string(m.to.identity())})
	m.to.muted[""] = true
	d.undo = append(d.undo, func() {
		d.admin(fsm.Unban{What: ban.Mute, Subject: string(m.to.identity())})
		m.to.muted[""] = false
	})
}

func (d *drill) muteInRoom(m *mention) {
	d.do(d.moderator, fsm.RoomBan{Room: m.place, What: ban.Mute, Who: m.to.identity()})
	m.to.muted[m.place] = true
	d.undo = append(d.undo, func() {
		d.do(d.moderator, fsm.RoomUnban{Room: m.place, What: ban.Mute, Who: m.to.identity()})
		m.to.muted[m.place] = false
	})
}

// restore gives the members back what change has taken.
func (d *drill) restore() {
	for len(d.undo) > 0 {
		undo := d.undo[0]
		d.undo = d.undo[1:]
		undo()
		d.updateTimelines()
	}
	d.nodes.wait(poll)
}

// tapThenFailOver lets the leader push a call that taps follow. Its successor must not repeat the pushes that
// were tapped, and must push a newer call.
func (d *drill) tapThenFailOver() {
	d.callRoom(d.caller(0), "#ops") // the call after this one must wait for its push
	d.nodes.wait(poll)
	d.change()
	d.tapButtons(d.users...)
	d.awaitPushes()
	d.callRoom(d.caller(2), "#ops") // waits for its push too, while the next taps follow it
	d.updateTimelines()
	d.tapButtons(d.users...)
	d.nodes.wait(tapTime + 3*poll)
	if d.plan.oneIn(2) { // the taps leave the memory too
		d.flood("#ops")
		d.updateTimelines()
	}
	pick(d.plan, []func(){d.nodes.killLeader, d.nodes.restartLeader, d.nodes.isolateLeader})()
	d.nodes.awaitLeader()
	d.nodes.wait(d.afterFailover)
}

// tapAtStaleNode lets only an isolated node hear the taps. It knows neither the changes nor the last call.
func (d *drill) tapAtStaleNode() {
	stale := pick(d.plan, d.nodes.cluster.Nodes)
	d.nodes.isolate(stale)
	d.change()
	d.awaitPushes()
	d.nodes.setNtfy(pick(d.plan, []behaviour{refuses, hangs, fails}), d.nodes.cluster.Others(stale)...)
	d.tapButtons(d.users...)
	d.nodes.wait(d.plan.between(0, 40*time.Second))
	d.nodes.heal()
	d.nodes.cluster.Await("the node serves again", stale.IsServing)
	d.nodes.wait(tapTime + 3*poll)
}

func (d *drill) tapWithoutMajority() {
	d.change()
	pick(d.plan, []func(){d.nodes.killFollowers, d.nodes.isolateAll})()
	d.tapButtons(d.users...)
	d.nodes.wait(d.plan.between(time.Minute, 3*time.Minute))
	if d.plan.oneIn(2) { // no process that has heard the taps survives
		d.nodes.kill(d.nodes.cluster.Nodes...)
	}
	d.nodes.heal()
	d.nodes.awaitLeader()
	d.nodes.wait(2 * tapTime)
}

func (d *drill) tapWhileLeaderDies() {
	d.change()
	d.tapButtons(d.users...)
	synctest.Sleep(d.plan.between(0, 3*time.Millisecond))
	pick(d.plan, []func(){d.nodes.killLeader, d.nodes.restartLeader, d.nodes.isolateLeader})()
	d.tapButtons(pick(d.dice, d.users))
	d.nodes.awaitLeader()
	d.nodes.wait(2 * tapTime)
}

// tapWhileStreamsFail breaks or silences each subscription, while pushes and checks succeed.
func (d *drill) tapWhileStreamsFail() {
	d.change()
	isSilent := d.plan.oneIn(2)
	for _, n := range d.nodes.cluster.Nodes {
		d.record("the stream of %s fails, silent: %t", n.Name, isSilent)
		if isSilent {
			d.nodes.server.topic.silence(n.Name)
		} else {
			d.nodes.server.topic.reset(n.Name)
		}
	}
	d.tapButtons(d.users...)
	d.nodes.wait(patience + tapTime)
}

// tapDuringOutage lets phones reach ntfy while some or all nodes do not.
func (d *drill) tapDuringOutage() {
	d.change()
	pick(d.plan, []func(){d.faults.cutLeader, d.faults.cutAll, d.faults.cutEachDifferently, d.faults.limit, d.faults.dropURLs})()
	d.tapButtons(d.users...)
	d.nodes.wait(d.plan.between(10*time.Second, 2*time.Minute))
	d.faults.end()
	d.nodes.wait(patience + tapTime)
}

// tapDuringNight lets members tap soon after the calls, shortly before their tickets expire, and afterwards. A bot calls a
// room only here, because the oracle cannot assign the pushes to an exposed address to two mailboxes.
func (d *drill) tapDuringNight() {
	const margin = 5 * time.Minute
	d.alarm()
	d.callAsBot("#dev", 1)
	d.nodes.wait(poll)
	d.tapButtons(d.users[0])
	d.nodes.wait(tapTime)
	d.flood(pick(d.dice, d.rooms))
	d.updateTimelines()
	d.nodes.sleep(ticketLife - margin)
	d.tapButtons(d.users[:4]...)
	d.nodes.wait(2 * tapTime)
	d.nodes.sleep(margin)
	d.tapButtons(d.users...)
	d.nodes.wait(2 * tapTime)
}
