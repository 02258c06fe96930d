package typists

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/sshfront"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const (
	privateRoom    = "#hr"
	closedRoom     = "#board" // a private room to which no user is invited
	simDuration    = 40 * time.Second
	warmupDuration = 8 * time.Second // initial period with messages but no faults
	maxStall       = 1300 * time.Millisecond
	recoveryTime   = 3 * time.Second // how long after a disturbance a new text may still be returned to the prompt
)

var simRooms = []string{room.Lobby, "#dev", privateRoom}

// simulation is one run of a randomized end-to-end test, in virtual time. The users under test connect to n1 and n2,
// which are killed repeatedly. The other users are on n3. Scripts run one at a time, and a script continues only when
// the system under test is idle.
type simulation struct {
	audienceChecker
	rand       *rand.Rand
	cluster    *fakecluster.Cluster
	cursor     uint64 // position in the cluster's event feed
	clock      time.Time
	scripts    []*simScript
	yield      func(time.Duration) bool // suspends the running script
	running    sync.WaitGroup
	onIdle     func()                 // runs checks whenever the system is idle; may be nil
	beforeView atomic.Pointer[func()] // see watchedNode
	roundTrip  time.Duration          // added to the round trip of each new connection

	typists         []*typist
	users           []*actor // the users under test, who connect to n1 and n2
	roomOperator    *actor   // the operator of all rooms
	backgroundUsers []*actor // users who post messages and claim other users' nicknames
	sessions        map[*actor]id.Session
	renames         int
	models          uint64 // the number of calls of nextModel

	mu    sync.Mutex // guards links and each node's server field
	nodes map[string]*simNode
	links map[*actor]simConn
	open  map[*actor][]simConn // the connections that each user has not closed, oldest first
}

type simNode struct {
	*fakecluster.Node
	server *fronttest.Server // nil while the node is dead
}

// simConn is a simulated user's most recent connection.
type simConn struct {
	node  string
	conn  *fake.Conn
	since time.Time
}

type simScript struct {
	next func() (time.Duration, bool)
	due  time.Time
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	w := fakecluster.New(t)
	n3 := &fakecluster.Node{Cluster: w, ID: "SHA256:n3", Inc: 0xc300000000000003}
	w.MustApply(w.N1.Inc, fsm.MakeToken{ID: "u", Role: member.Voter, TTL: id.Hour})
	w.MustApply(w.N1.Inc, fsm.AddMember{Token: "u", Node: n3.ID, Name: "n3", Peer: "c:1", SSH: "127.0.0.1:2203"})
	w.MustApply(0, fsm.Register{Node: n3.ID, Incarnation: n3.Inc, Version: fsm.Newest})
	d := &simulation{
		audienceChecker: audienceChecker{t: t, seed: seed, start: time.Now(), marks: map[string]*textMark{}, ownerships: map[string][]nickOwnership{}},
		rand:            rand.New(rand.NewPCG(seed, 0)), cluster: w, clock: time.Now(),
		sessions: map[*actor]id.Session{}, links: map[*actor]simConn{}, open: map[*actor][]simConn{},
		nodes: map[string]*simNode{"n1": {Node: w.N1}, "n2": {Node: w.N2}, "n3": {Node: n3}},
	}
	t.Cleanup(d.running.Wait)
	for name := range d.nodes {
		d.startNode(name)
	}
	d.roomOperator = d.addActor("boss", "", simRooms...)
	d.backgroundUsers = []*actor{d.addActor("sam", "", "#dev"), d.addActor("tess", "")}
	d.commit(d.backgroundUsers[1], fsm.Part{Room: room.Lobby}) // this background user leaves the lobby, so that no user sees her nickname changes
	return d
}

func oneOf[T any](d *simulation, all ...T) T { return all[d.rand.IntN(len(all))] }

func (d *simulation) chance(percent int) bool { return d.rand.IntN(100) < percent }

// isOver reports whether the run may end. A run whose faults have disturbed nearly every text gets twice the time.
func (d *simulation) isOver() bool {
	elapsed := time.Since(d.start)
	return elapsed > 2*simDuration || (elapsed > simDuration && d.undisturbed >= minUndisturbed)
}

