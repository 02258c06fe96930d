package monitor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"moniker/fsm"
)

// readyWithin is how long `systemctl start` waits for a node that has no majority. Operators who
// start all nodes one after the other could otherwise never start the second. For a new
// node that gets its data it waits as long as that takes, so that a rolling replacement waits.
const readyWithin = 30 * time.Second

// statusEvery is how often the line in `systemctl status` is compared with the node's state.
const statusEvery = time.Second

// serviceManager is systemd, if that has started this process.
type serviceManager struct {
	notify   func(state string)
	watchdog time.Duration // it restarts a process that is silent for so long; zero: never
}

// NotifySystemd reports the node's status to systemd until ended is closed. It has no effect unless systemd
// started this process.
func NotifySystemd(n Node, stopping, ended <-chan struct{}) {
	every, _ := daemon.SdWatchdogEnabled(false)
	m := serviceManager{func(state string) { daemon.SdNotify(false, state) }, every}
	m.follow(n, stopping, ended)
}

// follow notifies the service manager when the node serves and when it stops, and keeps its status
// line equal to the answer of /readyz. Until ended is closed, it also reports that the node is alive,
// unless the node's state stays locked.
func (m serviceManager) follow(n Node, stopping, ended <-chan struct{}) {
	var alive <-chan time.Time
	if m.watchdog > 0 {
		ticker := time.NewTicker(m.watchdog / 3)
		defer ticker.Stop()
		alive = ticker.C
	}
	late, look := time.NewTimer(readyWithin), time.NewTicker(statusEvery)
	defer late.Stop()
	defer look.Stop()
	ready := n.Ready()
	stops := stopping
	shown := ""
	for {
		if status := cmp.Or(notReady(n, stopping), "serving"); status != shown {
			shown = status
			m.notify("STATUS=" + status)
		}
		select {
		case <-look.C:
		case <-ready:
			ready = nil
			if late.Stop() {
				m.notify(daemon.SdNotifyReady)
			}
		case <-late.C:
			if !n.Copies() {
				m.notify(daemon.SdNotifyReady)
				break
			}
			m.notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", (4 * readyWithin).Microseconds()))
			late.Reset(readyWithin)
		case <-stops:
			stops = nil
			m.notify(daemon.SdNotifyStopping)
		case <-alive:
			n.View(func(*fsm.State) {})
			m.notify(daemon.SdNotifyWatchdog)
		case <-ended:
			return
		}
	}
}
