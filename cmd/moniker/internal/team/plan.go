package team

import (
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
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
	// The three groups must be applied in this order. The changes within a group can be applied in any order.
	Names, Additions, Removals []Change

	Confirmations []string // consequences that the operator must confirm
	Warnings      []string // access and privileges that are not apparent from the file
}

// Changes returns all changes in the order in which they are applied.
func (p Plan) Changes() []Change { return slices.Concat(p.Names, p.Additions, p.Removals) }

// Caller is the operator who runs the command.
type Caller struct {
	Identity id.Identity    // the operator's identity; empty if the command came through the node's local socket
	Key      id.Fingerprint // the key that the operator logged in with; empty for the local socket
	Yes      bool           // the --yes flag: readmit revoked keys, and remove operators who were never in the team
}

// NewPlan computes the changes that sync the cluster to the users of a team file. Any error is a *cli.Error. Key
// comments become allowlist notes, and must not be longer than fsm.MaxNote.
func NewPlan(s *fsm.State, users []*User, caller Caller) (Plan, error) {
	accounts, err := findAccounts(s, users)
	if err != nil {
		return Plan{}, err
	}
	if err := checkLimits(s, accounts); err != nil {
		return Plan{}, err
	}
	p := planner{state: s, caller: caller, inFile: map[id.Fingerprint]bool{}, planned: map[id.Identity]bool{}}
	for _, a := range accounts {
		a.keys = p.keysToAdmit(a)
		p.Confirmations = append(p.Confirmations, a.changesToConfirm(s)...)
		p.planNickChanges(a)
		p.planKeyChanges(a)
		p.revokeKeysNotInFile(a)
	}
	p.removeDepartedMembers()
	p.removeNonMembers()
	p.enableAllowlist()
	return p.Plan, nil
}

type planner struct {
	Plan
	state   *fsm.State
	caller  Caller
	inFile  map[id.Fingerprint]bool
	planned map[id.Identity]bool // users who are in the file or are leaving the team
}

// keysToAdmit returns the account's keys that belong on the allowlist. It skips revoked keys, unless --yes is set or
// no key would remain. A skipped key causes a warning and needs no confirmation. Otherwise any user could block every
// sync by revoking a key with /key remove.
func (p *planner) keysToAdmit(a account) (keys []pubkey.NamedKey) {
	var warnings []string
	for _, k := range a.keys {
		if _, valid := p.state.Keys().Who(k.Print); valid {
			keys = append(keys, k)
		} else {
			warnings = append(warnings, fmt.Sprintf("The key on line %d was removed from %s, and stays out. If it was lost, delete the line. "+
				"--yes admits it again.", k.Line, a.name.Display))
		}
	}
	if p.caller.Yes || len(keys) == 0 {
		return a.keys
	}
	p.Warnings = append(p.Warnings, warnings...)
	return keys
}

func (p *planner) planNickChanges(a account) {
	p.planned[a.identity] = true
	if _, banned := p.state.Barred("", ban.Out, a.identity); banned {
		p.Warnings = append(p.Warnings, a.name.Display+" is in the file, but is banned and cannot log in.")
	}
	if a.isInTeam(p.state) {
		return
	}
	change := Change{Kind: Joined, Nick: a.name.Display}
	if old, renamed := p.state.TeamName(a.identity); renamed {
		change.Kind, change.Note = Renamed, "was "+old.Display
	}
	p.Names = append(p.Names, change.withCommands(fsm.JoinTeam{Nick: a.name, Owner: a.identity, By: p.caller.Identity}))
}