// pause lets the other scripts run for a random number of milliseconds.
func (d *simulation) pause(minMS, maxMS int) {
	yield := d.yield
	yield(time.Duration(minMS+d.rand.IntN(maxMS-minMS+1)) * time.Millisecond)
	d.yield = yield
}

// spawn adds a script, which runs as a coroutine.
func (d *simulation) spawn(script func()) {
	next, _ := iter.Pull(func(yield func(time.Duration) bool) { // stop is not needed, because every script runs to completion
		d.yield = yield
		script()
	})
	d.scripts = append(d.scripts, &simScript{next, time.Now()})
}

// repeat adds a script that calls act at random intervals until the simulation ends.
func (d *simulation) repeat(minMS, maxMS int, act func()) {
	d.spawn(func() {
		for !d.isOver() {
			d.pause(minMS, maxMS)
			act()
		}
	})
}

// run runs all scripts to completion.
func (d *simulation) run() {
	for len(d.scripts) > 0 {
		s := slices.MinFunc(d.scripts, func(a, b *simScript) int { return a.due.Compare(b.due) })
		time.Sleep(time.Until(s.due))
		d.renewLeases()
		d.waitIdleAndCheck()
		pause, more := s.next()
		s.due = time.Now().Add(pause)
		if !more {
			d.scripts = slices.DeleteFunc(d.scripts, func(other *simScript) bool { return other == s })
		}
		d.waitIdleAndCheck()
	}
}

// runAudienceScenario runs the scenario of TestMessagesReachOnlyTheirAudience, and returns the screen of one typist.
// All typists repeat act.
func (d *simulation) runAudienceScenario(act func(*typist)) *scrollScreen {
	d.typists = []*typist{
		newTypist(d, d.addActor("alice", plainSSH, simRooms...), act),
		newTypist(d, d.addActor("bob", monikerChat, simRooms...), act),
		newTypist(d, d.addActor("carol", oneOf(d, plainSSH, monikerChat), "#dev"), act),
	}
	irc := newIRCUser(d, d.addActor("dave", "IRC", simRooms...))
	d.users = []*actor{irc.actor}
	for _, p := range d.typists {
		d.users = append(d.users, p.actor)
	}
	d.onIdle = func() { d.checkTypistAndIRCOutput(irc) }
	d.commit(d.roomOperator, fsm.SetPrivate{Room: privateRoom, On: true})
	d.commit(d.roomOperator, fsm.Join{Room: closedRoom, Skeletons: fake.Name(closedRoom[1:]).Skeletons})
	d.commit(d.roomOperator, fsm.SetPrivate{Room: closedRoom, On: true})
	n3 := d.nodes["n3"].server
	outsider := d.addActor("eve", "JSON")
	bot := n3.LogInBot(outsider.login, "")
	d.repeat(300, 3000, d.sendMessage)
	d.repeat(300, 3500, d.injectDisturbance)
	d.repeat(500, 8000, d.injectDelay)
	d.run()
	d.checkOutput(outsider, "JSON", bot.Out.String())
	bot.Out.Clear() // skip the slow schema validation, which other tests cover
	for _, reader := range []*actor{outsider, oneOf(d, d.actors...)} {
		conn := bot.Client
		if reader != outsider {
			conn = n3.Dial(reader.name, reader.login)
		}
		for _, command := range []string{"history hr", "history --json dev", "history @" + oneOf(d, d.actors...).name, "search -n 200 m0", "mentions"} {
			user := n3.NewSession(conn)
			_ = user.Session.Run(command) // the error is ignored, because a refused command cannot leak any text
			d.checkOutput(reader, command, user.Out.String()+user.Err.String())
		}
	}
	d.checkCoverage()
	return d.typists[0].screen
}

// waitIdleAndCheck waits until the system under test is idle, and then checks the new events and output.
func (d *simulation) waitIdleAndCheck() {
	synctest.Wait()
	events, next, _ := d.cluster.Events.Next(d.cursor, 1<<20)
	d.cursor = next
	for _, e := range events {
		d.handleEvent(e)
	}
	if d.onIdle != nil {
		d.onIdle()
	}
}

