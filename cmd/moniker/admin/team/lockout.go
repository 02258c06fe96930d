package team

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
)

// Lockout compares the members whom a sync locks out with those whom it leaves in. Users who join do not count, so
// that the file of another team cannot replace this team. Without a team, the users on the allowlist count as members.
type Lockout struct {
	Out    []string // the members who can log in now, and cannot after the sync
	In     int      // the number of present members who can log in after the sync
	Caller bool     // the sync takes the operator rights of its caller
}

// NeedsConsent reports whether the sync would lock out more members than it leaves in, or take the caller's operator
// rights. The file is then probably wrong, so nothing may change without consent.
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
	for _, who := range presentMembers(s) {
		switch {
		case p.logsInAfterSync(who):
			l.In++
		case !s.Unlisted(who):
			l.Out = append(l.Out, describeUser(s, who))
		}
	}
	return l
}

func presentMembers(s *fsm.State) (all []id.Identity) {
	for _, name := range s.Lease().Team() {
		all = append(all, name.Owner)
	}
	if len(all) == 0 {
		return listedUsers(s)
	}
	return all
}

func listedUsers(s *fsm.State) (all []id.Identity) {
	for _, entry := range s.ListedKeys() {
		who, _ := s.Keys().Who(entry.Who.First())
		all = append(all, who)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *planner) logsInAfterSync(who id.Identity) bool {
	staysListed := func(k keyring.Key) bool {
		_, listed := p.state.Listing(k.Print)
		return listed && p.stays[k.Print]
	}
	return p.admitted[who] || p.staysOperator(who) || slices.ContainsFunc(p.state.Keys().OfUser(who), staysListed)
}
