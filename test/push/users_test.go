package push

import (
	"context"
	"fmt"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/sim"
)

const messagesInMemory = 20 // for each place

// chat issues the users' commands, and updates the model.
type chat struct {
	*run
	model
	nodes     *nodes
	rooms     []string
	moderator *user    // is in every room, and is never mentioned
	users     []*user  // the first one never reads and changes nothing
	undo      []func() // restores what users have lost or turned off, oldest first
	serial    int
}

func newChat(r *run, ns *nodes, rooms []string, nicks ...string) *chat {
	c := &chat{run: r, nodes: ns, rooms: rooms, model: model{owners: map[string]*user{}, showsCalls: r.pushText}}
	c.admin(fsm.SetSetting{Name: setting.RegistrationAuto, Value: 1})
	c.admin(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: messagesInMemory})
	c.admin(fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(time.Minute / time.Microsecond)}) // renewals take CPU time
	c.moderator = c.newUser("mod")
	c.turnPushOn(c.moderator)
	if slices.Contains(rooms, privateRoom) {
		c.do(c.moderator, fsm.SetPrivate{Room: privateRoom, On: true})
	}
	for _, nick := range nicks {
		u := c.newUser(nick)
		c.do(u, fsm.SetOwn{Name: profile.Keywords, Value: u.keyword()})
		c.turnPushOn(u)
		c.users = append(c.users, u)
	}
	return c
}

// newUser adds a member of every room, without push.
func (c *chat) newUser(nick string) *user {
	u := &user{
		nick: nick, in: map[string]bool{}, silenced: map[string]bool{},
		muted: map[string]bool{}, ignores: map[*user]bool{}, readTo: map[string]id.Event{},
	}
	c.allow(u)
	for _, name := range c.rooms {
		if name == privateRoom && c.moderator != nil {
			c.do(c.moderator, fsm.Invite{Room: name, Who: u.identity()})
		}
		c.join(u, name)
	}
	return u
}

func (c *chat) next() int {
	c.serial++
	return c.serial
}

func (c *chat) admin(command fsm.Command) {
	c.record("admin: %T%v", command, command)
	c.must(c.nodes.awaitLeader().Do(command))
}

// visit logs a user in for the duration of f.
func (c *chat) visit(u *user, f func(*cluster.Seat)) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	seat := c.nodes.awaitLeader().Open(u.identity(), "", func() {})
	c.mustSucceed(seat.Claim(ctx, sim.Nick(u.nick)))
	f(seat)
	c.mustSucceed(seat.Leave(ctx, fsm.LinkLost))
}

func (c *chat) mustSucceed(a fsm.Answer, err error) {
	c.Helper()
	if err != nil || a.Code != fsm.OK {
		c.Fatalf("a command failed: code %v, error %v", a.Code, err)
	}
}

type userCommand interface {
	By(id.Session, id.Token) fsm.Command
}

func (c *chat) do(u *user, command userCommand) (event id.Event) {
	c.record("%s: %T%v", u.nick, command, command)
	c.visit(u, func(seat *cluster.Seat) { event = c.propose(seat, command) })
	return event
}

func (c *chat) propose(seat *cluster.Seat, command userCommand) id.Event {
	var answer fsm.Answer
	done := make(chan error, 1)
	seat.Do(command.By, func(a fsm.Answer, err error) {
		answer = a
		done <- err
	})
	err := <-done
	c.mustSucceed(answer, err)
	return answer.Event
}

// greet mentions and calls each user, and waits until the pushes are overdue.
func (c *chat) greet() {
	c.nodes.wait(settled)
	for _, u := range c.users {
		c.post(c.moderator, u, c.rooms[0])
	}
	c.call()
	c.updateTimelines()
	c.nodes.wait(delay + patience + poll)
}

// act performs one random action. Most changes concern a recent mention, because its push may still be waiting.
func (c *chat) act() {
	switch {
	case c.rng.IntN(20) < len(c.undo):
		undo := c.undo[0]
		c.undo = c.undo[1:]
		undo()
	case c.oneIn(30):
		c.call()
	case c.oneIn(20):
		c.callUser(pick(c.dice, c.users), pick(c.dice, c.users))
	case len(c.mentions) == 0 || !c.oneIn(3):
		c.post(pick(c.dice, c.users), pick(c.dice, c.users), pick(c.dice, c.rooms))
	default:
		m := pick(c.dice, c.mentions[max(0, len(c.mentions)-6):])
		if m.to != c.users[0] && c.canAct(m.to, m) && c.canAct(m.from, m) {
			pick(c.dice, []func(*mention){
				c.read, c.read, c.read, c.read, c.read, c.delete, c.delete, c.edit, c.edit, c.burst,
				c.leave, c.ban, c.unlist, c.removeKey, c.ignore, c.silence, c.changePush,
			})(m)
		}
	}
	c.updateTimelines()
}

