package monitor

import (
	"cmp"
	"io"
	"net/http"

	"moniker/cluster"
	"moniker/fsm"
)

// Node is the node as the probes see it.
type Node interface {
	View(func(*fsm.State))
	Ready() <-chan struct{}
	Health() cluster.Health
	Awaits() string
	Copies() bool
}

// Liveness answers /healthz. It answers nothing while the node's state is locked, so that a node
// that hangs fails the probe. A node without a majority is alive, because a restart would not help.
func Liveness(n Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n.View(func(*fsm.State) {})
		probe(w, http.StatusOK, "ok")
	})
}

// Readiness answers /readyz: with status 200 if users can log in here and talk, or with 503 and
// the reason.
func Readiness(n Node, stopping <-chan struct{}) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if why := notReady(n, stopping); why != "" {
			probe(w, http.StatusServiceUnavailable, why)
			return
		}
		probe(w, http.StatusOK, "ready")
	})
}

// notReady returns why users cannot log in and talk, or nothing if they can.
func notReady(n Node, stopping <-chan struct{}) string {
	select {
	case <-stopping:
		return "stopping"
	default:
	}
	select {
	case <-n.Ready():
	default:
		return "starting: " + cmp.Or(n.Awaits(), "not in touch with a majority of the nodes yet")
	}
	switch n.Health().Standing {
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

func probe(w http.ResponseWriter, status int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	io.WriteString(w, text+"\n")
}
