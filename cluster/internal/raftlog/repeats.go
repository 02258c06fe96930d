package raftlog

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
)

const (
	repeatAfter = 30 * time.Second // time between two lines that are alike
	maxMessages = 256              // messages that are remembered
)

// repeats limits lines that are alike, because raft repeats some of them many times a second. Lines are alike if
// they have the same level and text, and are about the same node.
type repeats struct {
	clock    base.Clock
	mu       sync.Mutex
	messages map[messageKey]*messageRecord
}

type messageKey struct {
	level hclog.Level
	text  string
	node  any
}

func keyOf(l *base.LogLine) messageKey {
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

func newRepeats(clock base.Clock) *repeats {
	return &repeats{clock: clock, messages: map[messageKey]*messageRecord{}}
}

// allow reports whether a line may be logged now. It adds to the line how many like it were dropped.
func (r *repeats) allow(l *base.LogLine) bool {
	now, key := r.clock.Mono(), keyOf(l)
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
