package monitor

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// startExporter serves two metrics until the test ends.
func startExporter(t *testing.T) (addr string, stop func()) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	e := NewExporter()
	e.Add(func() []Metric {
		return []Metric{
			{Name: "moniker_lines_total", Help: "lines said", Kind: Counter, Value: 7},
			{Name: "moniker_people", Help: "people who are here", Kind: Gauge, Value: 3},
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- e.Serve(ctx, l) }()
	stop = func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("it ended with %v", err)
		}
		done <- nil
	}
	t.Cleanup(stop)
	return l.Addr().String(), stop
}

func doRequest(t *testing.T, method, url string) (int, string) {
	t.Helper()
	r, err := http.NewRequest(method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	a, err := (&http.Client{Timeout: 10 * time.Second}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return a.StatusCode, string(body)
}

func TestMetricsAreServed(t *testing.T) {
	addr, _ := startExporter(t)
	status, text := doRequest(t, "GET", "http://"+addr+"/metrics")
	for _, line := range []string{
		"# HELP moniker_lines_total lines said\n# TYPE moniker_lines_total counter\nmoniker_lines_total 7\n",
		"# TYPE moniker_people gauge\nmoniker_people 3\n",
		"\ngo_goroutines ", "\nprocess_open_fds ",
	} {
		if status != 200 || !strings.Contains(text, line) {
			t.Errorf("%d, no %q in\n%s", status, line, text)
		}
	}
}

func TestOtherPathsAndMethodsAreRefused(t *testing.T) {
	addr, _ := startExporter(t)
	for _, path := range []string{"/", "/metrics/", "/debug/pprof/", "/metricsx", "//metrics"} {
		if status, _ := doRequest(t, "GET", "http://"+addr+path); status != 404 {
			t.Errorf("%s: %d", path, status)
		}
	}
	if status, _ := doRequest(t, "POST", "http://"+addr+metricsPath); status != 405 {
		t.Errorf("POST: %d", status)
	}
	long, err := http.Get("http://" + addr + metricsPath + "?" + strings.Repeat("x", 4*maxHeaderBytes))
	if err == nil { // an error is acceptable too, because the server may close the connection before the request is complete
		long.Body.Close()
		if long.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("a long request: %d", long.StatusCode)
		}
	}
}

// openStalledConns opens n connections that send text and then neither write nor read.
func openStalledConns(t *testing.T, addr string, n int, text string) (all []net.Conn) {
	t.Helper()
	for range n {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if _, err := io.WriteString(c, text); err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	return all
}

func TestIdleConnectionsDoNotBlockScrape(t *testing.T) {
	for _, text := range []string{"", "GET /metrics HTTP/1.1\r\nHost:", "GET /none HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n"} {
		addr, stop := startExporter(t)
		openStalledConns(t, addr, maxConns+10, text)
		if status, _ := doRequest(t, "GET", "http://"+addr+metricsPath); status != 200 {
			t.Errorf("after %q: %d", text, status)
		}
		stop() // stopping the server must not wait for the open connections
	}
}

func TestOldestConnectionIsEvictedAtLimit(t *testing.T) {
	l := &limitedListener{Listener: pipeListener{}, ctx: t.Context()}
	var all []*cancelingConn
	accept := func(n int) {
		for range n {
			c, _ := l.Accept()
			all = append(all, c.(*cancelingConn))
		}
	}
	accept(maxConns)
	all[5].Close()
	accept(3)
	for i, c := range all {
		if closed := c.ctx.Err() != nil; closed != (i < 2 || i == 5) {
			t.Errorf("connection %d is closed: %v", i, closed)
		}
	}
}

// pipeListener is a listener whose Accept immediately returns a new in-memory connection.
type pipeListener struct{ net.Listener }

func (pipeListener) Accept() (net.Conn, error) {
	c, _ := net.Pipe()
	return c, nil
}

// blockedResponseWriter simulates a client that does not read until the unblock channel is closed.
type blockedResponseWriter struct {
	http.ResponseWriter
	unblock chan struct{}
}

func (w blockedResponseWriter) Write(p []byte) (int, error) {
	<-w.unblock
	return len(p), nil
}

func TestSlowClientsDoNotBlockOtherScrapes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var renders atomic.Int64
		work, read := make(chan struct{}), make(chan struct{})
		defer close(read)
		page := limitConcurrency(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			renders.Add(1)
			<-work
			io.WriteString(w, "ok")
		}))
		for range 3 * maxConcurrentRenders {
			go page.ServeHTTP(blockedResponseWriter{httptest.NewRecorder(), read}, httptest.NewRequest("GET", "/", nil))
		}
		synctest.Wait()
		if renders.Load() != maxConcurrentRenders {
			t.Errorf("%d answers are made at a time", renders.Load())
		}
		closed, cancel := context.WithCancel(t.Context())
		cancel()
		gone := httptest.NewRecorder()
		page.ServeHTTP(gone, httptest.NewRequestWithContext(closed, "GET", "/", nil))
		if gone.Code != http.StatusServiceUnavailable {
			t.Errorf("a closed connection got %d", gone.Code)
		}
		close(work)
		synctest.Wait()
		if renders.Load() != 3*maxConcurrentRenders {
			t.Errorf("%d answers were made while no client read", renders.Load())
		}
	})
}

func TestProxyHeaderIsOptional(t *testing.T) {
	addr, _ := startExporter(t)
	for _, header := range []string{"", "PROXY UNKNOWN\r\n", "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n", "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00"} {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, header+"GET /metrics HTTP/1.0\r\n\r\n")
		answer, err := io.ReadAll(c)
		c.Close()
		if !strings.HasPrefix(string(answer), "HTTP/1.0 200 ") {
			t.Errorf("after %q: %.40q, %v", header, answer, err)
		}
	}
}
