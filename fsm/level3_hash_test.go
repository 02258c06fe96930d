package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"math/rand/v2"
	"slices"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
	"moniker/test/long"
)

// hashOfLevel3 is what release 0.3.0 gives. If it changes, existing clusters stop, or their archives differ.
const hashOfLevel3 = "37bb52379a8c59e6d7e9c2f9b2d6d0a41ba6bc1640a78bdf818cda1e9845f2f3"

// Each entry does at level 3 what it did in release 0.3.0. The logs begin at level 1, and half of them
// skip level 2. Every command is accepted at level 3. The rolling hash leaves out what an entry hands
// to the archives, so the test adds that.
func TestEntriesOfLevel3KeepTheirHashes(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum := sha256.New()
	accepted := map[Kind]bool{KindFound: true} // by openStory
	for seed := range 24 {
		town := &town{story: openStory(t), rand: rand.New(rand.NewPCG(uint64(seed), 3)), inc: incA}
		c := &capital{city: &city{town: town, accepted: accepted}, sum: sum}
		c.ok(0, Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 3})
		c.restart()
		for i := range 800 {
			if i%200 == 100 && seed%3 == 0 {
				c.flood()
			}
			if i == seed*4 && seed%2 == 0 {
				c.apply(RaiseLevel{Level: 2})
			}
			if i == seed*12 {
				c.apply(RaiseLevel{Level: 3})
			}
			c.live()
		}
		if err := c.s.Invariants(); err != nil || c.s.Level() != 3 {
			t.Fatalf("seed %d: level %d: %v", seed, c.s.Level(), err)
		}
		fmt.Fprintln(sum, c.s.Check().Hash, c.s.Digest())
	}
	for kind := KindLeaderStart; kind < kinds; kind++ {
		if blank, level := kind.command(); level <= 3 && !accepted[kind] {
			t.Errorf("no log has a %T that is accepted at level 3", blank)
		}
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel3 {
		t.Errorf("the hash is %s, in release 0.3.0 it was %s: a change to what an entry does needs a newer level", got, hashOfLevel3)
	}
}

// capital is a city with an archive and the commands of level 3. Its logs may never change either.
type capital struct {
	*city
	sum   hash.Hash      // gets all rows and erasures
	rows  []archival.Row // all that were archived, including erased ones
	proof keyring.Proof  // of the newest code
}

// apply applies an entry with these commands.
func (c *capital) apply(commands ...Command) {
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
		if a.Code == OK && c.s.Level() == 3 {
			c.accepted[commands[i].Kind()] = true
		}
	}
	var archived archival.Batch
	for _, l := range out.Archive.Seed {
		for _, m := range l.Messages {
			archived.Rows = append(archived.Rows, archival.Row{Place: l.Place, Version: m.ID, Message: m})
		}
	}
	archived.Add(out.Archive.Batch)
	var e wire.Encoder
	e.Coder().Bool(&out.Archive.Begins)
	archived.Code(e.Coder())
	c.sum.Write(e.Bytes())
	c.rows = append(c.rows, archived.Rows...)
}

func (c *capital) restart() {
	m, _ := c.s.Members().Member(nodeA)
	c.inc = m.Incarnation + 1
	c.apply(Register{Node: nodeA, Incarnation: c.inc, Replaces: m.Incarnation, Version: 3})
}

