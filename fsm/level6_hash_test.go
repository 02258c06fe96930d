package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// hashOfLevel6 is the hash that release 0.6.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel6 = "bfe53af0f8a0bc01ebcb84838b4cc7f5df4628ba5f12213ecbedf252d0ebc9ab"

// At level 6, every entry must have the same effect as in release 0.6.0. A sixth of the random logs start at each of
// the levels 1 to 6.
func TestLevel6ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum, seen := sha256.New(), map[kindAndCode]bool{}
	replay := func(seed, firstLevel uint64, applyLog func(level6Workload)) {
		w := level6Workload{level5Workload{newLevel4Workload(t, 6, seed, sum, seen)}}
		w.bootstrap(firstLevel)
		applyLog(w)
		w.endLog(seed)
	}
	replay(0, 5, level6Workload.applyUpgrade)
	replay(0, 6, level6Workload.applyRareCases)
	replay(0, 6, level6Workload.applyRareLevel5Cases)
	replay(0, 6, level6Workload.applyRarelyAcceptedCommands)
	replay(0, 6, level6Workload.applyKeyChanges)
	replay(0, 6, level6Workload.overflowRemovedKeys)
	replay(0, 6, level6Workload.swapLastKeys)
	replay(0, 6, level6Workload.applyCalls)
	for seed := range uint64(12) {
		replay(seed, 1+seed%6, func(w level6Workload) { w.applyRandomLog(seed*12, w.randomCommand) })
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel6 {
		t.Errorf("the hash is %s, in release 0.6.0 it was %s: a change to what an entry does must be conditional on "+
			"a newer level, as doc.go describes", got, hashOfLevel6)
	}
	wantAnswersSeen(t, 6, seen, slices.Concat(level4Refusals(), level5Refusals(), level6Refusals()))
}

// level6Refusals returns the refusals that level 6 added.
func level6Refusals() []kindAndCode {
	return []kindAndCode{{KindRetireKey, NotThere}, {KindRetireKey, LastKey}, {KindDisownKey, NotThere}, {KindDisownKey, KeyTaken}}
}

// level6Workload generates and applies level 6 logs. It extends level5Workload with retired and disowned keys and with
// calls. Its logs must never change, so it uses only the generators of the frozen levels.
type level6Workload struct{ level5Workload }

// hashAndRestoreSnapshot hashes the state, and continues the log from its snapshot.
func (w level6Workload) hashAndRestoreSnapshot() {
	fmt.Fprintln(w.sum, w.s.Check().Hash, w.s.Digest())
	w.reloadFromSnapshot()
}

// endLog checks the invariants and the feature level of the final state, and hashes that state.
func (w level6Workload) endLog(seed uint64) {
	w.t.Helper()
	if err := w.s.Invariants(); err != nil || w.s.Level() != w.level {
		w.t.Fatalf("seed %d: level %d: %v", seed, w.s.Level(), err)
	}
	w.hashAndRestoreSnapshot()
}

// applyUpgrade applies the same commands before and after the level is raised.
func (w level6Workload) applyUpgrade() {
	s, token := w.logIn(alice)
	w.apply(AddOperator{alice, "", ""})
	for range 2 {
		w.apply(SetPush{s, token, profile.On, "topic"}, AssignKey{alice, "SHA256:a", ""})
		w.apply(RetireKey{alice, "SHA256:a", false, ""}, RevokeKey{alice, "SHA256:a", ""}, DisownKey{alice, "SHA256:a", ""})
		w.apply(Post{Session: s, Token: token, Room: room.Lobby, Text: "@all", Form: Here | Call}, RaiseLevel{Level: 6})
		w.hashAndRestoreSnapshot()
	}
}

