package features

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const (
	lobbyName        = "#lobby"
	liveName         = "#live" // the room that keeps nothing
	messagesInMemory = 20
)

var rollRooms = []string{lobbyName, "#inc", "#inc-db", "#ops", "#news", liveName}

// rollScenario applies random actions to a cluster, and records in the model those that the cluster accepts.
type rollScenario struct {
	rollModel
	t        *testing.T
	seed     uint64
	random   *rand.Rand
	cluster  *fakecluster.Cluster
	server   *fronttest.Server
	founder  *modelUser // an operator who creates every room and stays in it, so that no member inherits a room
	sessions map[*modelUser]id.Session
	clients  map[*modelUser]*ssh.Client
	story    []string // the accepted commands, for the report of a failure
	request  string   // the last request for a roll
	covered  map[string]int
}

func newRollScenario(t *testing.T, seed uint64, covered map[string]int) *rollScenario {
	s := &rollScenario{
		rollModel: rollModel{rooms: map[string]*modelRoom{lobbyName: newModelRoom(lobbyName)}, allowlist: true, hereMembers: 50},
		t:         t, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), cluster: fakecluster.New(t), covered: covered,
		sessions: map[*modelUser]id.Session{}, clients: map[*modelUser]*ssh.Client{},
	}
	s.server = fronttest.StartServer(t, s.cluster.N1, nil)
	s.advance(time.Second)
	for _, key := range []string{"rita", "olga", "alice", "bob", "carol", "dave", "erin", "frank"} {
		u := &modelUser{key: key, nick: key, operator: key == "rita" || key == "olga", ignores: map[*modelUser]bool{}}
		s.users = append(s.users, u)
		s.admit(u, key != "frank")
		if u.operator {
			s.mustApply(fsm.AddOperator{Identity: u.identity()})
		}
	}
	s.founder = s.users[0]
	s.cluster.Set(setting.Allowlist, 1)
	s.cluster.Set(setting.LimitRoomMessages, messagesInMemory)
	for _, name := range rollRooms[1:] {
		s.openRoom(name)
	}
	s.toggleDefault(s.rooms["#news"])
	for range 12 {
		s.join(pickOne(s, s.users[:6]), s.pickRoom())
	}
	s.togglePrivate(s.rooms["#ops"])
	return s
}

func newModelRoom(name string) *modelRoom {
	return &modelRoom{
		name: name, members: map[*modelUser]bool{}, moderators: map[*modelUser]bool{}, muted: map[*modelUser]bool{},
		banned: map[*modelUser]bool{}, invitedBy: map[*modelUser]*modelUser{}, nextCall: map[bool]time.Time{},
	}
}

func (u *modelUser) identity() id.Identity { return testkey.ID(u.key) }

func (s *rollScenario) failf(format string, arguments ...any) {
	s.t.Helper()
	story := strings.Join(s.story, "\n")
	for _, u := range s.users {
		story = strings.ReplaceAll(story, string(u.identity()), u.key)
	}
	s.t.Fatalf("%s\nseed %d: %s: %s", story, s.seed, s.request, fmt.Sprintf(format, arguments...))
}

