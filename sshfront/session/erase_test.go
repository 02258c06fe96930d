package session_test

import (
	"regexp"
	"testing"
	"testing/synctest"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// bury makes the state drop what was said in #ops so far.
func bury(s *fronttest.Scene) {
	s.World.Set(setting.LimitRoomMessages, 20)
	for range 20 {
		s.Says("bob", "ops", "filler")
	}
	s.Settle()
}

func TestForgetTakesOnlyTheCodeOfTheLineBefore(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.As("alice", fsm.Post{Room: "#spare", Text: "mine"})
		p.As("alice", fsm.Part{Room: "#spare"})
		code := func() string {
			p.Keys("/forget\n")
			p.Shows("1 name, 1 message,", "Backups")
			return regexp.MustCompile(`/forget \d+`).FindString(p.Text()) + "\n"
		}
		p.Keys("/forget\n", "/forget\n", "/forget alice\n")
		late := code()
		p.Keys("a line between\n", late)
		p.Shows("Nothing was erased")
		p.Keys("/delete\n")
		p.Keys(code())
		p.HasEnded(1, "You were erased.*leaves the disks")
		if p.World.Knows("alice") || p.Archived("mine") {
			p.Error("alice is not erased")
		}
	})
}

func TestOldMessagesAreDeleted(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("my password\n")
		bury(p.Scene)
		p.Keys("/search lunch\n", "/delete [1]\n", "/delete [2]\n")
		p.Shows("is by carol", `no message with the mark \[2\]`)
		p.Keys("/search password\n", "/delete [1]\n")
		p.Shows("An old message of yours is deleted")
		p.As("bob", fsm.RoomOperator{Room: "#ops", Who: testkey.ID("alice"), On: true})
		p.Keys("/delete carol all\n", "/delete carol all\n", "/delete carol all\n") // a person is asked first
		p.Shows("alice deleted 1 message of carol.*carol has no message")
		if p.Archived("my password") || p.Archived("lunch?") || !p.Archived("Friday?") {
			p.Error("the archive has other messages than it should")
		}
	}, "terminal")
}

func TestMembersAreToldOfADeletedRoom(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Operate(fsm.DeleteRoom{Room: "#ops"})
		p.Settle()
		p.Shows("An operator has deleted #ops, with all its messages")
		p.Hides("kicked")
	}, "terminal")
}

// The history does not have these messages, so the later events decide.
func TestLateReaderGetsNothingOfAnErasedPersonOrRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("bot"))
		s.Joins("alice", "lobby")
		v := s.Open(s.Way, s.Connection(), "ops")
		s.World.FallBehind()
		s.As("bob", fsm.Post{Room: room.Lobby, Text: "classified"})
		s.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "classified"})
		s.Operate(fsm.ForgetPerson{Who: testkey.ID("carol")}, fsm.DeleteRoom{Room: room.Lobby})
		s.World.CatchUp(fakecluster.ByEntries)
		s.Settle()
		v.Shows(`"event":"forgotten"`, `"event":"room deleted"`, `"why":"erased"`)
		v.Hides("classified")
	})
}

func TestClientsThatComeBackDoNotMakeAnErasedUserAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice, b := fronttest.Carry(t, "alice", n1, n2), n1.Bot("echo", "")
		alice.Sees("#lobby alice> ")
		b.Sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
		seen := b.Gets("done").ID
		alice.Kill("n2")
		alice.Kill("n1")
		alice.Sees("reconnecting: ")
		w.OK(w.N1.Inc, fsm.ForgetPerson{Who: testkey.ID("alice")})
		w.OK(w.N1.Inc, fsm.ForgetPerson{Who: testkey.ID("echo")})
		again := n2.Subsystem("echo", "echo")
		again.Sends(`{"do":"hello","version":1,"after":"` + seen + `"}`)
		if first, second := b.Gets("bye"), again.Next(); first.Error != "erased" || second.Error != "erased" {
			t.Errorf("the bot gets %+v, and then %+v", first, second)
		}
		alice.Revive("n2")
		alice.Sees("You were erased")
		if exit := alice.Ends(); exit != 1 || w.Knows("alice") || w.Knows("echo") {
			t.Errorf("the exit status is %d; alice is known: %v, the bot: %v", exit, w.Knows("alice"), w.Knows("echo"))
		}
	})
}

func TestOthersSeeWhoHasDeletedAnOldMessage(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		bury(p.Scene)
		p.As("carol", fsm.DeleteMessage{Place: "#ops", Of: p.Carol, Wall: 1, From: testkey.ID("carol"), Nick: "carol"})
		p.Settle()
		p.Shows("carol deleted an old message of their own")
	}, "terminal")
}

func TestNumberOfAHitDoesNotChangeAnotherMessage(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("my password\n", "precious\n")
		p.Keys("/search password\n", "/edit 1 other\n", "/edit [1] other\n", "/context 1\n", "/delete 1\n")
		p.Shows(`not the hit \[1\].*precious.*does not take the mark.*To delete the hit: /delete \[1\]`)
		if !p.Archived("precious") {
			p.Error("the last message was changed")
		}
		p.Keys("/delete 1\n")
		if p.Archived("precious") || !p.Archived("my password") {
			p.Error("the repeated line has not deleted the last message")
		}
	}, "terminal")
}

func TestLastMemberLearnsWhetherTheMessagesStay(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/join #diary\n", "mine\n", "/part\n", "/part\n")
		p.Shows("can export them until.*can still export")
		p.Keys("/join #diary\n", "/keep 1y\n", "mine\n", "/part\n", "/part\n")
		p.Shows("leaving erases 1 message.*deleted with its messages")
	}, "terminal")
}

func TestHitThatCannotBeReadIsNotCalledDeleted(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("my password\n")
		bury(p.Scene)
		p.Keys("/search password\n")
		p.World.Log.Archive.Fail(archival.ErrDamaged)
		p.Keys("/delete [1]\n")
		p.Shows("Nothing was deleted.*cannot read its archive")
	}, "terminal")
}

func TestFollowerOfARoomLearnsOfAnErasedUser(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		v := s.Open(fronttest.WayNamed("tail -f --after"), s.Connection(), "ops")
		s.Operate(fsm.ForgetPerson{Who: testkey.ID("carol")})
		s.Settle()
		v.Shows(`"event":"forgotten"`)
	})
}

func TestErasedMessagesLeaveTheUnreadCount(t *testing.T) {
	forget := func(p *fronttest.Pointing) { p.Operate(fsm.ForgetPerson{Who: testkey.ID("carol")}) }
	ignore := func(p *fronttest.Pointing) { p.Keys("/ignore carol\n") }
	for name, c := range map[string]struct {
		newer int
		act   func(*fronttest.Pointing)
		want  string
	}{
		"the only one":      {0, forget, ""},
		"the oldest":        {2, forget, "#spare 2"},
		"archived":          {25, forget, "#spare 25"},
		"archived, ignored": {25, ignore, "#spare 25"},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
				p.World.Set(setting.LimitRoomMessages, 20)
				p.Says("carol", "spare", "hello")
				for range c.newer {
					p.Says("bob", "spare", "filler")
				}
				p.Settle()
				c.act(p)
				p.Settle()
				p.Keys("\x0c")
				p.Equal("the count", regexp.MustCompile(`#spare \S+`).FindString(p.Text()), c.want)
			}, "terminal")
		})
	}
}
