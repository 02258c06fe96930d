package monitor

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

	"moniker/transport/accept"
)

const (
	metricsPath          = "/metrics"
	maxConns             = 256 // max open connections; at the limit, a new connection evicts the oldest
	maxConcurrentRenders = 4   // max responses generated concurrently for each page
	maxHeaderBytes       = 8 << 10
	readTimeout          = 5 * time.Second
	writeTimeout         = 10 * time.Second
)

// MetricKind is the Prometheus type of a metric.
type MetricKind byte

// The supported metric types.
const (
	Counter MetricKind = iota + 1 // only grows while the process runs
	Gauge                         // can go up and down
)

// Metric is the current value of a metric, with its name and metadata.
type Metric struct {
	Name   string // for example "moniker_posts_total"
	Help   string
	Kind   MetricKind
	Value  int64
	Milli  bool              // if true, the Value field is in thousandths of the metric's unit
	Labels map[string]string // constant labels; may be nil
}

// Float returns the value as it is exported to Prometheus, divided by 1000 if Milli is set.
func (m Metric) Float() float64 {
	if m.Milli {
		return float64(m.Value) / 1000
	}
	return float64(m.Value)
}

// MetricSource returns the current metrics. It must be fast and always return the same names.
type MetricSource func() []Metric

// Exporter serves metrics and other pages over HTTP. All sources and pages must be added before Serve is called.
type Exporter struct {
	registry *prometheus.Registry
	pages    map[string]http.Handler // keyed by URL path
}

// NewExporter returns an exporter with the metrics of the Go runtime and the process.
func NewExporter() *Exporter {
	e := &Exporter{registry: prometheus.NewRegistry(), pages: map[string]http.Handler{}}
	e.Handle(metricsPath, promhttp.HandlerFor(e.registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}))
	e.registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return e
}

// Add registers a source of metrics. It panics if a metric name is already registered.
func (e *Exporter) Add(s MetricSource) { e.registry.MustRegister(sourceCollector{s}) }

// Handle registers a page. The handler receives only GET and HEAD requests for exactly this path.
func (e *Exporter) Handle(path string, page http.Handler) { e.pages[path] = limitConcurrency(page) }

// Durations registers a histogram of durations and returns a function that records one observation. The name should
// end in _seconds.
func (e *Exporter) Durations(name, help string) (observe func(time.Duration)) {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0001, 2, 17), // 100 µs to 6.6 s
	})
	e.registry.MustRegister(h)
	return func(d time.Duration) { h.Observe(d.Seconds()) }
}

// sourceCollector adapts a MetricSource to prometheus.Collector.
type sourceCollector struct{ read MetricSource }

func (s sourceCollector) Describe(to chan<- *prometheus.Desc) {
	for _, m := range s.read() {
		to <- m.desc()
	}
}

func (s sourceCollector) Collect(to chan<- prometheus.Metric) {
	for _, m := range s.read() {
		kind := prometheus.CounterValue
		if m.Kind == Gauge {
			kind = prometheus.GaugeValue
		}
		to <- prometheus.MustNewConstMetric(m.desc(), kind, m.Float())
	}
}

func (m Metric) desc() *prometheus.Desc { return prometheus.NewDesc(m.Name, m.Help, nil, m.Labels) }

// Serve handles requests on l until ctx is done or l fails. It closes l and waits for its goroutines before it
// returns.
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
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, MaxHeaderBytes: maxHeaderBytes,
		ConnContext: func(_ context.Context, c net.Conn) context.Context { return c.(*cancelingConn).ctx },
	}
	server.SetKeepAlivesEnabled(false) // close each connection after its response, so that none sits idle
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

// limitConcurrency wraps page so that it handles at most maxConcurrentRenders requests at a time. Each response is
// buffered and sent after its slot is released, so that a slow reader does not delay other clients.
func limitConcurrency(page http.Handler) http.Handler {
	slots := make(chan struct{}, maxConcurrentRenders)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		resp := &bufferedResponse{ResponseWriter: w}
		defer resp.body.WriteTo(w)
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
			page.ServeHTTP(resp, r)
		case <-r.Context().Done():
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
}

// bufferedResponse is an http.ResponseWriter that buffers the response body.
type bufferedResponse struct {
	http.ResponseWriter
	body bytes.Buffer
}

func (r *bufferedResponse) Write(p []byte) (int, error) { return r.body.Write(p) }

// limitedListener allows at most maxConns open connections. At the limit it evicts the oldest connection. That
// connection is probably stalled, because a legitimate health check or scrape takes only milliseconds.
type limitedListener struct {
	net.Listener
	ctx   context.Context
	conns []*cancelingConn // accepted connections, oldest first; accessed only by the Accept method
}

// Accept returns the next connection.
func (l *limitedListener) Accept() (net.Conn, error) {
	nc, err := accept.Next(l.ctx, l.Listener)
	if err != nil {
		return nil, err
	}
	if len(l.conns) == maxConns {
		l.conns = slices.DeleteFunc(l.conns, func(c *cancelingConn) bool { return c.ctx.Err() != nil })
	}
	if len(l.conns) == maxConns {
		l.conns[0].Close()
		l.conns = slices.Delete(l.conns, 0, 1)
	}
	c := &cancelingConn{Conn: nc, request: proxyproto.NewConn(nc, proxyproto.WithPolicy(proxyproto.IGNORE), proxyproto.SetReadHeaderTimeout(0))}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	l.conns = append(l.conns, c)
	return c, nil
}

// cancelingConn is a connection that cancels its request's context when it is closed.
type cancelingConn struct {
	net.Conn
	request io.Reader // reads the connection and skips any PROXY header; the request's read deadline also applies to that header
	ctx     context.Context
	cancel  context.CancelFunc
}

// Read reads from the connection, skipping any PROXY header.
func (c *cancelingConn) Read(b []byte) (int, error) { return c.request.Read(b) }

// Close closes the connection and cancels its context.
func (c *cancelingConn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}
