package session_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/room"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// atBothClients runs a test for alice in the lobby, with plain ssh and with moniker chat. carol is connected, too.
func atBothClients(t *testing.T, test func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, carol *fronttest.User)) {
	t.Run("ssh", func(t *testing.T) {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := o.H1.InLobby("alice")
			test(o, alice, &alice.Out, o.H2.InLobby("carol"))
		})
	})
	t.Run("moniker chat", func(t *testing.T) {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
			alice.Sees("#lobby alice> ")
			test(o, alice, &alice.Out, o.H2.InLobby("carol"))
		})
	})
}

// failOver kills the node of moniker chat. It does nothing to plain ssh.
func failOver(o fronttest.Office, at fronttest.Typist) {
	if client, is := at.(*fronttest.Carrier); is {
		client.Kill("n1")
		client.Sees("reconnected to n2")
		o.Press(at, "")
	}
}

func withAlice(name string) string { return room.Conversation(testkey.ID("alice"), testkey.ID(name)) }

func TestCommandWithoutAPickDoesNotGuessBetweenPlaces(t *testing.T) {
	const toBob, inDev = "You may mean your message to bob", "You may mean a message in #dev"
	for _, c := range []struct{ before, line, refusal string }{
		{"/msg bob raise 5000", "/edit raise 6000", toBob},
		{"/msg bob raise 5000", "/edit 1 pm", toBob},
		{"/msg bob raise 5000", "/edit s/5000/6000/", toBob},
		{"/msg bob raise 5000", "/delete", toBob},
		{"/msg bob raise 5000|/search port", "/edit raise 6000", toBob},
		{"/msg bob raise 5000|oops|/delete", "/delete", toBob},
		{"/join #dev|raise 5000|/join #lobby", "/edit raise 6000", inDev},
		{"/join #dev|raise 5000|/join #lobby|later", "/edit 2 raise 6000", inDev},
		{"/msg nobody raise 5000", "/edit raise 6000", "gone or elsewhere"},
		{"", "/msg bob raise 5000\r/edit raise 6000", toBob},
	} {
		t.Run(c.before+" "+c.line, func(t *testing.T) {
			atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, _ *fronttest.User) {
				o.Press(alice, "port 5000\r")
				for line := range strings.SplitSeq(c.before, "|") {
					o.Press(alice, line+"\r")
				}
				failOver(o, alice)
				o.Press(alice, c.line+"\r")
				alice.Sees(c.refusal)
				if said := o.Said("#lobby"); said[0] != "port 5000" {
					o.T.Errorf("the lobby has %q", said)
				}
			})
		})
	}
}

func TestRefusedEditWorksWithAPick(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "one\r", "/msg bob secret\r", "/edit two\r")
		o.Shows(screen, "#lobby alice> /edit two")
		o.Press(alice, "\x1b[1;3A", "\r", "/query bob\r", "/edit still secret\r")
		o.Has("#lobby", "two")
		o.Has(withAlice("bob"), "still secret")
	})
}

func TestReactionDoesNotPassOverAPrivateMessage(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, carol *fronttest.User) {
		o.Press(carol, "my cat died\r")
		o.Press(o.Bob, "/msg alice I got the job\r")
		o.Press(alice, "/react hooray\r", "/react carol sorry\r")
		alice.Sees("You may mean the private message of bob")
		carol.Sees("alice sorry to carol")
		carol.SawNot("hooray")
	})
}

func TestReplyKeepsItsPartner(t *testing.T) {
	for _, begun := range []string{"/", "/reply for "} {
		atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, carol *fronttest.User) {
			o.Press(o.Bob, "/msg alice well?\r")
			o.Press(alice, begun)
			o.Press(carol, "/msg alice lunch?\r")
			failOver(o, alice)
			o.Press(alice, strings.TrimPrefix("/reply for bob", begun), "\x1b2", "\x1b1") // the draft waits meanwhile
			o.Shows(screen, "#lobby alice> /msg bob for bob")
			o.Press(alice, "\r")
			o.Has(withAlice("bob"), "for bob")
			o.Has(withAlice("carol"))
		})
	}
}

func TestMessageToANewOwnerOfANameNeedsASecondEnter(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, carol *fronttest.User) {
		o.Press(alice, "/msg carol sec")
		o.Press(carol, "/release\r")
		o.Press(o.Bob, "/nick carol\r")
		o.Press(alice, "ret", "\r")
		alice.Sees("The name carol has a new owner")
		o.Has(withAlice("bob"))
		o.Press(alice, "\r")
		o.Has(withAlice("bob"), "secret")
	})
}

func TestTextForARoomThatWasOpenedMeanwhileReturns(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, _ *fronttest.User) {
		o.Press(o.Bob, "/private\r")
		o.Press(alice, "/join #ops\r", "between us")
		o.Press(o.Bob, "/open\r")
		failOver(o, alice)
		o.Press(alice, "\r")
		o.Shows(screen, "#ops alice> between us")
		o.Has("#ops")
		o.Press(alice, "\r")
		o.Has("#ops", "between us")
	})
}

func TestPasteBehindAPrivateCommandStaysPrivate(t *testing.T) {
	for _, reads := range []string{"host\ruser\r/etc/key\r", "host\r|user\r|/etc/key\r", "ho|st\r\nus|er\r\n/etc/key\r\n"} {
		atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, _ *fronttest.User) {
			o.Press(alice, "/msg bob ")
			for read := range strings.SplitSeq(reads, "|") {
				alice.Types(read)
				time.Sleep(20 * time.Millisecond)
				synctest.Wait()
			}
			o.Press(alice, "", "\r", "hello\r")
			o.Has(withAlice("bob"), "host", "user\n/etc/key")
			o.Has("#lobby", "hello")
		})
	}
}

