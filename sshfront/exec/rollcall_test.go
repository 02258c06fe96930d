package exec_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/long"
	"moniker/test/support/testkey"
)

// withCall runs a test in which alice has called #ops, and the team's other members are bob and carol.
func withCall(t *testing.T, text string, test func(f *fronttest.Fixture, call id.Event)) {
	t.Helper()
	t.Run(text, func(t *testing.T) {
		fronttest.WithFixture(t, func(f *fronttest.Fixture) {
			f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
			test(f, f.ApplyAsUser("alice", fsm.Post{Room: "#ops", Text: text, Form: fsm.Here | fsm.Call}))
		})
	})
}

func rollcallLine(options string, call id.Event) string {
	return fmt.Sprintf("rollcall %s ops %s", options, record.ID(call))
}

func TestRollcallPrintsRollInEnglishAndInUsersZone(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, _ id.Event) {
		f.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Lang, Value: "zh"})
		f.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Zone, Value: "Asia/Tokyo"})
		f.Post("bob", "ops", "here")
		v := f.RunCommand("rollcall ops")
		v.AssertExited(1, `^1 of 2 have answered alice's call of [\w ]*19:30 in #ops\. Missing: carol\.$`)
		f.AssertEqual("lines", strings.Count(v.Stdout.String(), "\n"), 2)
		f.Post("carol", "ops", "here")
		f.RunCommand("rollcall '#OPS'").AssertExited(0, `^2 of 2 have answered alice's call of [\w ]*19:30 in #ops\.$`)
	})
}

func TestRollcallJSONHasFormOfManual(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, call id.Event) {
		f.RunCommand("rollcall --json ops").AssertExited(1, `"answered":\[\],"coming":\[\],"missing":\["bob","carol"\]}$`)
		f.Post("bob", "ops", "here")
		page, err := os.ReadFile("../../docs/scripts.md")
		f.Must(err)
		var got, want map[string]any
		f.Must(json.Unmarshal(regexp.MustCompile(`(?m)^\{.*"answered".*$`).Find(page), &want))
		f.Must(json.Unmarshal([]byte(f.RunCommand("rollcall --json ops").Stdout.String()), &got))
		want["id"] = record.ID(call).String()
		want["time"] = "2026-01-06T10:30:01Z"
		want["owner"] = string(testkey.ID("alice"))
		want["missing"] = []any{"carol"}
		f.AssertEqual("record", got, want)
	})
}

func TestRollcallWaitsUntilAllHaveAnswered(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, call id.Event) {
		long, short := f.RunCommand(rollcallLine("--wait 15m", call)), f.RunCommand(rollcallLine("--wait 20s", call))
		withdrawn := f.Post("bob", "ops", "here")
		f.Wait(18 * time.Second)
		short.AssertRunning()
		f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: withdrawn})
		f.ApplyAsUser("carol", fsm.React{Place: "#ops", Of: call, Text: "ok", On: true})
		f.WaitIdle()
		short.AssertExited(1, `^1 of 2 .* Missing: bob\.$`)
		long.AssertRunning()
		f.AssertEqual("sessions of the wait", len(f.Sessions()), 0)
		f.Post("bob", "ops", "here")
		f.WaitIdle()
		long.AssertExited(0, "^2 of 2 have answered")
	})
}

func TestRollcallWaitEndsWhenRollIsRefused(t *testing.T) {
	for reason, end := range map[string]func(*fronttest.Fixture, id.Event){
		"no message with that ID": func(f *fronttest.Fixture, call id.Event) { f.ApplyAsUser("alice", fsm.Amend{Place: "#ops", Of: call}) },
		"You are not in #ops":     func(f *fronttest.Fixture, _ id.Event) { f.ApplyAsUser("alice", fsm.Part{Room: "#ops"}) },
		"banned": func(f *fronttest.Fixture, _ id.Event) {
			f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: string(testkey.ID("alice"))})
		},
	} {
		withCall(t, "@all", func(f *fronttest.Fixture, call id.Event) {
			v := f.RunCommand(rollcallLine("--wait 15m", call))
			end(f, call)
			f.WaitIdle()
			v.AssertExited(1, reason)
			v.AssertNotShown("Missing")
		})
	}
}

