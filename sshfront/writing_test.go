package sshfront

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
)

// The rules of TestEveryWayInKeepsEveryRule about who may write where.

func readOnlyRoomIsListed(s *scene) {
	readOnlyRoom.take(s)
	v := s.ready(s.way, "spare")
	v.do(canList, "")
	v.shows(`#ops +in, read-only|#ops","members":[^}]*"read_only":true`)
}

func privateMessagesCanBeLimited(s *scene) {
	for takes, reason := range map[string]string{profile.Registered: `registered\s+users`, profile.Known: `users\s+they\s+know`} {
		s.as("bob", fsm.SetOwn{Name: profile.Private, Value: takes})
		v := s.ready(s.way, "@bob")
		v.do(canSay, "forbidden")
		v.shows(reason)
	}
	s.as("bob", fsm.Post{To: nameOf("alice").Key, Text: "question"})
	s.ready(s.way, "@bob").do(canSay, "answer")
	var kept []history.Message
	s.w.n1.View(func(st *fsm.State) {
		kept = slices.Clone(st.History().Last(room.Conversation(idOf("alice"), idOf("bob")), 9))
	})
	if len(kept) != 2 || kept[1].Text != "answer" {
		s.Errorf("the conversation is %+v", kept)
	}
}

func mutedUserDoesNotTalkThroughTheirName(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: idOf("carol")})
	s.as("carol", fsm.SetAway{Away: true, Text: "rude reason"})
	s.as("carol", fsm.SetOwn{Name: profile.Bio, Value: "rude bio"})
	v.input("/whois carol\ncarol: are you there\n")
	s.settle()
	v.shows("away")

	s.operate(fsm.Claim{Session: s.others["carol"], Nick: nameOf("rude-words")})
	s.others["rude-words"] = s.others["carol"]
	s.as("rude-words", fsm.Part{Room: "#ops"})
	s.settle()
	s.joins("rude-words", "ops")
	s.settle()
	s.says("bob", "ops", "landmark")
	s.wait(rulePause)
	v.shows("landmark")
	v.hides("rude")

	s.as("bob", fsm.RoomUnban{Room: "#ops", What: ban.Mute, Who: idOf("carol")})
	s.operate(fsm.Claim{Session: s.others["carol"], Nick: nameOf("carol")})
	s.settle()
	v.shows("is now carol")
}

func bannedUserLearnsTheEnd(s *scene) {
	v := s.open(s.way, s.connection(), "ops")
	s.as("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: idOf("alice"), For: id.Hour, Reason: "spam"})
	s.settle()
	v.shows(`banned from #ops by bob for 1 h( more)?: spam|"event":"banned".*"reason":"spam","for_ms":3600000`)
	v.hides("kicked")
}

func TestUnreadMessagesAreSearchedForMentionsWithinOneBound(t *testing.T) {
	w := newWorld(t)
	w.set(setting.RateBurst, 1_000)
	h := startServer(t, w.n1, nil)
	alice, bob := h.inOps("alice"), h.inOps("bob")
	bob.types("/join dev\r")
	bob.sees("#dev bob> ")
	alice.types("first\rsee src/bob/main.go\r")
	bob.sees(" #ops 2 ")
	h.arrive("bob").sees(" #ops 2 ")

	// Each of these lists asks for 100 names. Past the bound a path is still no mention, and a mention still is one.
	alice.types(strings.Repeat(strings.Repeat("bob/", 99)+"x\r", 11))
	bob.sees(" #ops 13 ")
	h.arrive("bob").sees(" #ops 13 ")
	alice.types("bob: look\r")
	bob.sees(" #ops 14> ")
	h.arrive("bob").sees(" #ops 14> ")
}

func TestRenameIsShownInAConversationWithAUserWhoMayNotWriteYet(t *testing.T) {
	w := newWorld(t)
	w.ok(0, fsm.RaiseLevel{Level: fsm.Newest})
	h := startServer(t, w.n1, nil)
	hana, carl := h.arrive("hana"), h.arrive("carl")
	carl.sees("#lobby carl> ")
	hana.types("/set private known\r")
	hana.sees("only users you share")
	hana.types("/query carl\r")
	hana.sees("@carl hana> ")
	carl.types("/nick carlo\r")
	hana.sees("carl is now carlo")
}
