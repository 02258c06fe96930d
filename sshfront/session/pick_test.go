package session_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/record"
)

func TestReactionNeverLandsOnALineThatCameWhileItWasTyped(t *testing.T) {
	for name, keys := range map[string][2]string{
		"typed":   {"/", "react +1\n"},
		"by name": {"/react car", "ol +1\n"},
		"pasted":  {"\x1b[200~/react +1\x1b[201~", "\n"},
		"history": {fronttest.KeyUp, fronttest.KeyUp + "\n"},
		"look up": {"/react +1", fronttest.KeyUp + "\x1b[B\n"},
		"search":  {"\x12+", "1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
				p.Keys("/react +1\n", "/react +1\n", "/names\n", keys[0])
				p.Says("carol", "ops", "my cat died")
				p.Settle()
				p.Shows("my cat died")
				p.Keys(keys[1])
				p.Has("Friday? | lunch? [+1] | my cat died")
				p.Keys("/react oh\n")
				p.Has("Friday? | lunch? [+1] | my cat died [oh]")
			})
		})
	}
}

func TestWaitingLinesKeepTheirTargets(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.LimitRate()
		p.Keys("one\ntwo\nthre\n/edit three\n/react +1\n")
		p.Says("bob", "ops", "late")
		p.Wait(fronttest.RulePause)
		p.Says("alice", "ops", "from her phone")
		p.Wait(2 * fronttest.RulePause)
		p.Has("Friday? | lunch? [+1] | one | two | late | three | from her phone")
	}, "terminal", "moniker chat", "ssh -T")
}

func TestCommandIsRefusedIfItsTargetIsDeletedWhileItIsTyped(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/react +")
		p.Deletes("carol", p.Carol)
		p.Keys("1\n")
		p.Shows("a message was deleted while you typed")
		p.Keys("one\ntwo\nthree\n/delete\n/delete\n")
		p.Has("Friday? |  | one |  | ")
	})
}

func TestPickedMessageGetsRepliesAndReactions(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys(fronttest.AltUp, fronttest.AltUp, fronttest.AltUp)
		p.Shows(`replying to carol 10:30: lunch\? \(Esc\)`, `replying to bob 10:30: Friday\? \(Esc\)`)
		p.As("bob", fsm.Amend{Place: "#ops", Of: p.Bob, Text: "Monday?"})
		p.Keys("/names\n", "yes\n")
		p.Shows(`replying to bob 10:30: Monday\?`, `↳ bob: Monday\? 10:30 alice yes`)
		p.Keys("plain\n", "\x0f\x0f\x0f\x0f"+fronttest.AltDown, "/react **\n", "/react ok\n")
		p.Keys(fronttest.AltUp, fronttest.KeyEsc, "escaped\n", fronttest.AltUp, fronttest.AltDown, "stepped out\n", fronttest.AltUp, "\x03", "dropped\n", fronttest.AltUp, "/me nods\n")
		p.Has("Monday? | lunch? [ok] | yes^1 | plain | escaped | stepped out | dropped | nods^7")
	})
}

func TestPickSkipsWhatTheUserIsNotShown(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Deletes("bob", p.Says("bob", "ops", "oops"))
		p.Keys("/ignore carol\n", fronttest.AltUp, "yes\n", "/react +1\n", "/raw carol\n")
		p.Has("Friday? [+1] | lunch? |  | yes^1")
		p.Hides("lunch")
	})
}

func TestReplyToADeletedMessageComesBack(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("mine\n", fronttest.AltUp+fronttest.AltUp, "ye")
		p.Deletes("carol", p.Carol)
		p.Shows("The message that you picked is not here any more")
		p.Keys("s\n")
		p.Shows("not here any more. What you typed is back in your prompt")
		p.Has("Friday? |  | mine")
		p.Keys("\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "/delete")
		p.Deletes("bob", p.Bob)
		p.Keys("\n")
		p.Has(" |  | mine | yes")
	})
}

