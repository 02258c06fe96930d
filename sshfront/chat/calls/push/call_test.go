package push_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakentfy"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const atOnce = time.Millisecond

func (f *fixture) call(name, room, text string) id.Event {
	return f.ApplyAsUser(name, fsm.Post{Room: room, Text: text, Form: fsm.Here | fsm.Call})
}

// callUsers calls a new room of n users who have push.
func (f *fixture) callUsers(n int) {
	join := fsm.Join{Room: "#team", Skeletons: [2]string{"team", "team"}}
	f.ApplyAsUser("bob", join)
	for i := range n {
		f.subscribe(fmt.Sprint("user", i), "on")
		f.ApplyAsUser(fmt.Sprint("user", i), join)
	}
	f.call("bob", "#team", "outage")
}

func TestCallIsPushedAtOnceBesideOtherPushes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.Post("bob", "ops", "alice: before")
		f.expectWithin(40300*time.Millisecond, "#ops bob: alice: before")
		f.Post("bob", "ops", "alice: meanwhile")
		at := f.call("bob", "#ops", "db2 is dwon")
		pushes := f.requestsWithin(atOnce)
		if len(pushes) != 1 {
			f.Fatalf("the pushes are %v, want one", pushes)
		}
		f.AssertEqual("fields", pushes[0].fields, map[string]string{
			"topic": "topic-of-alice", "title": "moniker", "message": "#ops bob: db2 is dwon", "priority": "5",
		})
		f.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: at, Text: "db2 is down"})
		f.expectWithin(55*time.Second, "#ops bob: alice: meanwhile")
		f.expectWithin(16 * time.Minute)
	})
}

func TestDirectCallRingsOnePhoneOnceAMinute(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "dave")...)
		f.subscribe("alice", "on")
		f.subscribe("dave", "on")
		callAlice := func() { f.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "secret", Form: fsm.Call}) }
		callAlice()
		pushes := f.requestsWithin(atOnce)
		if len(pushes) != 1 {
			f.Fatalf("the pushes are %v, want one", pushes)
		}
		f.AssertEqual("fields", pushes[0].fields, map[string]string{
			"topic": "topic-of-alice", "title": "moniker", "message": "bob calls you.", "priority": "5",
		})
		callAlice()
		f.expectWithin(58 * time.Second)
		f.expectWithin(4*time.Second, "bob calls you.")
		f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
		callAlice()
		f.expectWithin(16 * time.Minute)
	})
}

func TestUserGetsOneCallAMinute(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribe("alice", "on")
		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#spare", On: true})
		f.call("bob", "#ops", "one")
		f.expectWithin(time.Second, "bob calls everybody in #ops.")
		f.call("bob", "#spare", "two")
		f.expectWithin(58 * time.Second)
		f.expectWithin(62*time.Second, "bob calls everybody in a private room.")
		f.Cluster.AdvanceAndRenew(id.Minute)
		f.call("bob", "#ops", "three")
		f.expectWithin(atOnce, "bob calls everybody in #ops.")
		f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
		f.call("bob", "#spare", "four")
		f.expectWithin(16 * time.Minute)
	})
}

func TestCallHas16RequestsInFlightAndGoesFirst(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.Delay(2 * time.Second))
		f.alertUsers(10)
		f.AssertEqual("mentions", len(f.requestsWithin(31500*time.Millisecond)), 1)
		f.callUsers(40)
		f.AssertEqual("beside the mention", len(f.requestsWithin(atOnce)), 15)
		rest := f.requestsWithin(time.Minute)
		f.AssertEqual("later requests", len(rest), 25+9)
		for i, r := range rest {
			f.AssertEqual("is a call", r.fields["priority"] == "5", i < 25)
		}
	})
}

func TestRequestsThatFailTogetherCauseOnePause(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(fakentfy.Hang)
		f.callUsers(40)
		f.AssertEqual("at once", len(f.requestsWithin(14*time.Second)), 16)
		f.AssertEqual("after the shortest pause", len(f.requestsWithin(3*time.Second)), 1)
		f.answerWith(nil)
		f.AssertEqual("after the outage", len(f.requestsWithin(time.Minute)), 40)
	})
}

func TestCallKeepsDefaultRateOfNtfy(t *testing.T) {
	withFixture(t, func(f *fixture) {
		limit := rate.NewLimiter(rate.Every(5*time.Second), 60)
		f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) {
			if !limit.Allow() {
				w.WriteHeader(http.StatusTooManyRequests)
			}
		})
		f.callUsers(80)
		f.Wait(3 * time.Minute)
		if c := f.server.Srv.Counts(); c.PushesSent != 80 || c.PushesFailed > 16 {
			f.Errorf("the counts are %+v, want 80 sent pushes and at most 16 failed", c)
		}
	})
}

