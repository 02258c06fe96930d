package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/test/support/fakecluster"
)

func TestOwnMessagesAreNotUnread(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		phone := r.all[1]
		phone.typeInput("/join #lobby\r")
		synctest.Wait()
		alice.typeInput("from the laptop\r")
		synctest.Wait()
		phone.typeInput("/ignore bob\r") // /ignore triggers a recount of all unread messages.
		if !phone.outputContains("You ignore bob") {
			t.Fatalf("/ignore was not confirmed: %q", phone.out.String())
		}
		if phone.session.base.timeline.UnreadSummary() != "" {
			t.Errorf("unread: %q", phone.session.base.timeline.UnreadSummary())
		}
	})
}

// The waiting time that slow mode reports to the user is never shorter than the actual waiting time.
func TestSlowModeWaitIsRoundedUp(t *testing.T) {
	for left, want := range map[id.Duration]string{
		id.Second / 2:                "send again in 1 s.",
		59*id.Second + 1:             "send again in 1 min.",
		id.Minute + 59*id.Second:     "send again in 2 min.",
		25*id.Hour + 30*id.Minute:    "send again in 1 d 2 h.",
		id.Hour + id.Minute/2:        "send again in 1 h 1 min.",
		2 * id.Minute:                "send again in 2 min.",
		id.Minute + id.Microsecond*1: "send again in 2 min.",
	} {
		got := texts.User{}.Refused(fsm.Answer{Code: fsm.TooSoon, Refusal: &fsm.Refusal{Wait: left}})
		if !strings.HasSuffix(got, want) {
			t.Errorf("with %d us left: %q", left, got)
		}
	}
}

func TestDirectMessageRingsBell(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.postAsBob("in the room")
		if alice.outputContains("\a") {
			t.Errorf("a message that does not mention her rings:\n%q", alice.out.String())
		}
		r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), To: "alice", Text: "psst"})
		if !alice.outputContains("\a") {
			t.Errorf("a direct message does not ring:\n%q", alice.out.String())
		}
	})
}

func TestIdleStateIsReportedAgainAfterReattach(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		seat := alice.session.base.user.Seat().(*fakecluster.Seat)
		idle := func() bool {
			synctest.Wait()
			for _, i := range r.cluster.Leader.Presence().Idles() {
				if i.Session == seat.Holds().Session {
					return true
				}
			}
			return false
		}
		time.Sleep(6 * time.Minute)
		if !idle() {
			t.Fatal("the session is not idle after 6 min")
		}
		seat.ReattachInOneBatch(replicaNode)
		time.Sleep(idleRetryDelay)
		if !idle() {
			t.Error("the new session does not tell that nothing is typed")
		}
	})
}

// The next idle check is scheduled for the idle deadline. An earlier time would make the session spin until the
// deadline.
func TestNextIdleCheckIsScheduledAtIdleDeadline(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, _ *testEnv, alice *testUser) {
		synctest.Wait()
		s, limit := alice.session, 5*time.Minute
		typed := time.Now()
		s.idle.lastInput = typed
		s.idle.check(typed.Add(limit / 2))
		if at := s.idle.next; !at.Equal(typed.Add(limit)) {
			t.Errorf("it looks again after %v", at.Sub(typed))
		}
	})
}

// Redeeming a code can give the session a new seat while the node waits for the client's acknowledgement. The
// acknowledged read positions belong to the old seat.
func TestPendingReadPositionsApplyToOldSeatAfterIdentitySwitch(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		reads := func(s host.Seat) int { return s.(*fakecluster.Seat).ReadCalls() }
		r.postAsBob("hello")
		synctest.Wait()
		asked, before := alice.session.base.user.Seat(), 0
		seen := alice.session.Written()
		alice.session.base.inbox.post(alice.session.base.user.Reopen)
		synctest.Wait()
		before = reads(asked)
		seen()
		if reads(asked) != before+1 || reads(alice.session.base.user.Seat()) != 0 || alice.session.base.user.Seat() == asked {
			t.Errorf("the old seat has %d reads after %d, the new one %d", reads(asked), before, reads(alice.session.base.user.Seat()))
		}
	})
}
