package sshfront

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/record"
)

// lines says numbered lines in #ops, of which the state keeps 20.
func (s *scene) lines(n int) (all []id.Event) {
	s.operate(settingTo(setting.LimitRoomMessages, 20))
	for i := range n {
		all = append(all, s.says("bob", "ops", fmt.Sprint("line ", i, ".")))
	}
	return all
}

// expire erases the messages of #ops up to an event from the archive.
func (s *scene) expire(through id.Event) {
	s.must(s.w.archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: through, Place: "#ops", Through: through}}}, archival.Coverage{}))
}

var numberedLine = regexp.MustCompile(`line (\d+)\.`)

// showsLines checks that the output has exactly the lines from one number up to another, in their order.
func (v *visit) showsLines(from, until int) {
	v.Helper()
	var got, want []string
	for _, m := range numberedLine.FindAllStringSubmatch(v.text(), -1) {
		got = append(got, m[1])
	}
	for n := from; n < until; n++ {
		want = append(want, fmt.Sprint(n))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		v.Errorf("%s shows the lines %v, want %d to %d", v.way.name, got, from, until-1)
	}
}

func droppedMessagesAreShown(s *scene) {
	s.lines(30)
	v := s.read("ops")
	v.shows(`line 0\.`, `line 29\.`)
	v.hides("missing", "no longer kept")
}

func lostMessagesAreShownOnce(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.w.fallBehind()
	s.lines(60)
	s.w.catchUp(bySnapshot)
	s.says("bob", "ops", "line 60.")
	s.settle()
	v.showsLines(0, 61)
	v.hides("missing")
}

func expiredMessagesAreReported(s *scene) {
	said := s.lines(30)
	s.expire(said[4])
	s.w.feed.Lose()
	v := s.read("ops")
	v.shows(`missing|"until":"` + record.ID(said[5]).String())
	v.showsLines(5, 30)
}

func incompleteArchiveIsReported(s *scene) {
	s.lines(30)
	s.operate(settingTo(setting.LimitRoomMessages, 1000)) // so that the state does not look full
	s.w.feed.Lose()
	s.w.archive.Fail(archival.ErrIncomplete)
	s.read("ops").shows(`still copying|"incomplete":true`, `line 29\.`)
}

func TestProgramsLearnThatTheirNodeLacksMessages(t *testing.T) {
	inScene(t, func(s *scene) {
		s.lines(30)
		s.operate(settingTo(setting.LimitRoomMessages, 1000))
		s.command("rooms --json").hides("more")
		s.w.archive.Fail(archival.ErrIncomplete)
		s.command("rooms --json").shows(`"unread":20,"more":true`)
		s.command("search --json line").shows(`"incomplete":true`)
	})
}

func TestHistoryOfANewPlaceIsNotCalledExpired(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.must(p.w.archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: p.carol, Through: p.carol}}}, archival.Coverage{}))
		p.keys("/join #new\n")
		p.keys("/history\n", "/history @bob\n")
		p.shows("no messages in #new yet", "no messages in @bob yet")
		p.keys("/history #ops\n")
		p.shows("no longer kept")
	}, "terminal")
}

func TestMoreWithoutAPageBeforeSaysSo(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("/history more\n", "/mentions more\n")
		p.shows("no /history to continue", "no /mentions to continue")
	}, "terminal")
}

func TestMoreMentionsAreThoseThatWereNotShown(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.operate(settingTo(setting.LimitRoomMessages, 20))
		p.says("bob", "ops", "alice: long ago")
		p.as("carol", fsm.Post{To: nameOf("alice").Key, Text: "in private"})
		for range 450 {
			p.says("bob", "ops", "chatter")
		}
		p.settle()
		p.w.archive.PageWork = 1 // each row costs a page
		p.keys("/mentions\n")
		p.shows("in private", "To search them")
		p.keys("/mentions more\n")
		p.shows("long ago")
		p.hides("in private")
	}, "terminal")
}

