package admin

import (
	"context"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
)

// findSessionsNotOnAllowlist returns the open sessions whose keys the allowlist does not admit.
func (c *call) findSessionsNotOnAllowlist() (all []lease.Session) {
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, session := range s.Lease().SessionsIn(group) {
				if s.UnlistedKey(session.Print()) {
					all = append(all, session)
				}
			}
		})
	}
	return all
}

// findSessionsLockedOutBy returns the open sessions of the removals' users whose keys the allowlist does not admit. It
// omits other users, because a session may stay when the allowlist is turned on.
func (c *call) findSessionsLockedOutBy(removals []changeJSON) []lease.Session {
	users := map[id.Identity]bool{}
	for _, ch := range removals {
		users[ch.Identity] = true
	}
	return slices.DeleteFunc(c.findSessionsNotOnAllowlist(), func(s lease.Session) bool { return !users[s.Identity] })
}

// endSessions ends sessions through the log, so that they cannot act through a node that has not yet applied their
// loss of access. It ignores the cancellation of ctx, because the caller may have lost access too.
func (c *call) endSessions(ctx context.Context, sessions []lease.Session) error {
	ctx = context.WithoutCancel(ctx)
	_, err := proposeInBatches(ctx, func(s lease.Session) error {
		_, err := c.submit(ctx, fsm.Kick{Session: s.ID, By: c.Who}) // a rejection means that the session has already ended
		return err
	}, sessions)
	return err
}
