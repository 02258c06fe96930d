package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

// releasedJSON is the answer to `nick release`.
type releasedJSON struct {
	Nick     string      `json:"nick"`
	Owner    id.Identity `json:"owner"` // the last owner
	Sessions int         `json:"sessions_ended"`
}

func (c *call) releaseCommand() *cobra.Command {
	cmd := cli.Command("release NAME", "end a name's sessions and free it", c.release)
	cmd.Long = "End all sessions with this name and free it at once, without a grace period. The\n" +
		"next user who asks for it gets it. To end a single session: moniker admin session kick ID"
	return cmd
}

func (c *call) release(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var was foundName
	if err := c.change(cmd.Context(), func(s *fsm.State) { was = lookUp(s, name) }); err != nil {
		return err
	}
	if was.State == lease.Free {
		return was.notInUse()
	}
	if err := c.propose(cmd.Context(), fsm.FreeName{Key: was.Key, By: c.Who}, was.Display); err != nil {
		return err
	}
	ended := len(was.Live)
	if c.json {
		return c.showJSON(releasedJSON{Nick: was.Display, Owner: was.Owner, Sessions: ended})
	}
	fmt.Fprintf(c.Stdout, "%s is free.", was.Display)
	if ended > 0 {
		fmt.Fprintf(c.Stdout, " %s ended.", render.Plural(ended, "session"))
	}
	fmt.Fprintln(c.Stdout)
	return nil
}

// renamedJSON is the answer to `nick rename`.
type renamedJSON struct {
	Nick     string      `json:"nick"`
	Old      string      `json:"old"`
	Owner    id.Identity `json:"owner"`
	Sessions int         `json:"sessions"` // that moved to the new name
}

func (c *call) renameCommand() *cobra.Command {
	cmd := cli.Command("rename OLD NEW", "move a user to another name", c.nickRename)
	cmd.Long = "Move all sessions from OLD to NEW, tell their user, and free OLD. If OLD is\n" +
		"registered, the registration moves to NEW. The user cannot take OLD again. To refuse it\n" +
		"to everybody: moniker admin nick refuse OLD"
	return cmd
}

func (c *call) nickRename(cmd *cobra.Command, args []string) error {
	from, err := parseNick(args[0])
	if err != nil {
		return err
	}
	to, err := parseNick(args[1])
	if err != nil {
		return err
	}
	var was foundName
	var rival lease.Status
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		was = lookUp(s, from)
		to = nick.Name(chat.Comparable(s, was.Owner, to))
		rival, _ = s.Lease().Rival(lease.Nick(to), was.Owner)
	}); err != nil {
		return err
	}
	switch {
	case was.State == lease.Free:
		return was.notInUse()
	case was.Team && to.Key != was.Key:
		return errOfTeam(was.Display)
	case was.State != lease.Held:
		return cli.Failf("To free it: moniker admin nick release "+was.Display, "%s has no open session.", was.Display)
	case rival.State != lease.Free:
		return belongsToAnother(rival)
	}
	if err := c.propose(cmd.Context(), fsm.RenameName{Key: was.Key, To: lease.Nick(to), By: c.Who}, to.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(renamedJSON{Nick: to.Display, Old: was.Display, Owner: was.Owner, Sessions: len(was.Live)})
	}
	fmt.Fprintf(c.Stdout, "%s is now called %s.\n", was.Display, to.Display)
	return nil
}

func belongsToAnother(n lease.Status) error {
	if n.Team {
		return errOfTeam(n.Display)
	}
	return cli.Failf("To free it: moniker admin nick release "+n.Display, "%s belongs to another key, %s.", n.Display, n.Owner)
}

// registeredJSON is the answer to `nick reserve`, `nick register` and `nick unregister`.
type registeredJSON struct {
	Nick       string      `json:"nick"`
	Owner      id.Identity `json:"owner"`
	Registered bool        `json:"registered"`
}

func (c *call) reserveCommand() *cobra.Command {
	cmd := granting(takes(Keys, cli.Command("reserve NAME KEY", "register a name for the owner of KEY", c.nickReserve)))
	cmd.Long = "Register a name for the owner of a key, who need not have logged in before.\n\n" + keyForms
	return cmd
}

// nickReserve registers a name for a key, which need not have logged in before.
func (c *call) nickReserve(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	key, err := c.key(cmd, args[1:])
	if err != nil {
		return err
	}
	var owner id.Identity
	var ends string
	var rival lease.Status
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		ends = registrationEnd(s, n.Key)
		owner = key.In(s).Own()
		person, _ := s.Keys().Who(owner.First())
		n = nick.Name(chat.Comparable(s, person, n))
		rival, _ = s.Lease().Rival(lease.Nick(n), person)
	}); err != nil {
		return err
	}
	if rival.State != lease.Free {
		return belongsToAnother(rival)
	}
	if err := c.propose(cmd.Context(), fsm.ReserveName{Nick: lease.Nick(n), Owner: owner, By: c.Who}, n.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(registeredJSON{n.Display, owner, true})
	}
	fmt.Fprintf(c.Stdout, "%s is registered for %s. %s\n", n.Display, short(owner), ends)
	return nil
}

// nickRegister registers a name for its owner, or ends the registration.
func (c *call) nickRegister(cmd *cobra.Command, typed string, on bool) error {
	n, err := parseNick(typed)
	if err != nil {
		return err
	}
	var was foundName
	var ends string
	var grace id.Duration
	if err := c.change(cmd.Context(), func(s *fsm.State) {
		was = lookUp(s, n)
		ends, grace = registrationEnd(s, n.Key), s.Settings().Span(setting.LeaseGrace)
	}); err != nil {
		return err
	}
	if was.State == lease.Free {
		return was.notInUse()
	}
	if err := c.propose(cmd.Context(), fsm.SetKept{Key: was.Key, Keep: on, By: c.Who}, was.Display); err != nil {
		return err
	}
	switch {
	case c.json:
		return c.showJSON(registeredJSON{was.Display, was.Owner, on})
	case on:
		fmt.Fprintf(c.Stdout, "%s is registered. %s\n", was.Display, ends)
	case was.State == lease.Reserved:
		fmt.Fprintf(c.Stdout, "%s is free.\n", was.Display)
	default:
		fmt.Fprintf(c.Stdout, "%s is no longer registered. It is free %s after its owner leaves.\n", was.Display, formatSpan(grace))
	}
	return nil
}

// registrationEnd says when the registration of a name ends.
func registrationEnd(s *fsm.State, key string) string {
	if s.Lease().Row(key).Team {
		return "It is a name of the team, and does not expire."
	}
	return "The registration ends when the name is unused for " + formatSpan(s.Settings().Span(setting.RegistrationTTL)) + "."
}
