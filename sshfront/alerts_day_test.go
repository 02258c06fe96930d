package sshfront_test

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

	"moniker/cmd/moniker/bridge/bridgetest"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/session"
)

const (
	maxAlertDay = 2 * time.Hour
	floodBytes  = 2 << 20 // more than may wait for a room
)

var alertRooms = []string{"#dev", privateRoom}

// alertDay plays the senders and the faults of TestNoAlertIsLost.
type alertDay struct {
	*workday
	bot       *actor
	transport *http.Transport
	posts     map[string][]*alertPost // by room, in the order of their arrival
	texts     int
	cases     map[alertCase]int
}

// newAlertDay starts the webhook, under the default rate limit.
func newAlertDay(w *workday, cases map[alertCase]int) *alertDay {
	d := &alertDay{workday: w, bot: w.addActor("alerts", "webhook", alertRooms...), posts: map[string][]*alertPost{}, cases: cases}
	d.people = []*actor{d.bot}
	for _, name := range []setting.Name{setting.RateBurst, setting.RateLines} {
		d.world.Set(name, setting.New().Get(name))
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
		err := bridgetest.ServeWebhook(d.t.Context(), config, l, "secret", alertRooms...)
		if d.t.Context().Err() == nil {
			d.t.Errorf("the webhook has ended: %v", err)
		}
	})
	return d
}

// play returns when the faults are over and the rooms are quiet.
func (d *alertDay) play() {
	d.spawn(func() {
		d.send(alertRooms[0], d.newText(1, 1), maxAlertDay) // the bot has logged in after this
		d.repeat(100, 1500, func() { d.startSender(d.anyText()) })
		d.repeat(5000, 30_000, d.storm)
		d.repeat(500, 4000, func() {
			oneOf(d.workday, d.killNode, d.holdCommits, d.loseConnection, d.loseResult, d.fillDisks, d.slowMode)()
		})
		if d.hasFlood() {
			d.flood()
		}
		d.awaitSilence()
	})
	d.run()
}

// awaitSilence pauses until the other scripts have ended and nothing has been said for two minutes. Its short steps
// keep cluster time running.
func (d *alertDay) awaitSilence() {
	for since := time.Now(); time.Since(since) < 2*time.Minute; {
		before := d.cursor
		d.pause(1000, 1000)
		if len(d.scripts) > 1 || d.cursor != before {
			since = time.Now()
		}
		if time.Since(d.start) > maxAlertDay {
			d.t.Error("the webhook does not stop talking")
			return
		}
	}
}

// newText returns a text whose words are in no other.
func (d *alertDay) newText(lines, wordsInLine int) string {
	d.texts++
	all := make([]string, lines)
	for line := range all {
		for word := range wordsInLine {
			all[line] += fmt.Sprintf("t%dw%d ", d.texts, line*wordsInLine+word)
		}
	}
	return strings.Join(all, "\n")
}

// anyText returns a repeated text or a new one, which may need several messages.
func (d *alertDay) anyText() string {
	switch {
	case d.chance(50):
		return oneOf(d.workday, "DOWN", "UP")
	case d.chance(10):
		return d.newText(55+d.rand.IntN(100), 2)
	case d.chance(10):
		return d.newText(1, 400+d.rand.IntN(800))
	}
	return d.newText(1+d.rand.IntN(3), 3)
}

func (d *alertDay) storm() {
	for range 20 + d.rand.IntN(60) {
		d.startSender(d.anyText())
	}
}

// hasFlood is true for few seeds, because a flood takes long.
func (d *alertDay) hasFlood() bool { return d.seed%usualSeeds == 0 }

// flood overfills the queue of a room.
func (d *alertDay) flood() {
	d.pause(1000, 30_000)
	for sent := 0; sent < floodBytes; {
		text := strings.ReplaceAll(d.newText(4, 1), " ", strings.Repeat("x", 3900))
		sent += len(text)
		d.spawn(func() { d.send(alertRooms[0], text, time.Second) })
	}
}

