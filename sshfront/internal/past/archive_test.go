package past_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

func TestProgramsLearnThatTheirNodeLacksMessages(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Lines(30)
		s.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 1000))
		s.Command("rooms --json").Hides("more")
		s.World.Log.Archive.Fail(archival.ErrIncomplete)
		s.Command("rooms --json").Shows(`"unread":20,"more":true`)
		s.Command("search --json line").Shows(`"incomplete":true`)
	})
}

func TestHistoryOfANewPlaceIsNotCalledExpired(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Must(p.World.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: p.Carol, Through: p.Carol}}}, archival.Coverage{}))
		p.Keys("/join #new\n")
		p.Keys("/history\n", "/history @bob\n")
		p.Shows("no messages in #new yet", "no messages in @bob yet")
		p.Keys("/history #ops\n")
		p.Shows("no longer kept")
	}, "terminal")
}

func TestMoreWithoutAPageBeforeSaysSo(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/history more\n", "/mentions more\n")
		p.Shows("no /history to continue", "no /mentions to continue")
	}, "terminal")
}

func TestMoreMentionsAreThoseThatWereNotShown(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 20))
		p.Says("bob", "ops", "alice: long ago")
		p.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "in private"})
		for range 450 {
			p.Says("bob", "ops", "chatter")
		}
		p.Settle()
		p.World.Log.Archive.PageWork = 1 // each row costs a page
		p.Keys("/mentions\n")
		p.Shows("in private", "To search them")
		p.Keys("/mentions more\n")
		p.Shows("long ago")
		p.Hides("in private")
	}, "terminal")
}

func TestChatReportsWhatItHasMissedInARoomThatKeepsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("moniker chat"))
		s.As("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
		alice := fronttest.Carry(t, "alice", fronttest.StartServer(t, s.World.N1, nil))
		alice.Types("/join #ops\r")
		alice.Sees("#ops alice> ")
		alice.Kill("n1")
		alice.Sees("reconnecting: ")
		s.Says("bob", "ops", "meanwhile")
		alice.Revive("n1")
		alice.Sees("messages may be missing")
	})
}

func TestHistoryCommandTakesBoundsAndDates(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		said := s.Lines(70)
		s.World.Advance(2 * id.Day)
		s.World.Pass(0)
		s.Others["bob"], _ = s.Attach("bob")
		s.Says("bob", "ops", "line 70.")
		s.Command("history ops").ShowsLines(0, 71)
		s.Command("history -n 60 ops").ShowsLines(11, 71)
		s.Command("history -n 3 ops --before "+record.ID(said[9]).String()).ShowsLines(6, 9)
		s.Command("history ops --until 2026-01-06").ShowsLines(0, 70)
		s.Command("history ops --since yesterday").ShowsLines(70, 71)
		s.Command("history ops --since soon").HasEnded(2, "not a date")
	})
}

func TestQuoteOfADroppedMessageComesFromTheArchive(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 20))
		asked := s.Says("carol", "ops", "which disk?")
		s.Lines(15)
		s.As("bob", fsm.Post{Room: "#ops", Text: "the second", ReplyTo: asked})
		s.Lines(10)
		s.Command("tail -n 11 ops").Shows("the second .*carol: which disk")
		s.Open(s.Way, s.Connection(), "ops").Shows("which disk")
		s.Expire(asked)
		s.Command("tail -n 11 ops").Shows(`the second .*\(not kept\)`)
	})
}

func TestBacklogMeetsAFeedThatHasMovedOn(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Lines(300)
		s.World.Events.Lose()
		pages := 0
		s.World.BeforeSelect = func() { // the client is slow, and more is said than the feed keeps
			pages++
			if pages == 2 {
				for n := range 30 {
					s.Says("bob", "ops", fmt.Sprint("line ", 300+n, "."))
				}
				s.World.Events.Lose()
			}
		}
		v := s.Open(fronttest.WayNamed("bot with after"), s.Connection(), "ops")
		s.Says("bob", "ops", "line 330.")
		s.Settle()
		v.ShowsLines(0, 331)
	})
}

func TestDroppedPrivateMessageIsShownAtTheNextLogin(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(fronttest.SettingTo(setting.LimitAllMessages, 100))
		s.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "lunch?"})
		s.Says("bob", "spare", "alice: the disk")
		for range 100 {
			s.Says("bob", "ops", "chatter")
		}
		s.Command("mentions").Lists("private carol: lunch?", "#spare bob: alice: the disk")
		v := s.Open(s.Way, s.Connection(), "ops")
		v.Shows(`lunch\?`, "alice: the disk")
		v.Hides("no longer kept")
		v.Input("/reply yes\n/join #spare\n/quit\n")
		s.Settle()
		v.Shows(`\[to carol\] yes`)
		s.Command("mentions").Lists()
	})
}