func (c *chat) updateTimelines() {
	c.nodes.awaitLeader().View(func(s *fsm.State) {
		inMemory := map[string][]history.Message{}
		for _, m := range c.mentions {
			kept, ok := inMemory[m.place]
			if !ok {
				kept = s.History().Last(m.place, 2*messagesInMemory)
				inMemory[m.place] = kept
			}
			m.evicted.set(len(kept) == 0 || kept[0].ID.After(m.id))
			c.update(m)
		}
	})
}

func (c *chat) canAct(u *user, m *mention) bool {
	return c.admits(u) && (m.isDirect() || u.in[m.place])
}

// later schedules an action for a time at which the user may log in.
func (c *chat) later(u *user, f func()) {
	c.undo = append(c.undo, func() {
		if !c.admits(u) {
			c.later(u, f)
			return
		}
		f()
	})
}

func (c *chat) post(from, to *user, place string) {
	m := &mention{from: from, to: to, place: place, text: fmt.Sprint("text", c.next())}
	if from == to || !c.canAct(from, m) {
		from, m.from = c.moderator, c.moderator
	}
	post := fsm.Post{Room: place}
	switch kind := c.rng.IntN(4); {
	case kind == 0 && !to.ignores[from] && c.admits(to):
		post = fsm.Post{To: to.nick}
		m.place = room.Conversation(from.identity(), to.identity())
	case kind == 1 && c.canAct(to, m):
		post.ReplyTo = c.do(to, fsm.Post{Room: place, Text: "a question by " + to.nick})
	default:
		m.byText = true
		m.text += " for " + pick(c.dice, []string{to.nick, "@" + to.nick, to.keyword()})
	}
	post.Text = m.text
	m.posted = time.Now()
	m.id = c.do(from, post)
	c.mentions = append(c.mentions, m)
}

// call calls a room. On an open server, a call that comes too soon counts as @here, which mentions none of the users,
// who are offline. A closed server has no interval.
func (c *chat) call() {
	place, text := pick(c.dice, c.rooms), fmt.Sprint("@all text", c.next())
	posted := time.Now()
	at := c.do(c.moderator, fsm.Post{Room: place, Text: text, Form: fsm.Here | fsm.Call})
	isCall := fsm.Query(c.nodes.awaitLeader().View, func(s *fsm.State) bool { return s.History().Last(place, 1)[0].Call })
	if isCall || c.allowlist {
		c.addCall(mention{id: at, from: c.moderator, place: place, text: text, posted: posted}, c.users...)
		c.updateTimelines()
	}
}

// addCall records a call for each of its recipients, and returns those mentions.
func (c *chat) addCall(call mention, recipients ...*user) (added []*mention) {
	for _, u := range recipients {
		m := call
		m.to, m.isCall = u, true
		c.update(&m)
		added = append(added, &m)
	}
	c.mentions = append(c.mentions, added...)
	return added
}

// callUser sends a direct message that asks for a call. Only a closed server makes it a call, so an open one is usually
// closed for that moment. All users are listed while it is open.
func (c *chat) callUser(from, to *user) {
	if from == to || !c.admits(from) || !c.admits(to) || to.ignores[from] {
		return
	}
	closes := !c.allowlist && !c.oneIn(4)
	if closes {
		c.admin(fsm.SetSetting{Name: setting.Allowlist, Value: 1})
		defer c.admin(fsm.SetSetting{Name: setting.Allowlist})
	}
	m := &mention{
		from: from, to: to, place: room.Conversation(from.identity(), to.identity()), text: fmt.Sprint("text", c.next()),
		isCall: c.allowlist || closes, posted: time.Now(),
	}
	m.id = c.do(from, fsm.Post{To: to.nick, Text: m.text, Form: fsm.Call})
	c.mentions = append(c.mentions, m)
}

// ofSameMessage returns m and, for a call, the mentions of the other users.
func (c *chat) ofSameMessage(m *mention) []*mention {
	return filter(c.mentions, func(other *mention) bool { return other.id == m.id })
}

func (c *chat) read(m *mention) {
	if m.id.After(m.to.readTo[m.place]) {
		c.record("%s reads %v", m.to.nick, m)
		c.visit(m.to, func(seat *cluster.Seat) { seat.Read(m.place, m.id) })
		m.to.readTo[m.place] = m.id
	}
}

func (c *chat) delete(m *mention) {
	if m.withdrawn {
		return
	}
	command := fsm.DeleteMessage{Place: m.place, Of: m.id, Wall: id.Wall(m.posted.UnixMicro()), From: m.from.identity(), Nick: m.from.nick}
	if m.isDirect() {
		command.To, command.ToNick = m.to.identity(), m.to.nick
	}
	c.do(m.from, command)
	for _, m := range c.ofSameMessage(m) {
		m.withdrawn = true
	}
}