func TestDeleteAfterAnotherUserHasDeletedThePickDeletesNothing(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("rules\n", fronttest.AltUp+fronttest.AltUp)
		p.Deletes("carol", p.Carol)
		p.Wait(fronttest.RulePause)
		p.Keys("/delete\n", "plain\n")
		p.Has("Friday? |  | rules | plain")
	})
}

func TestPickEndsInAnotherPlaceAndWaitsWithItsDraft(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys(fronttest.AltUp, "/join #spare\n", "elsewhere\n")
		p.Shows("not picked any more")
		if m := p.Kept("spare"); len(m) != 1 || m[0].Answers != "" {
			p.Errorf("#spare has %+v", m)
		}
		p.Keys("/join #ops\n")
		p.Says("bob", "spare", "news")
		p.Keys(fronttest.AltUp, "yes", "\x1ba", "/join #ops\n", " please\n")
		p.Has("Friday? | lunch? | yes please^2")
	})
}

func TestRefusedReplyStaysAReply(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.As("bob", fsm.SetReadOnly{Room: "#ops", On: true})
		p.Keys(fronttest.AltUp, "yes\n")
		p.Shows("back in your prompt")
		p.As("bob", fsm.SetReadOnly{Room: "#ops"})
		p.Keys("\n", fronttest.KeyUp+"\n")
		p.Has("Friday? | lunch? | yes^2 | yes")
	})
}

func TestSlashReplyWithAPickSendsNothing(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: "psst"})
		p.Keys(fronttest.AltUp, "/reply yes\n")
		p.Shows("Not sent, because /reply writes in private")
		p.Hides("[to bob]")
		p.Keys("/msg bob secret\n", "yes\n")
		p.Shows(`\[to bob\] secret`)
		p.Has("Friday? | lunch? | yes^2")
	})
}

func TestEscAndTheNextLineMayArriveTogether(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys(fronttest.AltUp, fronttest.KeyEsc+"/msg bob secret\n", "mine\n", "/edit\n", fronttest.KeyEsc+"hello\n")
		p.Has("Friday? | lunch? | mine | hello")
	})
}

func TestEditPutsTheOldTextIntoThePrompt(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("s/a/b/ is sed\n", "2 servers are dwn\n", "/edit\n")
		p.Shows(`editing 10:30: 2 servers are dwn \(Esc\)`, "> /edit 2 servers are dwn")
		p.Keys("\b\bown\n")
		p.Hides("That was the message after")
		p.Keys(fronttest.AltUp+fronttest.AltUp, "/edit \t", "!\n")
		p.Shows(`That was the message after carol: lunch\?`)
		p.Has("Friday? | lunch? | s/a/b/ is sed! | 2 servers are down")
		p.Keys("/edit 2\n", fronttest.KeyEsc, "new\n", "/edit s/sed/ed/\n", "/edit 2\n", "?", fronttest.KeyEsc, fronttest.KeyUp, "\n")
		p.Has("Friday? | lunch? | s/a/b/ is ed! | 2 servers are down? | new")
		p.Keys(strings.Repeat(fronttest.AltUp, 4), "/edit mine\n")
		p.Shows("That message is by carol")
	})
}

func TestEditThatComesBackStaysWithItsMessage(t *testing.T) {
	for name, keys := range map[string][]string{
		"sent":      {"\n", fronttest.KeyUp},
		"passed":    {"\n", fronttest.KeyUp, "\x03", fronttest.KeyUp, fronttest.KeyUp, "\x1b[B"},
		"undone":    {"\x15", "\x1f"},
		"yanked":    {"\x15", "/names\n", "\x19"},
		"retyped":   {"\x01\x04", "/", "\x05"},
		"elsewhere": {"\n", "/join #spare\n", "mine\n", fronttest.KeyUp + fronttest.KeyUp + fronttest.KeyUp, "\n", "/join #ops\n", fronttest.KeyUp + fronttest.KeyUp},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
				p.Keys("old\n", "last\n", fronttest.AltUp+fronttest.AltUp, "/edit\n", "er")
				p.Keys(keys...)
				p.Keys("!\n")
				p.Has("Friday? | lunch? | older! | last")
				if m := p.Kept("spare"); len(m) > 0 && m[0].Text != "mine" {
					p.Errorf("#spare has %q", m[0].Text)
				}
				p.Keys("/edit 2\n", "\x15", "/edit ", "older!", "?\n")
				p.Has("Friday? | lunch? | older! | older!?")
			})
		})
	}
}

