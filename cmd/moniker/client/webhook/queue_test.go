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

// postAsync posts the texts in order without waiting for the responses. The returned function waits for them.
func (f *fixture) postAsync(status int, texts ...string) (wait func()) {
	var senders sync.WaitGroup
	for _, text := range texts {
		senders.Go(func() { f.post(text, status) })
		synctest.Wait()
	}
	return senders.Wait
}

// throttleCluster makes the cluster accept one message per second.
func (f *fixture) throttleCluster() {
	f.setRequestHook(func(context.Context, client.Request) error {
		time.Sleep(time.Second)
		return nil
	})
}

// postAndDisconnect posts a text as a sender that disconnects without waiting for the response.
func (f *fixture) postAndDisconnect(text string) {
	ctx, hangUp := context.WithCancel(f.Context())
	hangUp()
	f.send(ctx, fmt.Sprintf(`{"text":%q}`, text))
	synctest.Wait()
}

// transcript returns all messages that the cluster has accepted, joined by newlines.
func (f *fixture) transcript() string {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.ReplaceAll(strings.Join(f.sent, "\n"), "#ops ", "")
}

func TestQueuedPostsAreBatchedInOrder(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.throttleCluster()
		long := strings.Repeat("ä", 99)
		f.postAsync(200, "a", "b", "c", "d", "1\n2", "3\n4\n5", "e", "f", long)()
		f.wantSent("#ops a", "#ops b\nc", "#ops d", "#ops 1\n2", "#ops 3\n4", "#ops 5\ne", "#ops f", "#ops "+long)
	})
}

func TestRepeatedTextIsNotDeduplicatedAfterOutage(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		end := f.startOutage()
		f.post("down", 503)
		f.postAndDisconnect("up")
		end()
		f.post("down", 200)
		f.post("down", 200)
		f.wantSent("#ops down", "#ops up", "#ops down", "#ops down")
	})
}

