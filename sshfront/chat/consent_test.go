package chat

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/keycode"
)

// action runs an operation without proposing it.
type action func(Actor) error

func leave(name string) action {
	return func(a Actor) error { return errorOf(a.Leave(name)) }
}

func makePublic(name string) action {
	return func(a Actor) error { return errorOf(a.WithPlace(name).SetPrivate(false)) }
}

func kick(name, user string) action {
	return func(a Actor) error { return errorOf(a.WithPlace(name).Kick(testUser(user), "")) }
}

func banUser(kind ban.Kind, name, user string) action {
	return func(a Actor) error { return errorOf(a.WithPlace(name).Ban(kind, testUser(user), 0, "")) }
}

func deleteAll(name, user string) action {
	return func(a Actor) error { return errorOf(a.WithPlace(name).DeleteAll(user)) }
}

func keep(name string, period id.Duration) action {
	return func(a Actor) error { return errorOf(a.WithPlace(name).SetRetention(period, "PERIOD")) }
}

func redeem(code keycode.Code) action {
	return func(a Actor) error { return a.ConfirmRedeemKeyCode(code) }
}

// claimWhileCutOff claims a nickname on a node that cannot know whether a /key add code is pending.
func claimWhileCutOff(nick string) action {
	return func(a Actor) error {
		a.Trouble = "n1 has no majority"
		return a.ConfirmNickIsNotKeyCode(testNick(nick))
	}
}

// newConsentCluster returns a cluster whose operator is alice. Its rooms are private, and have one message of each
// member. The rooms whose names end in 2 have a retention period.
func newConsentCluster(t *testing.T) *testCluster {
	w := newTestCluster(t)
	w.mustApply(testIncarnation, fsm.AddOperator{Identity: testUser("alice").ID})
	for _, row := range []string{"#own alice", "#own2 alice", "#far bob", "#far2 bob", "#away bob", "#crew alice bob carol", "#dev alice bob"} {
		name, list, _ := strings.Cut(row, " ")
		members := strings.Fields(list)
		w.join(name, members...)
		w.do(members[0], fsm.SetPrivate{Room: name, On: true}.By)
		if strings.HasSuffix(name, "2") {
			w.do(members[0], fsm.RoomRetain{Room: name, Retention: id.Day}.By)
		}
		for _, user := range members {
			w.post(user, name, "hello")
		}
	}
	w.Start = w.Start.Add(2 * time.Hour) // ages the messages without expiring a lease
	return w
}

func TestConfirmationCoversOnlyItsOwnQuestion(t *testing.T) {
	questions := map[string]struct {
		run  action
		text string
	}{
		"leave":                  {leave("#own"), "operators can export them"},
		"leave with retention":   {leave("#own2"), "permanently erases 1 message"},
		"kick":                   {kick("#far", "bob"), "no user can read its messages again"},
		"kick with retention":    {kick("#far2", "bob"), "permanently erases 1 message"},
		"ban":                    {banUser(ban.Out, "#away", "bob"), "last member of #away"},
		"open":                   {makePublic("#own"), "everybody enter #own"},
		"open another room":      {makePublic("#crew"), "everybody enter #crew"},
		"delete":                 {deleteAll("#crew", "bob"), "1 message of bob in #crew"},
		"delete of another user": {deleteAll("#crew", "carol"), "1 message of carol in #crew"},
		"delete in another room": {deleteAll("#dev", "bob"), "1 message of bob in #dev"},
		"keep":                   {keep("#crew", id.Hour), "3 messages now"},
		"keep nothing":           {keep("#crew", room.RetainNothing), "all messages of #crew"},
		"keep in another room":   {keep("#own", id.Hour), "1 message now"},
		"redeem":                 {redeem("K7QM2XWD9FHT"), "ends your present account"},
		"redeem another code":    {redeem("K7QM2XWD9FHA"), "ends your present account"},
		"nickname":               {claimWhileCutOff("K7QM2XWD9FH"), "mistyped code"},
		"another nickname":       {claimWhileCutOff("K7QM2XWD9FA"), "mistyped code"},
	}
	alice := newConsentCluster(t).beginLine("#lobby")
	for name, q := range questions {
		t.Run(name, func(t *testing.T) {
			a := alice
			a.PendingConfirmation = wantRefusal(t, q.run(a), q.text).ConfirmationKey
			for otherName, other := range questions {
				if err := other.run(a); (err == nil) != (otherName == name) {
					t.Errorf("%q as the next line: %v", otherName, err)
				}
			}
			program := alice
			program.Kind = clientkind.Bot
			if err := q.run(program); err != nil {
				t.Errorf("a program is asked: %v", err)
			}
		})
	}
}