// doRandomAction draws an action by weight. Most actions are about a recent call, so that they decide its roll.
func (s *rollScenario) doRandomAction() {
	r := s.pickRoom()
	user := pickOne(s, s.users[1:])
	member := s.pickMember(r)
	actions := []struct {
		weight int
		do     func()
	}{
		{14, func() { s.callFrom(member, r) }},
		{22, func() { s.post(member, r, fsm.Markdown) }},
		{22, func() { s.join(user, r) }},
		{10, func() { s.visitNamedRoom() }},
		{14, func() { s.react() }},
		{5, func() { s.removeReaction() }},
		{10, func() { s.deleteMessage() }},
		{6, func() { s.editMessage() }},
		{3, func() { s.flood(member, r) }},
		{3, func() { s.clear(member, r) }},
		{6, func() { s.part(member, r) }},
		{4, func() { s.rejoin(member, s.rooms[lobbyName]) }},
		{4, func() { s.kick(user, r) }},
		{3, func() { s.leaveAllRooms(user) }},
		{2, func() { s.toggleRoomBan(s.pickMarked(user, func(u *modelUser) bool { return r.banned[u] }), r) }},
		{2, func() { s.toggleMute(s.pickMarked(member, func(u *modelUser) bool { return r.muted[u] }), r) }},
		{10, func() { s.invite(member, user, r) }},
		{3, func() { s.toggleModerator(member, r) }},
		{4, func() { s.togglePrivate(r) }},
		{1, func() { s.toggleDefault(r) }},
		{3, func() { s.setReadOnly(r, s.oneIn(3)) }},
		{2, func() { s.reopenRoom(r) }},
		{4, func() { s.logInAgain(user) }},
		{3, func() { s.read(member, r) }},
		{8, func() { s.sendDM(user) }},
		{10, func() { s.fallAsleep(user) }},
		{8, func() { s.toggleIgnore(member, user) }},
		{5, func() { s.rename(user) }},
		{2, func() { s.toggleBot(s.pickMarked(user, func(u *modelUser) bool { return u.bot })) }},
		{2, func() { s.toggleBan(s.pickMarked(user, func(u *modelUser) bool { return u.banned })) }},
		{3, func() { s.toggleAccess(s.pickMarked(user, func(u *modelUser) bool { return !u.allowed })) }},
		{2, func() { s.erase(user) }},
		{2, func() { s.changeSettings() }},
		{8, func() { s.advance(pickOne(s, []time.Duration{time.Minute, 10 * time.Minute, 30 * time.Minute})) }},
	}
	total := 0
	for _, a := range actions {
		total += a.weight
	}
	n := s.random.IntN(total)
	for _, a := range actions {
		if n < a.weight {
			a.do()
			return
		}
		n -= a.weight
	}
}

// visitNamedRoom lets a member of a called room enter a room that the call names, and perhaps write there or lose it
// again. Separate actions rarely do that for a user who is on the roll.
func (s *rollScenario) visitNamedRoom() {
	call := s.pickCall()
	if call == nil || len(call.names) == 0 {
		return
	}
	u := s.pickMember(call.room)
	r := s.rooms[pickOne(s, call.names)]
	s.rejoin(u, r)
	if s.oneIn(3) {
		s.post(u, r, fsm.Markdown)
	}
	switch s.random.IntN(6) {
	case 0:
		s.part(u, r)
	case 1:
		s.kick(u, r)
	case 2:
		s.toggleRoomBan(u, r)
	}
}

func (s *rollScenario) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func pickOne[T any](s *rollScenario, all []T) T { return all[s.random.IntN(len(all))] }

// pickRecent returns one of the last three deeds that match, or nil.
func (s *rollScenario) pickRecent(match func(*deed) bool) *deed {
	found := s.findDeeds(match)
	if len(found) == 0 {
		return nil
	}
	return pickOne(s, found[max(0, len(found)-3):])
}

func (s *rollScenario) pickCall() *deed {
	return s.pickRecent(func(d *deed) bool { return d.isCall && d.isKeptMessage() })
}

func (s *rollScenario) pickRoom() *modelRoom {
	if call := s.pickCall(); call != nil && !s.oneIn(3) {
		return s.rooms[pickOne(s, slices.Concat(call.names, []string{call.room.name}))]
	}
	return s.rooms[pickOne(s, rollRooms)]
}

func (s *rollScenario) membersOf(r *modelRoom) []*modelUser {
	return slices.DeleteFunc(slices.Clone(s.users), func(u *modelUser) bool { return !r.members[u] })
}

func (s *rollScenario) pickMember(r *modelRoom) *modelUser { return pickOne(s, s.membersOf(r)) }

// pickMarked returns the first user who has a mark such as a ban, or else the fallback. It keeps such marks rare.
func (s *rollScenario) pickMarked(fallback *modelUser, isMarked func(*modelUser) bool) *modelUser {
	if i := slices.IndexFunc(s.users, isMarked); i >= 0 {
		return s.users[i]
	}
	return fallback
}

