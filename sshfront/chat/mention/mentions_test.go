package mention_test

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestMentionsCommandListsUnreadMentionsOfAllPlaces(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		read := s.Post("bob", "ops", "alice: old news")
		terminal := s.Open(s.Interface, s.MustDial(), "ops")
		terminal.Input("/quit\n")
		s.WaitIdle()
		s.Post("bob", "spare", "alice: two\nrows")
		s.Post("bob", "ops", "chatter")
		s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: s.Post("bob", "ops", "alice: deleted")})
		s.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "lunch?"})
		s.Post("carol", "ops", "ask alice")
		unread := []string{"#spare bob: alice: two ⏎ rows", "private carol: lunch?", "#ops carol: ask alice"}
		s.RunCommand("mentions").AssertMentions(unread...)
		s.RunCommand("mentions -f").AssertMentions(unread...)
		s.CommitReadPositions("ops")
		s.RunCommand("mentions --after=").AssertMentions(unread...) // the earlier commands marked nothing as read
		s.RunCommand("mentions -n 2").AssertMentions(unread[1:]...)
		s.RunCommand("mentions --after " + record.ID(read).String()).AssertMentions(unread...)
		s.RunCommand("mentions --after " + record.ID(s.EarlyEvent).String()).AssertMentions(append([]string{"#ops bob: alice: old news"}, unread...)...)
		all := fronttest.ParseJSONLines[record.Event](s.T, s.RunCommand("mentions --json").Out.String())
		if len(all) != 3 || all[0].Room != "#spare" || all[0].Text != "alice: two\nrows" || !all[1].Private {
			s.Errorf("the objects are %+v", all)
		}
		s.RunCommand("mentions ops").AssertExited(2, "one argument too many")
	})
}

func TestMentionsCommandInFollowModePrintsEachMentionOnce(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		s.Post("bob", "ops", "alice: before")
		v := s.RunCommand("mentions -f -n 0")
		first := s.Post("bob", "ops", "alice: one")
		s.WaitIdle()
		s.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: first, Text: "alice: edited"})
		s.Post("bob", "ops", "chatter")
		s.Post("alice", "ops", "alice: my own")
		s.JoinRoom("bob", "new")
		s.JoinRoom("alice", "new")
		s.Post("bob", "new", "alice: two")
		s.WaitIdle()
		s.Cluster.FallBehind()
		s.ApplyAsUser("carol", fsm.Post{To: fake.Name("alice").Key, Text: "three"})
		s.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		s.WaitIdle()
		terminal := s.Open(s.Interface, s.MustDial(), "ops")
		terminal.Input("/nick alicia\n")
		s.Cluster.AdvanceAndRenew(id.Second)
		s.WaitIdle()
		s.Post("bob", "ops", "alicia: four")
		s.WaitIdle()
		v.AssertMentions("#ops bob: alice: one", "#new bob: alice: two", "private carol: three", "#ops bob: alicia: four")
	})
}
