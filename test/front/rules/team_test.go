package rules

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/keycode"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

var (
	phoneKey         = testkey.ID("phone").First()
	allowlistTwoKeys = adminAction(append(fronttest.TeamCommands("alice"), fsm.AssignKey{Who: testkey.ID("alice"), Key: phoneKey})...)

	keyUnlisted = restriction{
		logged: delisted.logged, reason: delisted.reason + ".*send your nickname and your public key",
		prepare: allowlistTwoKeys, apply: adminAction(fsm.DisallowKey{Key: aliceKey}),
	}
	unlistedUserKicked = restriction{logged: delisted.logged, reason: delisted.reason, apply: func(s *fronttest.Fixture) {
		allowlistOn.apply(s)
		kicked.apply(s)
	}}
	delistedAndKicked = restriction{logged: delisted.logged, reason: delisted.reason, prepare: delisted.prepare, apply: func(s *fronttest.Fixture) {
		delisted.apply(s)
		kicked.apply(s)
	}}
	listedKeyRemoved = restriction{logged: keyRemoved.logged, reason: keyRemoved.reason, prepare: allowlistTwoKeys, apply: keyRemoved.apply}
)

func checkSessionSurvivesUnlistingOfOtherKey(s *fronttest.Fixture) {
	allowlistTwoKeys(s)
	v := s.Open(s.Interface, s.MustDial(), "ops")
	s.ApplyAdmin(fsm.DisallowKey{Key: phoneKey})
	s.WaitIdle()
	v.AssertRunning()
}

func checkUnlistingKeyEndsSuspendedClient(s *fronttest.Fixture) {
	var link fronttest.Link
	s.Wrap = link.Wrap
	allowlistTwoKeys(s)
	v := s.Open(s.Interface, s.MustDial(), "ops")
	link.Sleep()
	s.Wait(time.Minute)
	s.AssertEqual("sessions of a suspended client", len(s.Sessions()), 0)
	keyUnlisted.apply(s)
	s.Post("bob", "ops", "classified")
	link.Resume()
	s.Wait(time.Minute)
	s.AssertEqual("clients that have ended", len(v.ExitStatuses()), 1)
	s.AssertEqual("sessions", len(s.Sessions()), 0)
	v.AssertNotShown("classified")
}

// canReattachAfterSuspension reports whether an interface gets its session back when a suspended client returns.
func canReattachAfterSuspension(w fronttest.Interface) bool {
	return withoutAbilities(fronttest.IsBridge, fronttest.StaysOpen|fronttest.HasSession)(w) && !strings.HasPrefix(w.Name, "bot")
}

func checkSuspendedUserResumesWithNewNickname(s *fronttest.Fixture) {
	var link fronttest.Link
	s.Wrap = link.Wrap
	s.ApplyAdmin(fronttest.TeamCommands("alice")...)
	s.Open(s.Interface, s.MustDial(), "ops")
	link.Sleep()
	s.Wait(time.Minute)
	s.ApplyAdmin(fsm.JoinTeam{Nick: fake.Name("ali"), Owner: testkey.ID("alice")})
	link.Resume()
	s.Wait(time.Minute)
	s.AssertEqual("sessions on the new name", len(s.Cluster.Leader.Lease().Nick("ali").Live), 1)
}

func TestKeyNotOnAllowlistCannotRedeemPairingCode(t *testing.T) {
	for where, typed := range map[string]struct{ user, prefix string }{"in the chat": {"alice", "/key "}, "for a nickname": {"bob", ""}} {
		t.Run(where, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				s.User = typed.user
				v := s.TryOpen("ops") // the connection stays open when the allowlist is enabled
				s.ApplyAdmin(fronttest.TeamCommands("bob")...)
				code := keycode.New()
				s.ApplyAsUser("bob", fsm.OpenCode{Proof: code.Proof(s.Cluster.Leader.Cluster())})
				v.Do(fronttest.CanPost, typed.prefix+string(code))
				v.AssertShown(keyUnlisted.reason)
				s.AssertEqual("the key is kept out", s.Cluster.Leader.UnlistedKey(aliceKey), true)
			})
		})
	}
}