// drawText returns a text and the rooms that it names.
func (s *rollScenario) drawText() (text string, names []string) {
	text = "@all look"
	for range s.random.IntN(3) {
		name := pickOne(s, rollRooms)
		names = append(names, name)
		text += fmt.Sprintf(pickOne(s, []string{" in %s", " %s, now", " (%s)", " at %s.", " %s!", " %s: quick"}), name)
	}
	return text + pickOne(s, []string{"", "", " inc ops", " #incident", " #inc-db2", " #ops-old"}), names
}

// apply commits a command, and reports whether the cluster has accepted it.
func (s *rollScenario) apply(by string, c fsm.Command) (id.Event, bool) {
	a := s.cluster.Apply(s.cluster.N2.Inc, c)
	if a.Code == fsm.OK {
		s.story = append(s.story, fmt.Sprintf("%v %s: %T%v", a.Event, by, c, c))
	}
	return a.Event, a.Code == fsm.OK
}

func (s *rollScenario) applyAdmin(c fsm.Command) bool {
	_, ok := s.apply("admin", c)
	return ok
}

func (s *rollScenario) mustApply(c fsm.Command) {
	if !s.applyAdmin(c) {
		s.failf("%T%+v was refused", c, c)
	}
}

type userCommand interface {
	By(id.Session, id.Token) fsm.Command
}

// applyAs commits a command on behalf of a user. A job does that for a user who is asleep, and others log in if necessary.
func (s *rollScenario) applyAs(u *modelUser, c userCommand) (id.Event, bool) {
	if u.asleep && s.mayLogIn(u) {
		session := s.attach(u, fsm.ForCommand)
		defer s.mustApply(fsm.Detach{Session: session, How: fsm.Finished})
		return s.apply(u.key+"'s job", c.By(session, s.cluster.NickStatus(u.nick).Token))
	}
	if !s.logIn(u) {
		return id.Event{}, false
	}
	return s.apply(u.key, c.By(s.sessions[u], s.cluster.NickStatus(u.nick).Token))
}

func (s *rollScenario) isAccepted(u *modelUser, c userCommand) bool {
	_, ok := s.applyAs(u, c)
	return ok
}

func (s *rollScenario) record(d deed) *deed {
	d.number = len(s.deeds)
	s.deeds = append(s.deeds, &d)
	return &d
}

func (s *rollScenario) undo(cause string, match func(*deed) bool) {
	for _, d := range s.findDeeds(match) {
		if d.undoneBy == "" {
			d.undoneBy = cause
		}
	}
}

func (s *rollScenario) advance(d time.Duration) {
	s.story = append(s.story, fmt.Sprint(d, " pass"))
	s.cluster.AdvanceAndRenew(id.Duration(d.Microseconds()))
}

// logIn wakes a user, and gives them a session unless they have one. It returns false if they may not log in.
func (s *rollScenario) logIn(u *modelUser) bool {
	switch session, has := s.sessions[u]; {
	case has && u.asleep:
		s.mustApply(fsm.SetIdle{Session: session})
	case has:
	case !s.mayLogIn(u):
		return false
	default:
		s.sessions[u] = s.attach(u, fsm.ForUser)
		s.record(deed{kind: deedLogin, who: u})
	}
	u.known, u.online, u.asleep = true, true, false
	return true
}

// fallAsleep leaves a user's account to a job. The user logs out, or leaves an idle terminal.
func (s *rollScenario) fallAsleep(u *modelUser) {
	if u.asleep || !s.logIn(u) {
		return
	}
	if s.oneIn(2) {
		s.logOut(u)
	} else {
		s.mustApply(fsm.SetIdle{Session: s.sessions[u], Idle: true})
	}
	u.online, u.asleep = false, true
	u.seen = s.cluster.WallTime()
}

// attach opens a session, which puts a user who is in no room into the first rooms.
func (s *rollScenario) attach(u *modelUser, purpose fsm.Purpose) id.Session {
	s.cluster.N2.LastSession++
	session := id.Session{Incarnation: s.cluster.N2.Inc, Number: s.cluster.N2.LastSession}
	s.mustApply(fsm.Attach{Session: session, Identity: u.identity(), Nick: fake.Name(u.nick), For: purpose})
	if s.isInNoRoom(u) {
		for _, name := range rollRooms {
			if r := s.rooms[name]; name == lobbyName || r != nil && r.isDefault && !r.banned[u] {
				s.recordJoin(u, r, deedAutoJoin)
			}
		}
	}
	return session
}

