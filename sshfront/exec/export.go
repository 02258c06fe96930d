package exec

import (
	"errors"
	"fmt"

	"moniker/fsm/archival"
	"moniker/sshfront/chat/export"
	"moniker/sshfront/limit/ratelimit"
)

const exportHelp = `The first line has your nicknames, keys, addresses, preferences and rooms. Each
further line is a message of yours, private ones too, oldest first. What others
wrote is left out. The export is complete if the exit status is 0.`

// export implements the export command, which prints the user's own data. Each page of messages counts as one read
// against the rate limit.
func (c command) export() int {
	if _, exit, ok := c.parseOptions(nil, 0, 0); !ok {
		return exit
	}
	if err := c.beginRead(); err != nil {
		return c.exit(err)
	}
	pages := 0
	result, err := export.Export{View: c.Host.View, Archive: c.Client.HistoryReader().Archive, Out: c.Out, Continue: func() error {
		if reason := c.Client.NotAllowed(); reason != "" {
			c.Cancel(accessRevokedError(reason))
			return errors.New(reason)
		}
		pages++
		if pages == 1 { // beginRead has already counted the first page
			return nil
		}
		return c.Client.Throttle(c.ctx, ratelimit.Read)
	}}.Own(c.ctx, c.Client.Identity())
	exit := exitDone
	switch {
	case c.ctx.Err() != nil && err != nil:
		exit = c.exit(err)
	case errors.Is(err, archival.ErrIncomplete):
		exit = c.refuse("%s lacks a part of its archive. Use another node, try later, or ask an operator.", c.Host.NodeName)
	case err != nil:
		exit = c.refuse("%s cannot read its archive. Use another node, or try later.", c.Host.NodeName)
	case !result.Known && result.Messages == 0:
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("Nothing is stored about you."))
	}
	if a, knows := c.Host.Archive.(interface{ MayLackRows() bool }); err == nil && knows && a.MayLackRows() {
		fmt.Fprintf(c.Err, "moniker: %s\n", c.Text("The export may lack messages, because a part of the archive was damaged or lost."))
	}
	if err != nil && result.Begun {
		c.refuse("The export is not complete.")
	}
	return exit
}
