package host

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"

	"moniker/sshfront/gate"
)

// The limits of each message that any client can cause at will. The first lines of an address come
// at once, so that a tool such as fail2ban can count them.
const (
	sourceBurst, sourcePause = 5, 10 * time.Second
	allBurst, allPause       = 100, time.Second
	maxLogSources            = 1024 // that are remembered
)

// logLimiter keeps a flood from filling the log.
type logLimiter struct {
	mu       sync.Mutex
	messages map[string]*messageLimit
}

type messageLimit struct {
	all     *rate.Limiter
	sources map[gate.Source]*rate.Limiter
	leftOut int
}

// log is Host.LogSeldom.
func (s *logLimiter) log(to hclog.Logger, level hclog.Level, message string, reason any, args []any) {
	var line []any
	var source gate.Source
	for i := 0; i+1 < len(args); i += 2 {
		if from, ok := args[i+1].(net.Addr); ok && args[i] == "from" {
			line, source = []any{"from", from}, gate.SourceOf(from)
			args = slices.Concat(args[:i], args[i+2:])
			break
		}
	}
	leftOut, ok := s.may(message, source, time.Now())
	if !ok {
		return
	}
	if reason != nil {
		line = append(line, "why", reason)
	}
	line = append(line, args...)
	if leftOut > 0 {
		line = append(line, "suppressed", leftOut)
	}
	to.Log(level, message, line...)
}

// may reports whether a line may be logged now, and how many with its message have been left out
// since the last one. An address that is over its own limit does not use up that of the others.
func (s *logLimiter) may(message string, from gate.Source, now time.Time) (leftOut int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.messages[message]
	if m == nil {
		if s.messages == nil {
			s.messages = map[string]*messageLimit{}
		}
		m = &messageLimit{all: rate.NewLimiter(rate.Every(allPause), allBurst), sources: map[gate.Source]*rate.Limiter{}}
		s.messages[message] = m
	}
	own := m.sources[from]
	if own == nil {
		own = rate.NewLimiter(rate.Every(sourcePause), sourceBurst)
	}
	if !own.AllowN(now, 1) || !m.all.AllowN(now, 1) {
		m.leftOut++
		return 0, false
	}
	if len(m.sources) >= maxLogSources {
		clear(m.sources)
	}
	m.sources[from] = own
	leftOut, m.leftOut = m.leftOut, 0
	return leftOut, true
}
