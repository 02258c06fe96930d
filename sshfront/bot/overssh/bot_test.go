package overssh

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
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestBotExchangesMessagesAndJoinsRooms(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.LogInToLobby("alice"), h.LogInBot("echo", "")
	b.Send(`{"do":"say","id":"1","room":"#lobby","text":"/hello\u001b[2J\r\nall"}`)
	var posted, m fronttest.BotLine // the response and the message event arrive in either order
	for posted.Event == "" || m.Event == "" {
		switch l := b.Next(); l.Event {
		case "done":
			posted = l
		case "message":
			m = l
		}
	}
	if posted.Request != "1" || posted.ID == "" || m.ID != posted.ID || m.Text != "/hello\nall" {
		t.Errorf("the response is %+v and the event %+v, want the posted text under one ID", posted, m)
	}
	alice.WaitForText("/hello")
	b.Send(`{"do":"say","id":"2","to":"alice","to_owner":"` + string(testkey.ID("alice")) + `","text":"psst","emote":true}`)
	alice.WaitForText("psst")
	alice.Type("/msg echo hi\r")
	for b.WaitForEvent("message").Text != "hi" {
	}
	b.Send(`{"do":"join","id":"3","room":"#ops"}`)
	if j := b.WaitForEvent("joined"); j.Room != "#ops" || j.Nick != "echo" {
		t.Errorf("the event is %+v, want echo joining #ops", j)
	}
	b.Send(`{"do":"leave","id":"4","room":"#ops"}`)
	for e := b.WaitForEvent("done"); !strings.Contains(e.Text, "#ops, so it is closed"); e = b.WaitForEvent("done") {
		if e.Request == "4" {
			t.Fatalf("the last member's leave does not say that the room has closed: %+v", e)
		}
	}
	b.Send(`{"do":"leave","id":"5","room":"#ops"}`)
	for b.WaitForEvent("done").Request != "5" {
	}
	h.Must(b.Ch.CloseWrite())
	if status := b.WaitExit(); status != 0 {
		t.Errorf("it ends with %d", status)
	}
}

func TestInvalidBotRequestsAreRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	b := h.LogInBot("echo", "")
	for _, c := range []struct{ request, want string }{
		{`{"do":"say","id":"1","room":"#other","text":"x"}`, "not in room"},
		{`{"do":"say","id":"2","to":"ghost","text":"x"}`, "no such name"},
		{`{"do":"say","id":"3","to":"alice","to_owner":"SHA256:other","text":"x"}`, "other owner"},
		{`{"do":"say","id":"4","to":"echo","text":"x"}`, "bad request"},
		{`{"do":"say","id":"5","room":"#lobby","text":"\u0007"}`, "bad request"},
		{`{"do":"say","id":"6","room":"#lobby","text":"` + strings.Repeat("x", 16_000) + `"}`, "too long"},
		{`{"do":"say","id":"7","room":"#lobby","text":"` + strings.Repeat(`x\n`, host.MaxLines) + `x"}`, "too long"},
		{`{"do":"offer","id":"8","commands":[{"name":"help"}]}`, "bad request"},
		{`{"do":"offer","id":"9","commands":[{"name":"w"}]}`, "bad request"},
		{`{"do":"offer","id":"10","bot":false,"commands":[{"name":"remind"}]}`, "bad request"},
	} {
		b.Send(c.request)
		if r := b.WaitForEvent("refused"); r.Error != c.want || r.Text == "" || !strings.Contains(c.request, `"id":"`+r.Request+`"`) {
			t.Errorf("%s: %+v", c.request, r)
		}
	}
	for _, bad := range []string{`nonsense`, `[]`, `{"do":7}`, `{"do":"dance"}`,
		"{\"do\":\"say\",\"room\":\"#lobby\",\"text\":\"\xff\"}", `{"do":"say","text":"x"}`} {
		b.Type(bad + "\n")
		if r := b.WaitForEvent("refused"); r.Error != "bad request" {
			t.Errorf("%s: %+v", bad, r)
		}
	}
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("echo"))})
	b.Send(`{"do":"say","id":"11","room":"#lobby","text":"x"}`)
	if r := b.WaitForEvent("refused"); r.Error != "muted" {
		t.Errorf("the refusal is %+v, want muted", r)
	}
	_, _ = io.WriteString(b.Ch, strings.Repeat("x", 200<<10)) // the write fails if the node closes the connection first
	if r := b.WaitForEvent("bye"); r.Error != "bad request" {
		t.Errorf("the bye is %+v, want bad request", r)
	}
	if status := b.WaitExit(); status != 2 {
		t.Errorf("it ends with %d", status)
	}
}

