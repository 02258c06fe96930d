package session

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/fsmtime"
)

// idlePause is how long a session waits before it repeats a report that was not accepted.
const idlePause = 10 * time.Second

// idle follows whether something is typed at the terminal, and reports only changes to the cluster.
// So a long pause costs two log entries, and a user who types, or who is gone for the night, costs
// none.
type idle struct {
	*base
	typed    time.Time // when something was typed last
	next     time.Time // when to check again
	reported bool      // the cluster knows that nothing is typed here
	inFlight bool      // a report is
	away     string    // for the status row: "away 9 min"
}

// begin starts to count the pause of a session that has just got a name.
func (i *idle) begin(now time.Time) {
	i.typed, i.reported = now, false
	i.check(now)
}

// endOldAway ends the /away of a user who left more than a grace period ago. It would have ended with
// the name, if no command had kept that.
func (i *idle) endOldAway(left id.Wall) {
	old := false
	i.host.View(func(st *fsm.State) {
		_, marked := st.Presence().Mark(i.client.Identity())
		old = marked && left != 0 && id.Duration(st.Clock()-left) > st.Settings().Span(setting.LeaseGrace)
	})
	if old {
		i.user.Propose("", fsm.SetAway{}.By, func(fsm.Answer, error) {})
	}
}

// keyPressed ends the pause.
func (i *idle) keyPressed(now time.Time) {
	i.typed = now
	if i.reported && !i.inFlight {
		i.report(now, false)
	}
}

// sessionRenewed records that the session has a new id, of which the cluster knows nothing.
func (i *idle) sessionRenewed(now time.Time) { i.reported, i.next = false, now }

// check reports to the cluster that the session is idle, or is not any more, if that has changed. It
// sets when to check again.
func (i *idle) check(now time.Time) {
	if i.life.phase != attached || i.life.closing() {
		i.next = time.Time{}
		return
	}
	var limit time.Duration
	var changes id.Duration // after which the text is another
	i.host.View(func(st *fsm.State) {
		limit = fsmtime.ToDuration(st.Settings().Span(setting.IdleAway))
		i.away, changes = chat.AbsenceIn(i.screen.Prefs.Lang, st, i.client.Identity())
	})
	left := limit - now.Sub(i.typed)
	isIdle := left <= 0
	i.next = now.Add(left)
	if isIdle {
		i.next = now.Add(idlePause)
	}
	if next := fsmtime.ToDuration(changes); i.away != "" && (next < left || i.reported) {
		i.next = now.Add(next)
	}
	if !i.inFlight && isIdle != i.reported && !(isIdle && i.held()) {
		i.report(now, isIdle)
	}
}

func (i *idle) report(now time.Time, isIdle bool) {
	i.inFlight = true
	long := fsmtime.FromDuration(now.Sub(i.typed))
	i.user.Propose("", fsm.SetIdle{Idle: isIdle, For: long}.By, func(a fsm.Answer, err error) {
		i.inbox.post(func() {
			i.inFlight = false
			if err == nil {
				i.reported = isIdle && a.Code == fsm.OK
				i.check(time.Now())
			}
		})
	})
}
