package team

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/pubkey"
)

// Removals returns the changes that lock out all users and keys that are not in the file. They can be applied in any
// order. They depend on no other change, so they are valid however many of a plan's additions have succeeded.
func Removals(s *fsm.State, users []*User, caller Caller) []Change {
	p := newPlanner(s, users, caller)
	p.planRemovals()
	return p.Removals
}

func (p *planner) planRemovals() {
	done := map[id.Identity]bool{} // members of the team, before or after the sync
	for _, a := range p.accounts {
		if name, member := p.teamName(a.identity); member {
			done[a.identity] = true
			p.removeKeys(a, name.Display)
		}
	}
	for _, name := range p.state.Lease().Team() {
		if !done[name.Owner] {
			done[name.Owner] = true
			p.removeMember(name.Owner, name.Display)
		}
	}
	for _, entry := range p.state.ListedKeys() {
		key := entry.Who.First()
		if who, _ := p.state.Keys().Who(key); !done[who] && !p.stays[key] {
			p.remove(Change{Kind: KeyRemoved, Nick: lastNick(p.state, who), Key: key, Note: entry.Note}, fsm.DisallowKey{Key: key, By: p.caller.Identity})
		}
	}
	for _, o := range p.state.Members().Operators() {
		if !done[o.ID] && !p.staysOperator(o.ID) {
			change := Change{Kind: OperatorRemoved, Nick: lastNick(p.state, o.ID), Key: o.ID.First(), Note: o.Note}
			p.remove(change, fsm.RemoveOperator{Identity: o.ID})
			p.warnOfLostRights(o.ID, describeUser(p.state, o.ID))
		}
	}
}

// teamName returns a user's team nickname after the additions that are planned so far.
func (p *planner) teamName(who id.Identity) (name lease.Nick, member bool) {
	if name, joins := p.joining[who]; joins {
		return name, true
	}
	return p.state.TeamNick(who)
}

// staysOperator reports whether a user is an operator after the sync. An operator bypasses the allowlist, so only a
// member who keeps a key keeps the rights. An operator's key can also become a key of such a member.
func (p *planner) staysOperator(who id.Identity) bool {
	_, member := p.teamName(who)
	return p.state.IsOperator(who) && (member && p.keepsKey[who] || p.merged[who])
}

// removeKeys locks out the keys that the file no longer lists for a member. If the member keeps another key, it revokes
// them, so that neither a certificate nor an old copy of the file can readmit a lost key. Otherwise it only takes them
// off the allowlist, and consent readmits them.
func (p *planner) removeKeys(a account, name string) {
	who := a.identity
	for _, k := range p.state.Keys().OfUser(who) {
		entry, listed := p.state.Listing(k.Print)
		change := Change{Kind: KeyRemoved, Nick: name, Key: k.Print, Note: entry.Note}
		switch {
		case p.stays[k.Print]:
			continue
		case p.keepsKey[who]:
			p.remove(change, fsm.RevokeKey{Who: who, Key: k.Print, By: p.caller.Identity})
			if a.listsAuthority(p.state) && !pubkey.IsListedAuthority(p.state, k.Print) {
				p.warnf("Certificates for the removed key %s of %s are locked out too, so certify only new keys.", k.Print, name)
			}
		case listed:
			p.remove(change, fsm.DisallowKey{Key: k.Print, By: p.caller.Identity})
		}
		if k.Print == p.caller.Key {
			p.warnf("Your own key is not in the file under your nickname, and is locked out.")
		}
	}
	if p.state.IsOperator(who) && !p.staysOperator(who) {
		p.remove(Change{Kind: OperatorRemoved, Nick: name, Key: who.First(), Note: "has no key left"}, fsm.RemoveOperator{Identity: who})
		p.warnOfLostRights(who, name)
	}
}

// listsAuthority reports whether the account's lines have an authority, in its own form or as a fingerprint.
func (a account) listsAuthority(s *fsm.State) bool {
	return slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool { return k.Principal != "" || pubkey.IsListedAuthority(s, k.Print) })
}

func (p *planner) warnOfLostRights(who id.Identity, name string) {
	p.warnf("%s loses the operator rights. To undo that, sync a file that admits this user, and run: moniker admin operator add %s", name, who)
}

// losesKey reports whether a key that logs in as a user does not stay.
func (p *planner) losesKey(who id.Identity) bool {
	return accountExists(p.state, who) &&
		slices.ContainsFunc(p.state.Keys().OfUser(who), func(k keyring.Key) bool { return !p.stays[k.Print] && !p.state.UnlistedKey(k.Print) })
}

func (p *planner) removeMember(who id.Identity, name string) {
	change := Change{Kind: Left, Nick: name}
	if p.state.IsOperator(who) {
		change.Note = "was an operator"
		p.warnOfLostRights(who, name)
	}
	p.remove(change, fsm.LeaveTeam{Who: who, By: p.caller.Identity})
}

func (p *planner) remove(change Change, command fsm.Command) {
	p.Removals = append(p.Removals, change.withCommands(command))
}
