package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/render"
)

// allowedJSON is an entry of the allowlist.
type allowedJSON struct {
	Identity id.Identity `json:"identity"`
	Nick     text        `json:"nick"` // the latest name of this identity; null if it never logged in
	Note     text        `json:"note"`
	By       text        `json:"by"`
	Since    stamp       `json:"since"`
}

func (c *call) allowCommand() *cobra.Command {
	cmd := cli.Group("allow", "the allowlist: keys that may log in",
		c.addKey("add a key", "\nIf the key is on the list already, its note is changed.", c.allow),
		queryCommand("list", "list all keys on the allowlist", c.allowList),
		c.removeKey("remove a key; its sessions end if the list is in force", func(cmd *cobra.Command, who id.Identity) error {
			return c.propose(cmd.Context(), fsm.Disallow{Identity: who, By: c.Who}, short(who)+" on the allowlist")
		}))
	cmd.Long = "The allowlist: keys that may log in while the setting allowlist is 1. Operators can\n" +
		"always log in. Open sessions stay when the list is turned on."
	return cmd
}

func (c *call) allow(cmd *cobra.Command, who id.Identity, note string) error {
	if err := c.propose(cmd.Context(), fsm.Allow{Identity: who, Note: note, By: c.Who}, "key "+short(who)); err != nil {
		return err
	}
	inForce := false
	c.node.View(func(s *fsm.State) { inForce = s.Settings().Get(setting.Allowlist) == 1 })
	if !inForce {
		fmt.Fprintln(c.Stderr, "The allowlist is off, so every key may log in. To turn it on: moniker admin setting set allowlist 1")
	}
	return nil
}

func (c *call) allowList(cmd *cobra.Command, _ []string) error {
	all := []allowedJSON{}
	var now stamp
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now = stamp(s.Clock())
		for _, a := range s.Bans().Allowances() {
			p, _ := s.People().Get(a.Who)
			all = append(all, allowedJSON{Identity: a.Who, Nick: text(p.Nick), Note: text(a.Note), By: text(a.By), Since: stamp(a.Wall)})
		}
	})
	if err != nil {
		return err
	}
	return c.show(all, func() render.Table {
		t := render.Table{Columns: []render.Column{{Title: "KEY"}, {Title: "NAME"}, {Title: "NOTE"}, {Title: "SINCE (UTC)"}, {Title: "BY"}}}
		for _, a := range all {
			t.Rows = append(t.Rows, []string{string(a.Identity), a.Nick.orDash(), a.Note.orDash(), a.Since.clock(now), by(a.By)})
		}
		return t
	})
}

// warnIfAllowlistEmpty writes a hint if the allowlist is on and has no entry.
func (c *call) warnIfAllowlistEmpty() {
	empty := false
	c.node.View(func(s *fsm.State) { empty = s.Bans().AllowedLen() == 0 && s.Settings().Get(setting.Allowlist) == 1 })
	if empty {
		fmt.Fprint(c.Stderr, "The allowlist is on and empty, so only operators can log in. Open sessions stay.\n"+
			"  To add a key: moniker admin allow add KEY\n")
	}
}
