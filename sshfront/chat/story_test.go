package chat

import (
	"bytes"
	"flag"
	"os"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/render"
)

var update = flag.Bool("update", false, "write the golden files")

// story records the screens of users who type one command after another.
type story struct {
	*testCluster
	out []byte
}

func (s *story) heading(text string) {
	s.out = append(s.out, "\n## "+text+"\n"...)
}

// enter runs a line of a user and records what the user then sees.
func (s *story) enter(name, line string) {
	s.t.Helper()
	p := s.users[name]
	prompt, before := s.callOf(name).actor().Title()+" "+p.nick.Display+"> ", s.State.History().Last(p.place, 1)
	out, a := s.do(name, line)
	if !Parse(line).Says() || out.Refused {
		s.print(prompt + line)
	}
	for _, m := range out.Shown {
		s.message(p, m)
	}
	switch {
	case out.Answer != "":
		s.print(out.Answer)
	case out.Quit:
		s.quit(name)
		s.note("bob logs out")
	case out.Take != nil:
		p.nick = *out.Take
		a := s.apply(p.session.Incarnation, fsm.Claim{Session: p.session, Nick: p.nick})
		p.token = a.Token
	}
	if out.Propose == nil {
		if out.Go != "" {
			s.note("in " + s.callOf(name).actor().Title())
		}
		return
	}
	if a.Code != fsm.OK {
		s.t.Fatalf("%s: refused with %d", line, a.Code)
	}
	if Parse(line).Says() {
		s.message(p, Said{Place: p.place, Message: s.newest(p, before)})
	}
	if out.Go != "" {
		s.note("in " + s.callOf(name).actor().Title())
	}
	if out.Done != nil {
		if text := out.Done(); text != "" {
			s.print(text)
		}
	}
}

// last returns the last message of a user's place and conversations, if there is one.
func (s *story) last(p *testUser) []history.Message {
	r := past.Reader{View: func(f func(*fsm.State)) { f(s.State) }, Who: p.who}
	rows, _ := r.Open(past.Query{Places: past.In(p.place), Conversations: true}).Next(past.Budget{Rows: 1})
	return past.Messages(rows)
}

// newest returns the message that a user has just written.
func (s *story) newest(p *testUser, before []history.Message) history.Message {
	last := s.last(p)
	if len(last) == 0 || len(before) > 0 && last[0].ID == before[0].ID {
		s.t.Fatal("there is no new message")
	}
	return last[0]
}

func (s *story) style() render.Style { return render.Style{Width: 80} }

func (s *story) print(text string) { s.out = render.Text(s.out, s.style(), text) }

func (s *story) note(text string) { s.out = append(s.out, "    ("+text+")\n"...) }

