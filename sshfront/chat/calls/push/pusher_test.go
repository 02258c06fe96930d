package push_test

import (
	"cmp"
	"fmt"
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
	"moniker/sshfront/chat/host"
	"moniker/sshfront/text/lang"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const more = "\nMore messages wait for you."

func TestUnreadMentionIsPushedOnceAfterDelay(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Post("bob", "ops", "for nobody")
		at := f.Post("bob", "ops", "alice: db2 is dwon")
		f.expectWithin(30 * time.Second)
		f.expectWithin(2*time.Second, "#ops bob: alice: db2 is dwon")
		f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: at, Text: "alice: db2 is down"})
		f.expectWithin(20 * time.Minute)
		f.AssertEqual("sent", f.server.Srv.Counts().PushesSent, int64(1))
	})
}

func TestEditThatAddsMentionIsPushed(t *testing.T) {
	withFixture(t, func(f *fixture) {
		at := f.Post("bob", "ops", "alcie: look")
		f.Post("carol", "ops", "alice: tea?")
		f.expectWithin(time.Minute, "#ops carol: alice: tea?")
		f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: at, Text: "alice: look"})
		f.expectWithin(time.Minute, "#ops bob: alice: look")
	})
}

func TestPushHasPrivateDetailsOnlyOnRequest(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#spare", On: true})
		post := func() {
			f.Post("bob", "ops", "alice: one")
			f.Post("bob", "spare", "alice: two")
			f.ApplyAsUser("carol", fsm.Post{To: "alice", Text: "three\n[bob] four"})
		}
		post()
		f.expectWithin(time.Minute, "[carol] three [bob] four\n#spare bob: alice: two\n#ops bob: alice: one")
		post()
		f.WaitIdle()
		f.subscribe("alice", "on")
		f.expectWithin(time.Minute, "carol has sent you a direct message.\nbob has mentioned you in a private room.\nbob has mentioned you in #ops.")
		f.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Lang, Value: "zh"})
		f.Post("bob", "ops", "alice: one")
		f.expectWithin(2*time.Minute, lang.Chinese.Text("%s has mentioned you in %s.", "bob", "#ops"))
	})
}

func TestMessageAndRightsAreCheckedBeforeEachPush(t *testing.T) {
	alice := testkey.ID("alice")
	for name, change := range map[string]func(*fixture, id.Event){
		"read":     func(f *fixture, at id.Event) { f.markRead("#ops", at) },
		"deleted":  func(f *fixture, at id.Event) { f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: at}) },
		"edited":   func(f *fixture, at id.Event) { f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: at, Text: "done"}) },
		"erased":   func(f *fixture, _ id.Event) { f.ApplyAdmin(fsm.ForgetUser{Who: testkey.ID("bob")}) },
		"kicked":   func(f *fixture, _ id.Event) { f.ApplyAsUser("bob", fsm.RoomKick{Room: "#ops", Who: alice}) },
		"banned":   func(f *fixture, _ id.Event) { f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: string(alice)}) },
		"unlisted": func(f *fixture, _ id.Event) { f.ApplyAdmin(fronttest.SettingCommand(setting.Allowlist, 1)) },
		"ignored":  func(f *fixture, _ id.Event) { f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("bob"), On: true}) },
		"off":      func(f *fixture, _ id.Event) { f.subscribe("alice", "off") },
		"silenced": func(f *fixture, _ id.Event) {
			f.ApplyAsUser("alice", fsm.SetNotify{Room: "#ops", Level: profile.NotifyNothing})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				f.answerWith(fakentfy.WebPage(503))
				at := f.Post("bob", "ops", "alice: look")
				f.expectWithin(time.Minute, "#ops bob: alice: look")
				change(f, at)
				f.expectWithin(16 * time.Minute)
				f.AssertEqual("dropped", f.server.Srv.Counts().PushesDropped, int64(0))
			})
		})
	}
}