// applyRarelyAcceptedCommands applies commands of lower levels that are usually refused in the random logs.
func (w level6Workload) applyRarelyAcceptedCommands() {
	s, token := w.logIn(alice)
	w.apply(SetBot{s, token, true, []bot.Command{{Name: "remind"}}})
	s, token = w.logIn(bob)
	w.apply(CallBot{s, token, room.Lobby, alice, "remind", "5m tea"})
	w.apply(SetSecret{"one", false, ""}, RemoveMember{nodeB}, PermitNode{"n2"})
	w.advanceTime(31 * id.Day)
	w.apply(ForgetMember{nodeB})
}

// applyKeyChanges applies every pair of changes to a key, with and without an allowlist entry. The key has a session,
// and its user has a push topic and a pending code before each change.
func (w level6Workload) applyKeyChanges() {
	const key = id.Fingerprint("SHA256:laptop")
	s, token := w.logIn(alice)
	w.logIn(bob)
	changes := []Command{
		RetireKey{alice, key, false, bob}, RetireKey{alice, key, true, bob}, DisownKey{alice, key, bob}, RevokeKey{alice, key, bob},
		RemoveKey{s, token, key}, AssignKey{alice, key, bob}, AddKey{key, keyring.Proof{1}}, DisallowKey{key, bob},
		RetireKey{bob, key, false, ""}, DisownKey{bob, key, ""}, RevokeKey{bob, key, ""}, AssignKey{bob, key, ""},
	}
	for _, access := range []Command{Disallow{alice, ""}, Allow{alice, "", ""}} {
		for _, first := range changes {
			for _, second := range changes {
				w.apply(access, DisownKey{alice, key, ""}, DisownKey{bob, key, ""}, AssignKey{alice, key, ""})
				for _, change := range []Command{first, second} {
					w.logInWithKey(alice, key)
					w.apply(SetPush{s, token, profile.Text, fmt.Sprint("topic", w.index)}, OpenCode{s, token, keyring.Proof{1}}, change)
				}
			}
		}
	}

	// An exposed topic is deleted when push is turned off, and when its user loses access.
	for _, end := range []Command{SetPush{s, token, profile.Off, ""}, Disallow{alice, ""}, Ban{ban.Out, string(alice), 0, "", ""}} {
		w.apply(SetPush{s, token, profile.On, "last"}, AssignKey{alice, key, ""}, RetireKey{alice, key, false, ""})
		w.hashAndRestoreSnapshot()
		w.apply(end)
	}
}

func (w level6Workload) logInWithKey(who id.Identity, key id.Fingerprint) {
	w.logins++
	w.apply(Attach{Session: sessionID(w.inc, w.logins), Identity: who, Nick: nick(string(who)), By: key})
}

// overflowRemovedKeys removes more keys for each cause than the keyring keeps. Some removals have the same time.
func (w level6Workload) overflowRemovedKeys() {
	w.logIn(alice)
	w.apply(SetSetting{setting.LimitKeys, 2, ""}, AssignKey{alice, "SHA256:kept", ""}, RetireKey{alice, alice.First(), false, ""})
	for i := range 12 {
		if i == 6 {
			w.advanceTime(id.Second)
		}
		key := id.Fingerprint(fmt.Sprint("SHA256:", 99-i))
		removals := []Command{RevokeKey{alice, key, ""}, RetireKey{alice, key, false, ""}, RetireKey{alice, key, true, ""}}
		w.apply(AssignKey{alice, key, ""}, removals[i%3])
	}
	w.advanceTime(id.Second)
	w.apply(RevokeKey{alice, "SHA256:88", ""})
}

// swapLastKeys leaves two users without a key, and then gives each user the key of the other.
func (w level6Workload) swapLastKeys() {
	users, keys := []id.Identity{alice, bob}, []id.Fingerprint{"SHA256:a", "SHA256:b"}
	for i, who := range users {
		s, token := w.logIn(who)
		w.apply(JoinTeam{nick(string(who)), who, ""}, Allow{alice, "", ""}, SetPush{s, token, profile.On, "topic"})
		w.apply(AssignKey{who, keys[i], ""}, RetireKey{who, who.First(), false, ""}, RetireKey{who, keys[i], true, ""})
		w.apply(DisownKey{who, who.First(), ""}, DisownKey{who, keys[i], ""})
		w.logIn(who)
		w.apply(Allow{who, "", ""}, Disallow{who, ""}, RevokeKey{who, who.First(), ""})
	}
	w.hashAndRestoreSnapshot()
	for i, who := range users {
		w.apply(AssignKey{who, keys[1-i], ""})
		w.logInWithKey(who, keys[1-i])
		w.apply(DisownKey{who, keys[1-i], ""})
	}
	w.apply(LeaveTeam{alice, ""}, ForgetUser{bob, ""})
}

