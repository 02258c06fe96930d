package sshfront_test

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
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/room"
	"moniker/sshfront"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

const (
	privateRoom   = "#hr"
	workdayLength = 40 * time.Second
	peacefulStart = 8 * time.Second // only messages arrive
	maxStall      = 1300 * time.Millisecond
	recoveryTime  = 3 * time.Second // for which a disturbance may still return a new text
)

var workdayRooms = []string{room.Lobby, "#dev", privateRoom}

// workday is one run of a random test of screens, in virtual time. People use n1 and n2, which die in turn.
// The other users are on n3. Scripts run one at a time, and each continues only when the product is idle.
type workday struct {
	audienceJudge
	rand    *rand.Rand
	world   *fakecluster.World
	cursor  uint64 // in the world's events
	clock   time.Time
	scripts []*workdayScript
	yield   func(time.Duration) bool // of the script that runs
	running sync.WaitGroup
	watch   func() // judges the idle product; may be nil

	typists  []*typist
	people   []*actor // connect to n1 and n2
	boss     *actor   // runs the rooms
	extras   []*actor // write messages, and take the names of others
	sessions map[*actor]id.Session
	renames  int

	mu    sync.Mutex // guards links, and the servers of nodes
	nodes map[string]*workdayNode
	links map[*actor]workdayLink
}

type workdayNode struct {
	*fakecluster.Node
	server *fronttest.Server // nil while the node is dead
}

// workdayLink is the newest connection of a person.
type workdayLink struct {
	node  string
	conn  *fake.Conn
	since time.Time
}

type workdayScript struct {
	next func() (time.Duration, bool)
	due  time.Time
}

func newWorkday(t *testing.T, seed uint64) *workday {
	w := fakecluster.New(t)
	n3 := &fakecluster.Node{World: w, ID: "SHA256:n3", Inc: 0xc300000000000003}
	w.OK(w.N1.Inc, fsm.MakeToken{ID: "u", Role: member.Voter, TTL: id.Hour})
	w.OK(w.N1.Inc, fsm.AddMember{Token: "u", Node: n3.ID, Name: "n3", Peer: "c:1", SSH: "127.0.0.1:2203"})
	w.OK(0, fsm.Register{Node: n3.ID, Incarnation: n3.Inc, Version: fsm.Newest})
	d := &workday{
		audienceJudge: audienceJudge{t: t, seed: seed, start: time.Now(), marks: map[string]*textMark{}, tenures: map[string][]tenure{}},
		rand:          rand.New(rand.NewPCG(seed, 0)), world: w, clock: time.Now(),
		sessions: map[*actor]id.Session{}, links: map[*actor]workdayLink{},
		nodes: map[string]*workdayNode{"n1": {Node: w.N1}, "n2": {Node: w.N2}, "n3": {Node: n3}},
	}
	t.Cleanup(d.running.Wait)
	for name := range d.nodes {
		d.startNode(name)
	}
	d.boss = d.addActor("boss", "", workdayRooms...)
	d.extras = []*actor{d.addActor("sam", "", "#dev"), d.addActor("tess", "")}
	d.commit(d.extras[1], fsm.Part{Room: room.Lobby}) // so that no user sees her renames
	return d
}

func oneOf[T any](d *workday, all ...T) T { return all[d.rand.IntN(len(all))] }

func (d *workday) chance(percent int) bool { return d.rand.IntN(100) < percent }

func (d *workday) isOver() bool { return time.Since(d.start) > workdayLength }

// pause lets the other scripts run for a random number of milliseconds.
func (d *workday) pause(least, most int) {
	yield := d.yield
	yield(time.Duration(least+d.rand.IntN(most-least+1)) * time.Millisecond)
	d.yield = yield
}

// spawn adds a script.
func (d *workday) spawn(script func()) {
	next, _ := iter.Pull(func(yield func(time.Duration) bool) { // run plays each script to its end
		d.yield = yield
		script()
	})
	d.scripts = append(d.scripts, &workdayScript{next, time.Now()})
}

// repeat adds a script that pauses and acts until the day is over.
func (d *workday) repeat(least, most int, act func()) {
	d.spawn(func() {
		for !d.isOver() {
			d.pause(least, most)
			act()
		}
	})
}