func TestConfirmedKickDoesNotCoverNextLastMember(t *testing.T) {
	w := newConsentCluster(t)
	a := w.beginLine("#lobby")
	a.PendingConfirmation = wantRefusal(t, kick("#far", "bob")(a), "last member").ConfirmationKey
	w.do("bob", fsm.SetPrivate{Room: "#far"}.By)
	w.join("#far", "carol")
	w.do("bob", fsm.Part{Room: "#far"}.By)
	wantRefusal(t, kick("#far", "carol")(a), "last member")
}

func TestHarmlessActionsNeedNoConfirmation(t *testing.T) {
	a := newConsentCluster(t).beginLine("#lobby")
	for name, run := range map[string]action{
		"leave other members": leave("#crew"),
		"kick one of several": kick("#crew", "bob"),
		"mute last member":    banUser(ban.Mute, "#far", "bob"),
		"keep forever":        keep("#crew", 0),
		"keep long enough":    keep("#crew", id.Day),
		"ordinary nickname":   claimWhileCutOff("dave"),
	} {
		if err := run(a); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEmptyRoomNeedsConfirmationOnlyIfArchiveIsUnreadable(t *testing.T) {
	w := newTestCluster(t)
	w.mustApply(testIncarnation, fsm.AddOperator{Identity: testUser("alice").ID})
	w.join("#own", "alice")
	w.join("#far", "bob")
	w.do("alice", fsm.SetPrivate{Room: "#own", On: true}.By)
	asks := func(err error) bool { return err != nil && AsRefusal(err).ConfirmationKey != "" }
	for name, run := range map[string]action{
		"leave":  leave("#own"),
		"kick":   kick("#far", "bob"),
		"open":   makePublic("#own"),
		"delete": deleteAll("#own", "bob"),
		"keep":   keep("#own", id.Hour),
		"redeem": redeem("K7QM2XWD9FHT"),
	} {
		a := w.beginLine("#lobby")
		if err := run(a); asks(err) {
			t.Errorf("%s with a readable archive: %v", name, err)
		}
		a.Archive = unreadableArchive{}
		if err := run(a); !asks(err) {
			t.Errorf("%s with an unreadable archive: %v, want a question", name, err)
		}
	}
}

func TestMessagesOfIgnoredUsersCountAsLoss(t *testing.T) {
	w := newTestCluster(t)
	w.post("bob", "alice", "hello")
	w.do("alice", fsm.SetIgnored{Who: testUser("bob").ID, On: true}.By)
	wantRefusal(t, redeem("K7QM2XWD9FHT")(w.beginLine("#lobby")), "ends your present account")
}

func TestErasingAccountNeedsItsCodeEvenFromPrograms(t *testing.T) {
	for _, client := range []clientkind.Kind{clientkind.Terminal, clientkind.Pipe} {
		w := newTestCluster(t)
		w.mustApply(testIncarnation, fsm.SetSetting{Name: setting.Forget, Value: 1})
		a := w.beginLine("#lobby")
		a.Kind = client
		text, question, err := a.EraseAccountPrompt()
		if err != nil || !strings.HasSuffix(text, question) {
			t.Fatalf("EraseAccountPrompt = %q, %v, want a text that ends with %q", text, err, question)
		}
		code := strings.TrimPrefix(question, "/forget ")
		wantRefusal(t, errorOf(a.EraseAccount(code)), "Nothing was erased")
		a.PendingConfirmation = question
		wantRefusal(t, errorOf(a.EraseAccount("000000")), "Nothing was erased")
		if _, err := a.EraseAccount(code); err != nil {
			t.Error(err)
		}
	}
}