func TestKeyAddCommandRefersUserToOperatorIfAllowlistIsOn(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		delisted.prepare(s)
		assertCommandOutput(s.TryOpen("ops"), "/key add", `operator must add the new key.*can use this code: \w{4} \w{4} \w{4}`)
	})
}

func checkLoginUsesTeamNickname(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice")...)
	s.ApplyAdmin(fsm.ReserveNick{Nick: fake.Name("ace"), Owner: testkey.ID("alice")})
	names := map[string]string{"bob": "alice", "no nickname": "alice", "ubuntu": "alice", "ace": "ace"}
	if isBot(s.Interface) {
		s.ApplyAsUser("alice", fsm.SetBot{Bot: true})
		names["ubuntu"] = "ubuntu"
	}
	for user, want := range names {
		s.User = user
		assertPostsAs(s, want)
	}
}

// createTeamAndRemoveBob creates a team, marks bob as away and removes him from the team.
func createTeamAndRemoveBob(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
	s.ApplyAsUser("bob", fsm.SetAway{Away: true, Text: "home"})
	s.ApplyAdmin(fsm.LeaveTeam{Who: testkey.ID("bob")}, fsm.Detach{Session: s.OtherSessions["bob"]})
}

func checkSenderIsWarnedIfRecipientHasNoAccess(s *fronttest.Fixture) {
	createTeamAndRemoveBob(s)
	places := []string{"@bob", "@bob"}
	if s.Interface.Name != "send from a pipe" { // mentions in piped text produce no warnings
		places = append(places, "ops")
	}
	for _, place := range places {
		v := s.PrepareClient(s.Interface, place)
		before := strings.Count(v.Text(), "bob has no access")
		v.Do(fronttest.CanPost, "bob: hello")
		s.AssertEqual("notes in "+place, strings.Count(v.Text(), "bob has no access"), before+1)
		v.AssertNotShown("next login")
	}
}

func checkWhoisShowsCurrentKeysAndAccess(s *fronttest.Fixture) {
	bob := testkey.ID("bob")
	s.ApplyAdmin(fronttest.TeamCommands("alice", "bob")...)
	s.ApplyAdmin(fsm.AssignKey{Who: bob, Key: phoneKey}, fsm.RevokeKey{Who: bob, Key: bob.First()}, fsm.Disallow{Identity: bob})
	v := s.PrepareClient(s.Interface, "ops")
	v.Do(fronttest.CanList, "")
	v.AssertShown("no.access", `key\W+`+regexp.QuoteMeta(string(phoneKey)))
	v.AssertNotShown("key "+string(bob), `"expires_in_ms":0`, "kept for", "next login")
}

func supportsSlashCommands(w fronttest.Interface) bool {
	return strings.Contains(w.Requests[fronttest.CanAct], "{typed}")
}

// assertCommandOutput runs a slash command, and checks the output that follows.
func assertCommandOutput(v *fronttest.Client, typed, pattern string) {
	v.Helper()
	before := len(v.Text())
	v.Input(v.ExpandTemplate(strings.Replace(v.Interface.Requests[fronttest.CanAct], "{typed}", typed, 1), "") + "\n")
	v.WaitIdle()
	if got := v.Text()[before:]; !regexp.MustCompile(pattern).MatchString(got) {
		v.Errorf("%s does not show %q: %s", typed, pattern, got)
	}
}

func checkInviterIsWarnedIfInviteeHasNoAccess(s *fronttest.Fixture) {
	s.ApplyAsUser("bob", fsm.Part{Room: "#ops"})
	createTeamAndRemoveBob(s)
	v := s.TryOpen("ops")
	request := strings.NewReplacer("{typed}", "/invite bob", "{fields}", `"do":"invite",{to},"nick":"bob"`).Replace(s.Interface.Requests[fronttest.CanAct])
	v.Input(v.ExpandTemplate(request, "") + "\n")
	v.WaitIdle()
	v.AssertShown("bob.* has no access")
}