// applyCalls lets a member, a bot and a room operator call a room under each setting that restricts calls.
func (w level6Workload) applyCalls() {
	const robot, place = id.Identity("SHA256:robot"), "#ops"
	join := func(who id.Identity) Post {
		s, token := w.logIn(who)
		w.apply(Allow{who, "", ""}, joinCommand(s, token, place))
		return Post{Session: s, Token: token, Room: place, Text: "@all", Form: Here | Call}
	}
	byOperator, byMember, byBot := join(alice), join(bob), join(robot)
	w.apply(MarkBot{robot, true, ""})
	for _, set := range []SetSetting{
		{setting.Allowlist, 0, ""}, {setting.Allowlist, 1, ""}, {setting.HereMembers, 2, ""}, {setting.HereMembers, 3, ""},
		{setting.Here, 0, ""}, {setting.Here, 1, ""}, {setting.HereInterval, 0, ""},
	} {
		w.apply(set)
		// The calls come just before and exactly at the end of each interval, which pins its duration.
		for _, wait := range []id.Duration{id.Hour, id.Minute - 1, 1, 9*id.Minute - 1, 1} {
			w.advanceTime(wait)
			w.apply(byMember, byBot, byOperator)
		}
		w.hashAndRestoreSnapshot()
	}

	// A direct message and a refused post are not calls. A call needs no Here flag, and stays a call after an edit.
	w.advanceTime(id.Hour)
	s, token := byOperator.Session, byOperator.Token
	w.apply(Post{Session: s, Token: token, To: string(bob), Text: "@all", Form: Here | Call})
	w.apply(RoomBan{s, token, place, ban.Mute, bob, 0, ""}, byMember)
	w.apply(Post{Session: s, Token: token, Room: place, Text: "look", Form: Call})
	call := w.rows[len(w.rows)-1].ID
	w.apply(Amend{s, token, place, call, "edited"}, Amend{s, token, place, call, ""})
}

// applyRandomLog applies random entries, and raises the level after the given number of them.
func (w level6Workload) applyRandomLog(raiseAfter uint64, generate func() Command) {
	for i := range uint64(800) {
		if i == raiseAfter {
			w.apply(RaiseLevel{Level: w.level})
		}
		if i == 500 {
			w.hashAndRestoreSnapshot()
			w.floodHistory()
		}
		w.applyRandomEntry(generate)
	}
}

func (w level6Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	if len(sessions) == 0 || w.s.Level() < 6 || !w.oneIn(8) {
		return w.level5Workload.randomCommand()
	}
	return w.randomKeyChangeOrCall(oneOf(w.level2Workload, sessions...))
}

func (w level6Workload) randomKeyChangeOrCall(row lease.Session) Command {
	s, token, who := row.ID, w.s.Lease().Nick(row.Nick).Token, row.Identity
	key, by := oneOf(w.level2Workload, w.s.Keys().Prints(who)...), oneOf(w.level2Workload, "", alice)
	call := Post{Session: s, Token: token, Room: w.randomRoom(), Text: "@all", Form: Call | oneOf(w.level2Workload, Here, Verbatim)}
	return oneOf[Command](w.level2Workload,
		RetireKey{who, key, false, by}, RetireKey{who, key, true, by}, DisownKey{who, key, by}, RemoveKey{s, token, key},
		AssignKey{who, w.randomKey(), by}, call, call,
	)
}
