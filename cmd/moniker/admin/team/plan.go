package team

import (
	"fmt"
	"slices"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
)

// Kind identifies the type of a change. The values must stay stable, because scripts match on them.
type Kind string

// Kinds of changes.
const (
	Joined          Kind = "joined"
	Renamed         Kind = "renamed"
	Left            Kind = "left"
	KeyAdded        Kind = "key added"
	KeyRemoved      Kind = "key removed"
	NoteChanged     Kind = "note changed"
	OperatorRemoved Kind = "operator removed"
	AllowlistOn     Kind = "allowlist on"
	LoginsResumed   Kind = "logins resumed"
)

// Change is one difference between the cluster and the file.
type Change struct {
	Kind     Kind
	Nick     string
	Key      id.Fingerprint
	Note     string
	Commands []fsm.Command // commands that apply the change, in order
}

// Plan lists all differences between the cluster and the team file.
type Plan struct {
	// The four groups must be applied in this order. The changes within a group can be applied in any order.
	// Removals is a forecast that assumes that all other changes succeed. To apply it, call the function Removals.
	// Enforcement closes an open server or opens a restored server, and must wait until the list of keys is right.
	Nicks, Additions, Removals, Enforcement []Change

	Lockout  Lockout
	Doubts   []Doubt      // the accounts that gain nothing, in the order of the file
	StaysOut []RemovedKey // the keys in the file that were removed from their accounts
	LeftOut  []string     // the nicknames that have a skipped line and lose a key
	Warnings []string     // access and privileges that are not apparent from the file
}

// RemovedKey is a key that a file lists, although it was removed from its account.
type RemovedKey struct {
	Nick string
	Key  id.Fingerprint
}

// Changes returns all changes in the order in which they are applied.
func (p Plan) Changes() []Change {
	return slices.Concat(p.Nicks, p.Additions, p.Removals, p.Enforcement)
}

// Caller is the operator who runs the command.
type Caller struct {
	Identity  id.Identity    // the operator's identity; empty if the command came through the node's local socket
	Key       id.Fingerprint // the key that the operator logged in with; empty for the local socket
	Yes       bool           // the operator has agreed to all questions in advance
	Confirmed []string       // the nicknames whose questions the operator has agreed to
}

// NewPlan computes the changes that sync the cluster to the users of a team file. Key comments become allowlist notes,
// and must not be longer than fsm.MaxNote.
func NewPlan(s *fsm.State, users []*User, caller Caller) Plan {
	p := newPlanner(s, users, caller)
	confirmed := map[string]bool{}
	for _, typed := range caller.Confirmed {
		name, err := nick.Parse(typed)
		if err != nil || !slices.ContainsFunc(users, func(u *User) bool { return u.Nick.Key == name.Key }) {
			p.warnf("%q is not a nickname in the file, so it cannot be confirmed.", typed)
			continue
		}
		confirmed[name.Key] = true
	}
	room := newBudget(s, p.accounts)
	for _, a := range p.accounts {
		if doubt := p.admit(a, caller.Yes || confirmed[a.name.Key], room); doubt != nil {
			p.Doubts = append(p.Doubts, *doubt)
			p.preserveAccess(a, room)
		}
		if a.hasSkippedLine && p.losesKey(a.identity) {
			p.LeftOut = append(p.LeftOut, a.name.Display)
		}
	}
	p.planRemovals()
	p.planEnforcement()
	p.Lockout = p.lockout()
	return p.Plan
}

type planner struct {
	Plan
	state    *fsm.State
	caller   Caller
	accounts []account
	named    map[id.Identity]bool // the identities of the accounts

	// These fields describe the cluster after the additions that are planned so far.
	joining  map[id.Identity]lease.Nick // new team nicknames
	stays    map[id.Fingerprint]bool    // keys that are not removed
	keepsKey map[id.Identity]bool       // accounts that have such a key
	admitted map[id.Identity]bool       // accounts whose keys in the file are all on the allowlist
	merged   map[id.Identity]bool       // the own identities of the keys that are added to an account
}

func newPlanner(s *fsm.State, users []*User, caller Caller) *planner {
	p := &planner{
		state: s, caller: caller, accounts: findAccounts(s, users), named: map[id.Identity]bool{}, joining: map[id.Identity]lease.Nick{},
		stays: map[id.Fingerprint]bool{}, keepsKey: map[id.Identity]bool{}, admitted: map[id.Identity]bool{}, merged: map[id.Identity]bool{},
	}
	inFile := map[id.Fingerprint]bool{} // under any nickname
	for _, a := range p.accounts {
		p.named[a.identity] = true
		for _, k := range slices.Concat(a.keys, a.ambiguous) {
			inFile[k.Print] = true
		}
	}
	for _, a := range p.accounts {
		spared := a.keepsOldKeys(s)
		for _, k := range s.Keys().OfUser(a.identity) {
			if spared && !inFile[k.Print] {
				p.keep(a, k.Print)
			}
		}
		for _, k := range a.keys {
			if a.hasKey(s, k.Print) {
				p.keep(a, k.Print)
			}
		}
	}
	return p
}

func (p *planner) keep(a account, key id.Fingerprint) {
	p.stays[key], p.keepsKey[a.identity] = true, true
}