func TestRepeatedCommandMeansWhatItMeantLast(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys(fronttest.AltUp+fronttest.AltUp, "/react +1\n", fronttest.KeyUp, "\n")
		p.Has("Friday? | lunch?")
		p.Keys(fronttest.KeyUp, "\x15", "plain\n", "/react +1\n", fronttest.KeyUp, "\n")
		p.Has("Friday? | lunch? | plain")
		p.Keys("gone\n", fronttest.AltUp, "/delete\n", fronttest.KeyUp, "\n")
		p.Has("Friday? | lunch? | plain | ")
	})
}

func TestSameTextInAnotherPlaceDoesNotTakeThePickOfADraft(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("yes\n")
		p.Says("bob", "spare", "news")
		p.Keys(fronttest.AltUp+fronttest.AltUp, "yes", "\x1ba", fronttest.KeyUp, "\n", "/join #ops\n", "\n")
		p.Has("Friday? | lunch? | yes | yes^2")
	})
}

func TestEditKeepsTheIndentOfCode(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Says("alice", "ops", "\tmake\n\tmake test")
		p.Settle()
		p.Keys("/edit\n", "s\n")
		p.Has("Friday? | lunch? | \tmake\n\tmake tests")
	})
}

func TestDeletionShowsItsAuthorWhichMessageItWas(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("classified\n", "public\n")
		p.Keys("/delete 2\n")
		p.Shows(`is deleted.* That was the message after carol: lunch\?`)
		p.Hides("classified")
		p.Keys(fronttest.AltUp+fronttest.AltUp, "/delete\n")
		p.Shows("Only operators")
		p.Keys(fronttest.AltDown, "/delete\n")
		p.Has("Friday? | lunch? |  | ")
	})
}

func TestRawPrintsAMessageAsItWasTyped(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		code := "all:\n\techo **" + strings.Repeat("long ", 60) + "**"
		p.Says("bob", "ops", code+"\x1b[2J\a")
		p.Settle()
		p.Keys("/ra")
		p.Says("carol", "ops", "late")
		p.Keys("w\n")
		out := strings.ReplaceAll(fronttest.ControlSequence.ReplaceAllString(p.Out.String(), ""), "\r", "")
		m := regexp.MustCompile(`-- bob at 10:30, as typed, up to the mark (\w+) -+\n((?s).*)\n-- (\w+) -+\n`).FindStringSubmatch(out)
		if m == nil || m[1] != m[3] || m[2] != code+"[2J" {
			p.Errorf("/raw prints %q", out)
		}
	}, "terminal", "ssh -T")
}

func TestPickAndWaitingRepliesSurviveAChangeOfNode(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.LimitRate()
		p.Keys("one\ntwo\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "waits\n", "/react +1\n", fronttest.AltUp+fronttest.AltUp+fronttest.AltUp+fronttest.AltUp, "dra")
		p.Conn.Close()
		p.Says("bob", "ops", "late")
		p.Keys("ft\n")
		p.Wait(4 * fronttest.RulePause)
		p.Has("Friday? | lunch? [+1] | one | two | late | waits^2 | draft^1")
	}, "moniker chat")
}

