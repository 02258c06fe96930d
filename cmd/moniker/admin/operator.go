package admin

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/admin/team"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
)

// operatorJSON describes a cluster operator in JSON output.
type operatorJSON struct {
	Identity id.Identity `json:"identity"`
	Note     nullString  `json:"note"`
	By       nullString  `json:"by"`
	Since    timestamp   `json:"since"`
	Nick     nullString  `json:"nick"` // the team nickname, or else the latest nickname; null if there is none
}

func (c *call) operatorCommand() *cobra.Command {
	list := keyList{
		entryFormat: "operator %s", limit: setting.LimitOperators, parse: c.parseOperatorOperand,
		len: func(s *fsm.State) int { return s.Members().OperatorsLen() },
		note: func(s *fsm.State, who id.Identity) (string, bool) {
			o, listed := s.Members().Operator(who)
			return o.Note, listed
		},
		add: func(who id.Identity, note string) fsm.Command {
			return fsm.AddOperator{Identity: who, Note: note, By: c.Who}
		},
		remove:   func(who id.Identity) fsm.Command { return fsm.RemoveOperator{Identity: who} },
		warnings: operatorWarnings,
	}
	return cli.Group("operator", "manage the operators, who may use admin over SSH",
		queryCommand("list", "list the keys of all operators", c.runOperatorList),
		c.addKeysCommand(list, "give operator rights to users or keys", "Give operator rights to keys, so that they may use admin over SSH."+teamNickHelp+
			"\nThe next `team sync` removes each operator who is not a member.", c.warnIfSuspended),
		c.removeKeysCommand(list, "remove an operator, with all their keys", "Remove the operator rights of a user, for all their keys."+teamNickHelp, func() {}))
}

const teamNickHelp = "\nFor a member of the team, give the nickname in place of KEY."

// parseOperatorOperand returns a key of each member if all arguments are nicknames of the team, and otherwise the keys
// that the arguments give. A word that can name a key or a file is not a nickname.
func (c *call) parseOperatorOperand(cmd *cobra.Command, args []string) ([]pubkey.Key, error) {
	var names []nick.Nickname
	for _, word := range args {
		name, err := parseNick(word)
		if path, isFile := FileIn(Keys, word); err == nil && path != "" && !isFile {
			names = append(names, name)
		}
	}
	if len(names) == 0 || len(names) < len(args) {
		return c.parseKeyOperand(cmd, args)
	}
	var members []lease.Ownership
	if err := c.readState(cmd.Context(), func(s *fsm.State) { members = s.Lease().Team() }); err != nil {
		return nil, err
	}
	if len(members) == 0 {
		return c.parseKeyOperand(cmd, args)
	}
	var keys []pubkey.Key
	for _, name := range names {
		i := slices.IndexFunc(members, func(m lease.Ownership) bool { return m.Nick.Key == name.Key })
		if i < 0 {
			return nil, &cli.Error{Exit: cli.Usage, What: name.Display + " is neither a key nor a nickname of the team.",
				Do: "To see a user's key: moniker admin nick show " + cli.QuoteArg(name.Display)}
		}
		keys = append(keys, pubkey.Key{Print: members[i].Owner.First()})
	}
	return keys, nil
}

// operatorWarnings warns about the other keys of a user who becomes an operator. Operators bypass the allowlist, so a
// key that the allowlist was blocking, such as a lost key, can log in again. It also warns if a team sync will remove the
// operator.
func operatorWarnings(s *fsm.State, givenKeys map[id.Fingerprint]bool, changes []changeJSON) (warnings []string) {
	hasTeam := team.Exists(s)
	for _, ch := range changes {
		if ch.shared || ch.Change == changeRemoved {
			continue
		}
		_, member := s.TeamNick(ch.Identity) // a member's first key may only stand for the nickname
		if hasTeam && !member {
			warnings = append(warnings, userLabel(s, ch.Identity)+" is not in the team, so the next `team sync` removes this operator. "+
				"To keep the rights, add the key to the team file.")
		}
		remedy := "key remove NAME KEY"
		if member {
			remedy = "team sync FILE"
		}
		for _, k := range s.Keys().OfUser(ch.Identity) {
			if (member || !givenKeys[k.Print]) && s.UnlistedKey(k.Print) {
				warnings = append(warnings, fmt.Sprintf("%s was kept out by the allowlist, and now logs in as the operator %s. "+
					"To lock it out: moniker admin %s", k.Print, userLabel(s, ch.Identity), remedy))
			}
		}
	}
	return warnings
}

func (c *call) runOperatorList(cmd *cobra.Command, _ []string) error {
	// The table has a row for each key that logs in. The key that Identity is derived from may have been removed.
	type row struct {
		operatorJSON
		key     id.Fingerprint
		keyNote nullString // from the allowlist
	}
	operators := []operatorJSON{}
	var rows []row
	var now timestamp
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		for _, o := range s.Members().Operators() {
			j := operatorJSON{Identity: o.ID, Note: nullString(o.Note), By: nullString(o.By), Since: timestamp(o.Wall)}
			name, _ := s.TeamNick(o.ID)
			person, _ := s.Users().Get(o.ID)
			j.Nick = nullString(cmp.Or(name.Display, person.Nick))
			operators = append(operators, j)
			for _, k := range s.Keys().OfUser(o.ID) {
				entry, _ := s.Listing(k.Print)
				rows = append(rows, row{j, k.Print, nullString(entry.Note)})
			}
		}
	})
	if err != nil {
		return err
	}
	return c.showTable(operators, rows, []column[row]{
		{title: "KEY", cell: func(r row) string { return string(r.key) }},
		{title: "NOTE", cell: func(r row) string { return cmp.Or(r.Note, r.keyNote).orDash() }},
		{title: "SINCE (UTC)", cell: func(r row) string { return r.Since.format(now) }},
		{title: "BY", cell: func(r row) string { return formatActor(r.By) }},
		{title: "NAME", cell: func(r row) string { return r.Nick.orDash() }},
	})
}
