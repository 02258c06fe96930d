package push_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const foreignNotice = "Your phone may not ring, because your push address is for an ntfy server that n1 does not use. For a new address: /set push text"

// subscribeAtOtherServer gives alice a topic from before a change of --push, and returns it.
func (f *fixture) subscribeAtOtherServer() string {
	topic := pushtopic.New("https://ntfy.sh")
	f.subscribe("alice", "off")
	f.ApplyAsUser("alice", fsm.SetPush{Value: "text", Topic: topic})
	return topic
}

func (f *fixture) prefsOfAlice() profile.Row {
	return fsm.Query(f.Cluster.N1.View, func(st *fsm.State) profile.Row { return st.Profiles().OfUser(testkey.ID("alice")) })
}

func TestAddressOfOtherServerIsPushedToButFailsTest(t *testing.T) {
	withFixture(t, func(f *fixture) {
		topic := f.subscribeAtOtherServer()
		f.call("bob", "#ops", "the database is down")
		if pushes := f.requestsWithin(time.Second); len(pushes) != 1 || pushes[0].fields["topic"] != topic {
			f.Errorf("the call has caused %v", pushes)
		}

		drill := f.server.LogInWithKey("alice", "alice", false)
		drill.Type("/notify test\n/quit\n")
		f.AssertEqual("the exit status of the drill", drill.WaitExit(), 1)
		bot := f.server.LogInBot("alice", "")
		bot.Send(`{"do":"command","text":"/notify test"}`)
		f.AssertEqual("the refusal", bot.WaitForEvent("refused").Text, foreignNotice)
		f.expectWithin(time.Minute)
	})
}

func TestSetPushReplacesOnlyAddressOfOtherServer(t *testing.T) {
	ways := map[string]func(*fixture) string{
		"pipe": func(f *fixture) string {
			pipe := f.server.LogInWithKey("alice", "alice", false)
			pipe.Type("/set push on\n/quit\n")
			f.AssertEqual("the exit status", pipe.WaitExit(), 0)
			return pipe.Out.String()
		},
		"bot": func(f *fixture) string {
			bot := f.server.LogInBot("alice", "")
			bot.Send(`{"do":"command","text":"/set push on"}`)
			return bot.WaitForEvent("done").Text
		},
	}
	for name, setPush := range ways {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				old := f.subscribeAtOtherServer()
				answer := setPush(f)
				prefs := f.prefsOfAlice()
				if prefs.PushTopic == old || prefs.Get(profile.Push) != profile.On || !strings.Contains(answer, "https://ntfy.example.org/"+prefs.PushTopic+"\n") {
					f.Errorf("alice has %+v after the answer %q", prefs, answer)
				}
				setPush(f)
				f.AssertEqual("the topic after a second time", f.prefsOfAlice().PushTopic, prefs.PushTopic)
			})
		})
	}
}

func TestFailedReplacementOfAddressSaysThatPushIsOff(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.subscribeAtOtherServer()
		for i := range 20 {
			f.subscribe(fmt.Sprint("user", i), "on")
		}
		alice := f.server.LogIn("alice")
		f.Cluster.Set(setting.LimitPeopleBytes, 16<<10) // the state machine then deletes topics, but stores none
		alice.Type("/set push on\r")
		alice.WaitForText("Your old push address is deleted, so push is off. To try again: /set push on")
	})
}

func TestSetDoesNotDescribePushesThatHaveStopped(t *testing.T) {
	withFixture(t, func(f *fixture) {
		assertRow := func(s *fronttest.Server, want string) {
			f.Helper()
			pipe := s.LogInWithKey("alice", "alice", false)
			pipe.Type("/set\n/quit\n")
			pipe.WaitExit()
			if out := pipe.Out.String(); !strings.Contains(out, "push      text       "+want) {
				f.Errorf("want %q in\n%s", want, out)
			}
		}
		assertRow(f.server, "your phone shows the text")
		assertRow(fronttest.StartServer(f.T, f.Cluster.N2, nil), "n2 sends nothing to your phone")
		alice := string(testkey.ID("alice"))
		f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: alice}, fsm.Unban{What: ban.Out, Subject: alice})
		assertRow(f.server, "your phone needs a new address: /set push text")
	})
}

func TestNotifyTestHasPriorityOfCall(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.server.LogIn("alice").Type("/notify test\r")
		pushes := f.requestsWithin(5 * time.Second)
		if len(pushes) != 1 || pushes[0].fields["priority"] != "5" || !strings.Contains(pushes[0].fields["message"], "Calls ring like this.") {
			f.Errorf("the test has caused %v", pushes)
		}
	})
}