// admit plans the account's nickname and keys, or returns a doubt and plans nothing.
func (p *planner) admit(a account, confirmed bool, room budget) *Doubt {
	if doubt := p.conflict(a); doubt != nil {
		return doubt
	}
	var removed []string
	a.keys, removed = p.excludeRemovedKeys(a)
	if len(a.keys) == 0 {
		advice := append(removed, "Then repeat the command with: --confirm "+cli.QuoteArg(a.name.Display))
		return a.doubtf(joinLines(advice...), "the file has only keys that were removed from %s", describeUser(p.state, a.identity))
	}
	p.Warnings = append(p.Warnings, removed...)
	question := a.question(p.state)
	if question != nil && !confirmed {
		return question
	}
	if doubt := room.reserve(p.state, a); doubt != nil {
		return doubt
	}
	if question != nil {
		p.warnf("You have agreed that %s.", question.Reason)
	}
	p.planNickChanges(a)
	p.planKeyChanges(a)
	return nil
}

// preserveAccess lists the keys in the file that already log in to an account in doubt, if the sync turns the
// allowlist on. The first sync would otherwise lock the user out for a question.
func (p *planner) preserveAccess(a account, room budget) {
	if p.state.Settings().Get(setting.Allowlist) == 1 || !accountExists(p.state, a.identity) {
		return
	}
	a.keys = slices.DeleteFunc(slices.Clone(a.keys), func(k pubkey.NamedKey) bool { return !a.hasKey(p.state, k.Print) })
	if room.reserve(p.state, a) == nil {
		p.planKeyChanges(a)
	}
}

// excludeRemovedKeys returns the account's keys that can be admitted. It adds each of the others to StaysOut, and
// returns a notice for it. A removed key may be stolen, so no sync brings it back, even with consent.
func (p *planner) excludeRemovedKeys(a account) (keys []pubkey.NamedKey, notices []string) {
	s := p.state
	owner := string(a.identity)
	if a.isInTeam(s) {
		owner = a.name.Display
	}
	for _, k := range a.keys {
		if _, valid := s.Keys().Who(k.Print); valid {
			keys = append(keys, k)
			continue
		}
		p.StaysOut = append(p.StaysOut, RemovedKey{Nick: a.name.Display, Key: k.Print})
		notices = append(notices, fmt.Sprintf("The key on line %d was removed from %s, and stays out. If it was lost, delete the line. "+
			"To admit it again: %s", k.Line, describeUser(s, a.identity), keyAddCommand(owner, k.Print)))
	}
	return keys, notices
}

func (p *planner) planNickChanges(a account) {
	if _, banned := p.state.ApplicableBan("", ban.Out, a.identity); banned {
		p.warnf("%s is in the file, but is banned and cannot log in.", a.name.Display)
	}
	if a.isInTeam(p.state) {
		return
	}
	p.joining[a.identity] = a.name
	change := Change{Kind: Joined, Nick: a.name.Display}
	if old, renamed := p.state.TeamNick(a.identity); renamed {
		change.Kind, change.Note = Renamed, "was "+old.Display
	}
	// A new account's first key is listed before the account exists. An interrupted sync then leaves a working key, and
	// its repetition needs no consent.
	if !accountExists(p.state, a.identity) {
		change.Commands = []fsm.Command{fsm.Allow{Identity: a.identity, Note: a.firstKeyNote(), By: p.caller.Identity}}
	}
	change.Commands = append(change.Commands, fsm.JoinTeam{Nick: a.name, Owner: a.identity, By: p.caller.Identity})
	p.Nicks = append(p.Nicks, change)
}

func (p *planner) planKeyChanges(a account) {
	for _, k := range a.keys {
		p.keep(a, k.Print)
		p.admitted[a.identity] = true
		change := Change{Kind: KeyAdded, Nick: a.name.Display, Key: k.Print, Note: k.Comment}
		allow := fsm.Allow{Identity: k.Print.Own(), Note: k.Comment, By: p.caller.Identity}
		switch entry, listed := p.state.Listing(k.Print); {
		case !a.hasKey(p.state, k.Print):
			p.merged[k.Print.Own()] = true
			p.Additions = append(p.Additions, change.withCommands(fsm.AssignKey{Who: a.identity, Key: k.Print, By: p.caller.Identity}, allow))
			if p.state.IsOperator(a.identity) {
				p.warnf("%s is an operator, so the key on line %d gets these rights.", a.name.Display, k.Line)
			}
		case !listed:
			p.Additions = append(p.Additions, change.withCommands(allow))
		case entry.Note != k.Comment:
			change.Kind = NoteChanged
			p.Additions = append(p.Additions, change.withCommands(allow))
		}
	}
}

func (p *planner) planEnforcement() {
	allowlistOn := fsm.SetSetting{Name: setting.Allowlist, Value: 1, By: p.caller.Identity}
	switch {
	case p.state.LoginsSuspended():
		p.Enforcement = []Change{Change{Kind: LoginsResumed}.withCommands(allowlistOn)}
	case p.state.Settings().Get(setting.Allowlist) == 0:
		p.Enforcement = []Change{Change{Kind: AllowlistOn, Note: "other sessions end"}.withCommands(allowlistOn)}
	}
}

func (p *planner) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// withCommands returns a copy of the change with Commands set.
func (c Change) withCommands(commands ...fsm.Command) Change {
	c.Commands = commands
	return c
}
