package irc

import (
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/resume"
)

// outageNoticeDelay is how long an outage must last before the user is notified, so that a normal failover stays
// silent.
const outageNoticeDelay = 5 * time.Second

// outageNotifier notifies the user when no node is available and when the connection is restored. It writes directly
// to the IRC connection, because the session may be blocked in a request. Its methods are safe for concurrent use.
type outageNotifier struct {
	mu     sync.Mutex
	wire   *lineConn   // nil before the login
	timer  *time.Timer // nil while a node is connected
	node   string      // the node that failed last
	reason string      // its error
	shown  []string    // the errors that were shown during this outage
}

func (o *outageNotifier) enable(w *lineConn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.wire = w
}

// updateStatus records a connection error, or a successful connection if err is nil. It is the client.Config.Trouble
// callback.
func (o *outageNotifier) updateStatus(node string, err error) {
	o.mu.Lock()
	notice, w := "", o.wire
	switch {
	case err == nil:
		if o.timer != nil && !o.timer.Stop() {
			notice = "Connected to " + node + " again."
		}
		o.timer = nil
		o.shown = nil
	case w != nil:
		o.node, o.reason = node, err.Error()
		if o.timer == nil {
			o.timer = time.AfterFunc(outageNoticeDelay, o.sendNotice)
		}
		// The user has to act on an error about the key, so it is shown even if the outage began for another reason.
		if errors.Is(err, resume.ErrKey) && len(o.shown) > 0 && !slices.Contains(o.shown, err.Error()) {
			o.shown = append(o.shown, err.Error())
			notice = node + ": " + o.reason
		}
	}
	o.mu.Unlock()
	if notice != "" {
		w.write(serverLine("NOTICE", "*", notice))
	}
}

func (o *outageNotifier) sendNotice() {
	o.mu.Lock()
	w, reason := o.wire, o.node+": "+o.reason
	o.shown = append(o.shown, o.reason)
	o.mu.Unlock()
	w.write(serverLine("NOTICE", "*", "No node is available, so your messages are queued. "+reason))
}