func TestStormOf500AlertsMakesFewPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ApplyAsUser("alice", fsm.SetOwn{Name: profile.Keywords, Value: "firing"})
		for i := range 500 {
			f.Post("bob", "ops", fmt.Sprint("FIRING ", i))
			if i == 250 {
				f.Post("carol", "ops", "alice: call me")
			}
			f.Wait(100 * time.Millisecond)
		}
		f.expectWithin(20*time.Minute,
			"#ops bob: FIRING 9\n#ops bob: FIRING 8\n#ops bob: FIRING 7\n#ops bob: FIRING 6\n#ops bob: FIRING 5"+more,
			"#ops bob: FIRING 499\n#ops carol: alice: call me\n#ops bob: FIRING 498\n#ops bob: FIRING 497\n#ops bob: FIRING 496"+more)
	})
}

func TestLaterWarningsDoNotHideAlert(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Post("bob", "ops", "alice: the database is down")
		for range 6 {
			f.Post("bob", "ops", "alice: a disk is full")
		}
		f.expectWithin(time.Minute, "#ops bob: alice: a disk is full\n#ops bob: alice: the database is down")
	})
}

func TestPushesSlowDownUntilUserReads(t *testing.T) {
	withFixture(t, func(f *fixture) {
		mentionFor := func(minutes int) []request {
			for range minutes {
				f.Post("bob", "ops", "alice: again")
				f.Wait(time.Minute)
			}
			return f.requestsWithin(0)
		}
		first := mentionFor(24)
		f.AssertEqual("intervals", intervals(first), "[1m0s 2m0s 4m0s 8m0s 8m0s]")
		f.markRead("#spare", f.Post("bob", "spare", "another room"))
		f.AssertEqual("after reading", intervals(append(first[len(first)-1:], mentionFor(4)...)), "[1m0s 1m0s 2m0s]")
		f.markRead(room.Conversation(testkey.ID("alice"), testkey.ID("bob")), f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "hi"}))
		f.AssertEqual("after reading a new conversation", intervals(mentionFor(2)), "[1m0s]")
		f.ApplyAsUser("alice", fsm.Part{Room: "#spare"})
		f.AssertEqual("after leaving a room", intervals(mentionFor(2)), "[1m0s]")
		f.Wait(16 * time.Minute)
		f.AssertEqual("after a quiet period", intervals(mentionFor(2)), "[1m0s]")
	})
}

func TestOnlyPushesAtLongestIntervalReplaceEachOther(t *testing.T) {
	withFixture(t, func(f *fixture) {
		assertIDs := func(what string, d time.Duration, want string) {
			f.Helper()
			var ids []string
			for _, r := range f.requestsWithin(d) {
				ids = append(ids, cmp.Or(strings.TrimPrefix(r.fields["sequence_id"], "unread-"), "none"))
			}
			f.AssertEqual(what, strings.Join(ids, " "), want)
		}
		for range 80 {
			f.Post("bob", "ops", "alice: again")
			f.Wait(time.Minute)
		}
		assertIDs("mentions", 0, "none none none none 4 5 6 0 1 2 3 4 5")
		f.call("bob", "#ops", "outage")
		assertIDs("a call", time.Second, "none")
		f.server.LogInBot("alice", "").Send(`{"do":"command","text":"/notify test"}`)
		assertIDs("a test", time.Second, "none")
		f.markRead("#spare", f.Post("bob", "spare", "another room"))
		f.Post("bob", "lobby", "alice: again")
		assertIDs("after reading", 2*time.Minute, "none")
	})
}

func TestMentionThatLeftMemoryIsPushed(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Post("carol", "ops", "alice: look")
		f.PostNumberedLines(30)
		f.expectWithin(time.Minute, "#ops carol: alice: look")
	})
}