func TestLineTypedWithoutANodeIsNotAboutWhatWasMissed(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob, alice := n2.InLobby("bob"), fronttest.Carry(t, "alice", n1)
	bob.Types("seen\r")
	alice.Sees("bob  seen")
	alice.Kill("n1")
	bob.Types("missed\r")
	bob.Sees("bob  missed")
	alice.Types("/react +1\r")
	alice.Sees("unsent  /react +1")
	alice.Revive("n1")
	bob.Sees("alice +1 to bob: seen")
}

func TestMessageIsPickedDuringAChangeOfNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		bob, alice := n2.InLobby("bob"), fronttest.Carry(t, "alice", n1, n2)
		bob.Types("first\rsecond\r")
		alice.Sees("bob  second")
		w.Hold()
		alice.Kill("n1")
		alice.Types(fronttest.AltUp + fronttest.AltUp + "/react +1\r")
		fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
		synctest.Wait()
		w.Release()
		bob.Sees("alice +1 to bob: first")
	})
}

func TestKeptDraftKeepsItsPick(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("first\n", "2 servers\n", "/edit\n")
		p.Conn.Close()
		p.Settle()
		p.Visit = p.Scene.Start(p.Way, p.Connection(), "ops")
		p.Wait(fronttest.RulePause)
		p.Keys("!\n")
		p.Has("Friday? | lunch? | first | 2 servers!")
	}, "terminal")
}

func TestFullPromptIsKeptAlsoWithAPick(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys(fronttest.AltUp, strings.Repeat("x", 16<<10))
		p.Conn.Close()
		p.Settle()
		if !p.World.KeptDraft("alice") {
			p.Errorf("the draft is lost")
		}
	}, "terminal")
}

func TestEditThatIsFollowedByAKeyWaitsInItsPlace(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("mine\n")
		p.Says("bob", "spare", "news")
		p.Keys("", "/edit\n\x1ba", "/join #ops\n", "", "!\n")
		p.Has("Friday? | lunch? | mine!")
		p.Shows("Your draft waits in #ops")
	}, "moniker chat")
}

func TestDumbTerminalPrintsThePick(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		pty := struct {
			Term                string
			Columns, Rows, X, Y uint32
			Modes               string
		}{Term: "dumb", Columns: 80, Rows: 24}
		p.Visit = &fronttest.Visit{Scene: p.Scene, Way: p.Way}
		p.OpenChannel(p.Connection(), fronttest.ChannelRequest{Kind: "pty-req", Payload: ssh.Marshal(pty)}, fronttest.ChannelRequest{Kind: "shell"})
		p.Keys("/join #ops\r", "\x0f\x0f", "yes\r")
		p.Shows(`replying to bob 10:30: Friday\?`)
		p.Has("Friday? | lunch? | yes^1")
		p.Keys("\x0f\x0f", "/react +1\r")
		p.Keys(fronttest.KeyUp)
		p.Shows(`picked carol 10:30: lunch\?`)
	}, "terminal")
}

func TestReplyBelowLevel3KeepsItsText(t *testing.T) {
	t.Parallel()
	w := fakecluster.NewAtLevel(t, nil, 2)
	alice := fronttest.StartServer(t, w.N1, nil).InLobby("alice")
	alice.Types("Friday?\r")
	alice.Sees("alice  Friday?")
	alice.Types("\x0fyes\r")
	alice.Sees("Replies work once an operator has finished the upgrade")
	alice.Sees("replying to alice")
	alice.Types("\x1b[27u\r")
	alice.Sees("alice  yes")
}

func TestReplyMentionsTheAuthor(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		mine := p.Says("alice", "spare", "Friday?")
		p.As("bob", fsm.Post{Room: "#spare", Text: "fine", ReplyTo: mine})
		p.As("bob", fsm.Post{Room: "#spare", Text: "not for her", ReplyTo: p.Says("carol", "spare", "hm")})
		p.Settle()
		p.Shows(`↳ alice: Friday\? 10:30>#spare bob fine`)
		p.Hides("not for her")
	}, "terminal")
}

