package mention_test

import (
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/record"
)

func TestMentionsListsWhatIsUnreadInAllPlaces(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		read := s.Says("bob", "ops", "alice: old news")
		terminal := s.Open(s.Way, s.Connection(), "ops")
		terminal.Input("/quit\n")
		s.Settle()
		s.Says("bob", "spare", "alice: two\nrows")
		s.Says("bob", "ops", "chatter")
		s.As("bob", fsm.Amend{Place: "#ops", Of: s.Says("bob", "ops", "alice: deleted")})
		s.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "lunch?"})
		s.Says("carol", "ops", "ask alice")
		unread := []string{"#spare bob: alice: two ⏎ rows", "private carol: lunch?", "#ops carol: ask alice"}
		s.Command("mentions").Lists(unread...)
		s.Command("mentions -f").Lists(unread...)
		s.Renew("ops")
		s.Command("mentions --after=").Lists(unread...) // nothing has become read
		s.Command("mentions -n 2").Lists(unread[1:]...)
		s.Command("mentions --after " + record.ID(read).String()).Lists(unread...)
		s.Command("mentions --after " + record.ID(s.Old).String()).Lists(append([]string{"#ops bob: alice: old news"}, unread...)...)
		all := fronttest.Objects[record.Event](s.T, s.Command("mentions --json").Out.String())
		if len(all) != 3 || all[0].Room != "#spare" || all[0].Text != "alice: two\nrows" || !all[1].Private {
			s.Errorf("the objects are %+v", all)
		}
		s.Command("mentions ops").HasEnded(2, "one argument too many")
	})
}

func TestMentionsFollowsEachNewOneOnce(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		s.Says("bob", "ops", "alice: before")
		v := s.Command("mentions -f -n 0")
		first := s.Says("bob", "ops", "alice: one")
		s.Settle()
		s.As("bob", fsm.Amend{Place: "#ops", Of: first, Text: "alice: edited"})
		s.Says("bob", "ops", "chatter")
		s.Says("alice", "ops", "alice: my own")
		s.Joins("bob", "new")
		s.Joins("alice", "new")
		s.Says("bob", "new", "alice: two")
		s.Settle()
		s.World.FallBehind()
		s.As("carol", fsm.Post{To: fake.Name("alice").Key, Text: "three"})
		s.World.CatchUp(fakecluster.BySnapshot)
		s.Settle()
		terminal := s.Open(s.Way, s.Connection(), "ops")
		terminal.Input("/nick alicia\n")
		s.World.Pass(id.Second)
		s.Settle()
		s.Says("bob", "ops", "alicia: four")
		s.Settle()
		v.Lists("#ops bob: alice: one", "#new bob: alice: two", "private carol: three", "#ops bob: alicia: four")
	})
}