func TestChatReportsWhatItHasMissedInARoomThatKeepsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("moniker chat"))
		s.as("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
		alice := carry(t, "alice", startServer(t, s.w.n1, nil))
		alice.types("/join #ops\r")
		alice.sees("#ops alice> ")
		alice.kill("n1")
		alice.sees("reconnecting: ")
		s.says("bob", "ops", "meanwhile")
		alice.revive("n1")
		alice.sees("messages may be missing")
	})
}

func archiveHasNothingOfTheOldRoom(s *scene) {
	s.makeVault()
	s.as("bob", fsm.Part{Room: "#vault"})
	s.joins("alice", "vault")
	s.joins("carol", "vault")
	s.says("carol", "vault", "public")
	s.operate(settingTo(setting.LimitAllMessages, 100))
	for range 100 {
		s.as("alice", fsm.Post{Room: "#ops", Text: "chatter"})
	}
	s.w.feed.Lose()
	v := s.read("vault")
	v.shows("public")
	v.hides("classified")
}

func TestHistoryCommandTakesBoundsAndDates(t *testing.T) {
	inScene(t, func(s *scene) {
		said := s.lines(70)
		s.w.now = s.w.now.Add(2 * id.Day)
		s.w.pass(0)
		s.others["bob"], _ = s.attach("bob")
		s.says("bob", "ops", "line 70.")
		s.command("history ops").showsLines(0, 71)
		s.command("history -n 60 ops").showsLines(11, 71)
		s.command("history -n 3 ops --before "+record.ID(said[9]).String()).showsLines(6, 9)
		s.command("history ops --until 2026-01-06").showsLines(0, 70)
		s.command("history ops --since yesterday").showsLines(70, 71)
		s.command("history ops --since soon").hasEnded(2, "not a date")
	})
}

func TestQuoteOfADroppedMessageComesFromTheArchive(t *testing.T) {
	inScene(t, func(s *scene) {
		s.operate(settingTo(setting.LimitRoomMessages, 20))
		asked := s.says("carol", "ops", "which disk?")
		s.lines(15)
		s.as("bob", fsm.Post{Room: "#ops", Text: "the second", ReplyTo: asked})
		s.lines(10)
		s.command("tail -n 11 ops").shows("the second .*carol: which disk")
		s.open(s.way, s.connection(), "ops").shows("which disk")
		s.expire(asked)
		s.command("tail -n 11 ops").shows(`the second .*\(not kept\)`)
	})
}

func TestBacklogMeetsAFeedThatHasMovedOn(t *testing.T) {
	inScene(t, func(s *scene) {
		s.lines(300)
		s.w.feed.Lose()
		pages := 0
		s.w.beforeSelect = func() { // the client is slow, and more is said than the feed keeps
			if pages++; pages == 2 {
				for n := range 30 {
					s.says("bob", "ops", fmt.Sprint("line ", 300+n, "."))
				}
				s.w.feed.Lose()
			}
		}
		v := s.open(wayNamed("bot with after"), s.connection(), "ops")
		s.says("bob", "ops", "line 330.")
		s.settle()
		v.showsLines(0, 331)
	})
}

func TestDroppedPrivateMessageIsShownAtTheNextLogin(t *testing.T) {
	inScene(t, func(s *scene) {
		s.operate(settingTo(setting.LimitAllMessages, 100))
		s.as("carol", fsm.Post{To: nameOf("alice").Key, Text: "lunch?"})
		s.says("bob", "spare", "alice: the disk")
		for range 100 {
			s.says("bob", "ops", "chatter")
		}
		s.command("mentions").lists("private carol: lunch?", "#spare bob: alice: the disk")
		v := s.open(s.way, s.connection(), "ops")
		v.shows(`lunch\?`, "alice: the disk")
		v.hides("no longer kept")
		v.input("/reply yes\n/join #spare\n/quit\n")
		s.settle()
		v.shows(`\[to carol\] yes`)
		s.command("mentions").lists()
	})
}

// leaves ends a terminal's session, so that the state has its read positions.
func (v *visit) leaves() {
	v.input("/quit\n")
	v.settle()
}

