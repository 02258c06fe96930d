package moves

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// twoNodes is a fake cluster whose replica can fall behind.
type twoNodes struct {
	*fakecluster.Cluster
	old, next       *fronttest.Server
	oldLog, nextLog fake.Tape
}

func withTwoNodes(t *testing.T, test func(*testing.T, *twoNodes)) {
	synctest.Test(t, func(t *testing.T) {
		w := &twoNodes{Cluster: fakecluster.NewLagging(t)}
		w.old = fronttest.StartServer(t, w.N1, logTo(&w.oldLog))
		w.next = fronttest.StartServer(t, w.N2, logTo(&w.nextLog))
		test(t, w)
	})
}

func logTo(log *fake.Tape) func(*sshfront.Config) {
	return func(c *sshfront.Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: log}) }
}

func sendHello(server *fronttest.Server, nick, replaces string) *fronttest.Bot {
	b := server.OpenBotSubsystem(nick, nick)
	b.Send(fmt.Sprintf(`{"do":"hello","version":1,"replaces":%q}`, replaces))
	return b
}

func (w *twoNodes) countSessions(nick string) int {
	synctest.Wait()
	return fsm.Query(w.N1.View, func(st *fsm.State) int { return len(st.Lease().SessionsOf(testkey.ID(nick))) })
}

func assertContains(t *testing.T, what, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) || strings.Contains(text, "operator") {
		t.Errorf("%s must contain %q and name no operator:\n%s", what, want, text)
	}
}

func TestReplacedSessionEndsWithoutNamingOperator(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		witness := w.next.LogInBot("bob", "")
		first := sendHello(w.old, "alice", "")
		sendHello(w.next, "alice", first.WaitForEvent("hello").Session).WaitForEvent("hello")

		assertContains(t, "the bye", first.WaitForEvent("bye").Text, "its client has moved to another node")
		synctest.Wait()
		assertContains(t, "the old node's log", w.oldLog.String(), `because="the client has moved"`)
		assertContains(t, "the next node's log", w.nextLog.String(), "moved: name=alice")
		witness.WaitForEvent("disconnected")
		event := strings.Split(witness.Out.String(), "\n")[witness.LinesRead-1]
		assertContains(t, "the event of another user", event, `"client moved"`)
		if strings.Contains(event, `"by"`) {
			t.Errorf("the event names an actor: %s", event)
		}
	})
}

func TestHelloEndsNoOtherSession(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		ofBob := sendHello(w.old, "bob", "").WaitForEvent("hello").Session
		sendHello(w.old, "alice", "").WaitForEvent("hello")
		own := w.Seats()[0].Holds().Session
		own.Incarnation = fakecluster.Incarnation2 // the first session of the next node
		names := []string{string(host.NameOf(own)), ofBob, "", "0-0", "no name"}
		for _, name := range names {
			sendHello(w.next, "alice", name).WaitForEvent("hello")
		}
		if alice, bob := w.countSessions("alice"), w.countSessions("bob"); alice != 1+len(names) || bob != 1 {
			t.Errorf("alice has %d sessions and bob %d, want %d and 1", alice, bob, 1+len(names))
		}
	})
}

func TestNodeThatIsBehindEndsReplacedSession(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		w.FallBehind()
		sendHello(w.old, "alice", "")
		synctest.Wait()
		second := sendHello(w.next, "alice", string(host.NameOf(w.Seats()[0].Holds().Session)))
		synctest.Wait()
		w.CatchUp(fakecluster.CatchUpWithAllEvents)
		second.WaitForEvent("hello")
		if n := w.countSessions("alice"); n != 1 {
			t.Errorf("alice has %d sessions, want 1", n)
		}
	})
}

func TestLoginFailsIfReplacedSessionCannotBeEnded(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		session := sendHello(w.old, "alice", "").WaitForEvent("hello").Session
		w.PauseCommits()
		second := sendHello(w.next, "alice", session)
		synctest.Wait()
		w.FallBehind()
		w.ResumeCommits() // commits the claim
		w.PauseCommits()
		w.CatchUp(fakecluster.CatchUpWithAllEvents)
		if first := second.Next(); first.Event != "bye" || first.Error != "unreachable" {
			t.Errorf("the first event is %+v", first)
		}
	})
}

func TestOnlyBotThatMovesIsDisconnectedWithItsSession(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		moving := sendHello(w.old, "alice", "")
		moving.WaitForEvent("hello")
		staying := w.old.LogInBot("bob", "")
		for _, seat := range w.Seats() {
			seat.Reattach()
		}
		if bye := moving.WaitForEvent("bye"); bye.Error != "unreachable" {
			t.Errorf("the bye is %+v", bye)
		}
		staying.Send(`{"do":"say","room":"#lobby","text":"still here"}`)
		staying.WaitForEvent("done")
	})
}

func TestOtherTerminalShowsThatTerminalHasMoved(t *testing.T) {
	withTwoNodes(t, func(t *testing.T, w *twoNodes) {
		w.old.LogInToLobby("alice")
		other := w.next.LogInToLobby("alice")
		w.MustApply(w.N2.Inc, fsm.Kick{Session: w.Seats()[0].Holds().Session, By: record.ByMove})
		assertContains(t, "the other terminal", other.WaitForText("has moved"), "Your terminal on n1 has moved.")
	})
}

func TestResumeStateKeepsAbandonedSessionUntilItHasEnded(t *testing.T) {
	fronttest.WithTwoNodes(t, func(f fronttest.TwoNodeFixture) {
		f.H2.LogInToLobby("alice")
		old := f.Seats()[len(f.Seats())-1]
		f.PauseCommits()
		moved := f.ResumeSession(resume.State{
			Who: &resume.Who{Nick: "alice", Sessions: []id.Session{old.Holds().Session}}, Typed: &resume.Typed{}, Abandoned: new(true),
		})
		moved.WaitForText(`"abandoned":true`)
		f.ResumeCommits()
		moved.WaitForText(`"abandoned":false`)
		if old.Holds().Attached {
			f.T.Error("the abandoned session has not ended")
		}
	})
}
