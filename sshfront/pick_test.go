package sshfront

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/record"
)

const (
	altUp   = "\x1b[1;3A"
	altDown = "\x1b[1;3B"
	keyUp   = "\x1b[A"
	keyEsc  = "\x1b"
)

// pointing is alice at a prompt in #ops, where bob and carol have each said a line.
type pointing struct {
	*visit
	conn       *ssh.Client
	bob, carol id.Event
}

// atPrompt runs a test for each of some ways, or else for both that have a prompt.
func atPrompt(t *testing.T, test func(*pointing), names ...string) {
	t.Parallel()
	if names == nil {
		names = []string{"terminal", "moniker chat"}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newScene(t, wayNamed(name))
				p := &pointing{conn: s.connection(), bob: s.says("bob", "ops", "Friday?"), carol: s.says("carol", "ops", "lunch?")}
				p.visit = s.open(s.way, p.conn, "ops")
				test(p)
			})
		})
	}
}

// keys types each text, and lets it settle. What was shown before is forgotten.
func (p *pointing) keys(all ...string) {
	p.out.Clear()
	for _, text := range all {
		p.input(text)
		p.settle()
	}
}

func (s *scene) kept(room string) (all []history.Message) {
	s.w.n1.View(func(st *fsm.State) { all = st.History().Last("#"+room, 100) })
	return all
}

// has checks the texts of #ops. A reply ends in ^ and the number of the message that it answers.
func (s *scene) has(want string) {
	s.Helper()
	var got []string
	number := map[id.Event]int{}
	for i, m := range s.kept("ops") {
		if number[m.ID] = i + 1; m.Answers != "" {
			m.Text += fmt.Sprint("^", number[m.ReplyTo])
		}
		for _, r := range m.Reactions {
			m.Text += " [" + r.Text + "]"
		}
		got = append(got, m.Text)
	}
	if all := strings.Join(got, " | "); all != want {
		s.Errorf("#ops has %q, want %q", all, want)
	}
}

func (p *pointing) deletes(name string, of id.Event) {
	p.as(name, fsm.Amend{Place: "#ops", Of: of})
	p.settle()
}

func TestReactionNeverLandsOnALineThatCameWhileItWasTyped(t *testing.T) {
	for name, keys := range map[string][2]string{
		"typed":   {"/", "react +1\n"},
		"by name": {"/react car", "ol +1\n"},
		"pasted":  {"\x1b[200~/react +1\x1b[201~", "\n"},
		"history": {keyUp, keyUp + "\n"},
		"look up": {"/react +1", keyUp + "\x1b[B\n"},
		"search":  {"\x12+", "1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			atPrompt(t, func(p *pointing) {
				p.keys("/react +1\n", "/react +1\n", "/names\n", keys[0])
				p.says("carol", "ops", "my cat died")
				p.settle()
				p.shows("my cat died")
				p.keys(keys[1])
				p.has("Friday? | lunch? [+1] | my cat died")
				p.keys("/react oh\n")
				p.has("Friday? | lunch? [+1] | my cat died [oh]")
			})
		})
	}
}

func TestWaitingLinesKeepTheirTargets(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.limitRate()
		p.keys("one\ntwo\nthre\n/edit three\n/react +1\n")
		p.says("bob", "ops", "late")
		p.wait(rulePause)
		p.says("alice", "ops", "from her phone")
		p.wait(2 * rulePause)
		p.has("Friday? | lunch? [+1] | one | two | late | three | from her phone")
	}, "terminal", "moniker chat", "ssh -T")
}

func TestCommandIsRefusedIfItsTargetIsDeletedWhileItIsTyped(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("/react +")
		p.deletes("carol", p.carol)
		p.keys("1\n")
		p.shows("a message was deleted while you typed")
		p.keys("one\ntwo\nthree\n/delete\n/delete\n")
		p.has("Friday? |  | one |  | ")
	})
}

