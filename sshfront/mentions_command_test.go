package sshfront

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/record"
)

// command runs a command of alice's, and lets it settle.
func (s *scene) command(line string) *visit {
	v := s.start(way{name: line, first: line}, s.connection(), "")
	s.settle()
	return v
}

var mentionStart = regexp.MustCompile(`(?m)^\d+-\d+ \d{4}-\d\d-\d\d \d\d:\d\d:\d\d `)

// lists checks all lines of mentions, without their ids and times.
func (v *visit) lists(want ...string) {
	v.Helper()
	out := v.out.String()
	got := slices.Collect(strings.Lines(mentionStart.ReplaceAllString(out, "")))
	if len(mentionStart.FindAllString(out, -1)) != len(want) || strings.Join(got, "") != strings.Join(append(want, ""), "\n") {
		v.Errorf("%s prints\n%s\nwant %q", v.way.name, out, want)
	}
}

func TestMentionsListsWhatIsUnreadInAllPlaces(t *testing.T) {
	inScene(t, func(s *scene) {
		read := s.says("bob", "ops", "alice: old news")
		terminal := s.open(s.way, s.connection(), "ops")
		terminal.input("/quit\n")
		s.settle()
		s.says("bob", "spare", "alice: two\nrows")
		s.says("bob", "ops", "chatter")
		s.as("bob", fsm.Amend{Place: "#ops", Of: s.says("bob", "ops", "alice: deleted")})
		s.as("carol", fsm.Post{To: nameOf("alice").Key, Text: "lunch?"})
		s.says("carol", "ops", "ask alice")
		unread := []string{"#spare bob: alice: two ⏎ rows", "private carol: lunch?", "#ops carol: ask alice"}
		s.command("mentions").lists(unread...)
		s.command("mentions -f").lists(unread...)
		s.renew("ops")
		s.command("mentions --after=").lists(unread...) // nothing has become read
		s.command("mentions -n 2").lists(unread[1:]...)
		s.command("mentions --after " + record.ID(read).String()).lists(unread...)
		s.command("mentions --after " + record.ID(s.old).String()).lists(append([]string{"#ops bob: alice: old news"}, unread...)...)
		all := objects[record.Event](s.T, s.command("mentions --json").out.String())
		if len(all) != 3 || all[0].Room != "#spare" || all[0].Text != "alice: two\nrows" || !all[1].Private {
			s.Errorf("the objects are %+v", all)
		}
		s.command("mentions ops").hasEnded(2, "one argument too many")
	})
}

func TestMentionsFollowsEachNewOneOnce(t *testing.T) {
	inScene(t, func(s *scene) {
		s.says("bob", "ops", "alice: before")
		v := s.command("mentions -f -n 0")
		first := s.says("bob", "ops", "alice: one")
		s.settle()
		s.as("bob", fsm.Amend{Place: "#ops", Of: first, Text: "alice: edited"})
		s.says("bob", "ops", "chatter")
		s.says("alice", "ops", "alice: my own")
		s.joins("bob", "new")
		s.joins("alice", "new")
		s.says("bob", "new", "alice: two")
		s.settle()
		s.w.fallBehind()
		s.as("carol", fsm.Post{To: nameOf("alice").Key, Text: "three"})
		s.w.catchUp(bySnapshot)
		s.settle()
		terminal := s.open(s.way, s.connection(), "ops")
		terminal.input("/nick alicia\n")
		s.w.pass(id.Second)
		s.settle()
		s.says("bob", "ops", "alicia: four")
		s.settle()
		v.lists("#ops bob: alice: one", "#new bob: alice: two", "private carol: three", "#ops bob: alicia: four")
	})
}
