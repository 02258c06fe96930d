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
	"moniker/test/support/long"
)

// hashOfLevel3 is the hash that release 0.3.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel3 = "37bb52379a8c59e6d7e9c2f9b2d6d0a41ba6bc1640a78bdf818cda1e9845f2f3"

// At level 3, every entry must have the same effect as in release 0.3.0. The logs start at level 1, and half of them
// skip level 2. Every kind of command must be accepted at least once at level 3. The test also hashes the archive
// changes, because the rolling hash does not cover them.
func TestLevel3ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum := sha256.New()
	accepted := map[Kind]bool{KindBootstrap: true} // the harness applies Bootstrap during setup
	for seed := range 24 {
		workload := &level1Workload{harness: newHarnessFoundedAt(t, 1).allowGuests(), rand: rand.New(rand.NewPCG(uint64(seed), 3)), inc: incA}
		c := &level3Workload{level2Workload: &level2Workload{level1Workload: workload, accepted: accepted}, sum: sum}
		c.mustApply(0, Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 3})
		c.restartNode()
		for i := range 800 {
			if i%200 == 100 && seed%3 == 0 {
				c.floodHistory()
			}
			if i == seed*4 && seed%2 == 0 {
				c.apply(RaiseLevel{Level: 2})
			}
			if i == seed*12 {
				c.apply(RaiseLevel{Level: 3})
			}
			c.applyRandomEntry()
		}
		if err := c.s.Invariants(); err != nil || c.s.Level() != 3 {
			t.Fatalf("seed %d: level %d: %v", seed, c.s.Level(), err)
		}
		fmt.Fprintln(sum, c.s.Check().Hash, c.s.Digest())
	}
	for kind := KindLeaderStart; kind < kindEnd; kind++ {
		if empty, level := kind.spec(); level <= 3 && !accepted[kind] {
			t.Errorf("no log has a %T that is accepted at level 3", empty)
		}
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel3 {
		t.Errorf("the hash is %s, in release 0.3.0 it was %s: a change to what an entry does needs a newer level", got, hashOfLevel3)
	}
}

// level3Workload generates and applies a pseudo-random level 3 log. It extends level2Workload with the level 3
// commands, and hashes the archive changes. Its logs must never change.
type level3Workload struct {
	*level2Workload
	sum   hash.Hash      // the hash of all archived rows and erasures
	rows  []archival.Row // every row that was archived, including rows erased later
	proof keyring.Proof  // the proof from the most recent OpenCode command
}

// apply applies an entry with these commands.
func (w *level3Workload) apply(commands ...Command) {
	out, archived := w.applyAndArchive(commands)
	for i, a := range out.Answers {
		if a.Code == OK && w.s.Level() == 3 {
			w.accepted[commands[i].Kind()] = true
		}
	}
	var e wire.Encoder
	e.Coder().Bool(&out.Archive.Begins)
	archived.Serialize(e.Coder())
	w.sum.Write(e.Bytes())
}

// applyAndArchive applies an entry, remembers the archived rows, and returns all archive changes as one batch.
func (w *level3Workload) applyAndArchive(commands []Command) (Outcome, archival.Batch) {
	var body []byte
	for _, command := range commands {
		body = w.nextProposal(w.inc, command).Encode(body)
	}
	w.index++
	out, err := w.s.Apply(w.index, w.term, EncodeEntry(nil, Stamp{Term: w.term, Now: w.now, Wall: id.Wall(w.now)}, len(commands), body))
	if err != nil {
		w.t.Fatal(err)
	}
	var archived archival.Batch
	for _, l := range out.Archive.Seed {
		for _, m := range l.Messages {
			archived.Rows = append(archived.Rows, archival.Row{Place: l.Place, Version: m.ID, Message: m})
		}
	}
	archived.Add(out.Archive.Batch)
	w.rows = append(w.rows, archived.Rows...)
	return out, archived
}

func (w *level3Workload) restartNode() {
	m, _ := w.s.Members().Member(nodeA)
	w.inc = m.Incarnation + 1
	w.apply(Register{Node: nodeA, Incarnation: w.inc, Replaces: m.Incarnation, Version: 3})
}

