package webhook

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"moniker/sshfront/bot/client"
)

const path = "/0123456789abcdef"

// fixture is a Handler and its cluster. The cluster remembers no request id, so each repeated request shows.
type fixture struct {
	*testing.T
	handler *Handler

	mu     sync.Mutex
	before func(n int) error // is called before request number n is accepted
	calls  int
	said   []string
}

func inFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, before: func(int) error { return nil }}
		f.handler = New(f, client.Event{MaxText: 100, MaxLines: 2}, path[1:], []string{"#ops", "#builds"})
		var running sync.WaitGroup
		running.Go(func() { f.handler.queue.run(t.Context()) })
		t.Cleanup(running.Wait)
		test(f)
	})
}

func (f *fixture) Do(_ context.Context, r client.Request) (client.Event, error) {
	if r.Do != "say" || !r.Verbatim || r.ID == "" {
		f.Errorf("the request is %+v", r)
	}
	f.calls++
	err := f.before(f.calls)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.said = append(f.said, r.Room+" "+r.Text)
	}
	return client.Event{}, err
}

// outage makes the cluster silent until the result is called.
func (f *fixture) outage() (end func()) {
	over := make(chan struct{})
	f.before = func(int) error { <-over; return nil }
	return func() { close(over); synctest.Wait() }
}

func (f *fixture) send(ctx context.Context, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	f.handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(body)))
	return w
}

func (f *fixture) post(text string, status int) *httptest.ResponseRecorder {
	f.Helper()
	w := f.send(f.Context(), fmt.Sprintf(`{"text":%q}`, text))
	if w.Code != status || status == 200 && w.Body.String() != "ok" {
		f.Errorf("%q: got %d %q, want %d", text, w.Code, w.Body, status)
	}
	return w
}

func (f *fixture) wantSaid(want ...string) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.said, want) {
		f.Errorf("said %q, want %q", f.said, want)
	}
}

func TestWrongRequestsAreRefused(t *testing.T) {
	inFixture(t, func(f *fixture) {
		unread := iotest.ErrReader(io.ErrUnexpectedEOF) // reading it makes the status 400
		large := strings.Repeat(" ", maxBody+1)
		for _, c := range []struct {
			method, path string
			body         io.Reader
			status       int
			text         string
		}{
			{"POST", "/", unread, 404, ""},
			{"GET", path + "x", unread, 404, ""},
			{"POST", path[:10], unread, 404, ""},
			{"GET", path, unread, 405, ""},
			{"POST", path, unread, 400, "incomplete"},
			{"POST", path, strings.NewReader(large), 413, ""},
			{"POST", path, io.MultiReader(strings.NewReader(large)), 413, ""}, // without a length
			{"POST", path, strings.NewReader("hello"), 400, "JSON object"},
			{"POST", path, strings.NewReader(`payload=[1]`), 400, "JSON object"},
			{"POST", path, strings.NewReader(`{"text":"a"} x`), 400, "invalid"},
			{"POST", path, strings.NewReader(`{"text":" \u200b\n"}`), 400, "nothing to show"},
			{"POST", path + "/?a=b", strings.NewReader(`{"text":"a"}`), 200, "ok"},
		} {
			w := httptest.NewRecorder()
			f.handler.ServeHTTP(w, httptest.NewRequest(c.method, c.path, c.body))
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
				f.Errorf("%s %s: got %d %q, want %d %q", c.method, c.path, w.Code, w.Body, c.status, c.text)
			}
		}
		f.wantSaid("#ops a")
	})
}

func TestChannelPicksOnlyAListedRoom(t *testing.T) {
	inFixture(t, func(f *fixture) {
		for _, channel := range []string{"#builds", "Builds", "#lobby", "DEPLOYMENTS", ""} {
			f.send(f.Context(), fmt.Sprintf(`{"text":"a","channel":%q}`, channel))
		}
		f.wantSaid("#builds a", "#builds a", "#ops a", "#ops a", "#ops a")
	})
}

func TestTextForAUserIsNotSaidInARoom(t *testing.T) {
	inFixture(t, func(f *fixture) {
		for _, channel := range []string{`"@bob"`, `" @bob"`, `"＠bob"`, `"@ops"`, `"<@U024BE7LH>"`, `"U024BE7LH"`, `"D024BE91L"`, `"#ops,@bob"`, `["@bob"]`} {
			w := f.send(f.Context(), `{"text":"your code is 4711","channel":`+channel+`}`)
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "names a user") {
				f.Errorf("%s: got %d %q", channel, w.Code, w.Body)
			}
		}
		f.wantSaid()
	})
}

func TestRefusalsOfTheClusterBecomeStatuses(t *testing.T) {
	for code, status := range map[string]int{"muted": 403, "read-only": 403, "not in room": 403, "slow mode": 429, "too long": 400, "unreachable": 503} {
		inFixture(t, func(f *fixture) {
			f.before = func(int) error { return &client.Error{Code: code, Text: "Why.", Wait: 2100 * time.Millisecond} }
			if w := f.post("a", status); (w.Body.String() == "Why.\n") == (code == "not in room") || status == 429 && w.Header().Get("Retry-After") != "3" {
				f.Errorf("%s: got %q with %v", code, w.Body, w.Header())
			}
		})
	}
}

