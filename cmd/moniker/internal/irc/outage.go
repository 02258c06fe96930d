package irc

import (
	"sync"
	"time"
)

// quietTime is how long the user is not shown that there is no node, because a change of node takes a moment.
const quietTime = 5 * time.Second

// outage shows the user that no node serves, and when one does again. It writes by itself, because the session may be
// waiting for a request. Its methods are safe for concurrent use.
type outage struct {
	mu    sync.Mutex
	wire  *wire       // nil before the login
	timer *time.Timer // nil while a node serves
	why   string
}

func (o *outage) begin(w *wire) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.wire = w
}

// report is a client.Config's Trouble.
func (o *outage) report(node string, why error) {
	o.mu.Lock()
	shown, w := false, o.wire
	if why == nil {
		shown, o.timer = o.timer != nil && !o.timer.Stop(), nil
	} else {
		o.why = node + ": " + why.Error()
		if o.timer == nil && w != nil {
			o.timer = time.AfterFunc(quietTime, o.show)
		}
	}
	o.mu.Unlock()
	if shown {
		w.write(fromServer("NOTICE", "*", "Connected to "+node+" again."))
	}
}

func (o *outage) show() {
	o.mu.Lock()
	w, why := o.wire, o.why
	o.mu.Unlock()
	w.write(fromServer("NOTICE", "*", "No node serves now, so what you send waits. "+why))
}
