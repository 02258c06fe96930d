package admin

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// operatorJSON describes a cluster operator in JSON output.
type operatorJSON struct {
	Identity id.Identity `json:"identity"`
	Note     nullString  `json:"note"`
	By       nullString  `json:"by"`
	Since    timestamp   `json:"since"`
}

func (c *call) operatorCommand() *cobra.Command {
	list := keyList{
		entryFormat: "operator %s", limit: setting.LimitOperators,
		len:      func(s *fsm.State) int { return s.Members().OperatorsLen() },
		isPerKey: func(*fsm.State) bool { return false },
		note: func(s *fsm.State, who id.Identity) (string, bool) {
			o, listed := s.Members().Operator(who)
			return o.Note, listed
		},
		add: func(who id.Identity, note string) fsm.Command {
			return fsm.AddOperator{Identity: who, Note: note, By: c.Who}
		},
		remove:   func(_ *fsm.State, who id.Identity) fsm.Command { return fsm.RemoveOperator{Identity: who} },
		warnings: operatorWarnings,
	}
	return cli.Group("operator", "manage the operators, who may use admin over SSH",
		queryCommand("list", "list the keys of all operators", c.runOperatorList),
		c.addKeysCommand(list, "give operator rights to keys", "Give operator rights to keys, so that they may use admin over SSH.", func() {}),
		c.removeKeysCommand(list, "remove an operator, with all their keys", "Remove the operator rights of a user, for all their keys.", func() {}))
}

// operatorWarnings warns about the other keys of a user who becomes an operator. Operators bypass the allowlist, so a
// key that the allowlist was blocking, such as a lost key, can log in again.
func operatorWarnings(s *fsm.State, givenKeys map[id.Fingerprint]bool, changes []changeJSON) (warnings []string) {
	for _, ch := range changes {
		for _, k := range s.Keys().Of(ch.Identity) {
			if !ch.shared && !givenKeys[k.Print] && s.UnlistedKey(k.Print) {
				warnings = append(warnings, fmt.Sprintf("%s was kept out by the allowlist, and now logs in as the operator %s. "+
					"To lock it out: moniker admin key remove NAME KEY", k.Print, userLabel(s, ch.Identity)))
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
			operators = append(operators, j)
			for _, k := range s.Keys().Of(o.ID) {
				entry, _ := s.Listing(k.Print)
				rows = append(rows, row{j, k.Print, nullString(entry.Note)})
			}
		}
	})
	if err != nil {
		return err
	}
	return showTable(c, operators, rows, []column[row]{
		{title: "KEY", cell: func(r row) string { return string(r.key) }},
		{title: "NOTE", cell: func(r row) string { return cmp.Or(r.Note, r.keyNote).orDash() }},
		{title: "SINCE (UTC)", cell: func(r row) string { return r.Since.format(now) }},
		{title: "BY", cell: func(r row) string { return formatActor(r.By) }},
	})
}
