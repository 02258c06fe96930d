package session_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestUserIsAwayUntilTheyType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.IdleAway, int64(id.Second))
		one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		here, there := one.Arrive("alice"), two.Arrive("alice")
		here.Sees("#lobby alice> ")
		there.Sees("#lobby alice> ")
		fakecluster.Until(t, "away", func() bool { _, is := w.Away("alice"); return is })
		here.Sees(" away   ")
		there.Sees(" away   ")
		var before id.Index
		w.N1.View(func(st *fsm.State) { before = st.Applied() })
		w.Set(setting.IdleAway, int64(id.Hour)) // and nothing of it is told again and again
		there.Types("h")
		fakecluster.Until(t, "back", func() bool { _, is := w.Away("alice"); return !is })
		there.Types("ello\r")
		here.Sees("alice  hello")
		var after id.Index
		w.N1.View(func(st *fsm.State) { after = st.Applied() })
		if n := after - before; n > 4 { // the setting, both terminals, the message
			t.Errorf("%d entries", n)
		}
	})
}

func TestOwnStatusRowShowsAwayOnEveryTerminal(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	here, there, bob := one.Arrive("alice"), two.Arrive("alice"), two.Arrive("bob")
	here.Sees("#lobby alice> ")
	there.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	here.Types("/away lunch\r")
	here.Sees("You are away: lunch. /back ends it.")
	there.Sees(" away   ")
	here.Types("see you\r") // it stays
	bob.Sees("alice  see you")
	bob.Types("/names\r")
	bob.Sees("alice (away), bob")
	bob.Types("/msg alice hello\r")
	bob.Sees("alice is away: lunch\r\n")
	there.Types("/back\r")
	there.Sees("You are back.")
	bob.Types("/names\r")
	bob.Sees("#lobby, 2: alice, bob")
	if _, is := w.Away("alice"); is {
		t.Error("she is away")
	}
}

// The answer can come before the session has read the event.
func TestAnswerStandsBelowTheLine(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	alice.Types("/away lunch\r")
	alice.Sees("You are away: lunch. /back ends it.")
	w.Hold()
	bob.Types("/msg alice hello\r")
	fakecluster.Until(t, "it is under way", func() bool { return w.Waiting() == 1 })
	w.Release()
	s := bob.Sees("alice is away: lunch\r\n")
	if line := strings.Index(s, "[to alice]  hello"); line < 0 || line > strings.Index(s, "alice is away: lunch\r\n") {
		t.Errorf("the answer stands above its line:\n%s", s)
	}
}

func TestIgnoredUserIsShownAtNoTerminal(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	here, there := one.Arrive("alice"), two.Arrive("alice")
	here.Sees("#lobby alice> ")
	there.Sees("#lobby alice> ")
	bob, mallory := two.Arrive("bob"), one.Arrive("mallory")
	bob.Sees("#lobby bob> ")
	mallory.Sees("#lobby mallory> ")
	for _, p := range []*fronttest.User{here, bob, mallory} {
		p.Types("/join #ops\r")
		p.Sees("#ops on n")
	}
	here.Types("/join #lobby\r")
	here.Types("/ignore mallory\r")
	here.Sees("You ignore mallory, under any name.")
	mallory.Types("alice: 1\r/msg alice 2\r/join #lobby\ralice: 3\r/nick innocent\ralice: 4\r/part #ops\r")
	mallory.Sees("You have left #ops.")
	bob.Types("/join #lobby\rover\r")
	for _, p := range []*fronttest.User{here, there} {
		s := p.Sees("bob  over\r\n")
		s = s[strings.Index(s, "mallory joined")+1:]
		if i := strings.Index(s, "under any name"); i > 0 {
			s = s[i:]
		}
		for _, not := range []string{"alice: ", "[mallory]", "innocent", "\a", "#ops 1", "mallory 1"} {
			if strings.Contains(s, not) {
				t.Errorf("%q in\n%q", not, s)
			}
		}
	}
	mallory.SawNot("ignore")
	there.Types("\x04")
	there.Ends()
	mallory.Types("alice: 5\r")
	mallory.Sees("alice: 5\r\n")
	again := two.Arrive("alice")
	again.Sees("#lobby alice> ")
	knows(again, "end")
	again.SawNot("alice: ")
	again.SawNot("@innocent")
	again.Types("/unignore innocent\r")
	again.Sees("You no longer ignore innocent.")
	mallory.Types("alice: 6\r")
	again.Sees("innocent  alice: 6")
	here.Sees("innocent  alice: 6")
}