func TestInvalidHelloEndsConnection(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	for _, c := range []struct {
		name, hello, want string
		status            int
	}{
		{"echo", `{"do":"hello","version":2}`, "version", 2},
		{"echo", `{"do":"say","room":"#lobby","text":"x"}`, "bad request", 2},
		{"echo", `hi`, "bad request", 2},
		{"alice", `{"do":"hello","version":1}`, "name taken", 1},
	} {
		b := h.OpenBotSubsystem(c.name, "echo")
		b.Type(c.hello + "\n")
		if r := b.WaitForEvent("bye"); r.Error != c.want || r.Text == "" {
			t.Errorf("%s: %+v", c.hello, r)
		}
		if status := b.WaitExit(); status != c.status {
			t.Errorf("%s: it ends with %d", c.hello, status)
		}
	}
	s := h.NewSession(h.Dial("echo", "echo"))
	if s.Session.RequestSubsystem("sftp") == nil {
		t.Error("there is another subsystem")
	}
}

func TestBotResumesOnAnotherNode(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, b := n1.LogInToLobby("alice"), n1.LogInBot("echo", "")
	b.Send(`{"do":"say","id":"a","room":"#lobby","text":"first"}`)
	first := b.WaitForEvent("done")
	b.Client.Close()
	alice.Type("missed\r/join #ops\rnot for bots\r")
	alice.WaitForText("not for bots")
	b = n2.LogInBot("echo", first.ID)
	b.Send(`{"do":"say","id":"a","room":"#lobby","text":"first"}`) // retry as if the response had been lost
	if m := b.WaitForEvent("message"); m.Text != "missed" {
		t.Errorf("after %s comes %+v", first.ID, m)
	}
	if again := b.WaitForEvent("done"); again.ID != first.ID {
		t.Errorf("the repeat is %+v, the message %+v", again, first)
	}
	b.Send(`{"do":"say","id":"b","room":"#lobby","text":"second"}`)
	if m := b.WaitForEvent("message"); m.Text != "second" {
		t.Errorf("then comes %+v", m)
	}
}

// A bot posts numbered messages. It repeatedly loses its connection with up to four messages in flight, and continues
// on the other node each time.
func TestBotMessagesArePostedOnceInOrderAcrossReconnects(t *testing.T) {
	const lines, window = 500, 4
	w := fakecluster.New(t)
	nodes := []*fronttest.Server{fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)}
	answered, after := 0, ""
	for round := 0; answered < lines; round++ {
		b := nodes[round%2].LogInBot("echo", after)
		sent := answered
		for quota := answered + round*7%23; answered < min(quota, lines); {
			for ; sent < min(answered+window, lines); sent++ {
				b.Send(fmt.Sprintf(`{"do":"say","id":"%d","room":"#lobby","text":"line %[1]d"}`, sent))
			}
			if l := b.Next(); l.Event == "message" {
				after = l.ID
			} else if l.Event == "done" {
				answered++
			}
		}
		b.Client.Close()
	}
	var posted []string
	w.N1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(room.Lobby, 2*lines) {
			posted = append(posted, m.Text)
		}
	})
	for i, text := range posted {
		if text != fmt.Sprint("line ", i) {
			t.Fatalf("%q is number %d", text, i)
		}
	}
	if len(posted) != lines {
		t.Errorf("%d lines were said", len(posted))
	}
}

func TestResumingBotIsNotifiedOfHistoryGap(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitRoomMessages, 20)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.LogInToLobby("alice"), h.LogInBot("echo", "")
	alice.Type("first\r")
	first := b.WaitForEvent("message")
	b.Client.Close()
	for i := range 30 {
		line := fmt.Sprint("line ", i)
		alice.Type(line + "\r")
		fakecluster.WaitUntil(t, "said", func() bool { return w.LastMessageText(room.Lobby) == line })
	}
	w.ExpireEvicted(room.Lobby)
	w.Events.Lose()
	b = h.LogInBot("echo", first.ID)
	s := b.WaitForEvent("skipped")
	if s.After != first.ID || len(s.Places) != 1 || s.Places[0].Room != room.Lobby {
		t.Fatalf("the skipped event is %+v, want a gap in the lobby after the first message", s)
	}
	for i := 10; i < 30; i++ {
		if m := b.WaitForEvent("message"); m.Text != fmt.Sprint("line ", i) || i == 10 && m.ID != s.Places[0].Until {
			t.Fatalf("%+v, want line %d", m, i)
		}
	}
	w.Events.Lose() // the feed loses events while the bot is connected
	alice.Type("line 30\r")
	if m := b.WaitForEvent("message"); m.Text != "line 30" {
		t.Errorf("the message is %+v, want line 30", m)
	}
}

func TestBotReceivesOnlyEventsItMayRead(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.LogInToLobby("alice"), h.LogInBot("echo", "")
	b.Send(`{"do":"join","id":"1","room":"#ops"}`)
	b.WaitForEvent("done")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("alice")})
	alice.Type("/join #ops\rin\r")
	if m := b.WaitForEvent("message"); m.Text != "in" {
		t.Errorf("the message is %+v, want the text \"in\"", m)
	}
	h.LogInToLobby("carol")
	alice.Type("/kick echo\rsecret\r/msg carol also secret\r/join #lobby\rout\r")
	if m := b.WaitForEvent("message"); m.Text != "out" {
		t.Errorf("the message is %+v, want the text \"out\"", m)
	}
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("echo"))})
	if r := b.WaitForEvent("bye"); !strings.Contains(r.Text, "banned") {
		t.Errorf("the bye is %+v, want it to name the ban", r)
	}
	if status := b.WaitExit(); status != 1 {
		t.Errorf("it ends with %d", status)
	}
}