func TestRetryAfter503IsSaidOnce(t *testing.T) {
	inFixture(t, func(f *fixture) {
		end := f.outage()
		for range 2 * retryTime / answerTime {
			f.post("a", 503)
		}
		end()
		f.post("a", 200)
		f.wantSaid("#ops a")
		f.post("a", 200)
		f.wantSaid("#ops a", "#ops a")
	})
}

func TestRetryAfterHangingUpIsSaidOnce(t *testing.T) {
	inFixture(t, func(f *fixture) {
		end := f.outage()
		ctx, hangUp := context.WithCancel(f.Context())
		time.AfterFunc(time.Second, hangUp)
		f.send(ctx, `{"text":"a"}`)
		time.AfterFunc(time.Second, end)
		f.post("a", 200)
		f.wantSaid("#ops a")
	})
}

func TestPostsWithoutARetryAreForgotten(t *testing.T) {
	inFixture(t, func(f *fixture) {
		end := f.outage()
		f.post("a", 503)
		end()
		time.Sleep(retryTime + time.Second)
		f.post("a", 200)
		f.wantSaid("#ops a", "#ops a")

		for range 2 * maxUnsettled {
			f.handler.queue.remember(&post{})
		}
		if n := len(f.handler.queue.unsettled); n != maxUnsettled {
			f.Errorf("%d posts are remembered", n)
		}
	})
}

func TestRetryContinuesASplitText(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.before = func(n int) error {
			if n == 2 {
				return &client.Error{Code: "slow mode"}
			}
			return nil
		}
		f.post("1\n2\n3\n4\n5", 429)
		f.post("1\n2\n3\n4\n5", 200)
		f.wantSaid("#ops 1\n2", "#ops 3\n4", "#ops 5")
	})
}

func TestFloodIsRefusedAtOnce(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.before = func(n int) error { // the default rate
			if n > burst {
				time.Sleep(time.Second)
			}
			return nil
		}
		var senders sync.WaitGroup
		for i := range 300 {
			senders.Go(func() {
				began := time.Now()
				w := f.send(f.Context(), fmt.Sprintf(`{"text":%d}`, i))
				atOnce := w.Code == 429 && time.Since(began) == 0 && w.Header().Get("Retry-After") != ""
				if w.Code != 200 && (i < burst+maxWaiting || !atOnce) {
					f.Errorf("post %d: got %d after %v", i, w.Code, time.Since(began))
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		senders.Wait()
	})
}

func TestFullQueueInAnOutageAnswers503(t *testing.T) {
	inFixture(t, func(f *fixture) {
		defer f.outage()()
		for i := range maxWaiting + burst {
			f.post(fmt.Sprint(i), 503)
		}
		began := time.Now()
		f.post("one more", 503)
		if time.Since(began) > 0 {
			f.Error("the post has waited")
		}
	})
}

func TestTextThatComesAgainAfterAnotherIsSaidAgain(t *testing.T) {
	inFixture(t, func(f *fixture) {
		end := f.outage()
		f.post("down", 503)
		end()
		f.post("up", 200)
		f.post("down", 200)
		f.wantSaid("#ops down", "#ops up", "#ops down")
	})
}

func TestBodiesBeyondTheLimitAreNotRead(t *testing.T) {
	inFixture(t, func(f *fixture) {
		slow, rest := io.Pipe()
		defer rest.Close()
		for range maxReading {
			go f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path, slow))
		}
		synctest.Wait()
		f.post("a", 429)
		rest.Close()
		synctest.Wait()
		f.post("a", 200)
	})
}

func TestTextIsSplitAgainWhenTheLimitWasLowered(t *testing.T) {
	inFixture(t, func(f *fixture) {
		f.handler.SetLimits(client.Event{MaxText: 4000})
		f.before = func(n int) error { return map[int]error{1: &client.Error{Code: "too long"}}[n] }
		a, b := strings.Repeat("a", 80), strings.Repeat("b", 80)
		f.post(a+" "+b, 200)
		f.wantSaid("#ops "+a, "#ops "+b)
		if n := f.handler.queue.waiting; n != 0 {
			f.Errorf("%d messages wait", n)
		}
	})
}

func TestSplittingMakesNoHere(t *testing.T) {
	for n := 90; n < 105; n++ {
		for _, part := range (limits{100, 2}).split(strings.Repeat("x", n) + "@herex") {
			if strings.HasSuffix(part, "@here") || strings.HasPrefix(part, "@here") {
				t.Errorf("after %d letters a part is %q", n, part)
			}
		}
	}
}

func TestTablesAndFallbacksAreShown(t *testing.T) {
	_, text, err := translate([]byte(`{"blocks":[{"type":"table","rows":[[{"type":"raw_text","text":"a"},{"type":"raw_text","text":"b"}]]}],
		"attachments":[{"fallback":"c","footer":"d"}]}`))
	if text != "a | b\nc\nd" {
		t.Errorf("%q, %v", text, err)
	}
}
