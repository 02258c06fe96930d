package session

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/timeline"
	"moniker/sshfront/text/nick"
)

// lookupPreviousLogin returns when and how the user was last connected. key is the normalized form of the requested
// nickname. The function must be called before the claim, which overwrites this information.
func lookupPreviousLogin(st *fsm.State, who id.Identity, key string) timeline.PreviousLogin {
	if _, ofTeam := st.TeamNick(who); ofTeam && len(st.Rooms().OfUser(who)) == 0 {
		return timeline.PreviousLogin{} // the state knows the user only from the team file
	}
	p, known := st.Users().Get(who)
	sessions := st.Lease().Connections(st.Lease().SessionsOf(who))
	if len(sessions) == 0 {
		return timeline.PreviousLogin{Known: known, Left: p.LastSeenWall, Lost: sessionRecentlyEndedByNodeLoss(st, who, key)}
	}
	silent := slash.Silence(st, sessions[0]) // shortest silence among the user's sessions
	for _, sid := range sessions[1:] {
		silent = min(silent, slash.Silence(st, sid))
	}
	if silent == 0 {
		return timeline.PreviousLogin{Known: known}
	}
	return timeline.PreviousLogin{Known: known, Left: st.Clock() - id.Wall(silent), Lost: true} // The nodes of all the user's sessions are unresponsive.
}

// sessionRecentlyEndedByNodeLoss reports whether the owner's last session with the nickname ended because its node
// was lost, no longer than a grace period ago.
func sessionRecentlyEndedByNodeLoss(st *fsm.State, owner id.Identity, key string) bool {
	e := fanout.LastPresenceChange(st, key)
	return e.Identity == owner && st.Time().Sub(e.At) <= st.Settings().Span(setting.LeaseGrace) && isNodeLoss(e)
}

func isNodeLoss(e ownerlog.Entry) bool {
	return e.Cause == turn.NodeExpired || e.Cause == turn.NodeReplaced || e.Cause == turn.NodeExited || e.Cause == turn.NodeRemoved
}

// isLoginPlaceAmbiguous reports whether input typed during a login may be intended for a different place than the one
// where the session starts. That is the case if the user has several places or a saved draft, or if another of their
// sessions may have been cut off in the middle of a line.
func isLoginPlaceAmbiguous(st *fsm.State, who id.Identity, key string) bool {
	if len(st.Rooms().Reads(who)) > 1 || len(st.Drafts().All(who)) > 0 {
		return true
	}
	return slices.ContainsFunc(append([]string{key}, st.Lease().Owned(who)...), func(key string) bool {
		if n := st.Lease().Row(key); n.Owner == who && len(n.Sessions) > 0 { // This includes sessions on a node that has just failed.
			return true
		}
		for _, e := range slices.Backward(st.OwnerLog().OfNick(key)) {
			if e.Identity == who && e.Kind == turn.Detached {
				return isNodeLoss(e)
			}
		}
		return false
	})
}

// suggestNick returns a nickname to suggest after a claim was refused. If the user owns the wanted nickname or has
// reached their limit, it suggests a nickname that they own. Otherwise it suggests a free variant of the wanted
// nickname, and returns false if that nickname is zero or no variant is free.
func suggestNick(st *fsm.State, who id.Identity, wanted lease.Nick) (name string, ok bool) {
	switch owned := st.Lease().Owned(who); {
	case slices.Contains(owned, wanted.Key):
		return st.Lease().Nick(wanted.Key).Display, true
	case int64(len(owned)) >= st.Settings().Get(setting.LimitNames):
		return st.Lease().Nick(owned[0]).Display, true
	case wanted.Key == "":
		return "", false
	}
	n, ok := nick.Suggest(nick.Nickname(wanted), func(n nick.Nickname) bool {
		_, taken := st.Lease().Conflict(chat.WithCompatibleSkeletons(st, who, n), who)
		return taken
	})
	return n.Display, ok
}
