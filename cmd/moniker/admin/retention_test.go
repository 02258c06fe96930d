package admin

import (
	"strings"
	"testing"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
)

// newClusterWithOldMessages returns a cluster in which #ops has 1.2 MB of messages that are 10 days old, and #new has
// none.
func newClusterWithOldMessages(t *testing.T) *fakeCluster {
	f, u := newClusterWithUsers(t)
	u[0].join("#ops")
	u[0].join("#new")
	for range 300 {
		u[0].post("#ops", strings.Repeat("x", 3904))
	}
	f.Start = f.Start.Add(10 * 24 * time.Hour)
	return f
}

func TestRetentionChangePromptsOnlyIfItErasesMessages(t *testing.T) {
	for line, want := range map[string]string{
		"setting set retention.age 1w":    "if retention.age is 7 d, that erases 300 messages now, those from before 2026-01-09 10:31 UTC.",
		"setting set retention.bytes 1MB": "if retention.bytes is 1,000,000 bytes, that erases 53 messages now",
		"room keep ops 1d":                "if #ops keeps messages for 1 d, that erases 300 messages now, those from before 2026-01-15 10:31 UTC",
		"room keep ops nothing":           "if #ops keeps no messages, that erases 300 messages now.",

		"setting set retention.age 90d": "", "setting set retention.age 1d --yes": "", "setting set retention.bytes 10GB": "",
		"setting set retention.bytes 0": "", "room keep ops 1y": "", "room keep new nothing": "",
	} {
		f := newClusterWithOldMessages(t)
		f.run(noTerminal, "setting set retention.bytes 4GB")
		rules := func() [3]any {
			ops, _ := f.State.Rooms().Room("#ops")
			other, _ := f.State.Rooms().Room("#new")
			return [3]any{f.State.Retention(), ops.Retention, other.Retention}
		}
		before := rules()
		r, question := f.runWithPrompt(line, fixedAnswer("n"))
		if goes := want == ""; !strings.Contains(question, want) || goes != (question == "") || goes != (r.exit == 0) || goes != (rules() != before) {
			t.Errorf("%s asked %q and ended with %+v", line, question, r)
		}
		if r := f.run(noTerminal, line); want != "" && (!strings.Contains(r.err, "add --yes") || r.exit != 1 || rules() != before) {
			t.Errorf("%s, without a terminal: %+v", line, r)
		}
		if r, _ := f.runWithPrompt(line, fixedAnswer("y")); r.exit != 0 || rules() == before {
			t.Errorf("%s, with yes: %+v", line, r)
		}
		if r := f.run(noTerminal, line); r.exit != 0 {
			t.Errorf("%s, repeated: %+v", line, r)
		}
	}
}

func TestRetentionRejectsAmbiguousOrOutOfRangeValues(t *testing.T) {
	f := newClusterWithOldMessages(t)
	expectExactOutput(t, f.run(noTerminal, "setting set retention.age 30d"), cli.Done, "", "retention.age is 30 d. That erases 0 messages now.\n")
	for _, line := range []string{
		"setting set retention.age 6m --yes", "setting set retention.age 1y6m", "room keep ops 1w6m", "setting set retention.bytes 4G",
		"setting set retention.bytes 10", "setting set retention.age 90", "setting set retention.age 5s",
		"room keep ops 0", "room keep ops 31d", "room keep ops forever",
	} {
		if r := f.run(noTerminal, line); r.exit != 2 {
			t.Errorf("%s: %+v", line, r)
		}
	}
	expectExactOutput(t, f.run(noTerminal, "setting set retention.age forever"), cli.Done, "", "retention.age is 0, which is no limit. That erases 0 messages now.\n")
	if got := f.State.Retention(); got != (fsm.Retention{}) {
		t.Errorf("the retention is %+v", got)
	}
}

func TestRoomDetailsIncludeRetentionPeriodAndArchiveSize(t *testing.T) {
	f := newClusterWithOldMessages(t)
	expectExactOutput(t, f.run(noTerminal, "room keep ops 30d"), cli.Done, "",
		"#ops keeps messages for 30 d. That erases 0 messages now.\nAll of them are erased when its last member leaves.\n")
	if r := f.run(noTerminal, "room show ops"); !strings.Contains(r.out, "; keeps messages for 30 d\n") || !strings.Contains(r.out, "300 messages, 1,200,000 bytes\n") {
		t.Errorf("got %s", r.out)
	}
	f.run(noTerminal, "setting set retention.age 20d")
	if r := f.run(noTerminal, "room show ops"); !strings.Contains(r.out, "; keeps messages for 20 d\n") {
		t.Errorf("with a shorter retention.age: %s", r.out)
	}
}

func TestErasingUserWarnsAboutRoomsThatLoseAllMessages(t *testing.T) {
	f := newClusterWithOldMessages(t)
	f.run(noTerminal, "room keep ops 1y")
	if r := f.run(noTerminal, "person forget alice"); !strings.HasPrefix(r.err, "alice is the last member of #ops. ") {
		t.Errorf("got %+v", r)
	}
}

func TestRetentionChangeReportsNumberOfErasedMessages(t *testing.T) {
	for line, want := range map[string]string{
		"setting set retention.age 6mo":                "retention.age is 180 d. That erases 0 messages now.",
		"setting set retention.age 6min --yes":         "retention.age is 6 min. That erases 300 messages now",
		"setting set retention.bytes 1MB --yes --json": "retention.bytes is 1,000,000 bytes. That erases 53 messages now",
		"room keep ops nothing --yes":                  "#ops keeps no messages. That erases 300 messages now.",
	} {
		if r := newClusterWithOldMessages(t).run(noTerminal, line); r.exit != 0 || r.out != "" || !strings.HasPrefix(r.err, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestLoweringHistoryLimitErasesNoMessage(t *testing.T) {
	f, u := newClusterWithUsers(t)
	u[0].join("#ops")
	for range 25 {
		u[0].post("#ops", "hello")
	}
	expectExactOutput(t, f.run(noTerminal, "setting set limit.history.messages 20"), cli.Done, "", "")
	expectOutputContains(t, f.run(noTerminal, "room export ops"), cli.Done, "25 messages of #ops exported")
}

func TestStatusCountsMessagesErasedBySizeLimit(t *testing.T) {
	f := newClusterMidUpgrade(t, cluster.NodeStatus{})
	f.status.Nodes[0].ErasedBySize.Messages = 7
	f.status.Nodes[1].ErasedBySize.Messages = 1200
	for line, want := range map[string]string{"status": "retention.bytes has erased 1,200 messages so far",
		"status --json": `"erased_by_size":{"messages":1200,`} {
		if r := f.run(noTerminal, line); !strings.Contains(r.out, want) {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestErasingUserReportsHowManyMessagesOtherUsersLose(t *testing.T) {
	f, u := newClusterWithUsers(t)
	u[1].apply(fsm.Post{To: "alice", Text: "hello"}.By)
	if r := f.run(noTerminal, "person forget alice --yes"); !strings.Contains(r.err, "Erasing alice also erases 1 message of other users.") {
		t.Errorf("got %+v", r)
	}
}