func TestPickedMessageGetsRepliesAndReactions(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys(altUp, altUp, altUp)
		p.shows(`replying to carol 10:30: lunch\? \(Esc\)`, `replying to bob 10:30: Friday\? \(Esc\)`)
		p.as("bob", fsm.Amend{Place: "#ops", Of: p.bob, Text: "Monday?"})
		p.keys("/names\n", "yes\n")
		p.shows(`replying to bob 10:30: Monday\?`, `↳ bob: Monday\? 10:30 alice yes`)
		p.keys("plain\n", "\x0f\x0f\x0f\x0f"+altDown, "/react **\n", "/react ok\n")
		p.keys(altUp, keyEsc, "escaped\n", altUp, altDown, "stepped out\n", altUp, "\x03", "dropped\n", altUp, "/me nods\n")
		p.has("Monday? | lunch? [ok] | yes^1 | plain | escaped | stepped out | dropped | nods^7")
	})
}

func TestPickSkipsWhatTheUserIsNotShown(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.deletes("bob", p.says("bob", "ops", "oops"))
		p.keys("/ignore carol\n", altUp, "yes\n", "/react +1\n", "/raw carol\n")
		p.has("Friday? [+1] | lunch? |  | yes^1")
		p.hides("lunch")
	})
}

func TestReplyToADeletedMessageComesBack(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("mine\n", altUp+altUp, "ye")
		p.deletes("carol", p.carol)
		p.shows("The message that you picked is not here any more")
		p.keys("s\n")
		p.shows("not here any more. What you typed is back in your prompt")
		p.has("Friday? |  | mine")
		p.keys("\n", altUp+altUp+altUp, "/delete")
		p.deletes("bob", p.bob)
		p.keys("\n")
		p.has(" |  | mine | yes")
	})
}

func TestDeleteAfterAnotherUserHasDeletedThePickDeletesNothing(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("rules\n", altUp+altUp)
		p.deletes("carol", p.carol)
		p.wait(rulePause)
		p.keys("/delete\n", "plain\n")
		p.has("Friday? |  | rules | plain")
	})
}

func TestPickEndsInAnotherPlaceAndWaitsWithItsDraft(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys(altUp, "/join #spare\n", "elsewhere\n")
		p.shows("not picked any more")
		if m := p.kept("spare"); len(m) != 1 || m[0].Answers != "" {
			p.Errorf("#spare has %+v", m)
		}
		p.keys("/join #ops\n")
		p.says("bob", "spare", "news")
		p.keys(altUp, "yes", "\x1ba", "/join #ops\n", " please\n")
		p.has("Friday? | lunch? | yes please^2")
	})
}

func TestRefusedReplyStaysAReply(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.as("bob", fsm.SetReadOnly{Room: "#ops", On: true})
		p.keys(altUp, "yes\n")
		p.shows("back in your prompt")
		p.as("bob", fsm.SetReadOnly{Room: "#ops"})
		p.keys("\n", keyUp+"\n")
		p.has("Friday? | lunch? | yes^2 | yes")
	})
}

func TestSlashReplyWithAPickSendsNothing(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.as("bob", fsm.Post{To: nameOf("alice").Key, Text: "psst"})
		p.keys(altUp, "/reply yes\n")
		p.shows("Not sent, because /reply writes in private")
		p.hides("[to bob]")
		p.keys("/msg bob secret\n", "yes\n")
		p.shows(`\[to bob\] secret`)
		p.has("Friday? | lunch? | yes^2")
	})
}

func TestEscAndTheNextLineMayArriveTogether(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys(altUp, keyEsc+"/msg bob secret\n", "mine\n", "/edit\n", keyEsc+"hello\n")
		p.has("Friday? | lunch? | mine | hello")
	})
}

func TestEditPutsTheOldTextIntoThePrompt(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("s/a/b/ is sed\n", "2 servers are dwn\n", "/edit\n")
		p.shows(`editing 10:30: 2 servers are dwn \(Esc\)`, "> /edit 2 servers are dwn")
		p.keys("\b\bown\n")
		p.hides("That was the message after")
		p.keys(altUp+altUp, "/edit \t", "!\n")
		p.shows(`That was the message after carol: lunch\?`)
		p.has("Friday? | lunch? | s/a/b/ is sed! | 2 servers are down")
		p.keys("/edit 2\n", keyEsc, "new\n", "/edit s/sed/ed/\n", "/edit 2\n", "?", keyEsc, keyUp, "\n")
		p.has("Friday? | lunch? | s/a/b/ is ed! | 2 servers are down? | new")
		p.keys(strings.Repeat(altUp, 4), "/edit mine\n")
		p.shows("That message is by carol")
	})
}

