package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"math/rand/v2"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
	"moniker/test/support/long"
)

// hashOfLevel4 is the hash that release 0.4.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel4 = "d946e0a0e94976dfd3cc831b57885d482cdb505b5e2230faf96fadda4cb0e865"

// At level 4, every entry must have the same effect as in release 0.4.0. A quarter of the logs start at each of the
// levels 1 to 4. Every kind of command must be accepted at least once at level 4, and every refusal that the level
// added must occur.
func TestLevel4ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum, seen := sha256.New(), map[kindAndCode]bool{}
	scripted := newLevel4Workload(t, 4, 0, sum, seen)
	scripted.bootstrap(4)
	scripted.applyRareCases()
	scripted.overflowAuditLog()
	fmt.Fprintln(sum, scripted.s.Check().Hash, scripted.s.Digest())
	for seed := range uint64(24) {
		w := newLevel4Workload(t, 4, seed, sum, seen)
		w.bootstrap(1 + seed%4)
		for i := range uint64(800) {
			if i == seed*12 {
				w.apply(RaiseLevel{Level: 4})
			}
			if i%200 == 100 && seed%3 == 0 {
				w.floodHistory()
			}
			w.applyRandomEntry(w.randomCommand)
		}
		if err := w.s.Invariants(); err != nil || w.s.Level() != 4 {
			t.Fatalf("seed %d: level %d: %v", seed, w.s.Level(), err)
		}
		fmt.Fprintln(sum, w.s.Check().Hash, w.s.Digest())
	}
	wantAnswersSeen(t, 4, seen, level4Refusals())
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel4 {
		t.Errorf("the hash is %s, in release 0.4.0 it was %s: a change to what an entry does needs a newer level", got, hashOfLevel4)
	}
}

// kindAndCode is the kind of a command and the code of its answer.
type kindAndCode struct {
	kind Kind
	code Code
}

// level4Refusals returns the refusals that level 4 added.
func level4Refusals() []kindAndCode {
	return []kindAndCode{
		{KindKeepNick, OfTeam}, {KindReleaseUnusedNick, OfTeam}, {KindSetKept, OfTeam}, {KindFreeNick, OfTeam}, {KindRenameNick, OfTeam},
		{KindAddKey, OfTeam}, {KindAssignKey, OfTeam}, {KindJoinTeam, Taken}, {KindLeaveTeam, NotThere},
		{KindAllow, KeyDenied}, {KindAllow, TooMany}, {KindDisallow, NotThere}, {KindDisallowKey, NotThere},
		{KindAttach, NotAllowed}, {KindOpenCode, NotAllowed}, {KindForgetSelf, NoForget},
	}
}

// wantAnswersSeen checks that the logs of a level contain these refusals, and an accepted command of every kind.
func wantAnswersSeen(t *testing.T, level uint64, seen map[kindAndCode]bool, refusals []kindAndCode) {
	t.Helper()
	required := refusals
	for kind := KindLeaderStart; kind < kindEnd; kind++ {
		if kind.Level() <= level {
			required = append(required, kindAndCode{kind, OK})
		}
	}
	for _, want := range required {
		if empty, _ := want.kind.spec(); !seen[want] {
			t.Errorf("no log has a %T that is answered with %v at level %d", empty, want.code, level)
		}
	}
}

// level4Workload generates and applies a pseudo-random level 4 log. It extends level3Workload with a team and an
// allowlist that changes often. Its logs must never change, so it uses only the generators of the frozen levels.
type level4Workload struct {
	*level3Workload
	level uint64               // the highest level that the nodes support: 4, or more if a later workload extends this one
	seen  map[kindAndCode]bool // the answers at that level
}

func newLevel4Workload(t *testing.T, level, seed uint64, sum hash.Hash, seen map[kindAndCode]bool) *level4Workload {
	empty := &harness{t: t, s: New(), term: 1, next: map[id.Incarnation]uint64{}}
	level1 := &level1Workload{harness: empty, rand: rand.New(rand.NewPCG(seed, level))}
	level2 := &level2Workload{level1Workload: level1, accepted: map[Kind]bool{}}
	return &level4Workload{&level3Workload{level2Workload: level2, sum: sum}, level, seen}
}

// bootstrap creates a cluster of two nodes at the given feature level.
func (w *level4Workload) bootstrap(level uint64) {
	w.apply(Bootstrap{"c1", nodeA, "n1", "a:1", "a:2", level})
	w.restartNode()
	w.apply(MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour}, AddMember{"t", nodeB, "n2", "b:1", "b:2"})
	w.apply(Register{Node: nodeB, Incarnation: incB, Version: w.level}, SetSetting{setting.Guests, 1, ""})
}

