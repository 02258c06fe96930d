package monitor

import (
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"moniker/fsm"
)

// readyTimeout is how long `systemctl start` waits for a node that has no quorum. Without this limit, starting the
// first node would block forever, and an operator who starts the nodes one after another would never reach the
// second. The timeout is extended while a new node is copying the cluster's data, so that a rolling replacement waits
// for the copy.
const readyTimeout = 30 * time.Second

// statusInterval is how often the status line in `systemctl status` is refreshed.
const statusInterval = time.Second

// systemdNotifier sends a node's status and watchdog notifications to systemd.
type systemdNotifier struct {
	notify   func(state string)
	watchdog time.Duration // systemd restarts the process after this long without a ping; zero if disabled
}

// NotifySystemd reports the node's status to systemd until the ended channel is closed. It has no effect unless
// systemd started this process.
func NotifySystemd(n Node, stopping, ended <-chan struct{}) {
	watchdog, _ := daemon.SdWatchdogEnabled(false)
	m := systemdNotifier{func(state string) { daemon.SdNotify(false, state) }, watchdog}
	m.run(n, stopping, ended)
}

// run notifies systemd when the node becomes ready and when it begins to stop, and keeps the status line in sync with
// /readyz. It also pings the watchdog, unless the node's state stays locked. It returns when the ended channel is
// closed.
func (s systemdNotifier) run(n Node, stopping, ended <-chan struct{}) {
	var alive <-chan time.Time
	if s.watchdog > 0 {
		ticker := time.NewTicker(s.watchdog / 3)
		defer ticker.Stop()
		alive = ticker.C
	}
	readyTimer, statusTicker := time.NewTimer(readyTimeout), time.NewTicker(statusInterval)
	defer readyTimer.Stop()
	defer statusTicker.Stop()
	ready := n.Ready()
	stops := stopping
	shown := ""
	for {
		status := notReadyReason(n, stopping)
		if status == "" {
			status = "serving" + suspensionNote(n)
		}
		if status != shown {
			shown = status
			s.notify("STATUS=" + status)
		}
		select {
		case <-statusTicker.C:
		case <-ready:
			ready = nil
			if readyTimer.Stop() {
				s.notify(daemon.SdNotifyReady)
			}
		case <-readyTimer.C:
			if !n.Copies() {
				s.notify(daemon.SdNotifyReady)
				break
			}
			s.notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", (4 * readyTimeout).Microseconds()))
			readyTimer.Reset(readyTimeout)
		case <-stops:
			stops = nil
			s.notify(daemon.SdNotifyStopping)
		case <-alive:
			n.View(func(*fsm.State) {})
			s.notify(daemon.SdNotifyWatchdog)
		case <-ended:
			return
		}
	}
}
