package team

import (
	"slices"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/keyring"
	"moniker/fsm/setting"
	"moniker/sshfront/pubkey"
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
		name, member := p.state.TeamName(a.identity)
		if joined, joins := p.joining[a.identity]; joins {
			name, member = joined, true
		}
		if member {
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
		switch {
		case done[o.ID]:
		case p.mentions(o.ID):
			p.warnf("%s is not in the team, but is an operator and can log in with every key.", describeUser(p.state, o.ID))
		case p.caller.Yes:
			p.remove(Change{Kind: OperatorRemoved, Nick: lastNick(p.state, o.ID), Key: o.ID.First(), Note: o.Note}, fsm.RemoveOperator{Identity: o.ID})
		default:
			p.warnf("%s is not in the file, but is an operator and can log in.", describeUser(p.state, o.ID))
		}
	}
	if p.state.Settings().Get(setting.Allowlist) == 0 {
		p.remove(Change{Kind: AllowlistOn, Note: "other sessions end"}, fsm.SetSetting{Name: setting.Allowlist, Value: 1, By: p.caller.Identity})
	}
}

// removeKeys locks out the keys that the file no longer lists for a member. It removes them, so that an old copy of
// the file cannot readmit a lost key. It only takes a key off the allowlist if the member would have no key left, or
// if the file has the key under another nickname. Consent then readmits or moves the key.
//
// An operator bypasses the allowlist, and therefore loses either the key or the rights.
func (p *planner) removeKeys(a account, name string) {
	who := a.identity
	operator := p.state.IsOperator(who)
	for _, k := range p.state.Keys().Of(who) {
		entry, listed := p.state.Listing(k.Print)
		change := Change{Kind: KeyRemoved, Nick: name, Key: k.Print, Note: entry.Note}
		switch {
		case p.stays[k.Print]:
			continue
		case p.keepsKey[who] && (operator || !p.inFile[k.Print]):
			p.remove(change, fsm.RetireKey{Who: who, Key: k.Print, Misfiled: p.inFile[k.Print], By: p.caller.Identity})
			p.warnOfRemoval(a, name, k)
		case listed:
			p.remove(change, fsm.DisallowKey{Key: k.Print, By: p.caller.Identity})
		}
		if k.Print == p.caller.Key {
			p.warnf("Your own key is not in the file under your nickname, and is locked out.")
		}
	}
	if operator && !p.keepsKey[who] {
		p.remove(Change{Kind: OperatorRemoved, Nick: name, Key: who.First(), Note: "has no key left"}, fsm.RemoveOperator{Identity: who})
		p.warnOfLostRights(who, name)
	}
}

// warnOfRemoval names the command that the removal of a plain key may need. The file does not tell whether the key was
// lost, or is now certified.
func (p *planner) warnOfRemoval(a account, name string, k keyring.Key) {
	_, listed := p.state.Listing(k.Print)
	neverUsed := !listed && !k.First() && k.Used == 0 // such as a wrong authority, whose note went with its listing
	hasAuthority := slices.ContainsFunc(a.keys, func(k pubkey.NamedKey) bool { return k.Principal != "" })
	certified := hasAuthority && !neverUsed && !p.inFile[k.Print]
	if certified && !pubkey.IsListedAuthority(p.state, k.Print) {
		p.warnf("A removed key of %s still logs in with a certificate. If it was lost: moniker admin key remove %s %s", name, cli.QuoteArg(name), k.Print)
	}
}

func (p *planner) warnOfLostRights(who id.Identity, name string) {
	p.warnf("%s is no longer an operator. To undo that, once %[1]s can log in again: moniker admin operator add %s", name, who)
}

// losesKey reports whether a key that logs in as a user does not stay.
func (p *planner) losesKey(who id.Identity) bool {
	return accountExists(p.state, who) &&
		slices.ContainsFunc(p.state.Keys().Of(who), func(k keyring.Key) bool { return !p.stays[k.Print] && !p.state.UnlistedKey(k.Print) })
}

func (p *planner) removeMember(who id.Identity, name string) {
	change := Change{Kind: Left, Nick: name}
	if p.state.IsOperator(who) {
		change.Note = "was an operator"
		p.warnOfLostRights(who, name)
	}
	p.remove(change, fsm.LeaveTeam{Who: who, By: p.caller.Identity})
	if who == p.caller.Identity {
		p.warnf("Your own nickname is not in the file, so you are locked out.")
	}
}

// mentions reports whether the file has a nickname or a key of a user.
func (p *planner) mentions(who id.Identity) bool {
	return p.named[who] || slices.ContainsFunc(p.state.Keys().Of(who), func(k keyring.Key) bool { return p.inFile[k.Print] })
}

func (p *planner) remove(change Change, command fsm.Command) {
	p.Removals = append(p.Removals, change.withCommands(command))
}
