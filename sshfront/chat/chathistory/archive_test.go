package chathistory_test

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
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestJSONOutputReportsIncompleteArchive(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.PostNumberedLines(30)
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 1000))
		s.RunCommand("rooms --json").AssertNotShown("more")
		s.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		s.RunCommand("rooms --json").AssertShown(`"unread":20,"more":true`)
		s.RunCommand("search --json line").AssertShown(`"incomplete":true`)
	})
}

func TestNewRoomOrConversationIsNotReportedAsExpired(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.Must(p.Cluster.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: p.Carol, Through: p.Carol}}}, archival.Coverage{}))
		p.PressKeys("/join #new\n")
		p.PressKeys("/history\n", "/history @bob\n")
		p.AssertShown("no messages in #new yet", "no messages in @bob yet")
		p.PressKeys("/history #ops\n")
		p.AssertShown("no longer kept")
	}, "terminal")
}

func TestRequestingNextPageFailsIfNoPageWasShown(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/history more\n", "/mentions more\n")
		p.AssertShown("no /history to continue", "no /mentions to continue")
	}, "terminal")
}

func TestNextPageOfMentionsRepeatsNoMention(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 20))
		p.Post("bob", "ops", "alice: long ago")
		p.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "in private"})
		for range 450 {
			p.Post("bob", "ops", "chatter")
		}
		p.WaitIdle()
		p.Cluster.Log.Archive.PageWork = 1 // the archive scans one row per page
		p.PressKeys("/mentions\n")
		p.AssertShown("in private", "To search them")
		p.PressKeys("/mentions more\n")
		p.AssertShown("long ago")
		p.AssertNotShown("in private")
	}, "terminal")
}

func TestReconnectReportsMissedMessagesInRoomWithoutHistory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("moniker chat"))
		s.ApplyAsUser("bob", fsm.RoomRetain{Room: "#ops", Retention: room.RetainNothing})
		alice := fronttest.StartChatClient(t, "alice", fronttest.StartServer(t, s.Cluster.N1, nil))
		alice.Type("/join #ops\r")
		alice.WaitForText("#ops alice> ")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnecting: ")
		s.Post("bob", "ops", "meanwhile")
		alice.MakeNodeReachable("n1")
		alice.WaitForText("messages may be missing")
	})
}

func TestHistoryCommandAcceptsIDAndDateBounds(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		posted := s.PostNumberedLines(70)
		s.Cluster.Advance(2 * id.Day)
		s.Cluster.AdvanceAndRenew(0)
		s.OtherSessions["bob"], _ = s.Attach("bob")
		s.Post("bob", "ops", "line 70.")
		s.RunCommand("history ops").AssertNumberedLines(0, 71)
		s.RunCommand("history -n 60 ops").AssertNumberedLines(11, 71)
		s.RunCommand("history -n 3 ops --before "+record.ID(posted[9]).String()).AssertNumberedLines(6, 9)
		s.RunCommand("history ops --until 2026-01-06").AssertNumberedLines(0, 70)
		s.RunCommand("history ops --since yesterday").AssertNumberedLines(70, 71)
		s.RunCommand("history ops --since soon").AssertExited(2, "not a date")
	})
}

func TestQuoteOfEvictedMessageIsReadFromArchive(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 20))
		asked := s.Post("carol", "ops", "which disk?")
		s.PostNumberedLines(15)
		s.ApplyAsUser("bob", fsm.Post{Room: "#ops", Text: "the second", ReplyTo: asked})
		s.PostNumberedLines(10)
		s.RunCommand("tail -n 11 ops").AssertShown("the second .*carol: which disk")
		s.Open(s.Interface, s.MustDial(), "ops").AssertShown("which disk")
		s.ExpireArchivedMessages(asked)
		s.RunCommand("tail -n 11 ops").AssertShown(`the second .*\(not kept\)`)
	})
}

func TestNoMessageIsLostIfFeedOverflowsWhileClientReadsHistory(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.PostNumberedLines(300)
		s.Cluster.Events.Lose()
		pages := 0
		s.Cluster.BeforeSelect = func() { // overflow the feed while the client is still reading history
			pages++
			if pages == 2 {
				for n := range 30 {
					s.Post("bob", "ops", fmt.Sprint("line ", 300+n, "."))
				}
				s.Cluster.Events.Lose()
			}
		}
		v := s.Open(fronttest.InterfaceByName("bot with after"), s.MustDial(), "ops")
		s.Post("bob", "ops", "line 330.")
		s.WaitIdle()
		v.AssertNumberedLines(0, 331)
	})
}

