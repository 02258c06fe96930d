package session

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/queue"
)

// lagTest runs f with alice in #ops, which bob runs, on a node that can fall behind.
func lagTest(t *testing.T, f func(t *testing.T, r *run, alice *user)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRun(t)
		defer r.end()
		f(t, r, r.all[0])
	})
}

// shows reports whether the terminal was shown a text, once nothing moves any more.
func (u *user) shows(text string) bool {
	synctest.Wait()
	return strings.Contains(u.out.String(), text)
}

// texts returns what was said in a place, joined by "|".
func (r *run) texts(place string) string {
	synctest.Wait()
	var all []string
	for _, m := range r.cluster.Leader.History().Last(place, 100) {
		all = append(all, m.Text)
	}
	return strings.Join(all, "|")
}

func (r *run) bobSays(text string) {
	r.do(fsm.Post{Session: bobs, Token: r.token("bob"), Room: "#ops", Text: text})
}

func TestConversationOutlivesASnapshot(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/query bob\r")
		synctest.Wait()
		r.cluster.FallBehind()
		r.bobSays("anything")
		r.cluster.CatchUp(fakecluster.BySnapshot)
		synctest.Wait()
		alice.types("for bob alone\r")
		if got := r.texts(private); got != "for bob alone" {
			t.Errorf("said in the conversation: %q", got)
		}
		if alice.shows("You have left") {
			t.Errorf("alice was told that she left:\n%s", alice.out.String())
		}
	})
}

// The ban and what is said before and after it come in one batch.
func TestNothingOfARoomIsShownAfterABan(t *testing.T) {
	for _, how := range []fakecluster.Recovery{fakecluster.ByEntries, fakecluster.ByHalf, fakecluster.BySnapshot} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			r.bobSays("seen")
			if !alice.shows("seen") {
				t.Fatalf("alice is shown nothing:\n%s", alice.out.String())
			}
			r.cluster.FallBehind()
			r.bobSays("before")
			r.do(fsm.RoomBan{Session: bobs, Token: r.token("bob"), Room: "#ops", What: ban.Out, Who: idOf("alice"), Reason: "spam"})
			r.bobSays("after")
			r.do(fsm.SetTopic{Session: bobs, Token: r.token("bob"), Room: "#ops", Text: "the plan"})
			r.cluster.CatchUp(how)
			synctest.Wait()
			alice.types("/history\r/search after\r/topic\r")
			for _, secret := range []string{"before", "  after", "the plan"} {
				if alice.shows(secret) {
					t.Errorf("%d: alice is shown %q:\n%s", how, secret, alice.out.String())
				}
			}
			if !alice.shows("#lobby alice> ") || !alice.shows("spam") {
				t.Errorf("%d: alice is not told why she is in the lobby:\n%s", how, alice.out.String())
			}
		})
	}
}

func TestRemovedKeyReceivesNothing(t *testing.T) {
	for _, how := range []fakecluster.Recovery{fakecluster.ByEntries, fakecluster.ByHalf, fakecluster.BySnapshot} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			phone := r.all[1]
			r.cluster.FallBehind()
			session := alice.talk.base.user.Seat().Holds()
			r.cluster.Apply(replicaNode, fsm.RemoveKey{Session: session.Session, Token: session.Token, Key: phone.key})
			r.do(fsm.Post{Session: bobs, Token: r.token("bob"), To: "alice", Owner: idOf("alice"), Text: "the door code is 4711"})
			r.cluster.CatchUp(how)
			if phone.shows("4711") || !phone.shows("Your key was removed") || !phone.ended() {
				t.Errorf("%d: the removed key was shown\n%s", how, phone.out.String())
			}
			if !alice.shows("4711") && how == fakecluster.ByEntries {
				t.Errorf("alice was shown\n%s", alice.out.String())
			}
		})
	}
}

