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
	"moniker/test/support/long"
)

// hashOfLevel2 is the hash that release 0.2.0 computes for the test logs. A code change that alters it would halt
// existing clusters.
const hashOfLevel2 = "4b617cd1fc6947607a6b8ad205db6182983bf1fcd4687b5cd9085c01227048aa"

// At level 2, every entry must have the same effect as in release 0.2.0. The logs start at level 1 and contain every
// command of both levels. The rolling hash covers answers, events and rows, and the digest covers the snapshot
// encoding.
func TestLevel2ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum := sha256.New()
	accepted := map[Kind]bool{KindBootstrap: true} // the harness applies Bootstrap during setup
	for seed := range uint64(24) {
		workload := &level1Workload{harness: newHarnessFoundedAt(t, 1).allowGuests(), rand: rand.New(rand.NewPCG(seed, 2)), inc: incA}
		c := &level2Workload{level1Workload: workload, accepted: accepted}
		c.mustApply(0, Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 2})
		c.restartNode()
		for i := range 500 {
			if i == int(seed)*5 {
				c.apply(RaiseLevel{Level: 2})
			}
			c.applyRandomEntry()
		}
		if err := c.s.Invariants(); err != nil || c.s.Level() != 2 {
			t.Fatalf("seed %d: level %d: %v", seed, c.s.Level(), err)
		}
		fmt.Fprintln(sum, c.s.Check().Hash, c.s.Digest())
	}
	for kind := KindLeaderStart; kind <= KindForgetMember; kind++ {
		if empty, _ := kind.spec(); !accepted[kind] {
			t.Errorf("no log has a %T that is accepted", empty)
		}
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel2 {
		t.Errorf("the hash is %s, in release 0.2.0 it was %s: a change to what an entry does needs a newer level", got, hashOfLevel2)
	}
}

// level2Workload generates and applies a pseudo-random level 2 log. It extends level1Workload with operators, bots
// and membership changes. Its logs must never change.
type level2Workload struct {
	*level1Workload
	accepted map[Kind]bool
}

func oneOf[T any](c *level2Workload, all ...T) T { return all[c.rand.IntN(len(all))] }

// apply applies an entry with these commands.
func (w *level2Workload) apply(commands ...Command) {
	var body []byte
	for _, command := range commands {
		body = w.nextProposal(w.inc, command).Encode(body)
	}
	w.index++
	out, err := w.s.Apply(w.index, w.term, EncodeEntry(nil, Stamp{Term: w.term, Now: w.now, Wall: id.Wall(w.now)}, len(commands), body))
	if err != nil {
		w.t.Fatal(err)
	}
	for i, a := range out.Answers {
		w.accepted[commands[i].Kind()] = w.accepted[commands[i].Kind()] || a.Code == OK
	}
}

func (w *level2Workload) restartNode() {
	m, _ := w.s.Members().Member(nodeA)
	w.inc = m.Incarnation + 1
	w.apply(Register{Node: nodeA, Incarnation: w.inc, Replaces: m.Incarnation, Version: 2})
}