func (w *level3Workload) applyRandomEntry() {
	w.advanceTime(id.Duration(w.rand.IntN(3)) * id.Second)
	if w.oneIn(60) {
		w.advanceTime(oneOf(w.level2Workload, 11*id.Second, 20*id.Minute, 20*id.Minute, 8*id.Day, 31*id.Day))
	}
	if w.oneIn(60) {
		w.term++
		w.apply(LeaderStart{nodeA})
	}
	var commands []Command
	for range 1 + w.rand.IntN(6) {
		commands = append(commands, w.randomCommand())
	}
	if !w.oneIn(4) {
		commands = append(commands, Renew{Incarnation: w.inc, Counter: uint64(w.index)})
	}
	w.apply(append(commands, Tick{})...)
	if !w.s.Lease().Live(w.inc) {
		w.restartNode()
	}
}

// floodHistory lowers the history limit and posts many messages, so that entire conversations are evicted from
// memory.
func (w *level3Workload) floodHistory() {
	w.apply(SetSetting{setting.LimitAllMessages, 100, ""})
	for _, row := range w.s.Lease().Sessions() {
		post := Post{Session: row.ID, Token: w.s.Lease().Nick(row.Nick).Token, Room: room.Lobby, Text: "flood"}
		w.apply(slices.Repeat([]Command{post}, 20)...)
	}
}

// randomCommand returns a random command that is valid at the current feature level.
func (w *level3Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	switch n := w.rand.IntN(40); {
	case w.s.Level() < 3 || len(sessions) < 6 || n < 26:
		return w.randomLevel1Or2Command()
	case n < 33:
		return w.randomUserCommand(oneOf(w.level2Workload, sessions...))
	case n < 36:
		return w.randomMessageCommand(oneOf(w.level2Workload, sessions...))
	case n < 37:
		return w.randomErasureCommand(oneOf(w.level2Workload, sessions...))
	case n < 38:
		return w.randomSettingCommand()
	}
	return w.randomNodeCommand()
}

// randomLevel1Or2Command returns a random level 1 or level 2 command. At level 3 it also sets the fields that level 3
// added.
func (w *level3Workload) randomLevel1Or2Command() Command {
	drawn := w.level2Workload.randomCommand()
	switch command := drawn.(type) {
	case OpenCode: // real codes are random, so no two have the same proof
		binary.BigEndian.PutUint64(w.proof[:], w.rand.Uint64())
		command.Proof = w.proof
		return command
	case AddKey:
		command.Proof = w.proof
		return command
	}
	if w.s.Level() < 3 {
		if drawn.Kind() == KindAddMember { // a node that never starts would block the upgrade
			return Tick{}
		}
		return drawn
	}
	switch command := drawn.(type) {
	case Attach:
		command.For = oneOf(w.level2Workload, ForUser, ForUser, ForCommand, ForBot, ForPipe)
		return command
	case Post:
		command.Form = oneOf(w.level2Workload, Markdown, Verbatim, Here, Verbatim|Here)
		return command
	case Clear:
		command.Counted = w.rand.Uint64N(3)
		return command
	case RoomClear:
		command.Counted = w.rand.Uint64N(3)
		return command
	}
	return drawn
}

func (w *level3Workload) randomRetentionPeriod() id.Duration {
	return oneOf(w.level2Workload, 0, 0, room.RetainNothing, id.Second, id.Hour, 30*id.Day)
}

func (w *level3Workload) randomUserCommand(row lease.Session) Command {
	s, token, place := row.ID, w.s.Lease().Nick(row.Nick).Token, w.randomRoom()
	if rooms := w.s.Rooms().OfUser(row.Identity); len(rooms) > 0 && !w.oneIn(5) {
		place = oneOf(w.level2Workload, rooms...)
	}
	other := oneOf(w.level2Workload, append(w.s.Rooms().Members(place), row.Identity)...)
	return oneOf[Command](w.level2Workload,
		joinCommand(s, token, w.randomRoom()), joinCommand(s, token, w.randomRoom()), PartSafely{s, token, place},
		SetReadOnly{s, token, place, w.oneIn(3)}, RoomRetain{s, token, place, w.randomRetentionPeriod()},
		SetNotify{s, token, place, profile.Notify(w.rand.IntN(4))}, RoomBan{s, token, place, ban.Mute, other, id.Minute, ""},
		RoomUnban{s, token, place, ban.Mute, other}, Post{Session: s, Token: token, Room: place, Text: "@here", Form: Here},
		SetOwn{s, token, profile.Private, oneOf(w.level2Workload, profile.Everyone, profile.Registered, profile.Known)},
		SetOwn{s, token, oneOf(w.level2Workload, profile.Keywords, profile.Desktop, profile.Preview, profile.Title),
			oneOf(w.level2Workload, "", "on", "off", "osc9")},
	)
}