// run plays all scripts to their ends.
func (d *workday) run() {
	for len(d.scripts) > 0 {
		s := slices.MinFunc(d.scripts, func(a, b *workdayScript) int { return a.due.Compare(b.due) })
		time.Sleep(time.Until(s.due))
		d.renewLeases()
		d.observe()
		pause, more := s.next()
		s.due = time.Now().Add(pause)
		if !more {
			d.scripts = slices.DeleteFunc(d.scripts, func(other *workdayScript) bool { return other == s })
		}
		d.observe()
	}
}

// playWriters plays TestWordsReachOnlyTheirAudience, and returns the screen of one typist.
func (d *workday) playWriters() *scrollScreen {
	d.typists = []*typist{
		newTypist(d, d.addActor("alice", plainSSH, workdayRooms...)),
		newTypist(d, d.addActor("bob", monikerChat, workdayRooms...)),
		newTypist(d, d.addActor("carol", oneOf(d, plainSSH, monikerChat), "#dev")),
	}
	irc := newIRCPerson(d, d.addActor("dave", "IRC", workdayRooms...))
	d.people = []*actor{irc.actor}
	for _, p := range d.typists {
		d.people = append(d.people, p.actor)
	}
	d.watch = func() { d.watchWriters(irc) }
	d.commit(d.boss, fsm.SetPrivate{Room: privateRoom, On: true})
	n3 := d.nodes["n3"].server
	outsider := d.addActor("eve", "JSON")
	bot := n3.Bot(outsider.login, "")
	d.repeat(300, 3000, d.sendMessage)
	d.repeat(300, 3500, d.disturb)
	d.repeat(500, 8000, d.slowDown)
	d.run()
	d.judgeOutput(outsider, "JSON", bot.Out.String())
	bot.Out.Clear() // other tests check the schema, which takes long
	for _, reader := range []*actor{outsider, oneOf(d, d.actors...)} {
		conn := bot.Client
		if reader != outsider {
			conn = n3.Dial(reader.name, reader.login)
		}
		for _, command := range []string{"history hr", "history --json dev", "history @" + oneOf(d, d.actors...).name, "search -n 200 m0", "mentions"} {
			user := n3.Session(conn)
			_ = user.Session.Run(command) // a refusal shows nothing
			d.judgeOutput(reader, command, user.Out.String()+user.Err.String())
		}
	}
	d.judgeRun()
	return d.typists[0].screen
}

// observe waits until the product is idle, and judges what it has done.
func (d *workday) observe() {
	synctest.Wait()
	events, next, _ := d.world.Events.Next(d.cursor, 1<<20)
	d.cursor = next
	for _, e := range events {
		d.follow(e)
	}
	if d.watch != nil {
		d.watch()
	}
}

// watchWriters judges what the typists and a person on IRC are shown.
func (d *workday) watchWriters(irc *ircPerson) {
	for _, p := range d.typists {
		d.judgeOutput(p.actor, p.way, p.screen.fresh())
	}
	irc.receive()
	for _, a := range d.people {
		if d.link(a).conn == nil && a.disturbed.Before(time.Now()) {
			a.disturbed = time.Now()
		}
	}
}

// renewLeases advances cluster time and commits the read positions, once a second.
func (d *workday) renewLeases() {
	if time.Since(d.clock) < time.Second {
		return
	}
	synctest.Wait()
	d.clock = d.clock.Add(time.Second)
	d.world.Advance(id.Second)
	for _, name := range slices.Sorted(maps.Keys(d.nodes)) {
		n := d.nodes[name]
		renew := fsm.Renew{Incarnation: n.Inc, Counter: uint64(d.clock.Unix())}
		for _, seat := range d.world.Seats() {
			if seat.Node == n.Node {
				renew.Reads = append(renew.Reads, seat.Positions()...)
			}
		}
		d.world.OK(0, renew)
	}
}

// addActor adds a member of some rooms. A user without a way keeps a session on n3, for commit.
func (d *workday) addActor(login, way string, rooms ...string) *actor {
	a := &actor{login: login, way: way, who: testkey.ID(login), rooms: map[string]bool{room.Lobby: true}, left: map[string]time.Time{}}
	d.actors = append(d.actors, a)
	d.attach(a, login)
	for _, name := range rooms {
		d.commit(a, fsm.Join{Room: name, Skeletons: fake.Name(name[1:]).Skeletons})
	}
	if way != "" {
		d.world.OK(d.nodes["n3"].Inc, fsm.Detach{Session: d.sessions[a]})
	}
	return a
}

