package sshfront_test

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// hereIsLimited is a rule for every way in.
func hereIsLimited(s *fronttest.Scene) {
	s.Operate(fronttest.SettingTo(setting.HereInterval, int64(id.Hour)))
	v := s.Ready(s.Way, "ops")
	here, answer := "@here", "alerted nobody, because it was used"
	if s.Way.Has(fronttest.OnlyPosts) { // senders compare the answer with Slack's
		here, answer = "<!here>", "200 ok 200 ok"
	}
	v.Do(fronttest.CanSay, here+" first")
	v.Do(fronttest.CanSay, here+" second")
	v.Shows(answer)
	s.World.N1.View(func(st *fsm.State) {
		if last := st.History().Last("#ops", 2); !last[0].Here || last[1].Here {
			s.Errorf("%+v", last)
		}
	})
}

// The rules of TestEveryWayInKeepsEveryRule about who may write where.

func readOnlyRoomIsListed(s *fronttest.Scene) {
	readOnlyRoom.take(s)
	v := s.Ready(s.Way, "spare")
	v.Do(fronttest.CanList, "")
	v.Shows(`#ops +in, read-only|#ops","members":[^}]*"read_only":true`)
}

func privateMessagesCanBeLimited(s *fronttest.Scene) {
	for takes, reason := range map[string]string{profile.Registered: `registered\s+users`, profile.Known: `users\s+they\s+know`} {
		s.As("bob", fsm.SetOwn{Name: profile.Private, Value: takes})
		v := s.Ready(s.Way, "@bob")
		v.Do(fronttest.CanSay, "forbidden")
		v.Shows(reason)
	}
	s.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: "question"})
	s.Ready(s.Way, "@bob").Do(fronttest.CanSay, "answer")
	var kept []history.Message
	s.World.N1.View(func(st *fsm.State) {
		kept = slices.Clone(st.History().Last(room.Conversation(testkey.ID("alice"), testkey.ID("bob")), 9))
	})
	if len(kept) != 2 || kept[1].Text != "answer" {
		s.Errorf("the conversation is %+v", kept)
	}
}

func mutedUserDoesNotTalkThroughTheirName(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("carol")})
	s.As("carol", fsm.SetAway{Away: true, Text: "rude reason"})
	s.As("carol", fsm.SetOwn{Name: profile.Bio, Value: "rude bio"})
	v.Input("/whois carol\ncarol: are you there\n")
	s.Settle()
	v.Shows("away")

	s.Operate(fsm.Claim{Session: s.Others["carol"], Nick: fake.Name("rude-words")})
	s.Others["rude-words"] = s.Others["carol"]
	s.As("rude-words", fsm.Part{Room: "#ops"})
	s.Settle()
	s.Joins("rude-words", "ops")
	s.Settle()
	s.Says("bob", "ops", "landmark")
	s.Wait(fronttest.RulePause)
	v.Shows("landmark")
	v.Hides("rude")

	s.As("bob", fsm.RoomUnban{Room: "#ops", What: ban.Mute, Who: testkey.ID("carol")})
	s.Operate(fsm.Claim{Session: s.Others["carol"], Nick: fake.Name("carol")})
	s.Settle()
	v.Shows("is now carol")
}

func bannedUserLearnsTheEnd(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.As("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("alice"), For: id.Hour, Reason: "spam"})
	s.Settle()
	v.Shows(`banned from #ops by bob for 1 h( more)?: spam|"event":"banned".*"reason":"spam","for_ms":3600000|NOTICE #ops :You are banned from #ops for 1h0m0s by bob: spam`)
	v.Hides("kicked")
}
