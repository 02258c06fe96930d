package fsm

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/ban"
	"moniker/fsm/profile"
)

func (u testUser) wantPush(value, topic string) {
	u.st.t.Helper()
	if got := u.st.s.Profiles().OfUser(u.who); got.Get(profile.Push) != value || got.PushTopic != topic {
		u.st.t.Errorf("push is %q with the topic %q, want %q and %q", got.Get(profile.Push), got.PushTopic, value, topic)
	}
}

func TestPushTopicLastsUntilPushIsTurnedOff(t *testing.T) {
	st := newUpgradedHarness(t)
	u := st.logIn("alice", ForUser)
	out := u.mustApplyWithOutcome(SetPush{Value: profile.On, Topic: "first"})
	if len(out.Events) != 1 || strings.Contains(fmt.Sprint(out.Events), "first") {
		t.Errorf("want one event without the topic, got %v", out.Events)
	}
	u.mustApply(SetPush{Value: profile.Text, Topic: "second"})
	u.wantRefused(SetPush{Value: "loud", Topic: "second"}, BadValue)
	u.wantRefused(SetPush{Value: profile.On}, BadValue)
	u.wantRefused(SetOwn{Name: profile.Push, Value: profile.Off}, BadValue)
	st.reloadFromSnapshot()
	u.wantPush(profile.Text, "first")
	u.mustApply(SetOwn{Name: profile.Bell, Value: profile.Off})
	u.mustApply(SetPush{Value: profile.Off, Topic: "second"})
	u.wantPush(profile.Off, "")
}

func TestPushNeedsLevel5(t *testing.T) {
	newHarnessAtLevel(t, 4).logIn("alice", ForUser).wantRefused(SetPush{Value: profile.On, Topic: "first"}, NeedsLevel)
}

func TestEveryLossOfKeyRevokesPushTopicAtLevel5(t *testing.T) {
	const laptop = "SHA256:laptop"
	for _, c := range []struct {
		loss      Command
		allowlist bool
		again     Code
	}{
		{RemoveKey{Key: laptop}, false, OK},
		{RevokeKey{Who: alice, Key: laptop}, false, OK},
		{Ban{What: ban.Out, Subject: string(alice)}, false, NoSession},
		{DisallowKey{Key: laptop}, true, OK},
		{Disallow{Identity: alice}, true, NotAllowed},
		{LeaveTeam{Who: alice}, true, NotAllowed},
	} {
		t.Run(fmt.Sprintf("%T", c.loss), func(t *testing.T) {
			st := newHarnessAtLevel(t, 5)
			u := st.logInTeamMember("alice")
			if c.allowlist {
				st.enableAllowlistFor(u)
			}
			u.mustApply(SetPush{Value: profile.Text, Topic: "first"})
			u.mustApplyWithOutcome(AssignKey{Who: alice, Key: laptop})
			u.wantPush(profile.Text, "first")
			u.mustApplyWithOutcome(c.loss)
			u.wantPush(profile.Text, "")
			if got := st.applyCommand(u.s.Incarnation, SetPush{u.s, u.token, profile.On, "second"}).Code; got != c.again {
				t.Errorf("a new topic was answered %v, want %v", got, c.again)
			}
		})
	}
}

func TestPushTopicOutlivesKeyAndFromLevel7Lockout(t *testing.T) {
	const laptop = "SHA256:laptop"
	for _, c := range []struct {
		losses   []Command
		keptFrom uint64 // the first level that keeps the topic
	}{
		{[]Command{RemoveKey{Key: laptop}}, 6},
		{[]Command{RevokeKey{Who: alice, Key: laptop}}, 6},
		{[]Command{RetireKey{Who: alice, Key: laptop}}, 6},
		{[]Command{DisownKey{Who: alice, Key: laptop}}, 6},
		{[]Command{DisallowKey{Key: laptop}}, 6},
		{[]Command{DisallowKey{Key: laptop}, DisallowKey{Key: alice.First()}}, 7},
		{[]Command{DisallowKey{Key: alice.First()}, RevokeKey{Who: alice, Key: laptop}}, 7},
		{[]Command{Disallow{Identity: alice}}, 7},
		{[]Command{LeaveTeam{Who: alice}}, 7},
		{[]Command{RemoveKey{Key: laptop}, Ban{What: ban.Out, Subject: string(alice)}}, Newest + 1},
		{[]Command{LeaveTeam{Who: alice}, Ban{What: ban.Out, Subject: string(alice)}}, Newest + 1},
	} {
		for level := uint64(6); level <= Newest; level++ {
			st := newHarnessAtLevel(t, level)
			u := st.logInTeamMember("alice")
			st.enableAllowlistFor(u)
			u.mustApply(SetPush{Value: profile.Text, Topic: "first"})
			u.mustApplyWithOutcome(AssignKey{Who: alice, Key: laptop})
			for _, loss := range c.losses {
				u.mustApplyWithOutcome(loss)
			}
			st.reloadFromSnapshot()
			kept := level >= c.keptFrom
			if got := st.s.Profiles().OfUser(alice); (got.PushTopic == "first") != kept || got.PushTopicExposed != kept || !kept && got.PushTopic != "" {
				t.Errorf("at level %d, after %#v: %+v", level, c.losses, got)
			}
			if !kept {
				continue
			}
			if c.keptFrom == 7 {
				u.wantRefused(SetPush{Value: profile.On, Topic: "second"}, NotAllowed)
				st.enableAllowlistFor(u)
				u.wantPush(profile.Text, "first")
			}
			u.mustApply(SetPush{Value: profile.On, Topic: "second"})
			u.mustApply(SetPush{Value: profile.Text, Topic: "third"})
			u.wantPush(profile.Text, "second")
		}
	}
}
