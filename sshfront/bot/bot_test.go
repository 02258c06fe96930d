package bot_test

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

func TestBotTalks(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.InLobby("alice"), h.Bot("echo", "")
	b.Sends(`{"do":"say","id":"1","room":"#lobby","text":"/hello\u001b[2J\r\nall"}`)
	var said, m fronttest.BotLine // they come in any order
	for said.Event == "" || m.Event == "" {
		switch l := b.Next(); l.Event {
		case "done":
			said = l
		case "message":
			m = l
		}
	}
	if said.Request != "1" || said.ID == "" || m.ID != said.ID || m.Text != "/hello\nall" {
		t.Errorf("%+v, %+v", said, m)
	}
	alice.Sees("/hello")
	b.Sends(`{"do":"say","id":"2","to":"alice","to_owner":"` + string(testkey.ID("alice")) + `","text":"psst","emote":true}`)
	alice.Sees("psst")
	alice.Types("/msg echo hi\r")
	for b.Gets("message").Text != "hi" {
	}
	b.Sends(`{"do":"join","id":"3","room":"#ops"}`)
	if j := b.Gets("joined"); j.Room != "#ops" || j.Nick != "echo" {
		t.Errorf("%+v", j)
	}
	b.Sends(`{"do":"leave","id":"4","room":"#ops"}`)
	b.Sends(`{"do":"leave","id":"5","room":"#ops"}`)
	for b.Gets("done").Request != "5" {
	}
	h.Must(b.Ch.CloseWrite())
	if status := b.Ends(); status != 0 {
		t.Errorf("it ends with %d", status)
	}
}

func TestRequestsOfABotThatAreRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	b := h.Bot("echo", "")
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
		b.Sends(c.request)
		if r := b.Gets("refused"); r.Error != c.want || r.Text == "" || !strings.Contains(c.request, `"id":"`+r.Request+`"`) {
			t.Errorf("%s: %+v", c.request, r)
		}
	}
	for _, bad := range []string{`nonsense`, `[]`, `{"do":7}`, `{"do":"dance"}`, "{\"do\":\"say\",\"room\":\"#lobby\",\"text\":\"\xff\"}", `{"do":"say","text":"x"}`} {
		b.Types(bad + "\n")
		if r := b.Gets("refused"); r.Error != "bad request" {
			t.Errorf("%s: %+v", bad, r)
		}
	}
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("echo"))})
	b.Sends(`{"do":"say","id":"11","room":"#lobby","text":"x"}`)
	if r := b.Gets("refused"); r.Error != "muted" {
		t.Errorf("%+v", r)
	}
	_, _ = io.WriteString(b.Ch, strings.Repeat("x", 200<<10)) // it fails if the node ends the connection before
	if r := b.Gets("bye"); r.Error != "bad request" {
		t.Errorf("%+v", r)
	}
	if status := b.Ends(); status != 2 {
		t.Errorf("it ends with %d", status)
	}
}

func TestHelloThatIsRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	for _, c := range []struct {
		name, hello, want string
		status            int
	}{
		{"echo", `{"do":"hello","version":2}`, "version", 2},
		{"echo", `{"do":"say","room":"#lobby","text":"x"}`, "bad request", 2},
		{"echo", `hi`, "bad request", 2},
		{"alice", `{"do":"hello","version":1}`, "name taken", 1},
	} {
		b := h.Subsystem(c.name, "echo")
		b.Types(c.hello + "\n")
		if r := b.Gets("bye"); r.Error != c.want || r.Text == "" {
			t.Errorf("%s: %+v", c.hello, r)
		}
		if status := b.Ends(); status != c.status {
			t.Errorf("%s: it ends with %d", c.hello, status)
		}
	}
	s := h.Session(h.Dial("echo", "echo"))
	if s.Session.RequestSubsystem("sftp") == nil {
		t.Error("there is another subsystem")
	}
}

func TestBotResumesOnAnotherNode(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, b := n1.InLobby("alice"), n1.Bot("echo", "")
	b.Sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
	first := b.Gets("done")
	b.Client.Close()
	alice.Types("missed\r/join #ops\rnot for bots\r")
	alice.Sees("not for bots")
	b = n2.Bot("echo", first.ID)
	b.Sends(`{"do":"say","id":"a","room":"#lobby","text":"first"}`) // its answer may have been lost
	if m := b.Gets("message"); m.Text != "missed" {
		t.Errorf("after %s comes %+v", first.ID, m)
	}
	if again := b.Gets("done"); again.ID != first.ID {
		t.Errorf("the repeat is %+v, the message %+v", again, first)
	}
	b.Sends(`{"do":"say","id":"b","room":"#lobby","text":"second"}`)
	if m := b.Gets("message"); m.Text != "second" {
		t.Errorf("then comes %+v", m)
	}
}

