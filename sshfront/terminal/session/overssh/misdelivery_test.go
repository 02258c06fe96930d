package overssh

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/room"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// forBothClients runs a test with alice in the lobby, once with plain ssh and once with "moniker chat". Carol is also
// connected.
func forBothClients(t *testing.T, test func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, carol *fronttest.User)) {
	t.Run("ssh", func(t *testing.T) {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := o.H1.LogInToLobby("alice")
			test(o, alice, &alice.Out, o.H2.LogInToLobby("carol"))
		})
	})
	t.Run("moniker chat", func(t *testing.T) {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
			alice.WaitForText("#lobby alice> ")
			test(o, alice, &alice.Out, o.H2.LogInToLobby("carol"))
		})
	})
}

// failOver kills the node of a "moniker chat" client and waits for the client to reconnect. It does nothing for a
// plain ssh client.
func failOver(o fronttest.TwoNodeFixture, at fronttest.Terminal) {
	if client, is := at.(*fronttest.ChatClient); is {
		client.MakeNodeUnreachable("n1")
		client.WaitForText("reconnected to n2")
		o.Press(at, "")
	}
}

func aliceConversationWith(name string) string {
	return room.Conversation(testkey.ID("alice"), testkey.ID(name))
}

func TestEditOrDeleteWithAmbiguousTargetIsRefused(t *testing.T) {
	const toBob, inDev = "You may mean your message to bob", "You may mean a message in #dev"
	for _, c := range []struct{ before, line, refusal string }{
		{"/msg bob raise 5000", "/edit raise 6000", toBob},
		{"/msg bob raise 5000", "/edit 1 pm", toBob},
		{"/msg bob raise 5000", "/edit s/5000/6000/", toBob},
		{"/msg bob raise 5000", "/delete", toBob},
		{"/msg bob raise 5000|/search port", "/edit raise 6000", toBob},
		{"/msg bob raise 5000|oops|/delete", "/delete", toBob},
		{"/join #dev|raise 5000", "/join #lobby\r/edit raise 6000", inDev},
		{"/join #dev|raise 5000|/join #lobby|later", "/edit 2 raise 6000", inDev},
		{"/msg nobody raise 5000", "/edit raise 6000", "gone or elsewhere"},
		{"", "/msg bob raise 5000\r/edit raise 6000", toBob},
	} {
		t.Run(c.before+" "+c.line, func(t *testing.T) {
			forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, _ *fronttest.User) {
				o.Press(alice, "port 5000\r")
				for line := range strings.SplitSeq(c.before, "|") {
					o.Press(alice, line+"\r")
				}
				failOver(o, alice)
				o.Press(alice, c.line+"\r")
				alice.WaitForText(c.refusal)
				if said := o.PostedTexts("#lobby"); said[0] != "port 5000" {
					o.T.Errorf("the lobby has %q", said)
				}
			})
		})
	}
}

func TestAmbiguousEditSucceedsAfterSelectingMessage(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "one\r", "/msg bob secret\r", "/edit two\r")
		o.AssertPrompt(screen, "#lobby alice> /edit two")
		o.Press(alice, fronttest.AltDown, "\r", "/query bob\r", "/edit still secret\r")
		o.AssertAlicePosted("#lobby", "two")
		o.AssertAlicePosted(aliceConversationWith("bob"), "still secret")
	})
}

func TestReactionIsRefusedIfLastShownMessageIsDirect(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, carol *fronttest.User) {
		o.Press(carol, "my cat died\r")
		o.Press(o.Bob, "/msg alice I got the job\r")
		o.Press(alice, "/react hooray\r", "/react carol sorry\r")
		alice.WaitForText("You may mean the direct message of bob")
		carol.WaitForText("alice sorry to carol")
		carol.AssertNotShown("hooray")
	})
}

func TestReplyKeepsRecipientWhenAnotherDirectMessageArrives(t *testing.T) {
	for _, begun := range []string{"/", "/reply for "} {
		forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, carol *fronttest.User) {
			o.Press(o.Bob, "/msg alice well?\r")
			o.Press(alice, begun)
			o.Press(carol, "/msg alice lunch?\r")
			failOver(o, alice)
			o.Press(alice, strings.TrimPrefix("/reply for bob", begun), "\x1b2", "\x1b1") // Switch rooms and back, which stores and restores the draft.
			o.AssertPrompt(screen, "#lobby alice> /msg bob for bob")
			o.Press(alice, "\r")
			o.AssertAlicePosted(aliceConversationWith("bob"), "for bob")
			o.AssertAlicePosted(aliceConversationWith("carol"))
		})
	}
}