func TestUsersCanListAndInvokeBotCommands(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, b := h.LogInToLobby("alice"), h.LogInBot("tea", "")
	b.Send(`{"do":"offer","id":"1","commands":[{"name":"remind","usage":"TIME TEXT","help":"say TEXT after TIME"}]}`)
	b.WaitForEvent("done")
	alice.Type("/help\r")
	alice.WaitForText("bots    /remind")
	alice.Type("/names\r")
	alice.WaitForText("tea (bot)")
	alice.Type("/remi\t5m  {tea}\r")
	c := b.WaitForEvent("called")
	if c.Command != "remind" || c.Text != "5m  {tea}" || c.Nick != "alice" || c.Room != room.Lobby {
		t.Errorf("the event is %+v, want alice's remind command in the lobby", c)
	}
	b.Client.Close()
	fakecluster.WaitUntil(t, "gone", func() bool { return len(w.NickStatus("tea").Live) == 0 })
	alice.Type("/remind 5m tea\r")
	alice.WaitForText("/remind is a command of tea, who is offline.")
}

func TestBotRequestWaitsWhileItsProposalIsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		b := h.LogInBot("echo", "")
		w.PauseCommits()
		b.Send(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
		fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
		w.ResumeCommits()
		if r := b.WaitForEvent("done"); r.Request != "1" {
			t.Errorf("the response is %+v, want that to request 1", r)
		}
		if err := h.Stop(); err != nil {
			t.Error(err)
		}
		if r := b.WaitForEvent("bye"); r.Error != "stopping" {
			t.Errorf("the bye is %+v, want stopping", r)
		}
	})
}

func TestBotIsNotifiedOfQuorumLoss(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	b := h.LogInBot("echo", "")
	m.SetHealth(host.Waiting, 0) // simulate a leader election
	b.Send(`{"do":"say","id":"1","room":"#lobby","text":"through an election"}`)
	b.WaitForEvent("done")
	m.SetHealth(host.Waiting, 4*time.Second)
	b.WaitForEvent("cut off")
	b.Send(`{"do":"say","id":"2","room":"#lobby","text":"held"}`)
	m.SetHealth(host.Serving, 0)
	for l := b.Next(); l.Event != "serving"; l = b.Next() {
		if l.Event == "done" {
			t.Errorf("a request was done without a majority: %+v", l)
		}
	}
	if l := b.WaitForEvent("done"); l.Request != "2" {
		t.Errorf("the response is %+v, want that to request 2", l)
	}
	m.SetHealth(host.Lost, time.Hour)
	if l := b.WaitForEvent("bye"); l.Error != "unreachable" {
		t.Errorf("the bye is %+v, want unreachable", l)
	}
	if status := b.WaitExit(); status != 3 {
		t.Errorf("it ends with %d", status)
	}
}

func TestBotSurvivesLossOfNodeLease(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	b := h.LogInBot("echo", "")
	w.Seats()[0].ForceDetach(nil)
	b.Send(`{"do":"say","id":"1","room":"#lobby","text":"held"}`)
	w.Seats()[0].Reattach()
	if l := b.WaitForEvent("done"); l.Request != "1" {
		t.Errorf("the response is %+v, want that to request 1", l)
	}
	w.MustApply(w.N1.Inc, fsm.Kick{Session: w.Seats()[0].Holds().Session})
	w.Seats()[0].ForceDetach(&fsm.Answer{Code: fsm.NoSession})
	if l := b.WaitForEvent("bye"); l.Error != "session ended" || l.Text == "" {
		t.Errorf("the bye is %+v, want session ended with a text", l)
	}
}

// `admin allow remove` also kicks the session. The code must not depend on whether the node ends the session first.
func TestBotTakenOffAllowlistAndKickedIsNotAllowed(t *testing.T) {
	w := fakecluster.NewLagging(t)
	w.MustApply(w.N2.Inc, fsm.Allow{Identity: testkey.ID("echo")})
	w.MustApply(w.N2.Inc, fronttest.SettingCommand(setting.Allowlist, 1))
	b := fronttest.StartServer(t, w.N1, nil).LogInBot("echo", "")
	w.FallBehind()
	w.MustApply(w.N2.Inc, fsm.Disallow{Identity: testkey.ID("echo")})
	w.MustApply(w.N2.Inc, fsm.Kick{Session: w.Seats()[0].Holds().Session})
	w.CatchUp(fakecluster.CatchUpWithAllEvents)
	if l := b.WaitForEvent("bye"); l.Error != "not allowed" || !strings.Contains(l.Text, "allowlist") {
		t.Errorf("the bye is %+v, want not allowed because of the allowlist", l)
	}
}
