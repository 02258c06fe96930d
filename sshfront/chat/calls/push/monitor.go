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

	mu              sync.Mutex
	known           knowledge
	isFailureLogged bool
	lastCall        time.Time
}

func newMonitor(logger hclog.Logger) *monitor {
	return &monitor{logger: logger, changed: wakeup.NewSignal()}
}

// run calls check whenever a check is due, until ctx ends. check must pass its result to recordCheck.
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

func (m *monitor) recordPush(a answer) {
	m.update(func(k knowledge) knowledge { return k.afterPush(a, time.Now()) })
}

// recordCheck reports whether the check shows that the server is back.
func (m *monitor) recordCheck(a answer) (isBack bool) {
	before, after := m.update(func(k knowledge) knowledge { return k.afterCheck(a) })
	return before.isCutOff() && !after.isCutOff()
}

// update changes the knowledge, and logs if that makes the node fail or recover.
func (m *monitor) update(learn func(knowledge) knowledge) (before, after knowledge) {
	m.mu.Lock()
	before = m.known
	after = learn(before)
	m.known = after
	report := after.report(time.Now())
	failed := m.isFailureLogged
	fails := report.State == pushstate.Failing
	m.isFailureLogged = fails
	m.mu.Unlock()
	switch {
	case fails && !failed:
		m.logger.Warn("this node cannot ring phones: " + report.Cause)
	case failed && !fails:
		m.logger.Info("this node can ring phones again")
	}
	return before, after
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
