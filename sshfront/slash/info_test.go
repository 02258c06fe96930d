package slash

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

func TestHistoryReturnsLastMessages(t *testing.T) {
	w := newOpsRoom(t)
	w.wantAnswer("alice", "/history", "There are no messages in #ops yet.")
	w.post("alice", "#ops", "first")
	w.post("bob", "#ops", "second")
	for line, want := range map[string]string{"/history 1": "second", "/history": "first second"} {
		if got := strings.Join(textsShown(w.run("alice", line)), " "); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	if got := w.run("alice", "/history x"); !got.Refused {
		t.Errorf("/history x = %+v, want a refusal", got)
	}
}

func TestHistoryIncludesRoomAndDirectMessages(t *testing.T) {
	w := newTestCluster(t, 1)
	w.isScript = true
	for _, name := range []string{"alice", "bob", "carol"} {
		w.connect(name, 1)
	}
	w.join("bob", "#ops")
	w.post("bob", "#lobby", "1")
	w.sendDirectMessage("bob", "alice", "2")
	w.post("bob", "#ops", "3")
	w.sendDirectMessage("carol", "bob", "4")
	w.post("carol", "#lobby", "5")
	w.sendDirectMessage("alice", "bob", "6")
	ops := fsm.Position{Session: w.users["bob"].session.Number, Place: "#ops", At: id.Event{Index: w.Index, Sub: 1}}
	w.mustApply(0, fsm.Renew{Incarnation: w.incs[0], Counter: 1, Reads: []fsm.Position{ops}})
	if got := w.State.Rooms().Reads(identityOf("bob")); !slices.Contains(got, "#ops") {
		t.Fatalf("bob has read positions in %q, want one in #ops", got)
	}
	for who, want := range map[string]string{"alice": "1 2 5 6", "bob": "1 2 4 5 6", "carol": "1 4 5"} {
		if got := strings.Join(textsShown(w.run(who, "/history")), " "); got != want {
			t.Errorf("%s: %q, want %q", who, got, want)
		}
	}
	if got := strings.Join(textsShown(w.run("alice", "/history 2")), " "); got != "5 6" {
		t.Errorf("/history 2 shows %q, want 5 and 6", got)
	}
}

func TestHistoryReturnsNewestMessagesAcrossConversations(t *testing.T) {
	w := newTestCluster(t, 1)
	w.isScript = true
	w.connect("alice", 1)
	var want []string
	for n := range 40 {
		name := fmt.Sprint("p", n)
		w.connect(name, 1)
		w.sendDirectMessage(name, "alice", name)
		if n >= 37 {
			want = append(want, name)
		}
	}
	if got := strings.Join(textsShown(w.run("alice", "/history 3")), " "); got != strings.Join(want, " ") {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestHistoryInConversationShowsOnlyThatConversation(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.connect("carol", 1)
	w.runAndApply("alice", "/query bob")
	if got := w.run("alice", "/history").Answer; got != "There are no messages in @bob yet." {
		t.Errorf("/history = %q, want no messages in @bob", got)
	}
	w.post("carol", "#lobby", "in the room")
	w.sendDirectMessage("carol", "alice", "of another")
	w.sendDirectMessage("bob", "alice", "one")
	w.sendDirectMessage("alice", "bob", "two")
	if got := strings.Join(textsShown(w.run("alice", "/history")), " "); got != "one two" {
		t.Errorf("/history shows %q, want one and two", got)
	}
	if got := w.run("alice", "/names").Answer; got != "DM with bob, who is connected." {
		t.Errorf("/names = %q, want bob connected", got)
	}
	w.disconnect("bob")
	if got := w.run("alice", "/names").Answer; got != "DM with bob, who is offline and will see it at the next login." {
		t.Errorf("/names = %q, want bob offline", got)
	}
}

func TestSlashHistoryAcceptsRoomOrConversationArgument(t *testing.T) {
	w := newBusyRoom(t)
	w.post("alice", "#dev", "first")
	w.post("alice", "#dev", "second")
	w.join("dave", "#closed")
	w.post("dave", "#closed", "classified")
	for line, want := range map[string]string{
		"/history #dev": "first second", "/history #dev 1": "second", "/history 1 ＃DEV": "second", "/history @bob": "psst", "/history #crew 2": "one a b a",
	} {
		if out := w.run("alice", line); strings.Join(textsShown(out), " ") != want || strings.TrimSuffix(out.Answer, olderPageHint) != "" {
			t.Errorf("%s: %q, %q", line, textsShown(out), out.Answer)
		}
	}
	w.wantAnswer("alice", "/history @dave", "There are no messages in @dave yet.")
	w.wantRefusalsContaining(map[string][]string{
		"You are not in #": {"/history #closed", "/history #nowhere"}, "No user has the nickname": {"/history @nobody"}, "is you": {"/history @alice"},
		"/history [#ROOM|@NAME] [DATE] [N]": {"/history 1 2", "/history vault", "/history #dev #crew", "/history #dev 0"},
	})
}

const olderPageHint = "For older ones: /history more"

func TestHistoryReportsExpiredMessagesOnlyOnOldestPage(t *testing.T) {
	w := newOpsRoom(t)
	w.setSetting(setting.LimitRoomMessages, 20)
	for n := range 30 {
		w.post("bob", "#ops", fmt.Sprint("line ", n))
	}
	oldest, _ := w.State.History().First("#ops")
	w.mustApply(w.incs[0], fsm.Expire{Under: w.State.Retention(), Watermarks: []fsm.Watermark{{Place: "#ops", Through: oldest.Previous()}}})
	const cut = "Older messages of #ops are no longer kept."
	for line, want := range map[string]string{"/history": cut, "/history 20": cut, "/history #ops 2000": cut, "/history 19": olderPageHint} {
		w.wantAnswer("alice", line, want)
	}
}