// startSender adds a script that posts a text. It may hang up early, and it may retry.
func (d *alertDay) startSender(text string) {
	room, retries := oneOf(d.workday, alertRooms...), oneOf(d.workday, 0, 0, 1, 3)
	patience := oneOf(d.workday, 50*time.Millisecond, 3*time.Second, 30*time.Second, maxAlertDay)
	d.spawn(func() {
		for ; !d.send(room, text, patience) && retries > 0; retries-- {
			d.cases[alertRetried]++
			d.pause(100, 5000)
		}
	})
}

// send makes one request, and reports whether it got 200. The webhook has read it before another script continues.
func (d *alertDay) send(room, text string, patience time.Duration) bool {
	p := &alertPost{number: len(d.posts[room]), text: text, before: len(d.world.Said(room))}
	d.posts[room] = append(d.posts[room], p)
	d.record(d.people, "%s: %s is sent", room, p)
	var ended atomic.Bool
	d.running.Go(func() {
		p.status = d.request(fmt.Sprintf(`{"channel":%q,"text":%q}`, room, text), patience)
		p.after = len(d.world.Said(room))
		ended.Store(true)
	})
	for ms := 100; ; ms *= 2 {
		d.pause(ms, ms)
		if ended.Load() {
			break
		}
	}
	outcome := map[int]alertCase{0: alertAbandoned, http.StatusOK: alertAccepted, http.StatusServiceUnavailable: alertDeferred}[p.status]
	d.cases[outcome]++
	d.record(d.people, "%s: %s %s", room, p, outcome)
	return p.status == http.StatusOK
}

// request returns the status of a post, or zero if the sender hangs up. The most patient senders must get a status.
func (d *alertDay) request(body string, patience time.Duration) int {
	sender := http.Client{Transport: d.transport, Timeout: patience}
	answer, err := sender.Post("http://webhook.invalid/secret", "application/json", strings.NewReader(body))
	if err != nil {
		if patience == maxAlertDay {
			d.t.Errorf("%.50s has no answer: %v", body, err)
		}
		return 0
	}
	defer answer.Body.Close()
	retriable := answer.StatusCode == http.StatusServiceUnavailable && answer.Header.Get("Retry-After") != ""
	if answer.StatusCode != http.StatusOK && !retriable {
		why, _ := io.ReadAll(answer.Body)
		d.t.Errorf("%.50s has the answer %s: %s", body, answer.Status, why)
	}
	return answer.StatusCode
}

// endure pauses for the duration of a fault, which may be longer than the webhook lets a sender wait.
func (d *alertDay) endure(fault string) {
	d.record(d.people, "%s", fault)
	d.pause(500, oneOf(d.workday, 3000, 30_000))
	d.record(d.people, "the fault ends")
}

func (d *alertDay) holdCommits() {
	d.world.Hold()
	d.endure("commits wait")
	d.world.Release()
}

// loseConnection lets the bot's requests reach its node, and drops the answers with the connection.
func (d *alertDay) loseConnection() {
	conn := d.link(d.bot).conn
	if conn == nil {
		return
	}
	before := len(d.world.Said(alertRooms[0]))
	conn.Suspend(true)
	d.endure("the bot receives nothing")
	if d.link(d.bot).conn == conn && len(d.world.Said(alertRooms[0])) > before {
		d.cases[alertAnswerLost]++
	}
	conn.Close()
	conn.Suspend(false)
}

func (d *alertDay) loseResult() {
	d.record(d.people, "the node does not learn the result of the next command")
	d.world.LoseAnswer.Store(true)
}

func (d *alertDay) fillDisks() {
	d.world.DeclinePosts.Store(new(session.ErrDiskFull))
	d.endure("the disks are full")
	d.world.DeclinePosts.Store(nil)
}

func (d *alertDay) slowMode() {
	room := oneOf(d.workday, alertRooms...)
	d.commit(d.boss, fsm.SetSlow{Room: room, Span: 5 * id.Second})
	d.endure(room + " is in slow mode")
	d.commit(d.boss, fsm.SetSlow{Room: room})
}