func countInvitations(s *fronttest.Fixture, place string) int {
	return len(s.Cluster.Leader.Rooms().Invited(place))
}

func checkPrivateAndInviteCommandsCreateTeamRoom(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "dave", "erin")...)
	v := s.TryOpen("ops")
	assertCommandOutput(v, "/private #team", "#team is a new room, and you")
	if !s.Interface.HasAbilities(fronttest.FollowsKey) { // this interface specifies the place in each request
		v = s.TryOpen("team")
	}
	invited := "bob.*#team.*carol.*#team.*dave.*#team.*erin.*#team"
	if s.Interface.Name == "moniker chat" || s.Interface.Name == "terminal" {
		invited = "Invited to #team: bob, carol, dave and erin"
	}
	assertCommandOutput(v, "/invite bob carol, dave erin", invited)
	r, _ := s.Cluster.Leader.Rooms().Room("#team")
	s.AssertEqual("private", r.Private, true)
	s.AssertEqual("invitations", countInvitations(s, "#team"), 4)
	assertCommandOutput(v, "/private #team", "already private")
	assertCommandOutput(v, "/private off", "hide this room")
	assertCommandOutput(v, "/private #spare", "#spare exists already")
}

func checkUnknownNicknameCancelsAllInvitations(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice", "dave", "erin")...)
	v := s.TryOpen("ops")
	assertCommandOutput(v, "/invite dave spaer", "No user has the nickname spaer")
	assertCommandOutput(v, "/invite dave spare", "dave.*#spare")
	s.AssertEqual("invitations", countInvitations(s, "#ops"), 0)
	assertCommandOutput(v, "/invite dave erin #spare", "erin.*#spare")
	s.AssertEqual("invitations", countInvitations(s, "#spare"), 2)
}

func checkRefusedInvitationIsReported(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice", "dave", "erin")...)
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("erin")})
	v := s.TryOpen("ops")
	assertCommandOutput(v, "/invite dave erin", "erin is banned")
	v.AssertShown("Not invited: erin")
	s.AssertEqual("invitations", countInvitations(s, "#ops"), 1)
}

func checkInvitationsContinueAfterRefusal(s *fronttest.Fixture) {
	s.ApplyAdmin(fronttest.TeamCommands("alice", "dave", "erin")...)
	s.ApplyAsUser("bob", fsm.RoomBan{Room: "#ops", What: ban.Out, Who: testkey.ID("erin")})
	s.ApplyAsUser("bob", fsm.SetOwn{Name: profile.Private, Value: profile.Known})
	s.ApplyAsUser("bob", fsm.Part{Room: "#ops"})
	v := s.TryOpen("ops")
	assertCommandOutput(v, "/invite bob erin dave", `(?s)Not invited: bob\. That user takes.*Not invited: erin\. erin is banned`)
	s.AssertEqual("invitations", countInvitations(s, "#ops"), 1)
}

func TestEachInvitationCountsAgainstRateLimit(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fronttest.TeamCommands("alice", "dave", "erin", "frank")...)
		v := s.TryOpen("ops")
		s.LimitRate()
		assertCommandOutput(v, "/invite dave erin frank", "Invited to #ops: dave, erin and frank")
		v.Do(fronttest.CanPost, "hello")
		s.Wait(fronttest.RateInterval)
		s.AssertOpsRoomHistory("")
		s.Wait(fronttest.RateInterval)
		s.AssertOpsRoomHistory("hello")
	})
}

func TestQueuedMessageIsNotPostedIfOutsiderEntersNewPrivateRoom(t *testing.T) {
	for reason, bobIsFirst := range map[string]bool{"Another user has just created #team": true, "another user has entered it": false} {
		t.Run(reason, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				v := s.TryOpen("ops")
				s.Cluster.FallBehind()
				if bobIsFirst {
					s.JoinRoom("bob", "team")
				}
				v.Do(fronttest.CanPost, "/private #team\nclassified")
				s.JoinRoom("bob", "team")
				s.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
				s.WaitIdle()
				v.AssertShown(reason)
				s.AssertEqual("messages", len(s.InMemoryMessages("ops"))+len(s.InMemoryMessages("team")), 0)
			})
		})
	}
}

