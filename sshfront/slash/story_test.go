package slash

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/text/render"
	"moniker/test/support/golden"
)

// transcript records the terminal output that users see as they run a sequence of commands.
type transcript struct {
	*testCluster
	out []byte
}

func (s *transcript) printHeading(text string) {
	s.out = append(s.out, "\n## "+text+"\n"...)
}

// enterLine runs an input line as the named user and records the output that the user sees.
func (s *transcript) enterLine(name, line string) {
	s.t.Helper()
	p := s.users[name]
	prompt, before := s.newCall(name).PlaceTitle()+" "+p.nick.Display+"> ", s.State.History().Last(p.place, 1)
	out, a := s.runAndApply(name, line)
	if !Parse(line).PostsOrEdits() || out.Refused {
		s.print(prompt + line)
	}
	for _, m := range out.Shown {
		s.printMessage(p, m)
	}
	switch {
	case out.Answer != "":
		s.print(out.Answer)
	case out.Quit:
		s.releaseNick(name)
		s.printRemark("bob logs out")
	case out.ClaimNick != nil:
		p.nick = *out.ClaimNick
		a := s.mustApply(p.session.Incarnation, fsm.Claim{Session: p.session, Nick: p.nick})
		p.token = a.Token
	}
	if out.Command == nil {
		if out.Go != "" {
			s.printRemark("in " + s.newCall(name).PlaceTitle())
		}
		return
	}
	if a.Code != fsm.OK {
		s.t.Fatalf("%s: refused with %d", line, a.Code)
	}
	if Parse(line).PostsOrEdits() {
		s.printMessage(p, chathistory.Said{Place: p.place, Message: s.justPostedMessage(p, before)})
	}
	if out.Go != "" {
		s.printRemark("in " + s.newCall(name).PlaceTitle())
	}
	if out.Note != nil {
		if text := out.Note(); text != "" {
			s.print(text)
		}
	}
}

// lastMessage returns the newest message across a user's current place and direct conversations. The result is empty
// if they have no messages.
func (s *transcript) lastMessage(p *testUser) []history.Message {
	r := chathistory.Reader{View: func(f func(*fsm.State)) { f(s.State) }, Who: p.who}
	rows, _ := r.Open(chathistory.Query{Places: chathistory.FullHistorySpans(p.place), Conversations: true}).Next(chathistory.Budget{Rows: 1})
	return chathistory.Messages(rows)
}

// justPostedMessage returns the message that a user has just written.
func (s *transcript) justPostedMessage(p *testUser, before []history.Message) history.Message {
	last := s.lastMessage(p)
	if len(last) == 0 || len(before) > 0 && last[0].ID == before[0].ID {
		s.t.Fatal("there is no new message")
	}
	return last[0]
}

func (s *transcript) style() render.Style { return render.Style{Width: 80} }

func (s *transcript) print(text string) { s.out = render.Text(s.out, s.style(), text) }

func (s *transcript) printRemark(text string) { s.out = append(s.out, "    ("+text+")\n"...) }

// printMessage records a message as a user sees it.
func (s *transcript) printMessage(p *testUser, m chathistory.Said) {
	name, text := m.Nick, m.Text
	if m.To == "" && m.Place != p.place {
		name = m.Place + " " + name
	}
	switch {
	case m.Emote && m.To != "" && m.From == p.who:
		name, text = "[to "+m.ToNick+"]", "* "+m.Nick+" "+m.Text
	case m.To != "" && m.From == p.who:
		name = "[to " + m.ToNick + "]"
	case m.To != "":
		name = "[" + m.Nick + "]"
	case m.Emote:
		name, text = "*", m.Nick+" "+m.Text
	}
	clock := s.style().Clock(time.UnixMicro(int64(m.Wall)), s.Wall())
	s.out = render.Message(s.out, s.style(), clock, ' ', name, -1, text, "", false)
}

func TestStoryMatchesGolden(t *testing.T) {
	s := &transcript{testCluster: newTestCluster(t, 3)}
	s.out = append(s.out, "What users see on a terminal of 80 columns. Lines in brackets are remarks of the test.\n"...)
	s.logIn()
	s.recordMessages()
	s.recordUserLists()
	s.recordSettings()
	s.recordAwayAndIgnore()
	s.recordRooms()
	s.recordModeration()
	s.recordSearch()
	s.recordConversation()
	s.recordQuorumLoss()
	s.recordInvalidInput()
	s.recordHelpAndQuit()
	golden.Check(t, "testdata/story.golden", string(s.out))
}

