package push_test

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func withPushText(c *sshfront.Config) { c.Push.CallText = true }

func (f *fixture) sayComing(name, room string) id.Event {
	return f.ApplyAsUser(name, fsm.Post{Room: room, Text: fsm.ComingText, Emote: true})
}

func TestAllClearHasTextOnlyForUserWhoIsComing(t *testing.T) {
	alice, bob := testkey.ID("alice"), testkey.ID("bob")
	withText, withoutText := []string{"#ops bob: alice: all clear"}, []string{"bob has mentioned you in #ops."}
	coming := func(then func(*fixture)) func(*fixture) {
		return func(f *fixture) {
			f.sayComing("alice", "#ops")
			then(f)
		}
	}
	for name, c := range map[string]struct {
		before func(*fixture)
		pushes []string
	}{
		"typed": {coming(func(*fixture) {}), withText},
		"tapped": {func(f *fixture) {
			call := f.call("bob", "#ops", "outage")
			f.expectWithin(atOnce, "#ops bob: outage")
			f.ApplyAdmin(fsm.Tap{Who: alice, Topic: "topic-of-alice", Place: "#ops", Call: call})
		}, withText},
		"59 minutes ago":     {coming(func(f *fixture) { f.Cluster.AdvanceAndRenew(59 * id.Minute) }), withText},
		"evicted by a storm": {coming(func(f *fixture) { f.PostNumberedLines(30) }), withText},

		"said nothing":      {func(*fixture) {}, withoutText},
		"said other things": {func(f *fixture) { f.Post("alice", "ops", fsm.ComingText) }, withoutText},
		"another user":      {func(f *fixture) { f.sayComing("carol", "#ops") }, withoutText},
		"61 minutes ago":    {coming(func(f *fixture) { f.Cluster.AdvanceAndRenew(61 * id.Minute) }), withoutText},
		"deleted": {func(f *fixture) {
			f.ApplyAsUser("alice", fsm.Amend{Place: "#ops", Of: f.sayComing("alice", "#ops")})
		}, withoutText},
		"evicted, and no archive": {coming(func(f *fixture) {
			f.PostNumberedLines(30)
			f.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		}), withoutText},
		"private room": {coming(func(f *fixture) {
			f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#ops", On: true})
		}), []string{"bob has mentioned you in a private room."}},

		"ignores the author":   {coming(func(f *fixture) { f.ApplyAsUser("alice", fsm.SetIgnored{Who: bob, On: true}) }), nil},
		"has left the room":    {coming(func(f *fixture) { f.ApplyAsUser("alice", fsm.Part{Room: "#ops"}) }), nil},
		"has left the team":    {coming(func(f *fixture) { f.ApplyAdmin(fsm.LeaveTeam{Who: alice}) }), nil},
		"banned from the room": {coming(func(f *fixture) { f.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: alice}) }), nil},
		"banned":               {coming(func(f *fixture) { f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: string(alice)}) }), nil},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
				f.subscribe("alice", "on")
				c.before(f)
				f.Post("bob", "ops", "alice: all clear")
				f.expectWithin(time.Minute, c.pushes...)
			}, withPushText)
		})
	}
}

func TestAllClearHasNoTextAfterNewerCall(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("alice", "on")
		f.sayComing("alice", "#ops")
		f.Post("bob", "ops", "alice: all clear")
		f.call("bob", "#spare", "checkout is down")
		f.expectWithin(atOnce, "#spare bob: checkout is down")
		f.expectWithin(time.Minute, "bob has mentioned you in #ops.")
	}, withPushText)
}

func TestComingShowsNoTextOfOtherPlaces(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("alice", "on")
		f.sayComing("alice", "#ops")
		f.ApplyAsUser("alice", fsm.Post{To: "bob", Text: fsm.ComingText, Emote: true})
		f.Post("bob", "ops", "alice: all clear")
		f.Post("bob", "spare", "alice: secret")
		f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "secret"})
		f.expectWithin(time.Minute, "bob has sent you a direct message.\nbob has mentioned you in #spare.\n#ops bob: alice: all clear")
	}, withPushText)
}

func TestAllClearHasNoTextWithoutPushText(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("alice", "on")
		f.sayComing("alice", "#ops")
		f.Post("bob", "ops", "alice: all clear")
		f.expectWithin(time.Minute, "bob has mentioned you in #ops.")
	})
}
