package rules

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/history"
	"moniker/sshfront/chat/keycode"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// This file has the consent and visibility rules of TestEveryInterfaceEnforcesEveryRule.

// createNotesRoom creates the private room #notes, with alice as operator, bob as a member and one message from bob.
func createNotesRoom(s *fronttest.Fixture) {
	s.JoinRoom("alice", "notes")
	s.JoinRoom("bob", "notes")
	s.ApplyAsUser("alice", fsm.SetPrivate{Room: "#notes", On: true})
	s.Post("bob", "notes", "precious")
}

func isNotesMessageGone(s *fronttest.Fixture) bool {
	return !slices.ContainsFunc(s.InMemoryMessages("notes"), func(m history.Message) bool { return m.Text == "precious" })
}

func isNotesRoomPublic(s *fronttest.Fixture) (open bool) {
	s.Cluster.N1.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room("#notes")
		open = !r.Private
	})
	return open
}

// assertOnlyHumansMustConfirm checks that a program's action takes effect immediately, while a human's action takes
// effect only if their very next request confirms it.
func assertOnlyHumansMustConfirm(v *fronttest.Client, question string, try, confirm func(), done func(*fronttest.Fixture) bool) {
	v.Helper()
	isAsked := func() {
		v.Helper()
		v.AssertShown(question)
		if done(v.Fixture) {
			v.Fatalf("the act is done without consent: %s", v.Text())
		}
		v.Out.Clear()
	}
	v.Out.Clear()
	try()
	if v.Interface.HasAbilities(fronttest.HasHuman) {
		isAsked()
		v.Do(fronttest.CanPost, "something else")
		confirm()
		isAsked()
		confirm()
	}
	if !done(v.Fixture) {
		v.Errorf("the act is not done: %s", v.Text())
	}
}

// typeCommand runs a slash command in the client's place.
func typeCommand(v *fronttest.Client, line string) {
	g := &actionFixture{Fixture: v.Fixture}
	g.perform(v, chatAction{typed: line, fields: `"do":"command",{to},"text":"` + line + `"`}, "")
}

func newConsentCheck(line, question string, done func(*fronttest.Fixture) bool) func(*fronttest.Fixture) {
	return func(s *fronttest.Fixture) {
		createNotesRoom(s)
		v := s.PrepareClient(s.Interface, "notes")
		try := func() { typeCommand(v, line) }
		assertOnlyHumansMustConfirm(v, question, try, try, done)
	}
}

func checkLastMemberMustConfirmPart(s *fronttest.Fixture) {
	createNotesRoom(s)
	s.ApplyAsUser("bob", fsm.Part{Room: "#notes"})
	v := s.PrepareClient(s.Interface, "notes")
	try := func() { v.Do(fronttest.CanPart, "notes") }
	confirm := try
	if s.Interface.HasAbilities(fronttest.IsBridge) { // IRC clients send PART automatically, so a PART cannot count as the user's confirmation
		confirm = func() { typeCommand(v, "/part") }
	}
	assertOnlyHumansMustConfirm(v, "last member", try, confirm, func(s *fronttest.Fixture) bool { return !s.IsAliceInRoom("notes") })
}

func checkOrdinaryPartNeedsNoConfirmation(s *fronttest.Fixture) {
	createNotesRoom(s)
	v := s.PrepareClient(s.Interface, "notes")
	v.Do(fronttest.CanPart, "notes")
	if s.IsAliceInRoom("notes") {
		s.Errorf("alice has not left: %s", v.Text())
	}
}

func checkDirectMessageReachesNoRoom(s *fronttest.Fixture) {
	v := s.PrepareClient(s.Interface, "@bob")
	v.Do(fronttest.CanPost, "classified")
	if said := slices.Concat(s.TextsPostedByAlice("lobby"), s.TextsPostedByAlice("ops"), s.TextsPostedByAlice("spare")); len(said) > 0 {
		s.Errorf("alice has said %q in a room", said)
	}
	if !s.IsArchived("classified") {
		v.AssertShown("400 Not sent")
	}
}

func checkIgnoredUserReactionsAreHidden(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	assertSeesOnlyPublicText(s, "ops", func(text string) {
		s.ApplyAsUser("carol", fsm.React{Place: "#ops", Of: s.Post("bob", "ops", text), Text: "classified", On: true})
	})
}

func checkIgnoredUserInvitationsAreHidden(s *fronttest.Fixture) {
	s.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	invite := func(room string) {
		s.JoinRoom("carol", room)
		s.ApplyAsUser("carol", fsm.SetPrivate{Room: "#" + room, On: true})
		s.ApplyAsUser("carol", fsm.Invite{Room: "#" + room, Who: testkey.ID("alice")})
	}
	invite("rude-before")
	v := s.PrepareClient(s.Interface, "ops")
	invite("rude-after")
	s.WaitIdle()
	v.Do(fronttest.CanList, "")
	v.AssertNotShown("rude")
}

// checkOperatorAccessToPrivateRoomIsAudited checks that an operator who enters or reads a private room causes exactly
// one audit entry. An interface may also deny the operator access.
func checkOperatorAccessToPrivateRoomIsAudited(s *fronttest.Fixture) {
	s.CreateVaultRoom()
	s.ApplyAdmin(fsm.AddOperator{Identity: testkey.ID("alice")})
	v := openAndReadHistory(s, "vault")
	check := func() {
		s.Helper()
		var lines []audit.Entry
		s.Cluster.N1.View(func(st *fsm.State) { lines = st.AuditLog().Entries() })
		entered := s.IsAliceInRoom("vault") || len(s.TextsPostedByAlice("vault")) > 0 || strings.Contains(v.Text(), "classified message")
		audited := len(lines) == 1 && lines[0].Who == testkey.ID("alice") && strings.Contains(lines[0].Command, "#vault")
		if entered != audited {
			s.Errorf("alice has entered: %v, and the audit has %+v: %s", entered, lines, v.Text())
		}
	}
	check()
	v.Do(fronttest.CanPost, "inspection")
	v.Do(fronttest.CanJoin, "vault")
	check()
	if s.Interface.HasAbilities(fronttest.CanJoin) && !s.IsAliceInRoom("vault") {
		s.Errorf("the operator cannot enter: %s", v.Text())
	}
}

func TestBridgeUserMustConfirmNicknameThatResemblesPairingCode(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.ApplyAsUser("bob", fsm.OpenCode{Proof: keycode.New().Proof("c")})
		c := s.OpenJSONClientWithHello(`{"do":"hello","version":1,"person":true}`)
		rename := fronttest.Req{Do: "nick", Nick: "41ZG6J7VZ8A"}
		c.AssertRefused("confirm", rename)
		c.MustSucceed(rename)
	})
}
