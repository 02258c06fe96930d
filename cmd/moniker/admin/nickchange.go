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
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/render"
)

// nickReleaseJSON is the output of `nick release`.
type nickReleaseJSON struct {
	Nick     string      `json:"nick"`
	Owner    id.Identity `json:"owner"` // the last owner
	Sessions int         `json:"sessions_ended"`
}

func (c *call) nickReleaseCommand() *cobra.Command {
	cmd := cli.Command("release NAME", "end a nickname's sessions and free it", c.runNickRelease)
	cmd.Long = "End all sessions with this nickname and free it at once, without a grace period.\n" +
		"The next user who asks for it gets it. To end a single session:\n" +
		"moniker admin session kick ID\n\n" +
		"A nickname of the team is refused while its user has a key that can log in."
	return cmd
}

func (c *call) runNickRelease(cmd *cobra.Command, args []string) error {
	name, err := parseNick(args[0])
	if err != nil {
		return err
	}
	var before nickLookup
	var lockedOutMember bool
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		before = lookupNick(s, name)
		lockedOutMember = before.Team && s.Unlisted(before.Owner)
	}); err != nil {
		return err
	}
	if before.State == lease.Free {
		return before.notInUseError()
	}
	if lockedOutMember { // no sync removes a wrong account whose nickname is in the file
		if err := c.propose(cmd.Context(), fsm.LeaveTeam{Who: before.Owner, By: c.Who}, before.Display); err != nil {
			return err
		}
	}
	if err := c.propose(cmd.Context(), fsm.FreeNick{Key: before.Key, By: c.Who}, before.Display); err != nil {
		return err
	}
	ended := len(before.Live)
	if c.json {
		return c.showJSON(nickReleaseJSON{Nick: before.Display, Owner: before.Owner, Sessions: ended})
	}
	fmt.Fprintf(c.Stdout, "%s is free.", before.Display)
	if ended > 0 {
		fmt.Fprintf(c.Stdout, " %s ended.", render.Plural(ended, "session"))
	}
	fmt.Fprintln(c.Stdout)
	return nil
}

// nickRenameJSON is the output of `nick rename`.
type nickRenameJSON struct {
	Nick     string      `json:"nick"`
	Old      string      `json:"old"`
	Owner    id.Identity `json:"owner"`
	Sessions int         `json:"sessions"` // number of sessions moved to the new nickname
}

func (c *call) nickRenameCommand() *cobra.Command {
	cmd := cli.Command("rename OLD NEW", "move a user to another nickname", c.runNickRename)
	cmd.Long = "Move all sessions from OLD to NEW, notify their user, and free OLD. If OLD is\n" +
		"registered, the registration moves to NEW. The user cannot take OLD again. To\n" +
		"refuse it to all users: moniker admin nick refuse OLD"
	return cmd
}

func (c *call) runNickRename(cmd *cobra.Command, args []string) error {
	from, err := parseNick(args[0])
	if err != nil {
		return err
	}
	to, err := parseNick(args[1])
	if err != nil {
		return err
	}
	var before nickLookup
	var conflict lease.Status
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		before = lookupNick(s, from)
		to = nick.Nickname(chat.WithCompatibleSkeletons(s, before.Owner, to))
		conflict, _ = s.Lease().Conflict(lease.Nick(to), before.Owner)
	}); err != nil {
		return err
	}
	switch {
	case before.State == lease.Free:
		return before.notInUseError()
	case before.Team && to.Key != before.Key:
		return teamNickError(before.Display)
	case before.State != lease.Held:
		return cli.Failf("To free it: moniker admin nick release "+before.Display, "%s has no open session.", before.Display)
	case conflict.State != lease.Free:
		return nickTakenError(conflict)
	}
	if err := c.propose(cmd.Context(), fsm.RenameNick{Key: before.Key, To: lease.Nick(to), By: c.Who}, to.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(nickRenameJSON{Nick: to.Display, Old: before.Display, Owner: before.Owner, Sessions: len(before.Live)})
	}
	fmt.Fprintf(c.Stdout, "%s is now called %s.\n", before.Display, to.Display)
	return nil
}