// After a failover, moniker chat retries /private on the next node. The retry must work however many of the command's
// steps the previous node had completed.
func TestPrivateRoomCreationIsIdempotent(t *testing.T) {
	for _, done := range []string{"/join #team", "/private #team"} {
		t.Run(done, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				v := s.TryOpen("ops")
				assertCommandOutput(v, done, "new room")
				assertCommandOutput(v, "/join #ops", "#ops")
				assertCommandOutput(v, "/private #team", "#team.* is private")
				v.Do(fronttest.CanPost, "classified")
				s.AssertEqual("messages", len(s.InMemoryMessages("team")), 1)
			})
		})
	}
}

func TestTeamMemberSeesPendingMessagesAndInvitesAtFirstLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, c := range fronttest.TeamCommands("alice", "bob", "carol") {
		w.MustApply(w.N1.Inc, c)
	}
	alice := h.LogInToLobby("alice")
	alice.Type("/private #team\r")
	alice.WaitForText("#team alice> ")
	alice.Type("/invite carol bob\r")
	alice.WaitForText("Invited to #team: carol and bob.")
	alice.Type("/msg bob good morning\r")
	alice.WaitForText("next login")
	bob := h.LogInWithKey("ubuntu", "bob", true)
	for _, text := range []string{"Welcome, bob.", "good morning", "/join #team", "#lobby bob>"} {
		bob.WaitForText(text)
	}
}

func TestTeamNicknameIsShownToOthersAsNeverExpiring(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAdmin(fsm.JoinTeam{Nick: fake.Name("dave"), Owner: testkey.ID("dave")})
		s.Cluster.AdvanceAndRenew(id.Second)
		p := fronttest.StartServer(s.T, s.Cluster.N2, nil).LogInWithKey("dave", "mallory", false)
		if p.WaitExit() != 1 || !strings.Contains(p.Err.String(), "until      no end") {
			t.Errorf("the refusal is %q", p.Err.String())
		}
	})
}

func checkCommandOutputForTeamMember(s *fronttest.Fixture) {
	allowlistTwoKeys(s)
	s.ApplyAdmin(fsm.DisallowKey{Key: phoneKey})
	v := s.TryOpen("ops")
	for _, typed := range []string{"/register", "/unregister", "/release", "/release alice", "/whois", "/help quit"} {
		assertCommandOutput(v, typed, "does not expire")
	}
	assertCommandOutput(v, "/key add", "operator must add the new key.*team file.*admin key add alice")
	s.AssertEqual("open codes", s.Cluster.Leader.Keys().Codes(), 0)
	assertCommandOutput(v, "/key", "not on the allowlist")
	assertCommandOutput(v, "/key remove "+string(aliceKey), "only key on the allowlist")
	assertCommandOutput(v, "/forget", "does not let users erase themselves")
	v.AssertNotShown("To continue")
	s.ApplyAdmin(fronttest.SettingCommand(setting.Forget, 1))
	assertCommandOutput(v, "/forget", "records the erasure, with your key and your nickname")
}

func checkDeputyActsAsRoomOperator(s *fronttest.Fixture) {
	s.ApplyAsUser("carol", fsm.Part{Room: "#ops"})
	s.Cluster.AdvanceAndRenew(id.Second)
	s.JoinRoom("carol", "ops")
	createTeamAndRemoveBob(s)
	v := s.TryOpen("ops")
	assertCommandOutput(v, "/op", `#ops is moderated by alice\.`)
	assertCommandOutput(v, "/deop alice", "alice moderates #ops while its moderators have no access")
	assertCommandOutput(v, "/op alice", "")
	assertCommandOutput(v, "/deop alice", "The other moderators of #ops have no access")
	for _, typed := range []string{"/op carol", "/deop bob", "/deop alice"} {
		assertCommandOutput(v, typed, "")
	}
	assertCommandOutput(v, "/op", `#ops is moderated by carol\.`)
}
