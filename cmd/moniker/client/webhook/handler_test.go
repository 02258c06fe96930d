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

const secretPath = "/0123456789abcdef"

// fixture is a Handler with a fake cluster. The cluster does not deduplicate requests, so every repeated request is
// visible to the test.
type fixture struct {
	*testing.T
	handler *Handler
	stop    func() // stops the workers and waits for them to exit

	mu           sync.Mutex
	requestHook  func(context.Context, client.Request) error // called for each request; an error refuses the request
	responseText string                                      // text included in every response from the cluster
	visible      []client.Place                              // the rooms that the bot can see
	logged       strings.Builder
	sent         []string
}

func runWithFixture(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t}
		f.setClusterError(nil)
		f.setVisibleRooms(client.Place{Room: "#ops"}, client.Place{Room: "#builds"})
		f.handler = New(f, client.Event{MaxText: 100, MaxLines: 2}, secretPath[1:], []string{"#ops", "#builds"}, f)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { f.handler.runWorkers(ctx) })
		f.stop = func() {
			cancel()
			running.Wait()
		}
		defer f.stop()
		synctest.Wait() // for the first query
		test(f)
	})
}

func (f *fixture) Do(ctx context.Context, r client.Request) (client.Event, error) {
	if r.Do != "say" || !r.Verbatim || isBlank(r.Text) {
		f.Errorf("the request is %+v", r)
	}
	f.mu.Lock()
	hook := f.requestHook
	f.mu.Unlock()
	err := hook(ctx, r)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.sent = append(f.sent, r.Room+" "+r.Text)
	}
	return client.Event{Text: f.responseText}, err
}

// Write captures the Handler's log output.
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

func (f *fixture) setRequestHook(hook func(context.Context, client.Request) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requestHook = hook
}

func (f *fixture) setClusterError(err error) {
	f.setRequestHook(func(context.Context, client.Request) error { return err })
}

// startOutage makes the cluster stop responding until the returned function is called.
func (f *fixture) startOutage() (end func()) {
	over := make(chan struct{})
	f.setRequestHook(func(ctx context.Context, _ client.Request) error {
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
	f.handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, secretPath, strings.NewReader(body)))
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

func (f *fixture) wantSent(want ...string) {
	f.Helper()
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.sent, want) {
		f.Errorf("said %q, want %q", f.sent, want)
	}
}

func TestInvalidRequestsAreRefused(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		unread := iotest.ErrReader(io.ErrUnexpectedEOF) // reading this body fails with status 400, so any other status proves that the handler did not read it
		large := strings.Repeat(" ", maxBody+1)
		for _, c := range []struct {
			method, path string
			body         io.Reader
			status       int
			text         string
		}{
			{"POST", "/", unread, 404, ""},
			{"GET", secretPath + "x", unread, 404, ""},
			{"POST", secretPath[:10], unread, 404, ""},
			{"GET", secretPath, unread, 405, ""},
			{"POST", secretPath, unread, 400, "incomplete"},
			{"POST", secretPath, strings.NewReader(large), 413, ""},
			{"POST", secretPath, io.MultiReader(strings.NewReader(large)), 413, ""}, // no Content-Length
			{"POST", secretPath, strings.NewReader("hello"), 400, "JSON object"},
			{"POST", secretPath, strings.NewReader(`payload=[1]`), 400, "JSON object"},
			{"POST", secretPath, strings.NewReader(`{"text":"a"} x`), 400, "invalid"},
			{"POST", secretPath, strings.NewReader(`{"text":" \u200b\n"}`), 400, "nothing to show"},
			{"POST", secretPath + "/?a=b", strings.NewReader(`{"text":"a"}`), 200, "ok"},
		} {
			w := httptest.NewRecorder()
			f.handler.ServeHTTP(w, httptest.NewRequest(c.method, c.path, c.body))
			if w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
				f.Errorf("%s %s: got %d %q, want %d %q", c.method, c.path, w.Code, w.Body, c.status, c.text)
			}
		}
		f.wantSent("#ops a")
	})
}

func TestChannelFieldSelectsOnlyConfiguredRooms(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		for _, channel := range []string{"#builds", "Builds", "#lobby", "DEPLOYMENTS", ""} {
			f.send(f.Context(), fmt.Sprintf(`{"text":"a","channel":%q}`, channel))
		}
		f.wantSent("#builds a", "#builds a", "#ops a", "#ops a", "#ops a")
	})
}

func TestPostAddressedToUserIsRefused(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		for _, channel := range []string{`"@bob"`, `" @bob"`, `"＠bob"`, `"@ops"`, `"<@U024BE7LH>"`, `"U024BE7LH"`, `"D024BE91L"`, `"#ops,@bob"`, `["@bob"]`} {
			w := f.send(f.Context(), `{"text":"your code is 4711","channel":`+channel+`}`)
			if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "names a user") {
				f.Errorf("%s: got %d %q", channel, w.Code, w.Body)
			}
		}
		f.wantSent()
	})
}

func TestRefusedRequestsAreLogged(t *testing.T) {
	runWithFixture(t, func(f *fixture) {
		for range 3 {
			f.send(f.Context(), "{")
			f.handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, secretPath+"x", nil))
		}
		f.wantLogged(3, "refused with 400")
		f.wantLogged(1, "refused with 404")
		f.wantLogged(0, secretPath)
	})
}

func TestShutdownIsNotBlockedByUnreadHTTPResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		l, ended := make(echoServer), make(chan error, 1)
		go func() { ended <- New(nil, client.Event{}, secretPath[1:], []string{"#ops"}, io.Discard).Serve(ctx, l) }()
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

func TestSplittingTextDoesNotCreateAtHereMention(t *testing.T) {
	for n := 90; n < 105; n++ {
		for _, part := range (limits{100, 2}).split(strings.Repeat("x", n) + "@herex") {
			if strings.HasSuffix(part, "@here") || strings.HasPrefix(part, "@here") {
				t.Errorf("after %d letters a part is %q", n, part)
			}
		}
	}
}

func TestSlackTablesAndFallbackTextsAreRendered(t *testing.T) {
	text, err := readBody(`{"blocks":[{"type":"table","rows":[[{"type":"raw_text","text":"a"},{"type":"raw_text","text":""},{"type":"raw_text","text":"b"}]]}],
		"attachments":[{"fallback":"c","footer":"d"}]}`, "")
	if text != "a |  | b\nc\nd" {
		t.Errorf("the text is %q, %v, want the main text, the fallback and the footer on a line each", text, err)
	}
}
