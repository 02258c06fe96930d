package sshfront

import (
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

func (w *world) knows(name string) (known bool) {
	w.n1.View(func(st *fsm.State) { _, known = st.People().Get(idOf(name)) })
	return known
}

// archived reports whether the archive has a text.
func (s *scene) archived(text string) bool {
	q := archival.Query{Everywhere: true, Match: func(r *archival.Row) bool { return r.Text == text }}
	n, _ := q.Count(func(q archival.Query) (archival.Page, error) { return s.w.archive.Select(s.Context(), q) }, nil)
	return n > 0
}

// bury makes the state drop what was said in #ops so far.
func (s *scene) bury() {
	s.w.set(setting.LimitRoomMessages, 20)
	for range 20 {
		s.says("bob", "ops", "filler")
	}
	s.settle()
}

func TestForgetTakesOnlyTheCodeOfTheLineBefore(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.as("alice", fsm.Post{Room: "#spare", Text: "mine"})
		p.as("alice", fsm.Part{Room: "#spare"})
		code := func() string {
			p.keys("/forget\n")
			p.shows("1 name, 1 message,", "Backups")
			return regexp.MustCompile(`/forget \d+`).FindString(p.text()) + "\n"
		}
		p.keys("/forget\n", "/forget\n", "/forget alice\n")
		late := code()
		p.keys("a line between\n", late)
		p.shows("Nothing was erased")
		p.keys("/delete\n")
		p.keys(code())
		p.hasEnded(1, "You were erased.*leaves the disks")
		if p.w.knows("alice") || p.archived("mine") {
			p.Error("alice is not erased")
		}
	})
}

func TestOldMessagesAreDeleted(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("my password\n")
		p.bury()
		p.keys("/search lunch\n", "/delete [1]\n", "/delete [2]\n")
		p.shows("is by carol", `no message with the mark \[2\]`)
		p.keys("/search password\n", "/delete [1]\n")
		p.shows("An old message of yours is deleted")
		p.as("bob", fsm.RoomOperator{Room: "#ops", Who: idOf("alice"), On: true})
		p.keys("/delete carol all\n", "/delete carol all\n")
		p.shows("alice deleted 1 message of carol.*carol has no message")
		if p.archived("my password") || p.archived("lunch?") || !p.archived("Friday?") {
			p.Error("the archive has other messages than it should")
		}
	}, "terminal")
}

func TestMembersAreToldOfADeletedRoom(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.operate(fsm.DeleteRoom{Room: "#ops"})
		p.settle()
		p.shows("An operator has deleted #ops, with all its messages")
		p.hides("kicked")
	}, "terminal")
}

// The history does not have these messages, so the later events decide.
func TestLateReaderGetsNothingOfAnErasedPersonOrRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("bot"))
		s.joins("alice", "lobby")
		v := s.open(s.way, s.connection(), "ops")
		s.w.fallBehind()
		s.as("bob", fsm.Post{Room: room.Lobby, Text: "classified"})
		s.as("carol", fsm.Post{To: nameOf("alice").Key, Text: "classified"})
		s.operate(fsm.ForgetPerson{Who: idOf("carol")}, fsm.DeleteRoom{Room: room.Lobby})
		s.w.catchUp(byEntries)
		s.settle()
		v.shows(`"event":"forgotten"`, `"event":"room deleted"`, `"why":"erased"`)
		v.hides("classified")
	})
}

func TestClientsThatComeBackDoNotMakeAnErasedUserAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		alice, b := carry(t, "alice", n1, n2), n1.bot("echo", "")
		alice.sees("#lobby alice> ")
		b.sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
		seen := b.gets("done").ID
		alice.kill("n2")
		alice.kill("n1")
		alice.sees("reconnecting: ")
		w.ok(w.n1.inc, fsm.ForgetPerson{Who: idOf("alice")})
		w.ok(w.n1.inc, fsm.ForgetPerson{Who: idOf("echo")})
		again := n2.subsystem("echo", "echo")
		again.sends(`{"do":"hello","version":1,"after":"` + seen + `"}`)
		if first, second := b.gets("bye"), again.next(); first.Error != "erased" || second.Error != "erased" {
			t.Errorf("the bot gets %+v, and then %+v", first, second)
		}
		alice.revive("n2")
		alice.sees("You were erased")
		if exit := alice.ends(); exit != 1 || w.knows("alice") || w.knows("echo") {
			t.Errorf("the exit status is %d; alice is known: %v, the bot: %v", exit, w.knows("alice"), w.knows("echo"))
		}
	})
}