func nickTakenError(n lease.Status) error {
	if n.Team {
		return teamNickError(n.Display)
	}
	return cli.Failf("To free it: moniker admin nick release "+n.Display, "%s belongs to another key, %s.", n.Display, n.Owner)
}

// registrationJSON is the output of `nick reserve`, `nick register` and `nick unregister`.
type registrationJSON struct {
	Nick       string      `json:"nick"`
	Owner      id.Identity `json:"owner"`
	Registered bool        `json:"registered"`
}

func (c *call) nickReserveCommand() *cobra.Command {
	cmd := markAsAccessGranting(withOperand(Keys, cli.Command("reserve NAME KEY", "register a nickname for the owner of KEY", c.runNickReserve)))
	cmd.Long = "Register a nickname for the owner of a key, who need not have logged in before.\n\n" + keyFormatsHelp
	return cmd
}

// runNickReserve registers a nickname for a key, which need not have logged in before.
func (c *call) runNickReserve(cmd *cobra.Command, args []string) error {
	n, err := parseNick(args[0])
	if err != nil {
		return err
	}
	key, err := c.parseSingleKeyOperand(cmd, args[1:])
	if err != nil {
		return err
	}
	var owner id.Identity
	var ends string
	var conflict lease.Status
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		ends = describeRegistrationExpiry(s, n.Key)
		owner = key.In(s).Own()
		person, _ := s.Keys().Who(owner.First())
		n = nick.Nickname(chat.WithCompatibleSkeletons(s, person, n))
		conflict, _ = s.Lease().Conflict(lease.Nick(n), person)
	}); err != nil {
		return err
	}
	if conflict.State != lease.Free {
		return nickTakenError(conflict)
	}
	if err := c.propose(cmd.Context(), fsm.ReserveNick{Nick: lease.Nick(n), Owner: owner, By: c.Who}, n.Display); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(registrationJSON{n.Display, owner, true})
	}
	fmt.Fprintf(c.Stdout, "%s is registered for %s. %s\n", n.Display, shortKey(owner), ends)
	return nil
}

// setNickRegistered registers a nickname for its current owner, or unregisters it.
func (c *call) setNickRegistered(cmd *cobra.Command, arg string, registered bool) error {
	n, err := parseNick(arg)
	if err != nil {
		return err
	}
	var before nickLookup
	var ends string
	var grace id.Duration
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) {
		before = lookupNick(s, n)
		ends, grace = describeRegistrationExpiry(s, n.Key), s.Settings().Span(setting.LeaseGrace)
	}); err != nil {
		return err
	}
	if before.State == lease.Free {
		return before.notInUseError()
	}
	if err := c.propose(cmd.Context(), fsm.SetKept{Key: before.Key, Keep: registered, By: c.Who}, before.Display); err != nil {
		return err
	}
	switch {
	case c.json:
		return c.showJSON(registrationJSON{before.Display, before.Owner, registered})
	case registered:
		fmt.Fprintf(c.Stdout, "%s is registered. %s\n", before.Display, ends)
	case before.State == lease.Reserved:
		fmt.Fprintf(c.Stdout, "%s is free.\n", before.Display)
	default:
		fmt.Fprintf(c.Stdout, "%s is no longer registered. It is free %s after its owner leaves.\n", before.Display, formatDuration(grace))
	}
	return nil
}

// describeRegistrationExpiry returns a sentence that says when a nickname's registration expires.
func describeRegistrationExpiry(s *fsm.State, key string) string {
	if s.Lease().Row(key).Team {
		return "It is a nickname of the team, and does not expire."
	}
	return "The registration ends when the nickname is unused for " + formatDuration(s.Settings().Span(setting.RegistrationTTL)) + "."
}
