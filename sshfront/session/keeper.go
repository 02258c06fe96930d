package session

import (
	"time"

	"moniker/fsm"
	"moniker/sshfront/internal/host"
)

// keeper keeps a session that has a name in line with the cluster. It waits for the answer to a
// request in flight, which may bring the same change.
type keeper struct {
	*base
	health health
	idle   *idle
	places places
	login  *login
}

// followSeat follows the seat: the node may have lost and regained its lease, or an operator may
// have renamed the user.
func (k keeper) followSeat() {
	if k.life.phase != attached || k.life.closing() {
		return
	}
	h := k.user.Seat().Holds()
	if h.Attached && h.Session != k.id {
		// The node has attached the session again, because the one before has ended in the log. Lines
		// that were typed before are not sent, because their author may be at another terminal by now.
		k.id = h.Session
		k.idle.sessionRenewed(time.Now())
		k.health.check(time.Now()) // first the user is shown that the node is back
		k.giveBack()
	}
	switch {
	case k.queue.Busy():
	case h.Attached && h.Nick.Key != k.user.Name().Key: // a /nick was answered late, or an operator did it
		k.user.SetName(h.Nick)
	case h.Attached || h.Refused == nil:
	case h.Refused.Code == fsm.NoSession && k.endedMeanwhile():
	default:
		was := k.user.Name()
		k.login.loseName("the name was refused when the node came back")
		k.login.refused(was, *h.Refused)
	}
}

// followState ends the session, or goes to another place, if the access of the last look says so.
func (k keeper) followState() {
	switch access := &k.user.Access; {
	case k.life.phase != attached || k.queue.Busy():
	case !access.Live:
		k.end()
	case !access.Reads(k.timeline.Place):
		k.places.leaveClosed()
	}
}

// maySpeak makes the session follow the newest applied state, and reports whether its user may
// speak where they are. If not, they are in another place afterwards or their session has ended.
func (k keeper) maySpeak() bool {
	place := k.timeline.Place
	k.timeline.Look()
	k.followState()
	return k.life.phase == attached && k.timeline.Place == place && k.user.Access.Reads(place)
}

// endedMeanwhile is end for a session that may still exist.
func (k keeper) endedMeanwhile() bool {
	k.timeline.Look()
	return !k.user.Access.Live && k.user.Named() && k.end()
}

// end ends the session if the state has a reason, and reports whether it has. Otherwise the node has
// lost its lease and attaches the session again. Nothing is shown until then.
func (k keeper) end() (known bool) {
	switch end := k.user.WhyEnded(); {
	case end == nil:
		return false
	case end.Cause == host.KeyMoved:
		k.login.switchIdentity()
	case end.Cause == host.Excluded:
		k.turnAway(end.Text)
	default:
		k.screen.System(end.Text, true)
		k.life.finish(sessionEnded)
	}
	return true
}
