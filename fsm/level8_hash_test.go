package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// hashOfLevel8 is the hash that release 0.9.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel8 = "549d4773b23a644efb0b626765f815da98ba5b5c8b1a7a77dfbfce88ac83db74"

// At level 8, every entry must have the same effect as in release 0.9.0. One random log starts at each of the levels
// 1 to 8. The test also runs with -short, because a change that lacks a condition on the level alters this level first.
func TestLevel8ReplayHashIsStable(t *testing.T) {
	t.Parallel()
	sum, seen := sha256.New(), map[kindAndCode]bool{}
	replay := func(seed, firstLevel uint64, applyLog func(level8Workload)) {
		w := level8Workload{level7Workload{level6Workload{level5Workload{newLevel4Workload(t, 8, seed, sum, seen)}}}}
		w.bootstrap(firstLevel)
		applyLog(w)
		w.endLog(seed)
	}
	for _, firstLevel := range []uint64{1, 6, 7, 8} {
		replay(0, firstLevel, level8Workload.applyRaiseToLevel8)
	}
	replay(0, 7, level8Workload.applyRepeatedAlerts)
	for _, place := range []string{room.Lobby, level8Room, room.Conversation(alice, bob)} {
		for _, change := range level8ChangesBeforeTap(place) {
			replay(0, 8, func(w level8Workload) { w.setUpTaps().applyTapAfter(place, change) })
		}
		replay(0, 7, func(w level8Workload) { w.setUpTaps().applyTapsAroundRaise(place) })
		replay(0, 8, func(w level8Workload) { w.setUpTaps().applyRepeatedTaps(place) })
	}
	for _, applyLog := range []func(level8Scene){
		level8Scene.applyOverlappingRefusalsInRoom, level8Scene.applyOverlappingRefusalsInConversation,
		level8Scene.applyTapsUnderEachNick, level8Scene.applyTapsBesideKeyedPosts, level8Scene.overflowTapKeys,
	} {
		replay(0, 8, func(w level8Workload) { applyLog(w.setUpTaps()) })
	}

	// The scripts of level 7 start on a closed server, and those of the lower levels need an open one.
	for _, applyLog := range []func(level8Workload){
		level8Workload.applyAlertsInLargeRoom, level8Workload.applyDirectCalls, level8Workload.applyLockouts,
	} {
		replay(0, 8, applyLog)
	}
	for _, applyLog := range []func(level8Workload){
		level8Workload.applyRareCases, level8Workload.applyRareLevel5Cases, level8Workload.applyRarelyAcceptedCommands,
		level8Workload.applyKeyChanges, level8Workload.overflowRemovedKeys, level8Workload.swapLastKeys, level8Workload.applyCalls,
	} {
		replay(0, 8, func(w level8Workload) {
			w.apply(SetSetting{setting.Allowlist, 0, ""})
			applyLog(w)
		})
	}
	for seed := range uint64(8) {
		replay(seed, 1+seed, func(w level8Workload) { w.applyRandomLog(seed*12, w.randomCommand) })
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel8 {
		t.Errorf("the hash is %s, in release 0.9.0 it was %s: a change to what an entry does must be conditional on "+
			"a newer level, as doc.go describes", got, hashOfLevel8)
	}
	wantAnswersSeen(t, 8, seen, slices.Concat(level4Refusals(), level5Refusals(), level6Refusals(), level7Refusals(), level8Refusals()))
}

// level8Refusals returns the refusals that level 8 added.
func level8Refusals() []kindAndCode {
	return []kindAndCode{
		{KindTap, Fenced}, {KindTap, NotAllowed}, {KindTap, NotInRoom}, {KindTap, NotThere}, {KindTap, Muted},
		{KindTap, Unregistered}, {KindTap, Unwelcome}, {KindTap, NoSuchNick},
	}
}

// level8Workload generates and applies level 8 logs. It extends level7Workload with taps, and with calls that have no
// interval. Its logs must never change, so it uses only the generators of the frozen levels.
type level8Workload struct{ level7Workload }

// level8Room is the room that alice moderates in the scripted logs.
const level8Room = "#ops"

// applyRaiseToLevel8 probes the settings around a raise that a node of the previous release holds back, and around the
// raise that succeeds. After that raise, the previous release cannot start.
func (w level8Workload) applyRaiseToLevel8() {
	w.apply(Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 7})
	w.apply(RaiseLevel{8, bob})
	w.probeDefaults()
	w.apply(Register{Node: nodeB, Incarnation: incB + 2, Replaces: w.incarnationOfNodeB(), Version: 8})
	w.apply(RaiseLevel{8, bob}, RaiseLevel{8, alice})
	w.apply(Register{Node: nodeB, Incarnation: incB + 3, Replaces: incB + 2, Version: 7})
	w.hashAndRestoreSnapshot()
	w.probeDefaults()
}

