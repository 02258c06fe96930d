package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"moniker/fsm/audit"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/test/long"
)

// hashOfLevel2 is what release 0.2.0 gives. If it changes, existing clusters stop.
const hashOfLevel2 = "4b617cd1fc6947607a6b8ad205db6182983bf1fcd4687b5cd9085c01227048aa"

// Each entry does at level 2 what it did in release 0.2.0. The logs begin at level 1, and have every
// command of both levels. Answers, events and rows are part of the rolling hash, and the digest has
// the bytes of a snapshot.
func TestEntriesOfLevel2KeepTheirHashes(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum := sha256.New()
	accepted := map[Kind]bool{KindFound: true} // by openStory
	for seed := range uint64(24) {
		c := &city{town: &town{story: openStory(t), rand: rand.New(rand.NewPCG(seed, 2)), inc: incA}, accepted: accepted}
		c.ok(0, Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 2})
		c.restart()
		for i := range 500 {
			if i == int(seed)*5 {
				c.apply(RaiseLevel{Level: 2})
			}
			c.live()
		}
		if err := c.s.Invariants(); err != nil || c.s.Level() != 2 {
			t.Fatalf("seed %d: level %d: %v", seed, c.s.Level(), err)
		}
		fmt.Fprintln(sum, c.s.Check().Hash, c.s.Digest())
	}
	for kind := KindLeaderStart; kind <= KindForgetMember; kind++ {
		if blank, _ := kind.command(); !accepted[kind] {
			t.Errorf("no log has a %T that is accepted", blank)
		}
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel2 {
		t.Errorf("the hash is %s, in release 0.2.0 it was %s: a change to what an entry does needs a newer level", got, hashOfLevel2)
	}
}

// city is a town with operators, bots and nodes that come and go. Its logs may never change either.
type city struct {
	*town
	accepted map[Kind]bool
}

func oneOf[T any](c *city, all ...T) T { return all[c.rand.IntN(len(all))] }

// apply applies an entry with these commands.
func (c *city) apply(commands ...Command) {
	var body []byte
	for _, command := range commands {
		body = c.proposal(c.inc, command).Encode(body)
	}
	c.index++
	out, err := c.s.Apply(c.index, c.term, EncodeEntry(nil, Stamp{Term: c.term, Now: c.now, Wall: id.Wall(c.now)}, len(commands), body))
	if err != nil {
		c.t.Fatal(err)
	}
	for i, a := range out.Answers {
		c.accepted[commands[i].Kind()] = c.accepted[commands[i].Kind()] || a.Code == OK
	}
}

func (c *city) restart() {
	m, _ := c.s.Members().Member(nodeA)
	c.inc = m.Incarnation + 1
	c.apply(Register{Node: nodeA, Incarnation: c.inc, Replaces: m.Incarnation, Version: 2})
}

func (c *city) live() {
	c.pass(id.Duration(c.rand.IntN(3)) * id.Second)
	if c.one(40) {
		c.pass(oneOf(c, 11*id.Second, 20*id.Minute, 20*id.Minute, 8*id.Day, 31*id.Day))
	}
	if c.one(60) {
		c.term++
		c.apply(LeaderStart{nodeA})
	}
	var commands []Command
	for range 1 + c.rand.IntN(6) {
		commands = append(commands, c.draw())
	}
	if !c.one(4) {
		commands = append(commands, Renew{Incarnation: c.inc, Counter: uint64(c.index)})
	}
	c.apply(append(commands, Tick{})...)
	if !c.s.Lease().Live(c.inc) {
		c.restart()
	}
}

// draw returns a command that the log may hold at its level.
func (c *city) draw() Command {
	var command Command
	switch sessions, n := c.s.Lease().Sessions(), c.rand.IntN(20); {
	case len(sessions) < 6 || n < 8:
		command = c.command()
	case n < 15:
		command = c.ofUser(oneOf(c, sessions...), oneOf(c, sessions...))
	case n < 18:
		command = c.ofOperator(oneOf(c, sessions...))
	case n < 19:
		command = c.setting()
	default:
		command = c.ofNode()
	}
	if _, newer := RefuseNewer(command, min(c.s.Level(), 2)); newer {
		return Tick{}
	}
	if login, ok := command.(Attach); ok && c.s.Level() >= 2 {
		login.Address, login.For = fmt.Sprint("192.0.2.", c.rand.IntN(12)), oneOf(c, ForUser, ForUser, ForCommand)
		return login
	}
	return command
}

// name returns a name that several users want. Each looks like one other.
func (c *city) name() lease.Nick {
	n := c.rand.IntN(8)
	return like(fmt.Sprint("name", n), fmt.Sprint("name", n/2))
}

