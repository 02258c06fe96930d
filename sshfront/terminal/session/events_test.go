package session

import (
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/texts"
	"moniker/test/support/fakecluster"
)

func TestEveryEventKindIsShownOrListedAsHidden(t *testing.T) {
	notShown := []turn.Kind{
		turn.LeaderStarted, turn.NodeUp, turn.NodeDown, turn.MemberAdded, turn.MemberChanged, turn.MemberRemoved, // events about nodes
		turn.SettingSet, turn.OperatorAdded, turn.OperatorRemoved, turn.TokenMade, turn.TokenSpent, turn.TokenRevoked, // events for operators
		turn.Allowed, turn.NotAllowed, turn.LevelRaised, turn.AuditEntryBegun, turn.NickRefused, turn.NickPermitted,
		turn.Registered, turn.NotRegistered, turn.ProfileChanged, turn.IgnoresChanged, turn.PresenceChanged, // not shown, because the response to the command already confirms the change
		turn.Banned,    // the user's departure is shown instead
		turn.Unreacted, // not shown; the line that showed the reaction stays on the screen
		turn.BotCalled, // not shown, because only the bot receives this event
		turn.Forgotten, // the user's departure is shown instead
		turn.DefaultSet, turn.DefaultCleared,
		turn.ClosedDeleted, // not shown, because no user could read the deleted messages
		turn.Expired,       // expired messages stay on the screen
	}
	for _, kind := range turn.Kinds() {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			carols := id.Session{Incarnation: leaderNode, Number: 2} // Carol is a member of #ops and has logged out with /quit.
			token := r.cluster.Apply(leaderNode, fsm.Attach{Session: carols, Identity: idOf("carol"), Nick: nameOf("carol")}).Token
			r.apply(fsm.Join{Session: carols, Token: token, Room: "#ops", Skeletons: [2]string{"ops", "ops"}})
			r.apply(fsm.Detach{Session: carols, How: fsm.SaidBye})
			r.apply(fsm.SetTopic{Session: bobSession, Token: r.token("bob"), Room: "#ops", Text: "the message"})
			r.postAsBob("the message")
			index, of := r.cluster.Log.Index, r.cluster.Leader.History().Last("#ops", 1)[0].ID
			publish := func(e turn.Event) {
				index++
				e.ID = id.Event{Index: index, Sub: math.MaxUint32}
				r.cluster.Events.Publish([]turn.Event{e})
				r.cluster.Events.Wake()
				synctest.Wait()
			}
			publish(turn.Event{Kind: turn.RoomParted, Cause: turn.WasBanned, Identity: idOf("alice"), Place: "#old"})
			before := alice.out.Len()
			for _, who := range []string{"alice", "carol"} {
				for _, place := range []string{"#ops", "#old"} {
					for _, why := range []turn.Cause{0, turn.WasFree, turn.Quit, turn.NodeExpired} {
						publish(turn.Event{
							Kind: kind, Cause: why, Identity: idOf(who), Nick: who, Key: who, Place: place, To: idOf("alice"), Of: of,
							Text: "the message", Session: id.Session{Incarnation: leaderNode, Number: 9},
						})
					}
				}
			}
			if shown := alice.out.String()[before:]; (shown == "") != slices.Contains(notShown, kind) {
				t.Errorf("kind %d shows %q", kind, shown)
			}
		})
	}
}

func TestEveryUserFacingRefusalCodeHasText(t *testing.T) {
	forNodesAndOperators := []fsm.Code{
		fsm.OK, fsm.Superseded, fsm.Denied, fsm.NoSuchNode, fsm.NoSuchToken, fsm.LastVoter, fsm.InUse, fsm.Outdated, fsm.HeldBack,
	}
	st := fsm.New()
	u := texts.User{View: func(f func(*fsm.State)) { f(st) }, Node: "n1"}
	for _, code := range fsm.Codes() {
		if text := u.Refused(fsm.Answer{Code: code}); strings.HasPrefix(text, "n1 does not do that") != slices.Contains(forNodesAndOperators, code) {
			t.Errorf("%v: %q", code, text)
		}
	}
}

// The feed still has messages that were evicted from the history, so the reader must apply the later edit and delete
// events to them.
func TestLaggingSubscriberGetsNoDeletedTextAfterHistoryEviction(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
		r.cluster.FallBehind()
		for text, instead := range map[string]string{"hunter2": "", "tpyo": "corrected"} {
			r.postAsBob(text)
			of := r.cluster.Leader.History().Last("#ops", 1)[0].ID
			r.apply(fsm.Amend{Session: bobSession, Token: r.token("bob"), Place: "#ops", Of: of, Text: instead})
		}
		r.postAsBob("untouched")
		for range 300 {
			r.postAsBob("filler")
		}
		if n := len(r.cluster.Leader.History().Last("#ops", 1000)); n > 100 {
			t.Fatalf("the history has %d messages", n)
		}
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		if alice.outputContains("hunter2") || alice.outputContains("tpyo") || !alice.outputContains("corrected") || !alice.outputContains("untouched") {
			t.Errorf("alice was shown\n%.1000s", alice.out.String())
		}
	})
}
