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
	"moniker/sshfront/internal/fakecluster"
)

// bobDoes gives a command in the name of bob.
func (r *run) bobDoes(c interface {
	By(id.Session, id.Token) fsm.Command
}) fsm.Answer {
	return r.cluster.Apply(leaderNode, c.By(bobs, r.token("bob")))
}

func (r *run) chatter(room string, lines int) {
	for i := range lines {
		r.bobDoes(fsm.Post{Room: room, Text: fmt.Sprint("chatter ", i)})
	}
}

// lastRows returns the last n rows that a terminal was sent, once nothing moves any more.
func (u *user) lastRows(n int) string {
	synctest.Wait()
	rows := strings.Split(u.out.String(), "\n")
	return strings.Join(rows[max(0, len(rows)-n):], "\n")
}

// fresh returns a function that returns what the terminal is sent from now on.
func (u *user) fresh() func() string {
	synctest.Wait()
	from := len(u.out.String())
	return func() string { synctest.Wait(); return u.out.String()[from:] }
}

func wantAll(t *testing.T, shown string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if hidden, ok := strings.CutPrefix(text, "!"); strings.Contains(shown, hidden) == ok {
			t.Errorf("want %q in\n%s", text, shown)
		}
	}
}

func TestOpenedLaptopShowsWhatWasForTheUser(t *testing.T) {
	for _, after := range []int{0, 300} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			alice.talk.StandStill()
			synctest.Wait()
			r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: elsewhere"})
			r.bobDoes(fsm.Post{Room: "#ops", Text: "alice: here"})
			r.bobDoes(fsm.Post{To: "alice", Text: "in private"})
			gone := r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: classified"})
			r.bobDoes(fsm.Amend{Place: "#lobby", Of: gone.Event})
			r.chatter("#lobby", 30)
			r.chatter("#ops", after)
			alice.talk.GoOn()
			wantAll(t, alice.lastRows(8), "alice: elsewhere", "alice: here", "[bob]  in private", "#lobby 31>", "@bob 1")
			wantAll(t, alice.out.String(), "!classified", "-- 3 messages for you; /mentions")
		})
	}
}

func TestMentionsListsReadAndUnreadOnes(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.bobDoes(fsm.Post{Room: "#ops", Text: "alice: was read"})
		r.chatter("#lobby", 1) // which keeps the later ones unread
		for i := range 20 {
			r.bobDoes(fsm.Post{Room: "#lobby", Text: fmt.Sprintf("alice: unread %d.", i)})
		}
		r.chatter("#lobby", 3)
		synctest.Wait()
		alice.types("\r")
		for typed, want := range map[string][]string{
			"/mentions":    {"unread 0.", "unread 19.", "!was read", "!chatter", "20 of 21 messages for you; unread: 20."},
			"/mentions 1":  {"!unread 18.", "unread 19."},
			"/mentions 99": {"was read", "unread 0."},
		} {
			shown := alice.fresh()
			alice.types(typed + "\r")
			wantAll(t, shown(), want...)
		}
	})
}

func TestEnteringARoomListsMentionsThatTheRecapLeavesOut(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.chatter("#lobby", 1)
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: early"})
		r.chatter("#lobby", 230)
		shown := alice.fresh()
		alice.types("/join lobby\r")
		wantAll(t, shown(), "232 messages since you looked here last", "!chatter 29\r", "chatter 30\r")
		wantAll(t, alice.lastRows(5), "#lobby bob  alice: early", "Skipped 32 messages before the last 200: /history #lobby 232")
	})
}

func TestSwitchPrintsNoLineAgain(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.bobSays("old line")
		r.bobDoes(fsm.Post{To: "alice", Text: "old secret"})
		shown := alice.fresh()
		alice.types("/query bob\r")
		wantAll(t, shown(), "old secret") // the first time, it stands together with the rest
		r.bobSays("new line")
		shown = alice.fresh()
		alice.types("/join ops\r/query bob\r/join ops\r")
		wantAll(t, shown(), "!old line", "!old secret", "-- 1 message since you looked here last")
		if n := strings.Count(shown(), "new line"); n != 1 {
			t.Errorf("the new line is shown %d times", n)
		}
	})
}

func TestDroppedHistoryIsReported(t *testing.T) {
	for lines, dropped := range map[int]bool{19: false, 31: true} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			r.do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20})
			alice.talk.StandStill()
			synctest.Wait()
			r.chatter("#lobby", lines)
			alice.talk.GoOn()
			not := map[bool]string{false: "!"}[dropped]
			wantAll(t, alice.lastRows(4), not+"Older unread messages of #lobby are no longer kept.", not+"#lobby 20+")
			shown := alice.fresh()
			alice.types("/join lobby\r")
			wantAll(t, shown(), not+"Older unread messages of #lobby are no longer kept.")
			shown = alice.fresh()
			alice.types("/join ops\r/join lobby\r")
			wantAll(t, shown(), "!no longer kept")
		})
	}
}

