package typists

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/propose"
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
)

const (
	maxAlertSimDuration = 2 * time.Hour
	floodBytes          = 2 << 20 // more than a room's queue can hold
)

var alertRooms = []string{"#dev", privateRoom}

// alertSim simulates the senders and injects the faults for TestNoAlertIsLost.
type alertSim struct {
	*simulation
	bot       *actor
	transport *http.Transport
	posts     map[string][]*alertPost // the posts sent to each room, in order of arrival
	texts     int
	cases     map[alertCase]int
}

// newAlertSim returns an alert simulation and starts its webhook with the default rate limit.
func newAlertSim(w *simulation, cases map[alertCase]int) *alertSim {
	d := &alertSim{simulation: w, bot: w.addActor("alerts", "webhook", alertRooms...), posts: map[string][]*alertPost{}, cases: cases}
	d.users = []*actor{d.bot}
	for _, name := range []setting.Name{setting.RateBurst, setting.RateLines} {
		d.cluster.Set(name, setting.New().Get(name))
	}
	l := fake.Listen()
	d.transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return l.Dial(netip.MustParseAddr(fronttest.AliceAddress))
		},
	}
	config := client.Config{
		Nodes: func() []string { return []string{"n1", "n2"} },
		Dial: func(_ context.Context, node string) (io.ReadWriteCloser, error) {
			conn, err := d.dial(d.bot, d.bot.login, node)
			if err != nil {
				return nil, err
			}
			return client.Open(conn)
		},
	}
	d.running.Go(func() {
		err := fronttest.ServeWebhook(d.t.Context(), config, l, "secret", alertRooms...)
		if d.t.Context().Err() == nil {
			d.t.Errorf("the webhook has ended: %v", err)
		}
	})
	return d
}

// runScenario runs the senders and faults. It returns when the faults have ended and the rooms are quiet.
func (s *alertSim) runScenario() {
	s.spawn(func() {
		s.send(alertRooms[0], s.newText(1, 1), maxAlertSimDuration) // ensures that the bot has logged in
		s.repeat(100, 1500, func() { s.startSender(s.randomText()) })
		s.repeat(5000, 30_000, s.sendBurst)
		s.repeat(500, 4000, func() {
			oneOf(s.simulation, s.killNode, s.pauseCommitsTemporarily, s.loseConnection, s.dropNextCommandResult, s.fillDisks, s.injectSlowMode)()
		})
		if s.hasFlood() {
			s.overflowQueue()
		}
		s.waitUntilQuiet()
	})
	s.run()
}

// waitUntilQuiet pauses until the other scripts have ended and nothing has been posted for two minutes. It pauses in
// short steps so that cluster time keeps advancing.
func (s *alertSim) waitUntilQuiet() {
	for since := time.Now(); time.Since(since) < 2*time.Minute; {
		before := s.cursor
		s.pause(1000, 1000)
		if len(s.scripts) > 1 || s.cursor != before {
			since = time.Now()
		}
		if time.Since(s.start) > maxAlertSimDuration {
			s.t.Error("the webhook does not stop talking")
			return
		}
	}
}

// newText returns a text made of words that occur in no other text.
func (s *alertSim) newText(lines, wordsInLine int) string {
	s.texts++
	all := make([]string, lines)
	for line := range all {
		for word := range wordsInLine {
			all[line] += fmt.Sprintf("t%dw%d ", s.texts, line*wordsInLine+word)
		}
	}
	return strings.Join(all, "\n")
}

// randomText returns a repeated text or a new one, which may need several messages.
func (s *alertSim) randomText() string {
	switch {
	case s.chance(50):
		return oneOf(s.simulation, "DOWN", "UP")
	case s.chance(10):
		return s.newText(55+s.rand.IntN(100), 2)
	case s.chance(10):
		return s.newText(1, 400+s.rand.IntN(800))
	}
	return s.newText(1+s.rand.IntN(3), 3)
}

func (s *alertSim) sendBurst() {
	for range 20 + s.rand.IntN(60) {
		s.startSender(s.randomText())
	}
}

// hasFlood reports whether this run floods a room's queue until it overflows. Only a few seeds include a flood,
// because floods are slow.
func (s *alertSim) hasFlood() bool { return s.seed%alertSeeds == 0 }

// overflowQueue overfills the queue of a room.
func (s *alertSim) overflowQueue() {
	s.pause(1000, 30_000)
	for sent := 0; sent < floodBytes; {
		text := strings.ReplaceAll(s.newText(4, 1), " ", strings.Repeat("x", 3900))
		sent += len(text)
		s.spawn(func() { s.send(alertRooms[0], text, time.Second) })
	}
}

