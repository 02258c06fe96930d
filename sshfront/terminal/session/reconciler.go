package session

import (
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/host"
)

// reconciler keeps a logged-in session consistent with the cluster state. It defers its work while a request is in
// flight, because the request's result may report the same state change.
type reconciler struct {
	*base
	health outageNotifier
	idle   *idleTracker
	places navigator
	login  *loginFlow
}

// reconcileSeat applies changes in the seat to the session. The node may have reattached the session after its lease
// expired, or an operator may have renamed the user.
func (r reconciler) reconcileSeat() {
	if r.lifecycle.phase != attached || r.lifecycle.isClosing() {
		return
	}
	h := r.user.Seat().Holds()
	if h.Attached && h.Session != r.id {
		// The previous session ended in the Raft log, and the node has attached a new one. Lines typed during the
		// previous session are not sent, because the user may have moved to another terminal.
		r.id = h.Session
		r.idle.resetAfterReattach(time.Now())
		r.health.check(time.Now()) // Show first that the node is back.
		r.returnQueuedLinesToPrompt()
	}
	switch {
	case r.queue.Busy():
	case h.Attached && h.Nick.Key != r.user.Nick().Key: // A /nick was granted late, or an operator renamed the user.
		r.user.SetNick(h.Nick)
	case h.Attached || h.Refused == nil:
	case h.Refused.Code == fsm.NoSession && r.refreshAndEndIfRemoved():
	default:
		oldNick := r.user.Nick()
		r.login.handleNickLost("the name was refused when the node came back")
		r.login.handleClaimRefusal(oldNick, *h.Refused)
	}
}

// reconcileAccess ends the session or switches to another place if the last access refresh showed that the user has
// lost access.
func (r reconciler) reconcileAccess() {
	switch access := &r.user.Events.Access; {
	case r.lifecycle.phase != attached || r.queue.Busy():
	case !access.Live:
		r.endIfRemoved()
	case !access.Reads(r.timeline.Place):
		r.places.leaveInaccessiblePlace()
	}
}

// verifyCurrentPlace refreshes the user's access and reports whether they still have access to the current place. If
// they do not, it switches to another place or ends the session.
func (r reconciler) verifyCurrentPlace() bool {
	place := r.timeline.Place
	r.timeline.RefreshAccess()
	r.reconcileAccess()
	return r.lifecycle.phase == attached && r.timeline.Place == place && r.user.Events.Access.Live && r.user.Events.Access.Reads(place)
}

// refreshAndEndIfRemoved refreshes the user's access, and ends the session if the cluster has removed the session for
// a known reason. It reports whether the session had been removed for such a reason.
func (r reconciler) refreshAndEndIfRemoved() bool {
	r.timeline.RefreshAccess()
	return !r.user.Events.Access.Live && r.user.HasNick() && r.endIfRemoved()
}

// endIfRemoved handles a session that is missing from the state. If the state records a reason, it ends the session
// or switches its identity, and returns true. Otherwise the node's lease has expired, and nothing is shown until the
// node reattaches the session.
func (r reconciler) endIfRemoved() (known bool) {
	switch end := r.user.EndReason(); {
	case end == nil:
		return false
	case end.Cause == host.KeyMoved:
		r.login.switchIdentity()
	case end.Cause == host.Excluded:
		r.denyAccess(end.Text)
	case end.Cause == host.Unreachable:
		r.screen.ShowSystem(end.Text, true)
		r.lifecycle.finish(endClusterUnreachable)
	default:
		r.screen.ShowSystem(end.Text, true)
		r.lifecycle.finish(endByCluster)
	}
	return true
}
