package admin

import (
	"strings"
	"testing"
	"time"

	"moniker/fsm"
)

// aged returns a cluster in which #ops has 1.2 MB of messages that are 10 days old, and #new has none.
func aged(t *testing.T) *fake {
	f, u := talking(t, 3)
	u[0].join("#ops")
	u[0].join("#new")
	for range 300 {
		u[0].say("#ops", strings.Repeat("x", 3904))
	}
	f.Start = f.Start.Add(10 * 24 * time.Hour)
	return f
}

func TestRetentionAsksOnlyIfItErases(t *testing.T) {
	for line, want := range map[string]string{
		"setting set retention.age 1w":    "this erases all messages from before 2026-01-09 10:31 UTC, on every node.",
		"setting set retention.bytes 1MB": "this erases about 200,000 of the 1,200,000 bytes of messages",
		"room keep ops 1d":                "this erases all messages of #ops from before 2026-01-15 10:31 UTC",
		"room keep ops nothing":           "this erases all messages of #ops, on every node.",

		"setting set retention.age 90d": "", "setting set retention.age 1d --yes": "", "setting set retention.bytes 10GB": "",
		"setting set retention.bytes 0": "", "room keep ops 1y": "", "room keep new nothing": "",
	} {
		f := aged(t)
		rules := func() [3]any {
			ops, _ := f.State.Rooms().Room("#ops")
			other, _ := f.State.Rooms().Room("#new")
			return [3]any{f.State.Retention(), ops.Keeps, other.Keeps}
		}
		before := rules()
		r, question := f.asked(line, types("n"))
		if goes := want == ""; !strings.Contains(question, want) || goes != (question == "") || goes != (r.exit == 0) || goes != (rules() != before) {
			t.Errorf("%s asked %q and ended with %+v", line, question, r)
		}
		if r := f.run(0, line); want != "" && (!strings.Contains(r.err, "add --yes") || r.exit != 1 || rules() != before) {
			t.Errorf("%s, without a terminal: %+v", line, r)
		}
		if r, _ := f.asked(line, types("y")); r.exit != 0 || rules() == before {
			t.Errorf("%s, with yes: %+v", line, r)
		}
		if r := f.run(0, line); r.exit != 0 {
			t.Errorf("%s, repeated: %+v", line, r)
		}
	}
}

func TestRetentionRefusesWhatIsNotClear(t *testing.T) {
	f := aged(t)
	golden(t, f.run(0, "setting set retention.age 30d"), 0, "", "")
	for _, line := range []string{"setting set retention.bytes 10", "setting set retention.age 90", "setting set retention.age 5s", "room keep ops 0", "room keep ops 31d", "room keep ops forever"} {
		if r := f.run(0, line); r.exit != 2 {
			t.Errorf("%s: %+v", line, r)
		}
	}
	golden(t, f.run(0, "setting set retention.age forever"), 0, "", "retention.age is 0, which is no limit.\n")
	if got := f.State.Retention(); got != (fsm.Retention{Bytes: 4e9}) {
		t.Errorf("the retention is %+v", got)
	}
}

func TestRoomShowHasTheAgeAndTheArchive(t *testing.T) {
	f := aged(t)
	golden(t, f.run(0, "room keep ops 30d"), 0, "", "#ops keeps messages for 30 d.\nAll of them are erased when its last member leaves.\n")
	if r := f.run(0, "room show ops"); !strings.Contains(r.out, "; keeps messages for 30 d\n") || !strings.Contains(r.out, "300 messages, 1,200,000 bytes\n") {
		t.Errorf("got %s", r.out)
	}
	f.run(0, "setting set retention.age 20d")
	if r := f.run(0, "room show ops"); !strings.Contains(r.out, "; keeps messages for 20 d\n") {
		t.Errorf("with a shorter retention.age: %s", r.out)
	}
}

func TestErasureNamesTheRoomsThatLoseAllMessages(t *testing.T) {
	f := aged(t)
	f.run(0, "room keep ops 1y")
	if r := f.run(0, "person forget alice"); !strings.HasPrefix(r.err, "alice is the last member of #ops. ") {
		t.Errorf("got %+v", r)
	}
}