func (p *planner) planKeyChanges(a account) {
	for _, k := range a.keys {
		p.inFile[k.Print] = true
		change := Change{Kind: KeyAdded, Nick: a.name.Display, Key: k.Print, Note: k.Comment}
		allow := fsm.Allow{Identity: k.Print.Own(), Note: k.Comment, By: p.caller.Identity}
		switch entry, listed := p.state.Listing(k.Print); {
		case !a.hasKey(p.state, k.Print):
			p.Additions = append(p.Additions, change.withCommands(fsm.AssignKey{Who: a.identity, Key: k.Print, By: p.caller.Identity}, allow))
			if p.state.IsOperator(a.identity) {
				p.Warnings = append(p.Warnings, fmt.Sprintf("%s is an operator, so the key on line %d gets these rights.", a.name.Display, k.Line))
			}
		case !listed:
			p.Additions = append(p.Additions, change.withCommands(allow))
		case entry.Note != k.Comment:
			change.Kind = NoteChanged
			p.Additions = append(p.Additions, change.withCommands(allow))
		}
	}
}

// revokeKeysNotInFile plans to revoke the account's keys that are not in the file. Removing them from the allowlist
// would not be enough, because an operator's keys bypass the allowlist.
func (p *planner) revokeKeysNotInFile(a account) {
	for _, k := range p.state.Keys().Of(a.identity) {
		if p.inFile[k.Print] {
			continue
		}
		entry, _ := p.state.Listing(k.Print)
		change := Change{Kind: KeyRemoved, Nick: a.name.Display, Key: k.Print, Note: entry.Note}
		p.Removals = append(p.Removals, change.withCommands(fsm.RevokeKey{Who: a.identity, Key: k.Print, By: p.caller.Identity}))
		if k.Print == p.caller.Key {
			p.Confirmations = append(p.Confirmations, "Your own key is not in the file, and is locked out.")
		}
	}
}

func (p *planner) removeDepartedMembers() {
	for _, name := range p.state.Lease().Team() {
		if p.planned[name.Owner] {
			continue
		}
		p.planned[name.Owner] = true
		change := Change{Kind: Left, Nick: name.Display}
		if p.state.IsOperator(name.Owner) {
			change.Note = "was an operator"
		}
		p.Removals = append(p.Removals, change.withCommands(fsm.LeaveTeam{Who: name.Owner, By: p.caller.Identity}))
		if name.Owner == p.caller.Identity {
			p.Confirmations = append(p.Confirmations, "Your own nickname is not in the file, so you are locked out and are no longer an operator.")
		}
	}
}

// removeNonMembers plans to revoke access for users who are not in the team file and are not current team members
// either.
func (p *planner) removeNonMembers() {
	for _, entry := range p.state.ListedKeys() {
		key := entry.Who.First()
		if who, outside := p.lookupNonMember(key); outside {
			change := Change{Kind: KeyRemoved, Nick: lastNick(p.state, who), Key: key, Note: entry.Note}
			p.Removals = append(p.Removals, change.withCommands(fsm.DisallowKey{Key: key, By: p.caller.Identity}))
		}
	}
	for _, o := range p.state.Members().Operators() {
		switch _, outside := p.lookupNonMember(o.ID.First()); {
		case outside && p.caller.Yes:
			change := Change{Kind: OperatorRemoved, Nick: lastNick(p.state, o.ID), Key: o.ID.First(), Note: o.Note}
			p.Removals = append(p.Removals, change.withCommands(fsm.RemoveOperator{Identity: o.ID}))
		case outside:
			p.Warnings = append(p.Warnings, describeUser(p.state, o.ID)+" is not in the file, but is an operator and can log in. --yes removes this operator.")
		}
	}
}

// lookupNonMember returns the identity that owns the key. The boolean is true if the plan does not yet handle either
// the key or that identity.
func (p *planner) lookupNonMember(key id.Fingerprint) (id.Identity, bool) {
	who, _ := p.state.Keys().Who(key)
	return who, !p.planned[who] && !p.inFile[key]
}

func (p *planner) enableAllowlist() {
	if p.state.Settings().Get(setting.Allowlist) == 0 {
		change := Change{Kind: AllowlistOn, Note: "other sessions end"}
		p.Removals = append(p.Removals, change.withCommands(fsm.SetSetting{Name: setting.Allowlist, Value: 1, By: p.caller.Identity}))
	}
}

// withCommands returns a copy of the change with Commands set.
func (c Change) withCommands(commands ...fsm.Command) Change {
	c.Commands = commands
	return c
}