func (w level8Workload) incarnationOfNodeB() id.Incarnation {
	m, _ := w.s.Members().Member(nodeB)
	return m.Incarnation
}

// applyRepeatedAlerts lets a member, a bot and a room operator call a room twice, and then write @here twice. It
// repeats the alerts after each change of the level or the settings.
func (w level8Workload) applyRepeatedAlerts() {
	const robot = id.Identity("SHA256:robot")
	var alerts []Command
	for _, who := range []id.Identity{alice, bob, robot} {
		s, token := w.logInListed(who)
		w.apply(joinCommand(s, token, level8Room))
		call := Post{Session: s, Token: token, Room: level8Room, Text: "@all", Form: Call}
		here := Post{Session: s, Token: token, Room: level8Room, Text: "@here", Form: Here}
		alerts = append(alerts, call, call, here, here)
	}
	byAlice := alerts[0].(Post)
	w.apply(MarkBot{robot, true, ""}, RoomOperator{byAlice.Session, byAlice.Token, level8Room, robot, true})
	closed, open := SetSetting{setting.Allowlist, 1, ""}, SetSetting{setting.Allowlist, 0, ""}
	for _, change := range []Command{
		RaiseLevel{Level: 7}, RaiseLevel{Level: 8}, open, closed, SetSetting{setting.HereInterval, int64(id.Day), ""},
		SetSetting{setting.HereMembers, 2, ""}, SetSetting{setting.Here, 0, ""},
	} {
		w.apply(change)
		// The first alerts show whether those before the change still count. The others come just before and exactly at
		// the end of each interval.
		for _, wait := range []id.Duration{0, id.Hour, id.Minute - 1, 1, 9*id.Minute - 1, 1} {
			w.advanceTime(wait)
			w.apply(alerts...)
		}
		w.hashAndRestoreSnapshot()
	}
}

// level8Scene is a closed server on which alice and bob are logged in, have push, and are members of level8Room.
type level8Scene struct {
	level8Workload
	sessions map[id.Identity]id.Session
}

func (w level8Workload) setUpTaps() level8Scene {
	s := level8Scene{w, map[id.Identity]id.Session{}}
	for _, who := range []id.Identity{alice, bob} {
		s.sessions[who], _ = w.logInListed(who)
		s.applyAs(who, joinCommand(id.Session{}, 0, level8Room), SetPush{Value: profile.On, Topic: "topic of " + string(who)})
	}
	return s
}

// applyAs applies each command in an entry of its own. Commands that need a session get the user's.
func (s level8Scene) applyAs(who id.Identity, commands ...Command) {
	for _, c := range commands {
		if unbound, needsSession := c.(sessionCommand); needsSession {
			row, _ := s.s.Lease().Session(s.sessions[who])
			c = unbound.By(s.sessions[who], s.s.Lease().Nick(row.Nick).Token)
		}
		s.apply(c)
	}
}

// post posts in a room or in the conversation of alice and bob, and returns the ID of the message.
func (s level8Scene) post(who id.Identity, place string, c Post) id.Event {
	switch {
	case room.Valid(place):
		c.Room = place
	case who == alice:
		c.To = string(bob)
	default:
		c.To = string(alice)
	}
	s.applyAs(who, c)
	return s.newestMessage()
}

func (s level8Scene) newestMessage() id.Event { return s.rows[len(s.rows)-1].ID }

