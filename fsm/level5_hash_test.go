package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm/audit"
	"moniker/fsm/ban"
	"moniker/fsm/draft"
	"moniker/fsm/forgotten"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/origin"
	"moniker/fsm/presence"
	"moniker/fsm/profile"
	"moniker/fsm/refused"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/fsm/users"
	"moniker/test/support/long"
)

// hashOfLevel5 is the hash that release 0.5.0 computes for the test logs. A code change that alters it would halt
// existing clusters or make their archives diverge.
const hashOfLevel5 = "d6ccaf4bc461da12406bf11c325eb9f8ae196638d71a963ee7f4852b977cd4fa"

// At level 5, every entry must have the same effect as in release 0.5.0. A fifth of the logs start at each of the
// levels 1 to 5.
func TestLevel5ReplayHashIsStable(t *testing.T) {
	long.SkipIfShort(t, "it replays long logs")
	t.Parallel()
	sum, seen := sha256.New(), map[kindAndCode]bool{}
	scripted := level5Workload{newLevel4Workload(t, 5, 0, sum, seen)}
	scripted.bootstrap(5)
	scripted.applyRareCases()
	scripted.applyRareLevel5Cases()
	fmt.Fprintln(sum, scripted.s.Check().Hash, scripted.s.Digest())
	inherited := false
	for seed := range uint64(20) {
		w := level5Workload{newLevel4Workload(t, 5, seed, sum, seen)}
		w.bootstrap(1 + seed%5)
		for i := range uint64(800) {
			if i == seed*12 {
				w.apply(RaiseLevel{Level: 5})
				inherited = inherited || w.hasInheritedKey()
			}
			if i == 500 && seed%3 == 0 {
				w.floodHistory()
			}
			w.applyRandomEntry(w.randomCommand)
		}
		if err := w.s.Invariants(); err != nil || w.s.Level() != 5 {
			t.Fatalf("seed %d: level %d: %v", seed, w.s.Level(), err)
		}
		fmt.Fprintln(sum, w.s.Check().Hash, w.s.Digest())
	}
	if got := hex.EncodeToString(sum.Sum(nil)); got != hashOfLevel5 {
		t.Errorf("the hash is %s, in release 0.5.0 it was %s: a change to what an entry does must be conditional on "+
			"a newer level, as doc.go describes", got, hashOfLevel5)
	}
	wantAnswersSeen(t, 5, seen, append(level4Refusals(), level5Refusals()...))
	if !inherited {
		t.Error("no log has an inherited key")
	}
}

// The replayed logs do not reach all bounds. TestWhatEachLevelMayProposeIsStable pins those of commands, and this test
// pins those of rows and entries.
func TestLevel5BoundsAreStable(t *testing.T) {
	for name, bound := range map[string]struct{ got, want int64 }{
		"MaxBatch": {MaxBatch, 256}, "MaxCommand": {MaxCommand, 32 << 10}, "MaxEntry": {MaxEntry, 1 << 20},
		"TickBudget": {TickBudget, 1000}, "MaxBan": {int64(MaxBan / id.Day), 3650}, "MaxSlow": {int64(MaxSlow / id.Second), 86400},
		"audit.MaxActs": {audit.MaxEntries, 10_000}, "audit.MaxBytes": {audit.MaxBytes, 4 << 20}, "audit.MaxByUsers": {audit.MaxByUsers, 1000},
		"draft.MaxEach": {draft.MaxEach, 72}, "draft.MaxAll": {draft.MaxAll, 4 << 20},
		"forgotten.MaxErasures": {forgotten.MaxErasures, 1000}, "origin.MaxAll": {origin.MaxAll, 5 << 20},
		"history.MaxReactions": {history.MaxReactions, 8}, "history.MaxReactors": {history.MaxReactors, 50},
		"member.MaxBarred": {member.MaxBlockedNames, 256}, "member.KeepRemoved": {int64(member.KeepRemoved / id.Day), 30},
		"people.Lines": {users.MaxKeyedPosts, 64}, "people.News": {users.MaxRemovalNotices, 8},
		"maxEvictedRows": {maxEvictedRows, 256}, "maxEvictedUsers": {maxEvictedUsers, 16},
		"MinKeeps": {int64(MinRetention / id.Second), 60}, "refused.Max": {refused.Max, 1000},
		"presence.MaxText": {presence.MaxText, 120}, "stream.Window": {stream.Window, 1024},
	} {
		if bound.got != bound.want {
			t.Errorf("%s is %d, in release 0.5.0 it was %d: keep it, and add another bound for a newer level", name, bound.got, bound.want)
		}
	}
}

// level5Refusals returns the refusals that level 5 added.
func level5Refusals() []kindAndCode {
	return []kindAndCode{
		{KindSetDefaultRoom, BadName}, {KindSetDefaultRoom, NotThere}, {KindSetDefaultRoom, Uninvited},
		{KindSetDefaultRoom, TooMany}, {KindSetDefaultRoom, Alike}, {KindSetDefaultRoom, Full}, {KindSetPrivate, BadName},
		{KindSetPush, BadValue}, {KindSetPush, NotAllowed}, {KindSetPush, Full}, {KindSetPush, Fenced}, {KindSetOwn, BadValue},
	}
}

// level5Workload generates and applies a pseudo-random level 5 log. It extends level4Workload with default rooms and
// push. Its logs must never change, so it uses only the generators of the frozen levels.
type level5Workload struct{ *level4Workload }

func (w level5Workload) hasInheritedKey() bool {
	return slices.ContainsFunc(w.s.ListedKeys(), func(a ban.Allowance) bool { return a.Inherited })
}

