package sshfront

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/bot"
	"moniker/sshfront/session"
)

// testBot is a bot on the subsystem. All that it sends and gets is checked against the schema.
type testBot struct {
	t      testing.TB
	client *ssh.Client
	ch     ssh.Channel
	out    tape
	exit   chan int
	read   int // lines that were looked at
}

func (b *testBot) types(text string) {
	b.t.Helper()
	if _, err := io.WriteString(b.ch, text); err != nil {
		b.t.Fatal(err)
	}
}

// ends waits for the exit status. It returns -1 if there was none.
func (b *testBot) ends() int { return <-b.exit }

// botLine is a line that a bot gets.
type botLine struct {
	Event, ID, Request, Error, Text, Nick, Room, Command, After, Node string
	Private                                                           bool
	Places                                                            []struct{ Room, Until string }
}

// subsystem opens the subsystem for bots. The library's sessions do not read the output of one.
func (h *testServer) subsystem(user, somebody string) *testBot {
	h.t.Helper()
	b := &testBot{t: h.t, client: h.dial(user, somebody), exit: make(chan int, 1)}
	ch, requests, err := b.client.OpenChannel("session", nil)
	h.must(err)
	b.ch = ch
	go func() {
		status := -1
		for r := range requests {
			if r.Type == "exit-status" {
				status = int(binary.BigEndian.Uint32(r.Payload))
			}
		}
		b.exit <- status
	}()
	ok, err := ch.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{bot.Subsystem}))
	if h.must(err); !ok {
		h.t.Fatal("there is no subsystem for bots")
	}
	go io.Copy(&b.out, ch)
	h.t.Cleanup(func() { fitSchema(h.t, toBot, b.out.String()) })
	return b
}

// bot logs a bot in, which has seen the event after, or none.
func (h *testServer) bot(name, after string) *testBot {
	h.t.Helper()
	b := h.subsystem(name, name)
	if after != "" {
		after = `,"after":"` + after + `"`
	}
	b.sends(`{"do":"hello","version":1` + after + `}`)
	b.gets("hello")
	return b
}

func (b *testBot) sends(request string) {
	b.t.Helper()
	fitSchema(b.t, fromBot, request+"\n")
	b.types(request + "\n")
}

// next returns the next line.
func (b *testBot) next() (l botLine) {
	b.t.Helper()
	all, _ := b.out.Await(func(s string) bool { return strings.Count(s, "\n") > b.read })
	lines := strings.Split(all, "\n")
	if len(lines) <= b.read+1 {
		b.t.Fatalf("there is no line after\n%s", all)
	}
	text := lines[b.read]
	b.read++
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		b.t.Fatal(err)
	}
	return l
}

// gets returns the next line about an event, and leaves out others.
func (b *testBot) gets(event string) botLine {
	b.t.Helper()
	for {
		if l := b.next(); l.Event == event {
			return l
		}
	}
}

func TestBotTalks(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, b := h.inLobby("alice"), h.bot("echo", "")
	b.sends(`{"do":"say","id":"1","room":"#lobby","text":"/hello\u001b[2J\r\nall"}`)
	var said, m botLine // they come in any order
	for said.Event == "" || m.Event == "" {
		switch l := b.next(); l.Event {
		case "done":
			said = l
		case "message":
			m = l
		}
	}
	if said.Request != "1" || said.ID == "" || m.ID != said.ID || m.Text != "/hello\nall" {
		t.Errorf("%+v, %+v", said, m)
	}
	alice.sees("/hello")
	b.sends(`{"do":"say","id":"2","to":"alice","to_owner":"` + string(idOf("alice")) + `","text":"psst","emote":true}`)
	alice.sees("psst")
	alice.types("/msg echo hi\r")
	for b.gets("message").Text != "hi" {
	}
	b.sends(`{"do":"join","id":"3","room":"#ops"}`)
	if j := b.gets("joined"); j.Room != "#ops" || j.Nick != "echo" {
		t.Errorf("%+v", j)
	}
	b.sends(`{"do":"leave","id":"4","room":"#ops"}`)
	b.sends(`{"do":"leave","id":"5","room":"#ops"}`)
	for b.gets("done").Request != "5" {
	}
	h.must(b.ch.CloseWrite())
	if status := b.ends(); status != 0 {
		t.Errorf("it ends with %d", status)
	}
}

