package irc

import (
	"sync"
	"time"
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
	reason string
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
	shown, w := false, o.wire
	if err == nil {
		shown, o.timer = o.timer != nil && !o.timer.Stop(), nil
	} else {
		o.reason = node + ": " + err.Error()
		if o.timer == nil && w != nil {
			o.timer = time.AfterFunc(outageNoticeDelay, o.sendNotice)
		}
	}
	o.mu.Unlock()
	if shown {
		w.write(serverLine("NOTICE", "*", "Connected to "+node+" again."))
	}
}

func (o *outageNotifier) sendNotice() {
	o.mu.Lock()
	w, reason := o.wire, o.reason
	o.mu.Unlock()
	w.write(serverLine("NOTICE", "*", "No node is available, so your messages are queued. "+reason))
}
