package webhook

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
)

// start posts texts in their order, without waiting for the answers.
func (f *fixture) start(status int, texts ...string) (wait func()) {
	var senders sync.WaitGroup
	for _, text := range texts {
		senders.Go(func() { f.post(text, status) })
		synctest.Wait()
	}
	return senders.Wait
}

// pace makes the cluster take one message a second.
func (f *fixture) pace() {
	f.answer(func(context.Context, client.Request) error {
		time.Sleep(time.Second)
		return nil
	})
}

// abandon posts a text as a sender that does not wait for the answer.
func (f *fixture) abandon(text string) {
	ctx, hangUp := context.WithCancel(f.Context())
	hangUp()
	f.send(ctx, fmt.Sprintf(`{"text":%q}`, text))
	synctest.Wait()
}

// room returns all that was said, a line for each line.
func (f *fixture) room() string {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.ReplaceAll(strings.Join(f.said, "\n"), "#ops ", "")
}

func TestWaitingPostsShareMessagesInOrder(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.pace()
		long := strings.Repeat("ä", 99)
		f.start(200, "a", "b", "c", "d", "1\n2", "3\n4\n5", "e", "f", long)()
		f.wantSaid("#ops a", "#ops b\nc", "#ops d", "#ops 1\n2", "#ops 3\n4", "#ops 5\ne", "#ops f", "#ops "+long)
	})
}

func TestRepeatedTextIsSaidAgainAfterAnOutage(t *testing.T) {
	inFixture(t, func(f *fixture) {
		end := f.outage()
		f.post("down", 503)
		f.abandon("up")
		end()
		f.post("down", 200)
		f.post("down", 200)
		f.wantSaid("#ops down", "#ops up", "#ops down", "#ops down")
	})
}