func (s *rollScenario) logOut(u *modelUser) {
	if session, online := s.sessions[u]; online {
		s.mustApply(fsm.Detach{Session: session})
		delete(s.sessions, u)
		u.online = false
		u.seen = s.cluster.WallTime()
	}
	if client := s.clients[u]; client != nil {
		client.Close()
		delete(s.clients, u)
	}
}

func (s *rollScenario) logInAgain(u *modelUser) {
	s.logOut(u)
	s.logIn(u)
}

func (s *rollScenario) isInNoRoom(u *modelUser) bool {
	for _, r := range s.rooms {
		if r.members[u] {
			return false
		}
	}
	return true
}

func (s *rollScenario) recordJoin(u *modelUser, r *modelRoom, kind deedKind) {
	r.members[u] = true
	delete(r.invitedBy, u)
	s.record(deed{kind: kind, who: u, room: r})
}

func (s *rollScenario) recordDeparture(u *modelUser, r *modelRoom, cause string) {
	delete(r.members, u)
	delete(r.moderators, u)
	delete(r.invitedBy, u)
	s.undo(cause, func(d *deed) bool { return d.isJoin() && d.who == u && d.room == r })
}

// recordExpulsion records that a user loses a membership or an invitation. A member of no other room gets the lobby.
func (s *rollScenario) recordExpulsion(u *modelUser, r *modelRoom, cause string) {
	wasMember := r.members[u]
	s.recordDeparture(u, r, cause)
	if wasMember && s.isInNoRoom(u) {
		s.recordJoin(u, s.rooms[lobbyName], deedAutoJoin)
	}
}

func (s *rollScenario) join(u *modelUser, r *modelRoom) {
	if s.isAccepted(u, fsm.Join{Room: r.name, Skeletons: fake.Name(r.name[1:]).Skeletons}) && !r.members[u] {
		s.recordJoin(u, r, deedJoin)
	}
}

func (s *rollScenario) part(u *modelUser, r *modelRoom) {
	if u != s.founder && s.isAccepted(u, fsm.Part{Room: r.name}) {
		s.recordDeparture(u, r, "a part")
	}
}

func (s *rollScenario) rejoin(u *modelUser, r *modelRoom) {
	s.part(u, r)
	s.join(u, r)
}

func (s *rollScenario) kick(u *modelUser, r *modelRoom) {
	if s.isAccepted(s.founder, fsm.RoomKick{Room: r.name, Who: u.identity()}) {
		s.recordExpulsion(u, r, "a kick")
	}
}

// leaveAllRooms makes the cluster put a user into a room, at a kick or at the next login.
func (s *rollScenario) leaveAllRooms(u *modelUser) {
	byKick := s.oneIn(2)
	for _, name := range rollRooms {
		if byKick && name != lobbyName {
			s.kick(u, s.rooms[name])
		} else {
			s.part(u, s.rooms[name])
		}
	}
	s.logOut(u)
}

func (s *rollScenario) invite(by, u *modelUser, r *modelRoom) {
	if r.private && !r.moderators[by] {
		by = s.founder
	}
	if s.isAccepted(by, fsm.Invite{Room: r.name, Who: u.identity()}) {
		r.invitedBy[u] = by
	}
}

func (s *rollScenario) post(u *modelUser, r *modelRoom, form fsm.Form) *deed {
	text, names := s.drawText()
	at, ok := s.applyAs(u, fsm.Post{Room: r.name, Text: text, Form: form, Emote: s.oneIn(8)})
	if !ok {
		return nil
	}
	return s.record(deed{
		kind: deedMessage, who: u, room: r, id: at, time: s.cluster.WallTime(), nick: u.nick, names: names, firstNames: names,
	})
}

// callFrom posts a call. A call that is not allowed is an ordinary message.
func (s *rollScenario) callFrom(u *modelUser, r *modelRoom) {
	if !s.oneIn(4) {
		s.advance(time.Minute)
	}
	message := s.post(u, r, fsm.Call|fsm.Here)
	if message == nil || s.whyNoCall(u, r) != "" || !s.allowlist && message.time.Before(r.nextCall[u.bot]) {
		return
	}
	message.isCall = true
	interval := time.Minute
	if u.bot {
		interval = 10 * time.Minute
	}
	r.nextCall[u.bot] = message.time.Add(interval)
}