func TestCallerLearnsWhomToPhone(t *testing.T) {
	withFixture(t, func(f *fixture) {
		others := []string{"dave", "quiet", "ignoring", "robot", "banned", "leaver"}
		f.ApplyAdmin(fronttest.TeamCommands(append([]string{"alice", "bob", "carol", "newcomer"}, others...)...)...)
		for _, name := range others {
			f.JoinRoom(name, "ops")
		}
		f.subscribe("quiet", "on")
		f.subscribe("ignoring", "on")
		f.ApplyAsUser("quiet", fsm.SetNotify{Room: "#ops", Level: profile.NotifyNothing})
		f.ApplyAsUser("ignoring", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
		f.ApplyAsUser("robot", fsm.SetBot{Bot: true})
		f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: string(testkey.ID("banned"))}, fsm.LeaveTeam{Who: testkey.ID("leaver")})
		bot := f.server.LogInBot("bob", "")
		call := func() string {
			bot.Send(`{"do":"command","room":"#ops","text":"/me @all help"}`)
			return bot.WaitForEvent("done").Text
		}
		f.AssertEqual("answer", call(), "Called 5 members. These get no alert, so phone them: dave, newcomer.\n"+
			"This call does not ring quiet. Call them in #lobby, or one of them with /call NAME TEXT.\n"+
			"To see who has answered: ssh HOST rollcall ops")
		f.expectWithin(time.Minute, "#ops bob: @all help")

		f.Cluster.AdvanceAndRenew(11 * id.Minute)
		f.ApplyAsUser("bob", fsm.SetPrivate{Room: "#ops", On: true})
		f.ApplyAsUser("bob", fsm.Invite{Room: "#ops", Who: testkey.ID("newcomer")})
		f.ApplyAdmin(fsm.Retain{Room: "#ops", Retention: room.RetainNothing})
		f.AssertEqual("without history", call(), "Called 5 members, out of 6 who should answer. These get no alert, so phone them: dave, newcomer.\n"+
			"This call does not ring alice, ignoring, quiet. To ring one of them: /call NAME TEXT\n"+
			"#ops keeps no messages, so it has no roll call.")
		f.AssertEqual("too soon", strings.HasPrefix(call(), "This called nobody"), true)
		f.expectWithin(time.Minute)
	})
}

func TestLockedOutUserKeepsTopicButIsNotReached(t *testing.T) {
	withFixture(t, func(f *fixture) {
		alice := testkey.ID("alice")
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		f.ApplyAdmin(fsm.DisallowKey{Key: alice.First()})
		bot := f.server.LogInBot("bob", "")
		run := func(line string) string {
			bot.Send(`{"do":"command","room":"#ops","text":"` + line + `"}`)
			return bot.WaitForEvent("done").Text
		}
		if answer := run("/me @all help"); !strings.HasPrefix(answer, "Called 1 member.\n") {
			f.Errorf("the call gets %q", answer)
		}
		if roll := run("/rollcall"); !strings.HasSuffix(roll, "Missing: carol.") {
			f.Errorf("the roll is %q", roll)
		}
		f.expectWithin(16 * time.Minute)

		f.ApplyAdmin(fsm.Allow{Identity: alice})
		f.call("bob", "#spare", "again")
		if pushes := f.requestsWithin(time.Second); len(pushes) != 1 || pushes[0].fields["topic"] != "topic-of-alice" {
			f.Errorf("after her return: %v", pushes)
		}
	})
}

func TestNothingIsPushedWhileLoginsAreSuspended(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol")...)
		f.Cluster.SuspendLogins()
		f.call("bob", "#ops", "from before the backup")
		f.expectWithin(16 * time.Minute)
	})
}

func TestCallerLearnsWhichConnectedMembersNoticeNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, name := range []string{"away", "idle", "pushed", "silenced", "mentions", "ignoring"} {
			f.OtherSessions[name], _ = f.Attach(name)
			f.JoinRoom(name, "ops")
		}
		f.subscribe("pushed", "on")
		f.subscribe("silenced", "on")
		f.ApplyAsUser("away", fsm.SetAway{Away: true})
		f.ApplyAsUser("pushed", fsm.SetAway{Away: true})
		f.ApplyAsUser("idle", fsm.SetIdle{Idle: true})
		f.ApplyAsUser("silenced", fsm.SetNotify{Room: "#ops", Level: profile.NotifyNothing})
		f.ApplyAsUser("mentions", fsm.SetNotify{Room: "#ops", Level: profile.NotifyMentions})
		f.ApplyAsUser("ignoring", fsm.SetIgnored{Who: testkey.ID("bob"), On: true})
		_, _, note := f.server.Exec("bob", "send ops @all")
		f.AssertEqual("answer", note, "moniker: Called 8 members. These get no alert, so phone them: away, idle, silenced.\n"+
			"moniker: To see who has answered: ssh HOST rollcall ops\n")
	})
}

func TestLaterAnswerDoesNotShortenRetryAfter(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(func(w http.ResponseWriter, r fakentfy.Request) {
			<-time.After(time.Second)
			if f.fieldsOf(r)["topic"] == "topic-of-user0" {
				w.Header().Set("Retry-After", "30")
			} else {
				<-time.After(time.Second)
			}
			w.WriteHeader(http.StatusServiceUnavailable)
		})
		f.callUsers(2)
		f.AssertEqual("requests", len(f.requestsWithin(30*time.Second)), 2)
	})
}

func TestLeaderStopsCallingWhenItLosesMajority(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.answerWith(func(http.ResponseWriter, fakentfy.Request) {
			<-time.After(atOnce)
			f.setHealth("", host.Waiting)
		})
		f.callUsers(20)
		f.AssertEqual("requests", len(f.requestsWithin(time.Minute)), 16)
	})
}

func TestCallThatIsDeniedIsRepeatedAFewTimes(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var requests atomic.Int64
		f.answerWith(func(w http.ResponseWriter, _ fakentfy.Request) {
			if requests.Add(1) <= 8 {
				w.WriteHeader(http.StatusForbidden)
			}
		})
		f.callUsers(1)
		f.AssertEqual("at once", len(f.requestsWithin(atOnce)), 6)
		f.expectWithin(59 * time.Second)
		f.AssertEqual("after a minute", len(f.requestsWithin(time.Minute)), 3)
		if c := f.server.Srv.Counts(); c.PushesSent != 1 || c.PushesFailed != 1 {
			f.Errorf("the counts are %+v, want one sent push and one failed", c)
		}
	})
}
