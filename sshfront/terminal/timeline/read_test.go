package timeline_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// terminalFixture is a terminal on which alice is viewing #ops. Each message addressed to her contains a tag such as
// m007.
type terminalFixture struct {
	*fronttest.Fixture
	server *fronttest.Server
	alice  *fronttest.User
	sent   int
}

func withTerminalFixture(t *testing.T, test func(*terminalFixture)) {
	t.Helper()
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		d := &terminalFixture{Fixture: s, server: fronttest.StartServer(s.T, s.Cluster.N1, nil)}
		d.logIn()
		d.press("/join #ops\r")
		test(d)
	})
}

func (f *terminalFixture) logIn() string {
	f.alice = f.server.LogIn("alice")
	f.WaitIdle()
	return f.alice.Out.String()
}

// press types the keys and returns the resulting output.
func (f *terminalFixture) press(keys string) string {
	f.WaitIdle()
	before := len(f.alice.Out.String())
	f.alice.Type(keys)
	f.WaitIdle()
	return f.alice.Out.String()[before:]
}

// sendToAlice mentions alice n times in a room, or sends her n direct messages if room is "".
func (f *terminalFixture) sendToAlice(room string, n int) {
	for range n {
		f.sent++
		if text := fmt.Sprintf("alice: m%03d", f.sent); room == "" {
			f.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: text})
		} else {
			f.Post("bob", room, text)
		}
	}
	f.WaitIdle()
}

func (f *terminalFixture) postFiller(room string, n int) {
	for range n {
		f.Post("bob", room, "chatter")
	}
	f.WaitIdle()
}

// summarizeMentions returns the number of tagged messages in text and the first tag, such as "3 from m001".
func summarizeMentions(text string) string {
	all := regexp.MustCompile(`: (m\d{3})`).FindAllStringSubmatch(text, -1)
	if len(all) == 0 {
		return "none"
	}
	return fmt.Sprint(len(all), " from ", all[0][1])
}

func (f *terminalFixture) checkUnread(want string) {
	f.Helper()
	f.Wait(5 * time.Second)
	f.CommitReadPositions("ops")
	f.AssertEqual("unread", summarizeMentions(f.RunCommand("mentions").Text()), want)
}

func TestIncomingMentionIsMarkedReadAtNextKeypress(t *testing.T) {
	for _, room := range []string{"ops", "spare", ""} {
		for after, repeated := range map[int]string{0: "none", 18: "none", 30: "1 from m001"} {
			t.Run(fmt.Sprint(room, after), func(t *testing.T) {
				withTerminalFixture(t, func(d *terminalFixture) {
					d.sendToAlice(room, 1)
					d.postFiller("ops", after)
					d.press("\x1b]11;rgb:0000/0000/0000\a\x1b[3;4R\x1b[I") // These are automatic terminal reports, not keystrokes.
					d.checkUnread("1 from m001")
					d.AssertEqual("repeated", summarizeMentions(d.press("\x1b[D")), repeated)
					d.checkUnread("none")
					d.AssertEqual("repeated again", summarizeMentions(d.press("x")), "none")
				})
			})
		}
	}
}

func TestScrollTrackingCountsWrappedRows(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("ops", 1)
		for range 5 {
			d.Post("bob", "ops", "https://example.org/"+strings.Repeat("x", 400))
		}
		d.AssertEqual("repeated", summarizeMentions(d.press("x")), "1 from m001")
	})
}

func TestKeypressDoesNotReprintDeletedOrAlreadyReadMessages(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("", 1)
		left := d.alice
		d.AssertEqual("on the phone", summarizeMentions(d.logIn()), "1 from m001")
		d.press("/quit\r")
		d.alice = left
		d.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: d.Post("bob", "ops", "alice: m999")})
		d.postFiller("ops", 30)
		d.AssertEqual("repeated", summarizeMentions(d.press("x")), "none")
	})
}

func TestKeypressDoesNotReprintMessagesThatAnotherTerminalHasHidden(t *testing.T) {
	for command, repeated := range map[string]string{
		"/notify #spare mentions": "1 from m001",
		"/notify #spare nothing":  "none",
		"/ignore bob":             "none",
	} {
		t.Run(command, func(t *testing.T) {
			withTerminalFixture(t, func(d *terminalFixture) {
				desk := d.alice
				d.logIn()
				d.press("/focus #ops\r") // This terminal must not read the mention.
				d.sendToAlice("spare", 1)
				d.postFiller("ops", 30)
				d.press(command + "\r")
				d.alice = desk
				d.AssertEqual("repeated", summarizeMentions(d.press("x")), repeated)
			})
		})
	}
}