func TestRequestsOfABotThatAreRefused(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	b := h.bot("echo", "")
	for _, c := range []struct{ request, want string }{
		{`{"do":"say","id":"1","room":"#other","text":"x"}`, "not in room"},
		{`{"do":"say","id":"2","to":"ghost","text":"x"}`, "no such name"},
		{`{"do":"say","id":"3","to":"alice","to_owner":"SHA256:other","text":"x"}`, "other owner"},
		{`{"do":"say","id":"4","to":"echo","text":"x"}`, "bad request"},
		{`{"do":"say","id":"5","room":"#lobby","text":"\u0007"}`, "bad request"},
		{`{"do":"say","id":"6","room":"#lobby","text":"` + strings.Repeat("x", 16_000) + `"}`, "too long"},
		{`{"do":"say","id":"7","room":"#lobby","text":"` + strings.Repeat(`x\n`, session.MostRows) + `x"}`, "too long"},
		{`{"do":"offer","id":"8","commands":[{"name":"help"}]}`, "bad request"},
		{`{"do":"offer","id":"9","commands":[{"name":"w"}]}`, "bad request"},
		{`{"do":"offer","id":"10","bot":false,"commands":[{"name":"remind"}]}`, "bad request"},
	} {
		b.sends(c.request)
		if r := b.gets("refused"); r.Error != c.want || r.Text == "" || !strings.Contains(c.request, `"id":"`+r.Request+`"`) {
			t.Errorf("%s: %+v", c.request, r)
		}
	}
	for _, bad := range []string{`nonsense`, `[]`, `{"do":7}`, `{"do":"dance"}`, "{\"do\":\"say\",\"room\":\"#lobby\",\"text\":\"\xff\"}", `{"do":"say","text":"x"}`} {
		b.types(bad + "\n")
		if r := b.gets("refused"); r.Error != "bad request" {
			t.Errorf("%s: %+v", bad, r)
		}
	}
	w.ok(w.n1.inc, fsm.Ban{What: ban.Mute, Subject: string(idOf("echo"))})
	b.sends(`{"do":"say","id":"11","room":"#lobby","text":"x"}`)
	if r := b.gets("refused"); r.Error != "muted" {
		t.Errorf("%+v", r)
	}
	_, _ = io.WriteString(b.ch, strings.Repeat("x", 200<<10)) // it fails if the node ends the connection before
	if r := b.gets("bye"); r.Error != "bad request" {
		t.Errorf("%+v", r)
	}
	if status := b.ends(); status != 2 {
		t.Errorf("it ends with %d", status)
	}
}

func TestHelloThatIsRefused(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	h.inLobby("alice")
	for _, c := range []struct {
		name, hello, want string
		status            int
	}{
		{"echo", `{"do":"hello","version":2}`, "version", 2},
		{"echo", `{"do":"say","room":"#lobby","text":"x"}`, "bad request", 2},
		{"echo", `hi`, "bad request", 2},
		{"alice", `{"do":"hello","version":1}`, "name taken", 1},
	} {
		b := h.subsystem(c.name, "echo")
		b.types(c.hello + "\n")
		if r := b.gets("bye"); r.Error != c.want || r.Text == "" {
			t.Errorf("%s: %+v", c.hello, r)
		}
		if status := b.ends(); status != c.status {
			t.Errorf("%s: it ends with %d", c.hello, status)
		}
	}
	s := h.session(h.dial("echo", "echo"))
	if s.session.RequestSubsystem("sftp") == nil {
		t.Error("there is another subsystem")
	}
}