// apply applies an entry with these commands. It hashes the archive changes and the size of the user data, because
// the rolling hash covers neither.
func (w *level4Workload) apply(commands ...Command) {
	out, archived := w.applyAndArchive(commands)
	if w.s.Level() == w.level {
		for i, a := range out.Answers {
			w.seen[kindAndCode{commands[i].Kind(), a.Code}] = true
		}
	}
	var e wire.Encoder
	archived.Serialize(e.Coder())
	w.sum.Write(e.Bytes())
	fmt.Fprintln(w.sum, out.Archive.Begins, w.s.UserBytes())
}

func (w *level4Workload) restartNode() {
	m, _ := w.s.Members().Member(nodeA)
	w.inc = m.Incarnation + 1
	w.apply(Register{Node: nodeA, Incarnation: w.inc, Replaces: m.Incarnation, Version: w.level})
}

// overflowAuditLog lets more users erase themselves than the audit log keeps.
func (w *level4Workload) overflowAuditLog() {
	for i := range 1010 {
		for range 2 {
			w.advanceTime(6 * id.Second)
			w.apply(Renew{Incarnation: w.inc, Counter: uint64(w.index)})
		}
		w.apply(ForgetSelf{}.By(w.logIn(id.Identity(fmt.Sprint("SHA256:leaver", i)))))
	}
}

// applyRareCases applies sequences of commands that the random logs seldom contain.
func (w *level4Workload) applyRareCases() {
	const robot, place = id.Identity("SHA256:robot"), "#team"
	aliceSession, aliceToken := w.logIn(alice)
	robotSession, robotToken := w.logIn(robot)
	bobSession, bobToken := w.logIn(bob)
	w.apply(joinCommand(aliceSession, aliceToken, place))
	w.apply(joinCommand(robotSession, robotToken, place), MarkBot{robot, true, ""})
	w.apply(joinCommand(bobSession, bobToken, place), Ban{ban.Mute, string(bob), 0, "", ""}, Unban{ban.Mute, string(bob), ""})

	// Alice leaves the team as a cluster operator with a pending code and without a listed key.
	w.apply(JoinTeam{nick(string(alice)), alice, ""}, AddOperator{alice, "", ""}, OpenCode{aliceSession, aliceToken, keyring.Proof{1}})
	w.apply(LeaveTeam{alice, ""}, SetSetting{setting.Allowlist, 1, ""})

	// The bot acts as operator of her room until bob has access. An appointment by bob needs room for two operators.
	setTopic := SetTopic{robotSession, robotToken, place, "disks"}
	w.apply(Allow{robot, "", ""}, setTopic, Allow{bob, "", ""}, setTopic, RoomOperator{bobSession, bobToken, place, bob, false})
	appoint := RoomOperator{bobSession, bobToken, place, robot, true}
	w.apply(SetSetting{setting.LimitRoomOps, 2, ""}, appoint, SetSetting{setting.LimitRoomOps, 3, ""}, appoint)
	w.apply(SetSetting{setting.Allowlist, 0, ""})
}

func (w *level4Workload) logIn(who id.Identity) (id.Session, id.Token) {
	w.logins++
	s := sessionID(w.inc, w.logins)
	w.apply(Attach{Session: s, Identity: who, Nick: nick(string(who))})
	return s, w.s.Lease().Nick(string(who)).Token
}

// applyRandomEntry applies an entry with a few commands from the generator.
func (w *level4Workload) applyRandomEntry(generate func() Command) {
	w.advanceTime(id.Duration(w.rand.IntN(3)) * id.Second)
	if w.oneIn(60) {
		w.advanceTime(oneOf(w.level2Workload, 11*id.Second, 20*id.Minute, 20*id.Minute, 8*id.Day, 91*id.Day))
	}
	if w.oneIn(60) {
		w.term++
		w.apply(LeaderStart{nodeA})
	}
	var commands []Command
	for range 1 + w.rand.IntN(6) {
		if command := generate(); w.mayPropose(command) {
			commands = append(commands, command)
		}
	}
	if !w.oneIn(4) {
		commands = append(commands, Renew{Incarnation: w.inc, Counter: uint64(w.index)})
	}
	w.apply(append(commands, Tick{})...)
	if !w.s.Lease().Live(w.inc) {
		w.restartNode()
	}
}

// mayPropose reports whether a command is valid at the current feature level. It rejects new members before the
// last upgrade, because a node that never starts would block it.
func (w *level4Workload) mayPropose(c Command) bool {
	if c.Kind() == KindAddMember || c.Kind() == KindAdmitMember {
		return w.s.Level() == w.level
	}
	_, newer := RefuseNewer(c, w.s.Level())
	return !newer
}

func (w *level4Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	switch n := w.rand.IntN(20); {
	case n < 9:
		return w.level3Workload.randomCommand()
	case n < 12:
		return w.randomAccessCommand()
	case n < 13:
		return w.randomSettingCommand()
	case n < 14 || len(sessions) < 6:
		return w.randomLogin()
	case n < 17:
		return w.randomAccountCommand(oneOf(w.level2Workload, sessions...))
	}
	return w.randomRoomCommand(oneOf(w.level2Workload, sessions...))
}