// call lets alice call, and returns the tap with which bob answers.
func (s level8Scene) call(place string) Tap {
	return Tap{bob, "topic of " + string(bob), place, s.post(alice, place, Post{Text: "@all", Form: Call})}
}

// level8ChangesBeforeTap returns what may happen between alice's call in a place and bob's tap.
func level8ChangesBeforeTap(place string) []func(level8Scene) {
	as := func(who id.Identity, commands ...Command) func(level8Scene) {
		return func(s level8Scene) { s.applyAs(who, commands...) }
	}
	post := func(who id.Identity, place, text string, emote bool) func(level8Scene) {
		return func(s level8Scene) { s.post(who, place, Post{Text: text, Emote: emote}) }
	}
	pushOff, newTopic := SetPush{Value: profile.Off}, SetPush{Value: profile.On, Topic: "new"}
	addKey, exposeTopic := AssignKey{bob, "SHA256:laptop", ""}, RevokeKey{bob, "SHA256:laptop", ""}
	readOnly, mute := SetReadOnly{Room: level8Room, On: true}, RoomBan{Room: level8Room, What: ban.Mute, Who: bob}
	return []func(level8Scene){
		// The tap posts, whether or not the users are present, and it leaves bob's presence as it is.
		as(bob),
		as(bob, SetAway{Away: true}),
		func(s level8Scene) { s.apply(SetIdle{Session: s.sessions[bob], Idle: true}) },
		func(s level8Scene) { s.apply(Detach{Session: s.sessions[alice]}, Detach{Session: s.sessions[bob]}) },
		as(alice, SetIgnored{Who: bob, On: true}),
		as(alice, SetSetting{setting.Here, 0, ""}, SetSetting{setting.Allowlist, 0, ""}),
		as(alice, Retain{place, room.RetainNothing, ""}),
		as(alice, readOnly),
		func(s level8Scene) {
			s.applyAs(alice, SetSlow{Room: level8Room, Span: id.Minute})
			s.post(bob, place, Post{Text: "look"})
		},

		// Only the first of these messages takes the place of the tap's.
		post(bob, place, "is coming", true),
		post(bob, place, "is coming", false),
		post(bob, place, "is coming later", true),
		post(bob, place, "Is Coming", true),
		post(alice, place, "is coming", true),
		as(bob, joinCommand(id.Session{}, 0, "#other"), Post{Room: "#other", Text: "is coming", Emote: true}),

		// The push topic or the nickname is gone.
		as(bob, pushOff),
		as(bob, pushOff, newTopic),
		as(bob, addKey, exposeTopic),
		as(bob, Ban{ban.Out, string(bob), 0, "", ""}, Unban{ban.Out, string(bob), ""}),
		as(bob, ForgetUser{bob, ""}),
		as(bob, FreeNick{string(bob), ""}),

		// Bob cannot log in. The second row is the mark of SuspendLogins.
		as(bob, SetSetting{setting.Allowlist, 0, ""}, Disallow{bob, ""}, pushOff, SetPush{Value: profile.On, Topic: "topic of " + string(bob)},
			SetSetting{setting.Allowlist, 1, ""}),
		as(bob, SetSetting{setting.Allowlist, 1, "restore"}),
		as(bob, SetSetting{setting.Allowlist, 1, "restore"}, AddOperator{bob, "", ""}),
		as(bob, SetSetting{setting.Registered, 1, ""}),

		// Bob cannot read the place or write there, or the caller is gone.
		as(alice, RoomKick{Room: level8Room, Who: bob}),
		as(alice, DeleteRoom{Room: place}),
		as(bob, DeleteRoom{Room: place}, joinCommand(id.Session{}, 0, level8Room)),
		as(alice, Ban{ban.Mute, string(bob), 0, "", ""}),
		as(alice, readOnly, mute),
		as(alice, SetRegistered{Room: level8Room, On: true}),
		as(alice, ForgetUser{alice, ""}),
		as(alice, FreeNick{string(alice), ""}),
	}
}