func TestMessageToNewNicknameOwnerNeedsConfirmation(t *testing.T) {
	for _, command := range []string{"/msg", "/call"} {
		forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, carol *fronttest.User) {
			o.Press(alice, command+" carol sec")
			o.Press(carol, "/release\r")
			o.Press(o.Bob, "/nick carol\r")
			o.Press(alice, "ret", "\r")
			alice.WaitForText("The nickname carol has a new owner")
			o.AssertAlicePosted(aliceConversationWith("bob"))
			o.Press(alice, "\r")
			o.AssertAlicePosted(aliceConversationWith("bob"), "secret")
		})
	}
}

func TestLineIsHeldBackIfRoomBecamePublicWhileTyping(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, _ *fronttest.User) {
		o.Press(o.Bob, "/private\r")
		o.Press(alice, "/join #ops\r", "between us")
		o.Press(o.Bob, "/open\r")
		failOver(o, alice)
		o.Press(alice, "\r")
		o.AssertPrompt(screen, "#ops alice> between us")
		o.AssertAlicePosted("#ops")
		o.Press(alice, "\r")
		o.AssertAlicePosted("#ops", "between us")
	})
}

func TestMultilinePasteAfterMsgCommandStaysPrivate(t *testing.T) {
	for _, reads := range []string{"host\ruser\r/etc/key\r", "host\r|user\r|/etc/key\r", "ho|st\r\nus|er\r\n/etc/key\r\n"} {
		forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, _ *fronttest.User) {
			o.Press(alice, "/msg bob ")
			for read := range strings.SplitSeq(reads, "|") {
				alice.Type(read)
				synctest.Sleep(20 * time.Millisecond)
			}
			o.Press(alice, "", "\r", "hello\r")
			o.AssertAlicePosted(aliceConversationWith("bob"), "host", "user\n/etc/key")
			o.AssertAlicePosted("#lobby", "hello")
		})
	}
}

func TestPastedTextBelowAddressWithoutTextStaysPrivate(t *testing.T) {
	for _, address := range []string{"/call bob", "/cal bob", "/mgs bob"} {
		t.Run(address, func(t *testing.T) {
			forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, _ *fronttest.User) {
				o.Press(alice, address+"\rsecret\r")
				o.AssertPrompt(screen, "#lobby alice> "+address+" secret")
				o.AssertAlicePosted("#lobby")
			})
		})
	}
}

func TestLineStartedBeforeFirstPromptIsHeldBack(t *testing.T) {
	for _, early := range []string{"resign on ", "resign on friday\r"} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := o.H1.NewSession(o.H1.Dial("alice", "alice"))
			o.H1.Must(alice.Session.RequestPty("xterm", 24, 80, nil))
			alice.Type(early)
			o.H1.Must(alice.Session.Shell())
			o.Press(alice, "", strings.TrimPrefix("resign on friday\r", early))
			o.AssertPrompt(&alice.Out, "#lobby alice> resign on friday")
			o.AssertAlicePosted("#lobby")
		})
	}
}

func TestTextPipedIntoPTYIsReportedAsUnsent(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		alice.Type("hello\n")
		o.H1.Must(alice.In.Close())
		alice.WaitForText("Not sent: hello")
		alice.WaitForText("(-T)")
		if status := alice.WaitExit(); status != 1 {
			t.Errorf("exit status %d", status)
		}
	})
}

func TestDraftSurvivesEOFFromClosedWindowButNotFromPipe(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		typeAndEndInput := func(width int, modes ssh.TerminalModes, text string) {
			alice := o.H1.NewSession(o.H1.Dial("alice", "alice"))
			o.H1.Must(alice.Session.Setenv("NO_COLOR", "1"))
			o.H1.Must(alice.Session.RequestPty("xterm", 24, width, modes))
			o.H1.Must(alice.Session.Shell())
			alice.WaitForText("#lobby alice>")
			o.Press(alice, text)
			o.H1.Must(alice.In.Close())
			alice.WaitExit()
		}
		typeAndEndInput(0, nil, "sent\rfrom a pipe")
		typeAndEndInput(80, ssh.TerminalModes{ssh.ECHO: 1}, "half a thought")
		alice := o.H1.LogInWithKey("alice", "alice", true)
		alice.WaitForText("#lobby alice> half a thought")
		alice.AssertNotShown("from a pipe")
	})
}

func TestTypeAheadDoesNotConfirmWarning(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "/private\r", "secret\r", "/open\r/open\r")
		o.Bob.AssertNotShown("opened #ops")
		o.Press(o.Bob, "/open\r")
		o.Bob.WaitForText("opened #ops")
	})
}

func TestRedeemingAnotherUsersPairingCodeNeedsConfirmation(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice, mal := o.H1.LogInToLobby("alice"), o.H1.LogInToLobby("mal")
		line := "/key " + requestPairingCode(mal) + "\r"
		o.Press(mal, "my own\r")
		o.Press(alice, "/msg bob narwhal\r", line)
		alice.WaitForText("This gives your key")
		alice.AssertNotShown("now logs in as mal")
		o.Press(alice, line)
		alice.WaitForText("now logs in as mal")
		if _, out, _ := o.H1.Exec("mal", "export"); strings.Contains(out, "narwhal") || !strings.Contains(out, "my own") {
			t.Errorf("mal's export: %s", out)
		}
	})
}

