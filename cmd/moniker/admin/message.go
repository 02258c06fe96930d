package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/render"
)

// clearedJSON is the answer to `message delete`.
type clearedJSON struct {
	Nick     text        `json:"nick"`
	Identity id.Identity `json:"identity"`
	Deleted  int         `json:"deleted"`
}

func (c *call) messageCommand() *cobra.Command {
	room := ""
	cmd := cli.Command("delete WHO", "delete everything that a person said in rooms", func(cmd *cobra.Command, args []string) error {
		return c.messageDelete(cmd, args[0], room)
	})
	cmd.Long = "Delete all messages of a person in all rooms, on every node. WHO is a name or a key\n" +
		"(SHA256:...). A name that is not in use means its last owner. Private conversations\n" +
		"stay as they are." + keyOfPerson
	cmd.Flags().StringVar(&room, "room", "", "only in this room")
	return cli.Group("message", "messages in rooms", takes(Person, cmd))
}

func (c *call) messageDelete(cmd *cobra.Command, typed, only string) error {
	who, err := c.parseBanArg(cmd, typed, ban.Out)
	switch {
	case err != nil:
		return err
	case who.network.IsValid():
		return cli.UsageErrorf(cmd, "%s is a network. Type a name or a key.", typed)
	case only != "":
		if only, err = chat.Room(only); err != nil {
			return cli.Failf("", "%s", err)
		}
	}
	var places []string
	found, err := who.resolve(cmd.Context(), c.change, func(s *fsm.State, _ id.Identity) {
		for _, r := range s.Rooms().Rooms() {
			if only == "" || r.Name == only {
				places = append(places, r.Name)
			}
		}
	})
	if err != nil {
		return err
	}
	out := clearedJSON{Nick: found.nick, Identity: id.Identity(found.subject)}
	for _, place := range places {
		n, err := c.clear(cmd, place, out.Identity)
		if out.Deleted += n; err != nil {
			return err
		}
	}
	if c.json {
		return c.showJSON(out)
	}
	fmt.Fprintf(c.Stdout, "%s of %s deleted.\n", render.Plural(out.Deleted, "message"), found.fullName())
	return nil
}

// clear deletes the messages of an identity in a room, and returns their number.
func (c *call) clear(cmd *cobra.Command, place string, who id.Identity) (deleted int, err error) {
	for {
		left := 0
		c.node.View(func(s *fsm.State) { left = s.History().Said(place, who) })
		if left == 0 {
			return deleted, nil
		}
		if err := c.propose(cmd.Context(), fsm.Clear{Room: place, Who: who, By: c.Who}, "messages in "+place); err != nil {
			return deleted, err
		}
		after := 0
		c.node.View(func(s *fsm.State) { after = s.History().Said(place, who) })
		deleted += max(left-after, 0)
	}
}
