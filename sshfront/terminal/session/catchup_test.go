package session

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
)

// applyAsBob applies a command from bob's session.
func (e *testEnv) applyAsBob(c interface {
	By(id.Session, id.Token) fsm.Command
}) fsm.Answer {
	return e.cluster.Apply(leaderNode, c.By(bobSession, e.token("bob")))
}

func (e *testEnv) postFiller(room string, lines int) {
	for i := range lines {
		e.applyAsBob(fsm.Post{Room: room, Text: fmt.Sprint("chatter ", i)})
	}
}

// lastRows waits until all goroutines are idle and returns the last n rows of the terminal's output.
func (u *testUser) lastRows(n int) string {
	synctest.Wait()
	rows := strings.Split(u.out.String(), "\n")
	return strings.Join(rows[max(0, len(rows)-n):], "\n")
}

// captureOutput returns a function that returns the terminal's output since this call.
func (u *testUser) captureOutput() func() string {
	synctest.Wait()
	from := len(u.out.String())
	return func() string { synctest.Wait(); return u.out.String()[from:] }
}

// checkOutput checks that shown contains each text. A text prefixed with "!" must be absent instead.
func checkOutput(t *testing.T, shown string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if hidden, ok := strings.CutPrefix(text, "!"); strings.Contains(shown, hidden) == ok {
			t.Errorf("want %q in\n%s", text, shown)
		}
	}
}

func TestResumeListsMissedMentionsAndDirectMessages(t *testing.T) {
	for after, listed := range map[int]string{0: "2", 300: "3"} { // A mention that is still on the screen is not listed.
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			alice.session.StandStillSince(time.Now())
			synctest.Wait()
			r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: elsewhere"})
			r.applyAsBob(fsm.Post{Room: "#ops", Text: "alice: here"})
			r.applyAsBob(fsm.Post{To: "alice", Text: "in private"})
			gone := r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: classified"})
			r.applyAsBob(fsm.Amend{Place: "#lobby", Of: gone.Event})
			r.postFiller("#lobby", 30)
			r.postFiller("#ops", after)
			alice.session.GoOn()
			checkOutput(t, alice.lastRows(8), "alice: elsewhere", "alice: here", "[bob]  in private", "#lobby 31>", "@bob 1")
			checkOutput(t, alice.out.String(), "!classified", "-- "+listed+" messages for you; /mentions")
		})
	}
}

func TestMentionsCommandListsReadAndUnreadMentions(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.applyAsBob(fsm.Post{Room: "#ops", Text: "alice: was read"})
		r.postFiller("#lobby", 1) // This unprinted message keeps the later mentions unread.
		for i := range 20 {
			r.applyAsBob(fsm.Post{Room: "#lobby", Text: fmt.Sprintf("alice: unread %d.", i)})
		}
		r.postFiller("#lobby", 3)
		synctest.Wait()
		alice.typeInput("\r")
		for typed, want := range map[string][]string{
			"/mentions":    {"unread 0.", "unread 19.", "!was read", "!chatter", "20 of 21 messages for you; unread: 20."},
			"/mentions 1":  {"!unread 18.", "unread 19."},
			"/mentions 99": {"was read", "unread 0."},
		} {
			shown := alice.captureOutput()
			alice.typeInput(typed + "\r")
			checkOutput(t, shown(), want...)
		}
	})
}

func TestEnteringRoomListsMentionsOmittedFromRecap(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.postFiller("#lobby", 1)
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: early"})
		r.postFiller("#lobby", 230)
		shown := alice.captureOutput()
		alice.typeInput("/join lobby\r")
		checkOutput(t, shown(), "232 messages since you looked here last", "!chatter 29\r", "chatter 30\r")
		checkOutput(t, alice.lastRows(5), "#lobby bob  alice: early", "Skipped 32 messages before the last 200: /history #lobby 232")
	})
}

