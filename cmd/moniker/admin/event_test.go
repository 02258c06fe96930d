package admin

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront"
)

func TestWatchShowsKeyChangesAndUpgrades(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAuditedClusterAtLevel(t, fsm.Newest-1)
		f.mustApply(inc3, fsm.SetSetting{Name: setting.Allowlist}) // the raise would otherwise store this value
		all, one := f.startWatch(f.commands(), sshfront.AdminRequest{}, ""), f.startWatch(f.commands(), sshfront.AdminRequest{}, "alice")
		f.mustApply(0, fsm.RaiseLevel{Level: fsm.Newest, By: alice})
		f.mustApply(inc3, fsm.AssignKey{Who: alice, Key: "SHA256:phone"})
		f.mustApply(inc3, fsm.RevokeKey{Who: alice, Key: "SHA256:phone"})
		synctest.Wait()
		upgraded := "10:52:08    upgraded  -             -  SHA256:JKd708Me  -     to " + newestLevelLine
		const keys = "10:52:08    key added  alice        -  SHA256:JKd708Me  -     SHA256:phone\n" +
			"10:52:08    key removed  alice      -  SHA256:JKd708Me  -     SHA256:phone\n"
		expectExactOutput(t, all.stop(), cli.Done, watchHeader+aliceAtStart+malloryAtStart+upgraded+keys, "")
		expectExactOutput(t, one.stop(), cli.Done, watchHeader+aliceAtStart+keys, "")
	})
}

func TestWatchShowsEveryEventKindNotExplicitlyExcluded(t *testing.T) {
	excluded := []turn.Kind{
		// ordinary chat activity
		turn.Said, turn.Reacted, turn.Unreacted, turn.BotCalled, turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged,
		turn.RoomJoined, turn.TopicSet, turn.RoomHidden, turn.RoomOpened, turn.RoomSlowed, turn.RoomForRegistered, turn.RoomForAll,
		turn.RoomReadOnly, turn.RoomWritable, turn.RoomRetained, turn.Expired, turn.Invited, turn.Uninvited,
		// changes that `audit` and `node list` already show
		turn.AuditEntryBegun, turn.MotdSet, turn.OperatorAdded, turn.OperatorRemoved, turn.TokenMade, turn.TokenSpent, turn.TokenRevoked,
		turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved,
	}
	synctest.Test(t, func(t *testing.T) {
		f := newEmptyCluster(t)
		for _, kind := range turn.Kinds() {
			w := f.startWatch(f.commands(), sshfront.AdminRequest{}, "-o json")
			f.events.publish([]turn.Event{{Kind: kind, Cause: turn.Kicked, By: alice}})
			synctest.Wait()
			out := w.stop().out
			if shown := out != ""; shown == slices.Contains(excluded, kind) || strings.Contains(out, `"event":""`) {
				t.Errorf("an event of kind %d is shown as %q", kind, out)
			}
		}
	})
}

func TestEveryRejectionCodeHasErrorMessage(t *testing.T) {
	// These rejection codes may fall back to the generic error message. Either admin commands never receive these
	// codes, or the command formats its own error.
	general := []fsm.Code{
		fsm.Stale, fsm.Superseded, fsm.Denied, fsm.NoSession, fsm.Fenced, fsm.NotInRoom, fsm.InUse, fsm.NotTheirs, fsm.NotByKey,
		fsm.NoSuchCode, fsm.LastKey, fsm.KeyTaken, fsm.NotAuthor, fsm.TooOld, fsm.NoGuests, fsm.Banned, fsm.Muted, fsm.TooSoon,
		fsm.Uninvited, fsm.NotOperator, fsm.LastOperator, fsm.NotAllowed, fsm.Alike, fsm.Outdated, fsm.HeldBack, fsm.Unwanted,
		fsm.Unregistered, fsm.ReadOnly, fsm.Unwelcome, fsm.NoForget,
	}
	for _, code := range fsm.Codes()[1:] {
		text := answerToError(fsm.Answer{Code: code, Refusal: &fsm.Refusal{}}, "x").Error()
		if strings.Contains(text, "the cluster refused") != slices.Contains(general, code) || strings.Contains(text, "unknown code") {
			t.Errorf("code %d has the text %q", code, text)
		}
	}
}

func TestSessionListShowsTypeOfEachSession(t *testing.T) {
	f := newEmptyCluster(t)
	for i, p := range []fsm.Purpose{fsm.ForUser, fsm.ForCommand, fsm.ForBot} {
		f.mustApply(inc1, fsm.Attach{Session: id.Session{Incarnation: inc1, Number: uint64(100 + i)}, Identity: alice, Nick: testNick("alice"), For: p})
	}
	table, json := f.run(noTerminal, "session list").out, f.run(noTerminal, "session list --json").out
	for _, purpose := range []string{"terminal", "command", "bot"} {
		if strings.Count(table, " "+purpose+"\n") != 1 || strings.Count(json, `"purpose":"`+purpose+`"`) != 1 {
			t.Errorf("there is not one %s in\n%s%s", purpose, table, json)
		}
	}
}
