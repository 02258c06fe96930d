package webhook

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func readBody(body, contentType string) (string, error) {
	r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Content-Type", contentType)
	_, c, err := newBodyReader().read(httptest.NewRecorder(), r)
	return c.text, err
}

// echoServer is an in-memory listener for an HTTP server that runs in virtual time. The server responds to each post
// with the post's text or the read error.
type echoServer chan net.Conn

func startEchoServer(t *testing.T) echoServer {
	bodies := newBodyReader()
	server := &http.Server{ReadTimeout: readTimeout}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, c, err := bodies.read(w, r)
		if err != nil {
			c.text = err.Error()
		}
		fmt.Fprint(w, c.text)
	})
	s := make(echoServer)
	go server.Serve(s)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s echoServer) Accept() (net.Conn, error) {
	if conn, ok := <-s; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (s echoServer) Close() error {
	close(s)
	return nil
}

func (s echoServer) Addr() net.Addr { return &net.TCPAddr{} }

// post sends an HTTP request slowly and returns the response body. It first writes the given number of spaces as the
// start of the body. It then pauses, and finally writes a JSON message with the text "a".
func (s echoServer) post(spaces int, pause time.Duration) string {
	const message = `{"text":"a"}`
	conn, accepted := net.Pipe()
	defer conn.Close()
	s <- accepted
	fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", spaces+len(message), strings.Repeat(" ", spaces))
	defer time.AfterFunc(pause, func() { fmt.Fprint(conn, message) }).Stop()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err.Error()
	}
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

func TestConcurrentSlowPostsAreAllRead(t *testing.T) {
	const pause = readTimeout - time.Second
	for _, c := range []struct {
		posts, blanks int
		want          time.Duration
	}{{1000, 1, pause}, {5 * maxLargeBodies, 2 * smallBody, 5 * pause}} {
		synctest.Test(t, func(t *testing.T) {
			s, began := startEchoServer(t), time.Now()
			var senders sync.WaitGroup
			for range c.posts {
				senders.Go(func() {
					if got := s.post(c.blanks, pause); got != "a" {
						t.Errorf("the post got %q, want its text accepted", got)
					}
				})
			}
			synctest.Wait()
			if got := s.post(0, 0); got != "a" || time.Since(began) > 0 {
				t.Errorf("a fast post got %q after %v", got, time.Since(began))
			}
			senders.Wait()
			if took := time.Since(began); took != c.want {
				t.Errorf("%d posts took %v, want %v", c.posts, took, c.want)
			}
		})
	}
}

func TestStalledUploadDoesNotBlockOtherLargePostsForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startEchoServer(t)
		for range maxLargeBodies + 1 {
			if got := s.post(2*smallBody, time.Hour); !strings.Contains(got, "incomplete") {
				t.Errorf("the post got %q, want it refused as incomplete", got)
			}
		}
		synctest.Sleep(time.Second) // net/http waits before it closes a connection whose request it has not read
	})
}

func TestBodyWithThousandsOfAlertsIsReadCompletely(t *testing.T) {
	want := strings.Repeat(strings.Repeat("full, ", 70)+"\n", 3000) + "end"
	if got, err := readBody(fmt.Sprintf(`{"text":%q}`, want), ""); got != want {
		t.Errorf("got %d of %d bytes, %v", len(got), len(want), err)
	}
}

func TestSecretPathAcceptsMattermostHooksPrefix(t *testing.T) {
	for secret, paths := range map[string]map[string]bool{
		"/s":       {"/s": true, "/hooks/s": true, "/hooks/s/": true, "/hooks": false, "/hookss": false, "/hooks/hooks/s": false},
		"/hooks/s": {"/hooks/s": true, "/hooks/hooks/s": true, "/s": false},
	} {
		for path, want := range paths {
			if got := (&Handler{pathHash: hashPath(secret)}).isSecretPath(path); got != want {
				t.Errorf("%s for the secret %s: got %v", path, secret, got)
			}
		}
	}
}