func TestOnlyMentionThatLeftMemoryWaitsForArchive(t *testing.T) {
	withFixture(t, func(f *fixture) {
		postDuringOutage := func() {
			f.Post("carol", "ops", "alice: archived")
			f.PostNumberedLines(30)
			f.Post("bob", "ops", "alice: in memory")
			f.Cluster.Log.Archive.Fail(archival.ErrIncomplete)
			f.expectWithin(3*time.Minute, "#ops bob: alice: in memory"+more)
		}
		postDuringOutage()
		f.AssertEqual("logged", strings.Contains(f.log.String(), "cannot push older messages: the archive is unavailable"), true)
		f.Cluster.Log.Archive.Fail(nil)
		f.expectWithin(time.Minute, "#ops carol: alice: archived")

		postDuringOutage()
		f.expectWithin(13 * time.Minute)
		f.AssertEqual("dropped", f.server.Srv.Counts().PushesDropped, int64(1))
	})
}

func TestMentionThatFeedLostIsPushed(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Cluster.FallBehind()
		f.Post("carol", "ops", "alice: look")
		f.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		f.expectWithin(time.Minute, "#ops carol: alice: look")
	})
}

func TestOnlyLeaderWithMajorityPushesAndLooksBack(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.setHealth("n2", host.Serving)
		f.Post("bob", "ops", "alice: too old")
		f.Cluster.AdvanceAndRenew(2 * id.Minute)
		f.Post("carol", "ops", "alice: recent")
		f.Cluster.Advance(14 * id.Minute) // without an entry, so the clock of the state stands still
		f.expectWithin(time.Minute)
		f.setHealth("n1", host.Waiting)
		f.expectWithin(time.Minute)
		f.setHealth("n1", host.Serving)
		f.expectWithin(7*time.Second, "#ops carol: alice: recent")

		f.setHealth("", host.Waiting)
		f.Wait(5 * time.Second)
		f.setHealth("n1", host.Serving)
		f.expectWithin(5 * time.Minute)
	})
}

func TestPushHasNoDetailsFromRemovalOfKeyUntilNewAddress(t *testing.T) {
	const notice = "Pushes show no details, because a key of yours was removed. For a new address: /set push text"
	withFixture(t, func(f *fixture) {
		irc := fronttest.InterfaceByName("irc")
		f.Open(irc, f.MustDial(), "ops").AssertNotShown(notice)
		f.Post("bob", "ops", "alice: before the removal")
		alice, laptop := testkey.ID("alice"), testkey.ID("laptop").First()
		f.ApplyAdmin(fsm.AssignKey{Who: alice, Key: laptop}, fsm.RevokeKey{Who: alice, Key: laptop})
		f.call("bob", "#ops", "secret")
		f.expectWithin(2*time.Minute, "You are called to the chat.\n"+notice, "A message waits for you.\n"+notice)
		f.Open(irc, f.MustDial(), "ops").AssertShown("NOTICE alice :" + notice)

		terminal := f.server.LogIn("alice")
		terminal.WaitForText("Pushes show no details")
		terminal.Type("/set push text\r")
		terminal.WaitForText("https://ntfy.example.org/moniker-")
		f.call("bob", "#spare", "secret")
		pushes := f.requestsWithin(time.Second)
		if len(pushes) != 1 || pushes[0].fields["message"] != "#spare bob: secret" || !strings.HasPrefix(pushes[0].fields["topic"], "moniker-") {
			f.Errorf("after the renewal: %v", pushes)
		}
	})
}

func TestSetPushShowsAddressOnlyToItsUser(t *testing.T) {
	withFixture(t, func(f *fixture) {
		alice, bob := f.server.LogIn("alice"), f.server.LogIn("bob")
		bob.Type("/register\r/set push on\r")
		bob.WaitForText("https://ntfy.example.org/")
		alice.Type("/whois bob\r/msg bob hello\r")
		pushes := f.requestsWithin(time.Minute)
		if len(pushes) != 1 || len(pushes[0].fields["topic"]) < 26 {
			f.Fatalf("want one push to a long topic, got %v", pushes)
		}
		topic := pushes[0].fields["topic"]
		bob.WaitForText(topic)
		alice.AssertNotShown(topic)
		_, export, _ := f.server.Exec("bob", "export")
		if !strings.Contains(export, `"push":"on"`) || strings.Contains(export+f.log.String(), topic) {
			f.Errorf("the export must have the preference, and neither it nor the log the topic:\n%s%s", export, f.log.String())
		}
	})
}
