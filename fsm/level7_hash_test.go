package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/long"
)

// hashOfLevel7 is the hash that release 0.8.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel7 = "459b9110072b5788655177b3fd5c96d684642a51f00fce82e09b922e09f078f8"

// At level 7, every entry must have the same effect as in release 0.8.0. One random log starts at each of the levels
// 1 to 7.
func TestLevel7ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum, seen := sha256.New(), map[kindAndCode]bool{}
	replay := func(seed, firstLevel uint64, applyLog func(level7Workload)) {
		w := level7Workload{level6Workload{level5Workload{newLevel4Workload(t, 7, seed, sum, seen)}}}
		w.bootstrap(firstLevel)
		applyLog(w)
		w.endLog(seed)
	}
	for _, firstLevel := range []uint64{1, 3, 6, 7} {
		for _, chosen := range level7ChosenSettings() {
			replay(0, firstLevel, func(w level7Workload) { w.applyUpgradeWith(chosen) })
		}
	}
	replay(0, 5, level7Workload.applyHeldBackUpgrade)
	for _, firstLevel := range []uint64{6, 7} {
		replay(0, firstLevel, level7Workload.applyAlertsInLargeRoom)
		replay(0, firstLevel, level7Workload.applyDirectCalls)
		replay(0, firstLevel, level7Workload.applyLockouts)
	}

	// The scripts of the lower levels need an open server.
	for _, applyLog := range []func(level7Workload){
		level7Workload.applyRareCases, level7Workload.applyRareLevel5Cases, level7Workload.applyRarelyAcceptedCommands,
		level7Workload.applyKeyChanges, level7Workload.overflowRemovedKeys, level7Workload.swapLastKeys, level7Workload.applyCalls,
	} {
		replay(0, 7, func(w level7Workload) {
			w.apply(SetSetting{setting.Allowlist, 0, ""})
			applyLog(w)
		})
	}
	for seed := range uint64(7) {
		replay(seed, 1+seed, func(w level7Workload) { w.applyRandomLog(seed*12, w.randomCommand) })
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel7 {
		t.Errorf("the hash is %s, in release 0.8.0 it was %s: a change to what an entry does must be conditional on "+
			"a newer level, as doc.go describes", got, hashOfLevel7)
	}
	wantAnswersSeen(t, 7, seen, slices.Concat(level4Refusals(), level5Refusals(), level6Refusals(), level7Refusals()))
}

// level7Refusals returns the refusals that the raise to level 7 causes, apart from those that level4Refusals has.
func level7Refusals() []kindAndCode {
	return []kindAndCode{{KindExpire, BadValue}, {KindRegister, Outdated}}
}

// level7ChosenSettings returns what an operator may have set before the raise: nothing, or the old default, the new
// default or another value of a setting. The last row is the mark of SuspendLogins, on which only Tap may depend.
func level7ChosenSettings() [][]Command {
	return [][]Command{
		nil,
		{SetSetting{setting.Allowlist, 0, alice}},
		{SetSetting{setting.Allowlist, 1, alice}},
		{SetSetting{setting.Forget, 1, alice}, SetSetting{setting.RetentionBytes, 4e9, alice}},
		{SetSetting{setting.Forget, 0, alice}, SetSetting{setting.RetentionBytes, 0, alice}},
		{SetSetting{setting.RetentionBytes, 5000, alice}},
		{SetSetting{setting.Allowlist, 1, "restore"}},
	}
}

// level7Workload generates and applies level 7 logs. It extends level6Workload with the new defaults, direct calls,
// alerts in large rooms and lockouts. Its logs must never change, so it uses only the generators of the frozen levels.
type level7Workload struct{ level6Workload }

// logInListed adds a user to the allowlist, and logs the user in.
func (w level7Workload) logInListed(who id.Identity) (id.Session, id.Token) {
	w.apply(Allow{who, "", ""})
	return w.logIn(who)
}

