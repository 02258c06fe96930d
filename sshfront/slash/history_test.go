package slash

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// newRoomWithArchivedHistory returns a cluster in which alice is viewing #ops. The room has messages 0 to 119, all
// posted on the previous day. The last 20 are in memory.
func newRoomWithArchivedHistory(t *testing.T) *testCluster {
	w := newTestCluster(t, 1)
	w.setSetting(setting.LimitRoomMessages, 20)
	w.connect("alice", 1)
	w.connect("bob", 1)
	w.join("bob", "#ops")
	w.mustRunAndApply("alice", "/join #ops")
	for n := range 120 {
		w.post("bob", "#ops", fmt.Sprint(n))
	}
	w.Now = w.Now.Add(id.Day)
	return w
}

// wantPage runs a line as alice. It checks the first and the last message of the page that is shown, and the
// beginning of the reply.
func (w *testCluster) wantPage(line, ends, answer string) {
	w.t.Helper()
	out, _ := w.runAndApply("alice", line)
	got := ""
	if all := textsShown(out); len(all) > 0 {
		got = all[0] + "-" + all[len(all)-1]
	}
	if got != ends || !strings.HasPrefix(out.Answer, answer) || answer == "" && out.Answer != "" {
		w.t.Errorf("%s: %s, %q; want %s, %q", line, got, out.Answer, ends, answer)
	}
}

func TestHistoryCommandPagesThroughArchive(t *testing.T) {
	w := newRoomWithArchivedHistory(t)
	w.wantPage("/history more", "70-119", "There is no /history to continue here, so this is the first page.\n"+olderPageHint)
	w.wantPage("/history more 60", "10-69", olderPageHint)
	w.wantPage("/history more", "0-9", "")
	w.wantPage("/history more", "", "Your last /history has no more pages.")
	w.wantPage("/history #ops 100", "20-119", olderPageHint)
	w.wantPage("/history #ops more", "0-19", "")
}

func TestHistoryWithDateIsPagedOldestFirst(t *testing.T) {
	w := newRoomWithArchivedHistory(t)
	w.wantPage("/history 2026-01-06 100", "0-99", "For later ones: /history more")
	w.wantPage("/history more", "100-119", "")
	w.wantPage("/history 2 yesterday #ops", "0-1", "For later ones")
	w.wantPage("/history 3 Tue 6 Jan 08:00 ops", "0-2", "For later ones")
	w.wantPage("/history 1月6日 周二 23:00", "", "There are no messages of that time")
	w.wantPage("/history 28 Dec", "", "28 Dec can mean this year or last year.")
	w.wantPage("/history 2d", "0-49", "For later ones")
	w.wantPage("/history today", "", "There are no messages of that time in #ops.")
	w.wantPage("/history 3/4", "", "3/4 is not a clear date.")
}

func TestHistoryExplainsMissingOlderMessages(t *testing.T) {
	w := newRoomWithArchivedHistory(t)
	lowWatermark := w.run("alice", "/history 101").Shown[0].ID
	_ = w.Archive.Write(archival.Batch{Erasures: []archival.Erasure{{Version: lowWatermark, Place: "#ops", Through: lowWatermark}}}, archival.Coverage{})
	w.wantPage("/history 500", "20-119", "Older messages of #ops are no longer kept.")
	w.wantPage("/history yesterday 1", "20-20", "Older messages of #ops are no longer kept.")
	w.wantPage("/history today", "", "There are no messages of that time")
	w.Archive.Fail(archival.ErrIncomplete)
	w.wantPage("/history", "100-119", "Older messages may be missing for now")
	w.wantPage("/history 5", "115-119", olderPageHint)
}

func TestLastMemberMustConfirmLeavingRoomWithArchivedHistory(t *testing.T) {
	w := newRoomWithArchivedHistory(t)
	w.Now = 0
	w.setSetting(setting.LimitAllMessages, 100)
	w.setSetting(setting.LimitRoomMessages, 100)
	w.mustRunAndApply("bob", "/part #ops")
	for range 100 {
		w.post("bob", "#lobby", "chatter")
	}
	w.wantPage("/part", "", "You are the last member of #ops, so leaving closes it")
}