// Its node attaches a session again under a new key's owner, or is refused: until then
// nothing is shown.
func TestSessionWithoutANameIsShownNothing(t *testing.T) {
	for _, code := range []fsm.Code{fsm.KeyDenied, fsm.Taken} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			seat := alice.talk.base.user.Seat().(*fakecluster.Seat)
			seat.Lose(&fsm.Answer{Code: code})
			synctest.Wait()
			r.bobSays("the door code is 4711")
			if alice.shows("4711") {
				t.Errorf("%v: alice was shown\n%s", code, alice.out.String())
			}
		})
	}
}

func TestUserBannedWhileJoiningDoesNotEnter(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("/part\r")
		synctest.Wait()
		r.cluster.FallBehind()
		alice.types("/join #ops\r")
		synctest.Wait()
		alice.types("for ops alone\r")
		synctest.Wait()
		r.do(fsm.RoomBan{Session: bobs, Token: r.token("bob"), Room: "#ops", What: ban.Out, Who: idOf("alice")})
		r.cluster.CatchUp(fakecluster.ByEntries)
		synctest.Wait()
		r.bobSays("4711")
		if alice.shows("4711") || alice.shows("#ops on n2. Here: alice, bob.\r\n") && alice.talk.base.timeline.Place == "#ops" {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
		if got := r.texts("#lobby"); got != "" {
			t.Errorf("said in the lobby: %q", got)
		}
		if draft := alice.talk.base.screen.Editor.Draft(); draft != "for ops alone" {
			t.Errorf("the prompt has %q", draft)
		}
	})
}

func TestRestOfALineIsNotSaidInAnotherRoom(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		alice.types("for ops al")
		synctest.Wait()
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		synctest.Wait()
		alice.types("one\r")
		time.Sleep(r.host.Limits.Glance) // she has seen where she is
		alice.types("hello\r")
		if got := r.texts("#lobby"); got != "hello" {
			t.Errorf("said in the lobby: %q", got)
		}
		if all := alice.talk.base.screen.Editor.History(); !slices.Contains(all, "for ops alone") {
			t.Errorf("Up has %q", all)
		}
		alice.types("/join #ops\r")
		synctest.Wait()
		alice.types("also for ops")
		synctest.Wait()
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		synctest.Wait()
		time.Sleep(queue.InterruptionPause) // she may not have looked up
		alice.types("what was that\r")
		if got := r.texts("#lobby"); got != "hello" {
			t.Errorf("said in the lobby at the first Enter: %q", got)
		}
		time.Sleep(r.host.Limits.Glance)
		alice.types("\r")
		if got := r.texts("#lobby"); got != "hello|what was that" {
			t.Errorf("said in the lobby: %q", got)
		}
	})
}

// A line is refused because its author is put out while it is under way.
func TestLineOfAClosedRoomIsOfferedBack(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.cluster.FallBehind()
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		alice.types("one\r")
		synctest.Wait()
		alice.types("two\r")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.ByEntries)
		if !alice.shows("What you typed for #ops was not sent. To get it back, press Up.") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
		if all := alice.talk.base.screen.Editor.History(); !slices.Equal(all[max(0, len(all)-2):], []string{"one", "two"}) {
			t.Errorf("Up has %q", all)
		}
		if got := r.texts("#lobby") + r.texts("#ops"); got != "" {
			t.Errorf("said: %q", got)
		}
	})
}

func TestTypeaheadIsNotUsedAsName(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, _ *user) {
		r.cluster.FallBehind()
		r.connect(2)
		eve := r.all[2]
		eve.types("hello\r")
		synctest.Wait()
		eve.types("is anybody")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.ByEntries)
		if !eve.shows("Another name [alice2]: ") {
			t.Fatalf("eve was shown\n%s", eve.out.String())
		}
		eve.types(" here\r")
		synctest.Wait()
		eve.types("\r")
		if !eve.shows("#lobby alice2> ") {
			t.Fatalf("eve was shown\n%s", eve.out.String())
		}
		for _, want := range []string{"hello", "is anybody here"} {
			if draft := eve.talk.base.screen.Editor.Draft(); draft != want {
				t.Errorf("the prompt has %q, not %q", draft, want)
			}
			eve.types("\r")
			synctest.Wait()
		}
		if got := r.texts("#lobby"); got != "hello|is anybody here" {
			t.Errorf("said in the lobby: %q", got)
		}
	})
}

