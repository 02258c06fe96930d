package push

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/sshfront/chat/calls/pushstate"
	"moniker/sshfront/wakeup"
)

// recentCall is how long after a call a failure must be noticed within seconds. It covers the minute that a person's
// call can wait for a phone.
const recentCall = 2 * time.Minute

// monitor keeps a node's knowledge of the ntfy server current. Its methods are safe for concurrent use.
type monitor struct {
	logger  hclog.Logger
	changed wakeup.Signal // the next check may be due earlier

	mu       sync.Mutex
	known    knowledge
	lastCall time.Time
}

func newMonitor(logger hclog.Logger) *monitor {
	return &monitor{logger: logger, changed: wakeup.NewSignal()}
}

// run calls check whenever a check is due, until ctx ends. check must pass its result to record.
func (m *monitor) run(ctx context.Context, check func(context.Context)) {
	var began time.Time
	for ctx.Err() == nil {
		select {
		case <-time.After(time.Until(began.Add(m.checkInterval()))):
			began = time.Now()
			check(ctx)
		case <-m.changed:
		case <-ctx.Done():
		}
	}
}

func (m *monitor) checkInterval() time.Duration {
	isCallRecent := m.isCallRecent()
	return m.knowledge().checkInterval(isCallRecent)
}

func (m *monitor) knowledge() knowledge {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known
}

func (m *monitor) report() pushstate.Report { return m.knowledge().report(time.Now()) }

// record takes an observation, and logs if it makes the node fail or recover. It reports whether the node has recovered.
func (m *monitor) record(o observation) (recovered bool) {
	m.mu.Lock()
	before := m.known.report(o.at)
	m.known = m.known.after(o)
	after := m.known.report(o.at)
	m.mu.Unlock()
	if !o.accepted {
		m.changed.Raise()
	}
	failed, fails := before.State == pushstate.Failing, after.State == pushstate.Failing
	switch {
	case fails && !failed:
		m.logger.Warn("this node cannot ring phones: " + after.Cause)
	case failed && !fails:
		m.logger.Info("this node can ring phones again")
	}
	return failed && !fails
}

// recordCall makes checks more frequent for a while. A voter that may have to stand in then knows whether it can, and
// does not keep the caller waiting for a warning.
func (m *monitor) recordCall() {
	m.mu.Lock()
	m.lastCall = time.Now()
	m.mu.Unlock()
	m.changed.Raise()
}

func (m *monitor) isCallRecent() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.lastCall) < recentCall
}