func TestBotResumesOnAnotherNode(t *testing.T) {
	w := newWorld(t)
	n1, n2 := startServer(t, w.n1, nil), startServer(t, w.n2, nil)
	alice, b := n1.inLobby("alice"), n1.bot("echo", "")
	b.sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
	first := b.gets("done")
	b.client.Close()
	alice.types("missed\r/join #ops\rnot for bots\r")
	alice.sees("not for bots")
	b = n2.bot("echo", first.ID)
	b.sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`) // its answer may have been lost
	if m := b.gets("message"); m.Text != "missed" {
		t.Errorf("after %s comes %+v", first.ID, m)
	}
	if again := b.gets("done"); again.ID != first.ID {
		t.Errorf("the repeat is %+v, the message %+v", again, first)
	}
	b.sends(`{"do":"say","id":"b","room":"#lobby","text":"second"}`)
	if m := b.gets("message"); m.Text != "second" {
		t.Errorf("then comes %+v", m)
	}
}

// lastSaid returns the newest message of a place.
func (w *world) lastSaid(place string) (text string) {
	w.n1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 1) {
			text = m.Text
		}
	})
	return text
}

// A bot says numbered lines. Its connection is lost again and again, while up to four lines are
// under way, and it goes on through the other node.
func TestLinesOfABotAreSaidOnceAndInOrder(t *testing.T) {
	const lines, window = 500, 4
	w := newWorld(t)
	nodes := []*testServer{startServer(t, w.n1, nil), startServer(t, w.n2, nil)}
	answered, after := 0, ""
	for turn := 0; answered < lines; turn++ {
		b := nodes[turn%2].bot("echo", after)
		sent := answered
		for quota := answered + turn*7%23; answered < min(quota, lines); {
			for ; sent < min(answered+window, lines); sent++ {
				b.sends(fmt.Sprintf(`{"do":"say","id":"%d","room":"#lobby","text":"line %[1]d"}`, sent))
			}
			if l := b.next(); l.Event == "message" {
				after = l.ID
			} else if l.Event == "done" {
				answered++
			}
		}
		b.client.Close()
	}
	var said []string
	w.n1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(room.Lobby, 2*lines) {
			said = append(said, m.Text)
		}
	})
	for i, text := range said {
		if text != fmt.Sprint("line ", i) {
			t.Fatalf("%q is number %d", text, i)
		}
	}
	if len(said) != lines {
		t.Errorf("%d lines were said", len(said))
	}
}

func TestBotIsToldWhatIsMissing(t *testing.T) {
	w := foundWorld(t, nil, 2) // without an archive
	w.set(setting.LimitRoomMessages, 20)
	h := startServer(t, w.n1, nil)
	alice, b := h.inLobby("alice"), h.bot("echo", "")
	alice.types("first\r")
	first := b.gets("message")
	b.client.Close()
	for i := range 30 {
		line := fmt.Sprint("line ", i)
		alice.types(line + "\r")
		until(t, "said", func() bool { return w.lastSaid(room.Lobby) == line })
	}
	w.feed.Lose()
	b = h.bot("echo", first.ID)
	s := b.gets("skipped")
	if s.After != first.ID || len(s.Places) != 1 || s.Places[0].Room != room.Lobby {
		t.Fatalf("%+v", s)
	}
	for i := 10; i < 30; i++ {
		if m := b.gets("message"); m.Text != fmt.Sprint("line ", i) || i == 10 && m.ID != s.Places[0].Until {
			t.Fatalf("%+v, want line %d", m, i)
		}
	}
	w.feed.Lose() // while the bot is connected
	alice.types("line 30\r")
	if m := b.gets("message"); m.Text != "line 30" {
		t.Errorf("%+v", m)
	}
}

func TestBotIsToldOnlyWhatItMayRead(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, b := h.inLobby("alice"), h.bot("echo", "")
	b.sends(`{"do":"join","id":"1","room":"#ops"}`)
	b.gets("done")
	w.ok(w.n1.inc, fsm.AddOperator{Identity: idOf("alice")})
	alice.types("/join #ops\rin\r")
	if m := b.gets("message"); m.Text != "in" {
		t.Errorf("%+v", m)
	}
	h.inLobby("carol")
	alice.types("/kick echo\rsecret\r/msg carol also secret\r/join #lobby\rout\r")
	if m := b.gets("message"); m.Text != "out" {
		t.Errorf("%+v", m)
	}
	w.ok(w.n1.inc, fsm.Ban{What: ban.Out, Subject: string(idOf("echo"))})
	if r := b.gets("bye"); !strings.Contains(r.Text, "banned") {
		t.Errorf("%+v", r)
	}
	if status := b.ends(); status != 1 {
		t.Errorf("it ends with %d", status)
	}
}

func TestCommandsOfABotAreOffered(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	alice, b := h.inLobby("alice"), h.bot("tea", "")
	b.sends(`{"do":"offer","id":"1","commands":[{"name":"remind","usage":"TIME TEXT","help":"say TEXT after TIME"}]}`)
	b.gets("done")
	alice.types("/help\r")
	alice.sees("bots    /remind")
	alice.types("/names\r")
	alice.sees("tea (bot)")
	alice.types("/remi\t5m  {tea}\r")
	c := b.gets("called")
	if c.Command != "remind" || c.Text != "5m  {tea}" || c.Nick != "alice" || c.Room != room.Lobby {
		t.Errorf("%+v", c)
	}
	b.client.Close()
	until(t, "gone", func() bool { return len(w.state("tea").Live) == 0 })
	alice.types("/remind 5m tea\r")
	alice.sees("/remind is a command of tea, who is not connected.")
}

func TestRequestsWaitWhileTheNodeIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		h := startServer(t, w.n1, nil)
		b := h.bot("echo", "")
		w.hold()
		b.sends(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
		until(t, "proposed", func() bool { return w.waiting() > 0 })
		w.release()
		if r := b.gets("done"); r.Request != "1" {
			t.Errorf("%+v", r)
		}
		if err := h.stop(); err != nil {
			t.Error(err)
		}
		if r := b.gets("bye"); r.Error != "stopping" {
			t.Errorf("%+v", r)
		}
	})
}

func TestBotIsToldThatItsNodeIsCutOff(t *testing.T) {
	m, h := newMoody(t)
	b := h.bot("echo", "")
	m.is(session.Waiting, 0) // an election
	b.sends(`{"do":"say","id":"1","room":"#lobby","text":"through an election"}`)
	b.gets("done")
	m.is(session.Waiting, 4*time.Second)
	b.gets("cut off")
	b.sends(`{"do":"say","id":"2","room":"#lobby","text":"held"}`)
	m.is(session.Serving, 0)
	for l := b.next(); l.Event != "serving"; l = b.next() {
		if l.Event == "done" {
			t.Errorf("a request was done without a majority: %+v", l)
		}
	}
	if l := b.gets("done"); l.Request != "2" {
		t.Errorf("%+v", l)
	}
	m.is(session.Lost, time.Hour)
	if l := b.gets("bye"); l.Error != "unreachable" {
		t.Errorf("%+v", l)
	}
	if status := b.ends(); status != 3 {
		t.Errorf("it ends with %d", status)
	}
}

func TestBotOutlivesTheLeaseOfItsNode(t *testing.T) {
	w := newWorld(t)
	h := startServer(t, w.n1, nil)
	b := h.bot("echo", "")
	w.seats[0].lose(nil)
	b.sends(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
	w.seats[0].regain()
	if l := b.gets("done"); l.Request != "1" {
		t.Errorf("%+v", l)
	}
	w.ok(w.n1.inc, fsm.Kick{Session: w.seats[0].Holds().Session})
	w.seats[0].lose(&fsm.Answer{Code: fsm.NoSession})
	if l := b.gets("bye"); l.Error != "session ended" || l.Text == "" {
		t.Errorf("%+v", l)
	}
}