func TestDeletedMentionLeavesTheStatusRow(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.chatter("#lobby", 1)
		said := r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: wrong room"})
		wantAll(t, alice.lastRows(2), "#lobby 2>")
		shown := alice.fresh()
		r.bobDoes(fsm.Amend{Place: "#lobby", Of: said.Event})
		wantAll(t, shown(), "#lobby 1 ")

		other := r.bobDoes(fsm.Post{Room: "#lobby", Text: "chatter"})
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: right room"})
		wantAll(t, alice.lastRows(2), "#lobby 3>")
		shown = alice.fresh()
		r.bobDoes(fsm.Amend{Place: "#lobby", Of: other.Event})
		wantAll(t, shown(), "#lobby 2>")
	})
}

// A client is noticed to be silent only some seconds after it has stopped reading.
func TestMentionSentToASilentClientIsListed(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.bobSays("alice: just before")
		synctest.Wait()
		alice.talk.StandStill()
		synctest.Wait()
		r.chatter("#ops", 30)
		alice.talk.GoOn()
		wantAll(t, alice.lastRows(4), "alice: just before", "1 message for you")
	})
}

func TestMissedMentionRingsAndInvitationsFollowTheRecap(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		r.bobDoes(fsm.Join{Room: "#vault", Skeletons: [2]string{"#vault", "#vault"}})
		r.bobDoes(fsm.Invite{Room: "#vault", Who: idOf("alice")})
		r.chatter("#ops", 30)
		r.bobSays("alice: meanwhile")
		shown := alice.fresh()
		alice.talk.GoOn()
		wantAll(t, shown(), "\a")
		wantAll(t, alice.lastRows(3), "#vault")
	})
}

func TestNameInManyLinksIsNoMention(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: the true one"})
		for i := range 450 {
			r.bobDoes(fsm.Post{Room: "#lobby", Text: fmt.Sprint("feature/login into release/v2, see src/main and docs/api: https://example.org/alice/app/", i)})
		}
		alice.talk.GoOn()
		wantAll(t, alice.lastRows(3), "the true one")
	})
}

func TestEachOwnedNameIsAMention(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/nick carol\r")
		synctest.Wait()
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: old name"})
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "carol: new name"})
		wantAll(t, alice.out.String()+alice.lastRows(9), "old name", "new name")
	})
}

func TestFullClusterHistoryIsReportedOnce(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.SetSetting{Name: setting.LimitAllMessages, Value: 100})
		r.chatter("#ops", 120)
		shown := alice.fresh()
		alice.types("/mentions\r/join lobby\r")
		wantAll(t, shown(), "!no longer kept", "!may be missing") // she has seen all, and nothing was said in the lobby
		alice.talk.StandStill()
		synctest.Wait()
		r.bobDoes(fsm.Post{To: "alice", Text: "dropped"})
		r.chatter("#ops", 120)
		alice.talk.GoOn()
		wantAll(t, alice.lastRows(5), "Some may have been for you.")
	})
}

func TestBusyConversationDoesNotPushOutAMention(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		for range 260 {
			r.bobDoes(fsm.Post{To: "alice", Text: "more"})
		}
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: the last"})
		alice.talk.GoOn()
		wantAll(t, alice.lastRows(8), "alice: the last", "61 messages for you not shown; /mentions", "@bob 260")
	})
}

// timed is a cluster that measures for how long readers hold the state's lock.
type timed struct {
	*lagging
	longest atomic.Int64
}

func (c *timed) View(f func(*fsm.State)) {
	c.lagging.View(func(st *fsm.State) {
		began := time.Now()
		f(st)
		c.longest.Store(max(c.longest.Load(), int64(time.Since(began))))
	})
}

// BenchmarkMorning measures the login of a user who has 49 rooms with 1,000 unread messages each.
func BenchmarkMorning(b *testing.B) {
	const rooms, unread, limit = 49, 1000, 10 * time.Millisecond
	cluster := &timed{lagging: newLagging(b)}
	before := id.Session{Incarnation: leaderNode, Number: bobs.Number + 1}
	bob := cluster.Apply(leaderNode, fsm.Attach{Session: bobs, Identity: idOf("bob"), Nick: nameOf("bob")}).Token
	alice := cluster.Apply(leaderNode, fsm.Attach{Session: before, Identity: idOf("alice"), Nick: nameOf("alice")}).Token
	for i := range rooms {
		name := fmt.Sprint("#r", i)
		cluster.Apply(leaderNode, fsm.Join{Session: bobs, Token: bob, Room: name, Skeletons: [2]string{name, name}})
		cluster.Apply(leaderNode, fsm.Join{Session: before, Token: alice, Room: name, Skeletons: [2]string{name, name}})
		cluster.Apply(leaderNode, fsm.Post{Session: bobs, Token: bob, Room: name, Text: "alice: please look at this"})
		for n := range unread - 1 {
			cluster.Apply(leaderNode, fsm.Post{Session: bobs, Token: bob, Room: name, Text: fmt.Sprint("a line of the usual length about build ", n)})
		}
	}
	host := NewHost(Config{NodeName: "n2", Cluster: cluster, Archive: &cluster.Log.Archive})
	for b.Loop() {
		c := connectFrom(host, "alice", id.Fingerprint(idOf("alice")), wideTerminal(), nil)
		if _, ok := c.out.Await(func(s string) bool {
			return strings.Contains(s, "49 messages for you") && strings.Contains(s, "alice> ")
		}); !ok {
			b.Fatalf("alice was shown\n%s", c.out.String())
		}
		c.hangUp()
		<-c.gone
	}
	longest := time.Duration(cluster.longest.Load())
	b.ReportMetric(longest.Seconds()*1e3, "ms-longest-lock")
	b.ReportMetric(float64(longest)/float64(limit), "of-10-ms")
}

