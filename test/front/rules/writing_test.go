package rules

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// checkHereMentionIsRateLimited checks that a second @here within the configured interval alerts no users.
func checkHereMentionIsRateLimited(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.SettingCommand(setting.HereInterval, int64(id.Hour)))
	v := s.PrepareClient(s.Interface, "ops")
	here, answer := "@here", "alerted nobody, because it was used"
	if s.Interface.HasAbilities(fronttest.OnlyPosts) { // webhook senders expect exactly the response that Slack gives
		here, answer = "<!here>", "200 ok 200 ok"
	}
	v.Do(fronttest.CanPost, here+" first")
	v.Do(fronttest.CanPost, here+" second")
	v.AssertShown(answer)
	s.Cluster.N1.View(func(st *fsm.State) {
		if last := st.History().Last("#ops", 2); !last[0].Here || last[1].Here {
			s.Errorf("the last messages are %+v, want only the first to alert the room", last)
		}
	})
}

// The following rules of TestEveryInterfaceEnforcesEveryRule cover who may post where.

func checkRoomListShowsReadOnlyFlag(s *fronttest.Fixture) {
	readOnlyRoom.apply(s)
	v := s.PrepareClient(s.Interface, "spare")
	v.Do(fronttest.CanList, "")
	v.AssertShown(`#ops +in, read-only|#ops","members":[^}]*"read_only":true`)
}

func checkDirectMessagesCanBeRestricted(s *fronttest.Fixture) {
	for takes, reason := range map[string]string{profile.Registered: `registered\s+users`, profile.Known: `users\s+they\s+know`} {
		s.ApplyAsUser("bob", fsm.SetOwn{Name: profile.Private, Value: takes})
		v := s.PrepareClient(s.Interface, "@bob")
		v.Do(fronttest.CanPost, "forbidden")
		v.AssertShown(reason)
	}
	s.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: "question"})
	s.PrepareClient(s.Interface, "@bob").Do(fronttest.CanPost, "answer")
	var kept []history.Message
	s.Cluster.N1.View(func(st *fsm.State) {
		kept = slices.Clone(st.History().Last(room.Conversation(testkey.ID("alice"), testkey.ID("bob")), 9))
	})
	if len(kept) != 2 || kept[1].Text != "answer" {
		s.Errorf("the conversation is %+v", kept)
	}
}

func checkMuteCannotBeEvadedViaNicknameOrProfile(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Mute, Who: testkey.ID("carol")})
	s.ApplyAsUser("carol", fsm.SetAway{Away: true, Text: "rude reason"})
	s.ApplyAsUser("carol", fsm.SetOwn{Name: profile.Bio, Value: "rude bio"})
	v.Input("/whois carol\ncarol: are you there\n")
	s.WaitIdle()
	v.AssertShown("away")

	s.ApplyAdmin(fsm.Claim{Session: s.OtherSessions["carol"], Nick: fake.Name("rude-words")})
	s.OtherSessions["rude-words"] = s.OtherSessions["carol"]
	s.ApplyAsUser("rude-words", fsm.Part{Room: "#ops"})
	s.WaitIdle()
	s.JoinRoom("rude-words", "ops")
	s.WaitIdle()
	s.Post("bob", "ops", "landmark")
	s.Wait(fronttest.RateInterval)
	v.AssertShown("landmark")
	v.AssertNotShown("rude")

	s.ApplyAsUser("bob", fsm.RoomUnban{Room: "#ops", What: ban.Mute, Who: testkey.ID("carol")})
	s.ApplyAdmin(fsm.Claim{Session: s.OtherSessions["carol"], Nick: fake.Name("carol")})
	s.WaitIdle()
	v.AssertShown("is now carol")
}

func checkBannedUserSeesBanDuration(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("alice"), For: id.Hour, Reason: "spam"})
	s.WaitIdle()
	v.AssertShown(`banned from #ops by bob for 1 h( more)?: spam|"event":"banned".*"reason":"spam","for_ms":3600000|NOTICE #ops :You are banned from #ops for 1h0m0s by bob: spam`)
	v.AssertNotShown("kicked")
}
