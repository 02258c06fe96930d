package base

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	dedupTime   = 10 * time.Second // time between two identical messages
	maxMessages = 256              // messages that are remembered
)

// dedupLog passes on each message at most once in 10 s per level, with the number of
// messages dropped since. A node that is alone would otherwise log the same four lines of
// raft's every second. Only the text of a message is compared, not its arguments.
type dedupLog struct {
	hclog.Logger
	history *logHistory
}

// logHistory is shared by all loggers made from one dedupLog.
type logHistory struct {
	clock    Clock
	mu       sync.Mutex
	messages map[messageKey]*messageRecord
}

type messageKey struct {
	level hclog.Level
	text  string
}

type messageRecord struct {
	allowedAt time.Duration
	dropped   int
}

// NewDedupLog returns a logger that passes each message on to l at most once in 10 s.
func NewDedupLog(l hclog.Logger, clock Clock) hclog.Logger {
	return dedupLog{l, &logHistory{clock: clock, messages: map[messageKey]*messageRecord{}}}
}

// allow reports whether a message may be passed on now, and how many were dropped since
// the last one.
func (h *logHistory) allow(level hclog.Level, text string) (dropped int, ok bool) {
	now := h.clock.Mono()
	key := messageKey{level, text}
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.messages[key]; p != nil {
		if now-p.allowedAt < dedupTime {
			p.dropped++
			return 0, false
		}
		dropped, p.allowedAt, p.dropped = p.dropped, now, 0
		return dropped, true
	}
	if len(h.messages) >= maxMessages {
		clear(h.messages) // a few messages may then be repeated too early
	}
	h.messages[key] = &messageRecord{allowedAt: now}
	return 0, true
}

// Log implements hclog.Logger.
func (l dedupLog) Log(level hclog.Level, msg string, args ...any) {
	if level < l.GetLevel() {
		return
	}
	dropped, ok := l.history.allow(level, msg)
	if !ok {
		return
	}
	if dropped > 0 {
		args = append(args[:len(args):len(args)], "dropped", dropped)
	}
	l.Logger.Log(level, msg, args...)
}

// Trace implements hclog.Logger.
func (l dedupLog) Trace(msg string, args ...any) { l.Log(hclog.Trace, msg, args...) }

// Debug implements hclog.Logger.
func (l dedupLog) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }

// Info implements hclog.Logger.
func (l dedupLog) Info(msg string, args ...any) { l.Log(hclog.Info, msg, args...) }

// Warn implements hclog.Logger.
func (l dedupLog) Warn(msg string, args ...any) { l.Log(hclog.Warn, msg, args...) }

// Error implements hclog.Logger.
func (l dedupLog) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

// With implements hclog.Logger.
func (l dedupLog) With(args ...any) hclog.Logger { return dedupLog{l.Logger.With(args...), l.history} }

// Named implements hclog.Logger.
func (l dedupLog) Named(name string) hclog.Logger { return dedupLog{l.Logger.Named(name), l.history} }

// ResetNamed implements hclog.Logger.
func (l dedupLog) ResetNamed(name string) hclog.Logger {
	return dedupLog{l.Logger.ResetNamed(name), l.history}
}