func TestLongConversationStaysUnread(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.StandStill()
		synctest.Wait()
		for i := range 60 {
			r.bobDoes(fsm.Post{To: "alice", Text: fmt.Sprintf("part %d.", i)})
		}
		r.chatter("#ops", 200)
		alice.talk.GoOn()
		wantAll(t, alice.lastRows(3), "60 messages for you; /mentions", "@bob 60")
	})
}

func TestMentionsAmongLostEventsAreListed(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.cluster.FallBehind()
		r.bobSays("alice: here")
		r.bobDoes(fsm.Post{Room: "#lobby", Text: "alice: elsewhere"})
		r.cluster.CatchUp(fakecluster.BySnapshot)
		wantAll(t, alice.lastRows(8), "1 message skipped", "alice: here", "alice: elsewhere", "#lobby 1>")
	})
}

func TestLostMessagesAreCountedOnceAlsoIfAnotherTerminalHasReadThem(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		synctest.Wait()
		r.cluster.FallBehind()
		other := r.arrives("alice", 1)
		r.chatter("#ops", 2)
		last := r.bobDoes(fsm.Post{Room: "#ops", Text: "read elsewhere"}).Event
		r.do(fsm.Detach{Session: other, Reads: []fsm.Position{{Session: other.Number, Place: "#ops", At: last}}})
		r.cluster.CatchUp(fakecluster.BySnapshot)
		wantAll(t, alice.lastRows(4), "3 messages skipped")

		r.cluster.FallBehind()
		r.chatter("#ops", 2)
		r.cluster.CatchUp(fakecluster.BySnapshot)
		wantAll(t, alice.lastRows(4), "2 messages skipped")
	})
}

// A search of the history reads at most 2 MiB.
func TestLostMessagesAreReportedInABusyRoom(t *testing.T) {
	for _, c := range []struct {
		lost, later int
		want        string
	}{{3, 3000, "-- 3 messages skipped"}, {3000, 1, "-- at least "}} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			r.cluster.Apply(0, fsm.RaiseLevel{Level: fsm.Newest})
			say := func(n int) {
				for range n {
					r.bobSays(strings.Repeat("long ", 200))
				}
			}
			synctest.Wait()
			r.cluster.Events.Mute(true)
			say(c.lost)
			r.cluster.Events.Lose()
			say(c.later)
			r.cluster.Events.Mute(false)
			r.cluster.Events.Wake()
			if !alice.shows(c.want) {
				t.Errorf("%d are lost and %d follow: no %q", c.lost, c.later, c.want)
			}
		})
	}
}

func TestLostMessagesAreReportedInARoomThatKeepsNothing(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.cluster.Apply(0, fsm.RaiseLevel{Level: fsm.Newest})
		r.bobDoes(fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
		synctest.Wait()
		r.cluster.FallBehind()
		r.bobSays("gone at once")
		r.cluster.CatchUp(fakecluster.BySnapshot)
		wantAll(t, alice.lastRows(4), "messages may be missing")
	})
}

func TestUnreadPlacesLeaveRoomForThePick(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.talk.ch.Terminal.Resize(75, 24) // five cells are for the year, because the virtual clock is in another one
		r.chatter("#lobby", 100)
		r.bobSays("can we move it to Friday?")
		shown := alice.fresh()
		alice.types("\x0f")
		wantAll(t, shown(), "can we move it to Friday? (Esc)")
	})
}

func TestLongRoomNameLeavesRoomForItsCount(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		const long = "#project-alpha-frontend"
		alice.talk.ch.Terminal.Resize(24, 24)
		alice.types("/join " + long + "\r/join ops\r")
		synctest.Wait()
		r.bobDoes(fsm.Join{Room: long, Skeletons: [2]string{long, long}})
		r.bobDoes(fsm.Post{Room: long, Text: "alice: look"})
		wantAll(t, alice.lastRows(2), "~ntend 1>")
	})
}
