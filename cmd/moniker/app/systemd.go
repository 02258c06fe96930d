package app

import (
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"moniker/fsm"
)

// readyWithin is how long `systemctl start` waits for a node that has no majority. Operators who
// start all nodes one after the other could otherwise never start the second.
const readyWithin = 30 * time.Second

// serviceManager is systemd, if that has started this process.
type serviceManager struct {
	notify   func(state string)
	watchdog time.Duration // it restarts a process that is silent for so long; zero: never
}

func systemd() serviceManager {
	every, _ := daemon.SdWatchdogEnabled(false)
	return serviceManager{func(state string) { daemon.SdNotify(false, state) }, every}
}

// follow notifies the service manager when the node serves and when it stops. Until ended is closed, it
// also reports that the node is alive, unless the node's state stays locked.
func (m serviceManager) follow(n probed, stopping, ended <-chan struct{}) {
	var alive <-chan time.Time
	if m.watchdog > 0 {
		ticker := time.NewTicker(m.watchdog / 3)
		defer ticker.Stop()
		alive = ticker.C
	}
	late := time.NewTimer(readyWithin)
	defer late.Stop()
	ready := n.Ready()
	for {
		select {
		case <-ready:
			ready = nil
			late.Stop()
			m.notify(daemon.SdNotifyReady + "\nSTATUS=serving")
		case <-late.C:
			m.notify(daemon.SdNotifyReady + "\nSTATUS=waiting for a majority of the nodes")
		case <-stopping:
			stopping = nil
			m.notify(daemon.SdNotifyStopping + "\nSTATUS=stopping")
		case <-alive:
			n.View(func(*fsm.State) {})
			m.notify(daemon.SdNotifyWatchdog)
		case <-ended:
			return
		}
	}
}
