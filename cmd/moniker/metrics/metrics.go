// Package metrics serves metrics at /metrics over HTTP, in the text format of Prometheus, and
// the other pages that a node adds. Everyone who reaches the port can read them. The number and
// the duration of connections are limited, so that scrapers cannot slow the node down. Idle or
// slow connections keep no other out. A PROXY header before a request is skipped, because some load
// balancers send one with their health checks.
package metrics

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/pires/go-proxyproto"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"moniker/cmd/moniker/accept"
)

const (
	path       = "/metrics"
	maxConns   = 256              // at a time; the oldest one is closed for one more
	maxDraws   = 4                // answers of one page that are made at a time
	headBytes  = 8 << 10          // of a request
	headWithin = 5 * time.Second  // to receive a request
	sendWithin = 10 * time.Second // to send an answer
)

// Kind is what a value does over time.
type Kind byte

// Kinds.
const (
	Counter Kind = iota + 1 // only grows while the process runs
	Gauge                   // can grow and fall
)

// Metric is a value and its name.
type Metric struct {
	Name   string // "moniker_posts_total"
	Help   string
	Kind   Kind
	Value  int64
	Milli  bool              // Value is in thousandths of the unit that Name has
	Labels map[string]string // always the same; may be nil
}

// Float returns the value as a scrape shows it.
func (m Metric) Float() float64 {
	if m.Milli {
		return float64(m.Value) / 1000
	}
	return float64(m.Value)
}

// Source returns the current metrics. It must be fast and always return the same names.
type Source func() []Metric

// Exporter serves metrics and other pages. All are added before Serve is called.
type Exporter struct {
	registry *prometheus.Registry
	pages    map[string]http.Handler // by path
}

// New returns an exporter with the metrics of the Go runtime and the process.
func New() *Exporter {
	e := &Exporter{registry: prometheus.NewRegistry(), pages: map[string]http.Handler{}}
	e.Handle(path, promhttp.HandlerFor(e.registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	e.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return e
}

// Add adds a source. It panics if a name exists already.
func (e *Exporter) Add(s Source) { e.registry.MustRegister(source{s}) }

// Handle adds a page. It gets only GET and HEAD requests for exactly this path.
func (e *Exporter) Handle(path string, page http.Handler) { e.pages[path] = limited(page) }

// Durations adds a histogram of durations, and returns the function that counts one. Its name
// ends in _seconds.
func (e *Exporter) Durations(name, help string) (count func(time.Duration)) {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 2, 17), // to 6.6 s
	})
	e.registry.MustRegister(h)
	return func(d time.Duration) { h.Observe(d.Seconds()) }
}

// source is a prometheus.Collector.
type source struct{ read Source }

func (s source) Describe(to chan<- *prometheus.Desc) {
	for _, m := range s.read() {
		to <- m.desc()
	}
}

func (s source) Collect(to chan<- prometheus.Metric) {
	for _, m := range s.read() {
		kind := prometheus.CounterValue
		if m.Kind == Gauge {
			kind = prometheus.GaugeValue
		}
		to <- prometheus.MustNewConstMetric(m.desc(), kind, m.Float())
	}
}

func (m Metric) desc() *prometheus.Desc { return prometheus.NewDesc(m.Name, m.Help, nil, m.Labels) }

// Serve answers requests on l until ctx ends or l fails. It closes l, and all its goroutines
// have ended when it returns.
func (e *Exporter) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch page := e.pages[r.URL.Path]; {
			case page == nil:
				http.NotFound(w, r)
			case r.Method != http.MethodGet && r.Method != http.MethodHead:
				w.Header().Set("Allow", "GET, HEAD")
				http.Error(w, "only GET and HEAD are possible", http.StatusMethodNotAllowed)
			default:
				page.ServeHTTP(w, r)
			}
		}),
		ReadTimeout: headWithin, WriteTimeout: sendWithin, MaxHeaderBytes: headBytes,
		ConnContext: func(_ context.Context, c net.Conn) context.Context { return c.(*conn).open },
	}
	server.SetKeepAlivesEnabled(false) // so that idle connections end at once
	var all sync.WaitGroup
	defer all.Wait()
	stop := make(chan struct{})
	defer close(stop)
	all.Go(func() {
		select {
		case <-ctx.Done():
		case <-stop:
		}
		server.Close()
	})
	err := server.Serve(&limitedListener{Listener: l, ctx: ctx})
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

// limited returns a page that works on maxDraws requests at a time. It sends an answer only when
// that is complete, so that a client that reads slowly keeps no other waiting.
func limited(page http.Handler) http.Handler {
	slots := make(chan struct{}, maxDraws)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := &heldAnswer{ResponseWriter: w}
		defer answer.body.WriteTo(w)
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			page.ServeHTTP(answer, r)
		case <-r.Context().Done():
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
}

// heldAnswer keeps the body of an answer.
type heldAnswer struct {
	http.ResponseWriter
	body bytes.Buffer
}

func (a *heldAnswer) Write(p []byte) (int, error) { return a.body.Write(p) }

// limitedListener has at most maxConns open connections. It closes the oldest one for a new one,
// because a probe or a scrape takes milliseconds.
type limitedListener struct {
	net.Listener
	ctx   context.Context
	conns []*conn // the oldest first; only Accept uses it
}

// Accept returns the next connection.
func (l *limitedListener) Accept() (net.Conn, error) {
	nc, err := accept.Next(l.ctx, l.Listener)
	if err != nil {
		return nil, err
	}
	if len(l.conns) == maxConns {
		l.conns = slices.DeleteFunc(l.conns, func(c *conn) bool { return c.open.Err() != nil })
	}
	if len(l.conns) == maxConns {
		l.conns[0].Close()
		l.conns = slices.Delete(l.conns, 0, 1)
	}
	c := &conn{Conn: nc, request: proxyproto.NewConn(nc, proxyproto.WithPolicy(proxyproto.IGNORE), proxyproto.SetReadHeaderTimeout(0))}
	c.open, c.end = context.WithCancel(context.Background())
	l.conns = append(l.conns, c)
	return c, nil
}

// conn is a connection whose request stops waiting when it is closed.
type conn struct {
	net.Conn
	request io.Reader // Conn without a PROXY header; the deadline of the request covers the header too
	open    context.Context
	end     context.CancelFunc
}

// Read reads the request.
func (c *conn) Read(b []byte) (int, error) { return c.request.Read(b) }

// Close closes the connection.
func (c *conn) Close() error {
	defer c.end()
	return c.Conn.Close()
}