func (w *level2Workload) applyRandomEntry() {
	w.advanceTime(id.Duration(w.rand.IntN(3)) * id.Second)
	if w.oneIn(40) {
		w.advanceTime(oneOf(w, 11*id.Second, 20*id.Minute, 20*id.Minute, 8*id.Day, 31*id.Day))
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

// randomCommand returns a random command that is valid at the current feature level.
func (w *level2Workload) randomCommand() Command {
	var command Command
	switch sessions, n := w.s.Lease().Sessions(), w.rand.IntN(20); {
	case len(sessions) < 6 || n < 8:
		command = w.randomLevel1Command()
	case n < 15:
		command = w.randomUserCommand(oneOf(w, sessions...), oneOf(w, sessions...))
	case n < 18:
		command = w.randomOperatorCommand(oneOf(w, sessions...))
	case n < 19:
		command = w.randomSettingCommand()
	default:
		command = w.randomNodeCommand()
	}
	if _, newer := RefuseNewer(command, min(w.s.Level(), 2)); newer {
		return Tick{}
	}
	if login, ok := command.(Attach); ok && w.s.Level() >= 2 {
		login.Address, login.For = fmt.Sprint("192.0.2.", w.rand.IntN(12)), oneOf(w, ForUser, ForUser, ForCommand)
		return login
	}
	return command
}

// randomNick returns one of eight nicknames for which users compete. The nicknames form look-alike pairs.
func (w *level2Workload) randomNick() lease.Nick {
	n := w.rand.IntN(8)
	return nickWithSkeletons(fmt.Sprint("name", n), fmt.Sprint("name", n/2))
}

func (w *level2Workload) randomUserCommand(row, other lease.Session) Command {
	s, token, place := row.ID, w.s.Lease().Nick(row.Nick).Token, w.randomRoom()
	if rooms := w.s.Rooms().OfUser(row.Identity); len(rooms) > 0 && !w.oneIn(5) {
		place = oneOf(w, rooms...)
	}
	kept, _ := w.s.Drafts().NewestOf(row.Identity)
	reads := []Position{{s.Number, place, id.Event{Index: w.index, Sub: 1}}}
	offered := []bot.Command{{Name: "remind", Usage: "TIME TEXT", Help: "say TEXT after TIME"}}
	called := other.Identity
	if bots := w.s.Bots().Bots(); len(bots) > 0 {
		called = oneOf(w, bots...).ID
	}
	var posted id.Event
	if last := w.s.History().Last(place, 3); len(last) > 0 {
		posted = last[0].ID
	}
	return oneOf[Command](w,
		Amend{s, token, place, posted, ""}, Join{s, token, "#alike", [2]string{"#a", "#a"}},
		Claim{s, w.randomNick()}, Claim{s, w.randomNick()}, ReleaseUnusedNick{s, token, w.randomNick().Key}, joinCommand(s, token, w.randomRoom()),
		endReasonAt(w.s.Level(), oneOf(w, LinkLost, SaidBye, ReleasedNick, Finished)).Leave(s, reads),
		SetIdle{s, w.oneIn(2), id.Minute}, SetOwn{s, token, profile.Lang, oneOf(w, "en", "zh", "xx", "")}, RemoveKey{s, token, w.randomKey()},
		SetTopic{s, token, place, oneOf(w, "", "disks")}, SetPrivate{s, token, place, w.oneIn(3)},
		SetSlow{s, token, place, oneOf(w, 0, 5*id.Second)}, SetRegistered{s, token, place, w.oneIn(3)},
		RoomOperator{s, token, place, other.Identity, !w.oneIn(3)}, RoomKick{s, token, place, other.Identity, "why"},
		RoomBan{s, token, place, ban.Mute, other.Identity, 0, ""}, RoomUnban{s, token, place, ban.Mute, other.Identity},
		RoomClear{s, token, place, other.Identity, 0},
		KeepDraft{s, token, draft.Text{Place: place, Lines: []string{strings.Repeat("a", oneOf(w, 1, 300, draft.MaxBytes))}}},
		TakeDraft{s, token, kept.Kept}, SetBot{s, token, !w.oneIn(4), offered[:w.rand.IntN(2)]},
		CallBot{s, token, place, called, oneOf(w, "remind", "remind", "other"), "5m tea"},
	)
}

func (w *level2Workload) randomKey() id.Fingerprint {
	return id.Fingerprint(fmt.Sprint("SHA256:key", w.rand.IntN(9)))
}

func (w *level2Workload) randomOperatorCommand(row lease.Session) Command {
	who, by := row.Identity, oneOf(w, "", alice)
	var act id.Event
	if acts := w.s.AuditLog().Entries(); len(acts) > 0 {
		act = oneOf(w, acts...).ID
	}
	return oneOf[Command](w,
		AddOperator{who, "note", by}, RemoveOperator{who}, Kick{row.ID, by}, FreeNick{row.Nick, by},
		ReserveNick{w.randomNick(), who, by}, SetKept{row.Nick, w.oneIn(2), by}, RenameNick{row.Nick, w.randomNick(), by},
		Ban{oneOf(w, ban.Out, ban.Mute), string(who), id.Minute, "why", by}, Unban{ban.Mute, string(who), by},
		Allow{who, "note", by}, Disallow{who, by}, SetMotd{oneOf(w, "", "maintenance"), by},
		BeginAuditEntry{by, "192.0.2.7", 1000, "carol", "ban add mallory"}, EndAuditEntry{act, audit.Result{Exit: 1, Error: "no"}},
		AssignKey{who, w.randomKey(), by}, RevokeKey{who, oneOf(w, w.randomKey(), who.First()), by}, MarkBot{who, !w.oneIn(3), by},
		RefuseNick{w.randomNick(), by}, PermitNick{w.randomNick().Key, by}, Clear{oneOf(w, "", w.randomRoom()), who, by, 0},
	)
}

// randomSettingCommand returns a command that changes a random setting, usually a limit that the workload reaches.
func (w *level2Workload) randomSettingCommand() Command {
	set := func(name setting.Name, values ...int64) Command { return SetSetting{name, oneOf(w, values...), ""} }
	return oneOf(w,
		set(setting.LimitPeople, 10, 15, 100), set(setting.LimitPeopleBytes, 16<<10, 40<<10, 1<<20), set(setting.LimitNames, 1, 2, 5),
		set(setting.LimitAllNames, 10, 100, 100), set(setting.LimitSessions, 1, 10), set(setting.LimitAllKeys, 10, 30),
		set(setting.LimitAllMessages, 100, 1000), set(setting.LimitAllBytes, 1, 1<<20), set(setting.LimitRoomMessages, 20, 1000),
		set(setting.LimitRoomBytes, 4<<10, 1<<20), set(setting.LimitTrail, 100, 1000), set(setting.LimitNameTrail, 5, 50),
		set(setting.LimitMembers, 3, 5), set(setting.LeaseGrace, 0, int64(id.Minute), int64(id.Day)),
		set(setting.KeepaliveHold, 0, int64(id.Hour)), set(setting.PageNames, 0, 1),
		set(setting.Registered, 0, 0, 0, 0, 0, 1), set(setting.Allowlist, 0, 0, 0, 0, 0, 1),
	)
}

// randomNodeCommand returns a random membership command. It adds no node before the feature level is raised, because
// the added nodes never start, and a member that has never started blocks RaiseLevel.
func (w *level2Workload) randomNodeCommand() Command {
	name, token := fmt.Sprint("n", 3+w.rand.IntN(3)), fmt.Sprint("t", w.rand.IntN(2))
	node := id.Node("SHA256:" + name)
	if w.s.Level() < 2 {
		return RemoveMember{nodeB}
	}
	return oneOf[Command](w,
		MakeToken{ID: token, Role: member.NonVoter, TTL: id.Hour}, RevokeToken{token}, AddMember{token, node, name, name + ":1", name + ":2"},
		SetRole{node, oneOf(w, member.Voter, member.NonVoter)}, RemoveMember{node}, ForgetMember{oneOf(w, node, nodeB)},
		oneOf[Command](w, Tick{}, Tick{}, Exit{w.inc}),
	)
}

// endReasonAt returns the reason that a log of the given level has for p. Level 1 knows only two reasons.
func endReasonAt(level uint64, p EndReason) EndReason {
	if level < 2 && p != ReleasedNick {
		return LinkLost
	}
	return p
}
