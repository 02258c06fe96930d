package rules

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func checkArchivedMessagesAreShown(s *fronttest.Fixture) {
	s.PostNumberedLines(30)
	v := openAndReadHistory(s, "ops")
	v.AssertShown(`line 0\.`, `line 29\.`)
	v.AssertNotShown("missing", "no longer kept")
}

func checkMissedMessagesAreShownOnce(s *fronttest.Fixture) {
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.Cluster.FallBehind()
	s.PostNumberedLines(60)
	s.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
	s.Post("bob", "ops", "line 60.")
	s.WaitIdle()
	v.AssertNumberedLines(0, 61)
	v.AssertNotShown("missing")
}

func checkExpiredMessagesAreReported(s *fronttest.Fixture) {
	said := s.PostNumberedLines(30)
	s.ExpireArchivedMessages(said[4])
	s.Cluster.Events.Lose()
	v := openAndReadHistory(s, "ops")
	v.AssertShown(`missing|"until":"` + record.ID(said[5]).String())
	v.AssertNumberedLines(5, 30)
}

func checkIncompleteArchiveIsReported(s *fronttest.Fixture) {
	s.PostNumberedLines(30)
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 1000)) // so that the state does not look full
	s.Cluster.Events.Lose()
	s.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
	openAndReadHistory(s, "ops").AssertShown(`lacks a part|"incomplete":true`, `line 29\.`)
}

func checkRecreatedRoomHidesOldArchive(s *fronttest.Fixture) {
	s.CreateVaultRoom()
	s.ApplyAsUser("bob", fsm.Part{Room: "#vault"})
	s.JoinRoom("alice", "vault")
	s.JoinRoom("carol", "vault")
	s.Post("carol", "vault", "public")
	s.ApplyAdmin(fronttest.SettingCommand(setting.LimitAllMessages, 100))
	for range 100 {
		s.ApplyAsUser("alice", fsm.Post{Room: "#ops", Text: "chatter"})
	}
	s.Cluster.Events.Lose()
	v := openAndReadHistory(s, "vault")
	v.AssertShown("public")
	v.AssertNotShown("classified")
}

func checkUnretainedMessagesAreNeverReplayed(s *fronttest.Fixture) {
	s.ApplyAsUser("bob", fsm.RoomRetain{Room: "#ops", Retention: room.RetainNothing})
	s.EarlyEvent = s.Post("bob", "spare", "so that no later event is an erasure")
	s.Post("bob", "ops", "alice: classified")
	s.Cluster.AdvanceAndRenew(70 * id.Second)
	openAndReadHistory(s, "ops").AssertNotShown("classified")
	s.ApplyAsUser("bob", fsm.RoomRetain{Room: "#ops"})
	s.Post("bob", "ops", "alice: public")
	v := openAndReadHistory(s, "ops")
	v.AssertShown("public")
	v.AssertNotShown("classified")
}

// checkStartingNodeShowsNoStaleData checks that a starting node shows no messages or users. Its state comes from its
// last snapshot, so later erasures have not been applied yet.
func checkStartingNodeShowsNoStaleData(s *fronttest.Fixture) {
	s.Post("carol", "ops", "alice: classified")
	s.Starting.Store(true)
	s.Cluster.FallBehind()
	s.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("carol")})
	s.Cluster.PauseCommits()
	v := s.TryOpen("ops")
	s.Wait(15 * time.Second)
	v.AssertNotShown("classified", "carol")
	if s.Interface.Connect != nil {
		return // checkStartingNodeRefusesNoKey covers how sessions end
	}
	v.AssertExited(3, "n1 is starting.*Through another node: ssh -p 2202 alice@")

	v = s.TryOpen("ops")
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.Cluster.ResumeCommits()
	s.Starting.Store(false)
	s.WaitIdle()
	v.AssertNotShown("classified", "is starting")
	if !s.Interface.HasAbilities(fronttest.StaysOpen) {
		v.AssertExited(0, "")
	}
}

func checkDepartedGuestCausesNoGapNotice(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.SettingCommand(setting.Guests, 1))
	s.Cluster.N2.LastSession++
	gus := id.Session{Incarnation: s.Cluster.N2.Inc, Number: s.Cluster.N2.LastSession}
	s.ApplyAdmin(fsm.Attach{Session: gus, Identity: id.Guest("gus"), Nick: fake.Name("gus")})
	s.OtherSessions["gus"] = gus
	s.ApplyAsUser("gus", fsm.Post{To: fake.Name("alice").Key, Text: "hello"})
	s.ApplyAdmin(fsm.Detach{Session: gus})
	s.Cluster.Events.Lose()
	openAndReadHistory(s, "ops").AssertNotShown("no longer kept", "may be missing", `"to_owner"`)
	s.RunCommand("search hello").AssertNotShown("no longer kept")
}

// checkQuotesOmitHiddenText checks that a reply's quote does not reveal deleted, replaced or ignored text. n1 applies
// the replies in the same batch as the changes to the quoted messages.
func checkQuotesOmitHiddenText(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	var v *fronttest.Client
	if !s.Interface.HasAbilities(fronttest.ShowsHistory) || s.Interface.HasAbilities(fronttest.ShowsNew) && !s.Interface.HasAbilities(fronttest.Resumes) {
		v = s.Open(s.Interface, s.MustDial(), "ops")
	}
	s.Cluster.FallBehind()
	deleted, edited := s.Post("bob", "ops", "classified"), s.Post("bob", "ops", "classified")
	for _, of := range []id.Event{deleted, edited, s.Post("carol", "ops", "classified")} {
		s.ApplyAsUser("bob", fsm.Post{Room: "#ops", Text: "answer", ReplyTo: of})
	}
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: deleted})
	s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
	s.WaitIdle()
	if v == nil {
		v = openAndReadHistory(s, "ops")
	}
	v.Do(fronttest.CanRead, "")
	v.AssertShown(`↳ bob: corrected|"quote":{"nick":"bob","text":"corrected( @alice)?"}`, `↳ \(deleted\)|"missing":"deleted"|NOTICE #ops :↳ deleted`,
		`↳ \([a-z ]*ignore|"missing":"ignored"|NOTICE #ops :↳ ignored`)
	v.AssertNotShown("classified")
}

// checkReplyCannotQuoteOtherPlace checks that a reply to a message in another place, or in an earlier room of the
// same name, is refused and not shown.
func checkReplyCannotQuoteOtherPlace(s *fronttest.Fixture) {
	s.JoinRoom("bob", "vault")
	old := s.Post("bob", "vault", "classified")
	s.ApplyAsUser("bob", fsm.Part{Room: "#vault"})
	s.JoinRoom("bob", "vault")
	s.JoinRoom("alice", "vault")
	v := s.Open(s.Interface, s.MustDial(), "vault")
	for _, of := range []id.Event{old, s.Post("bob", "spare", "classified"), s.ApplyAsUser("bob", fsm.Post{To: fake.Name("carol").Key, Text: "classified"})} {
		reply := fsm.Post{Room: "#vault", Text: "answer", ReplyTo: of}.By(s.OtherSessions["bob"], s.Cluster.NickStatus(fake.Name("bob").Key).Token)
		if a := s.Cluster.Apply(s.Cluster.N2.Inc, reply); a.Code != fsm.NotThere {
			s.Errorf("a reply to %v is answered with %d", of, a.Code)
		}
	}
	s.WaitIdle()
	v.AssertNotShown("answer", "↳", `"quote"`)
}
