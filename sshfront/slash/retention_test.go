package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/text/lang"
)

func newRetentionCluster(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	w.setSetting(setting.Forget, 1)
	for _, name := range []string{"alice", "bob"} {
		w.connect(name, 1)
		w.mustRunAndApply(name, "/join #ops")
	}
	return w
}

func TestSlashKeepSetsAndShowsRetentionPeriod(t *testing.T) {
	w := newRetentionCluster(t)
	w.wantAnswer("bob", "/keep", "Messages in #ops do not expire by age.")
	w.setSetting(setting.RetentionAge, int64(90*id.Day))
	w.wantAnswer("bob", "/keep", "#ops keeps messages for 90 d.")
	w.wantRefusal("alice", "/keep 1y", "A room can keep messages for 1 min to 90 d.")
	w.wantRefusal("alice", "/keep off", "off is not clear. Write a duration such as 30d, nothing, or default.")
	if out := w.run("bob", "/keep 1d"); !out.Refused {
		t.Errorf("a member gets %+v", out)
	}
	w.mustRunAndApply("alice", "/keep 2 weeks")
	r, _ := w.State.Rooms().Room("#ops")
	if about := DescribeRoom(lang.English, w.State, r, false); about != "#ops keeps messages for 14 d." {
		t.Errorf("those who enter see %q", about)
	}
	w.mustRunAndApply("alice", "/keep default")
	w.wantAnswer("bob", "/keep", "#ops keeps messages for 90 d.")
}

func TestShorteningRetentionAsksUserToConfirmErasure(t *testing.T) {
	w := newRetentionCluster(t)
	w.post("bob", "#ops", "hello")
	w.setClock("23:00:00")
	w.renew(1)
	run := func(line string, person bool, warned string) Outcome {
		c := w.newCall("alice")
		c.PendingConfirmation = warned
		if !person {
			c.Kind = clientkind.Pipe
		}
		return Parse(line).Run(c)
	}
	for _, line := range []string{"/keep 1min", "/keep nothing"} {
		asked := run(line, true, "")
		if asked.Command != nil || !strings.HasSuffix(asked.Answer, "To do that, type again: "+line) {
			t.Errorf("%s: %+v", line, asked)
		}
		if run(line, true, asked.ConfirmationKey).Command == nil || run(line, false, "").Command == nil || run("/keep 2min", true, asked.ConfirmationKey).Command != nil {
			t.Errorf("%s: it goes ahead only when it is repeated, or for a program", line)
		}
	}
	if out := run("/keep 2d", true, ""); out.Command == nil {
		t.Errorf("an age that erases nothing gives %+v", out)
	}
}

func TestSlashForgetListsRoomsThatWouldBeErased(t *testing.T) {
	w := newRetentionCluster(t)
	w.mustRunAndApply("alice", "/join #attic")
	w.mustRunAndApply("alice", "/keep 1y")
	if out := w.run("alice", "/forget"); !strings.Contains(out.Answer, "You are the last member of #attic, so") {
		t.Errorf("/forget = %+v, want a warning about the last member of #attic", out)
	}
}

func TestCommandsThatEraseMessagesReportHowMany(t *testing.T) {
	w := newRetentionCluster(t)
	w.post("bob", "#ops", "one")
	w.post("bob", "#ops", "two")
	w.mustRunAndApply("bob", "/part #ops")
	w.mustRunAndApply("alice", "/keep 1y")
	w.setClock("23:00:00")
	w.renew(1)
	for line, want := range map[string]string{
		"/keep 6mo":     "An age of 180 d erases 0 messages now.",
		"/keep 6min":    "older than 6 min: 2 messages now.",
		"/keep 1y6m":    "can mean minutes or months",
		"/keep nothing": "permanently erases all messages of #ops: 2 messages.",
		"/part":         "leaving permanently erases 2 messages",
		"/forget":       "That also erases 2 messages of other users.",
	} {
		c := w.newCall("alice")
		out := Parse(line).Run(c)
		if out.Command != nil {
			out.Answer = out.Note()
		}
		if !strings.Contains(out.Answer, want) {
			t.Errorf("%s: %q", line, out.Answer)
		}
	}
}

func TestSlashForgetWarnsThatMessagesOfRemovedKeyRemain(t *testing.T) {
	w := newRetentionCluster(t)
	alice, phone := identityOf("alice"), identityOf("phone").First()
	w.mustApply(w.incs[0], fsm.AssignKey{Who: alice, Key: phone})
	if got := w.run("alice", "/forget").Answer; strings.Contains(got, "removed key") {
		t.Errorf("before the removal: %q", got)
	}
	w.mustApply(w.incs[0], fsm.RevokeKey{Who: alice, Key: phone})
	if got := w.run("alice", "/forget").Answer; !strings.Contains(got, "person forget "+string(phone)) {
		t.Errorf("after the removal: %q", got)
	}
}

func TestRoomThatKeepsNothingSaysThatMentionsAreDelivered(t *testing.T) {
	w := newRetentionCluster(t)
	w.mustRunAndApply("alice", "/keep nothing")
	if got := w.run("bob", "/keep").Answer; !strings.Contains(got, "online members whom they mention") {
		t.Errorf("/keep = %q, want it to say that mentions reach online members", got)
	}
}
