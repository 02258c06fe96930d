package irc

import (
	"errors"
	"slices"
	"sync"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/terminal/resume"
)

// outageNoticeDelay is how long the bridge may be without a node before it notifies the user.
const outageNoticeDelay = 5 * time.Second

// outageNotifier notifies the user when the bridge waits for a node, when no node is available, and when the connection
// is restored. It writes directly to the IRC connection, because the session may be blocked in a request. Its methods
// are safe for concurrent use.
type outageNotifier struct {
	wire *lineConn

	mu       sync.Mutex
	loggedIn bool
	timer    *time.Timer // nil while a node is connected
	waited   bool        // the user was told of a wait during this outage
	node     string      // the node that failed last
	reason   string      // its error
	shown    []string    // the errors that were shown during this outage
}

// recordLogin turns on the notices about outages. Before the login, a failure ends the session with its own message.
func (o *outageNotifier) recordLogin() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.loggedIn = true
}

// updateStatus records a connection error, or a successful connection if err is nil. It is the client.Config.Trouble
// callback.
func (o *outageNotifier) updateStatus(node string, err error) {
	o.mu.Lock()
	notice := ""
	if err == client.ErrWaiting {
		notice = "Waiting for an answer from " + node + "."
		o.waited = true
	}
	switch {
	case err == nil:
		if o.timer != nil && (!o.timer.Stop() || o.waited) {
			notice = "Connected to " + node + " again."
		}
		o.timer = nil
		o.waited = false
		o.shown = nil
	case o.loggedIn:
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
		o.wire.write(serverLine("NOTICE", "*", notice))
	}
}

func (o *outageNotifier) sendNotice() {
	o.mu.Lock()
	reason := o.node + ": " + o.reason
	o.shown = append(o.shown, o.reason)
	o.mu.Unlock()
	o.wire.write(serverLine("NOTICE", "*", "No node is available, so your messages are queued. "+reason))
}