// randomColleague returns one of a few keys and its current owner, so that many commands concern the same users.
func (w *level4Workload) randomColleague() (id.Fingerprint, id.Identity) {
	key := id.Fingerprint(fmt.Sprintf("SHA256:%02d", w.rand.IntN(10)))
	if w.oneIn(4) {
		key = w.randomKey()
	}
	who, _ := w.s.Keys().Who(key)
	return key, who
}

// randomNickOf returns the user's team nickname, another nickname of the user, or a contested nickname.
func (w *level4Workload) randomNickOf(who id.Identity) lease.Nick {
	if name, onTeam := w.s.TeamNick(who); onTeam && !w.oneIn(3) {
		return name
	}
	return oneOf(w.level2Workload, nick(string(who)+"0"), nick(string(who)+"1"), w.randomNick())
}

func (w *level4Workload) randomLogin() Command {
	key, who := w.randomColleague()
	w.logins++
	login := Attach{Session: sessionID(w.inc, w.logins), Identity: who, Nick: w.randomNickOf(who), By: key}
	if w.s.Level() >= 3 {
		login.For = oneOf(w.level2Workload, ForUser, ForUser, ForCommand, ForBot, ForPipe)
	}
	return login
}

// randomAccessCommand returns an operator's command about the team, the allowlist or a user's keys.
func (w *level4Workload) randomAccessCommand() Command {
	key, who := w.randomColleague()
	otherKey, _ := w.randomColleague()
	name, by := w.randomNickOf(who), oneOf(w.level2Workload, "", alice)
	allow := Allow{key.Own(), oneOf(w.level2Workload, "", "laptop"), by}
	return oneOf[Command](w.level2Workload,
		allow, allow, allow, allow, Disallow{key.Own(), by}, DisallowKey{key, by},
		JoinTeam{name, who, by}, JoinTeam{name, key.Own(), by}, LeaveTeam{who, by},
		AssignKey{who, oneOf(w.level2Workload, otherKey, w.randomKey()), by}, RevokeKey{who, key, by}, AddKey{key, w.proof},
		oneOf[Command](w.level2Workload, SetKept{name.Key, w.oneIn(2), by}, FreeNick{name.Key, by}, ReserveNick{name, who, by}),
		RenameNick{name.Key, w.randomNickOf(who), by}, MarkBot{who, w.oneIn(2), by},
	)
}

func (w *level4Workload) randomSettingCommand() Command {
	set := func(name setting.Name, values ...int64) Command {
		return SetSetting{name, oneOf(w.level2Workload, values...), ""}
	}
	return oneOf(w.level2Workload,
		set(setting.Allowlist, 0, 1), set(setting.Allowlist, 0, 1), set(setting.LimitAllowed, 3, 100, 100), set(setting.Forget, 0, 1, 2),
		set(setting.RegistrationAuto, 0, 1), set(setting.HereInterval, 0), set(setting.LimitRoomOps, 2, 10),
	)
}

// randomAccountCommand returns a user's command whose effect depends on the team or the allowlist.
func (w *level4Workload) randomAccountCommand(row lease.Session) Command {
	s, token, name := row.ID, w.s.Lease().Nick(row.Nick).Token, w.randomNickOf(row.Identity)
	if w.oneIn(4) {
		binary.BigEndian.PutUint64(w.proof[:], w.rand.Uint64())
		return OpenCode{s, token, w.proof}
	}
	if w.oneIn(20) {
		return ForgetSelf{s, token}
	}
	return oneOf[Command](w.level2Workload,
		KeepNick{s, token, w.oneIn(2)}, ReleaseUnusedNick{s, token, name.Key}, Claim{s, name}, RemoveKey{s, token, row.Print()},
		Release{Session: s}, Detach{Session: s},
	)
}

// randomRoomCommand returns an @here, or a command that depends on who operates a room or changes it.
func (w *level4Workload) randomRoomCommand(row lease.Session) Command {
	s, token, place := row.ID, w.s.Lease().Nick(row.Nick).Token, oneOf(w.level2Workload, "#a", "#b")
	if !w.s.Rooms().In(place, row.Identity) || w.s.Level() < 3 {
		return joinCommand(s, token, place)
	}
	other := oneOf(w.level2Workload, w.s.Rooms().Members(place)...)
	return oneOf[Command](w.level2Workload,
		Post{Session: s, Token: token, Room: place, Text: "@here", Form: Here}, Part{s, token, place},
		SetTopic{s, token, place, "disks"}, RoomOperator{s, token, place, other, w.oneIn(3)},
		RoomKick{s, token, place, other, ""}, RoomBan{s, token, place, ban.Mute, other, id.Minute, ""},
	)
}
