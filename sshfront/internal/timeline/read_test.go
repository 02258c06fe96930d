package timeline_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// desk is a terminal of alice's that looks at #ops. Each message for her has a word such as m007.
type desk struct {
	*fronttest.Scene
	server *fronttest.Server
	alice  *fronttest.User
	sent   int
}

func atDesk(t *testing.T, test func(*desk)) {
	t.Helper()
	fronttest.InScene(t, func(s *fronttest.Scene) {
		d := &desk{Scene: s, server: fronttest.StartServer(s.T, s.World.N1, nil)}
		d.logIn()
		d.press("/join #ops\r")
		test(d)
	})
}

func (d *desk) logIn() string {
	d.alice = d.server.Arrive("alice")
	d.Settle()
	return d.alice.Out.String()
}

// press returns what the keys make the terminal print.
func (d *desk) press(keys string) string {
	d.Settle()
	before := len(d.alice.Out.String())
	d.alice.Types(keys)
	d.Settle()
	return d.alice.Out.String()[before:]
}

// send mentions alice n times in a room, or writes to her in private if the room is "".
func (d *desk) send(room string, n int) {
	for range n {
		d.sent++
		if text := fmt.Sprintf("alice: m%03d", d.sent); room == "" {
			d.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: text})
		} else {
			d.Says("bob", room, text)
		}
	}
	d.Settle()
}

func (d *desk) chatter(room string, n int) {
	for range n {
		d.Says("bob", room, "chatter")
	}
	d.Settle()
}

// summary returns the number of messages for alice in a text, and the first of them.
func summary(text string) string {
	all := regexp.MustCompile(`: (m\d{3})`).FindAllStringSubmatch(text, -1)
	if len(all) == 0 {
		return "none"
	}
	return fmt.Sprint(len(all), " from ", all[0][1])
}

func (d *desk) hasUnread(want string) {
	d.Helper()
	d.Wait(5 * time.Second)
	d.Renew("ops")
	d.Equal("unread", summary(d.Command("mentions").Text()), want)
}

func TestMessageThatComesByItselfIsReadAtTheNextKey(t *testing.T) {
	for _, room := range []string{"ops", "spare", ""} {
		for after, repeated := range map[int]string{0: "none", 18: "none", 30: "1 from m001"} {
			t.Run(fmt.Sprint(room, after), func(t *testing.T) {
				atDesk(t, func(d *desk) {
					d.send(room, 1)
					d.chatter("ops", after)
					d.press("\x1b]11;rgb:0000/0000/0000\a\x1b[3;4R\x1b[I") // the terminal sends these by itself
					d.hasUnread("1 from m001")
					d.Equal("repeated", summary(d.press("\x1b[D")), repeated)
					d.hasUnread("none")
					d.Equal("repeated again", summary(d.press("x")), "none")
				})
			})
		}
	}
}

func TestRowsThatTheTerminalWrapsScrollToo(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("ops", 1)
		for range 5 {
			d.Says("bob", "ops", "https://example.org/"+strings.Repeat("x", 400))
		}
		d.Equal("repeated", summary(d.press("x")), "1 from m001")
	})
}

func TestKeyRepeatsNothingThatIsDeletedOrReadElsewhere(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("", 1)
		left := d.alice
		d.Equal("on the phone", summary(d.logIn()), "1 from m001")
		d.press("/quit\r")
		d.alice = left
		d.As("bob", fsm.Amend{Place: "#ops", Of: d.Says("bob", "ops", "alice: m999")})
		d.chatter("ops", 30)
		d.Equal("repeated", summary(d.press("x")), "none")
	})
}

func TestMentionBehindUnprintedLinesStaysUnread(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.chatter("spare", 1)
		d.send("spare", 1)
		d.press("/mentions\r")
		d.hasUnread("1 from m001")
		d.press("/join #spare\r")
		d.hasUnread("none")
	})
}

func TestNextGoesToTheMentionThatItsFirstKeyHasRead(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("spare", 1)
		d.chatter("lobby", 1)
		d.press("/")
		d.hasUnread("none")
		d.Equal("in its room", summary(d.press("next\r")), "1 from m001")
		d.alice.Sees("#spare alice> ")
	})
}

func TestReadingAMentionKeepsTheRoomOfTheNextLogin(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("spare", 1)
		d.press("/quit\r")
		if shown := d.logIn(); !strings.Contains(shown, "#ops alice> ") {
			d.Errorf("the login shows\n%s", shown)
		}
	})
}