// logIn connects alice, bob and carol. alice gets fencing token 71.
func (s *transcript) logIn() {
	for s.State.Lease().Last() < 70 {
		s.connect("bob", 2)
		s.releaseNick("bob")
	}
	s.setClock("10:31:00")
	s.connect("alice", 1)
	s.connect("bob", 2)
	s.connect("carol", 3)
	s.call = Call{Node: "n2", Leader: "n3"}
}

func (s *transcript) recordMessages() {
	s.printHeading("A new user")
	s.enterLine("bob", "/help")
	s.enterLine("bob", "/help nick")
	s.enterLine("bob", "/history")
	s.enterLine("bob", "/reply hello")
	s.setClock("10:40:00")
	s.renew(1, 2, 3)
	s.printHeading("Messages")
	s.post("carol", "#lobby", "morning. the backup finished at four")
	s.setClock("10:43:00")
	s.renew(1, 2, 3)
	s.enterLine("bob", "/me pours coffee")
	s.enterLine("bob", "/msg alice between us: it was me")
	s.enterLine("alice", "/reply I know")
	s.enterLine("alice", "/history 3")
	s.printHeading("A user's history has that user's direct messages")
	s.enterLine("bob", "/history")
	s.enterLine("carol", "/history")
}

func (s *transcript) recordSearch() {
	s.printHeading("Search")
	for _, line := range []string{
		"/search", "/search BACKUP four", "/search me", "/search all me", "/search backup tape", "/search all tape",
		"/search one two three four five six seven eight nine",
	} {
		s.enterLine("bob", line)
	}
}

func (s *transcript) recordUserLists() {
	s.printHeading("Users and nodes: n1 has just stopped answering, and alice is on n2 as well")
	p := s.users["alice"]
	s.setClock("10:52:04")
	s.join("alice", "#ops")
	s.setClock("10:52:07")
	s.renew(2, 3)
	s.connect("alice", 2)
	s.setClock("10:52:08.8")
	s.renew(2, 3)
	s.setClock("10:52:10")
	s.enterLine("bob", "/whois alice")
	s.enterLine("bob", "/names")
	s.enterLine("bob", "/who")
	s.enterLine("bob", "/cluster")
	s.enterLine("bob", "/whois")
	s.enterLine("bob", "/whois A1ICE")
	s.enterLine("bob", "/whois zed")
	s.printHeading("n1 is down, and the session of alice there has ended")
	s.setClock("10:52:16")
	s.renew(2, 3)
	s.setClock("10:52:18")
	s.tick()
	s.enterLine("bob", "/cluster")
	s.enterLine("bob", "/whois alice")
	s.printHeading("alice has no session any more")
	s.mustApply(p.session.Incarnation, fsm.Detach{Session: p.session})
	s.setClock("10:54:05")
	s.renew(2, 3)
	s.enterLine("bob", "/whois alice")
	s.enterLine("bob", "/msg alice the restore test is green")
	s.enterLine("bob", "/names")
	s.connect("alice", 3)
}

func (s *transcript) recordAwayAndIgnore() {
	s.printHeading("Away users and profiles")
	s.enterLine("carol", "/set zone berlin")
	s.enterLine("carol", "/set pronouns she/her")
	s.enterLine("carol", "/set bio keeps the disks of n3 company")
	s.enterLine("carol", "/away lunch")
	s.enterLine("carol", "/away lunch")
	s.setClock("11:03:05")
	s.renew(2, 3)
	s.enterLine("bob", "/names")
	s.enterLine("bob", "/who")
	s.enterLine("bob", "/whois carol")
	s.enterLine("bob", "/msg carol are you there")
	s.enterLine("bob", "/msg carol hello")
	s.enterLine("carol", "/back")
	s.enterLine("carol", "/back")
	s.printHeading("Ignored users")
	s.enterLine("bob", "/ignore")
	s.enterLine("bob", "/ignore carol")
	s.enterLine("bob", "/ignore carol")
	s.enterLine("bob", "/ignore")
	s.enterLine("bob", "/ignore bob")
	s.enterLine("bob", "/ignore zed")
	s.post("carol", "#lobby", "does anybody see this")
	s.enterLine("bob", "/history 2")
	s.enterLine("bob", "/msg carol hello again")
	s.enterLine("bob", "/whois carol")
	s.enterLine("bob", "/unignore zed")
	s.enterLine("bob", "/unignore carol")
	s.enterLine("bob", "/history 2")
}

func (s *transcript) recordSettings() {
	s.printHeading("Settings")
	for _, line := range []string{
		"/set", "/set bell", "/set bell off", "/set tz berlin", "/set zone", "/set clock seconds", "/set theme dark",
		"/set pronouns they/them", "/set bio keeps the disks of n3 company, and is here on weekdays from nine to five", "/set",
		"/set bell loud", "/set volume 11", "/set zone Atlantis", "/set clock -", "/set theme -", "/set bell -", "/set zone -",
	} {
		s.enterLine("bob", line)
	}
}