func TestProgramsReplyAndGetQuotes(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		send := p.Scene.Start(fronttest.Way{First: fmt.Sprintf("send --json --reply %s ops yes", record.ID(p.Bob))}, p.Connection(), "ops")
		p.Settle()
		var got record.Event
		p.Must(json.Unmarshal([]byte(send.Out.String()), &got))
		if got.ReplyTo != record.ID(p.Bob) || got.ReplyToOwner != testkey.ID("bob") || got.Quote != (record.Quote{Nick: "bob", Text: "Friday?"}) {
			p.Errorf("send prints %s", send.Text())
		}
		say := `{"do":"say","id":"%s","room":"#ops","text":"no","reply_to":"%s"}` + "\n"
		p.Keys(fmt.Sprintf(say, "a", record.ID(p.Carol)))
		p.Shows(`"reply_to":"` + record.ID(p.Carol).String() + `".*"quote":{"nick":"carol","text":"lunch\?"}`)
		p.Hides(`"of"`)
		p.Deletes("carol", p.Carol)
		p.Keys(fmt.Sprintf(say, "a", record.ID(p.Carol)), fmt.Sprintf(say, "b", record.ID(p.Carol)))
		p.Shows(`"done","request":"a"`, `"request":"b","error":"no such message"`)
		send = p.Scene.Start(fronttest.Way{First: fmt.Sprintf("send --reply %s spare yes", record.ID(p.Bob))}, p.Connection(), "spare")
		p.Settle()
		send.HasEnded(1, "not here any more")
		p.Has("Friday? |  | yes^1 | no^2")
	}, "bot")
}

func TestPickGoesToAMessageForTheUserOrAHit(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/join #spare\n", "/pick\n")
		p.Shows("no such message for you")
		p.Says("bob", "ops", "alice: one")
		p.Says("carol", "ops", "alice: two")
		p.Says("carol", "ops", "chatter")
		p.Settle()
		p.Keys("/pi")
		p.As("carol", fsm.Post{To: "alice", Text: "psst"})
		p.Settle()
		p.Keys("ck\n")
		p.Shows("replying to carol .*alice: two")
		p.Keys("/react a\n", "/pick bob\n", "/react b\n", "/pick 3\n", "/react c\n", "/pick\n")
		p.Shows("replying to carol .*psst", "@carol alice>")
		p.Keys("/search all Friday\n", "/pick [1]\n", "yes\n")
		p.Hides("not picked any more")
		p.Has("Friday? | lunch? | alice: one [b] [c] | alice: two [a] | chatter | yes^1")
	})
}

func TestPickHoldsBackTextThatWasTypedAhead(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Says("bob", "spare", "alice: well?")
		p.Settle()
		p.Keys("/pick 2\nsecret\n", "\x03", "/pick\rsecret\r")
		p.Shows("before you saw that you are in #spare")
		p.Equal("sent", len(p.Said("ops"))+len(p.Said("spare")), 0)
		p.Keys("\n")
		p.Equal("the reply is to", p.Kept("spare")[1].Answers, testkey.ID("bob"))
	})
}

func TestPickRefusesWhatCannotBeAnswered(t *testing.T) {
	fronttest.AtPrompt(t, func(p *fronttest.Pointing) {
		p.Keys("/search lunch\n")
		p.Deletes("carol", p.Carol)
		p.Keys("/pick [1]\n", "/pick [2]\n")
		p.Shows("is deleted", "no message with the mark")
		p.Says("bob", "ops", "alice: well?")
		bury(p.Scene)
		p.Keys("/pick\n")
		p.Shows("in #ops is too old")
		p.As("carol", fsm.Post{To: "alice", Text: "bye"})
		p.Operate(fsm.Release{Session: p.Others["carol"]})
		p.Settle()
		p.Keys("/pick\n")
		p.Shows("no longer has a name")
	})
}