func TestRequestsDoNotTimeOutWhileQueueMakesProgress(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.throttleCluster()
		var texts []string
		for i := range 200 {
			texts = append(texts, fmt.Sprint(i))
		}
		f.postAsync(200, texts...)()
		if got := f.transcript(); got != strings.Join(texts, "\n") {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestFullQueueRefusesPostsAndNotifiesRoom(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		end := f.startOutage()
		const size = 2048
		text := strings.Repeat("x", size-postOverhead)
		for range maxQueuedBytes / size {
			f.postAndDisconnect(text)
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
		want := "..[The webhook has refused 3 posts. Its log says why.]\n" + strings.Repeat(".", maxQueuedBytes/size-2) + "later"
		if got := strings.ReplaceAll(f.transcript(), text+"\n", "."); got != want {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestRefusalNoticesCountEveryRefusalWithoutStarvingPosts(t *testing.T) {
	q, small := newQueue(), limits{minTextLimit, 1}
	refused, reported, sent := 0, 0, 0
	for round := 0; ; round++ {
		for round < 100 {
			if _, _, err := q.add(content{text: strings.Repeat("x", minTextLimit)}); err != nil {
				refused++
				break
			}
		}
		m, ok := q.peekMessage(small)
		if !ok {
			break
		}
		q.markAccepted(m)
		var n int
		if _, err := fmt.Sscanf(m.text, "[The webhook has refused %d", &n); err != nil && round < 100 {
			sent++
		}
		reported += n
	}
	if reported != refused || sent < 50 || q.bytes != 0 {
		t.Errorf("%d of %d refusals are reported, %d of the first 100 messages are posts, and %d bytes are left", reported, refused, sent, q.bytes)
	}
}

func TestRoomIsNotifiedOfPostsRefusedByCluster(t *testing.T) {
	for code, status := range map[string]int{"muted": 403, "read-only": 403, "not in room": 403, "too long": 400, "bad request": 400} {
		runWithFixture(t, func(f *fixture) {
			f.setClusterError(&client.Error{Code: code, Text: "Why."})
			w := f.post("1\n2\n3", status)
			if (w.Body.String() == "Why.\n") == (code == "not in room") {
				f.Errorf("%s: got %q", code, w.Body)
			}
			f.wantLogged(1, "#ops: 1 post refused. "+w.Body.String())
			f.setClusterError(nil)
			f.post("b", 200)
			f.wantSent("#ops b", "#ops [The webhook has refused 1 post. Its log says why.]")
		})
	}
}

func TestPostIsRetriedAfterTemporaryRefusal(t *testing.T) {
	for _, code := range []string{"unreachable", "session ended"} {
		runWithFixture(t, func(f *fixture) {
			f.setRequestHook(func(_ context.Context, r client.Request) error {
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
			f.setClusterError(nil)
			f.post("b", 200)
			f.wantSent("#builds other room", "#ops a\nb")
		})
	}
}

func TestSlowModeBlocksRequestsButNotShutdown(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		slow := &client.Error{Code: "slow mode", Text: "Why.", Wait: time.Hour}
		f.setClusterError(slow)
		time.AfterFunc(time.Minute, func() { f.setClusterError(nil) })
		f.postAsync(200, "a", "b")()
		f.wantLogged(1, "#ops: posts wait. Why.")
		f.wantSent("#ops a\nb")

		f.setClusterError(slow)
		defer f.postAsync(503, "c")()
		f.stop()
		f.wantLogged(1, "#ops: 1 post dropped")
	})
}

func TestRefusedPostDoesNotFailOthersInBatch(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		f.setRequestHook(func(_ context.Context, r client.Request) error {
			time.Sleep(time.Second)
			if strings.Contains(r.Text, "bad") {
				return &client.Error{Code: "bad request"}
			}
			return nil
		})
		for _, wait := range []func(){f.postAsync(200, "a", "b"), f.postAsync(400, "bad"), f.postAsync(200, "c")} {
			wait()
		}
		f.wantSent("#ops a", "#ops b", "#ops c")
	})
}

func TestTextIsSplitAgainAfterLimitIsLowered(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		f.setRequestHook(func(_ context.Context, r client.Request) error {
			time.Sleep(time.Second)
			if len(r.Text) > minTextLimit {
				return &client.Error{Code: "too long"}
			}
			return nil
		})
		a, b := strings.Repeat("a", 80), strings.Repeat("b", 80)
		f.postAsync(200, "first", a+strings.Repeat(" ", 102)+b+strings.Repeat("\n ", 30), a)()
		if got := strings.Fields(f.transcript()); strings.Join(got, " ") != "first "+a+" "+b+" "+a {
			f.Errorf("the room has %q", got)
		}
	})
}

func TestGroupOf500AlertsIsNotTruncated(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{})
		text := "[FIRING:500]" + strings.Repeat("\nA host is down.\n"+strings.Repeat("x", 120), 500)
		f.post(text, 200)
		if got := f.transcript(); got != text {
			f.Errorf("the room has %d of %d bytes", len(got), len(text))
		}
	})
}

func TestWarningAboutAcceptedPostIsLogged(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.responseText = "@here alerted nobody."
		f.post("<!here>", 200)
		f.wantLogged(1, "#ops: @here alerted nobody.")
	})
}

func TestQueuedPostsAreSentBeforeShutdown(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.throttleCluster()
		for range 100 {
			f.postAndDisconnect("x")
		}
		time.AfterFunc(time.Second, func() { f.post("late", 503) })
		f.stop()
		if room := f.transcript(); strings.Count(room, "x") != 100 || !strings.Contains(room, "refused 1 post") {
			f.Errorf("the room has %q", room)
		}
	})
}

func TestRefusalNoticeIsSentEvenWithoutNewPosts(t *testing.T) {
	for _, then := range []func(*fixture){
		func(*fixture) { time.Sleep(noticeInterval) },
		func(f *fixture) { f.stop() },
	} {
		runWithFixture(t, func(f *fixture) {
			f.setClusterError(&client.Error{Code: "muted"})
			f.post("a", 403)
			time.Sleep(time.Hour + time.Second)
			f.setClusterError(nil)
			then(f)
			f.wantSent("#ops [The webhook has refused 1 post. Its log says why.]")
			f.wantLogged(1, "refused")
		})
	}
}

func TestPostsDroppedByShutdownDuringOutageAreLogged(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		f.startOutage()
		f.postAndDisconnect("a")
		defer f.postAsync(503, "b")()
		f.stop()
		f.wantLogged(1, "#ops: 2 posts dropped")
	})
}