// applyUpgradeWith probes the settings before the raise, after it, and in a state that is restored from a snapshot.
// The entry of the raise also has commands before and after it, and a second raise that must change nothing.
func (w level7Workload) applyUpgradeWith(chosen []Command) {
	for _, set := range chosen {
		w.apply(set)
	}
	w.probeDefaults()
	unlimited := Expire{Under: Retention{}}
	w.apply(unlimited, RaiseLevel{7, bob}, unlimited, RaiseLevel{7, alice})
	w.probeDefaults()
	w.hashAndRestoreSnapshot()
	w.probeDefaults()
}

// probeDefaults applies commands whose answers show the settings allowlist, forget and retention.bytes.
func (w level7Workload) probeDefaults() {
	w.advanceTime(id.Minute)
	w.logIn(id.Identity(fmt.Sprint("SHA256:stranger", w.index)))
	w.apply(ForgetSelf{}.By(w.logInListed(id.Identity(fmt.Sprint("SHA256:leaver", w.index)))))
	for _, limit := range []int64{0, 5000, 4e9} {
		w.apply(Expire{Under: Retention{Bytes: limit}})
	}
}

// applyHeldBackUpgrade applies a raise to level 6 and a refused raise to level 7, which both store no setting. After
// the raise to level 7, the previous release cannot start.
func (w level7Workload) applyHeldBackUpgrade() {
	w.apply(Register{Node: nodeB, Incarnation: incB + 1, Replaces: incB, Version: 6})
	w.apply(RaiseLevel{Level: 6}, RaiseLevel{Level: 7})
	w.hashAndRestoreSnapshot()
	w.probeDefaults()
	w.apply(Register{Node: nodeB, Incarnation: incB + 2, Replaces: incB + 1, Version: 7}, RaiseLevel{Level: 7})
	w.apply(Register{Node: nodeB, Incarnation: incB + 3, Replaces: incB + 2, Version: 6})
	w.probeDefaults()
}

// applyAlertsInLargeRoom alerts a room that has as many members as the default of here.members allows, and then one
// more. It repeats the alerts after each change of the level or the settings.
func (w level7Workload) applyAlertsInLargeRoom() {
	const robot, place = id.Identity("SHA256:robot"), "#all"
	join := func(who id.Identity) []Command {
		s, token := w.logInListed(who)
		w.apply(joinCommand(s, token, place))
		here := Post{Session: s, Token: token, Room: place, Text: "@here", Form: Here}
		call := Post{Session: s, Token: token, Room: place, Text: "@all", Form: Here | Call}
		return []Command{here, call, call}
	}
	byOperator, byMember, byBot := join(alice), join(bob), join(robot)
	w.apply(MarkBot{robot, true, ""})
	alert := func() {
		for _, posts := range [][]Command{byMember, byBot, byOperator} {
			w.advanceTime(id.Hour)
			w.apply(posts...)
		}
	}
	for i := range 47 {
		join(id.Identity(fmt.Sprint("SHA256:member", i)))
	}
	alert()
	join("SHA256:last")
	alert()
	closed, open := SetSetting{setting.Allowlist, 1, ""}, SetSetting{setting.Allowlist, 0, ""}
	for _, change := range []Command{
		closed, RaiseLevel{Level: 7}, open, closed,
		SetSetting{setting.Here, 0, ""}, SetSetting{setting.Here, 1, ""},
		SetSetting{setting.HereMembers, 50, ""}, SetSetting{setting.HereMembers, 51, ""}, open,
	} {
		w.apply(change)
		alert()
		w.hashAndRestoreSnapshot()
	}
}

