package webhook

import (
	"context"
	"fmt"
	"io"
	"net"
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
	stop    func() // returns when the speakers have ended

	mu     sync.Mutex
	before func(context.Context, client.Request) error // is called before a request is accepted
	note   string                                      // of each answer
	logged strings.Builder
	said   []string
}

func inFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t}
		f.refuse(nil)
		f.handler = New(f, client.Event{MaxText: 100, MaxLines: 2}, path[1:], []string{"#ops", "#builds"}, f)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { f.handler.speak(ctx) })
		f.stop = func() {
			cancel()
			running.Wait()
		}
		defer f.stop()
		test(f)
	})
}

func (f *fixture) Do(ctx context.Context, r client.Request) (client.Event, error) {
	if r.Do != "say" || !r.Verbatim || isBlank(r.Text) {
		f.Errorf("the request is %+v", r)
	}
	f.mu.Lock()
	before := f.before
	f.mu.Unlock()
	err := before(ctx, r)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.said = append(f.said, r.Room+" "+r.Text)
	}
	return client.Event{Text: f.note}, err
}

// Write takes the log.
func (f *fixture) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.logged.Write(p)
}

func (f *fixture) wantLogged(times int, text string) {
	f.Helper()
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if strings.Count(f.logged.String(), text) != times {
		f.Errorf("want %q %d times in the log:\n%s", text, times, &f.logged)
	}
}

func (f *fixture) answer(before func(context.Context, client.Request) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.before = before
}

func (f *fixture) refuse(err error) {
	f.answer(func(context.Context, client.Request) error { return err })
}

// outage makes the cluster silent until the result is called.
func (f *fixture) outage() (end func()) {
	over := make(chan struct{})
	f.answer(func(ctx context.Context, _ client.Request) error {
		select {
		case <-over:
		case <-ctx.Done():
		}
		return ctx.Err()
	})
	return func() {
		close(over)
		synctest.Wait()
	}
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
	synctest.Wait()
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

func TestRefusedRequestsAreLogged(t *testing.T) {
	inFixture(t, func(f *fixture) {
		for range 3 {
			f.send(f.Context(), "{")
			f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, path+"x", nil))
		}
		f.wantLogged(3, "refused with 400")
		f.wantLogged(1, "refused with 404")
		f.wantLogged(0, path)
	})
}

func TestUnreadAnswerDoesNotHoldUpAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		l, ended := make(echoServer), make(chan error, 1)
		go func() { ended <- New(nil, client.Event{}, path[1:], []string{"#ops"}, io.Discard).Serve(ctx, l) }()
		sender, server := net.Pipe()
		defer sender.Close()
		l <- server
		fmt.Fprint(sender, "GET / HTTP/1.0\r\n\r\n")
		synctest.Wait()
		stop()
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Minute):
			t.Error("the webhook has not stopped")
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
