package session

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/slash"
	"moniker/sshfront/text/fsmtime"
)

// idleRetryDelay is how long a session waits before it retries an idle report that was not accepted.
const idleRetryDelay = 10 * time.Second

// idleTracker tracks keyboard activity and reports to the cluster only when the session becomes idle or active. An
// idle period therefore costs two log entries, however long it lasts, and continuous activity costs none.
type idleTracker struct {
	*base
	lastInput time.Time // time of the last keypress
	next      time.Time // when to check again
	reported  bool      // the cluster has recorded the session as idle
	inFlight  bool      // a report is in flight
	away      string    // text for the status row, such as "away 9 min"
}

// start starts the idle timer after the session has claimed a nickname. A terminal that reconnects keeps its last key,
// because a caller would otherwise count on a user who sleeps.
func (i *idleTracker) start(now time.Time) {
	if i.lastInput.IsZero() {
		i.lastInput = now
	}
	i.reported = false
	i.check(now)
}

// clearStaleAway clears the /away status of a user who disconnected more than a grace period ago. The status normally
// expires with the nickname, but exec commands can keep the nickname from expiring.
func (i *idleTracker) clearStaleAway(left id.Wall) {
	old := false
	i.host.View(func(st *fsm.State) {
		_, marked := st.Presence().Mark(i.client.Identity())
		old = marked && left != 0 && id.Duration(st.Clock()-left) > st.Settings().Span(setting.LeaseGrace)
	})
	if old {
		i.user.Propose("", fsm.SetAway{}.By, func(fsm.Answer, error) {})
	}
}

// keyPressed records activity and, if the session was idle, reports that it is active again.
func (i *idleTracker) keyPressed(now time.Time) {
	i.lastInput = now
	if i.reported && !i.inFlight {
		i.reportIdleState(now, false)
	}
}

// resetAfterReattach is called when the session gets a new ID, for which the cluster has no idle state yet.
func (i *idleTracker) resetAfterReattach(now time.Time) { i.reported, i.next = false, now }

// check reports to the cluster if the session has become idle or active, and schedules the next check.
func (i *idleTracker) check(now time.Time) {
	if i.lifecycle.phase != attached || i.lifecycle.isClosing() {
		i.next = time.Time{}
		return
	}
	var limit time.Duration
	var changes id.Duration // time until the away text changes
	i.host.View(func(st *fsm.State) {
		limit = fsmtime.ToDuration(st.Settings().Span(setting.IdleAway))
		i.away, changes = slash.AbsenceIn(i.screen.Prefs.Lang, st, i.client.Identity())
	})
	left := limit - now.Sub(i.lastInput)
	isIdle := left <= 0
	i.next = now.Add(left)
	if isIdle {
		i.next = now.Add(idleRetryDelay)
	}
	if next := fsmtime.ToDuration(changes); i.away != "" && (next < left || i.reported) {
		i.next = now.Add(next)
	}
	if !i.inFlight && isIdle != i.reported && !(isIdle && i.mustHoldInput()) {
		i.reportIdleState(now, isIdle)
	}
}

func (i *idleTracker) reportIdleState(now time.Time, isIdle bool) {
	i.inFlight = true
	idleFor := fsmtime.FromDuration(now.Sub(i.lastInput))
	i.user.Propose("", fsm.SetIdle{Idle: isIdle, For: idleFor}.By, func(a fsm.Answer, err error) {
		i.inbox.post(func() {
			i.inFlight = false
			if err == nil {
				i.reported = isIdle && a.Code == fsm.OK
				i.check(time.Now())
			}
		})
	})
}