func TestEditThatComesBackStaysWithItsMessage(t *testing.T) {
	for name, keys := range map[string][]string{
		"sent":      {"\n", keyUp},
		"passed":    {"\n", keyUp, "\x03", keyUp, keyUp, "\x1b[B"},
		"undone":    {"\x15", "\x1f"},
		"yanked":    {"\x15", "/names\n", "\x19"},
		"retyped":   {"\x01\x04", "/", "\x05"},
		"elsewhere": {"\n", "/join #spare\n", "mine\n", keyUp + keyUp + keyUp, "\n", "/join #ops\n", keyUp + keyUp},
	} {
		t.Run(name, func(t *testing.T) {
			atPrompt(t, func(p *pointing) {
				p.keys("old\n", "last\n", altUp+altUp, "/edit\n", "er")
				p.keys(keys...)
				p.keys("!\n")
				p.has("Friday? | lunch? | older! | last")
				if m := p.kept("spare"); len(m) > 0 && m[0].Text != "mine" {
					p.Errorf("#spare has %q", m[0].Text)
				}
				p.keys("/edit 2\n", "\x15", "/edit ", "older!", "?\n")
				p.has("Friday? | lunch? | older! | older!?")
			})
		})
	}
}

func TestRepeatedCommandMeansWhatItMeantLast(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys(altUp+altUp, "/react +1\n", keyUp, "\n")
		p.has("Friday? | lunch?")
		p.keys(keyUp, "\x15", "plain\n", "/react +1\n", keyUp, "\n")
		p.has("Friday? | lunch? | plain")
		p.keys("gone\n", altUp, "/delete\n", keyUp, "\n")
		p.has("Friday? | lunch? | plain | ")
	})
}

func TestSameTextInAnotherPlaceDoesNotTakeThePickOfADraft(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("yes\n")
		p.says("bob", "spare", "news")
		p.keys(altUp+altUp, "yes", "\x1ba", keyUp, "\n", "/join #ops\n", "\n")
		p.has("Friday? | lunch? | yes | yes^2")
	})
}

func TestEditKeepsTheIndentOfCode(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.says("alice", "ops", "\tmake\n\tmake test")
		p.settle()
		p.keys("/edit\n", "s\n")
		p.has("Friday? | lunch? | \tmake\n\tmake tests")
	})
}

func TestDeletionShowsItsAuthorWhichMessageItWas(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("classified\n", "public\n")
		p.keys("/delete 2\n")
		p.shows(`is deleted.* That was the message after carol: lunch\?`)
		p.hides("classified")
		p.keys(altUp+altUp, "/delete\n")
		p.shows("Only operators")
		p.keys(altDown, "/delete\n")
		p.has("Friday? | lunch? |  | ")
	})
}

func TestRawPrintsAMessageAsItWasTyped(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		code := "all:\n\techo **" + strings.Repeat("long ", 60) + "**"
		p.says("bob", "ops", code+"\x1b[2J\a")
		p.settle()
		p.keys("/ra")
		p.says("carol", "ops", "late")
		p.keys("w\n")
		out := strings.ReplaceAll(controlSequence.ReplaceAllString(p.out.String(), ""), "\r", "")
		m := regexp.MustCompile(`-- bob at 10:30, as typed, up to the mark (\w+) -+\n((?s).*)\n-- (\w+) -+\n`).FindStringSubmatch(out)
		if m == nil || m[1] != m[3] || m[2] != code+"[2J" {
			p.Errorf("/raw prints %q", out)
		}
	}, "terminal", "ssh -T")
}