func TestMessagesPastTheLimitStayUnread(t *testing.T) {
	arrivals := map[string]func(d *desk, room string){
		"a login": func(d *desk, room string) {
			d.press("/quit\r")
			d.send(room, 250)
			d.chatter("ops", 200)
			d.Equal("listed", summary(d.logIn()), "200 from m001")
		},
		"a key": func(d *desk, room string) {
			d.send(room, 250)
			d.chatter("ops", 200)
			d.Equal("listed", summary(d.press("\r")), "200 from m001")
		},
		"entering": func(d *desk, room string) {
			d.press("/focus #lobby\r")
			d.send(room, 250)
			d.chatter("ops", 200)
			d.Equal("listed", summary(d.press(map[string]string{"ops": "/join #ops\r", "": "/query bob\r"}[room])), "200 from m001")
		},
	}
	for name, arrive := range arrivals {
		for _, room := range []string{"ops", ""} {
			t.Run(name+" "+room, func(t *testing.T) {
				atDesk(t, func(d *desk) {
					arrive(d, room)
					d.press("hello\r")
					d.hasUnread("50 from m201")
					d.Equal("the rest", summary(d.press("/mentions\r")), "50 from m201")
					d.hasUnread("none")
				})
			})
		}
	}
}

func TestRoomThatTheUserIsPutIntoIsNotReadByThat(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("lobby", 1)
		d.As("alice", fsm.Part{Room: "#ops"})
		d.alice.Sees("#lobby alice> ")
		d.hasUnread("1 from m001")
	})
}

func TestKeysFromAnOutageReadNothing(t *testing.T) {
	fronttest.InScene(t, func(s *fronttest.Scene) {
		d := &desk{Scene: s}
		alice := fronttest.Carry(s.T, "alice", fronttest.StartServer(s.T, s.World.N1, nil))
		s.Settle()
		d.send("", 1)
		alice.Kill("n1")
		s.Settle()
		alice.Types("x")
		d.send("", 1)
		alice.Revive("n1")
		alice.Sees("m002")
		d.hasUnread("2 from m001")
		alice.Types("y")
		d.hasUnread("none")
	})
}

func TestListingAgainEndsNoDoubtAboutATarget(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.send("ops", 1)
		d.chatter("ops", 30)
		d.send("", 1)
		d.Equal("repeated", summary(d.press("\r")), "1 from m001")
		d.Equal("refused", strings.Contains(d.press("/react +1\r"), "Nothing was changed"), true)
	})
}

func TestReadsDoNotFollowAKeyToAnotherUser(t *testing.T) {
	for _, outage := range []bool{false, true} {
		t.Run(fmt.Sprint("outage ", outage), func(t *testing.T) {
			atDesk(t, func(d *desk) {
				d.press("/quit\r")
				d.send("lobby", 1)
				d.chatter("lobby", 30)
				phone := fronttest.Carry(d.T, "phone", d.server)
				phone.Sees("#lobby phone> ")
				if outage {
					phone.Kill("n1")
					d.Settle()
				}
				d.Operate(fsm.AssignKey{Who: testkey.ID("alice"), Key: testkey.ID("phone").First()})
				phone.Revive("n1")
				d.Wait(time.Minute)
				d.hasUnread("1 from m001")
			})
		})
	}
}

func TestListEndsWithQuietPlacesAndIsNotRepeatedInTheRoom(t *testing.T) {
	atDesk(t, func(d *desk) {
		d.press("/quit\r")
		d.send("", 1)
		d.chatter("spare", 1)
		d.send("spare", 30)
		d.logIn()
		d.Equal("on the screen", strings.Contains(d.alice.Screen(), "m001"), true)
		d.Equal("in the room", summary(d.press("/join #spare\r")), "30 from m002")
		d.hasUnread("none")
	})
}

func TestEditIsShownHoweverManyLinesFollow(t *testing.T) {
	for lines, words := range map[int]int{150: 400, 210: 1, 1100: 1} {
		t.Run(fmt.Sprint(lines), func(t *testing.T) {
			atDesk(t, func(d *desk) {
				plan := d.Says("bob", "ops", "release at 10")
				d.chatter("ops", 5) // so that the login does not print it as context
				d.press("/quit\r")
				d.As("bob", fsm.Amend{Place: "#ops", Of: plan, Text: "release CANCELLED"})
				for range lines {
					d.Says("bob", "ops", strings.Repeat("word ", words))
				}
				d.Equal("edits", strings.Count(d.logIn(), "CANCELLED"), 1)
			})
		})
	}
}