// flood pushes all earlier messages of a room out of memory.
func (s *rollScenario) flood(u *modelUser, r *modelRoom) {
	for range messagesInMemory {
		s.post(u, r, fsm.Markdown)
	}
}

func (d *deed) isKeptMessage() bool {
	return d.kind == deedMessage && d.undoneBy == "" && !d.room.keepsNothing
}

// pickMessage returns a recent call or another recent message that is not deleted, or nil.
func (s *rollScenario) pickMessage(wantCall bool) *deed {
	if wantCall {
		return s.pickCall()
	}
	return s.pickRecent((*deed).isKeptMessage)
}

func (s *rollScenario) react() {
	message := s.pickMessage(!s.oneIn(5))
	if message == nil {
		return
	}
	u := s.pickMember(message.room)
	emoji := pickOne(s, []string{"👍", "👀"})
	if s.isAccepted(u, fsm.React{Place: message.room.name, Of: message.id, Text: emoji, On: true}) {
		s.record(deed{kind: deedReaction, who: u, room: message.room, target: message, emoji: emoji})
	}
}

func (s *rollScenario) removeReaction() {
	old := s.pickRecent(func(d *deed) bool { return d.kind == deedReaction && d.undoneBy == "" })
	if old != nil && s.isAccepted(old.who, fsm.React{Place: old.room.name, Of: old.target.id, Text: old.emoji}) {
		s.undo("a removal", func(d *deed) bool { return d.who == old.who && d.target == old.target && d.emoji == old.emoji })
	}
}

func (s *rollScenario) deleteMessage() {
	m := s.pickMessage(s.oneIn(5))
	if s.oneIn(3) { // an older message, which may have left memory
		u := pickOne(s, s.users)
		m = s.pickRecent(func(d *deed) bool { return d.isKeptMessage() && d.who == u })
	}
	if m == nil {
		return
	}
	c := fsm.DeleteMessage{Place: m.room.name, Of: m.id, Wall: id.Wall(m.time.UnixMicro()), From: m.who.identity(), Nick: m.nick}
	if s.isAccepted(pickOne(s, []*modelUser{m.who, s.founder}), c) {
		m.undoneBy = "a deletion"
	}
}

func (s *rollScenario) editMessage() {
	m := s.pickMessage(!s.oneIn(3))
	text, names := s.drawText()
	if m != nil && s.isAccepted(m.who, fsm.Amend{Place: m.room.name, Of: m.id, Text: text}) {
		m.names = names
		s.record(deed{kind: deedEdit, who: m.who, room: m.room, target: m})
	}
}

func (s *rollScenario) clear(u *modelUser, r *modelRoom) {
	if s.applyAdmin(fsm.Clear{Room: r.name, Who: u.identity()}) {
		s.undo("a clear", func(d *deed) bool { return d.kind == deedMessage && d.who == u && d.room == r })
	}
}

func (s *rollScenario) read(u *modelUser, r *modelRoom) {
	messages := s.findDeeds(func(d *deed) bool { return d.kind == deedMessage && d.room == r })
	if len(messages) == 0 || !s.logIn(u) {
		return
	}
	s.cluster.Advance(id.Second)
	position := fsm.Position{Session: s.sessions[u].Number, Place: r.name, At: messages[len(messages)-1].id}
	s.cluster.MustApply(0, fsm.Renew{Incarnation: s.cluster.N2.Inc, Counter: uint64(s.cluster.Log.Now), Reads: []fsm.Position{position}})
	s.record(deed{kind: deedRead, who: u, room: r})
}

func (s *rollScenario) sendDM(u *modelUser) {
	if call := s.pickCall(); call != nil && s.isAccepted(u, fsm.Post{To: call.who.nick, Text: "coming"}) {
		s.record(deed{kind: deedDM, who: u, to: call.who})
	}
}

