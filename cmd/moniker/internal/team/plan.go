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
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// Kind identifies the type of a change. The values must stay stable, because scripts match on them.
type Kind string

// Kinds of changes.
const (
	Joined          Kind = "joined"
	Renamed         Kind = "renamed"
	Left            Kind = "left"
	KeyAdded        Kind = "key added"
	KeyMoved        Kind = "key moved"
	KeyRemoved      Kind = "key removed"
	NoteChanged     Kind = "note changed"
	OperatorRemoved Kind = "operator removed"
	AllowlistOn     Kind = "allowlist on"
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
	Moves, Names, Additions, Removals []Change

	Doubts   []Doubt  // the accounts that gain nothing, in the order of the file
	LeftOut  []string // the nicknames that have a skipped line and lose a key
	Warnings []string // access and privileges that are not apparent from the file
}

// Changes returns all changes in the order in which they are applied.
func (p Plan) Changes() []Change { return slices.Concat(p.Moves, p.Names, p.Additions, p.Removals) }

// Caller is the operator who runs the command.
type Caller struct {
	Identity  id.Identity    // the operator's identity; empty if the command came through the node's local socket
	Key       id.Fingerprint // the key that the operator logged in with; empty for the local socket
	Yes       bool           // the --yes flag: confirm most questions, readmit removed keys, and remove outside operators
	Confirmed []string       // the nicknames whose questions the operator has answered with yes
}

// NewPlan computes the changes that sync the cluster to the users of a team file. Key comments become allowlist notes,
// and must not be longer than fsm.MaxNote.
func NewPlan(s *fsm.State, users []*User, caller Caller) Plan {
	p := newPlanner(s, users, caller)
	confirmed := map[string]bool{}
	for _, typed := range caller.Confirmed {
		name, err := nick.Parse(typed)
		if err != nil || !slices.ContainsFunc(users, func(u *User) bool { return u.Name.Key == name.Key }) {
			p.warnf("%q is not a nickname in the file, so it cannot be confirmed.", typed)
			continue
		}
		confirmed[name.Key] = true
	}
	room := newBudget(s, p.accounts)
	for _, a := range p.accounts {
		if doubt := p.admit(a, confirmed[a.name.Key], room); doubt != nil {
			p.Doubts = append(p.Doubts, *doubt)
			p.preserveAccess(a, room)
		}
		if a.hasSkippedLine && p.losesKey(a.identity) {
			p.LeftOut = append(p.LeftOut, a.name.Display)
		}
	}
	p.planRemovals()
	return p.Plan
}

type planner struct {
	Plan
	state    *fsm.State
	caller   Caller
	accounts []account
	inFile   map[id.Fingerprint]bool // under any nickname
	named    map[id.Identity]bool    // the identities of the accounts

	// These fields describe the cluster after the additions that are planned so far.
	joining  map[id.Identity]lease.Nick // new team nicknames
	stays    map[id.Fingerprint]bool    // keys that are not removed
	keepsKey map[id.Identity]bool       // accounts that have such a key
}

func newPlanner(s *fsm.State, users []*User, caller Caller) *planner {
	p := &planner{
		state: s, caller: caller, accounts: findAccounts(s, users), inFile: map[id.Fingerprint]bool{}, named: map[id.Identity]bool{},
		joining: map[id.Identity]lease.Nick{}, stays: map[id.Fingerprint]bool{}, keepsKey: map[id.Identity]bool{},
	}
	for _, a := range p.accounts {
		p.named[a.identity] = true
		for _, k := range slices.Concat(a.keys, a.ambiguous) {
			p.inFile[k.Print] = true
		}
	}
	for _, a := range p.accounts {
		spared := a.isInTeam(s) && a.hasNoUsableLine()
		for _, k := range s.Keys().Of(a.identity) {
			if spared && !p.inFile[k.Print] {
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
	contested := p.isContested(a) // needs all of the account's lines, also those whose keys stay out
	a.keys = p.keysToAdmit(a)
	q := p.question(a, contested)
	consent := confirmed || (p.caller.Yes && !q.takesKey && !q.contested)
	switch {
	case len(a.keys) == 0:
		return a.doubtf(joinLines("List another key, or admit a removed key again.", a.confirmHint()),
			"the file has only keys that were removed from %s", describeUser(p.state, a.identity))
	case len(q.reasons) > 0 && !consent:
		doubt := a.doubtf(joinLines(q.advice...), "%s", q.reason())
		doubt.Question = true
		return doubt
	}
	if doubt := room.reserve(p.state, a); doubt != nil {
		return doubt
	}
	if len(q.reasons) > 0 {
		p.warnf("%s needs consent, because %s. You have agreed.", a.name.Display, q.reason())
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

// keysToAdmit returns the account's keys that belong on the allowlist. Without --yes it skips the keys that may be lost
// with a warning, so that consent cannot readmit them.
func (p *planner) keysToAdmit(a account) (keys []pubkey.NamedKey) {
	owner := string(a.identity)
	if a.isInTeam(p.state) {
		owner = cli.QuoteArg(a.name.Display)
	}
	for _, k := range a.keys {
		if p.caller.Yes || !mayBeLost(p.state, k) {
			keys = append(keys, k)
			continue
		}
		p.warnf("The key on line %d was removed from %s, and stays out. If it was lost, delete the line. "+
			"To admit it again: moniker admin key add %s %s", k.Line, describeUser(p.state, a.identity), owner, k.Print)
	}
	return keys
}

func (p *planner) planNickChanges(a account) {
	if _, banned := p.state.Barred("", ban.Out, a.identity); banned {
		p.warnf("%s is in the file, but is banned and cannot log in.", a.name.Display)
	}
	if a.isInTeam(p.state) {
		return
	}
	p.joining[a.identity] = a.name
	change := Change{Kind: Joined, Nick: a.name.Display}
	if old, renamed := p.state.TeamName(a.identity); renamed {
		change.Kind, change.Note = Renamed, "was "+old.Display
	}
	p.Names = append(p.Names, change.withCommands(fsm.JoinTeam{Nick: a.name, Owner: a.identity, By: p.caller.Identity}))
}

func (p *planner) planKeyChanges(a account) {
	for _, k := range a.keys {
		p.keep(a, k.Print)
		owner, moves := a.otherOwner(p.state, k.Print)
		if moves {
			p.planMove(k.Print, owner, a)
		}
		change := Change{Kind: KeyAdded, Nick: a.name.Display, Key: k.Print, Note: k.Comment}
		allow := fsm.Allow{Identity: k.Print.Own(), Note: k.Comment, By: p.caller.Identity}
		switch entry, listed := p.state.Listing(k.Print); {
		case moves && k.Print == a.identity.First(): // the key begins a new account
			p.Additions = append(p.Additions, change.withCommands(allow))
		case !a.hasKey(p.state, k.Print):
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

// planMove takes a key from its owner, so that it counts as a new key of another account.
func (p *planner) planMove(key id.Fingerprint, from id.Identity, to account) {
	owner := describeUser(p.state, from)
	change := Change{Kind: KeyMoved, Nick: to.name.Display, Key: key, Note: "from " + owner}
	p.Moves = append(p.Moves, change.withCommands(fsm.DisownKey{Who: from, Key: key, By: p.caller.Identity}))
	if p.state.IsOperator(from) {
		p.warnf("The operator rights of %s do not move with the key. To check them: moniker admin operator list", owner)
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