func TestMentionStaysUnreadIfEarlierMessagesWereNotPrinted(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.postFiller("spare", 1)
		d.sendToAlice("spare", 1)
		d.press("/mentions\r")
		d.checkUnread("1 from m001")
		d.press("/join #spare\r")
		d.checkUnread("none")
	})
}

func TestMentionsFromBeforeJoinDoNotHoldBackUnreadMention(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.press("/join #spare\r/part\r")
		d.press("/quit\r")
		d.sendToAlice("spare", 220) // more than one list holds
		d.RunCommand("join spare")
		d.postFiller("spare", 1)
		d.sendToAlice("spare", 1)
		d.postFiller("spare", 203) // The recap no longer reaches the unread mention.

		d.AssertEqual("first entry", summarizeMentions(d.logIn()+d.press("/join #spare\r")), "200 from m001")
		d.press("/quit\r")
		d.AssertEqual("next login", summarizeMentions(d.logIn()+d.press("/join #spare\r")), "1 from m221")
	})
}

func TestSlashNextGoesToMentionEvenIfTypingMarkedItRead(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("spare", 1)
		d.postFiller("lobby", 1)
		d.press("/")
		d.checkUnread("none")
		d.AssertEqual("in its room", summarizeMentions(d.press("next\r")), "1 from m001")
		d.alice.WaitForText("#spare alice> ")
	})
}

func TestReadingMentionDoesNotChangeInitialRoomOfNextLogin(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("spare", 1)
		d.press("/quit\r")
		if shown := d.logIn(); !strings.Contains(shown, "#ops alice> ") {
			d.Errorf("the login shows\n%s", shown)
		}
	})
}

func TestMentionsBeyondPrintLimitStayUnread(t *testing.T) {
	arrivals := map[string]func(d *terminalFixture, room string){
		"a login": func(d *terminalFixture, room string) {
			d.press("/quit\r")
			d.sendToAlice(room, 250)
			d.postFiller("ops", 200)
			d.AssertEqual("listed", summarizeMentions(d.logIn()), "200 from m001")
		},
		"a key": func(d *terminalFixture, room string) {
			d.sendToAlice(room, 250)
			d.postFiller("ops", 200)
			d.AssertEqual("listed", summarizeMentions(d.press("\r")), "200 from m001")
		},
		"entering": func(d *terminalFixture, room string) {
			d.press("/focus #lobby\r")
			d.sendToAlice(room, 250)
			d.postFiller("ops", 200)
			d.AssertEqual("listed", summarizeMentions(d.press(map[string]string{"ops": "/join #ops\r", "": "/query bob\r"}[room])), "200 from m001")
		},
	}
	for name, arrive := range arrivals {
		for _, room := range []string{"ops", ""} {
			t.Run(name+" "+room, func(t *testing.T) {
				withTerminalFixture(t, func(d *terminalFixture) {
					arrive(d, room)
					d.press("hello\r")
					d.checkUnread("50 from m201")
					d.AssertEqual("the rest", summarizeMentions(d.press("/mentions\r")), "50 from m201")
					d.checkUnread("none")
				})
			})
		}
	}
}

func TestForcedRoomSwitchDoesNotMarkMentionsRead(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("lobby", 1)
		d.ApplyAsUser("alice", fsm.Part{Room: "#ops"})
		d.alice.WaitForText("#lobby alice> ")
		d.checkUnread("1 from m001")
	})
}

func TestKeysTypedDuringOutageDoNotMarkMessagesRead(t *testing.T) {
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		d := &terminalFixture{Fixture: s}
		alice := fronttest.StartChatClient(s.T, "alice", fronttest.StartServer(s.T, s.Cluster.N1, nil))
		s.WaitIdle()
		d.sendToAlice("", 1)
		alice.MakeNodeUnreachable("n1")
		s.WaitIdle()
		alice.Type("x")
		d.sendToAlice("", 1)
		alice.MakeNodeReachable("n1")
		alice.WaitForText("m002")
		d.checkUnread("2 from m001")
		alice.Type("y")
		d.checkUnread("none")
	})
}

