package admin

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

func TestWatchShowsKeysAndUpgrades(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := peopled(t)
		f.again()
		all, one := f.watch(f.commands(), Request{}, ""), f.watch(f.commands(), Request{}, "alice")
		f.ok(0, fsm.RaiseLevel{Level: fsm.Newest, By: alice})
		f.ok(inc3, fsm.AssignKey{Who: alice, Key: "SHA256:phone"})
		f.ok(inc3, fsm.RevokeKey{Who: alice, Key: "SHA256:phone"})
		synctest.Wait()
		const upgraded = "10:52:08    upgraded  -             -  SHA256:JKd708Me  -     to feature level 4\n"
		const keys = "10:52:08    key added  alice        -  SHA256:JKd708Me  -     SHA256:phone\n" +
			"10:52:08    key removed  alice      -  SHA256:JKd708Me  -     SHA256:phone\n"
		golden(t, all.end(), 0, watchHeader+upgraded+keys, "")
		golden(t, one.end(), 0, watchHeader+keys, "")
	})
}

func TestEveryEventIsWatchedOrLeftOutOnPurpose(t *testing.T) {
	left := []turn.Kind{
		// what users do in the chat
		turn.Said, turn.Reacted, turn.Unreacted, turn.BotCalled, turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged,
		turn.RoomJoined, turn.TopicSet, turn.RoomHidden, turn.RoomOpened, turn.RoomSlowed, turn.RoomForRegistered, turn.RoomForAll,
		turn.RoomReadOnly, turn.RoomWritable, turn.RoomRetained, turn.Expired, turn.Invited, turn.Uninvited,
		// what `audit` and `node list` show
		turn.ActBegun, turn.MotdSet, turn.OperatorAdded, turn.OperatorRemoved, turn.TokenMade, turn.TokenSpent, turn.TokenRevoked,
		turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved,
	}
	synctest.Test(t, func(t *testing.T) {
		f := empty(t)
		for _, kind := range turn.Kinds() {
			w := f.watch(f.commands(), Request{}, "-o json")
			f.events.publish([]turn.Event{{Kind: kind, Why: turn.Kicked, By: alice}})
			synctest.Wait()
			out := w.end().out
			if shown := out != ""; shown == slices.Contains(left, kind) || strings.Contains(out, `"event":""`) {
				t.Errorf("an event of kind %d is shown as %q", kind, out)
			}
		}
	})
}

func TestEveryRefusalHasAText(t *testing.T) {
	// Only the commands of sessions and nodes get these, or the caller has its own text for them.
	general := []fsm.Code{
		fsm.Stale, fsm.Superseded, fsm.Denied, fsm.NoSession, fsm.Fenced, fsm.NotInRoom, fsm.InUse, fsm.NotTheirs, fsm.NotByKey,
		fsm.NoSuchCode, fsm.LastKey, fsm.KeyTaken, fsm.NotAuthor, fsm.TooOld, fsm.NoGuests, fsm.Barred, fsm.Silenced, fsm.TooSoon,
		fsm.Uninvited, fsm.NotOperator, fsm.LastOperator, fsm.NotAllowed, fsm.Alike, fsm.Outdated, fsm.HeldBack, fsm.Unwanted,
		fsm.Unregistered, fsm.ReadOnly, fsm.Unwelcome, fsm.NoForget,
	}
	for _, code := range fsm.Codes()[1:] {
		text := refusal(fsm.Answer{Code: code, Refusal: &fsm.Refusal{}}, "x").Error()
		if strings.Contains(text, "the cluster refused") != slices.Contains(general, code) || strings.Contains(text, "unknown code") {
			t.Errorf("code %d has the text %q", code, text)
		}
	}
}

func TestSessionListShowsPurposes(t *testing.T) {
	f := peopled(t)
	f.again()
	f.ok(0, fsm.RaiseLevel{Level: fsm.Newest})
	for i, p := range []fsm.Purpose{fsm.ForUser, fsm.ForCommand, fsm.ForBot} {
		f.ok(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: uint64(100 + i)}, Identity: alice, Nick: nickOf("alice"), For: p})
	}
	table, json := f.run(0, "session list").out, f.run(0, "session list --json").out
	for _, purpose := range []string{"terminal", "command", "bot"} {
		if strings.Count(table, " "+purpose+"\n") != 1 || strings.Count(json, `"purpose":"`+purpose+`"`) != 1 {
			t.Errorf("there is not one %s in\n%s%s", purpose, table, json)
		}
	}
}