// startSender adds a simulated sender that posts a text to the webhook. The sender may hang up early, and may retry.
func (s *alertSim) startSender(text string) {
	room, retries := oneOf(s.simulation, alertRooms...), oneOf(s.simulation, 0, 0, 1, 3)
	timeout := oneOf(s.simulation, 50*time.Millisecond, 3*time.Second, 30*time.Second, maxAlertSimDuration)
	s.spawn(func() {
		for ; !s.send(room, text, timeout) && retries > 0; retries-- {
			s.cases[alertRetried]++
			s.pause(100, 5000)
		}
	})
}

// send makes one HTTP request and reports whether the status was 200. The webhook reads the request before any other
// script runs.
func (s *alertSim) send(room, text string, timeout time.Duration) bool {
	p := &alertPost{number: len(s.posts[room]), text: text, before: len(s.cluster.PostedTexts(room))}
	s.posts[room] = append(s.posts[room], p)
	s.appendTrace(s.users, "%s: %s is sent", room, p)
	var ended atomic.Bool
	s.running.Go(func() {
		p.status, p.refused = s.postToWebhook(fmt.Sprintf(`{"channel":%q,"text":%q}`, room, text), timeout)
		p.after = len(s.cluster.PostedTexts(room))
		ended.Store(true)
	})
	for ms := 100; ; ms *= 2 {
		s.pause(ms, ms)
		if ended.Load() {
			break
		}
	}
	outcome := map[int]alertCase{0: alertAbandoned, http.StatusOK: alertAccepted, http.StatusServiceUnavailable: alertDeferred}[p.status]
	s.cases[outcome]++
	s.appendTrace(s.users, "%s: %s %s", room, p, outcome)
	return p.status == http.StatusOK
}

// postToWebhook posts body and returns the HTTP status, or zero if the request times out. A timeout fails the test if
// the sender used the maximum timeout.
func (s *alertSim) postToWebhook(body string, timeout time.Duration) (status int, isQueueFull bool) {
	sender := http.Client{Transport: s.transport, Timeout: timeout}
	answer, err := sender.Post("http://webhook.invalid/secret", "application/json", strings.NewReader(body))
	if err != nil {
		if timeout == maxAlertSimDuration {
			s.t.Errorf("%.50s has no answer: %v", body, err)
		}
		return 0, false
	}
	defer answer.Body.Close()
	retriable := answer.StatusCode == http.StatusServiceUnavailable && answer.Header.Get("Retry-After") != ""
	if answer.StatusCode != http.StatusOK && !retriable {
		reason, _ := io.ReadAll(answer.Body)
		s.t.Errorf("%.50s has the answer %s: %s", body, answer.Status, reason)
	}
	reason, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, strings.Contains(string(reason), "Send this one again later")
}

// waitOutFault pauses for the random duration of a fault, which may exceed the webhook's response deadline.
func (s *alertSim) waitOutFault(fault string) {
	s.appendTrace(s.users, "%s", fault)
	s.pause(500, oneOf(s.simulation, 3000, 30_000))
	s.appendTrace(s.users, "the fault ends")
}

func (s *alertSim) pauseCommitsTemporarily() {
	s.cluster.PauseCommits()
	s.waitOutFault("commits wait")
	s.cluster.ResumeCommits()
}

// loseConnection lets the bot's requests reach its node but withholds the replies, and then closes the connection.
func (s *alertSim) loseConnection() {
	conn := s.currentConn(s.bot).conn
	if conn == nil {
		return
	}
	before := len(s.cluster.PostedTexts(alertRooms[0]))
	conn.Suspend(true)
	s.waitOutFault("the bot receives nothing")
	if s.currentConn(s.bot).conn == conn && len(s.cluster.PostedTexts(alertRooms[0])) > before {
		s.cases[alertAnswerLost]++
	}
	conn.Close()
	conn.Suspend(false)
}

func (s *alertSim) dropNextCommandResult() {
	s.appendTrace(s.users, "the node does not learn the result of the next command")
	s.cluster.LoseAnswer.Store(true)
}

func (s *alertSim) fillDisks() {
	s.cluster.DeclinePosts.Store(new(propose.ErrDiskFull))
	s.waitOutFault("the disks are full")
	s.cluster.DeclinePosts.Store(nil)
}

func (s *alertSim) injectSlowMode() {
	room := oneOf(s.simulation, alertRooms...)
	s.commit(s.roomOperator, fsm.SetSlow{Room: room, Span: 5 * id.Second})
	s.waitOutFault(room + " is in slow mode")
	s.commit(s.roomOperator, fsm.SetSlow{Room: room})
}
