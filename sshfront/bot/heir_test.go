package bot_test

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/testkey"
)

func TestHeirIsTheLongestPersonWhileTheReaderRunsARoomAlone(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		heirOf := func(room string) string {
			s.Settle()
			return p.Done(fronttest.Req{Do: "rooms", Room: room}).Places[0].Heir
		}
		s.Equal("in the lobby", heirOf("#lobby"), "")
		s.Equal("in bob's room", heirOf("#ops"), "")
		p.Done(fronttest.Req{Do: "join", Room: "#new"})
		s.Equal("alone", heirOf("#new"), "")

		s.As("robot", fsm.SetBot{Bot: true})
		for _, name := range []string{"robot", "mal", "dave", "bob"} { // only bob is connected
			s.Joins(name, "new")
		}
		s.Operate(fsm.Ban{What: ban.Mute, Subject: fronttest.OwnerOf("mal")})
		s.Equal("after a bot and a muted user", heirOf("#new"), fronttest.OwnerOf("dave"))
		p.Done(fronttest.Req{Do: "op", Room: "#new", Nick: "dave"})
		s.Equal("with an offline operator", heirOf("#new"), "")

		s.Operate(fsm.Allow{Identity: testkey.ID("alice")}, fsm.Allow{Identity: testkey.ID("bob")}, fronttest.SettingTo(setting.Allowlist, 1))
		s.Equal("with an operator without access", heirOf("#new"), fronttest.OwnerOf("bob"))
		p.Done(fronttest.Req{Do: "op", Room: "#new", Nick: "robot"})
		s.Operate(fsm.Allow{Identity: testkey.ID("robot")})
		s.Equal("with a bot as another operator", heirOf("#new"), "")
	})
}

func TestGuestIsNoHeir(t *testing.T) {
	w := fakecluster.New(t)
	w.OK(w.N1.Inc, fronttest.SettingTo(setting.Guests, 1))
	h := fronttest.StartServer(t, w.N1, nil)
	h.InOps("alice")
	guest := h.Guest("gus")
	guest.Sees("#lobby")
	guest.Types("/join #ops\r")
	guest.Sees("#ops gus")
	h.InOps("bob")
	w.N1.View(func(st *fsm.State) {
		if heir := ops.Heir(st, "#ops", testkey.ID("alice")); heir != testkey.ID("bob") {
			t.Errorf("the heir is %q, want bob", heir)
		}
	})
}

func TestWhoisCountsOnlyTheReadersSpareNames(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		p := s.Program()
		spare := func(nick string) *int { return p.Done(fronttest.Req{Do: "whois", Nick: nick}).Users[0].SpareNames }
		s.Equal("of another user", spare("bob"), (*int)(nil))
		p.Done(fronttest.Req{Do: "nick", Nick: "second"})
		s.Equal("with a name in grace", *spare("second"), 4)
		p.Done(fronttest.Req{Do: "command", Text: "/register"})
		p.Done(fronttest.Req{Do: "nick", Nick: "third"})
		s.Equal("with a registered name", *spare("third"), 3)
	})
}
