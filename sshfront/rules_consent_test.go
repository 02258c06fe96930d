package sshfront_test

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/audit"
	"moniker/fsm/history"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// The rules of TestEveryWayInKeepsEveryRule about consent, and about who gets to see what.

// makeNotes makes a private room that alice runs, with bob and a message of his.
func makeNotes(s *fronttest.Scene) {
	s.Joins("alice", "notes")
	s.Joins("bob", "notes")
	s.As("alice", fsm.SetPrivate{Room: "#notes", On: true})
	s.Says("bob", "notes", "precious")
}

func notesAreGone(s *fronttest.Scene) bool {
	return !slices.ContainsFunc(s.Kept("notes"), func(m history.Message) bool { return m.Text == "precious" })
}

func notesAreOpen(s *fronttest.Scene) (open bool) {
	s.World.N1.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room("#notes")
		open = !r.Private
	})
	return open
}

// asksOnlyPersons checks that a program's act is done at once, and a person's only if they confirm it with their next act.
func asksOnlyPersons(v *fronttest.Visit, question string, try, confirm func(), done func(*fronttest.Scene) bool) {
	v.Helper()
	isAsked := func() {
		v.Helper()
		v.Shows(question)
		if done(v.Scene) {
			v.Fatalf("the act is done without consent: %s", v.Text())
		}
		v.Out.Clear()
	}
	v.Out.Clear()
	try()
	if v.Way.Has(fronttest.HasPerson) {
		isAsked()
		v.Do(fronttest.CanSay, "something else")
		confirm()
		isAsked()
		confirm()
	}
	if !done(v.Scene) {
		v.Errorf("the act is not done: %s", v.Text())
	}
}

// typeCommand runs a slash command in the place of a visit.
func typeCommand(v *fronttest.Visit, line string) {
	g := &stage{Scene: v.Scene}
	g.perform(v, act{typed: line, fields: `"do":"command",{to},"text":"` + line + `"`}, "")
}

func needsConsent(line, question string, done func(*fronttest.Scene) bool) func(*fronttest.Scene) {
	return func(s *fronttest.Scene) {
		makeNotes(s)
		v := s.Ready(s.Way, "notes")
		try := func() { typeCommand(v, line) }
		asksOnlyPersons(v, question, try, try, done)
	}
}

func lastMemberIsAsked(s *fronttest.Scene) {
	makeNotes(s)
	s.As("bob", fsm.Part{Room: "#notes"})
	v := s.Ready(s.Way, "notes")
	try := func() { v.Do(fronttest.CanPart, "notes") }
	confirm := try
	if s.Way.Has(fronttest.IsBridge) { // IRC clients send PART by themselves
		confirm = func() { typeCommand(v, "/part") }
	}
	asksOnlyPersons(v, "last member", try, confirm, func(s *fronttest.Scene) bool { return !s.IsIn("notes") })
}

func otherMemberIsNotAsked(s *fronttest.Scene) {
	makeNotes(s)
	v := s.Ready(s.Way, "notes")
	v.Do(fronttest.CanPart, "notes")
	if s.IsIn("notes") {
		s.Errorf("alice has not left: %s", v.Text())
	}
}

func textForAUserReachesNoRoom(s *fronttest.Scene) {
	v := s.Ready(s.Way, "@bob")
	v.Do(fronttest.CanSay, "classified")
	if said := slices.Concat(s.Said("lobby"), s.Said("ops"), s.Said("spare")); len(said) > 0 {
		s.Errorf("alice has said %q in a room", said)
	}
	if !s.Archived("classified") {
		v.Shows("400 Not said")
	}
}

func reactionsOfAnIgnoredUserAreHidden(s *fronttest.Scene) {
	s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	sees(s, "ops", func(text string) {
		s.As("carol", fsm.React{Place: "#ops", Of: s.Says("bob", "ops", text), Text: "classified", On: true})
	})
}

func invitationsOfAnIgnoredUserAreHidden(s *fronttest.Scene) {
	s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	invite := func(room string) {
		s.Joins("carol", room)
		s.As("carol", fsm.SetPrivate{Room: "#" + room, On: true})
		s.As("carol", fsm.Invite{Room: "#" + room, Who: testkey.ID("alice")})
	}
	invite("rude-before")
	v := s.Ready(s.Way, "ops")
	invite("rude-after")
	s.Settle()
	v.Do(fronttest.CanList, "")
	v.Hides("rude")
}

// A way need not let an operator in. If it does, or shows the room, the audit has one line about that.
func operatorEntersOnlyWithAnAuditLine(s *fronttest.Scene) {
	s.MakeVault()
	s.Operate(fsm.AddOperator{Identity: testkey.ID("alice")})
	v := read(s, "vault")
	check := func() {
		s.Helper()
		var lines []audit.Act
		s.World.N1.View(func(st *fsm.State) { lines = st.Acts().Acts() })
		entered := s.IsIn("vault") || len(s.Said("vault")) > 0 || strings.Contains(v.Text(), "classified message")
		audited := len(lines) == 1 && lines[0].Who == testkey.ID("alice") && strings.Contains(lines[0].Command, "#vault")
		if entered != audited {
			s.Errorf("alice has entered: %v, and the audit has %+v: %s", entered, lines, v.Text())
		}
	}
	check()
	v.Do(fronttest.CanSay, "inspection")
	v.Do(fronttest.CanJoin, "vault")
	check()
	if s.Way.Has(fronttest.CanJoin) && !s.IsIn("vault") {
		s.Errorf("the operator cannot enter: %s", v.Text())
	}
}