func TestRefusedEditIsNotSavedAsRoomDraft(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "one\r", "/msg bob five\r", "/edit six\r", "/query bob\r", "\x1b[A", "\r", "/query\r")
		o.AssertPrompt(screen, "#lobby alice>")
		o.AssertAlicePosted(aliceConversationWith("bob"), "six")
	})
}

func TestStoredDraftIsHeldBackIfAudienceChanged(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, carol *fronttest.User) {
		o.Press(o.Bob, "/private\r")
		o.Press(carol, "/msg alice well?\r")
		o.Press(alice, "/reply secret", "\x1b3", "between us", "\x1b2")
		o.Press(carol, "/release\r")
		o.Press(o.Bob, "/open\r", "/nick carol\r", "/msg alice hi\r")
		failOver(o, alice)
		o.Press(alice, "\x1b1", "\r", "\x1b3", "\r")
		o.AssertAlicePosted(aliceConversationWith("bob"))
		o.AssertAlicePosted("#ops")
		o.Press(alice, "\r")
		o.AssertAlicePosted("#ops", "between us")
	})
}

func TestRestOfPastedDirectMessageKeepsMsgPrefix(t *testing.T) {
	for keys, prompt := range map[string]string{
		"user\rsecret|\x1b2|\x1b1":   "/msg bob secret",
		"user\rsecret\r|\x03|\x1b[A": "/msg bob secret",
		"user\r/join #dev\rsecret\r": "/join #dev",
	} {
		forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, screen *fake.Tape, _ *fronttest.User) {
			o.Press(alice, strings.Split("/msg bob |"+keys, "|")...)
			o.AssertPrompt(screen, "#lobby alice> "+prompt)
			o.AssertAlicePosted("#dev")
		})
	}
}

func TestPipedEditCommandAppliesToMostRecentlyJoinedRoom(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		script := o.H1.LogInWithKey("alice", "alice", false)
		o.Press(script, "one\n/msg bob five\n/edit six\n")
		o.AssertAlicePosted("#lobby", "one")
		o.Press(script, "/join #lobby\n/edit two\n")
		o.AssertAlicePosted("#lobby", "two")
	})
}

func TestTerminalJoinsLobbyWhenUserLeavesLastRoomFromAnotherClient(t *testing.T) {
	forBothClients(t, func(o fronttest.TwoNodeFixture, alice fronttest.Terminal, _ *fake.Tape, _ *fronttest.User) {
		o.Press(alice, "/join #ops\r/part #dev\r/part #lobby\r")
		client := o.H1.LogInBot("alice", "")
		client.Send(`{"do":"leave","room":"#ops"}`)
		client.WaitForEvent("done")
		o.Press(alice, "", "\x03hello\r")
		o.AssertAlicePosted("#lobby", "hello")
	})
}

func TestMessageAfterRoomSwitchShortcutIsHeldBackOnStalledConnection(t *testing.T) {
	for _, keys := range []string{"secret\r", "secret\r/join #dev\r"} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice, tap := o.H1.LogInPausable("alice")
			o.Press(alice, "/join #lobby\r")
			tap.Pause() // The client still receives the next output, because its read is already in flight.
			o.Press(o.Bob, "news\r")
			alice.Type("\x1ba")
			synctest.Wait()
			o.Press(alice, keys, "")
			tap.Resume()
			o.Press(alice, "")
			alice.WaitForText("you typed it before you saw that you are in #ops")
			o.AssertAlicePosted("#ops")
		})
	}
}

func TestLinesTypedDuringOutageAreNotTreatedAsPaste(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		alice.WaitForText("#lobby alice> ")
		o.Press(alice, "/msg ")
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		o.Press(alice, "bob brb", "\r", "hello", "\r", "/msg bob ", "user\rpassword\r")
		alice.MakeNodeReachable("n2")
		alice.WaitForText("reconnected to n2")
		o.Press(alice, "")
		o.AssertAlicePosted(aliceConversationWith("bob"), "brb", "user")
		o.AssertAlicePosted("#lobby", "hello")
	})
}

// The terminal still shows the direct message above the new login, and the login shows no message of the user.
func TestEditAfterNewLoginDoesNotPublishCorrectionOfDirectMessage(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "good morning\r")
		o.Press(o.Bob, "/join #lobby\r", "one\r", "two\r", "three\r", "four\r")
		o.Press(alice, "/msg bob the pasword is x\r", "/quit\r")
		alice = o.H2.LogInToLobby("alice")
		o.Press(alice, "", "/edit the password is x\r")
		alice.WaitForText("You may mean your message to bob")
		o.AssertAlicePosted("#lobby", "good morning")
	})
}
