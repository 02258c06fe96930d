package sshfront_test

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

func droppedMessagesAreShown(s *fronttest.Scene) {
	s.Lines(30)
	v := read(s, "ops")
	v.Shows(`line 0\.`, `line 29\.`)
	v.Hides("missing", "no longer kept")
}

func lostMessagesAreShownOnce(s *fronttest.Scene) {
	v := s.Open(s.Way, s.Connection(), "ops")
	s.World.FallBehind()
	s.Lines(60)
	s.World.CatchUp(fakecluster.BySnapshot)
	s.Says("bob", "ops", "line 60.")
	s.Settle()
	v.ShowsLines(0, 61)
	v.Hides("missing")
}

func expiredMessagesAreReported(s *fronttest.Scene) {
	said := s.Lines(30)
	s.Expire(said[4])
	s.World.Events.Lose()
	v := read(s, "ops")
	v.Shows(`missing|"until":"` + record.ID(said[5]).String())
	v.ShowsLines(5, 30)
}

func incompleteArchiveIsReported(s *fronttest.Scene) {
	s.Lines(30)
	s.Operate(fronttest.SettingTo(setting.LimitRoomMessages, 1000)) // so that the state does not look full
	s.World.Events.Lose()
	s.World.Log.Archive.Fail(archival.ErrIncomplete)
	read(s, "ops").Shows(`lacks a part|"incomplete":true`, `line 29\.`)
}

func archiveHasNothingOfTheOldRoom(s *fronttest.Scene) {
	s.MakeVault()
	s.As("bob", fsm.Part{Room: "#vault"})
	s.Joins("alice", "vault")
	s.Joins("carol", "vault")
	s.Says("carol", "vault", "public")
	s.Operate(fronttest.SettingTo(setting.LimitAllMessages, 100))
	for range 100 {
		s.As("alice", fsm.Post{Room: "#ops", Text: "chatter"})
	}
	s.World.Events.Lose()
	v := read(s, "vault")
	v.Shows("public")
	v.Hides("classified")
}

func messagesOfARoomThatKeptNothingStayGone(s *fronttest.Scene) {
	s.As("bob", fsm.RoomRetain{Room: "#ops", Keeps: room.KeepsNothing})
	s.Old = s.Says("bob", "spare", "so that no later event is an erasure")
	s.Says("bob", "ops", "alice: classified")
	s.World.Pass(70 * id.Second)
	read(s, "ops").Hides("classified")
	s.As("bob", fsm.RoomRetain{Room: "#ops"})
	s.Says("bob", "ops", "alice: public")
	v := read(s, "ops")
	v.Shows("public")
	v.Hides("classified")
}

// The state of such a node is that of its last snapshot, and the erasures after it are not applied yet.
func startingNodeShowsNothing(s *fronttest.Scene) {
	s.Says("carol", "ops", "alice: classified")
	s.Starting.Store(true)
	s.World.FallBehind()
	s.Operate(fsm.ForgetPerson{Who: testkey.ID("carol")})
	s.World.Hold()
	v := s.Try("ops")
	s.Wait(15 * time.Second)
	v.Hides("classified", "carol")
	if s.Way.Connect != nil {
		return // it waits for a name
	}
	v.HasEnded(3, "n1 is starting.*Through another node: ssh -p 2202 alice@")

	v = s.Try("ops")
	s.World.CatchUp(fakecluster.ByEntries)
	s.World.Release()
	s.Starting.Store(false)
	s.Settle()
	v.Hides("classified", "is starting")
	if !s.Way.Has(fronttest.StaysOpen) {
		v.HasEnded(0, "")
	}
}

func guestWhoHasLeftLeavesNoGap(s *fronttest.Scene) {
	s.Operate(fronttest.SettingTo(setting.Guests, 1))
	s.World.N2.Last++
	gus := id.Session{Incarnation: s.World.N2.Inc, Number: s.World.N2.Last}
	s.Operate(fsm.Attach{Session: gus, Identity: id.Guest("gus"), Nick: fake.Name("gus")})
	s.Others["gus"] = gus
	s.As("gus", fsm.Post{To: fake.Name("alice").Key, Text: "hello"})
	s.Operate(fsm.Detach{Session: gus})
	s.World.Events.Lose()
	read(s, "ops").Hides("no longer kept", "may be missing", `"to_owner"`)
	s.Command("search hello").Hides("no longer kept")
}

// quotesHideWhatIsHidden is a rule for each way that shows messages. n1 applies the replies together with
// what happens to the messages that they answer.
func quotesHideWhatIsHidden(s *fronttest.Scene) {
	s.As("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
	var v *fronttest.Visit
	if !s.Way.Has(fronttest.ShowsKept) || s.Way.Has(fronttest.ShowsNew) && !s.Way.Has(fronttest.Resumes) {
		v = s.Open(s.Way, s.Connection(), "ops")
	}
	s.World.FallBehind()
	deleted, edited := s.Says("bob", "ops", "classified"), s.Says("bob", "ops", "classified")
	for _, of := range []id.Event{deleted, edited, s.Says("carol", "ops", "classified")} {
		s.As("bob", fsm.Post{Room: "#ops", Text: "answer", ReplyTo: of})
	}
	s.As("bob", fsm.Amend{Place: "#ops", Of: deleted})
	s.As("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.World.CatchUp(fakecluster.ByEntries)
	s.Settle()
	if v == nil {
		v = read(s, "ops")
	}
	v.Do(fronttest.CanRead, "")
	v.Shows(`↳ bob: corrected|"quote":{"nick":"bob","text":"corrected( @alice)?"}`, `↳ \(deleted\)|"missing":"deleted"|NOTICE #ops :↳ deleted`, `↳ \([a-z ]*ignore|"missing":"ignored"|NOTICE #ops :↳ ignored`)
	v.Hides("classified")
}

// quotesStayInTheirPlace is a rule for each way that shows messages as they come.
func quotesStayInTheirPlace(s *fronttest.Scene) {
	s.Joins("bob", "vault")
	old := s.Says("bob", "vault", "classified")
	s.As("bob", fsm.Part{Room: "#vault"})
	s.Joins("bob", "vault")
	s.Joins("alice", "vault")
	v := s.Open(s.Way, s.Connection(), "vault")
	for _, of := range []id.Event{old, s.Says("bob", "spare", "classified"), s.As("bob", fsm.Post{To: fake.Name("carol").Key, Text: "classified"})} {
		reply := fsm.Post{Room: "#vault", Text: "answer", ReplyTo: of}.By(s.Others["bob"], s.World.State(fake.Name("bob").Key).Token)
		if a := s.World.Apply(s.World.N2.Inc, reply); a.Code != fsm.NotThere {
			s.Errorf("a reply to %v is answered with %d", of, a.Code)
		}
	}
	s.Settle()
	v.Hides("answer", "↳", `"quote"`)
}