func (d *workday) attach(a *actor, name string) {
	n3 := d.nodes["n3"]
	d.world.Locked(func() {
		n3.Last++
		d.sessions[a] = id.Session{Incarnation: n3.Inc, Number: n3.Last}
	})
	d.world.OK(n3.Inc, fsm.Attach{Session: d.sessions[a], Identity: a.who, Nick: fake.Name(name)})
	d.observe()
}

// commit commits a command of a user on n3. The cluster may refuse it.
func (d *workday) commit(a *actor, c interface {
	By(id.Session, id.Token) fsm.Command
}) {
	d.world.Apply(d.nodes["n3"].Inc, c.By(d.sessions[a], d.world.State(a.name).Token))
	d.observe()
}

// newName returns a name that no user has had.
func (d *workday) newName(a *actor) string {
	d.renames++
	return fmt.Sprint(a.login, d.renames)
}

func (d *workday) startNode(name string) {
	n := d.nodes[name]
	server := fronttest.StartServer(d.t, n.Node, func(c *sshfront.Config) {
		c.NodeName = name
		c.Now = func() time.Time { return fake.Born().Add(time.Since(d.start)) }
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	n.server = server
}

// dial connects a person under a name, until the test ends.
func (d *workday) dial(a *actor, name, node string) (*ssh.Client, error) {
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
	d.mu.Lock()
	d.links[a] = workdayLink{node, conn.(*fake.Conn), time.Now()}
	d.mu.Unlock()
	c, channels, requests, err := ssh.NewClientConn(distantConn{conn}, node, testkey.ClientConfig(name, ssh.PublicKeys(testkey.Of(a.login))))
	if err != nil {
		return nil, err
	}
	return ssh.NewClient(c, channels, requests), nil
}

// distantConn delays what it reads, so that a round trip takes time.
type distantConn struct{ net.Conn }

func (c distantConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	time.Sleep(time.Millisecond)
	return n, err
}

// link returns a person's connection, which is zero from the death of its node until the next login.
func (d *workday) link(a *actor) workdayLink {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.links[a]
}

// awaitAnswers pauses until nothing has delayed the answers to a person for a while.
func (d *workday) awaitAnswers(a *actor) {
	for {
		since := time.Now()
		d.pause(400, 900)
		if d.link(a).conn != nil && a.disturbed.Before(since) {
			return
		}
		if time.Since(d.start) > 2*workdayLength {
			d.t.Errorf("seed %d: %s does not connect again:\n%s", d.seed, a.login, a.shows())
			return
		}
	}
}

// affect records a disturbance that lasts some milliseconds.
func (d *workday) affect(people []*actor, ms int, format string, args ...any) {
	d.record(people, format, args...)
	for _, a := range people {
		if end := time.Now().Add(time.Duration(ms) * time.Millisecond); end.After(a.disturbed) {
			a.disturbed = end
		}
	}
}

// sendMessage lets a user on n3 write to a room or a person. That is no reason to return a text.
func (d *workday) sendMessage() {
	from, to := oneOf(d, d.boss, d.extras[0], d.extras[1]), oneOf(d, d.people...)
	post, place := fsm.Post{To: to.name}, from.with(to.who)
	if d.chance(35) {
		place = oneOf(d, workdayRooms...)
		post = fsm.Post{Room: place, Text: oneOf(d, "", to.name+": ")}
	}
	_, words := d.compose(from, "message", 1, audience{places: []string{place}})
	post.Text += words[0]
	d.record([]*actor{to}, "%s writes %s in %s", from.name, words[0], d.readable(place))
	d.commit(from, post)
}

// slowDown delays all commits, or the output to one person.
func (d *workday) slowDown() {
	a, ms := oneOf(d, d.people...), 100+d.rand.IntN(1200)
	switch {
	case time.Since(d.start) < peacefulStart:
	case d.chance(25):
		d.affect(d.people, ms, "commits wait for %d ms", ms)
		d.world.Hold()
		d.pause(ms, ms)
		d.world.Release()
	default:
		d.stall(a, ms)
	}
}

// stall delays the output to a person, whose keys still reach the node.
func (d *workday) stall(a *actor, ms int) {
	conn := d.link(a).conn
	if conn == nil {
		return
	}
	d.affect([]*actor{a}, ms, "the output stalls for %d ms", ms)
	conn.Suspend(true)
	d.spawn(func() {
		d.pause(ms, ms)
		conn.Suspend(false)
	})
}

func (d *workday) disturb() {
	if time.Since(d.start) > peacefulStart {
		oneOf(d, d.kick, d.kick, d.kick, d.passName, d.passName, d.passName, d.killNode, d.killNode, d.togglePrivate)()
	}
}

func (d *workday) kick() {
	a, place := oneOf(d, d.people...), oneOf(d, workdayRooms[1:]...)
	for _, p := range d.typists {
		if shown := p.screen.prompt().place; p.actor == a && slices.Contains(workdayRooms[1:], shown) {
			place = shown
		}
	}
	if a.rooms[place] {
		d.affect([]*actor{a}, 0, "%s is kicked from %s", a.login, place)
		d.commit(d.boss, fsm.RoomKick{Room: place, Who: a.who})
	}
	if d.chance(70) {
		d.commit(d.boss, fsm.Invite{Room: place, Who: a.who})
	}
}

func (d *workday) togglePrivate() {
	closes := !d.opened.IsZero()
	members := slices.DeleteFunc(slices.Clone(d.people), func(a *actor) bool { return !a.rooms[privateRoom] })
	d.affect(members, 0, "%s is private: %t", privateRoom, closes)
	d.opened = time.Now()
	if closes {
		d.opened = time.Time{}
	}
	d.commit(d.boss, fsm.SetPrivate{Room: privateRoom, On: closes})
}

// passName gives an extra the name of the other extra, or the first name of a person who has long had another.
func (d *workday) passName() {
	i := d.rand.IntN(2)
	taker, giver := d.extras[i], d.extras[1-i]
	name := giver.name
	a := oneOf(d, d.people...)
	if a.name != a.login && len(d.tenures[a.login]) == 1 && time.Since(d.tenures[a.name][0].since) > 2*recoveryTime {
		name = a.login
	} else {
		d.rename(giver, d.newName(giver))
	}
	d.world.Apply(d.nodes["n3"].Inc, fsm.FreeName{Key: name}) // as at the end of the grace period
	d.rename(taker, name)
}

// rename changes an extra's name, within a session or by a new login.
func (d *workday) rename(a *actor, name string) {
	n3 := d.nodes["n3"]
	if d.chance(50) {
		d.world.OK(n3.Inc, fsm.Claim{Session: d.sessions[a], Nick: fake.Name(name)})
		d.observe()
		return
	}
	d.world.OK(n3.Inc, fsm.Release{Session: d.sessions[a]})
	d.attach(a, name)
	if !a.rooms["#dev"] {
		d.commit(a, fsm.Part{Room: room.Lobby})
	}
}

// killNode kills one of the people's nodes or both, and starts them again.
func (d *workday) killNode() {
	names := strings.Fields(oneOf(d, "n1", "n2", "n1", "n2", "n1 n2"))
	var servers []*fronttest.Server
	d.mu.Lock()
	for _, name := range names {
		servers = append(servers, d.nodes[name].server)
		d.nodes[name].server = nil
	}
	d.mu.Unlock()
	d.world.Hold() // so that a dead node saves no drafts
	for _, a := range d.people {
		if link := d.link(a); slices.Contains(names, link.node) {
			d.affect([]*actor{a}, 0, "%s dies", link.node)
			a.died = time.Now()
			d.mu.Lock()
			delete(d.links, a)
			d.mu.Unlock()
			link.conn.Close()
			synctest.Wait()
		}
	}
	for _, name := range names {
		n := d.nodes[name]
		d.world.OK(0, fsm.Register{Node: n.ID, Incarnation: n.Inc + 16, Replaces: n.Inc, Version: fsm.Newest})
		n.Node = &fakecluster.Node{World: d.world, ID: n.ID, Inc: n.Inc + 16}
	}
	d.world.Release()
	for _, server := range servers {
		d.running.Go(func() { _ = server.Stop() }) // the server's cleanup checks the error
	}
	d.pause(1500, 3000)
	for _, name := range names {
		d.startNode(name)
	}
}
