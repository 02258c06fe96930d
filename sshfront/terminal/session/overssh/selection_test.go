package overssh

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestReactionDoesNotTargetMessageThatArrivedWhileTyping(t *testing.T) {
	for name, keys := range map[string][2]string{
		"typed":   {"/", "react +1\n"},
		"by name": {"/react car", "ol +1\n"},
		"pasted":  {"\x1b[200~/react +1\x1b[201~", "\n"},
		"history": {fronttest.KeyUp, fronttest.KeyUp + "\n"},
		"look up": {"/react +1", fronttest.KeyUp + "\x1b[B\n"},
		"search":  {"\x12+", "1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
				p.PressKeys("/react +1\n", "/react +1\n", "/names\n", keys[0])
				p.Post("carol", "ops", "my cat died")
				p.WaitIdle()
				p.AssertShown("my cat died")
				p.PressKeys(keys[1])
				p.AssertOpsRoomHistory("Friday? | lunch? [+1] | my cat died")
				p.PressKeys("/react oh\n")
				p.AssertOpsRoomHistory("Friday? | lunch? [+1] | my cat died [oh]")
			})
		})
	}
}

func TestQueuedCommandsKeepTheirTargetMessages(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.LimitRate()
		p.PressKeys("one\ntwo\nthre\n/edit three\n/react +1\n")
		p.Post("bob", "ops", "late")
		p.Wait(fronttest.RateInterval)
		p.Post("alice", "ops", "from her phone")
		p.Wait(2 * fronttest.RateInterval)
		p.AssertOpsRoomHistory("Friday? | lunch? [+1] | one | two | late | three | from her phone")
	}, "terminal", "moniker chat", "ssh -T")
}

func TestCommandIsRefusedIfTargetIsDeletedWhileTyping(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/react +")
		p.DeleteMessage("carol", p.Carol)
		p.PressKeys("1\n")
		p.AssertShown("a message was deleted while you typed")
		p.PressKeys("one\ntwo\nthree\n/delete\n/delete\n")
		p.AssertOpsRoomHistory("Friday? |  | one |  | ")
	})
}

func TestRepliesAndReactionsTargetSelectedMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys(fronttest.AltUp, fronttest.AltUp, fronttest.AltUp)
		p.AssertShown(`replying to carol 10:30: lunch\? \(Esc\)`, `replying to bob 10:30: Friday\? \(Esc\)`)
		p.ApplyAsUser("bob", fsm.Amend{Place: "#ops", Of: p.Bob, Text: "Monday?"})
		p.PressKeys("/names\n", "yes\n")
		p.AssertShown(`replying to bob 10:30: Monday\?`, `↳ bob: Monday\? 10:30 alice yes`)
		p.PressKeys("plain\n", "\x0f\x0f\x0f\x0f"+fronttest.AltDown, "/react **\n", "/react ok\n")
		p.PressKeys(fronttest.AltUp, fronttest.KeyEsc, "escaped\n", fronttest.AltUp, fronttest.AltDown,
			"stepped out\n", fronttest.AltUp, "\x03", "dropped\n", fronttest.AltUp, "/me nods\n")
		p.AssertOpsRoomHistory("Monday? | lunch? [ok] | yes^1 | plain | escaped | stepped out | dropped | nods^7")
	})
}

func TestSelectionSkipsDeletedAndIgnoredMessages(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.DeleteMessage("bob", p.Post("bob", "ops", "oops"))
		p.PressKeys("/ignore carol\n", fronttest.AltUp, "yes\n", "/react +1\n", "/raw carol\n")
		p.AssertOpsRoomHistory("Friday? [+1] | lunch? |  | yes^1")
		p.AssertNotShown("lunch")
	})
}

func TestReplyToDeletedMessageReturnsToPrompt(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("mine\n", fronttest.AltUp+fronttest.AltUp, "ye")
		p.DeleteMessage("carol", p.Carol)
		p.AssertShown("The message that you selected is no longer available")
		p.PressKeys("s\n")
		p.AssertShown("no longer available. What you typed is back in your prompt")
		p.AssertOpsRoomHistory("Friday? |  | mine")
		p.PressKeys("\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "/delete")
		p.DeleteMessage("bob", p.Bob)
		p.PressKeys("\n")
		p.AssertOpsRoomHistory(" |  | mine | yes")
	})
}