func TestEvictedDirectMessageIsShownAtNextLogin(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitAllMessages, 100))
		s.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "lunch?"})
		s.Post("bob", "spare", "alice: the disk")
		for range 100 {
			s.Post("bob", "ops", "chatter")
		}
		s.RunCommand("mentions").AssertMentions("private carol: lunch?", "#spare bob: alice: the disk")
		v := s.Open(s.Interface, s.MustDial(), "ops")
		v.AssertShown(`lunch\?`, "alice: the disk")
		v.AssertNotShown("no longer kept")
		v.Input("/reply yes\n/join #spare\n/quit\n")
		s.WaitIdle()
		v.AssertShown(`\[to carol\] yes`)
		s.RunCommand("mentions").AssertMentions()
	})
}

// quitSession ends a terminal's session, which stores its read positions in the state.
func quitSession(v *fronttest.Client) {
	v.Input("/quit\n")
	v.WaitIdle()
}

func TestRoomStaysUnreadUntilArchiveIsSearchedForMentions(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Post("carol", "ops", "alice: long ago")
		s.PostNumberedLines(30)
		s.Cluster.Log.Archive.Fail(archival.ErrDamaged)
		v := s.Open(s.Interface, s.MustDial(), "ops")
		v.AssertShown("cannot read its archive", "#ops have not been searched")
		quitSession(v)

		v = s.Open(s.Interface, s.MustDial(), "ops")
		v.AssertNotShown("long ago")
		s.Cluster.Log.Archive.Fail(nil)
		s.RunCommand("mentions").AssertMentions("#ops carol: alice: long ago")
		s.Wait(11 * time.Second)
		v.AssertShown("for you .*long ago")
		quitSession(v)
		s.RunCommand("mentions").AssertMentions()
	})
}

func TestUnreadScanAtLoginIsBounded(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Post("carol", "spare", "alice: in the quiet room")
		s.JoinRoom("bob", "noisy")
		s.JoinRoom("alice", "noisy")
		s.Post("alice", "spare", "so that this room is the first")
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 20))
		s.Post("bob", "noisy", "alice: long ago")
		s.Cluster.Log.Archive.PageWork = 1 // the archive scans one row per page
		for range 300 {
			s.Post("bob", "noisy", "chatter")
			s.Post("bob", "spare", "chatter")
		}
		pages := 0
		s.Cluster.BeforeSelect = func() { pages++ }
		s.RunCommand("rooms --json").AssertShown(`"unread":\d\d`)
		if pages > 130 {
			s.Errorf("rooms has read %d pages", pages)
		}
		v := s.Open(s.Interface, s.MustDial(), "noisy")
		v.AssertShown("at least", "#noisy.* have not been searched", "for you .*long ago")
		v.Out.Clear()
		v.Input("/mentions\n" + strings.Repeat("/mentions more\n", 5))
		s.WaitIdle()
		v.AssertShown("To search them: /mentions more", "in the quiet room", "no more pages")
	})
}

func TestChatClientCatchesUpFromArchiveAfterReconnect(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("moniker chat"))
		alice := fronttest.StartChatClient(t, "alice", fronttest.StartServer(t, s.Cluster.N1, nil))
		alice.Type("/join #ops\r")
		alice.WaitForText("#ops alice> ")
		s.Post("bob", "ops", "seen before")
		alice.WaitForText("seen before")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnecting: ")
		s.Post("carol", "ops", "alice: the disk")
		s.PostNumberedLines(60)
		s.Cluster.Events.Lose()
		alice.MakeNodeReachable("n1")
		alice.WaitForText("line 59.")
		s.Post("bob", "ops", "line 60.")
		v := &fronttest.Client{Fixture: s, Interface: s.Interface}
		fmt.Fprint(&v.Out, alice.WaitForText("line 60."))
		v.AssertShown("alice: the disk")
		v.AssertNumberedLines(0, 61)
		v.AssertNotShown("missing", "no longer kept")
		if strings.Count(v.Text(), "seen before") != 1 {
			t.Errorf("a line is shown again: %s", v.Text())
		}
	})
}

func TestMentionErasedDuringSearchIsNotListed(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 20))
		s.Post("bob", "ops", "alice: long ago")
		for i := range 600 {
			s.Post("bob", "ops", "chatter")
			if i == 400 {
				s.Post("carol", "ops", "alice: classified")
			}
		}
		s.Cluster.Log.Archive.PageWork = 1 // the archive scans one row per page
		pages := 0
		s.Cluster.BeforeSelect = func() {
			pages++
			if pages == 450 {
				s.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("carol")})
			}
		}
		v := s.Open(s.Interface, s.MustDial(), "ops")
		s.Wait(5 * time.Second)
		v.AssertShown("for you .*long ago")
		v.AssertNotShown("classified")
	})
}

func TestAmbiguousMinutesOrMonthsSuffixIsRejected(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
		for _, line := range []string{"/keep 6m\n", "/history 6m\n"} {
			p.PressKeys(line)
			p.AssertShown("minutes or months")
		}
	}, "terminal")
}
