package mention_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// closeServer admits only a team. bob and carol are connected, and dave is offline.
func closeServer(f *fronttest.Fixture) {
	f.ApplyAdmin(fronttest.TeamCommands("alice", "bob", "carol", "dave")...)
	f.JoinRoom("dave", "ops")
}

func withTeam(t *testing.T, test func(*fronttest.Fixture)) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		closeServer(f)
		test(f)
	})
}

func messagesOfAliceTo(f *fronttest.Fixture, name string) []history.Message {
	place := room.Conversation(testkey.ID("alice"), testkey.ID(name))
	return fsm.Query(f.Cluster.N1.View, func(st *fsm.State) []history.Message { return st.History().Last(place, 100) })
}

// directCaller is one way in which alice can call a user.
type directCaller struct {
	name string
	call func(f *fronttest.Fixture, to string) *fronttest.Client
}

func directCallers() []directCaller {
	all := []directCaller{
		{"send", func(f *fronttest.Fixture, to string) *fronttest.Client {
			return f.RunCommand("send --call @" + to + " wake up")
		}},
		{"bot", func(f *fronttest.Fixture, to string) *fronttest.Client {
			bot := f.Open(fronttest.InterfaceByName("bot"), f.MustDial(), "ops")
			bot.Input(`{"do":"say","to":"` + to + `","text":"wake up","call":true}` + "\n")
			f.WaitIdle()
			return bot
		}},
	}
	for name, request := range map[string]string{
		"terminal": "/call {arg} wake up", "ssh -T": "/call {arg} wake up", "moniker chat": "／ｃａｌｌ　＠{arg}　wake up",
		"irc": "MONIKER call {arg} wake up", "bot command": `{"do":"command","text":"/call {arg} wake up"}`,
	} {
		all = append(all, directCaller{name, func(f *fronttest.Fixture, to string) *fronttest.Client {
			client := f.Open(fronttest.InterfaceByName(name), f.MustDial(), "ops")
			client.Input(client.ExpandTemplate(request, to) + "\n")
			f.WaitIdle()
			return client
		}})
	}
	return all
}

func TestEveryInterfaceCallsOneUser(t *testing.T) {
	for _, caller := range directCallers() {
		t.Run(caller.name, func(t *testing.T) {
			withTeam(t, func(f *fronttest.Fixture) {
				caller.call(f, "bob").AssertShown(`Called bob\.`)
				caller.call(f, "dave").AssertShown(`dave is offline and has no push, so phone them\.`)
				if sent := messagesOfAliceTo(f, "bob"); len(sent) != 1 || sent[0].Text != "wake up" || !sent[0].Call {
					t.Errorf("bob got %+v", sent)
				}
				f.AssertOpsRoomHistory("")

				f.ApplyAsUser("carol", fsm.SetOwn{Name: profile.Private, Value: profile.Known})
				caller.call(f, "carol").AssertNotShown("Called")
				f.AssertEqual("messages despite /set private", len(messagesOfAliceTo(f, "carol")), 0)
			})
		})
	}
}

func TestIgnoredCallerCannotTell(t *testing.T) {
	varying := regexp.MustCompile(`\d+`) // the IDs of events
	for _, caller := range directCallers() {
		for _, to := range []string{"bob", "dave"} {
			t.Run(caller.name+" to "+to, func(t *testing.T) {
				t.Parallel()
				observe := func(ignored string) (seen string) {
					synctest.Test(t, func(t *testing.T) {
						f := fronttest.NewFixture(t, fronttest.InterfaceByName("terminal"))
						closeServer(f)
						f.ApplyAsUser(to, fsm.SetIgnored{Who: testkey.ID(ignored), On: true})
						client := caller.call(f, to)
						f.Wait(3 * time.Minute)
						text := client.Text() + f.RunCommand("history --json @"+to).Text()
						seen = fmt.Sprint(varying.ReplaceAllString(text, "N"), client.ExitStatuses())
					})
					return seen
				}
				if got, want := observe("alice"), observe("carol"); got != want {
					t.Errorf("an ignored caller sees %s\nanother sees %s", got, want)
				}
			})
		}
	}
}