func TestDeleteDoesNothingIfSelectedMessageIsAlreadyDeleted(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("rules\n", fronttest.AltUp+fronttest.AltUp)
		p.DeleteMessage("carol", p.Carol)
		p.Wait(fronttest.RateInterval)
		p.PressKeys("/delete\n", "plain\n")
		p.AssertOpsRoomHistory("Friday? |  | rules | plain")
	})
}

func TestSelectionIsClearedOnPlaceSwitchAndRestoredWithDraft(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys(fronttest.AltUp, "/join #spare\n", "elsewhere\n")
		p.AssertShown("not selected any more")
		if m := p.InMemoryMessages("spare"); len(m) != 1 || m[0].Answers != "" {
			p.Errorf("#spare has %+v", m)
		}
		p.PressKeys("/join #ops\n")
		p.Post("bob", "spare", "news")
		p.PressKeys(fronttest.AltUp, "yes", "\x1ba", "/join #ops\n", " please\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | yes please^2")
	})
}

func TestRefusedReplyKeepsTargetWhenResent(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.ApplyAsUser("bob", fsm.SetReadOnly{Room: "#ops", On: true})
		p.PressKeys(fronttest.AltUp, "yes\n")
		p.AssertShown("back in your prompt")
		p.ApplyAsUser("bob", fsm.SetReadOnly{Room: "#ops"})
		p.PressKeys("\n", fronttest.KeyUp+"\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | yes^2 | yes")
	})
}

func TestReplyCommandIsRefusedWhileMessageIsSelected(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: "psst"})
		p.WaitIdle()
		p.PressKeys(fronttest.AltDown, "/reply yes\n")
		p.AssertShown("Not sent, because /reply sends a direct message")
		p.AssertNotShown("[to bob]")
		p.PressKeys("/msg bob secret\n", "yes\n")
		p.AssertShown(`\[to bob\] secret`)
		p.AssertOpsRoomHistory("Friday? | lunch? | yes^2")
	})
}

func TestEscClearsSelectionEvenIfTextFollowsImmediately(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys(fronttest.AltUp, fronttest.KeyEsc+"/msg bob secret\n", "mine\n", "/edit\n", fronttest.KeyEsc+"hello\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | mine | hello")
	})
}

func TestEditCommandPutsOldTextIntoPrompt(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("s/a/b/ is sed\n", "2 servers are dwn\n", "/edit\n")
		p.AssertShown(`editing 10:30: 2 servers are dwn \(Esc\)`, "> /edit 2 servers are dwn")
		p.PressKeys("\b\bown\n")
		p.AssertNotShown("Replaced")
		p.PressKeys(fronttest.AltUp+fronttest.AltUp, "/edit \t", "!\n")
		p.AssertShown(`is sed! \(edited`)
		p.AssertOpsRoomHistory("Friday? | lunch? | s/a/b/ is sed! | 2 servers are down")
		p.PressKeys("/edit 2\n", fronttest.KeyEsc, "new\n", "/edit s/sed/ed/\n", "/edit 2\n", "?", fronttest.KeyEsc, fronttest.KeyUp, "\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | s/a/b/ is ed! | 2 servers are down? | new")
		p.PressKeys(strings.Repeat(fronttest.AltUp, 3), "/edit mine\n") // The edited message is the lowest.
		p.AssertShown("That message is by carol")
	})
}