func TestReturnToPlaceRepeatsOnlyItsLastThreeMessages(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		for _, text := range []string{"old 1", "old 2", "old 3", "old 4"} {
			r.postAsBob(text)
		}
		r.applyAsBob(fsm.Post{To: "alice", Text: "old secret"})
		shown := alice.captureOutput()
		alice.typeInput("/query bob\r")
		checkOutput(t, shown(), "old secret")
		r.postAsBob("new line")
		shown = alice.captureOutput()
		alice.typeInput("/join ops\r")
		checkOutput(t, shown(), "!old 1", "old 2", "old 3", "old 4", "-- 1 message since you looked here last", "new line")
		shown = alice.captureOutput()
		alice.typeInput("/query bob\r/join ops\r")
		checkOutput(t, shown(), "old secret", "!old 2", "old 3", "old 4", "new line", "!since you looked")
	})
}

func TestExpiredHistoryIsReported(t *testing.T) {
	for lines, dropped := range map[int]bool{19: false, 31: true} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			r.apply(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
			alice.session.StandStillSince(time.Now())
			synctest.Wait()
			r.postFiller("#lobby", lines)
			if dropped {
				r.cluster.ExpireEvicted("#lobby")
			}
			alice.session.GoOn()
			not := map[bool]string{false: "!"}[dropped]
			checkOutput(t, alice.lastRows(4), not+"Older unread messages of #lobby are no longer kept.", not+"#lobby 20+")
			shown := alice.captureOutput()
			alice.typeInput("/join lobby\r")
			checkOutput(t, shown(), not+"Older unread messages of #lobby are no longer kept.")
			shown = alice.captureOutput()
			alice.typeInput("/join ops\r/join lobby\r")
			checkOutput(t, shown(), "!no longer kept")
		})
	}
}

func TestDeletedMentionIsRemovedFromStatusRow(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.postFiller("#lobby", 1)
		said := r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: wrong room"})
		checkOutput(t, alice.lastRows(2), "#lobby 2>")
		shown := alice.captureOutput()
		r.applyAsBob(fsm.Amend{Place: "#lobby", Of: said.Event})
		checkOutput(t, shown(), "#lobby 1 ")

		other := r.applyAsBob(fsm.Post{Room: "#lobby", Text: "chatter"})
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: right room"})
		checkOutput(t, alice.lastRows(2), "#lobby 3>")
		shown = alice.captureOutput()
		r.applyAsBob(fsm.Amend{Place: "#lobby", Of: other.Event})
		checkOutput(t, shown(), "#lobby 2>")
	})
}

// An unresponsive client is detected only some seconds after it stops reading. A mention sent in that interval must
// be listed when the client resumes.
func TestMentionSentJustBeforeSuspensionIsListedOnResume(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.postAsBob("alice: just before")
		synctest.Wait()
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.postFiller("#ops", 30)
		alice.session.GoOn()
		checkOutput(t, alice.lastRows(4), "alice: just before", "1 message for you")
	})
}

func TestResumedSessionAnnouncesMissedMentionsAndInvitations(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.applyAsBob(fsm.Join{Room: "#vault", Skeletons: [2]string{"#vault", "#vault"}})
		r.applyAsBob(fsm.Invite{Room: "#vault", Who: idOf("alice")})
		r.postFiller("#ops", 30)
		r.postAsBob("alice: meanwhile")
		shown := alice.captureOutput()
		alice.session.GoOn()
		checkOutput(t, shown(), "\a")
		checkOutput(t, alice.lastRows(3), "#vault")
	})
}

func TestNicknameInURLsIsNotMention(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: the true one"})
		for i := range 450 {
			r.applyAsBob(fsm.Post{Room: "#lobby", Text: fmt.Sprint("feature/login into release/v2, see src/main and docs/api: https://example.org/alice/app/", i)})
		}
		alice.session.GoOn()
		checkOutput(t, alice.lastRows(3), "the true one")
	})
}