func (s *rollScenario) toggleIgnore(u, other *modelUser) {
	if s.isAccepted(u, fsm.SetIgnored{Who: other.identity(), On: !u.ignores[other]}) {
		u.ignores[other] = !u.ignores[other]
	}
}

// rename gives a user a free nickname, which may have been another user's.
func (s *rollScenario) rename(u *modelUser) {
	nick := pickOne(s, []string{"alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi", "ivan"})
	taken := slices.ContainsFunc(s.users, func(other *modelUser) bool { return nick == other.nick || nick == other.teamNick })
	if taken || !s.logIn(u) {
		return
	}
	if u.teamNick == u.nick && !s.oneIn(4) {
		if !s.applyAdmin(fsm.JoinTeam{Nick: fake.Name(nick), Owner: u.identity()}) {
			return
		}
		u.teamNick = nick
	} else if !s.applyAdmin(fsm.Claim{Session: s.sessions[u], Nick: fake.Name(nick)}) {
		return
	}
	u.nick = nick
	u.renamed = len(s.deeds)
}

// admit puts a user's key on the allowlist, and optionally adds the user to the team.
func (s *rollScenario) admit(u *modelUser, toTeam bool) {
	if toTeam {
		s.mustApply(fsm.JoinTeam{Nick: fake.Name(u.nick), Owner: u.identity()})
		u.teamNick = u.nick
	}
	s.mustApply(fsm.Allow{Identity: u.identity()})
	u.allowed = true
}

func (s *rollScenario) toggleAccess(u *modelUser) {
	switch {
	case u.banned:
	case !u.allowed:
		s.admit(u, !s.oneIn(3))
		s.logInAgain(u) // A sync that reserves a nickname counts as a login, and the model does not know if it was free.
	case u.teamNick != "" && !u.operator:
		s.logOut(u)
		s.mustApply(fsm.LeaveTeam{Who: u.identity()})
		u.teamNick = ""
		u.allowed = false
	}
}

func (s *rollScenario) toggleBan(u *modelUser) {
	var c fsm.Command = fsm.Ban{What: ban.Out, Subject: string(u.identity())}
	if u.banned {
		c = fsm.Unban{What: ban.Out, Subject: string(u.identity())}
	}
	s.logOut(u)
	if s.applyAdmin(c) {
		u.banned = !u.banned
	}
}

func (s *rollScenario) toggleBot(u *modelUser) {
	if s.applyAdmin(fsm.MarkBot{Who: u.identity(), Bot: !u.bot}) {
		u.bot = !u.bot
	}
}

// erase erases a user. The team then gets a new user with the same key and nickname.
func (s *rollScenario) erase(u *modelUser) {
	s.logOut(u)
	if !s.applyAdmin(fsm.ForgetUser{Who: u.identity()}) {
		return
	}
	s.undo("an erasure", func(d *deed) bool { return d.who == u || d.to == u })
	for _, r := range s.rooms {
		s.recordDeparture(u, r, "an erasure")
		for invited, by := range r.invitedBy {
			if by == u {
				delete(r.invitedBy, invited)
			}
		}
	}
	for _, other := range s.users {
		delete(other.ignores, u)
	}
	*u = modelUser{key: u.key, nick: u.nick, banned: u.banned, ignores: map[*modelUser]bool{}}
	s.admit(u, true)
}

// toggleRoomSanction imposes or lifts a ban or a mute. sanctioned holds the users to whom it applies.
func (s *rollScenario) toggleRoomSanction(u *modelUser, r *modelRoom, kind ban.Kind, sanctioned map[*modelUser]bool) {
	var c userCommand = fsm.RoomBan{Room: r.name, What: kind, Who: u.identity()}
	if sanctioned[u] {
		c = fsm.RoomUnban{Room: r.name, What: kind, Who: u.identity()}
	}
	if s.isAccepted(s.founder, c) {
		sanctioned[u] = !sanctioned[u]
	}
}

func (s *rollScenario) toggleMute(u *modelUser, r *modelRoom) {
	s.toggleRoomSanction(u, r, ban.Mute, r.muted)
}