func TestEditCommandKeepsItsTargetWhenBroughtBackIntoPrompt(t *testing.T) {
	for name, keys := range map[string][]string{
		"sent":      {"\n", fronttest.KeyUp},
		"passed":    {"\n", fronttest.KeyUp, "\x03", fronttest.KeyUp, fronttest.KeyUp, "\x1b[B"},
		"undone":    {"\x15", "\x1f"},
		"yanked":    {"\x15", "/names\n", "\x19"},
		"retyped":   {"\x01\x04", "/", "\x05"},
		"elsewhere": {"\n", "/join #spare\n", "mine\n", fronttest.KeyUp + fronttest.KeyUp + fronttest.KeyUp, "\n", "/join #ops\n", fronttest.KeyUp + fronttest.KeyUp},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
				p.PressKeys("old\n", "last\n", fronttest.AltUp+fronttest.AltUp, "/edit\n", "er")
				p.PressKeys(keys...)
				p.PressKeys("!\n")
				p.AssertOpsRoomHistory("Friday? | lunch? | older! | last")
				if m := p.InMemoryMessages("spare"); len(m) > 0 && m[0].Text != "mine" {
					p.Errorf("#spare has %q", m[0].Text)
				}
				p.PressKeys("/edit 2\n", "\x15", "/edit ", "older!", "?\n")
				p.AssertOpsRoomHistory("Friday? | lunch? | older! | older!?")
			})
		})
	}
}

func TestCommandRepeatedWithUpArrowTargetsSameMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys(fronttest.AltUp+fronttest.AltUp, "/react +1\n", fronttest.KeyUp, "\n")
		p.AssertOpsRoomHistory("Friday? | lunch?")
		p.PressKeys(fronttest.KeyUp, "\x15", "plain\n", "/react +1\n", fronttest.KeyUp, "\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | plain")
		p.PressKeys("gone\n", fronttest.AltUp, "/delete\n", fronttest.KeyUp, "\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | plain | ")
	})
}

func TestDraftKeepsReplyTargetWhenSameTextIsSentInAnotherRoom(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("yes\n")
		p.Post("bob", "spare", "news")
		p.PressKeys(fronttest.AltUp+fronttest.AltUp, "yes", "\x1ba", fronttest.KeyUp, "\n", "/join #ops\n", "\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | yes | yes^2")
	})
}

func TestEditPreservesCodeIndentation(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.Post("alice", "ops", "\tmake\n\tmake test")
		p.WaitIdle()
		p.PressKeys("/edit\n", "s\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | \tmake\n\tmake tests")
	})
}

func TestDeleteQuotesDeletedMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("classified\n", "public\n")
		p.PressKeys("/delete 2\n")
		p.AssertShown("Deleted: classified")
		p.AssertNotShown("deleted")
		p.PressKeys(fronttest.AltUp+fronttest.AltUp, "/delete\n")
		p.AssertShown("Only moderators")
		p.PressKeys(fronttest.AltDown, "/delete\n")
		p.AssertOpsRoomHistory("Friday? | lunch? |  | ")
	})
}

func TestSlashRawPrintsMessageAsTyped(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		code := "all:\n\techo **" + strings.Repeat("long ", 60) + "**"
		p.Post("bob", "ops", code+"\x1b[2J\a")
		p.WaitIdle()
		p.PressKeys("/ra")
		p.Post("carol", "ops", "late")
		p.PressKeys("w\n")
		out := strings.ReplaceAll(fronttest.ControlSequence.ReplaceAllString(p.Out.String(), ""), "\r", "")
		m := regexp.MustCompile(`-- bob at 10:30, as typed, up to the mark (\w+) -+\n((?s).*)\n-- (\w+) -+\n`).FindStringSubmatch(out)
		if m == nil || m[1] != m[3] || m[2] != code+"[2J" {
			p.Errorf("/raw prints %q", out)
		}
	}, "terminal", "ssh -T")
}

func TestSelectionAndQueuedRepliesSurviveFailover(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.LimitRate()
		p.PressKeys("one\ntwo\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "waits\n",
			"/react +1\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "dra")
		p.Conn.Close()
		p.Post("bob", "ops", "late")
		p.PressKeys("ft\n")
		p.Wait(4 * fronttest.RateInterval)
		p.AssertOpsRoomHistory("Friday? | lunch? [+1] | one | two | late | waits^2 | draft^1")
	}, "moniker chat")
}