func TestLineThatWasBegunBeforeTheFirstPromptReturns(t *testing.T) {
	for _, early := range []string{"resign on ", "resign on friday\r"} {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := o.H1.Session(o.H1.Dial("alice", "alice"))
			o.H1.Must(alice.Session.RequestPty("xterm", 24, 80, nil))
			alice.Types(early)
			o.H1.Must(alice.Session.Shell())
			o.Press(alice, "", strings.TrimPrefix("resign on friday\r", early))
			o.Shows(&alice.Out, "#lobby alice> resign on friday")
			o.Has("#lobby")
		})
	}
}

func TestTextThatIsPipedIntoATerminalIsReported(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		alice.Types("hello\n")
		o.H1.Must(alice.In.Close())
		alice.Sees("Not sent: hello")
		alice.Sees("(-T)")
		if status := alice.Ends(); status != 1 {
			t.Errorf("exit status %d", status)
		}
	})
}

func TestLineThatIsTypedAheadConfirmsNothing(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		o.Press(o.Bob, "/private\r", "secret\r", "/open\r/open\r")
		o.Bob.SawNot("opened #ops")
		o.Press(o.Bob, "/open\r")
		o.Bob.Sees("opened #ops")
	})
}

func TestCodeOfAnotherUserAsksAndExportsNoEarlierText(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice, mal := o.H1.InLobby("alice"), o.H1.InLobby("mal")
		line := "/key " + codeOf(mal) + "\r"
		o.Press(mal, "my own\r")
		o.Press(alice, "/msg bob narwhal\r", line)
		alice.Sees("This gives your key")
		alice.SawNot("you are mal")
		o.Press(alice, line)
		alice.Sees("you are mal")
		if _, out, _ := o.H1.Runs("mal", "export"); strings.Contains(out, "narwhal") || !strings.Contains(out, "my own") {
			t.Errorf("mal's export: %s", out)
		}
	})
}

func TestRefusedEditDoesNotWaitInTheRoom(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "one\r", "/msg bob five\r", "/edit six\r", "/query bob\r", "\x1b[A", "\r", "/query\r")
		o.Shows(screen, "#lobby alice>")
		o.Has(withAlice("bob"), "six")
	})
}

func TestWaitingDraftsKeepTheirAudience(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, carol *fronttest.User) {
		o.Press(o.Bob, "/private\r")
		o.Press(carol, "/msg alice well?\r")
		o.Press(alice, "/reply secret", "\x1b3", "between us", "\x1b2")
		o.Press(carol, "/release\r")
		o.Press(o.Bob, "/open\r", "/nick carol\r", "/msg alice hi\r")
		failOver(o, alice)
		o.Press(alice, "\x1b1", "\r", "\x1b3", "\r")
		o.Has(withAlice("bob"))
		o.Has("#ops")
		o.Press(alice, "\r")
		o.Has("#ops", "between us")
	})
}

func TestRestOfAPrivatePasteKeepsItsAddress(t *testing.T) {
	for keys, prompt := range map[string]string{
		"user\rsecret|\x1b2|\x1b1":   "/msg bob secret",
		"user\rsecret\r|\x03|\x1b[A": "/msg bob secret",
		"user\r/join #dev\rsecret\r": "/join #dev",
	} {
		atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, screen *fake.Tape, _ *fronttest.User) {
			o.Press(alice, strings.Split("/msg bob |"+keys, "|")...)
			o.Shows(screen, "#lobby alice> "+prompt)
			o.Has("#dev")
		})
	}
}

func TestScriptEditsInThePlaceThatItHasGoneTo(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		script := o.H1.Come("alice", "alice", false)
		o.Press(script, "one\n/msg bob five\n/edit six\n")
		o.Has("#lobby", "one")
		o.Press(script, "/join #lobby\n/edit two\n")
		o.Has("#lobby", "two")
	})
}

func TestTerminalGoesToTheLobbyIfAnotherClientLeavesTheOnlyRoom(t *testing.T) {
	atBothClients(t, func(o fronttest.Office, alice fronttest.Typist, _ *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "/join #ops\r/part #dev\r/part #lobby\r")
		client := o.H1.Bot("alice", "")
		client.Sends(`{"do":"leave","room":"#ops"}`)
		client.Gets("done")
		o.Press(alice, "", "hello\r")
		o.Has("#lobby", "hello")
	})
}

func TestLineAfterAltAReturnsIfTheLinkHasStalled(t *testing.T) {
	for _, keys := range []string{"secret\r", "secret\r/join #dev\r"} {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice, tap := o.H1.Tapped("alice")
			o.Press(alice, "/join #lobby\r")
			tap.Shut() // the client still gets the next output, for which it already waits
			o.Press(o.Bob, "news\r")
			alice.Types("\x1ba")
			synctest.Wait()
			o.Press(alice, keys, "")
			tap.Open()
			o.Press(alice, "")
			alice.Sees("you typed it before you saw that you are in #ops")
			o.Has("#ops")
		})
	}
}

func TestLinesThatAreTypedDuringAnOutageAreNoPaste(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
		alice.Sees("#lobby alice> ")
		o.Press(alice, "/msg ")
		alice.Kill("n2")
		alice.Kill("n1")
		o.Press(alice, "bob brb", "\r", "hello", "\r", "/msg bob ", "user\rpassword\r")
		alice.Revive("n2")
		alice.Sees("reconnected to n2")
		o.Press(alice, "")
		o.Has(withAlice("bob"), "brb", "user")
		o.Has("#lobby", "hello")
	})
}
