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

// Kind says what a change does. Scripts compare these words.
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
	Commands []fsm.Command // they make the change, in this order
}

// Plan has all differences between the cluster and the file.
type Plan struct {
	// Each group needs the one before it. The changes within a group can be made in any order.
	Names, Additions, Removals []Change

	Questions []string // the consequences to which the operator must agree
	Warnings  []string // the access and the rights that the file does not show
}

// Changes returns all changes in their order.
func (p Plan) Changes() []Change { return slices.Concat(p.Names, p.Additions, p.Removals) }

// Caller is the operator who runs the command.
type Caller struct {
	Who id.Identity    // empty if it came through the node's socket
	Key id.Fingerprint // likewise
	Yes bool           // removed keys are admitted again, and operators who never were in the team lose their rights
}

// NewPlan returns the plan for the users of a file, or a *cli.Error. The comments of the keys become notes, and
// must not be longer than fsm.MaxNote.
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
		p.Questions = append(p.Questions, a.questions(s)...)
		p.addName(a)
		p.addKeys(a)
		p.removeOtherKeys(a)
	}
	p.removeLeavers()
	p.removeOutsiders()
	p.turnAllowlistOn()
	return p.Plan, nil
}

type planner struct {
	Plan
	state   *fsm.State
	caller  Caller
	inFile  map[id.Fingerprint]bool
	planned map[id.Identity]bool // the users of the file, and those who leave the team
}

// keysToAdmit returns an account's keys without the removed ones, unless none would be left. A question about these
// would let any user stop each sync with /key remove.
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

func (p *planner) addName(a account) {
	p.planned[a.who] = true
	if _, banned := p.state.Barred("", ban.Out, a.who); banned {
		p.Warnings = append(p.Warnings, a.name.Display+" is in the file, but is banned and cannot log in.")
	}
	if a.inTeam(p.state) {
		return
	}
	change := Change{Kind: Joined, Nick: a.name.Display}
	if old, renamed := p.state.TeamName(a.who); renamed {
		change.Kind, change.Note = Renamed, "was "+old.Display
	}
	p.Names = append(p.Names, change.by(fsm.JoinTeam{Nick: a.name, Owner: a.who, By: p.caller.Who}))
}

func (p *planner) addKeys(a account) {
	for _, k := range a.keys {
		p.inFile[k.Print] = true
		change := Change{Kind: KeyAdded, Nick: a.name.Display, Key: k.Print, Note: k.Comment}
		allow := fsm.Allow{Identity: k.Print.Own(), Note: k.Comment, By: p.caller.Who}
		switch entry, listed := p.state.Listing(k.Print); {
		case !a.hasKey(p.state, k.Print):
			p.Additions = append(p.Additions, change.by(fsm.AssignKey{Who: a.who, Key: k.Print, By: p.caller.Who}, allow))
			if p.state.IsOperator(a.who) {
				p.Warnings = append(p.Warnings, fmt.Sprintf("%s is an operator, so the key on line %d gets these rights.", a.name.Display, k.Line))
			}
		case !listed:
			p.Additions = append(p.Additions, change.by(allow))
		case entry.Note != k.Comment:
			change.Kind = NoteChanged
			p.Additions = append(p.Additions, change.by(allow))
		}
	}
}

// removeOtherKeys takes the keys that are not in the file from an account. It would not be enough to take them off
// the allowlist, because an operator logs in with every key.
func (p *planner) removeOtherKeys(a account) {
	for _, k := range p.state.Keys().Of(a.who) {
		if p.inFile[k.Print] {
			continue
		}
		entry, _ := p.state.Listing(k.Print)
		change := Change{Kind: KeyRemoved, Nick: a.name.Display, Key: k.Print, Note: entry.Note}
		p.Removals = append(p.Removals, change.by(fsm.RevokeKey{Who: a.who, Key: k.Print, By: p.caller.Who}))
		if k.Print == p.caller.Key {
			p.Questions = append(p.Questions, "Your own key is not in the file, and is locked out.")
		}
	}
}

func (p *planner) removeLeavers() {
	for _, name := range p.state.Lease().Team() {
		if p.planned[name.Owner] {
			continue
		}
		p.planned[name.Owner] = true
		change := Change{Kind: Left, Nick: name.Display}
		if p.state.IsOperator(name.Owner) {
			change.Note = "was an operator"
		}
		p.Removals = append(p.Removals, change.by(fsm.LeaveTeam{Who: name.Owner, By: p.caller.Who}))
		if name.Owner == p.caller.Who {
			p.Questions = append(p.Questions, "Your own name is not in the file, so you are locked out and are no operator any more.")
		}
	}
}

// removeOutsiders takes access from the users who are neither in the file nor in the team.
func (p *planner) removeOutsiders() {
	for _, entry := range p.state.ListedKeys() {
		key := entry.Who.First()
		if who, outside := p.outsider(key); outside {
			change := Change{Kind: KeyRemoved, Nick: lastName(p.state, who), Key: key, Note: entry.Note}
			p.Removals = append(p.Removals, change.by(fsm.DisallowKey{Key: key, By: p.caller.Who}))
		}
	}
	for _, o := range p.state.Members().Operators() {
		switch _, outside := p.outsider(o.ID.First()); {
		case outside && p.caller.Yes:
			change := Change{Kind: OperatorRemoved, Nick: lastName(p.state, o.ID), Key: o.ID.First(), Note: o.Note}
			p.Removals = append(p.Removals, change.by(fsm.RemoveOperator{Identity: o.ID}))
		case outside:
			p.Warnings = append(p.Warnings, describe(p.state, o.ID)+" is not in the file, but is an operator and can log in. --yes removes this operator.")
		}
	}
}

// outsider returns the user of a key, and whether the plan has nothing about the key so far.
func (p *planner) outsider(key id.Fingerprint) (id.Identity, bool) {
	who, _ := p.state.Keys().Who(key)
	return who, !p.planned[who] && !p.inFile[key]
}

func (p *planner) turnAllowlistOn() {
	if p.state.Settings().Get(setting.Allowlist) == 0 {
		change := Change{Kind: AllowlistOn, Note: "other sessions end"}
		p.Removals = append(p.Removals, change.by(fsm.SetSetting{Name: setting.Allowlist, Value: 1, By: p.caller.Who}))
	}
}

// by returns the change with its commands.
func (c Change) by(commands ...fsm.Command) Change {
	c.Commands = commands
	return c
}