func TestCommandTypedOfflineDoesNotTargetMissedMessage(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob, alice := n2.LogInToLobby("bob"), fronttest.StartChatClient(t, "alice", n1)
	bob.Type("seen\r")
	alice.WaitForText("bob  seen")
	alice.MakeNodeUnreachable("n1")
	bob.Type("missed\r")
	bob.WaitForText("bob  missed")
	alice.Type("/react +1\r")
	alice.WaitForText("unsent  /react +1")
	alice.MakeNodeReachable("n1")
	bob.WaitForText("alice +1 to bob: seen")
}

func TestMessageCanBeSelectedDuringFailover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		bob, alice := n2.LogInToLobby("bob"), fronttest.StartChatClient(t, "alice", n1, n2)
		bob.Type("first\rsecond\r")
		alice.WaitForText("bob  second")
		w.PauseCommits()
		alice.MakeNodeUnreachable("n1")
		alice.Type(fronttest.AltUp + fronttest.AltUp + "/react +1\r")
		fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
		synctest.Wait()
		w.ResumeCommits()
		bob.WaitForText("alice +1 to bob: first")
	})
}

func TestSavedDraftKeepsSelectedMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("first\n", "2 servers\n", "/edit\n")
		p.Conn.Close()
		p.WaitIdle()
		p.Client = p.Fixture.Start(p.Interface, p.MustDial(), "ops")
		p.Wait(fronttest.RateInterval)
		p.PressKeys("!\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | first | 2 servers!")
	}, "terminal")
}

func TestMaxSizeDraftIsSavedWhileMessageIsSelected(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys(fronttest.AltUp, strings.Repeat("x", 16<<10))
		p.Conn.Close()
		p.WaitIdle()
		if !p.Cluster.HasDraft("alice") {
			p.Errorf("the draft is lost")
		}
	}, "terminal")
}

func TestUnfinishedEditStaysInItsRoomWhenUserSwitchesRooms(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("mine\n")
		p.Post("bob", "spare", "news")
		p.PressKeys("", "/edit\n\x1ba", "/join #ops\n", "", "!\n")
		p.AssertOpsRoomHistory("Friday? | lunch? | mine!")
		p.AssertShown("Your draft waits in #ops")
	}, "moniker chat")
}

func TestDumbTerminalPrintsSelectedMessage(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		pty := struct {
			Term                string
			Columns, Rows, X, Y uint32
			Modes               string
		}{Term: "dumb", Columns: 80, Rows: 24}
		p.Client = &fronttest.Client{Fixture: p.Fixture, Interface: p.Interface}
		p.OpenChannel(p.MustDial(), fronttest.ChannelRequest{Kind: "pty-req", Payload: ssh.Marshal(pty)}, fronttest.ChannelRequest{Kind: "shell"})
		p.PressKeys("/join #ops\r", "\x0f\x0f", "yes\r")
		p.AssertShown(`replying to bob 10:30: Friday\?`)
		p.AssertOpsRoomHistory("Friday? | lunch? | yes^1")
		p.PressKeys("\x0f\x0f", "/react +1\r")
		p.PressKeys(fronttest.KeyUp)
		p.AssertShown(`selected carol 10:30: lunch\?`)
	}, "terminal")
}

func TestReplyCountsAsMentionOfOriginalAuthor(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		mine := p.Post("alice", "spare", "Friday?")
		p.ApplyAsUser("bob", fsm.Post{Room: "#spare", Text: "fine", ReplyTo: mine})
		p.ApplyAsUser("bob", fsm.Post{Room: "#spare", Text: "not for her", ReplyTo: p.Post("carol", "spare", "hm")})
		p.WaitIdle()
		p.AssertShown(`↳ alice: Friday\? 10:30>#spare bob fine`)
		p.AssertNotShown("not for her")
	}, "terminal")
}