func TestMentionsMatchEveryOwnedNickname(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/nick carol\r")
		synctest.Wait()
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: old name"})
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "carol: new name"})
		checkOutput(t, alice.out.String()+alice.lastRows(9), "old name", "new name")
	})
}

func TestExpiredMessagesAreReportedOnlyIfTheyWereUnread(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.SetSetting{Name: setting.LimitAllMessages, Value: 100})
		r.postFiller("#ops", 120)
		synctest.Wait()
		r.cluster.ExpireEvicted("")
		shown := alice.captureOutput()
		alice.typeInput("/mentions\r/join lobby\r")
		checkOutput(t, shown(), "!no longer kept", "!may be missing") // Alice has seen every message, and the lobby has none.
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		r.applyAsBob(fsm.Post{To: "alice", Text: "dropped"})
		r.postFiller("#ops", 120)
		r.cluster.ExpireEvicted("")
		alice.session.GoOn()
		checkOutput(t, alice.lastRows(5), "Some may have been for you.")
	})
}

func TestBusyConversationDoesNotCrowdMentionOutOfList(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		for range 260 {
			r.applyAsBob(fsm.Post{To: "alice", Text: "more"})
		}
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: the last"})
		alice.session.GoOn()
		checkOutput(t, alice.lastRows(8), "alice: the last", "61 messages for you not shown; /mentions", "@bob 260")
	})
}

// lockTimingCluster is a cluster that measures for how long readers hold the state's lock.
type lockTimingCluster struct {
	*laggingNode
	longest atomic.Int64
}

func (c *lockTimingCluster) View(f func(*fsm.State)) {
	c.laggingNode.View(func(st *fsm.State) {
		began := time.Now()
		f(st)
		c.longest.Store(max(c.longest.Load(), int64(time.Since(began))))
	})
}

// BenchmarkMorning measures the login of a user who has 49 rooms with 1,000 unread messages each.
func BenchmarkMorning(b *testing.B) {
	const rooms, unread, limit = 49, 1000, 10 * time.Millisecond
	cluster := &lockTimingCluster{laggingNode: newLaggingNode(b)}
	before := id.Session{Incarnation: leaderNode, Number: bobSession.Number + 1}
	bob := cluster.Apply(leaderNode, fsm.Attach{Session: bobSession, Identity: idOf("bob"), Nick: nameOf("bob")}).Token
	alice := cluster.Apply(leaderNode, fsm.Attach{Session: before, Identity: idOf("alice"), Nick: nameOf("alice")}).Token
	for i := range rooms {
		name := fmt.Sprint("#r", i)
		cluster.Apply(leaderNode, fsm.Join{Session: bobSession, Token: bob, Room: name, Skeletons: [2]string{name, name}})
		cluster.Apply(leaderNode, fsm.Join{Session: before, Token: alice, Room: name, Skeletons: [2]string{name, name}})
		cluster.Apply(leaderNode, fsm.Post{Session: bobSession, Token: bob, Room: name, Text: "alice: please look at this"})
		for n := range unread - 1 {
			cluster.Apply(leaderNode, fsm.Post{Session: bobSession, Token: bob, Room: name, Text: fmt.Sprint("a line of the usual length about build ", n)})
		}
	}
	host := NewHost(host.Config{NodeName: "n2", Cluster: cluster, Archive: &cluster.Log.Archive})
	for b.Loop() {
		c := startSession(host, "alice", id.Fingerprint(idOf("alice")), wideTerminal(), nil)
		if _, ok := c.out.Await(func(s string) bool {
			return strings.Contains(s, "49 messages for you") && strings.Contains(s, "alice> ")
		}); !ok {
			b.Fatalf("alice was shown\n%s", c.out.String())
		}
		c.hangUp()
		<-c.done
	}
	longest := time.Duration(cluster.longest.Load())
	b.ReportMetric(longest.Seconds()*1e3, "ms-longest-lock")
	b.ReportMetric(float64(longest)/float64(limit), "of-10-ms")
}

