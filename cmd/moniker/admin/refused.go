package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/lease"
)

// refusedJSON is a name that is refused.
type refusedJSON struct {
	Nick     string `json:"nick"`
	Identity text   `json:"identity"` // the only one to whom it is refused; null: it is refused to everybody
	By       text   `json:"by"`
	Since    stamp  `json:"since"`
}

func (c *call) nickRefuse(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	if err := c.change(cmd.Context(), func(*fsm.State) {}); err != nil {
		return err
	}
	if err := c.propose(cmd.Context(), fsm.RefuseName{Nick: lease.Nick(n), By: c.Who}, n.Display); err != nil {
		return err
	}
	has := fsm.Query(c.node.View, func(s *fsm.State) lease.Status { return s.Lease().Name(n.Key) })
	if c.json {
		return c.showJSON(refusedJSON{Nick: n.Display, By: text(c.Who), Since: c.now()})
	}
	fmt.Fprintf(c.Stdout, "Nobody can take the name %s.\n", n.Display)
	if has.State != lease.Free {
		fmt.Fprintf(c.Stderr, "%s has an owner, who keeps it.\n  To change that: moniker admin nick rename %s NEW\n", has.Display, has.Display)
	}
	return nil
}

func (c *call) now() stamp {
	return fsm.Query(c.node.View, func(s *fsm.State) stamp { return stamp(s.Clock()) })
}

func (c *call) nickPermit(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	refused := false
	if err := c.change(cmd.Context(), func(s *fsm.State) { refused = s.Refused().Named(n.Key) }); err != nil {
		return err
	}
	if !refused {
		return cli.Failf("To list all: moniker admin nick refused", "%s is not refused.", n.Display)
	}
	if err := c.propose(cmd.Context(), fsm.PermitName{Key: n.Key, By: c.Who}, n.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(refusedJSON{Nick: n.Display, By: text(c.Who), Since: c.now()})
	}
	fmt.Fprintf(c.Stdout, "%s can be taken again.\n", n.Display)
	return nil
}

func (c *call) nickRefused(cmd *cobra.Command, _ []string) error {
	all := []refusedJSON{}
	var now stamp
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now = stamp(s.Clock())
		for _, n := range s.Refused().Names() {
			all = append(all, refusedJSON{n.Display, text(n.ID.Who), text(n.By), stamp(n.Wall)})
		}
	})
	if err != nil {
		return err
	}
	return showList(c, all, []column[refusedJSON]{
		{title: "NAME", cell: func(n refusedJSON) string { return n.Nick }},
		{title: "TO", cell: func(n refusedJSON) string {
			if n.Identity == "" {
				return "everybody"
			}
			return short(n.Identity)
		}},
		{title: "SINCE (UTC)", cell: func(n refusedJSON) string { return n.Since.clock(now) }},
		{title: "BY", cell: func(n refusedJSON) string { return by(n.By) }},
	})
}
