// Package loglimit rate-limits log lines, so that a flood of client requests cannot fill the log.
package loglimit

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/sshfront/limit/gate"
)

// These rate limits apply to each log message that clients can trigger at will. The first lines for an address are
// logged immediately, so that a tool such as fail2ban can count them.
const (
	sourceBurst, sourceInterval = 5, 10 * time.Second
	totalBurst, totalInterval   = 100, time.Second
	maxLogSources               = 1024 // number of addresses tracked per message
)

// Limiter limits each message per address and overall. The zero value is ready to use, also concurrently.
type Limiter struct {
	mu       sync.Mutex
	messages map[string]*messageLimit
}

type messageLimit struct {
	all        *rate.Limiter
	sources    map[gate.Source]*rate.Limiter
	suppressed int
}

// Log writes a log line unless the rate limit suppresses it. The line includes the number of suppressed lines. The
// address is taken from the "from" key in args, and is logged before any client-controlled text.
func (l *Limiter) Log(to hclog.Logger, level hclog.Level, message string, reason any, args []any) {
	var line []any
	var source gate.Source
	for i := 0; i+1 < len(args); i += 2 {
		if from, ok := args[i+1].(net.Addr); ok && args[i] == "from" {
			line, source = []any{"from", from}, gate.SourceOf(from)
			args = slices.Concat(args[:i], args[i+2:])
			break
		}
	}
	suppressed, ok := l.allow(message, source, time.Now())
	if !ok {
		return
	}
	if reason != nil {
		line = append(line, "why", reason)
	}
	line = append(line, args...)
	if suppressed > 0 {
		line = append(line, "suppressed", suppressed)
	}
	to.Log(level, message, line...)
}

// allow reports whether a line may be logged now, and how many lines with the same message were suppressed since the
// last logged line. An address that exceeds its own limit does not consume the shared limit.
func (l *Limiter) allow(message string, from gate.Source, now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.messages[message]
	if m == nil {
		if l.messages == nil {
			l.messages = map[string]*messageLimit{}
		}
		m = &messageLimit{all: rate.NewLimiter(rate.Every(totalInterval), totalBurst), sources: map[gate.Source]*rate.Limiter{}}
		l.messages[message] = m
	}
	own := m.sources[from]
	if own == nil {
		own = rate.NewLimiter(rate.Every(sourceInterval), sourceBurst)
	}
	if !own.AllowN(now, 1) || !m.all.AllowN(now, 1) {
		m.suppressed++
		return 0, false
	}
	if len(m.sources) >= maxLogSources {
		clear(m.sources)
	}
	m.sources[from] = own
	suppressed, m.suppressed = m.suppressed, 0
	return suppressed, true
}