func TestRoomStaysUnreadUntilItsOlderMessagesAreSearched(t *testing.T) {
	inScene(t, func(s *scene) {
		s.says("carol", "ops", "alice: long ago")
		s.lines(30)
		s.w.archive.Fail(archival.ErrDamaged)
		v := s.open(s.way, s.connection(), "ops")
		v.shows("cannot read its archive", "#ops have not been searched")
		v.leaves()

		v = s.open(s.way, s.connection(), "ops")
		v.hides("long ago")
		s.w.archive.Fail(nil)
		s.command("mentions").lists("#ops carol: alice: long ago")
		s.wait(11 * time.Second)
		v.shows("for you .*long ago")
		v.leaves()
		s.command("mentions").lists()
	})
}

func TestLoginLooksAtFewOfVeryManyUnreadMessages(t *testing.T) {
	inScene(t, func(s *scene) {
		s.says("carol", "spare", "alice: in the quiet room")
		s.joins("bob", "noisy")
		s.joins("alice", "noisy")
		s.says("alice", "spare", "so that this room is the first")
		s.operate(settingTo(setting.LimitRoomMessages, 20))
		s.says("bob", "noisy", "alice: long ago")
		s.w.archive.PageWork = 1 // each row costs a page
		for range 300 {
			s.says("bob", "noisy", "chatter")
			s.says("bob", "spare", "chatter")
		}
		pages := 0
		s.w.beforeSelect = func() { pages++ }
		s.command("rooms --json").shows(`"unread":\d\d`)
		if pages > 130 {
			s.Errorf("rooms has read %d pages", pages)
		}
		v := s.open(s.way, s.connection(), "noisy")
		v.shows("at least", "#noisy.* have not been searched", "for you .*long ago")
		v.out.Clear()
		v.input("/mentions\n" + strings.Repeat("/mentions more\n", 5))
		s.settle()
		v.shows("To search them: /mentions more", "in the quiet room", "no more pages")
	})
}

func TestChatResumesPastWhatTheStateKeeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("moniker chat"))
		alice := carry(t, "alice", startServer(t, s.w.n1, nil))
		alice.types("/join #ops\r")
		alice.sees("#ops alice> ")
		s.says("bob", "ops", "seen before")
		alice.sees("seen before")
		alice.kill("n1")
		alice.sees("reconnecting: ")
		s.says("carol", "ops", "alice: the disk")
		s.lines(60)
		s.w.feed.Lose()
		alice.revive("n1")
		alice.sees("line 59.")
		s.says("bob", "ops", "line 60.")
		v := &visit{scene: s, way: s.way}
		fmt.Fprint(&v.out, alice.sees("line 60."))
		v.shows("alice: the disk")
		v.showsLines(0, 61)
		if v.hides("missing", "no longer kept"); strings.Count(v.text(), "seen before") != 1 {
			t.Errorf("a line is shown again: %s", v.text())
		}
	})
}

func TestMentionThatIsDeletedDuringTheSearchIsNotListed(t *testing.T) {
	inScene(t, func(s *scene) {
		s.operate(settingTo(setting.LimitRoomMessages, 20))
		s.says("bob", "ops", "alice: long ago")
		for i := range 600 {
			if s.says("bob", "ops", "chatter"); i == 400 {
				s.says("carol", "ops", "alice: classified")
			}
		}
		s.w.archive.PageWork = 1 // each row costs a page
		pages := 0
		s.w.beforeSelect = func() {
			if pages++; pages == 450 {
				s.operate(fsm.ForgetPerson{Who: idOf("carol")})
			}
		}
		v := s.open(s.way, s.connection(), "ops")
		s.wait(5 * time.Second)
		v.shows("for you .*long ago")
		v.hides("classified")
	})
}

func TestMinutesAreNotTakenForMonths(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("alice"), On: true})
		for _, line := range []string{"/keep 6m\n", "/history 6m\n"} {
			p.keys(line)
			p.shows("minutes or months")
		}
	}, "terminal")
}