func TestRollcallNeverFallsBackToOlderCall(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, _ id.Event) {
		f.Post("bob", "ops", "here")
		f.Post("carol", "ops", "here")
		noCall := f.ApplyAsUser("alice", fsm.Post{Room: "#ops", Text: "@all", Form: fsm.Here})
		elsewhere := f.ApplyAsUser("alice", fsm.Post{Room: "#spare", Text: "@all", Form: fsm.Here | fsm.Call})
		f.RunCommand("rollcall ops").AssertExited(0, "2 of 2")
		f.RunCommand(rollcallLine("--wait 15m", noCall)).AssertExited(1, "That message called nobody")
		f.RunCommand(rollcallLine("--wait 15m", elsewhere)).AssertExited(1, "#ops has no message with that ID")
		for _, missingID := range []string{"--wait 15m ops", "--wait 0s ops", "--wait 15m ops ''", "--wait 15m ops 0-0"} {
			f.RunCommand("rollcall "+missingID).AssertExited(2, "--wait needs the ID")
		}
		f.RunCommand("rollcall --wait 15m ops null").AssertExited(2, "two numbers")
		f.RunCommand("rollcall --wait -1s ops 1-1").AssertExited(2, "takes a duration")
	})
}

func TestRollcallWaitsForCallThatNodeHasNotApplied(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, _ id.Event) {
		f.Cluster.AdvanceAndRenew(id.Minute)
		f.Cluster.FallBehind()
		v := f.RunCommand(rollcallLine("", f.ApplyAsUser("bob", fsm.Post{Room: "#ops", Text: "@all", Form: fsm.Here | fsm.Call})))
		f.Cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		f.WaitIdle()
		v.AssertExited(1, "0 of 2 have answered bob's call")

		v = f.RunCommand("rollcall --wait 15m ops 999999-1")
		f.Wait(2 * time.Second)
		v.AssertExited(1, "no message with that ID")
	})
}

func TestRollcallIsOnlyForThoseWhoMayCall(t *testing.T) {
	const mayNot = "for those who may call #ops"
	for _, c := range []struct {
		change fsm.Command
		reason string
	}{
		{fronttest.SettingCommand(setting.HereMembers, 2), mayNot},
		{fronttest.SettingCommand(setting.Allowlist, 0), mayNot},
		{fronttest.SettingCommand(setting.Here, 0), mayNot},
		{fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("alice"))}, mayNot},
		{fsm.Retain{Room: "#ops", Retention: room.RetainNothing}, "#ops keeps no messages, so it has no roll call"},
	} {
		withCall(t, "@all", func(f *fronttest.Fixture, _ id.Event) {
			f.ApplyAdmin(c.change)
			v := f.RunCommand("rollcall ops")
			v.AssertExited(1, c.reason)
			v.AssertNotShown("carol")
		})
	}
}

func TestRollcallSaysWhenItCannotReadAllAnswers(t *testing.T) {
	withCall(t, "@all go to #spare", func(f *fronttest.Fixture, _ id.Event) {
		f.ApplyAdmin(fronttest.SettingCommand(setting.LimitRoomMessages, 20))
		answer := f.Post("carol", "spare", "here")
		for range 21 {
			f.Post("bob", "spare", "working")
		}
		f.RunCommand("rollcall ops").AssertExited(0, `in #ops\.$`)

		f.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		f.RunCommand("rollcall ops").AssertExited(1, `Missing: carol\. Some of them may have answered, because this node`)
		f.RunCommand("rollcall --json ops").AssertExited(1, `"incomplete":true`)
		f.Cluster.Log.Archive.Fail(nil)

		expiry := archival.Erasure{Version: answer, Place: "#spare", Through: answer}
		f.Must(f.Cluster.Log.Archive.Write(archival.Batch{Erasures: []archival.Erasure{expiry}}, archival.Coverage{}))
		f.RunCommand("rollcall ops").AssertExited(1, `Missing: carol\. .* no longer kept`)

		f.PostNumberedLines(21)
		f.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
		f.RunCommand("rollcall ops").AssertExited(1, "^moniker: Older messages may be missing for now")
	})
}