// applyTapAfter applies a call, a change and the tap. The tap is repeated in its entry, and after a snapshot. Bob then
// writes, which shows whether the tap has used his turn in slow mode.
func (s level8Scene) applyTapAfter(place string, change func(level8Scene)) {
	tap := s.call(place)
	change(s)
	s.advanceTime(id.Minute - 1)
	s.apply(tap, tap)
	s.hashAndRestoreSnapshot()
	s.advanceTime(1)
	s.apply(tap, Tap{bob, "", place, tap.Call}, Tap{bob, "topic of " + string(alice), place, tap.Call})
	s.post(bob, place, Post{Text: "here"})
}

// applyTapsAroundRaise answers a call of level 7 in the entry of the raise, before and after that command.
func (s level8Scene) applyTapsAroundRaise(place string) {
	tap := s.call(place)
	s.apply(Tap{Who: bob}, tap, RaiseLevel{Level: 8}, tap)
}

// applyRepeatedTaps answers several calls of a place, and repeats the taps after their message has changed.
func (s level8Scene) applyRepeatedTaps(place string) {
	first, second, third := s.call(place), s.call(place), s.call(place)
	s.apply(third)
	message := s.newestMessage()
	s.apply(first)

	// The state remembers the first and the third tap, so only the second one posts after the deletion.
	s.applyAs(bob, Amend{Place: place, Of: message, Text: "is late"}, first, third)
	s.applyAs(bob, Amend{Place: place, Of: message}, first, third)
	s.hashAndRestoreSnapshot()
	s.apply(first, second, third)

	// A message answers no later call, and a message that is its own call does not answer it.
	s.apply(s.call(place))
	s.apply(Tap{bob, first.Topic, place, s.newestMessage()})

	// A message counts wherever it stands after the call, and even if only an edit has given it its text.
	edited := s.call(place)
	s.post(alice, place, Post{Text: "before"})
	message = s.post(bob, place, Post{Text: "sleeps", Emote: true})
	s.post(bob, place, Post{Text: "after"})
	s.applyAs(bob, Amend{Place: place, Of: message, Text: "is coming"}, edited)

	// Another user's tap for the same call posts too.
	s.apply(Tap{alice, "topic of " + string(alice), place, edited.Call})

	// The state checks only that a call comes after the creation of its room.
	r, _ := s.s.Rooms().Room(place)
	for _, call := range []id.Event{{}, r.Made, {Index: r.Made.Index, Sub: r.Made.Sub + 1}, {Index: math.MaxUint64, Sub: math.MaxUint32}} {
		tap := Tap{bob, first.Topic, place, call}
		s.apply(tap, tap)
	}
}

// applyOverlappingRefusalsInRoom adds one cause of a refusal after the other. Each takes precedence over the
// earlier ones.
func (s level8Scene) applyOverlappingRefusalsInRoom() {
	tap := s.call(level8Room)
	s.applyAs(alice, SetReadOnly{Room: level8Room, On: true}, SetRegistered{Room: level8Room, On: true}, tap)
	s.apply(Ban{ban.Mute, string(bob), 0, "", ""}, tap)
	tap.Call = id.Event{}
	s.apply(tap)
	s.applyAs(alice, RoomKick{Room: level8Room, Who: bob}, tap)
	s.apply(SetSetting{setting.Registered, 1, ""}, tap)
	s.apply(FreeNick{string(bob), ""}, tap)
}

// applyOverlappingRefusalsInConversation lets bob tap in a conversation in which only he has written, and then adds
// further causes of a refusal. In between, he taps in his conversation with himself, and in places that he cannot read.
func (s level8Scene) applyOverlappingRefusalsInConversation() {
	const carol = id.Identity("SHA256:carol")
	place := room.Conversation(alice, bob)
	tap := Tap{bob, "topic of " + string(bob), place, s.post(bob, place, Post{Text: "hello"})}
	s.applyAs(alice, SetOwn{Name: profile.Private, Value: profile.Known}, tap)

	s.logInListed(carol)
	s.applyAs(alice, Post{To: string(carol), Text: "wake up", Form: Call})
	s.applyAs(bob, Post{To: string(bob), Text: "wake up", Form: Call})
	for _, other := range []string{
		room.Conversation(bob, bob), room.Conversation(bob, carol), room.Conversation(alice, carol),
		"@" + string(bob) + "|" + string(alice), "#none", "",
	} {
		s.apply(Tap{bob, tap.Topic, other, s.newestMessage()})
	}
	s.apply(FreeNick{string(alice), ""}, tap)
	s.apply(Ban{ban.Mute, string(bob), 0, "", ""}, tap)
}

