package raftlog

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

const (
	repeatAfter = 30 * time.Second // min time between two similar lines
	maxMessages = 256              // max number of distinct messages that are tracked
)

// repeatLimiter rate-limits similar log lines, because raft repeats some lines many times a second. Lines are similar
// if they have the same level and text and concern the same node.
type repeatLimiter struct {
	clock    base.Clock
	mu       sync.Mutex
	messages map[messageKey]*messageRecord
}

type messageKey struct {
	level hclog.Level
	text  string
	node  any
}

func messageKeyForLine(l *base.LogLine) messageKey {
	key := messageKey{level: l.Level, text: l.Text}
	for _, arg := range l.Args {
		switch arg.(type) {
		case raft.Server, raft.ServerID, raft.ServerAddress:
			key.node = arg
		}
	}
	return key
}

type messageRecord struct {
	allowedAt time.Duration
	dropped   int
}

func newRepeatLimiter(clock base.Clock) *repeatLimiter {
	return &repeatLimiter{clock: clock, messages: map[messageKey]*messageRecord{}}
}

// allow reports whether a line may be logged now. If so, it adds the number of similar lines that were dropped to the
// line's arguments.
func (r *repeatLimiter) allow(l *base.LogLine) bool {
	now, key := r.clock.Mono(), messageKeyForLine(l)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch last := r.messages[key]; {
	case last == nil && len(r.messages) >= maxMessages:
		clear(r.messages) // a few messages may then be repeated too early
	case last == nil:
	case now-last.allowedAt < repeatAfter:
		last.dropped++
		return false
	case last.dropped > 0:
		l.Args = append(l.Args, "dropped", last.dropped)
	}
	r.messages[key] = &messageRecord{allowedAt: now}
	return true
}