// checkTypistAndIRCOutput checks the new output shown to the typists and the IRC user.
func (d *simulation) checkTypistAndIRCOutput(irc *ircUser) {
	for _, p := range d.typists {
		d.checkOutput(p.actor, p.clientKind, p.screen.takeNewOutput())
	}
	irc.receive()
	for _, a := range d.users {
		if d.currentConn(a).conn == nil && a.disturbedUntil.Before(time.Now()) {
			a.disturbedUntil = time.Now()
		}
	}
}

// renewLeases advances cluster time and commits the read positions, once a second.
func (d *simulation) renewLeases() {
	if time.Since(d.clock) < time.Second {
		return
	}
	synctest.Wait()
	d.clock = d.clock.Add(time.Second)
	d.cluster.Advance(id.Second)
	for _, name := range slices.Sorted(maps.Keys(d.nodes)) {
		n := d.nodes[name]
		renew := fsm.Renew{Incarnation: n.Inc, Counter: uint64(d.clock.Unix())}
		for _, seat := range d.cluster.Seats() {
			if seat.Node == n.Node {
				renew.Reads = append(renew.Reads, seat.ReadPositions()...)
			}
		}
		d.cluster.MustApply(0, renew)
	}
}

// addActor adds a user who is a member of the given rooms. If clientKind is empty, the user retains a session on n3,
// which the commit method uses.
func (d *simulation) addActor(login, clientKind string, rooms ...string) *actor {
	a := &actor{login: login, clientKind: clientKind, who: testkey.ID(login), rooms: map[string]bool{room.Lobby: true}, left: map[string]time.Time{}}
	d.actors = append(d.actors, a)
	d.attach(a, login)
	for _, name := range rooms {
		d.commit(a, fsm.Join{Room: name, Skeletons: fake.Name(name[1:]).Skeletons})
	}
	if clientKind != "" {
		d.cluster.MustApply(d.nodes["n3"].Inc, fsm.Detach{Session: d.sessions[a]})
	}
	return a
}

func (d *simulation) attach(a *actor, name string) {
	n3 := d.nodes["n3"]
	d.cluster.WithLock(func() {
		n3.LastSession++
		d.sessions[a] = id.Session{Incarnation: n3.Inc, Number: n3.LastSession}
	})
	d.cluster.MustApply(n3.Inc, fsm.Attach{Session: d.sessions[a], Identity: a.who, Nick: fake.Name(name)})
	d.waitIdleAndCheck()
}

// commit commits a command of a user on n3. The cluster may refuse it.
func (d *simulation) commit(a *actor, c interface {
	By(id.Session, id.Token) fsm.Command
}) {
	d.cluster.Apply(d.nodes["n3"].Inc, c.By(d.sessions[a], d.cluster.NickStatus(a.name).Token))
	d.waitIdleAndCheck()
}

// newName returns a nickname that has never been used.
func (d *simulation) newName(a *actor) string {
	d.renames++
	return fmt.Sprint(a.login, d.renames)
}