func TestPickAndWaitingRepliesSurviveAChangeOfNode(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.limitRate()
		p.keys("one\ntwo\n", altUp+altUp+altUp, "waits\n", "/react +1\n", altUp+altUp+altUp+altUp, "dra")
		p.conn.Close()
		p.says("bob", "ops", "late")
		p.keys("ft\n")
		p.wait(4 * rulePause)
		p.has("Friday? | lunch? [+1] | one | two | late | waits^2 | draft^1")
	}, "moniker chat")
}

func TestLineTypedWithoutANodeIsNotAboutWhatWasMissed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	bob, alice := n2.inLobby("bob"), carry(t, "alice", n1)
	bob.types("seen\r")
	alice.sees("bob  seen")
	alice.kill("n1")
	bob.types("missed\r")
	bob.sees("bob  missed")
	alice.types("/react +1\r")
	alice.sees("unsent  /react +1")
	alice.revive("n1")
	bob.sees("alice +1 to bob: seen")
}

func TestMessageIsPickedDuringAChangeOfNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
		bob, alice := n2.inLobby("bob"), carry(t, "alice", n1, n2)
		bob.types("first\rsecond\r")
		alice.sees("bob  second")
		w.hold()
		alice.kill("n1")
		alice.types(altUp + altUp + "/react +1\r")
		until(t, "proposed", func() bool { return w.waiting() > 0 })
		synctest.Wait()
		w.release()
		bob.sees("alice +1 to bob: first")
	})
}

func TestKeptDraftKeepsItsPick(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("first\n", "2 servers\n", "/edit\n")
		p.conn.Close()
		p.settle()
		p.visit = p.scene.start(p.way, p.connection(), "ops")
		p.wait(rulePause)
		p.keys("!\n")
		p.has("Friday? | lunch? | first | 2 servers!")
	}, "terminal")
}

func TestFullPromptIsKeptAlsoWithAPick(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys(altUp, strings.Repeat("x", 16<<10))
		p.conn.Close()
		if p.settle(); !p.w.keptDraft("alice") {
			p.Errorf("the draft is lost")
		}
	}, "terminal")
}

func TestEditThatIsFollowedByAKeyWaitsInItsPlace(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		p.keys("mine\n")
		p.says("bob", "spare", "news")
		p.keys("", "/edit\n\x1ba", "/join #ops\n", "", "!\n")
		p.has("Friday? | lunch? | mine!")
		p.shows("Your draft waits in #ops")
	}, "moniker chat")
}

func TestDumbTerminalPrintsThePick(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		pty := struct {
			Term                string
			Columns, Rows, X, Y uint32
			Modes               string
		}{Term: "dumb", Columns: 80, Rows: 24}
		p.visit = &visit{scene: p.scene, way: p.way}
		p.run(p.connection(), channelRequest{"pty-req", ssh.Marshal(pty)}, channelRequest{kind: "shell"})
		p.keys("/join #ops\r", "\x0f\x0f", "yes\r")
		p.shows(`replying to bob 10:30: Friday\?`)
		p.has("Friday? | lunch? | yes^1")
		p.keys("\x0f\x0f", "/react +1\r")
		p.keys(keyUp)
		p.shows(`picked carol 10:30: lunch\?`)
	}, "terminal")
}

func TestReplyBelowLevel3KeepsItsText(t *testing.T) {
	t.Parallel()
	w := foundWorld(t, nil, 2)
	alice := startServer(t, w.n1, nil).inLobby("alice")
	alice.types("Friday?\r")
	alice.sees("alice  Friday?")
	alice.types("\x0fyes\r")
	alice.sees("Replies work once an operator has finished the upgrade")
	alice.sees("replying to alice")
	alice.types("\x1b[27u\r")
	alice.sees("alice  yes")
}

func TestReplyMentionsTheAuthor(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		mine := p.says("alice", "spare", "Friday?")
		p.as("bob", fsm.Post{Room: "#spare", Text: "fine", ReplyTo: mine})
		p.as("bob", fsm.Post{Room: "#spare", Text: "not for her", ReplyTo: p.says("carol", "spare", "hm")})
		p.settle()
		p.shows(`↳ alice: Friday\? 10:30>#spare bob fine`)
		p.hides("not for her")
	}, "terminal")
}