func (c *city) ofUser(row, other lease.Session) Command {
	s, token, place := row.ID, c.s.Lease().Name(row.Nick).Token, c.room()
	if rooms := c.s.Rooms().Of(row.Identity); len(rooms) > 0 && !c.one(5) {
		place = oneOf(c, rooms...)
	}
	kept, _ := c.s.Drafts().Of(row.Identity)
	reads := []Position{{s.Number, place, id.Event{Index: c.index, Sub: 1}}}
	offered := []bot.Command{{Name: "remind", Usage: "TIME TEXT", Help: "say TEXT after TIME"}}
	called := other.Identity
	if bots := c.s.Bots().Bots(); len(bots) > 0 {
		called = oneOf(c, bots...).ID
	}
	var said id.Event
	if last := c.s.History().Last(place, 3); len(last) > 0 {
		said = last[0].ID
	}
	return oneOf[Command](c,
		Amend{s, token, place, said, ""}, Join{s, token, "#alike", [2]string{"#a", "#a"}},
		Claim{s, c.name()}, Claim{s, c.name()}, GiveUp{s, token, c.name().Key}, join(s, token, c.room()),
		oneOf(c, LinkLost, SaidBye, GaveUp, Finished).Leave(s, reads, min(c.s.Level(), 2)),
		SetIdle{s, c.one(2), id.Minute}, SetOwn{s, token, profile.Lang, oneOf(c, "en", "zh", "xx", "")}, RemoveKey{s, token, c.key()},
		SetTopic{s, token, place, oneOf(c, "", "disks")}, SetPrivate{s, token, place, c.one(3)},
		SetSlow{s, token, place, oneOf(c, 0, 5*id.Second)}, SetRegistered{s, token, place, c.one(3)},
		RoomOperator{s, token, place, other.Identity, !c.one(3)}, RoomKick{s, token, place, other.Identity, "why"},
		RoomBan{s, token, place, ban.Mute, other.Identity, 0, ""}, RoomUnban{s, token, place, ban.Mute, other.Identity},
		RoomClear{s, token, place, other.Identity, 0},
		KeepDraft{s, token, draft.Text{Place: place, Lines: []string{strings.Repeat("a", oneOf(c, 1, 300, draft.MaxBytes))}}},
		TakeDraft{s, token, kept.Kept}, SetBot{s, token, !c.one(4), offered[:c.rand.IntN(2)]},
		CallBot{s, token, place, called, oneOf(c, "remind", "remind", "other"), "5m tea"},
	)
}

func (c *city) key() id.Fingerprint { return id.Fingerprint(fmt.Sprint("SHA256:key", c.rand.IntN(9))) }

func (c *city) ofOperator(row lease.Session) Command {
	who, by := row.Identity, oneOf(c, "", alice)
	var act id.Event
	if acts := c.s.Acts().Acts(); len(acts) > 0 {
		act = oneOf(c, acts...).ID
	}
	return oneOf[Command](c,
		AddOperator{who, "note", by}, RemoveOperator{who}, Kick{row.ID, by}, FreeName{row.Nick, by},
		ReserveName{c.name(), who, by}, SetKept{row.Nick, c.one(2), by}, RenameName{row.Nick, c.name(), by},
		Ban{oneOf(c, ban.Out, ban.Mute), string(who), id.Minute, "why", by}, Unban{ban.Mute, string(who), by},
		Allow{who, "note", by}, Disallow{who, by}, SetMotd{oneOf(c, "", "maintenance"), by},
		BeginAct{by, "192.0.2.7", 1000, "carol", "ban add mallory"}, EndAct{act, audit.Result{Exit: 1, Error: "no"}},
		AssignKey{who, c.key(), by}, RevokeKey{who, oneOf(c, c.key(), who.First()), by}, MarkBot{who, !c.one(3), by},
		RefuseName{c.name(), by}, PermitName{c.name().Key, by}, Clear{oneOf(c, "", c.room()), who, by, 0},
	)
}

// setting lowers and raises the limits that the logs reach.
func (c *city) setting() Command {
	set := func(name setting.Name, values ...int64) Command { return SetSetting{name, oneOf(c, values...), ""} }
	return oneOf(c,
		set(setting.LimitPeople, 10, 15, 100), set(setting.LimitPeopleBytes, 16<<10, 40<<10, 1<<20), set(setting.LimitNames, 1, 2, 5),
		set(setting.LimitAllNames, 10, 100, 100), set(setting.LimitSessions, 1, 10), set(setting.LimitAllKeys, 10, 30),
		set(setting.LimitAllMessages, 100, 1000), set(setting.LimitAllBytes, 1, 1<<20), set(setting.LimitRoomMessages, 20, 1000),
		set(setting.LimitRoomBytes, 4<<10, 1<<20), set(setting.LimitTrail, 100, 1000), set(setting.LimitNameTrail, 5, 50),
		set(setting.LimitMembers, 3, 5), set(setting.LeaseGrace, 0, int64(id.Minute), int64(id.Day)),
		set(setting.KeepaliveHold, 0, int64(id.Hour)), set(setting.PageNames, 0, 1),
		set(setting.Registered, 0, 0, 0, 0, 0, 1), set(setting.Allowlist, 0, 0, 0, 0, 0, 1),
	)
}

// ofNode adds and removes further nodes. They never run, so none is added before the upgrade.
func (c *city) ofNode() Command {
	name, token := fmt.Sprint("n", 3+c.rand.IntN(3)), fmt.Sprint("t", c.rand.IntN(2))
	node := id.Node("SHA256:" + name)
	if c.s.Level() < 2 {
		return RemoveMember{nodeB}
	}
	return oneOf[Command](c,
		MakeToken{ID: token, Role: member.NonVoter, TTL: id.Hour}, RevokeToken{token}, AddMember{token, node, name, name + ":1", name + ":2"},
		SetRole{node, oneOf(c, member.Voter, member.NonVoter)}, RemoveMember{node}, ForgetMember{oneOf(c, node, nodeB)},
		oneOf[Command](c, Tick{}, Tick{}, Exit{c.inc}),
	)
}