func TestRollcallWarnsIfNodeIsCutOffDuringWait(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, call id.Event) {
		v := f.RunCommand(rollcallLine("--wait 5s", call))
		f.SetQuorum(false)
		f.Wait(5 * time.Second)
		v.AssertExited(1, "This is what it knew before")
		v.AssertShown("Missing: bob, carol")
	})
}

func TestRollCountsOnlyRoomThatCallNames(t *testing.T) {
	for text, names := range map[string]bool{
		"go to #spare": true, "#spare, now": true, "in #SPARE.": true, "(#spare)": true, "`#spare`": true, "**#spare**": true,
		"去#spare集合": true, "去＃ｓｐａｒｅ。": true, "#ops/#spare": true, "#a,#spare": true,
		"spare": false, "@spare": false, "#spare-db": false, "#spare.db": false, "#spares": false, "#spare2": false,
		"https://example.org/#spare": false,
	} {
		withCall(t, "@all "+text, func(f *fronttest.Fixture, _ id.Event) {
			f.Post("bob", "spare", "here")
			if got := f.RunCommand("rollcall ops").Text(); strings.HasPrefix(got, "1 of 2") != names {
				t.Errorf("%q names #spare: %t, but the roll is %s", text, names, got)
			}
		})
	}
}

func TestRollCountsNamedRoomOfOthersOnlyIfOpen(t *testing.T) {
	withCall(t, "@all 去#数据库集合", func(f *fronttest.Fixture, _ id.Event) {
		f.JoinRoom("bob", "数据库")
		f.JoinRoom("carol", "数据库")
		f.Post("carol", "数据库", "here")
		f.ApplyAsUser("carol", fsm.Part{Room: "#数据库"})
		f.RunCommand("rollcall ops").AssertExited(0, "^2 of 2")

		f.JoinRoom("bob", "数据库集合")
		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#数据库集合", On: true})
		f.RunCommand("rollcall ops").AssertExited(0, "^2 of 2") // A longer name must not reveal its private room.

		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#数据库", On: true})
		f.ApplyAsUser("bob", fsm.Invite{Room: "#数据库", Who: testkey.ID("alice")})
		f.RunCommand("rollcall ops").AssertExited(1, `^0 of 2 .* Missing: bob, carol\.$`)
	})
}

func TestRollKeepsSelfMarkedBotWithPush(t *testing.T) {
	withCall(t, "@all", func(f *fronttest.Fixture, _ id.Event) {
		f.ApplyAsUser("carol", fsm.SetBot{Bot: true})
		f.RunCommand("rollcall ops").AssertExited(1, `Missing: bob\.$`)
		f.ApplyAsUser("carol", fsm.SetPush{Value: "on", Topic: "topic-of-carol"})
		f.RunCommand("rollcall ops").AssertExited(1, `Missing: bob, carol\.$`)
		f.ApplyAdmin(fsm.MarkBot{Who: testkey.ID("carol"), Bot: true})
		f.RunCommand("rollcall ops").AssertExited(1, `Missing: bob\.$`)
	})
}

func TestRollcallStopsReadingAtItsLimit(t *testing.T) {
	long.Only(t, "it posts 40 MiB")
	withCall(t, "@all", func(f *fronttest.Fixture, call id.Event) {
		text := strings.Repeat("🔥", 4000)
		for range (40 << 20) / len(text) {
			f.Post("bob", "ops", text)
		}
		f.Post("carol", "ops", "here")
		f.RunCommand(rollcallLine("", call)).AssertExited(1, `Missing: carol\. .* too many messages follow the call`)
	})
}