// A bot says numbered lines. Its connection is lost again and again, while up to four lines are
// under way, and it goes on through the other node.
func TestLinesOfABotAreSaidOnceAndInOrder(t *testing.T) {
	const lines, window = 500, 4
	w := fakecluster.New(t)
	nodes := []*fronttest.Server{fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)}
	answered, after := 0, ""
	for turn := 0; answered < lines; turn++ {
		b := nodes[turn%2].Bot("echo", after)
		sent := answered
		for quota := answered + turn*7%23; answered < min(quota, lines); {
			for ; sent < min(answered+window, lines); sent++ {
				b.Sends(fmt.Sprintf(`{"do":"say","id":"%d","room":"#lobby","text":"line %[1]d"}`, sent))
			}
			if l := b.Next(); l.Event == "message" {
				after = l.ID
			} else if l.Event == "done" {
				answered++
			}
		}
		b.Client.Close()
	}
	var said []string
	w.N1.View(func(st *fsm.State) {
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
	w := fakecluster.NewAtLevel(t, nil, 2) // without an archive
	w.Set(setting.LimitRoomMessages, 20)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.InLobby("alice"), h.Bot("echo", "")
	alice.Types("first\r")
	first := b.Gets("message")
	b.Client.Close()
	for i := range 30 {
		line := fmt.Sprint("line ", i)
		alice.Types(line + "\r")
		fakecluster.Until(t, "said", func() bool { return w.LastSaid(room.Lobby) == line })
	}
	w.Events.Lose()
	b = h.Bot("echo", first.ID)
	s := b.Gets("skipped")
	if s.After != first.ID || len(s.Places) != 1 || s.Places[0].Room != room.Lobby {
		t.Fatalf("%+v", s)
	}
	for i := 10; i < 30; i++ {
		if m := b.Gets("message"); m.Text != fmt.Sprint("line ", i) || i == 10 && m.ID != s.Places[0].Until {
			t.Fatalf("%+v, want line %d", m, i)
		}
	}
	w.Events.Lose() // while the bot is connected
	alice.Types("line 30\r")
	if m := b.Gets("message"); m.Text != "line 30" {
		t.Errorf("%+v", m)
	}
}

func TestBotIsToldOnlyWhatItMayRead(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.InLobby("alice"), h.Bot("echo", "")
	b.Sends(`{"do":"join","id":"1","room":"#ops"}`)
	b.Gets("done")
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	alice.Types("/join #ops\rin\r")
	if m := b.Gets("message"); m.Text != "in" {
		t.Errorf("%+v", m)
	}
	h.InLobby("carol")
	alice.Types("/kick echo\rsecret\r/msg carol also secret\r/join #lobby\rout\r")
	if m := b.Gets("message"); m.Text != "out" {
		t.Errorf("%+v", m)
	}
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("echo"))})
	if r := b.Gets("bye"); !strings.Contains(r.Text, "banned") {
		t.Errorf("%+v", r)
	}
	if status := b.Ends(); status != 1 {
		t.Errorf("it ends with %d", status)
	}
}

func TestCommandsOfABotAreOffered(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.InLobby("alice"), h.Bot("tea", "")
	b.Sends(`{"do":"offer","id":"1","commands":[{"name":"remind","usage":"TIME TEXT","help":"say TEXT after TIME"}]}`)
	b.Gets("done")
	alice.Types("/help\r")
	alice.Sees("bots    /remind")
	alice.Types("/names\r")
	alice.Sees("tea (bot)")
	alice.Types("/remi\t5m  {tea}\r")
	c := b.Gets("called")
	if c.Command != "remind" || c.Text != "5m  {tea}" || c.Nick != "alice" || c.Room != room.Lobby {
		t.Errorf("%+v", c)
	}
	b.Client.Close()
	fakecluster.Until(t, "gone", func() bool { return len(w.State("tea").Live) == 0 })
	alice.Types("/remind 5m tea\r")
	alice.Sees("/remind is a command of tea, who is not connected.")
}

func TestRequestsWaitWhileTheNodeIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		b := h.Bot("echo", "")
		w.Hold()
		b.Sends(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
		fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
		w.Release()
		if r := b.Gets("done"); r.Request != "1" {
			t.Errorf("%+v", r)
		}
		if err := h.Stop(); err != nil {
			t.Error(err)
		}
		if r := b.Gets("bye"); r.Error != "stopping" {
			t.Errorf("%+v", r)
		}
	})
}

func TestBotIsToldThatItsNodeIsCutOff(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	b := h.Bot("echo", "")
	m.Is(session.Waiting, 0) // an election
	b.Sends(`{"do":"say","id":"1","room":"#lobby","text":"through an election"}`)
	b.Gets("done")
	m.Is(session.Waiting, 4*time.Second)
	b.Gets("cut off")
	b.Sends(`{"do":"say","id":"2","room":"#lobby","text":"held"}`)
	m.Is(session.Serving, 0)
	for l := b.Next(); l.Event != "serving"; l = b.Next() {
		if l.Event == "done" {
			t.Errorf("a request was done without a majority: %+v", l)
		}
	}
	if l := b.Gets("done"); l.Request != "2" {
		t.Errorf("%+v", l)
	}
	m.Is(session.Lost, time.Hour)
	if l := b.Gets("bye"); l.Error != "unreachable" {
		t.Errorf("%+v", l)
	}
	if status := b.Ends(); status != 3 {
		t.Errorf("it ends with %d", status)
	}
}

func TestBotOutlivesTheLeaseOfItsNode(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	b := h.Bot("echo", "")
	w.Seats()[0].Lose(nil)
	b.Sends(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
	w.Seats()[0].Regain()
	if l := b.Gets("done"); l.Request != "1" {
		t.Errorf("%+v", l)
	}
	w.OK(w.N1.Inc, fsm.Kick{Session: w.Seats()[0].Holds().Session})
	w.Seats()[0].Lose(&fsm.Answer{Code: fsm.NoSession})
	if l := b.Gets("bye"); l.Error != "session ended" || l.Text == "" {
		t.Errorf("%+v", l)
	}
}
