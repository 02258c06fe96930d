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
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/nick"
)

// lastVisit returns what is known of a user who wants the name with this key. Taking the name
// changes that.
func lastVisit(st *fsm.State, who id.Identity, key string) timeline.Visit {
	if _, ofTeam := st.TeamName(who); ofTeam && len(st.Rooms().Of(who)) == 0 {
		return timeline.Visit{} // the state knows the user only from the team file
	}
	p, known := st.People().Get(who)
	sessions := st.Lease().Connections(st.Lease().Of(who))
	if len(sessions) == 0 {
		return timeline.Visit{Known: known, Left: p.Wall, Lost: lostWithNode(st, who, key)}
	}
	silent := chat.Silence(st, sessions[0]) // of the session that was heard last
	for _, sid := range sessions[1:] {
		silent = min(silent, chat.Silence(st, sid))
	}
	if silent == 0 {
		return timeline.Visit{Known: known}
	}
	return timeline.Visit{Known: known, Left: st.Clock() - id.Wall(silent), Lost: true} // their nodes are gone
}

// lostWithNode reports whether the last visit of a name's owner has ended within a grace period, because
// its node was lost.
func lostWithNode(st *fsm.State, owner id.Identity, key string) bool {
	e := host.LastVisit(st, key)
	return e.Identity == owner && st.Time().Sub(e.At) <= st.Settings().Span(setting.LeaseGrace) && endedByNode(e)
}

func endedByNode(e ownerlog.Entry) bool {
	return e.Why == turn.NodeExpired || e.Why == turn.NodeReplaced || e.Why == turn.NodeExited || e.Why == turn.NodeRemoved
}

// mayMeanOtherPlace reports whether a user who logs in under a name may believe that they type for another place than the
// first one. They may if they have several places, or if another session of theirs may have been cut off within a line.
func mayMeanOtherPlace(st *fsm.State, who id.Identity, key string) bool {
	if len(st.Rooms().Reads(who)) > 1 || len(st.Drafts().All(who)) > 0 {
		return true
	}
	return slices.ContainsFunc(append([]string{key}, st.Lease().Owned(who)...), func(key string) bool {
		if n := st.Lease().Row(key); n.Owner == who && len(n.Sessions) > 0 { // also one of a node that has just ended
			return true
		}
		for _, e := range slices.Backward(st.OwnerLog().Of(key)) {
			if e.Identity == who && e.Kind == turn.Detached {
				return endedByNode(e)
			}
		}
		return false
	})
}

// suggestion returns the name to suggest to a user who did not get the wanted one: their own if they
// own it or may not have more names, and else a free one like it. Without a wanted name, or a free
// one, it reports false.
func suggestion(st *fsm.State, who id.Identity, wanted lease.Nick) (name string, ok bool) {
	switch owned := st.Lease().Owned(who); {
	case slices.Contains(owned, wanted.Key):
		return st.Lease().Name(wanted.Key).Display, true
	case int64(len(owned)) >= st.Settings().Get(setting.LimitNames):
		return st.Lease().Name(owned[0]).Display, true
	case wanted.Key == "":
		return "", false
	}
	n, ok := nick.Suggest(nick.Name(wanted), func(n nick.Name) bool {
		_, taken := st.Lease().Rival(ops.Comparable(st, who, n), who)
		return taken
	})
	return n.Display, ok
}
