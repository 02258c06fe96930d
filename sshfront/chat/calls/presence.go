package calls

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// Programs use a person's account while that person sleeps. The functions of this file tell the two apart.

// isAtTerminal reports whether a user is not away, and has a terminal that is not idle. A bridge or a bot does not count,
// because it never becomes idle.
func isAtTerminal(st *fsm.State, who id.Identity) bool {
	if _, away := st.Presence().Mark(who); away {
		return false
	}
	return slices.ContainsFunc(st.Lease().SessionsOf(who), func(sid id.Session) bool {
		session, _ := st.Lease().Session(sid)
		_, idle := st.Presence().Idle(sid)
		return session.For == lease.ForTerminal && !idle
	})
}

// wasPresentSince reports whether a user has logged in or out since a call, or has had a session that was not idle. A
// command is neither a login nor a session. Idleness begins at a session's last key.
func wasPresentSince(st *fsm.State, who id.Identity, call history.Message) bool {
	if user, _ := st.Users().Get(who); user.LastSeenWall >= call.Wall {
		return true
	}
	// The sessions of a lost node count too, because their logout is recorded a moment later.
	return slices.ContainsFunc(st.Lease().AllSessionsOf(who), func(sid id.Session) bool {
		session, _ := st.Lease().Session(sid)
		since, idle := st.Presence().Idle(sid)
		return session.For != lease.ForCommand && (!idle || since.Wall >= call.Wall)
	})
}
