package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/lease"
)

// refusedNickJSON is a nickname that is blocked from being claimed.
type refusedNickJSON struct {
	Nick     string     `json:"nick"`
	Identity nullString `json:"identity"` // the only user who may not claim the nickname; null if no user may claim it
	By       nullString `json:"by"`
	Since    timestamp  `json:"since"`
}

func (c *call) runNickRefuse(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	if err := c.beginAuditedChange(cmd.Context()); err != nil {
		return err
	}
	if err := c.propose(cmd.Context(), fsm.RefuseNick{Nick: lease.Nick(n), By: c.Who}, n.Display); err != nil {
		return err
	}
	has := fsm.Query(c.node.View, func(s *fsm.State) lease.Status { return s.Lease().Nick(n.Key) })
	if c.json {
		return c.showJSON(refusedNickJSON{Nick: n.Display, By: nullString(c.Who), Since: c.now()})
	}
	fmt.Fprintf(c.Stdout, "No user can take the nickname %s.\n", n.Display)
	if has.State != lease.Free {
		fmt.Fprintf(c.Stderr, "%s has an owner, who keeps it.\n  To change that: moniker admin nick rename %s NEW\n", has.Display, has.Display)
	}
	return nil
}

func (c *call) now() timestamp {
	return fsm.Query(c.node.View, func(s *fsm.State) timestamp { return timestamp(s.Clock()) })
}

func (c *call) runNickPermit(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	refused := false
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) { refused = s.Refused().HasNick(n.Key) }); err != nil {
		return err
	}
	if !refused {
		return cli.Failf("To list all: moniker admin nick refused", "%s is not refused.", n.Display)
	}
	if err := c.propose(cmd.Context(), fsm.PermitNick{Key: n.Key, By: c.Who}, n.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(refusedNickJSON{Nick: n.Display, By: nullString(c.Who), Since: c.now()})
	}
	fmt.Fprintf(c.Stdout, "%s can be taken again.\n", n.Display)
	return nil
}

func (c *call) runNickRefusedList(cmd *cobra.Command, _ []string) error {
	all := []refusedNickJSON{}
	var now timestamp
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		for _, n := range s.Refused().Nicks() {
			all = append(all, refusedNickJSON{n.Display, nullString(n.ID.Who), nullString(n.By), timestamp(n.Wall)})
		}
	})
	if err != nil {
		return err
	}
	return c.showList(all, []column[refusedNickJSON]{
		{title: "NAME", cell: func(n refusedNickJSON) string { return n.Nick }},
		{title: "TO", cell: func(n refusedNickJSON) string {
			if n.Identity == "" {
				return "everybody"
			}
			return shortKey(n.Identity)
		}},
		{title: "SINCE (UTC)", cell: func(n refusedNickJSON) string { return n.Since.format(now) }},
		{title: "BY", cell: func(n refusedNickJSON) string { return formatActor(n.By) }},
	})
}