// randomMessageCommand returns a random reply, edit, reaction or deletion. The target message may be recent, or so
// old that it is only in the archive. If the author is connected, the command usually comes from the author.
func (w *level3Workload) randomMessageCommand(row lease.Session) Command {
	if len(w.rows) == 0 {
		return Tick{}
	}
	m := oneOf(w.level2Workload, w.rows[oneOf(w.level2Workload, 0, max(len(w.rows)-5, 0)):]...)
	for _, s := range w.s.Lease().Sessions() {
		if s.Identity == m.From && !w.oneIn(3) {
			row = s
		}
	}
	s, token := row.ID, w.s.Lease().Nick(row.Nick).Token
	reply := Post{Session: s, Token: token, Room: m.Place, Text: "a reply", ReplyTo: m.ID}
	if m.To != "" {
		reply.Room, reply.To = "", m.ToNick
	}
	return oneOf[Command](w.level2Workload,
		reply, Amend{s, token, m.Place, m.ID, oneOf(w.level2Workload, "", "edited")}, React{s, token, m.Place, m.ID, "+1", !w.oneIn(3)},
		DeleteMessage{s, token, m.Place, m.ID, m.Wall, m.From, m.Nick, m.To, m.ToNick},
	)
}

func (w *level3Workload) randomErasureCommand(row lease.Session) Command {
	by := oneOf(w.level2Workload, "", alice)
	floor := Watermark{Place: oneOf(w.level2Workload, "", w.randomRoom(), w.randomRoom()),
		Through: archival.End(oneOf(w.level2Workload, w.index/2, w.index-3, w.index+1))}
	if r, exists := w.s.Rooms().Room(floor.Place); exists && w.oneIn(2) {
		floor.Retention, floor.Made = oneOf(w.level2Workload, r.Retention, id.Hour), r.Made
	}
	return oneOf[Command](w.level2Workload,
		ForgetUser{oneOf(w.level2Workload, row.Identity, row.Identity, w.randomIdentity(), w.randomKey().Own(), ""), by},
		ForgetSelf{row.ID, w.s.Lease().Nick(row.Nick).Token},
		DeleteRoom{oneOf(w.level2Workload, w.randomRoom(), w.randomRoom(), ""), w.oneIn(2), by}, Retain{w.randomRoom(), w.randomRetentionPeriod(), by},
		Expire{oneOf(w.level2Workload, w.s.Retention(), w.s.Retention(), Retention{}), []Watermark{floor}},
	)
}

func (w *level3Workload) randomSettingCommand() Command {
	set := func(name setting.Name, values ...int64) Command {
		return SetSetting{name, oneOf(w.level2Workload, values...), ""}
	}
	return oneOf(w.level2Workload,
		set(setting.EraseWithin, 0, int64(id.Minute)), set(setting.RegistrationAuto, 0, 1), set(setting.LimitSessions, 1, 2, 3),
		set(setting.Here, 0, 1, 1), set(setting.HereInterval, 0, int64(id.Minute)), set(setting.HereMembers, 2, 50),
		set(setting.RetentionAge, 0, int64(id.Day)), set(setting.RetentionBytes, 0, 1<<30),
	)
}

// randomNodeCommand returns a random command that involves the shared secret or a host key. Each node name is shared
// by two node IDs, so that the log includes nodes that replace a member of the same name.
func (w *level3Workload) randomNodeCommand() Command {
	name, secret := fmt.Sprint("n", 3+w.rand.IntN(3)), oneOf(w.level2Workload, "one", "one", "one", "two", "")
	node := id.Node("SHA256:" + name + oneOf(w.level2Workload, "", "-new"))
	admit := AdmitMember{secret, node, name, name + oneOf(w.level2Workload, ":1", ":1", ":3"), name + ":2", oneOf(w.level2Workload, "", nodeB)}
	return oneOf[Command](w.level2Workload,
		SetSecret{secret, w.oneIn(2), oneOf(w.level2Workload, "", alice)}, PermitNode{name}, admit, admit, RemoveMember{node},
		LearnHostKey{w.randomIdentity().First(), oneOf[id.Fingerprint](w.level2Workload, "SHA256:next", "SHA256:later", ""), oneOf(w.level2Workload, "", "n1", "n2")},
	)
}