// applyRareLevel5Cases applies sequences of commands that the random logs seldom contain.
func (w level5Workload) applyRareLevel5Cases() {
	const carol, dave, place = id.Identity("SHA256:carol"), id.Identity("SHA256:dave"), "#news"

	// Carol joins a default room at her first login. Dave cannot, because it needs a registered nickname.
	w.apply(defaultRoomCommand(place, true), defaultRoomCommand("#other", true), AddOperator{carol, "", ""})
	s, token := w.logIn(carol)
	w.apply(KeepNick{s, token, true}, SetRegistered{s, token, place, true}, RoomRetain{s, token, place, id.Day})
	w.logIn(dave)
	w.apply(RoomBan{s, token, place, ban.Mute, dave, 0, ""}, RoomUnban{s, token, place, ban.Mute, dave}, RemoveOperator{carol})

	// Each way to lose a key or access revokes her topic.
	w.apply(Allow{carol, "", ""}, JoinTeam{nick(string(carol)), carol, ""})
	w.apply(AssignKey{carol, "SHA256:a", ""}, AssignKey{carol, "SHA256:b", ""}, AssignKey{carol, "SHA256:c", ""})
	for i, revoke := range []Command{
		RemoveKey{s, token, "SHA256:a"}, RevokeKey{carol, "SHA256:b", ""}, DisallowKey{"SHA256:c", ""}, Disallow{carol, ""},
		LeaveTeam{carol, ""},
	} {
		w.apply(Allow{carol, "", ""}, SetPush{s, token, profile.Text, fmt.Sprint("topic", i)}, revoke)
	}

	// Texts at and above their limits, which a new setting might lower.
	for _, extra := range []int{0, 1} {
		text := func(limit int) string { return strings.Repeat("a", limit+extra) }
		w.apply(SetAway{Session: s, Token: token, Away: true, Text: text(presence.MaxText)}, SetMotd{text(1000), ""})
		w.apply(Post{Session: s, Token: token, Room: room.Lobby, Text: text(4000)}, SetOwn{s, token, profile.Bio, text(200)})
	}

	// The default room outlives its last member, but not its status.
	w.apply(PartSafely{s, token, place}, defaultRoomCommand(place, false))
	w.apply(SetPush{s, token, profile.On, "last"}, Ban{ban.Out, string(carol), 0, "", ""})
}

func (w level5Workload) randomCommand() Command {
	sessions := w.s.Lease().Sessions()
	switch n := w.rand.IntN(20); {
	case n < 15 || len(sessions) == 0 || w.s.Level() < 5:
		return w.level4Workload.randomCommand()
	case n < 17:
		return w.randomDefaultRoomCommand(oneOf(w.level2Workload, sessions...))
	case n < 19:
		return w.randomPushCommand(oneOf(w.level2Workload, sessions...))
	}
	return w.randomUndefinedValue(oneOf(w.level2Workload, sessions...))
}

// randomDefaultRoomCommand returns a command that changes the default rooms, or whose effect depends on them.
func (w level5Workload) randomDefaultRoomCommand(row lease.Session) Command {
	s, token, place := row.ID, w.s.Lease().Nick(row.Nick).Token, w.randomRoom()
	by := oneOf(w.level2Workload, "", alice)
	set := SetDefaultRoom{place, [2]string{place, place}, !w.oneIn(3), by}
	return oneOf[Command](w.level2Workload,
		set, set, set, SetDefaultRoom{"#alike", [2]string{"#a", "#a"}, true, by},
		SetSetting{setting.LimitRooms, oneOf[int64](w.level2Workload, 2, 3, 50, 50), by},
		SetPrivate{s, token, place, w.oneIn(2)}, PartSafely{s, token, place}, RoomOperator{s, token, place, row.Identity, w.oneIn(2)},
		oneOf[Command](w.level2Workload, DeleteRoom{place, false, by}, ForgetUser{row.Identity, by}, Retain{place, id.Hour, by}),
	)
}

func (w level5Workload) randomPushCommand(row lease.Session) Command {
	s, token := row.ID, w.s.Lease().Nick(row.Nick).Token
	value := oneOf(w.level2Workload, profile.On, profile.On, profile.Text, profile.Text, profile.Off, "", "loud")
	topic := fmt.Sprint("topic", w.index)
	set := SetPush{s, token, value, topic}
	return oneOf[Command](w.level2Workload,
		set, set, set, set, set, SetPush{s, token, value, ""}, SetPush{s, token + 1, value, topic}, SetOwn{s, token, profile.Push, value},
	)
}

// randomUndefinedValue returns a command with a flag or a constant that release 0.5.0 decodes but does not define. A
// later level may give it a meaning, which it must not have at level 5.
func (w level5Workload) randomUndefinedValue(row lease.Session) Command {
	s, token := row.ID, w.s.Lease().Nick(row.Nick).Token
	login := w.randomLogin().(Attach)
	login.For = oneOf[Purpose](w.level2Workload, 4, 5)
	form := oneOf[Form](w.level2Workload, 4, 8) | oneOf(w.level2Workload, Markdown, Here)
	return oneOf[Command](w.level2Workload,
		login, Detach{Session: s, How: oneOf[EndReason](w.level2Workload, 4, 5)},
		Post{Session: s, Token: token, Room: room.Lobby, Text: "@all", Form: form},
		SetNotify{s, token, room.Lobby, oneOf[profile.Notify](w.level2Workload, 3, 4)},
	)
}