func (s *rollScenario) toggleRoomBan(u *modelUser, r *modelRoom) {
	s.toggleRoomSanction(u, r, ban.Out, r.banned)
	if r.banned[u] {
		s.recordExpulsion(u, r, "a room ban")
	}
}

func (s *rollScenario) toggleModerator(u *modelUser, r *modelRoom) {
	if u != s.founder && s.isAccepted(s.founder, fsm.RoomOperator{Room: r.name, Who: u.identity(), On: !r.moderators[u]}) {
		r.moderators[u] = !r.moderators[u]
	}
}

func (s *rollScenario) togglePrivate(r *modelRoom) {
	if s.isAccepted(s.founder, fsm.SetPrivate{Room: r.name, On: !r.private}) {
		r.private = !r.private
	}
}

func (s *rollScenario) toggleDefault(r *modelRoom) {
	if s.applyAdmin(fsm.SetDefaultRoom{Room: r.name, Skeletons: fake.Name(r.name[1:]).Skeletons, On: !r.isDefault}) {
		r.isDefault = !r.isDefault
	}
}

func (s *rollScenario) setReadOnly(r *modelRoom, on bool) {
	if s.isAccepted(s.founder, fsm.SetReadOnly{Room: r.name, On: on}) {
		r.readOnly = on
	}
}

func (s *rollScenario) openRoom(name string) {
	r := newModelRoom(name)
	s.rooms[name] = r
	s.join(s.founder, r)
	r.keepsNothing = name == liveName && s.isAccepted(s.founder, fsm.RoomRetain{Room: name, Retention: room.RetainNothing})
}

// reopenRoom closes a room and opens another with the same name. The archive retains the old room's messages if its
// last member has left, but not if an operator has deleted it.
func (s *rollScenario) reopenRoom(r *modelRoom) {
	if r.name == lobbyName || r.isDefault {
		return
	}
	s.undo("the room's end", func(d *deed) bool { return d.room == r })
	if s.oneIn(3) {
		s.mustApply(fsm.DeleteRoom{Room: r.name})
	} else {
		for _, u := range s.membersOf(r) {
			if u.operator {
				s.part(u, r)
			} else {
				s.kick(u, r)
			}
		}
		s.applyAs(s.founder, fsm.Part{Room: r.name})
	}
	for _, u := range s.membersOf(r) {
		s.recordExpulsion(u, r, "the room's end")
	}
	s.openRoom(r.name)
}

// changeSettings sometimes lets only moderators call, and otherwise lets all members call.
func (s *rollScenario) changeSettings() {
	s.hereMembers = pickOne(s, []int{4, 50, 50, 50, 50})
	s.mustApply(fronttest.SettingCommand(setting.HereMembers, int64(s.hereMembers)))
	allowlist := pickOne(s, []int64{0, 1, 1, 1, 1, 1})
	s.allowlist = allowlist == 1
	for _, u := range s.users {
		if !s.mayLogIn(u) {
			s.logOut(u)
		}
	}
	s.mustApply(fronttest.SettingCommand(setting.Allowlist, allowlist))
}

type execResult struct {
	status      int
	out, errors string
}

// exec runs a command over SSH. It reuses the user's connection, because a handshake takes longer than a roll. After a
// rename it connects again, because the old login name may pass to a bot.
func (s *rollScenario) exec(u *modelUser, command string) execResult {
	s.request = u.key + " runs " + command
	if s.clients[u] == nil || s.clients[u].User() != u.nick {
		s.clients[u] = s.server.Dial(u.nick, u.key)
	}
	<-time.After(time.Second) // in virtual time, to stay below the connection's rate limit
	session := s.server.NewSession(s.clients[u])
	s.server.Must(session.Session.Start(command))
	status := session.WaitExit()
	return execResult{status, session.Out.String(), session.Err.String()}
}

// enterLine enters a line in the chat, without a terminal, and returns the output.
func (s *rollScenario) enterLine(u *modelUser, line string) string {
	s.request = u.key + " enters " + line
	session := s.server.LogInWithKey(u.nick, u.key, false)
	defer session.Client.Close()
	session.Type(line + "\n")
	session.In.Close()
	session.WaitExit()
	u.seen = s.cluster.WallTime()
	return session.Out.String() + session.Err.String()
}