func (s *transcript) recordRooms() {
	s.printHeading("Rooms")
	s.enterLine("bob", "/rooms")
	s.enterLine("bob", "/join dev")
	s.enterLine("bob", "/rooms")
	s.enterLine("bob", "/names #lobby")
	s.enterLine("bob", "/names #ops")
	s.enterLine("bob", "/join #DEV")
	s.enterLine("bob", "/part")
	s.enterLine("bob", "/join ops")
	s.enterLine("bob", "/join #lobby")
	s.enterLine("bob", "/part #ops")
	s.enterLine("bob", "/part #ops")
	s.enterLine("bob", "/part")
}

func (s *transcript) recordModeration() {
	s.printHeading("Moderation")
	for _, line := range []string{
		"/topic", "/topic no politics", "/join dev", "/topic the disks of n3,\nand who is on call until noon", "/topic", "/op",
		"/private", "/private", "/slow 30s", "/slow 2 a minute", "/slow", "/topic", "/invite carol", "/invite carol",
	} {
		s.enterLine("bob", line)
	}
	s.enterLine("carol", "/rooms")
	s.enterLine("alice", "/rooms")
	s.enterLine("carol", "/join dev")
	s.enterLine("carol", "/invite alice")
	s.enterLine("carol", "/kick bob")
	for _, line := range []string{
		"/kick alice", "/kick bob", "/mute carol 10m one at a time", "/mute carol 10x", "/bans", "/unmute carol", "/unmute carol",
		"/deop bob", "/op carol", "/op", "/deop carol",
		"/ban carol 2h this is not the place for it, and has been said to be none more than once", "/bans", "/unban carol",
		"/open", "/open", "/slow off", "/topic -", "/topic", "/query alice", "/topic", "/bans", "/kick alice", "/query", "/part",
		"/kick alice", "/op alice", "/mute alice", "/private",
	} {
		s.enterLine("bob", line)
	}
	s.enterLine("carol", "/join #lobby")
}

func (s *transcript) recordConversation() {
	s.printHeading("A DM")
	s.enterLine("bob", "/query alice")
	s.enterLine("bob", "/me waves")
	s.enterLine("bob", "/names")
	s.enterLine("bob", "/history 2")
	s.enterLine("bob", "/query @alice")
	s.enterLine("bob", "/focus")
	s.enterLine("bob", "/focus off")
	s.enterLine("bob", "/focus off")
	s.enterLine("bob", "/query")
}

func (s *transcript) recordQuorumLoss() {
	s.printHeading("n2 is cut off from the others")
	s.call = Call{Node: "n2", Trouble: "n2 has no majority for 12 s"}
	s.enterLine("bob", "/cluster")
	s.enterLine("bob", "/whois carol")
	s.enterLine("bob", "/names")
	s.enterLine("bob", "/rooms")
	s.printHeading("n1 is started again, and then n3 is killed")
	s.restart(1)
	s.setClock("10:54:11")
	s.renew(1, 2)
	s.call = Call{Node: "n2"}
	s.enterLine("bob", "/cluster")
	s.enterLine("bob", "/whois carol")
	s.setClock("10:54:18")
	s.renew(1, 2)
	s.tick()
	s.call = Call{Node: "n2", Leader: "n2"}
	s.enterLine("bob", "/cluster")
	s.enterLine("bob", "/whois carol")
}

func (s *transcript) recordInvalidInput() {
	s.printHeading("Mistakes")
	for _, line := range []string{
		"/wohis alice", "/tz UTC", "/chat alice", "/usr/bin/env is not on n3, and neither is anything else that I looked for there",
		"/frobnicate", "/help wohis", "/msg", "/msg bob hello", "/msg zed hello", "/msg a1ice hello", "/msg :( hello", "/me",
		"/reply", "/join", "/query", "/query #ops", "/query bob", "/join no room", "/nick", "/nick bob", "/nick root", "/nick a:b", "/history all", "/part nowhere",
		"/open now", "/register now", "/rooms all",
	} {
		s.enterLine("bob", line)
	}
}

func (s *transcript) recordHelpAndQuit() {
	s.printHeading("The help of every command")
	for _, c := range Commands() {
		s.enterLine("bob", "/help "+c.Name)
	}
	s.printHeading("Another nickname, and /quit")
	s.enterLine("bob", "/nick robert")
	s.enterLine("bob", "/names")
	s.enterLine("bob", "/quit")
}