func TestLongConversationStaysUnreadAfterResume(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.StandStillSince(time.Now())
		synctest.Wait()
		for i := range 60 {
			r.applyAsBob(fsm.Post{To: "alice", Text: fmt.Sprintf("part %d.", i)})
		}
		r.postFiller("#ops", 200)
		alice.session.GoOn()
		checkOutput(t, alice.lastRows(3), "60 messages for you; /mentions", "@bob 60")
	})
}

func TestMentionsInFeedGapAreListed(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.cluster.FallBehind()
		r.postAsBob("alice: here")
		r.applyAsBob(fsm.Post{Room: "#lobby", Text: "alice: elsewhere"})
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		checkOutput(t, alice.lastRows(8), "1 message skipped", "alice: here", "alice: elsewhere", "#lobby 1>")
	})
}

func TestSkippedMessagesAreNotCountedAgainInNextFeedGap(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		synctest.Wait()
		r.cluster.FallBehind()
		other := r.loginOnLeader("alice", 1)
		r.postFiller("#ops", 2)
		last := r.applyAsBob(fsm.Post{Room: "#ops", Text: "read elsewhere"}).Event
		r.apply(fsm.Detach{Session: other, Reads: []fsm.Position{{Session: other.Number, Place: "#ops", At: last}}})
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		checkOutput(t, alice.lastRows(4), "3 messages skipped")

		r.cluster.FallBehind()
		r.postFiller("#ops", 2)
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		checkOutput(t, alice.lastRows(4), "2 messages skipped")
	})
}

// Counting the messages in a feed gap reads at most 2 MiB of history. Messages after the gap must not use up that
// budget. If the gap itself exceeds the budget, the reported count is a lower bound.
func TestFeedGapIsReportedInBusyRoom(t *testing.T) {
	for _, c := range []struct {
		lost, later int
		want        string
	}{{3, 3000, "-- 3 messages skipped"}, {3000, 1, "-- at least "}} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			say := func(n int) {
				for range n {
					r.postAsBob(strings.Repeat("long ", 200))
				}
			}
			synctest.Wait()
			r.cluster.Events.Mute(true)
			say(c.lost)
			r.cluster.Events.Lose()
			say(c.later)
			r.cluster.Events.Mute(false)
			r.cluster.Events.Wake()
			if !alice.outputContains(c.want) {
				t.Errorf("%d are lost and %d follow: no %q", c.lost, c.later, c.want)
			}
		})
	}
}

func TestFeedGapIsReportedInRoomWithoutRetention(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.applyAsBob(fsm.RoomRetain{Room: "#ops", Retention: room.RetainNothing})
		synctest.Wait()
		r.cluster.FallBehind()
		r.postAsBob("gone at once")
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		checkOutput(t, alice.lastRows(4), "messages may be missing")
	})
}

func TestStatusRowPrefersSelectedMessageOverUnreadCounts(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.session.ch.Terminal.Resize(75, 24) // Five extra cells are for the year, which is shown because the virtual clock is in a different year.
		r.postFiller("#lobby", 100)
		r.postAsBob("can we move it to Friday?")
		shown := alice.captureOutput()
		alice.typeInput("\x0f")
		checkOutput(t, shown(), "can we move it to Friday? (Esc)")
	})
}

func TestLongRoomNameIsShortenedToFitUnreadCount(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		const long = "#project-alpha-frontend"
		alice.session.ch.Terminal.Resize(24, 24)
		alice.typeInput("/join " + long + "\r/join ops\r")
		synctest.Wait()
		r.applyAsBob(fsm.Join{Room: long, Skeletons: [2]string{long, long}})
		r.applyAsBob(fsm.Post{Room: long, Text: "alice: look"})
		checkOutput(t, alice.lastRows(2), "~rontend 1>")
	})
}