func TestSendersWaitWhileTheQueueMoves(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.pace()
		var texts []string
		for i := range 200 {
			texts = append(texts, fmt.Sprint(i))
		}
		f.start(200, texts...)()
		if got := f.room(); got != strings.Join(texts, "\n") {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestFullQueueRefusesAloud(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		end := f.outage()
		const size = 2048
		text := strings.Repeat("x", size-postBytes)
		for range maxQueued / size {
			f.abandon(text)
		}
		began := time.Now()
		for range 3 {
			if w := f.post("more", 503); w.Header().Get("Retry-After") == "" || time.Since(began) > 0 {
				f.Errorf("got %v after %v", w.Header(), time.Since(began))
			}
		}
		f.wantLogged(3, "refused with 503")
		end()
		f.post("later", 200)
		want := "..[The webhook has refused 3 posts. Its log says why.]\n" + strings.Repeat(".", maxQueued/size-2) + "later"
		if got := strings.ReplaceAll(f.room(), text+"\n", "."); got != want {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestNoticesCountAllRefusalsAndLetPostsMove(t *testing.T) {
	q, small := newQueue(), limits{minText, 1}
	refused, told, said := 0, 0, 0
	for round := 0; ; round++ {
		for round < 100 {
			if _, err := q.add(strings.Repeat("x", minText)); err != nil {
				refused++
				break
			}
		}
		m, ok := q.next(small)
		if !ok {
			break
		}
		q.accepted(m)
		var n int
		if _, err := fmt.Sscanf(m.text, "[The webhook has refused %d", &n); err != nil && round < 100 {
			said++
		}
		told += n
	}
	if told != refused || said < 50 || q.bytes != 0 {
		t.Errorf("%d of %d refusals are told, %d of the first 100 messages are posts, and %d bytes are left", told, refused, said, q.bytes)
	}
}

func TestRoomLearnsOfPostsThatTheClusterHasRefused(t *testing.T) {
	for code, status := range map[string]int{"muted": 403, "read-only": 403, "not in room": 403, "too long": 400, "bad request": 400} {
		inFixture(t, func(f *fixture) {
			f.refuse(&client.Error{Code: code, Text: "Why."})
			w := f.post("1\n2\n3", status)
			if (w.Body.String() == "Why.\n") == (code == "not in room") {
				f.Errorf("%s: got %q", code, w.Body)
			}
			f.wantLogged(1, "#ops: 1 post refused. "+w.Body.String())
			f.refuse(nil)
			f.post("b", 200)
			f.wantSaid("#ops b", "#ops [The webhook has refused 1 post. Its log says why.]")
		})
	}
}

func TestPostOutlastsARefusalThatPasses(t *testing.T) {
	for _, code := range []string{"unreachable", "session ended"} {
		inFixture(t, func(f *fixture) {
			f.answer(func(_ context.Context, r client.Request) error {
				if r.Room == "#ops" {
					return &client.Error{Code: code, Text: "Why.", Wait: time.Hour}
				}
				return nil
			})
			if w := f.post("a", 503); !strings.HasPrefix(w.Body.String(), "Why. The post waits") {
				f.Errorf("%s: got %q", code, w.Body)
			}
			f.send(f.Context(), `{"text":"other room","channel":"builds"}`)
			f.wantLogged(1, "#ops: posts wait. Why.")
			f.refuse(nil)
			f.post("b", 200)
			f.wantSaid("#builds other room", "#ops a\nb")
		})
	}
}

func TestSenderWaitsThroughSlowModeAndAStopDoesNot(t *testing.T) {
	inFixture(t, func(f *fixture) {
		slow := &client.Error{Code: "slow mode", Text: "Why.", Wait: time.Hour}
		f.refuse(slow)
		time.AfterFunc(time.Minute, func() { f.refuse(nil) })
		f.start(200, "a", "b")()
		f.wantLogged(1, "#ops: posts wait. Why.")
		f.wantSaid("#ops a\nb")

		f.refuse(slow)
		defer f.start(503, "c")()
		f.stop()
		f.wantLogged(1, "#ops: 1 post dropped")
	})
}

func TestRefusedTextDoesNotCostItsNeighbours(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		f.answer(func(_ context.Context, r client.Request) error {
			time.Sleep(time.Second)
			if strings.Contains(r.Text, "bad") {
				return &client.Error{Code: "bad request"}
			}
			return nil
		})
		for _, wait := range []func(){f.start(200, "a", "b"), f.start(400, "bad"), f.start(200, "c")} {
			wait()
		}
		f.wantSaid("#ops a", "#ops b", "#ops c")
	})
}

func TestTextIsSplitAgainWhenTheLimitWasLowered(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		f.answer(func(_ context.Context, r client.Request) error {
			time.Sleep(time.Second)
			if len(r.Text) > minText {
				return &client.Error{Code: "too long"}
			}
			return nil
		})
		a, b := strings.Repeat("a", 80), strings.Repeat("b", 80)
		f.start(200, "first", a+strings.Repeat(" ", 102)+b+strings.Repeat("\n ", 30), a)()
		if got := strings.Fields(f.room()); strings.Join(got, " ") != "first "+a+" "+b+" "+a {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestGroupOf500AlertsIsSaidWhole(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		text := "[FIRING:500]" + strings.Repeat("\nA host is down.\n"+strings.Repeat("x", 120), 500)
		f.post(text, 200)
		if got := f.room(); got != text {
			f.Errorf("the room has %d of %d bytes", len(got), len(text))
		}
	})
}

func TestNoteOfTheClusterIsLogged(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.note = "@here alerted nobody."
		f.post("<!here>", 200)
		f.wantLogged(1, "#ops: @here alerted nobody.")
	})
}

func TestQueuedPostsAreSaidBeforeAStop(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.pace()
		for range 100 {
			f.abandon("x")
		}
		time.AfterFunc(time.Second, func() { f.post("late", 503) })
		f.stop()
		if room := f.room(); strings.Count(room, "x") != 100 || !strings.Contains(room, "refused 1 post") {
			f.Errorf("the room has %q", room)
		}
	})
}

func TestRoomLearnsOfRefusalsWithoutAFurtherPost(t *testing.T) {
	for _, then := range []func(*fixture){
		func(*fixture) { time.Sleep(noticeInterval) },
		func(f *fixture) { f.stop() },
	} {
		inFixture(t, func(f *fixture) {
			f.refuse(&client.Error{Code: "muted"})
			f.post("a", 403)
			time.Sleep(time.Hour + time.Second)
			f.refuse(nil)
			then(f)
			f.wantSaid("#ops [The webhook has refused 1 post. Its log says why.]")
			f.wantLogged(1, "refused")
		})
	}
}

func TestStopInAnOutageLogsTheLoss(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.outage()
		f.abandon("a")
		defer f.start(503, "b")()
		f.stop()
		f.wantLogged(1, "#ops: 2 posts dropped")
	})
}