func TestEndedSessionIsToldWhy(t *testing.T) {
	for _, how := range []fakecluster.Recovery{fakecluster.ByEntries, fakecluster.ByHalf, fakecluster.BySnapshot} {
		lagTest(t, func(t *testing.T, r *run, alice *user) {
			r.cluster.FallBehind()
			alice.types("one\r")
			synctest.Wait()
			r.do(fsm.Kick{Session: alice.talk.base.user.Seat().Holds().Session})
			r.cluster.CatchUp(how)
			if !alice.shows("An operator has ended this session. alice stays yours, and you can connect again.") || !alice.ended() {
				t.Errorf("%d: alice was shown\n%s", how, alice.out.String())
			}
		})
	}
}

// The state remembers so many changes of a name, and of these none is the end of the session.
func TestEndedSessionIsOfferedItsName(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.do(fsm.SetSetting{Name: setting.LimitNameTrail, Value: 5})
		r.cluster.FallBehind()
		for _, u := range r.all[:2] {
			r.do(fsm.Kick{Session: u.talk.base.user.Seat().Holds().Session})
		}
		for n := range uint64(3) {
			other := id.Session{Incarnation: leaderNode, Number: 10 + n}
			r.do(fsm.Attach{Session: other, Identity: idOf("alice"), Nick: nameOf("alice")})
			r.do(fsm.Detach{Session: other})
		}
		r.cluster.CatchUp(fakecluster.BySnapshot)
		if !alice.shows("Your session has ended while n2 was behind the other nodes.") || !alice.shows("Another name [alice]: ") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		alice.types("\r")
		if !alice.shows("Welcome back, alice.") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

// The events of its node's absence reach a session after it is attached again.
func TestSessionSurvivesItsNodesAbsence(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		l, next := r.cluster, replicaNode+1
		l.FallBehind()
		l.Advance(11 * id.Second)
		r.do(fsm.SetMotd{}) // the leader's node is heard of
		l.Apply(0, fsm.Tick{})
		r.bobSays("meanwhile")
		l.CatchUp(fakecluster.ByEntries)
		if alice.shows("meanwhile") {
			t.Errorf("alice has no session and was shown\n%s", alice.out.String())
		}
		l.Apply(0, fsm.Register{Node: "SHA256:n2", Incarnation: next, Replaces: replicaNode, Version: fsm.Newest})
		alice.talk.base.user.Seat().(*fakecluster.Seat).AttachAgain(next)
		if !alice.shows("meanwhile") || alice.shows("is gone") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

// The session reads its backlog in several batches, and the first one has only messages.
func TestKickEndsAccessInALongBacklog(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.cluster.FallBehind()
		for range 300 {
			r.bobSays("before")
		}
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		r.bobSays("the door code is 4711")
		r.cluster.CatchUp(fakecluster.ByEntries)
		if got := r.texts("#ops"); !strings.HasSuffix(got, "4711") {
			t.Fatalf("said in #ops: %q", got)
		}
		if alice.shows("4711") || alice.talk.base.timeline.Place != "#lobby" {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

func TestKickedUserIsNotShownChangesToTheirMessages(t *testing.T) {
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		r.cluster.Apply(0, fsm.RaiseLevel{Level: fsm.Newest})
		alice.types("one\rtwo\r")
		synctest.Wait()
		said := r.cluster.Leader.History().Last("#ops", 2)
		deletes := func(of id.Event) {
			if a := r.cluster.Apply(leaderNode, fsm.Amend{Session: bobs, Token: r.token("bob"), Place: "#ops", Of: of}); a.Code != fsm.OK {
				t.Fatalf("the deletion was refused with %d", a.Code)
			}
		}
		deletes(said[0].ID)
		synctest.Wait()
		r.cluster.FallBehind()
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		deletes(said[1].ID)
		r.cluster.CatchUp(fakecluster.ByEntries)
		synctest.Wait()
		if screen := alice.out.String(); strings.Count(screen, "bob deleted what alice said") != 1 {
			t.Errorf("want only the deletion before the kick in\n%s", screen)
		}
	})
}