func (d *simulation) startNode(name string) {
	n := d.nodes[name]
	server := fronttest.StartServer(d.t, n.Node, func(c *sshfront.Config) {
		c.NodeName = name
		c.Cluster = watchedNode{n.Node, &d.beforeView}
		c.Now = func() time.Time { return fake.Born().Add(time.Since(d.start)) }
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	n.server = server
}

// dial connects a user to a node under the given nickname. The connection is closed when the test ends.
func (d *simulation) dial(a *actor, name, node string) (*ssh.Client, error) {
	var server *fronttest.Server
	d.mu.Lock()
	if n := d.nodes[node]; n != nil {
		server = n.server
	}
	d.mu.Unlock()
	if server == nil {
		return nil, errors.New("does not answer")
	}
	conn, err := server.Connect()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(d.t.Context(), func() { conn.Close() })
	own := simConn{node, conn.(*fake.Conn), time.Now()}
	d.mu.Lock()
	d.links[a] = own
	d.open[a] = append(d.open[a], own)
	d.mu.Unlock()
	link := fronttest.Link{Latency: time.Millisecond, Transit: d.roundTrip}
	return testkey.Handshake(closeHook{link.Wrap(conn), func() { d.recordClosed(a, own) }}, testkey.Login(name, a.login))
}

// closeHook is a connection that reports its Close.
type closeHook struct {
	net.Conn
	onClose func()
}

func (c closeHook) Close() error {
	c.onClose()
	return c.Conn.Close()
}

// recordClosed makes a user's open connection the current one again, if the client has only tried another beside it.
func (d *simulation) recordClosed(a *actor, closed simConn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.open[a] = slices.DeleteFunc(d.open[a], func(c simConn) bool { return c == closed })
	if current, has := d.links[a]; (!has || current == closed) && len(d.open[a]) > 0 {
		d.links[a] = d.open[a][0]
	}
}

// currentConn returns a user's connection. It returns the zero value between the death of the user's node and the
// next login.
func (d *simulation) currentConn(a *actor) simConn {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.links[a]
}

// waitForResponses pauses until the user is connected and has been undisturbed long enough for all responses to
// arrive.
func (d *simulation) waitForResponses(a *actor) {
	for {
		since := time.Now()
		d.pause(400, 900)
		if d.currentConn(a).conn != nil && a.disturbedUntil.Before(since) {
			return
		}
		if time.Since(d.start) > 2*simDuration {
			d.t.Errorf("seed %d: %s does not connect again:\n%s", d.seed, a.login, a.screenText())
			return
		}
	}
}

// recordDisturbance records that the users are disturbed for the next ms milliseconds.
func (d *simulation) recordDisturbance(users []*actor, ms int, format string, args ...any) {
	d.appendTrace(users, format, args...)
	for _, a := range users {
		if end := time.Now().Add(time.Duration(ms) * time.Millisecond); end.After(a.disturbedUntil) {
			a.disturbedUntil = end
		}
	}
}

// sendMessage makes a user on n3 post to a room or send a direct message. An incoming message does not count as a
// disturbance.
func (d *simulation) sendMessage() {
	from, to := oneOf(d, d.roomOperator, d.backgroundUsers[0], d.backgroundUsers[1]), oneOf(d, d.users...)
	post, place := fsm.Post{To: to.name}, from.conversationPlace(to.who)
	if d.chance(35) {
		place = oneOf(d, simRooms...)
		post = fsm.Post{Room: place, Text: oneOf(d, "", to.name+": ")}
	}
	_, words := d.newMarkedText(from, "message", 1, audience{places: []string{place}})
	post.Text += words[0]
	d.appendTrace([]*actor{to}, "%s writes %s in %s", from.name, words[0], d.formatPlaces(place))
	d.commit(from, post)
}

// injectDelay delays either all commits or the output to one user.
func (d *simulation) injectDelay() {
	a, ms := oneOf(d, d.users...), 100+d.rand.IntN(1200)
	switch {
	case time.Since(d.start) < warmupDuration:
	case d.chance(25):
		d.recordDisturbance(d.users, ms, "commits wait for %d ms", ms)
		d.cluster.PauseCommits()
		d.pause(ms, ms)
		d.cluster.ResumeCommits()
	default:
		d.stallOutput(a, ms)
	}
}

// stallOutput delays the output to a user. The user's keystrokes still reach the node.
func (d *simulation) stallOutput(a *actor, ms int) {
	conn := d.currentConn(a).conn
	if conn == nil {
		return
	}
	d.recordDisturbance([]*actor{a}, ms, "the output stalls for %d ms", ms)
	conn.Suspend(true)
	d.spawn(func() {
		d.pause(ms, ms)
		conn.Suspend(false)
	})
}

func (d *simulation) injectDisturbance() {
	if time.Since(d.start) > warmupDuration {
		oneOf(d, d.kick, d.kick, d.kick, d.transferNickname, d.transferNickname, d.transferNickname, d.killNode, d.killNode, d.togglePrivate)()
	}
}

func (d *simulation) kick() {
	a, place := oneOf(d, d.users...), oneOf(d, simRooms[1:]...)
	for _, p := range d.typists {
		if shown := p.screen.prompt().place; p.actor == a && slices.Contains(simRooms[1:], shown) {
			place = shown
		}
	}
	if a.rooms[place] {
		d.recordDisturbance([]*actor{a}, 0, "%s is kicked from %s", a.login, place)
		d.commit(d.roomOperator, fsm.RoomKick{Room: place, Who: a.who})
	}
	if d.chance(70) {
		d.commit(d.roomOperator, fsm.Invite{Room: place, Who: a.who})
	}
}

func (d *simulation) togglePrivate() {
	closes := !d.opened.IsZero()
	members := slices.DeleteFunc(slices.Clone(d.users), func(a *actor) bool { return !a.rooms[privateRoom] })
	d.recordDisturbance(members, 0, "%s is private: %t", privateRoom, closes)
	d.opened = time.Now()
	if closes {
		d.opened = time.Time{}
	}
	d.commit(d.roomOperator, fsm.SetPrivate{Room: privateRoom, On: closes})
}

// transferNickname makes a background user claim a previously used nickname. It is either the other background user's
// nickname, or the initial nickname of a user who renamed a while ago.
func (d *simulation) transferNickname() {
	i := d.rand.IntN(2)
	taker, giver := d.backgroundUsers[i], d.backgroundUsers[1-i]
	name := giver.name
	a := oneOf(d, d.users...)
	if a.name != a.login && len(d.ownerships[a.login]) == 1 && time.Since(d.ownerships[a.name][0].since) > 2*recoveryTime {
		name = a.login
	} else {
		d.rename(giver, d.newName(giver))
	}
	d.cluster.Apply(d.nodes["n3"].Inc, fsm.FreeNick{Key: name}) // free the nickname, as if its grace period had expired
	d.rename(taker, name)
}

// rename changes a background user's nickname, either within the session or by logging in again.
func (d *simulation) rename(a *actor, name string) {
	n3 := d.nodes["n3"]
	if d.chance(50) {
		d.cluster.MustApply(n3.Inc, fsm.Claim{Session: d.sessions[a], Nick: fake.Name(name)})
		d.waitIdleAndCheck()
		return
	}
	d.cluster.MustApply(n3.Inc, fsm.Release{Session: d.sessions[a]})
	d.attach(a, name)
	if !a.rooms["#dev"] {
		d.commit(a, fsm.Part{Room: room.Lobby})
	}
}

// killNode kills n1, n2 or both, and then restarts them.
func (d *simulation) killNode() {
	names := strings.Fields(oneOf(d, "n1", "n2", "n1", "n2", "n1 n2"))
	var servers []*fronttest.Server
	d.mu.Lock()
	for _, name := range names {
		servers = append(servers, d.nodes[name].server)
		d.nodes[name].server = nil
	}
	d.mu.Unlock()
	d.cluster.PauseCommits() // pause commits, so that the node being killed cannot save any drafts
	for _, a := range d.users {
		if link := d.currentConn(a); slices.Contains(names, link.node) {
			d.recordDisturbance([]*actor{a}, 0, "%s dies", link.node)
			a.nodeDiedAt = time.Now()
			d.mu.Lock()
			delete(d.links, a)
			d.mu.Unlock()
			link.conn.Close()
			synctest.Wait()
		}
	}
	for _, name := range names {
		n := d.nodes[name]
		d.cluster.MustApply(0, fsm.Register{Node: n.ID, Incarnation: n.Inc + 16, Replaces: n.Inc, Version: fsm.Newest})
		n.Node = &fakecluster.Node{Cluster: d.cluster, ID: n.ID, Inc: n.Inc + 16}
	}
	d.cluster.ResumeCommits()
	for _, server := range servers {
		d.running.Go(func() { _ = server.Stop() }) // the server's cleanup checks the error
	}
	d.pause(1500, 3000)
	for _, name := range names {
		d.startNode(name)
	}
}