func TestProgramsReplyAndGetQuotes(t *testing.T) {
	atPrompt(t, func(p *pointing) {
		send := p.scene.start(way{first: fmt.Sprintf("send --json --reply %s ops yes", record.ID(p.bob))}, p.connection(), "ops")
		p.settle()
		var got record.Event
		p.must(json.Unmarshal([]byte(send.out.String()), &got))
		if got.ReplyTo != record.ID(p.bob) || got.ReplyToOwner != idOf("bob") || got.Quote != (record.Quote{Nick: "bob", Text: "Friday?"}) {
			p.Errorf("send prints %s", send.text())
		}
		say := `{"do":"say","id":"%s","room":"#ops","text":"no","reply_to":"%s"}` + "\n"
		p.keys(fmt.Sprintf(say, "a", record.ID(p.carol)))
		p.shows(`"reply_to":"` + record.ID(p.carol).String() + `".*"quote":{"nick":"carol","text":"lunch\?"}`)
		p.hides(`"of"`)
		p.deletes("carol", p.carol)
		p.keys(fmt.Sprintf(say, "a", record.ID(p.carol)), fmt.Sprintf(say, "b", record.ID(p.carol)))
		p.shows(`"done","request":"a"`, `"request":"b","error":"no such message"`)
		send = p.scene.start(way{first: fmt.Sprintf("send --reply %s spare yes", record.ID(p.bob))}, p.connection(), "spare")
		p.settle()
		send.hasEnded(1, "not here any more")
		p.has("Friday? |  | yes^1 | no^2")
	}, "bot")
}

// quotesHideWhatIsHidden is a rule for each way that shows messages. n1 applies the replies together with
// what happens to the messages that they answer.
func quotesHideWhatIsHidden(s *scene) {
	s.as("alice", fsm.SetIgnored{Who: idOf("carol"), On: true})
	var v *visit
	if !s.way.has(showsKept) || s.way.has(showsNew) && !s.way.has(resumes) {
		v = s.open(s.way, s.connection(), "ops")
	}
	s.w.fallBehind()
	deleted, edited := s.says("bob", "ops", "classified"), s.says("bob", "ops", "classified")
	for _, of := range []id.Event{deleted, edited, s.says("carol", "ops", "classified")} {
		s.as("bob", fsm.Post{Room: "#ops", Text: "answer", ReplyTo: of})
	}
	s.as("bob", fsm.Amend{Place: "#ops", Of: deleted})
	s.as("bob", fsm.Amend{Place: "#ops", Of: edited, Text: "corrected"})
	s.w.catchUp(byEntries)
	if s.settle(); v == nil {
		v = s.read("ops")
	}
	v.do(canRead, "")
	v.shows(`↳ bob: corrected|"quote":{"nick":"bob","text":"corrected( @alice)?"}`, `↳ \(deleted\)|"missing":"deleted"`, `↳ \([a-z ]*ignore|"missing":"ignored"`)
	v.hides("classified")
}

// quotesStayInTheirPlace is a rule for each way that shows messages as they come.
func quotesStayInTheirPlace(s *scene) {
	s.joins("bob", "vault")
	old := s.says("bob", "vault", "classified")
	s.as("bob", fsm.Part{Room: "#vault"})
	s.joins("bob", "vault")
	s.joins("alice", "vault")
	v := s.open(s.way, s.connection(), "vault")
	for _, of := range []id.Event{old, s.says("bob", "spare", "classified"), s.as("bob", fsm.Post{To: nameOf("carol").Key, Text: "classified"})} {
		reply := fsm.Post{Room: "#vault", Text: "answer", ReplyTo: of}.By(s.others["bob"], s.w.state(nameOf("bob").Key).Token)
		if a := s.w.apply(s.w.n2.inc, reply); a.Code != fsm.NotThere {
			s.Errorf("a reply to %v is answered with %d", of, a.Code)
		}
	}
	s.settle()
	v.hides("answer", "↳", `"quote"`)
}