func (c *chat) edit(m *mention) {
	if !m.withdrawn && !m.evicted.at(time.Now()).value {
		text := fmt.Sprint("edited", c.next())
		for _, m := range c.ofSameMessage(m) {
			m.text, m.withdrawn = text, m.byText
		}
		c.do(m.from, fsm.Amend{Place: m.place, Of: m.id, Text: m.text})
	}
}

// burst evicts a room's messages from memory, including a mention that the sender has had no time to see.
func (c *chat) burst(m *mention) {
	if m.isDirect() {
		return
	}
	c.post(m.from, m.to, m.place)
	c.flood(m.place)
}

// flood evicts a room's messages from memory.
func (c *chat) flood(name string) {
	c.record("flood in %s", name)
	c.visit(c.moderator, func(seat *cluster.Seat) {
		for range messagesInMemory {
			c.propose(seat, fsm.Post{Room: name, Text: "noise"})
		}
	})
}

func (c *chat) join(u *user, name string) {
	u.readTo[name] = c.do(u, fsm.Join{Room: name, Skeletons: [2]string{name, name}})
	u.in[name] = true
}

func (c *chat) leave(m *mention) {
	u := m.to
	switch {
	case m.isDirect():
		return
	case c.oneIn(2):
		c.do(u, fsm.Part{Room: m.place})
	default:
		c.do(c.moderator, fsm.RoomKick{Room: m.place, Who: u.identity()})
	}
	u.in[m.place], u.silenced[m.place] = false, false
	c.later(u, func() {
		c.do(c.moderator, fsm.Invite{Room: m.place, Who: u.identity()})
		c.join(u, m.place)
	})
}

func (c *chat) ban(m *mention) {
	c.admin(fsm.Ban{What: ban.Out, Subject: string(m.to.identity())})
	m.to.banned = true
	m.to.topic = ""
	c.undo = append(c.undo, func() {
		c.admin(fsm.Unban{What: ban.Out, Subject: string(m.to.identity())})
		m.to.banned = false
	})
	c.later(m.to, func() { c.turnPushOn(m.to) })
}

func (c *chat) allow(u *user) {
	c.admin(fsm.Allow{Identity: u.identity()})
	u.listed = true
}

// unlist removes a user from the allowlist, which exposes their topic. Some users get a new topic before the allowlist
// is enforced. Only the sender's own check stops the pushes to either topic. Some users keep their topic after they
// return.
func (c *chat) unlist(m *mention) {
	u := m.to
	c.admin(fsm.Disallow{Identity: u.identity()})
	u.listed, u.exposed = false, u.topic
	if !c.allowlist && c.oneIn(3) {
		c.turnPushOn(u)
	}
	c.admin(fsm.SetSetting{Name: setting.Allowlist, Value: 1})
	c.allowlist = true
	c.undo = append(c.undo, func() {
		c.allow(u)
		if c.oneIn(2) {
			c.turnPushOn(u)
		}
		if !slices.ContainsFunc(c.users, func(u *user) bool { return !u.listed }) {
			c.admin(fsm.SetSetting{Name: setting.Allowlist})
			c.allowlist = false
		}
	})
}

func (c *chat) removeKey(m *mention) {
	key := id.Fingerprint(fmt.Sprint("SHA256:key", c.next()))
	c.admin(fsm.AssignKey{Who: m.to.identity(), Key: key})
	c.do(m.to, fsm.RemoveKey{Key: key})
	m.to.exposed = m.to.topic
	c.later(m.to, func() { c.turnPushOn(m.to) })
}

func (c *chat) ignore(m *mention) {
	set := func(on bool) {
		c.do(m.to, fsm.SetIgnored{Who: m.from.identity(), On: on})
		m.to.ignores[m.from] = on
	}
	if m.from != c.moderator && !m.to.ignores[m.from] {
		set(true)
		c.later(m.to, func() { set(false) })
	}
}

func (c *chat) silence(m *mention) {
	set := func(level profile.Notify) {
		if m.to.in[m.place] {
			c.do(m.to, fsm.SetNotify{Room: m.place, Level: level})
			m.to.silenced[m.place] = level == profile.NotifyNothing
		}
	}
	set(profile.NotifyNothing)
	c.later(m.to, func() { set(pick(c.dice, []profile.Notify{profile.NotifyAll, profile.NotifyMentions})) })
}

func (c *chat) changePush(m *mention) {
	if !c.oneIn(3) {
		c.turnPushOn(m.to)
		return
	}
	c.turnPushOff(m)
}

func (c *chat) turnPushOff(m *mention) {
	c.do(m.to, fsm.SetPush{Value: "off"})
	m.to.topic = ""
	c.later(m.to, func() { c.turnPushOn(m.to) })
}

func (c *chat) turnPushOn(u *user) {
	topic := fmt.Sprint(u.nick, "-", c.next())
	u.push = pick(c.dice, []string{"on", "text"})
	c.do(u, fsm.SetPush{Value: u.push, Topic: topic})
	if u.topic == "" || u.topic == u.exposed {
		u.topic = topic
	}
	c.owners[u.topic] = u
}