// applyDirectCalls sends direct messages with each flag after each change of the level or the settings.
func (w level7Workload) applyDirectCalls() {
	const robot, absent = id.Identity("SHA256:robot"), id.Identity("SHA256:absent")
	absentSession, _ := w.logInListed(absent)
	botSession, botToken := w.logInListed(robot)
	bobSession, bobToken := w.logInListed(bob)
	s, token := w.logInListed(alice)
	w.apply(Detach{Session: absentSession}, MarkBot{robot, true, ""}, AddOperator{alice, "", ""})
	call := func(to id.Identity) Post {
		return Post{Session: s, Token: token, To: string(to), Text: "wake up", Form: Call}
	}
	for _, change := range []Command{
		RaiseLevel{Level: 6}, SetSetting{setting.Allowlist, 1, ""}, RaiseLevel{Level: 7}, SetSetting{setting.Here, 0, ""},
		SetSetting{setting.Allowlist, 0, ""}, SetSetting{setting.Here, 1, ""}, SetSetting{setting.Allowlist, 1, ""},
	} {
		w.apply(change)
		for _, form := range []Form{Markdown, Here, Call, Here | Call, Verbatim | Call} {
			post := call(bob)
			post.Form = form
			w.apply(post, post.By(botSession, botToken))
		}
		w.apply(call(alice).By(bobSession, bobToken), call(absent), call(alice))
		w.hashAndRestoreSnapshot()
	}

	// Direct calls and the calls of a room do not delay each other.
	w.apply(call(bob), Post{Session: s, Token: token, Room: room.Lobby, Text: "@all", Form: Call}, call(bob))

	// A call can be a reply or an emote, is posted once if it is retried, and stays a call after a change.
	first := w.rows[len(w.rows)-1]
	reply := call(bob)
	reply.ReplyTo, reply.Emote, reply.IdempotencyKey = first.ID, true, "once"
	w.apply(reply, reply, Amend{s, token, first.Place, first.ID, "edited"}, React{bobSession, bobToken, first.Place, first.ID, "+1", true})
	w.hashAndRestoreSnapshot()
	w.apply(Amend{s, token, first.Place, first.ID, ""})

	// A call is refused if a direct message would be. An ignore list and the allowlist entries do not matter.
	fromBob := call(absent).By(bobSession, bobToken)
	w.apply(SetIgnored{bobSession, bobToken, alice, true}, call(bob))
	w.apply(SetOwn{bobSession, bobToken, profile.Private, profile.Registered}, call(bob).By(botSession, botToken))
	w.apply(Ban{ban.Mute, string(bob), 0, "", ""}, fromBob, Unban{ban.Mute, string(bob), ""})
	w.apply(Disallow{absent, ""}, fromBob, Disallow{bob, ""}, fromBob)
}

// applyLockouts takes a user's last allowlist entry in each possible way, after each change of the level or the
// allowlist setting. The user has a push topic and a pending code, and chooses a topic again after the lockout.
func (w level7Workload) applyLockouts() {
	for _, change := range []Command{RaiseLevel{Level: 6}, RaiseLevel{Level: 7}, SetSetting{setting.Allowlist, 1, ""}} {
		w.apply(change)
		for way := range 7 {
			who := id.Identity(fmt.Sprint("SHA256:user", w.index))
			key := id.Fingerprint(who + "-laptop")
			s, token := w.logInListed(who)
			w.apply(JoinTeam{nick(string(who)), who, ""}, AssignKey{who, key, ""})
			w.apply(SetPush{s, token, profile.Text, "first"}, OpenCode{s, token, keyring.Proof{byte(way)}})
			lockout := []Command{
				Disallow{who, bob}, LeaveTeam{who, bob}, DisallowKey{key, bob},
				RevokeKey{who, key, bob}, RetireKey{who, key, false, bob}, DisownKey{who, key, bob}, RemoveKey{s, token, key},
			}[way]
			if way >= 2 { // these commands take only one key
				w.apply(DisallowKey{who.First(), ""})
			}
			w.apply(lockout)
			w.hashAndRestoreSnapshot()
			w.apply(Allow{who, "", ""}, SetPush{s, token, profile.On, "second"}, Disallow{who, ""})

			// A ban or an erasure deletes the topic that the lockout has kept.
			w.apply([]Command{Ban{ban.Out, string(who), 0, "", ""}, ForgetUser{who, ""}, Allow{who, "", ""}}[way%3])
		}
	}
}

func (w level7Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	if len(sessions) == 0 || !w.oneIn(12) {
		return w.level6Workload.randomCommand()
	}
	from, to := oneOf(w.level2Workload, sessions...), oneOf(w.level2Workload, sessions...)
	form := Call | oneOf(w.level2Workload, Markdown, Here)
	return Post{Session: from.ID, Token: w.s.Lease().Nick(from.Nick).Token, To: to.Nick, Text: "wake up", Form: form}
}