func TestReprintingMentionDoesNotMakeItTheReactionTarget(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.sendToAlice("ops", 1)
		d.postFiller("ops", 30)
		d.sendToAlice("", 1)
		d.AssertEqual("repeated", summarizeMentions(d.press("\r")), "1 from m001")
		d.AssertEqual("refused", strings.Contains(d.press("/react +1\r"), "Nothing was changed"), true)
	})
}

func TestReadPositionsAreDiscardedWhenKeyChangesOwner(t *testing.T) {
	for _, outage := range []bool{false, true} {
		t.Run(fmt.Sprint("outage ", outage), func(t *testing.T) {
			withTerminalFixture(t, func(d *terminalFixture) {
				d.press("/quit\r")
				d.sendToAlice("lobby", 1)
				d.postFiller("lobby", 30)
				phone := fronttest.StartChatClient(d.T, "phone", d.server)
				phone.WaitForText("#lobby phone> ")
				if outage {
					phone.MakeNodeUnreachable("n1")
					d.WaitIdle()
				}
				d.ApplyAdmin(fsm.AssignKey{Who: testkey.ID("alice"), Key: testkey.ID("phone").First()})
				phone.MakeNodeReachable("n1")
				d.Wait(time.Minute)
				d.checkUnread("1 from m001")
			})
		})
	}
}

func TestMentionsFromBusyRoomDoNotPushDirectMessageOffScreen(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.press("/quit\r")
		d.sendToAlice("", 1)
		d.postFiller("spare", 1)
		d.sendToAlice("spare", 30)
		d.logIn()
		d.AssertEqual("on the screen", strings.Contains(d.alice.Screen(), "m001"), true)
		d.AssertEqual("in the room", summarizeMentions(d.press("/join #spare\r")), "30 from m002")
		d.checkUnread("none")
	})
}

func TestMissedEditIsShownRegardlessOfBacklogSize(t *testing.T) {
	for lines, words := range map[int]int{150: 400, 210: 1, 1100: 1} {
		t.Run(fmt.Sprint(lines), func(t *testing.T) {
			withTerminalFixture(t, func(d *terminalFixture) {
				plan := d.Post("bob", "ops", "release at 10")
				d.postFiller("ops", 5) // The filler keeps the login from printing the edited message as context.
				d.press("/quit\r")
				d.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: plan, Text: "release CANCELLED"})
				for range lines {
					d.Post("bob", "ops", strings.Repeat("word ", words))
				}
				d.AssertEqual("edits", strings.Count(d.logIn(), "CANCELLED"), 1)
			})
		})
	}
}

func TestOrdinaryMessageIsReadAtNextKeyUnlessTheClientIsAProgram(t *testing.T) {
	for _, c := range []struct {
		name    string
		pty     bool
		size    int
		program bool
	}{{"terminal", true, 80, false}, {"pipe", false, 0, true}, {"script", true, 0, true}} {
		t.Run(c.name, func(t *testing.T) {
			fronttest.WithFixture(t, func(s *fronttest.Fixture) {
				h := fronttest.StartServer(s.T, s.Cluster.N1, nil)
				alice := h.OpenShell(h.Dial("alice", "alice"), c.pty, c.size, c.size)
				alice.Type("/join #ops\r\n")
				s.WaitIdle()
				news := s.Post("bob", "ops", "news")
				isRead := func() bool {
					s.Wait(5 * time.Second)
					return !news.After(s.CommitReadPositions("ops"))
				}
				s.AssertEqual("read without a key", isRead(), c.program)
				alice.Type("/join #spare")
				s.AssertEqual("read after a key", isRead(), true)
				alice.Type("\r\n/join #ops\r\n")
				s.WaitIdle()
				s.AssertEqual("printed only once", strings.Count(alice.Out.String(), "news") == 1, c.program)
			})
		})
	}
}

func TestLoginDoesNotDateUnreadMessagesAfterTheLogout(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		d.press("hello\r")
		d.postFiller("ops", 2)
		d.Wait(5 * time.Second)
		d.Cluster.AdvanceAndRenew(id.Minute)
		d.alice.Client.Close()
		d.WaitIdle()
		if out := d.logIn(); !strings.Contains(out, "2 messages you have not seen") {
			d.Errorf("the login shows\n%s", out)
		}
	})
}