// leaves ends a terminal's session, so that the state has its read positions.
func leaves(v *fronttest.Visit) {
	v.Input("/quit\n")
	v.Settle()
}

func TestRoomStaysUnreadUntilItsOlderMessagesAreSearched(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Says("carol", "ops", "alice: long ago")
		s.Lines(30)
		s.World.Log.Archive.Fail(archival.ErrDamaged)
		v := s.Open(s.Way, s.Connection(), "ops")
		v.Shows("cannot read its archive", "#ops have not been searched")
		leaves(v)

		v = s.Open(s.Way, s.Connection(), "ops")
		v.Hides("long ago")
		s.World.Log.Archive.Fail(nil)
		s.Command("mentions").Lists("#ops carol: alice: long ago")
		s.Wait(11 * time.Second)
		v.Shows("for you .*long ago")
		leaves(v)
		s.Command("mentions").Lists()
	})
}

func TestLoginLooksAtFewOfVeryManyUnreadMessages(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Says("carol", "spare", "alice: in the quiet room")
		s.Joins("bob", "noisy")
		s.Joins("alice", "noisy")
		s.Says("alice", "spare", "so that this room is the first")
		s.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 20))
		s.Says("bob", "noisy", "alice: long ago")
		s.World.Log.Archive.PageWork = 1 // each row costs a page
		for range 300 {
			s.Says("bob", "noisy", "chatter")
			s.Says("bob", "spare", "chatter")
		}
		pages := 0
		s.World.BeforeSelect = func() { pages++ }
		s.Command("rooms --json").Shows(`"unread":\d\d`)
		if pages > 130 {
			s.Errorf("rooms has read %d pages", pages)
		}
		v := s.Open(s.Way, s.Connection(), "noisy")
		v.Shows("at least", "#noisy.* have not been searched", "for you .*long ago")
		v.Out.Clear()
		v.Input("/mentions\n" + strings.Repeat("/mentions more\n", 5))
		s.Settle()
		v.Shows("To search them: /mentions more", "in the quiet room", "no more pages")
	})
}

func TestChatResumesPastWhatTheStateKeeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("moniker chat"))
		alice := fronttest.Carry(t, "alice", fronttest.StartServer(t, s.World.N1, nil))
		alice.Types("/join #ops\r")
		alice.Sees("#ops alice> ")
		s.Says("bob", "ops", "seen before")
		alice.Sees("seen before")
		alice.Kill("n1")
		alice.Sees("reconnecting: ")
		s.Says("carol", "ops", "alice: the disk")
		s.Lines(60)
		s.World.Events.Lose()
		alice.Revive("n1")
		alice.Sees("line 59.")
		s.Says("bob", "ops", "line 60.")
		v := &fronttest.Visit{Scene: s, Way: s.Way}
		fmt.Fprint(&v.Out, alice.Sees("line 60."))
		v.Shows("alice: the disk")
		v.ShowsLines(0, 61)
		v.Hides("missing", "no longer kept")
		if strings.Count(v.Text(), "seen before") != 1 {
			t.Errorf("a line is shown again: %s", v.Text())
		}
	})
}

func TestMentionThatIsDeletedDuringTheSearchIsNotListed(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 20))
		s.Says("bob", "ops", "alice: long ago")
		for i := range 600 {
			s.Says("bob", "ops", "chatter")
			if i == 400 {
				s.Says("carol", "ops", "alice: classified")
			}
		}
		s.World.Log.Archive.PageWork = 1 // each row costs a page
		pages := 0
		s.World.BeforeSelect = func() {
			pages++
			if pages == 450 {
				s.Operate(fsm.ForgetPerson{Who: testkey.ID("carol")})
			}
		}
		v := s.Open(s.Way, s.Connection(), "ops")
		s.Wait(5 * time.Second)
		v.Shows("for you .*long ago")
		v.Hides("classified")
	})
}

func TestMinutesAreNotTakenForMonths(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
		for _, line := range []string{"/keep 6m\n", "/history 6m\n"} {
			p.Keys(line)
			p.Shows("minutes or months")
		}
	}, "terminal")
}
