package monitor

import (
	"cmp"
	"io"
	"net/http"

	"moniker/cluster"
	"moniker/cmd/moniker/cli/accesstext"
	"moniker/fsm"
)

// Node is the subset of a node's methods that the health probes and systemd notifications use.
type Node interface {
	View(func(*fsm.State))
	Ready() <-chan struct{}
	Health() cluster.Health
	Awaits() string
	Copies() bool
}

// LivenessHandler returns the handler for /healthz. The handler blocks while the node's state is locked, so that a
// hung node fails the probe. A node without a quorum or with a stalled disk counts as alive, because a restart would
// not help.
func LivenessHandler(n Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n.View(func(*fsm.State) {})
		writeProbeResponse(w, http.StatusOK, "ok")
	})
}

// ReadinessHandler returns the handler for /readyz. The handler responds with status 200 if users can log in and post
// messages, and otherwise with 503 and the reason. Suspended logins change only the text, because a deployment may wait
// for readiness before it runs the sync that resumes them, and because users must reach the node to learn the reason.
func ReadinessHandler(n Node, stopping <-chan struct{}) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if reason := notReadyReason(n, stopping); reason != "" {
			writeProbeResponse(w, http.StatusServiceUnavailable, reason)
			return
		}
		writeProbeResponse(w, http.StatusOK, "ready"+suspensionNote(n))
	})
}

// suspensionNote returns the words that follow "ready" or "serving" while logins are suspended, and otherwise "".
func suspensionNote(n Node) string {
	if !fsm.Query(n.View, (*fsm.State).LoginsSuspended) {
		return ""
	}
	return ", but " + accesstext.Suspension + ": see moniker admin status"
}

// notReadyReason returns the reason why users cannot log in and post messages, or "" if they can.
func notReadyReason(n Node, stopping <-chan struct{}) string {
	select {
	case <-stopping:
		return "stopping"
	default:
	}
	health := n.Health()
	if health.DiskStalled {
		return "waiting: the disk is stalled"
	}
	select {
	case <-n.Ready():
	default:
		return "starting: " + cmp.Or(n.Awaits(), "not in touch with a majority of the nodes yet")
	}
	switch health.State {
	case cluster.Serving:
		return ""
	case cluster.Waiting:
		return "waiting for the leader"
	case cluster.ReadOnly:
		return "read-only: no majority"
	case cluster.Starting:
		return "starting"
	}
	return "lost: the cluster has ended this node's lease"
}

func writeProbeResponse(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	io.WriteString(w, text+"\n")
}