func TestRepliesFromBotsAndScriptsIncludeQuote(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		send := p.Fixture.Start(fronttest.Interface{First: fmt.Sprintf("send --json --reply %s ops yes", record.ID(p.Bob))}, p.MustDial(), "ops")
		p.WaitIdle()
		var got record.Event
		p.Must(json.Unmarshal([]byte(send.Out.String()), &got))
		if got.ReplyTo != record.ID(p.Bob) || got.ReplyToOwner != testkey.ID("bob") || got.Quote != (record.Quote{Nick: "bob", Text: "Friday?"}) {
			p.Errorf("send prints %s", send.Text())
		}
		say := `{"do":"say","id":"%s","room":"#ops","text":"no","reply_to":"%s"}` + "\n"
		p.PressKeys(fmt.Sprintf(say, "a", record.ID(p.Carol)))
		p.AssertShown(`"reply_to":"` + record.ID(p.Carol).String() + `".*"quote":{"nick":"carol","text":"lunch\?"}`)
		p.AssertNotShown(`"of"`)
		p.DeleteMessage("carol", p.Carol)
		p.PressKeys(fmt.Sprintf(say, "a", record.ID(p.Carol)), fmt.Sprintf(say, "b", record.ID(p.Carol)))
		p.AssertShown(`"done","request":"a"`, `"request":"b","error":"no such message"`)
		send = p.Fixture.Start(fronttest.Interface{First: fmt.Sprintf("send --reply %s spare yes", record.ID(p.Bob))}, p.MustDial(), "spare")
		p.WaitIdle()
		send.AssertExited(1, "no longer available")
		p.AssertOpsRoomHistory("Friday? |  | yes^1 | no^2")
	}, "bot")
}

func TestSlashPickSelectsMentionOrSearchResult(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/join #spare\n", "/pick\n")
		p.AssertShown("no such message for you")
		p.Post("bob", "ops", "alice: one")
		p.Post("carol", "ops", "alice: two")
		p.Post("carol", "ops", "chatter")
		p.WaitIdle()
		p.PressKeys("/pi")
		p.ApplyAsUser("carol", fsm.Post{To: "alice", Text: "psst"})
		p.WaitIdle()
		p.PressKeys("ck\n")
		p.AssertShown("replying to carol .*alice: two")
		p.PressKeys("/react a\n", "/pick bob\n", "/react b\n", "/pick 3\n", "/react c\n", "/pick\n")
		p.AssertShown("replying to carol .*psst", "@carol alice>")
		p.PressKeys("/search all Friday\n", "/pick [1]\n", "yes\n")
		p.AssertNotShown("not selected any more")
		p.AssertOpsRoomHistory("Friday? | lunch? | alice: one [b] [c] | alice: two [a] | chatter | yes^1")
	})
}

func TestInputTypedRightAfterSlashPickIsHeldBack(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.Post("bob", "spare", "alice: well?")
		p.WaitIdle()
		p.PressKeys("/pick 2\nsecret\n", "\x03", "/pick\rsecret\r")
		p.AssertShown("before you saw that you are in #spare")
		p.AssertEqual("sent", len(p.TextsPostedByAlice("ops"))+len(p.TextsPostedByAlice("spare")), 0)
		p.PressKeys("\n")
		p.AssertEqual("the reply is to", p.InMemoryMessages("spare")[1].Answers, testkey.ID("bob"))
	})
}

func TestSlashPickRefusesMessagesThatCannotBeRepliedTo(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/search lunch\n")
		p.DeleteMessage("carol", p.Carol)
		p.PressKeys("/pick [1]\n", "/pick [2]\n")
		p.AssertShown("is deleted", "no message with the mark")
		p.Post("bob", "ops", "alice: well?")
		evictOpsHistory(p.Fixture)
		p.PressKeys("/pick\n")
		p.AssertShown("in #ops is too old")
		p.ApplyAsUser("carol", fsm.Post{To: "alice", Text: "bye"})
		p.ApplyAdmin(fsm.Release{Session: p.OtherSessions["carol"]})
		p.WaitIdle()
		p.PressKeys("/pick\n")
		p.AssertShown("no longer has a nickname")
	})
}
