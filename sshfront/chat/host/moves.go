package host

import (
	"context"
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/record"
)

// A client that moves to another node may leave a request behind. The old node would propose it when it returns, after
// the client's later requests. The client therefore names the session that it has abandoned, and the new node ends that
// session. The state machine then refuses the request.

// SessionName is the text by which a client names a session.
type SessionName string

// NameOf returns the name of a session. It is never empty, and no other session has it.
func NameOf(s id.Session) SessionName {
	return SessionName(fmt.Sprintf("%x-%x", s.Incarnation, s.Number))
}

// Replace records the sessions that the client has abandoned. The next claim that is granted ends those that belong to
// the same user, and ignores the others. Replace must be called before Login or PrepareClaim.
func (a *Attachment) Replace(abandoned ...SessionName) { a.abandoned = abandoned }

// HasAbandonedSessions reports whether Replace has named sessions that no login has ended yet.
func (a *Attachment) HasAbandonedSessions() bool { return len(a.abandoned) > 0 }

// endSessions ends the named sessions of a user, except for the current one.
func (h *Host) endSessions(ctx context.Context, who id.Identity, current id.Session, names []SessionName) error {
	sessions := fsm.Query(h.View, func(st *fsm.State) []id.Session { return slices.Clone(st.Lease().SessionsOf(who)) })
	for _, s := range sessions {
		if s == current || !slices.Contains(names, NameOf(s)) {
			continue
		}
		_, err := h.Cluster.Propose(ctx, fsm.Kick{Session: s, By: record.ByMove}) // a refusal means that the session has ended
		if err != nil {
			return err
		}
	}
	return nil
}
