package monitor

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"moniker/cluster"
)

func TestReadinessTracksNodeHealthWhileLivenessStaysOK(t *testing.T) {
	n := newFakeNode(t)
	stopping := make(chan struct{})
	want := func(h http.Handler, status int, text string) {
		t.Helper()
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		if w.Code != status || w.Body.String() != text+"\n" {
			t.Errorf("%d %q, want %d %q", w.Code, w.Body, status, text)
		}
	}
	ready := ReadinessHandler(n, stopping)
	want(ready, 503, "starting: not in touch with a majority of the nodes yet")
	close(n.ready)
	for standing, reason := range map[cluster.HealthState]string{
		cluster.Waiting: "waiting for the leader", cluster.ReadOnly: "read-only: no majority",
		cluster.Lost: "lost: the cluster has ended this node's lease", cluster.Starting: "starting",
	} {
		n.health.State = standing
		want(ready, 503, reason)
		want(LivenessHandler(n), 200, "ok")
	}
	n.health.State = cluster.Serving
	want(ready, 200, "ready")
	close(stopping)
	want(ready, 503, "stopping")
}

func TestSuspendedLoginsAreReportedButDoNotBlockReadiness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const note = ", but logins are suspended after a restore or recovery: see moniker admin status"
		n := newFakeNode(t)
		n.log.State.SuspendLogins()
		n.health.State = cluster.Serving
		close(n.ready)
		w := httptest.NewRecorder()
		ReadinessHandler(n, nil).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		if w.Code != http.StatusOK || w.Body.String() != "ready"+note+"\n" {
			t.Errorf("/readyz is %d %q", w.Code, w.Body)
		}
		notifications := make(chan string)
		go systemdNotifier{notify: func(state string) { notifications <- state }}.run(n, nil, t.Context().Done())
		if status, ready := <-notifications, <-notifications; status != "STATUS=serving"+note || ready != "READY=1" {
			t.Errorf("systemd gets %q and %q", status, ready)
		}
	})
}