func (c *capital) live() {
	c.pass(id.Duration(c.rand.IntN(3)) * id.Second)
	if c.one(60) {
		c.pass(oneOf(c.city, 11*id.Second, 20*id.Minute, 20*id.Minute, 8*id.Day, 31*id.Day))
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

// flood fills the history beyond a low limit, so that whole conversations leave the state.
func (c *capital) flood() {
	c.apply(SetSetting{setting.LimitAllMessages, 100, ""})
	for _, row := range c.s.Lease().Sessions() {
		post := Post{Session: row.ID, Token: c.s.Lease().Name(row.Nick).Token, Room: room.Lobby, Text: "flood"}
		c.apply(slices.Repeat([]Command{post}, 20)...)
	}
}

// draw returns a command that the log may hold at its level.
func (c *capital) draw() Command {
	sessions := c.s.Lease().Sessions()
	switch n := c.rand.IntN(40); {
	case c.s.Level() < 3 || len(sessions) < 6 || n < 26:
		return c.earlier()
	case n < 33:
		return c.ofUser(oneOf(c.city, sessions...))
	case n < 36:
		return c.aboutMessage(oneOf(c.city, sessions...))
	case n < 37:
		return c.erasure(oneOf(c.city, sessions...))
	case n < 38:
		return c.setting()
	}
	return c.ofNode()
}

// earlier returns a command of an earlier level, with the fields that level 3 adds.
func (c *capital) earlier() Command {
	drawn := c.city.draw()
	switch command := drawn.(type) {
	case OpenCode: // real codes are random, so no two have the same proof
		binary.BigEndian.PutUint64(c.proof[:], c.rand.Uint64())
		command.Proof = c.proof
		return command
	case AddKey:
		command.Proof = c.proof
		return command
	}
	if c.s.Level() < 3 {
		if drawn.Kind() == KindAddMember { // a node that never runs would hold the upgrade back
			return Tick{}
		}
		return drawn
	}
	switch command := drawn.(type) {
	case Attach:
		command.For = oneOf(c.city, ForUser, ForUser, ForCommand, ForBot, ForPipe)
		return command
	case Post:
		command.Form = oneOf(c.city, Markdown, Verbatim, Here, Verbatim|Here)
		return command
	case Clear:
		command.Counted = c.rand.Uint64N(3)
		return command
	case RoomClear:
		command.Counted = c.rand.Uint64N(3)
		return command
	}
	return drawn
}

func (c *capital) age() id.Duration {
	return oneOf(c.city, 0, 0, room.KeepsNothing, id.Second, id.Hour, 30*id.Day)
}

func (c *capital) ofUser(row lease.Session) Command {
	s, token, place := row.ID, c.s.Lease().Name(row.Nick).Token, c.room()
	if rooms := c.s.Rooms().Of(row.Identity); len(rooms) > 0 && !c.one(5) {
		place = oneOf(c.city, rooms...)
	}
	other := oneOf(c.city, append(c.s.Rooms().Members(place), row.Identity)...)
	return oneOf[Command](c.city,
		join(s, token, c.room()), join(s, token, c.room()), PartSafely{s, token, place},
		SetReadOnly{s, token, place, c.one(3)}, RoomRetain{s, token, place, c.age()},
		SetNotify{s, token, place, profile.Notify(c.rand.IntN(4))}, RoomBan{s, token, place, ban.Mute, other, id.Minute, ""},
		RoomUnban{s, token, place, ban.Mute, other}, Post{Session: s, Token: token, Room: place, Text: "@here", Form: Here},
		SetOwn{s, token, profile.Private, oneOf(c.city, profile.Everyone, profile.Registered, profile.Known)},
		SetOwn{s, token, oneOf(c.city, profile.Keywords, profile.Desktop, profile.Preview, profile.Title), oneOf(c.city, "", "on", "off", "osc9")},
	)
}

// aboutMessage returns a command about a recent message or about any, which only the archives may have.
// Its author mostly gives the command, if they are connected.
func (c *capital) aboutMessage(row lease.Session) Command {
	if len(c.rows) == 0 {
		return Tick{}
	}
	m := oneOf(c.city, c.rows[oneOf(c.city, 0, max(len(c.rows)-5, 0)):]...)
	for _, s := range c.s.Lease().Sessions() {
		if s.Identity == m.From && !c.one(3) {
			row = s
		}
	}
	s, token := row.ID, c.s.Lease().Name(row.Nick).Token
	reply := Post{Session: s, Token: token, Room: m.Place, Text: "a reply", ReplyTo: m.ID}
	if m.To != "" {
		reply.Room, reply.To = "", m.ToNick
	}
	return oneOf[Command](c.city,
		reply, Amend{s, token, m.Place, m.ID, oneOf(c.city, "", "edited")}, React{s, token, m.Place, m.ID, "+1", !c.one(3)},
		DeleteMessage{s, token, m.Place, m.ID, m.Wall, m.From, m.Nick, m.To, m.ToNick},
	)
}

func (c *capital) erasure(row lease.Session) Command {
	by := oneOf(c.city, "", alice)
	floor := Floor{Place: oneOf(c.city, "", c.room(), c.room()), Through: archival.End(oneOf(c.city, c.index/2, c.index-3, c.index+1))}
	if r, exists := c.s.Rooms().Room(floor.Place); exists && c.one(2) {
		floor.Keeps, floor.Made = oneOf(c.city, r.Keeps, id.Hour), r.Made
	}
	return oneOf[Command](c.city,
		ForgetPerson{oneOf(c.city, row.Identity, row.Identity, c.who(), c.key().Own(), ""), by},
		ForgetSelf{row.ID, c.s.Lease().Name(row.Nick).Token},
		DeleteRoom{oneOf(c.city, c.room(), c.room(), ""), c.one(2), by}, Retain{c.room(), c.age(), by},
		Expire{oneOf(c.city, c.s.Retention(), c.s.Retention(), Retention{}), []Floor{floor}},
	)
}

func (c *capital) setting() Command {
	set := func(name setting.Name, values ...int64) Command {
		return SetSetting{name, oneOf(c.city, values...), ""}
	}
	return oneOf(c.city,
		set(setting.EraseWithin, 0, int64(id.Minute)), set(setting.RegistrationAuto, 0, 1), set(setting.LimitSessions, 1, 2, 3),
		set(setting.Here, 0, 1, 1), set(setting.HereInterval, 0, int64(id.Minute)), set(setting.HereMembers, 2, 50),
		set(setting.RetentionAge, 0, int64(id.Day)), set(setting.RetentionBytes, 0, 1<<30),
	)
}

// ofNode returns a command about the shared secret or a host key. A name has two nodes, which replace each other.
func (c *capital) ofNode() Command {
	name, secret := fmt.Sprint("n", 3+c.rand.IntN(3)), oneOf(c.city, "one", "one", "one", "two", "")
	node := id.Node("SHA256:" + name + oneOf(c.city, "", "-new"))
	admit := AdmitMember{secret, node, name, name + oneOf(c.city, ":1", ":1", ":3"), name + ":2", oneOf(c.city, "", nodeB)}
	return oneOf[Command](c.city,
		SetSecret{secret, c.one(2), oneOf(c.city, "", alice)}, PermitNode{name}, admit, admit, RemoveMember{node},
		LearnHostKey{c.who().First(), oneOf[id.Fingerprint](c.city, "SHA256:next", "SHA256:later", ""), oneOf(c.city, "", "n1", "n2")},
	)
}
