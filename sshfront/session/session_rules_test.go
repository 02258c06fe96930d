package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/texts"
)

func TestOwnMessagesAreNotUnread(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		phone := r.all[1]
		phone.types("/join #lobby\r")
		synctest.Wait()
		alice.types("from the laptop\r")
		synctest.Wait()
		phone.types("/ignore bob\r") // everything unread is counted again
		if !phone.shows("You ignore bob") {
			t.Fatalf("/ignore was not confirmed: %q", phone.out.String())
		}
		if phone.talk.base.timeline.Unread() != "" {
			t.Errorf("unread: %q", phone.talk.base.timeline.Unread())
		}
	})
}

// The wait that is told is never too short.
func TestWaitInASlowRoomIsRoundedUp(t *testing.T) {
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

func TestPrivateMessageRings(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.bobSays("in the room")
		if alice.shows("\a") {
			t.Errorf("a message that does not mention her rings:\n%q", alice.out.String())
		}
		r.do(fsm.Post{Session: bobs, Token: r.token("bob"), To: "alice", Text: "psst"})
		if !alice.shows("\a") {
			t.Errorf("a private message does not ring:\n%q", alice.out.String())
		}
	})
}

func TestNewSessionTellsAgainThatNothingIsTyped(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		seat := alice.talk.base.user.Seat().(*fakecluster.Seat)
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
		seat.AttachAgain(replicaNode)
		time.Sleep(idlePause)
		if !idle() {
			t.Error("the new session does not tell that nothing is typed")
		}
	})
}

// A session that looked too early would look again at once, all the time until then.
func TestIdleSessionLooksAgainOnlyWhenItMayBeAway(t *testing.T) {
	lagTest(t, func(t *testing.T, _ *run, alice *user) {
		synctest.Wait()
		s, limit := alice.talk, 5*time.Minute
		typed := time.Now()
		s.idle.typed = typed
		s.idle.check(typed.Add(limit / 2))
		if at := s.idle.next; !at.Equal(typed.Add(limit)) {
			t.Errorf("it looks again after %v", at.Sub(typed))
		}
	})
}

// A code can give the session another seat while the node waits for an answer. The answer
// proves what the user of the old seat has read.
func TestAnswerIsForTheSeatOfItsQuestion(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		reads := func(s Seat) int { return s.(*fakecluster.Seat).ReadCalls() }
		r.bobSays("hello")
		synctest.Wait()
		asked, before := alice.talk.base.user.Seat(), 0
		seen := alice.talk.Written()
		alice.talk.base.inbox.post(alice.talk.base.user.Reopen)
		synctest.Wait()
		before = reads(asked)
		seen()
		if reads(asked) != before+1 || reads(alice.talk.base.user.Seat()) != 0 || alice.talk.base.user.Seat() == asked {
			t.Errorf("the old seat has %d reads after %d, the new one %d", reads(asked), before, reads(alice.talk.base.user.Seat()))
		}
	})
}