// message records a message as a user sees it.
func (s *story) message(p *testUser, m Said) {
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

// The golden file has the screens as users see them. Read its diff when a text changes.
func TestStory(t *testing.T) {
	s := &story{testCluster: newTestCluster(t, 3)}
	s.out = append(s.out, "What users see on a terminal of 80 columns. Lines in brackets are remarks of the test.\n"...)
	s.logIn()
	s.messages()
	s.people()
	s.settings()
	s.absence()
	s.rooms()
	s.moderation()
	s.search()
	s.conversation()
	s.cutOff()
	s.mistakes()
	s.helpAndQuit()
	const golden = "testdata/story.golden"
	if *update {
		if err := os.WriteFile(golden, s.out, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(s.out, want) {
		t.Errorf("the screens have changed; if that is right, run the test with -update:\n%s", s.out)
	}
}

// logIn connects alice, whose token is 71, bob and carol.
func (s *story) logIn() {
	for s.State.Lease().Last() < 70 {
		s.connect("bob", 2)
		s.quit("bob")
	}
	s.waitUntil("10:31:00")
	s.connect("alice", 1)
	s.connect("bob", 2)
	s.connect("carol", 3)
	s.call = Call{Self: "n2", Leader: "n3"}
}

func (s *story) messages() {
	s.heading("A new user")
	s.enter("bob", "/help")
	s.enter("bob", "/help nick")
	s.enter("bob", "/history")
	s.enter("bob", "/reply hello")
	s.waitUntil("10:40:00")
	s.renew(1, 2, 3)
	s.heading("Messages")
	s.post("carol", "#lobby", "morning. the backup finished at four")
	s.waitUntil("10:43:00")
	s.renew(1, 2, 3)
	s.enter("bob", "/me pours coffee")
	s.enter("bob", "/msg alice between us: it was me")
	s.enter("alice", "/reply I know")
	s.enter("alice", "/history 3")
	s.heading("A user's history has that user's private messages")
	s.enter("bob", "/history")
	s.enter("carol", "/history")
}

func (s *story) search() {
	s.heading("Search")
	for _, line := range []string{
		"/search", "/search BACKUP four", "/search me", "/search all me", "/search backup tape", "/search all tape",
		"/search one two three four five six seven eight nine",
	} {
		s.enter("bob", line)
	}
}

func (s *story) people() {
	s.heading("Users and nodes: n1 has just stopped answering, and alice is on n2 as well")
	p := s.users["alice"]
	s.waitUntil("10:52:04")
	s.join("alice", "#ops")
	s.waitUntil("10:52:07")
	s.renew(2, 3)
	s.connect("alice", 2)
	s.waitUntil("10:52:08.8")
	s.renew(2, 3)
	s.waitUntil("10:52:10")
	s.enter("bob", "/whois alice")
	s.enter("bob", "/names")
	s.enter("bob", "/who")
	s.enter("bob", "/cluster")
	s.enter("bob", "/whois")
	s.enter("bob", "/whois A1ICE")
	s.enter("bob", "/whois zed")
	s.heading("n1 is down, and the session of alice there has ended")
	s.waitUntil("10:52:16")
	s.renew(2, 3)
	s.waitUntil("10:52:18")
	s.tick()
	s.enter("bob", "/cluster")
	s.enter("bob", "/whois alice")
	s.heading("alice has no session any more")
	s.apply(p.session.Incarnation, fsm.Detach{Session: p.session})
	s.waitUntil("10:54:05")
	s.renew(2, 3)
	s.enter("bob", "/whois alice")
	s.enter("bob", "/msg alice the restore test is green")
	s.enter("bob", "/names")
	s.connect("alice", 3)
}

func (s *story) absence() {
	s.heading("Away users and profiles")
	s.enter("carol", "/set zone berlin")
	s.enter("carol", "/set pronouns she/her")
	s.enter("carol", "/set bio keeps the disks of n3 company")
	s.enter("carol", "/away lunch")
	s.enter("carol", "/away lunch")
	s.waitUntil("11:03:05")
	s.renew(2, 3)
	s.enter("bob", "/names")
	s.enter("bob", "/who")
	s.enter("bob", "/whois carol")
	s.enter("bob", "/msg carol are you there")
	s.enter("bob", "/msg carol hello")
	s.enter("carol", "/back")
	s.enter("carol", "/back")
	s.heading("Ignored users")
	s.enter("bob", "/ignore")
	s.enter("bob", "/ignore carol")
	s.enter("bob", "/ignore carol")
	s.enter("bob", "/ignore")
	s.enter("bob", "/ignore bob")
	s.enter("bob", "/ignore zed")
	s.post("carol", "#lobby", "does anybody see this")
	s.enter("bob", "/history 2")
	s.enter("bob", "/msg carol hello again")
	s.enter("bob", "/whois carol")
	s.enter("bob", "/unignore zed")
	s.enter("bob", "/unignore carol")
	s.enter("bob", "/history 2")
}

func (s *story) settings() {
	s.heading("Settings")
	for _, line := range []string{
		"/set", "/set bell", "/set bell off", "/set tz berlin", "/set zone", "/set clock seconds", "/set theme dark",
		"/set pronouns they/them", "/set bio keeps the disks of n3 company, and is here on weekdays from nine to five", "/set",
		"/set bell loud", "/set volume 11", "/set zone Atlantis", "/set clock -", "/set theme -", "/set bell -", "/set zone -",
	} {
		s.enter("bob", line)
	}
}

func (s *story) rooms() {
	s.heading("Rooms")
	s.enter("bob", "/rooms")
	s.enter("bob", "/join dev")
	s.enter("bob", "/rooms")
	s.enter("bob", "/names #lobby")
	s.enter("bob", "/names #ops")
	s.enter("bob", "/join #DEV")
	s.enter("bob", "/part")
	s.enter("bob", "/join ops")
	s.enter("bob", "/join #lobby")
	s.enter("bob", "/part #ops")
	s.enter("bob", "/part #ops")
	s.enter("bob", "/part")
}

func (s *story) moderation() {
	s.heading("Moderation")
	for _, line := range []string{
		"/topic", "/topic no politics", "/join dev", "/topic the disks of n3,\nand who is on call until noon", "/topic", "/op",
		"/private", "/private", "/slow 30s", "/slow 2 a minute", "/slow", "/topic", "/invite carol", "/invite carol",
	} {
		s.enter("bob", line)
	}
	s.enter("carol", "/rooms")
	s.enter("alice", "/rooms")
	s.enter("carol", "/join dev")
	s.enter("carol", "/invite alice")
	s.enter("carol", "/kick bob")
	for _, line := range []string{
		"/kick alice", "/kick bob", "/mute carol 10m one at a time", "/mute carol 10x", "/bans", "/unmute carol", "/unmute carol",
		"/deop bob", "/op carol", "/op", "/deop carol",
		"/ban carol 2h this is not the place for it, and has been said to be none more than once", "/bans", "/unban carol",
		"/open", "/open", "/slow off", "/topic -", "/topic", "/query alice", "/topic", "/bans", "/kick alice", "/query", "/part",
		"/kick alice", "/op alice", "/mute alice", "/private",
	} {
		s.enter("bob", line)
	}
	s.enter("carol", "/join #lobby")
}

func (s *story) conversation() {
	s.heading("A private conversation")
	s.enter("bob", "/query alice")
	s.enter("bob", "/me waves")
	s.enter("bob", "/names")
	s.enter("bob", "/history 2")
	s.enter("bob", "/query @alice")
	s.enter("bob", "/focus")
	s.enter("bob", "/focus off")
	s.enter("bob", "/focus off")
	s.enter("bob", "/query")
}

func (s *story) cutOff() {
	s.heading("n2 is cut off from the others")
	s.call = Call{Self: "n2", Trouble: "n2 has no majority for 12 s"}
	s.enter("bob", "/cluster")
	s.enter("bob", "/whois carol")
	s.enter("bob", "/names")
	s.enter("bob", "/rooms")
	s.heading("n1 is started again, and then n3 is killed")
	s.restart(1)
	s.waitUntil("10:54:11")
	s.renew(1, 2)
	s.call = Call{Self: "n2"}
	s.enter("bob", "/cluster")
	s.enter("bob", "/whois carol")
	s.waitUntil("10:54:18")
	s.renew(1, 2)
	s.tick()
	s.call = Call{Self: "n2", Leader: "n2"}
	s.enter("bob", "/cluster")
	s.enter("bob", "/whois carol")
}

func (s *story) mistakes() {
	s.heading("Mistakes")
	for _, line := range []string{
		"/wohis alice", "/tz UTC", "/chat alice", "/usr/bin/env is not on n3, and neither is anything else that I looked for there",
		"/frobnicate", "/help wohis", "/msg", "/msg bob hello", "/msg zed hello", "/msg a1ice hello", "/msg :( hello", "/me",
		"/reply", "/join", "/query", "/query #ops", "/query bob", "/join no room", "/nick", "/nick bob", "/nick root", "/nick a:b", "/history all", "/part nowhere",
		"/open now", "/register now", "/rooms all",
	} {
		s.enter("bob", line)
	}
}

func (s *story) helpAndQuit() {
	s.heading("The help of every command")
	for _, c := range Commands() {
		s.enter("bob", "/help "+c.Name)
	}
	s.heading("Another name, and /quit")
	s.enter("bob", "/nick robert")
	s.enter("bob", "/names")
	s.enter("bob", "/quit")
}
