package overssh

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestSuggestedCoOperatorIsLongestStandingHumanMember(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		heirOf := func(room string) string {
			s.WaitIdle()
			return p.MustSucceed(fronttest.Req{Do: "rooms", Room: room}).Places[0].Heir
		}
		s.AssertEqual("in the lobby", heirOf("#lobby"), "")
		s.AssertEqual("in bob's room", heirOf("#ops"), "")
		p.MustSucceed(fronttest.Req{Do: "join", Room: "#new"})
		s.AssertEqual("alone", heirOf("#new"), "")

		s.ApplyAsUser("robot", fsm.SetBot{Bot: true})
		for _, name := range []string{"robot", "mal", "dave", "bob"} { // only bob is connected
			s.JoinRoom(name, "new")
		}
		s.ApplyAdmin(fsm.Ban{What: ban.Mute, Subject: fronttest.OwnerID("mal")})
		s.AssertEqual("after a bot and a muted user", heirOf("#new"), fronttest.OwnerID("dave"))
		p.MustSucceed(fronttest.Req{Do: "op", Room: "#new", Nick: "dave"})
		s.AssertEqual("with an offline operator", heirOf("#new"), "")

		s.ApplyAdmin(fsm.Allow{Identity: testkey.ID("alice")}, fsm.Allow{Identity: testkey.ID("bob")}, fronttest.SettingCommand(setting.Allowlist, 1))
		s.AssertEqual("with an operator without access", heirOf("#new"), fronttest.OwnerID("bob"))
		p.MustSucceed(fronttest.Req{Do: "op", Room: "#new", Nick: "robot"})
		s.ApplyAdmin(fsm.Allow{Identity: testkey.ID("robot")})
		s.AssertEqual("with a bot as another operator", heirOf("#new"), "")
	})
}

func TestGuestIsNotSuggestedAsCoOperator(t *testing.T) {
	w := fakecluster.New(t)
	w.MustApply(w.N1.Inc, fronttest.SettingCommand(setting.Guests, 1))
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToOps("alice")
	guest := h.LogInGuest("gus")
	guest.WaitForText("#lobby")
	guest.Type("/join #ops\r")
	guest.WaitForText("#ops gus")
	h.LogInToOps("bob")
	w.N1.View(func(st *fsm.State) {
		if heir := chat.SuggestSecondOperator(st, "#ops", testkey.ID("alice")); heir != testkey.ID("bob") {
			t.Errorf("the heir is %q, want bob", heir)
		}
	})
}

func TestWhoisShowsNickQuotaOnlyToItsOwner(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		p := s.OpenJSONClient()
		spare := func(nick string) *int {
			return p.MustSucceed(fronttest.Req{Do: "whois", Nick: nick}).Users[0].SpareNames
		}
		s.AssertEqual("of another user", spare("bob"), (*int)(nil))
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "second"})
		s.AssertEqual("with a nickname in grace", *spare("second"), 4)
		p.MustSucceed(fronttest.Req{Do: "command", Text: "/register"})
		p.MustSucceed(fronttest.Req{Do: "nick", Nick: "third"})
		s.AssertEqual("with a registered nickname", *spare("third"), 3)
	})
}