func messagesOfARoomThatKeptNothingStayGone(s *scene) {
	s.as("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
	s.old = s.says("bob", "spare", "so that no later event is an erasure")
	s.says("bob", "ops", "alice: classified")
	s.w.pass(70 * id.Second)
	s.read("ops").hides("classified")
	s.as("bob", fsm.RoomRetain{Room: "#ops"})
	s.says("bob", "ops", "alice: public")
	v := s.read("ops")
	v.shows("public")
	v.hides("classified")
}

// The state of such a node is that of its last snapshot, and the erasures after it are not applied yet.
func startingNodeShowsNothing(s *scene) {
	s.says("carol", "ops", "alice: classified")
	s.starting.Store(true)
	s.w.fallBehind()
	s.operate(fsm.ForgetPerson{Who: idOf("carol")})
	s.w.hold()
	v := s.try("ops")
	s.wait(15 * time.Second)
	if v.hides("classified", "carol"); s.way.connect != nil {
		return // it waits for a name
	}
	v.hasEnded(3, "n1 is starting.*Through another node: ssh -p 2202 alice@")

	v = s.try("ops")
	s.w.catchUp(byEntries)
	s.w.release()
	s.starting.Store(false)
	s.settle()
	if v.hides("classified", "is starting"); !s.way.has(staysOpen) {
		v.hasEnded(0, "")
	}
}

func guestWhoHasLeftLeavesNoGap(s *scene) {
	s.operate(settingTo(setting.Guests, 1))
	s.w.n2.last++
	gus := id.Session{Incarnation: s.w.n2.inc, Number: s.w.n2.last}
	s.operate(fsm.Attach{Session: gus, Identity: id.Guest("gus"), Nick: nameOf("gus")})
	s.others["gus"] = gus
	s.as("gus", fsm.Post{To: nameOf("alice").Key, Text: "hello"})
	s.operate(fsm.Detach{Session: gus})
	s.w.feed.Lose()
	s.read("ops").hides("no longer kept", "may be missing", `"to_owner"`)
	s.command("search hello").hides("no longer kept")
}

func TestOthersSeeWhoHasDeletedAnOldMessage(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.bury()
		p.as("carol", fsm.DeleteMessage{Place: "#ops", Of: p.carol, Wall: 1, From: idOf("carol"), Nick: "carol"})
		p.settle()
		p.shows("carol deleted an old message of their own")
	}, "terminal")
}

func TestNumberOfAHitDoesNotChangeAnotherMessage(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("my password\n", "precious\n")
		p.keys("/search password\n", "/edit 1 other\n", "/edit [1] other\n", "/context 1\n", "/delete 1\n")
		p.shows(`not the hit \[1\].*precious.*does not take the mark.*To delete the hit: /delete \[1\]`)
		if !p.archived("precious") {
			p.Error("the last message was changed")
		}
		if p.keys("/delete 1\n"); p.archived("precious") || !p.archived("my password") {
			p.Error("the repeated line has not deleted the last message")
		}
	}, "terminal")
}

func TestLastMemberLearnsWhetherTheMessagesStay(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("/join #diary\n", "mine\n", "/part\n", "/part\n")
		p.shows("can export them until.*can still export")
		p.keys("/join #diary\n", "/keep 1y\n", "mine\n", "/part\n", "/part\n")
		p.shows("leaving erases all.*deleted with its messages")
	}, "terminal")
}

func TestHitThatCannotBeReadIsNotCalledDeleted(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("my password\n")
		p.bury()
		p.keys("/search password\n")
		p.w.archive.Fail(archival.ErrDamaged)
		p.keys("/delete [1]\n")
		p.shows("Nothing was deleted.*cannot read its archive")
	}, "terminal")
}

func TestFollowerOfARoomLearnsOfAnErasedUser(t *testing.T) {
	inScene(t, func(s *scene) {
		v := s.open(wayNamed("tail -f --after"), s.connection(), "ops")
		s.operate(fsm.ForgetPerson{Who: idOf("carol")})
		s.settle()
		v.shows(`"event":"forgotten"`)
	})
}
