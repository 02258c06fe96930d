package team

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/keyring"
)

// Lockout compares the members whom a sync locks out with those whom it leaves in. Users who join do not count, so
// that the file of another team cannot replace this team.
type Lockout struct {
	Out    []string // the members who can log in now, and cannot after the sync
	In     int      // the number of present members who can log in after the sync
	Caller bool     // the sync takes the operator rights of its caller
}

// NeedsConsent reports whether the file is more likely a slip than meant, so that nothing may change without consent.
func (l Lockout) NeedsConsent() bool { return len(l.Out) > l.In || l.Caller }

// IsCoveredBy reports whether consent to another lockout holds for this one too.
func (l Lockout) IsCoveredBy(agreed Lockout) bool {
	isNew := func(name string) bool { return !slices.Contains(agreed.Out, name) }
	return agreed.NeedsConsent() && !slices.ContainsFunc(l.Out, isNew) && (agreed.Caller || !l.Caller)
}

// lockout must be called after all additions are planned.
func (p *planner) lockout() Lockout {
	s := p.state
	l := Lockout{Caller: s.IsOperator(p.caller.Identity) && !p.staysOperator(p.caller.Identity)}
	for _, name := range s.Lease().Team() {
		switch {
		case p.logsInAfterSync(name.Owner):
			l.In++
		case !s.Unlisted(name.Owner):
			l.Out = append(l.Out, name.Display)
		}
	}
	return l
}

func (p *planner) logsInAfterSync(who id.Identity) bool {
	staysListed := func(k keyring.Key) bool {
		_, listed := p.state.Listing(k.Print)
		return listed && p.stays[k.Print]
	}
	return p.admitted[who] || p.staysOperator(who) || slices.ContainsFunc(p.state.Keys().Of(who), staysListed)
}
