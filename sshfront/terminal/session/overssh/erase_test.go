package overssh

import (
	"regexp"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// evictOpsHistory posts filler to #ops until its earlier messages are evicted from memory.
func evictOpsHistory(s *fronttest.Fixture) {
	s.Cluster.Set(setting.LimitRoomMessages, 20)
	for range 20 {
		s.Post("bob", "ops", "filler")
	}
	s.WaitIdle()
}

func TestSlashForgetAcceptsConfirmationCodeOnlyAsNextInput(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.Cluster.Set(setting.Forget, 1)
		p.ApplyAsUser("alice", fsm.Post{Room: "#spare", Text: "mine"})
		p.ApplyAsUser("alice", fsm.Part{Room: "#spare"})
		code := func() string {
			p.PressKeys("/forget\n")
			p.AssertShown("1 nickname, 1 message,", "Backups")
			return regexp.MustCompile(`/forget \d+`).FindString(p.Text()) + "\n"
		}
		p.PressKeys("/forget\n", "/forget\n", "/forget alice\n")
		late := code()
		p.PressKeys("a line between\n", late)
		p.AssertShown("Nothing was erased")
		p.PressKeys("/delete\n")
		p.PressKeys(code())
		p.AssertExited(1, "You were erased.*leaves the disks")
		if p.Cluster.HasUser("alice") || p.IsArchived("mine") {
			p.Error("alice is not erased")
		}
	})
}

func TestArchivedMessagesCanBeDeleted(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("my password\n")
		evictOpsHistory(p.Fixture)
		p.PressKeys("/search lunch\n", "/delete [1]\n", "/delete [2]\n")
		p.AssertShown("is by carol", `no message with the mark \[2\]`)
		p.PressKeys("/search password\n", "/delete [1]\n")
		p.AssertShown("Deleted: my password")
		p.ApplyAsUser("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
		p.PressKeys("/delete carol all\n", "/delete carol all\n", "/delete carol all\n") // The first attempt only asks for confirmation.
		p.AssertShown("alice deleted 1 message of carol.*carol has no message")
		if p.IsArchived("my password") || p.IsArchived("lunch?") || !p.IsArchived("Friday?") {
			p.Error("the archive has other messages than it should")
		}
	}, "terminal")
}

func TestMembersAreNotifiedOfRoomDeletion(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.ApplyAdmin(fsm.DeleteRoom{Room: "#ops"})
		p.WaitIdle()
		p.AssertShown("An operator has deleted #ops, with all its messages")
		p.AssertNotShown("kicked")
	}, "terminal")
}

// A lagging reader still finds erased messages in the feed. They are no longer in the history, so the reader must use
// the later erasure events to filter them out.
func TestLaggingSubscriberGetsNoTextFromErasedUserOrRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("bot"))
		s.JoinRoom("alice", "lobby")
		v := s.Open(s.Interface, s.MustDial(), "ops")
		s.Cluster.FallBehind()
		s.ApplyAsUser("bob", fsm.Post{Room: room.Lobby, Text: "classified"})
		s.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "classified"})
		s.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("carol")}, fsm.DeleteRoom{Room: room.Lobby})
		s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		s.WaitIdle()
		v.AssertShown(`"event":"forgotten"`, `"event":"room deleted"`, `"why":"erased"`)
		v.AssertNotShown("classified")
	})
}

func TestReconnectDoesNotRecreateErasedUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice, b := fronttest.StartChatClient(t, "alice", n1, n2), n1.LogInBot("echo", "")
		alice.WaitForText("#lobby alice> ")
		b.Send(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
		seen := b.WaitForEvent("done").ID
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnecting: ")
		w.MustApply(w.N1.Inc, fsm.ForgetUser{Who: testkey.ID("alice")})
		w.MustApply(w.N1.Inc, fsm.ForgetUser{Who: testkey.ID("echo")})
		again := n2.OpenBotSubsystem("echo", "echo")
		again.Send(`{"do":"hello","version":1,"after":"` + seen + `"}`)
		if first, second := b.WaitForEvent("bye"), again.Next(); first.Error != "erased" || second.Error != "erased" {
			t.Errorf("the bot gets %+v, and then %+v", first, second)
		}
		alice.MakeNodeReachable("n2")
		alice.WaitForText("You were erased")
		if exit := alice.WaitExit(); exit != 1 || w.HasUser("alice") || w.HasUser("echo") {
			t.Errorf("the exit status is %d; alice is known: %v, the bot: %v", exit, w.HasUser("alice"), w.HasUser("echo"))
		}
	})
}

func TestOthersSeeWhoDeletedArchivedMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		evictOpsHistory(p.Fixture)
		p.ApplyAsUser("carol", fsm.DeleteMessage{Place: "#ops", Of: p.Carol, Wall: 1, From: testkey.ID("carol"), Nick: "carol"})
		p.WaitIdle()
		p.AssertShown("carol deleted an old message of their own")
	}, "terminal")
}

func TestEditAndDeleteWarnOfAmbiguousMessageNumberAfterSearch(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("my password\n", "precious\n")
		p.PressKeys("/search password\n", "/edit 1 other\n", "/edit [1] other\n", "/context 1\n", "/delete 1\n")
		p.AssertShown(`not the hit \[1\].*precious.*does not take the mark.*To delete the hit: /delete \[1\]`)
		if !p.IsArchived("precious") {
			p.Error("the last message was changed")
		}
		p.PressKeys("/delete 1\n")
		if p.IsArchived("precious") || !p.IsArchived("my password") {
			p.Error("the repeated line has not deleted the last message")
		}
	}, "terminal")
}

func TestPartCommandTellsLastMemberWhetherMessagesWillBeErased(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/join #diary\n", "mine\n", "/part\n", "/part\n")
		p.AssertShown("can export them until.*can still export")
		p.PressKeys("/join #diary\n", "/keep 1y\n", "mine\n", "/part\n", "/part\n")
		p.AssertShown("leaving permanently erases 1 message.*deleted with its messages")
	}, "terminal")
}

func TestDeletingSearchResultReportsUnreadableArchive(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("my password\n")
		evictOpsHistory(p.Fixture)
		p.PressKeys("/search password\n")
		p.Cluster.Log.Archive.Fail(archival.ErrDamaged)
		p.PressKeys("/delete [1]\n")
		p.AssertShown("Nothing was deleted.*cannot read its archive")
	}, "terminal")
}

func TestTailCommandInFollowModeReportsErasureOfUser(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		v := s.Open(fronttest.InterfaceByName("tail -f --after"), s.MustDial(), "ops")
		s.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("carol")})
		s.WaitIdle()
		v.AssertShown(`"event":"forgotten"`)
	})
}

func TestErasedMessagesAreRemovedFromUnreadCount(t *testing.T) {
	forget := func(p *fronttest.SelectionFixture) { p.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("carol")}) }
	ignore := func(p *fronttest.SelectionFixture) { p.PressKeys("/ignore carol\n") }
	for name, c := range map[string]struct {
		newer int
		act   func(*fronttest.SelectionFixture)
		want  string
	}{
		"the only one":      {0, forget, ""},
		"the oldest":        {2, forget, "#spare 2"},
		"archived":          {25, forget, "#spare 25"},
		"archived, ignored": {25, ignore, "#spare 25"},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
				p.Cluster.Set(setting.LimitRoomMessages, 20)
				p.Post("carol", "spare", "hello")
				for range c.newer {
					p.Post("bob", "spare", "filler")
				}
				p.WaitIdle()
				c.act(p)
				p.WaitIdle()
				p.PressKeys("\x0c")
				p.AssertEqual("the count", regexp.MustCompile(`#spare \S+`).FindString(p.Text()), c.want)
			}, "terminal")
		})
	}
}