// applyTapsUnderEachNick gives alice and bob several nicknames, and applies a tap in their conversation after each
// change.
func (s level8Scene) applyTapsUnderEachNick() {
	tap := s.call(room.Conversation(alice, bob))
	applyNewTap := func() {
		tap.Call = id.Event{Index: s.index + 1}
		s.apply(tap)
	}
	for _, who := range []id.Identity{alice, bob} {
		// The key of each nickname differs from its display form, and the nicknames are in this byte order.
		named := func(n int) lease.Nick {
			name := nick(fmt.Sprint("nick", n, who))
			name.Display = fmt.Sprint("Nick", n, who)
			return name
		}
		for _, n := range []int{1, 3, 2} {
			s.logins++
			s.apply(Attach{Session: sessionID(s.inc, s.logins), Identity: who, Nick: named(n)})
			applyNewTap()
		}
		for _, change := range []Command{
			FreeNick{named(2).Key, ""}, FreeNick{string(who), ""}, JoinTeam{named(4), who, ""},
			Claim{sessionID(s.inc, s.logins-1), named(5)},
		} {
			s.apply(change)
			applyNewTap()
		}
	}
}

// applyTapsBesideKeyedPosts shows that taps and posts share a user's idempotency keys. Only the exact key of a tap
// counts as that tap.
func (s level8Scene) applyTapsBesideKeyedPosts() {
	tap := s.call(room.Lobby)
	for i, key := range []string{"tap \x64\x00", "\x64\x01", "tap \x64\x02\x00", "tap \x64", "tap \x64\x05"} {
		s.post(bob, room.Lobby, Post{Text: "keyed", IdempotencyKey: key})
		s.apply(Tap{bob, tap.Topic, room.Lobby, id.Event{Index: 0x64, Sub: uint32(i)}})
	}

	// A post with the key of a tap is a retry, also if the tap has needed no message.
	s.apply(tap)
	for _, call := range []id.Event{tap.Call, {Index: 0x64, Sub: 1}} {
		s.post(bob, room.Lobby, Post{Text: "retry", IdempotencyKey: "tap " + string([]byte{byte(call.Index), byte(call.Sub)})})
	}
}

// overflowTapKeys lets taps with and without a message evict a user's idempotency keys, also while user data is full.
// A tap posts again once both its key and its message are gone.
func (s level8Scene) overflowTapKeys() {
	for _, keys := range []int{64, 4} {
		oldest := s.call(room.Lobby)
		s.apply(oldest)
		s.applyAs(bob, Amend{Place: room.Lobby, Of: s.newestMessage()})
		for range keys / 2 {
			s.apply(oldest)
			older, newer := s.call(level8Room), s.call(level8Room)
			s.apply(newer, older)
		}
		s.apply(oldest)
		s.hashAndRestoreSnapshot()

		for i := range 30 {
			s.logInListed(id.Identity(fmt.Sprint("SHA256:member", i)))
		}
		s.apply(SetSetting{setting.LimitPeopleBytes, 16 << 10, ""})
	}
}

func (w level8Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	if len(sessions) == 0 || !w.oneIn(8) {
		return w.level7Workload.randomCommand()
	}
	row := oneOf(w.level2Workload, sessions...)
	s, token, topic := row.ID, w.s.Lease().Nick(row.Nick).Token, w.s.Profiles().OfUser(row.Identity).PushTopic
	place := oneOf(w.level2Workload, append([]string{w.randomRoom()}, w.s.Rooms().Reads(row.Identity)...)...)
	recent := w.s.History().Last(place, 4)
	switch {
	case topic == "":
		return SetPush{s, token, profile.On, fmt.Sprint("topic", w.index)}
	case len(recent) == 0 || w.oneIn(8):
		return Post{Session: s, Token: token, Room: place, Text: "is coming", Emote: true}
	}
	return Tap{row.Identity, topic, place, oneOf(w.level2Workload, recent...).ID}
}
