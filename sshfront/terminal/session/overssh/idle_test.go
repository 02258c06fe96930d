package overssh

import (
	"strings"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestIdleUserIsAwayUntilTheyType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.IdleAway, int64(id.Second))
		one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		here, there := one.LogIn("alice"), two.LogIn("alice")
		here.WaitForText("#lobby alice> ")
		there.WaitForText("#lobby alice> ")
		fakecluster.WaitUntil(t, "away", func() bool { _, is := w.AwayStatus("alice"); return is })
		here.WaitForText(" away   ")
		there.WaitForText(" away   ")
		var before id.Index
		w.N1.View(func(st *fsm.State) { before = st.Applied() })
		w.Set(setting.IdleAway, int64(id.Hour)) // From here on, the idle state must not be reported repeatedly.
		there.Type("h")
		fakecluster.WaitUntil(t, "back", func() bool { _, is := w.AwayStatus("alice"); return !is })
		there.Type("ello\r")
		here.WaitForText("alice  hello")
		var after id.Index
		w.N1.View(func(st *fsm.State) { after = st.Applied() })
		if n := after - before; n > 4 { // One entry each for the setting, the two terminals and the message.
			t.Errorf("%d entries", n)
		}
	})
}

func TestOwnStatusRowShowsAwayOnEveryTerminal(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	here, there, bob := one.LogIn("alice"), two.LogIn("alice"), two.LogIn("bob")
	here.WaitForText("#lobby alice> ")
	there.WaitForText("#lobby alice> ")
	bob.WaitForText("#lobby bob> ")
	here.Type("/away lunch\r")
	here.WaitForText("You are away: lunch. /back ends it.")
	there.WaitForText(" away   ")
	here.Type("see you\r") // Posting does not clear an explicit /away.
	bob.WaitForText("alice  see you")
	bob.Type("/names\r")
	bob.WaitForText("alice (away), bob")
	bob.Type("/msg alice hello\r")
	bob.WaitForText("alice is away: lunch\r\n")
	there.Type("/back\r")
	there.WaitForText("You are back.")
	bob.Type("/names\r")
	bob.WaitForText("#lobby, 2: alice, bob")
	if _, is := w.AwayStatus("alice"); is {
		t.Error("she is away")
	}
}

// The result of /msg can arrive before the session has read the message's event. The away notice must still appear
// below the message.
func TestAwayNoticeAppearsBelowDirectMessage(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	alice.Type("/away lunch\r")
	alice.WaitForText("You are away: lunch. /back ends it.")
	w.PauseCommits()
	bob.Type("/msg alice hello\r")
	fakecluster.WaitUntil(t, "it is under way", func() bool { return w.PendingProposals() == 1 })
	w.ResumeCommits()
	s := bob.WaitForText("alice is away: lunch\r\n")
	if line := strings.Index(s, "[to alice]  hello"); line < 0 || line > strings.Index(s, "alice is away: lunch\r\n") {
		t.Errorf("the answer stands above its line:\n%s", s)
	}
}

func TestIgnoredUserIsHiddenOnAllTerminals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		here, there := one.LogIn("alice"), two.LogIn("alice")
		here.WaitForText("#lobby alice> ")
		there.WaitForText("#lobby alice> ")
		bob, mallory := two.LogIn("bob"), one.LogIn("mallory")
		bob.WaitForText("#lobby bob> ")
		mallory.WaitForText("#lobby mallory> ")
		for _, p := range []*fronttest.User{here, bob, mallory} {
			p.Type("/join #ops\r")
			p.WaitForText("#ops on n")
		}
		here.Type("/join #lobby\r")
		here.Type("/ignore mallory\r")
		here.WaitForText("You ignore mallory, under any nickname.")
		mallory.Type("alice: 1\r/msg alice 2\r/join #lobby\ralice: 3\r/nick innocent\ralice: 4\r/part #ops\r")
		mallory.WaitForText("You have left #ops.")
		bob.Type("/join #lobby\rover\r")
		for _, p := range []*fronttest.User{here, there} {
			s := p.WaitForText("bob  over\r\n")
			s = s[strings.Index(s, "mallory joined")+1:]
			if i := strings.Index(s, "under any nickname"); i > 0 {
				s = s[i:]
			}
			for _, not := range []string{"alice: ", "[mallory]", "innocent", "\a", "#ops 1", "mallory 1"} {
				if strings.Contains(s, not) {
					t.Errorf("%q in\n%q", not, s)
				}
			}
		}
		mallory.AssertNotShown("ignore")
		there.Type("\x04")
		there.WaitExit()
		mallory.Type("alice: 5\r")
		mallory.WaitForText("alice: 5\r\n")
		again := two.LogIn("alice")
		again.WaitForText("#lobby alice> ")
		syncTerminal(again, "end")
		again.AssertNotShown("alice: ")
		again.AssertNotShown("@innocent")
		again.Type("/unignore innocent\r")
		again.WaitForText("You no longer ignore innocent.")
		mallory.Type("alice: 6\r")
		again.WaitForText("innocent  alice: 6")
		here.WaitForText("innocent  alice: 6")
	})
}