func TestCallerLearnsWhyUserIsNotAlerted(t *testing.T) {
	withTeam(t, func(f *fronttest.Fixture) {
		withPush := fronttest.StartServer(f.T, f.Cluster.N1, func(c *sshfront.Config) { c.Push.URL = "https://ntfy.example.org" })
		withoutPush := fronttest.StartServer(f.T, f.Cluster.N1, nil)
		want := func(server *fronttest.Server, to, note string, isCall bool) {
			t.Helper()
			exit, _, got := server.ExecWithInput("alice", "send --call @"+to, "wake up")
			sent := messagesOfAliceTo(f, to)
			wantExit := 0
			switch {
			case !isCall:
				wantExit = 1
				note += "\nmoniker: the text was sent, but it has called nobody."
			case !strings.HasPrefix(note, "Called"):
				wantExit = 1
				note += "\nmoniker: the text was sent, but the call may have alerted nobody."
			}
			if exit != wantExit || got != "moniker: "+note+"\n" || sent[len(sent)-1].Call != isCall {
				t.Errorf("exit %d with %q and %+v, want %q", exit, got, sent[len(sent)-1], note)
			}
		}
		f.ApplyAsUser("dave", fsm.SetPush{Value: "on", Topic: "unused"})
		want(withPush, "dave", "Called dave.", true)
		want(withoutPush, "dave", "dave is offline and has no push, so phone them.", true)

		f.ApplyAsUser("bob", fsm.SetAway{Away: true})
		want(withPush, "bob", "bob is away and has no push, so phone them.", true)
		irc := f.Open(fronttest.InterfaceByName("irc"), f.MustDial(), "ops")
		irc.Input("MONIKER call bob wake up\n")
		f.WaitIdle()
		irc.AssertShown("bob is away and has no push")

		f.ApplyAsUser("alice", fsm.SetIgnored{Who: testkey.ID("carol"), On: true})
		want(withPush, "carol", "Called carol.\nmoniker: You ignore carol and will not see an answer. /unignore carol ends that.", true)
		f.ApplyAdmin(fsm.Disallow{Identity: testkey.ID("dave")})
		want(withPush, "dave", "dave has no access to this server and will not see this, unless an operator lets them in.", true)

		f.Cluster.Set(setting.Allowlist, 0)
		want(withPush, "bob", "This was sent as a DM and rang nobody, because this server has no allowlist.", false)
		f.Cluster.Set(setting.Here, 0)
		want(withPush, "bob", "This was sent as a DM and rang nobody, because calls are turned off on this server.", false)
	})
}

func TestCalledUserIsAlertedNowAndAtLogin(t *testing.T) {
	withTeam(t, func(f *fronttest.Fixture) {
		server := fronttest.StartServer(f.T, f.Cluster.N1, nil)
		bob := server.LogIn("bob")
		bob.WaitForText(" bob> ")
		checkOutput(t, captureOutput(bob, func() { f.RunCommand("send --call @bob wake up") }), "[alice]", "wake up", "\a")

		f.RunCommand("send --call @dave wake up")
		f.ApplyAsUser("alice", fsm.Amend{
			Place: room.Conversation(testkey.ID("alice"), testkey.ID("dave")), Of: messagesOfAliceTo(f, "dave")[0].ID, Text: "please wake up",
		})
		f.OverflowHistory()
		for _, command := range []string{"mentions --json", "history --json @alice"} {
			_, out, _ := server.Exec("dave", command)
			checkOutput(t, out, "please wake up", `"call":true`, `!"here"`)
		}
		_, out, _ := server.Exec("alice", "export")
		checkOutput(t, out, "please wake up", `"call":true`)
		server.LogIn("dave").WaitForText("please wake up")
	})
}

func TestCallOfOneUserLeavesRollOfRoom(t *testing.T) {
	withTeam(t, func(f *fronttest.Fixture) {
		alice := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
		alice.Do(fronttest.CanPost, "/call bob before the room")
		f.Wait(3 * time.Minute)
		alice.AssertNotShown("have answered")

		alice.Do(fronttest.CanPost, "/call bob just before the room")
		alice.Do(fronttest.CanPost, "@all db2 is down")
		f.Post("carol", "ops", "coming")
		alice.Do(fronttest.CanPost, "/call bob wake up")
		alice.Do(fronttest.CanPost, "/rollcall")
		alice.AssertShown(`Called 3 members.*1 of 3 have answered alice's call .* Missing: bob, dave\.`)
	})
}

func TestCallOfRoomByCommandPointsToCallWord(t *testing.T) {
	withTeam(t, func(f *fronttest.Fixture) {
		for _, to := range []string{"all", "@All", "#ops"} {
			terminal := f.Open(fronttest.InterfaceByName("terminal"), f.MustDial(), "ops")
			terminal.Input("/call " + to + " db down\n")
			f.WaitIdle()
			terminal.AssertShown("To call a room, write @all")
		}
	})
}
