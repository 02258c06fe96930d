package admin

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/render"
)

// banJSON is a ban or a mute that applies to the whole cluster or to one room.
type banJSON struct {
	Nick     nullString `json:"nick"`     // the user's nickname at the time of the ban; null for a network
	Identity nullString `json:"identity"` // the banned user; null for a network ban
	Network  nullString `json:"network"`  // the banned network; null for a user ban
	Reason   nullString `json:"reason"`
	By       nullString `json:"by"`      // the operator; null for a local user
	ByNick   nullString `json:"by_nick"` // the operator's nickname at the time of the ban
	Since    timestamp  `json:"since"`
	Expires  *int64     `json:"expires_in_ms"` // milliseconds until the ban expires; null for a permanent ban
}

// banAddJSON is the output of `ban add` and `mute add`.
type banAddJSON struct {
	banJSON
	SessionsEnded *int `json:"sessions_ended"` // number of sessions ended; null for a mute. Also null for a network ban, because each node ends the affected sessions on its own.

	Networks []networkJSON `json:"networks,omitempty"` // the networks that the user connects from, or the banned network
	DryRun   bool          `json:"dry_run,omitempty"`  // if true, the other fields show what would happen
}

// banCommandSpec holds the texts that distinguish the ban commands from the mute commands. Both groups share one
// implementation and apply to the whole cluster. In the format strings, %s is the user or network.
type banCommandSpec struct {
	kind            ban.Kind
	name, short     string
	long            string
	list            string
	remove          string
	participle      string // "banned" or "muted"
	liftedFormat    string // message for a lifted ban; %s is the target
	notFoundFormat  string // error for a target that is not banned; %s is the target
	ambiguousFormat string // error for a nickname that matches several bans; %d is their number and %s is the nickname
}

func (c *call) banCommand() *cobra.Command {
	return c.banCommandGroup(banCommandSpec{
		kind: ban.Out, name: "ban", short: "ban users and networks from logging in",
		long: "Ban a user or a network from the cluster. WHO is a nickname, a key (SHA256:...),\n" +
			"an address or a network: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32. A nickname that\n" +
			"is not in use means its last owner. An IPv6 address means its /64 network. Open\n" +
			"sessions end at once on every node, with the reason. A second ban replaces the\n" +
			"duration and the reason of the first. Operators cannot be banned and can log in\n" +
			"from every address. --address bans a user and their addresses, so that a new key\n" +
			"does not help. The output shows the other users at those addresses. At a\n" +
			"terminal, the command asks before it bans an address or a network of other\n" +
			"users.",
		list: "list cluster-wide bans; room bans are in `room show`", remove: "lift a ban",
		participle: "banned", liftedFormat: "%s is no longer banned.", notFoundFormat: "%s is not banned.",
		ambiguousFormat: "%d users who had the nickname %s are banned.",
	})
}

func (c *call) muteCommand() *cobra.Command {
	return c.banCommandGroup(banCommandSpec{
		kind: ban.Mute, name: "mute", short: "mute users, so that they can read but not write",
		long: "Let a user read, but not write, in all rooms and DMs. WHO is a nickname or a key\n" +
			"(SHA256:...). A nickname that is not in use means its last owner. A second mute\n" +
			"replaces the duration and the reason of the first. Operators cannot be muted.",
		list: "list cluster-wide mutes; room mutes are in `room show`", remove: "lift a mute",
		participle: "muted", liftedFormat: "%s is no longer muted.", notFoundFormat: "%s is not muted.",
		ambiguousFormat: "%d users who had the nickname %s are muted.",
	})
}

func (c *call) banCommandGroup(spec banCommandSpec) *cobra.Command {
	return cli.Group(spec.name, spec.short,
		withOperand(User, c.banAddCommand(spec)),
		queryCommand("list", spec.list, func(cmd *cobra.Command, _ []string) error { return c.runBanList(cmd, spec) }),
		withOperand(User, cli.Command("remove WHO", spec.remove, func(cmd *cobra.Command, args []string) error { return c.runBanRemove(cmd, spec, args[0]) })))
}

// banOptions are the options that only `ban add` has.
type banOptions struct{ address, dry bool }

func (c *call) banAddCommand(spec banCommandSpec) *cobra.Command {
	var duration, reason string
	var o banOptions
	cmd := cli.Command("add WHO", spec.name+" a user", func(cmd *cobra.Command, args []string) error {
		var d id.Duration
		parsed, _ := amount.Span(duration)
		if cmd.Flags().Changed("for") && parsed != amount.Forever { // an empty --for value must cause an error rather than a permanent ban
			var err error
			if d, err = parseDurationFlag(cmd, "--for", duration, fsm.MaxBan); err != nil {
				return err
			}
		}
		return c.runBanAdd(cmd, spec, args[0], fsm.Ban{What: spec.kind, For: d, Reason: plain.SafeLine(reason), By: c.Who}, o)
	})
	cmd.Long = spec.long + userKeyHelp
	cmd.Flags().StringVar(&duration, "for", "", "duration, such as 10m, 2h, 7d or 1w (default: forever)")
	cmd.Flags().StringVar(&reason, "reason", "", "reason, which is shown to the user")
	cli.AllowEmpty(cmd.Flags(), "reason")
	if spec.kind == ban.Out {
		cmd.Short = "ban a user, an address or a network"
		cmd.Flags().BoolVar(&o.address, "address", false, "ban the addresses of the user as well")
		cmd.Flags().BoolVar(&o.dry, "dry-run", false, "only show whom the ban would affect")
		c.withYesFlag(cmd)
	}
	return cmd
}

// runBanAdd bans or mutes the user or network that arg identifies. proposal supplies the kind, duration and reason.
func (c *call) runBanAdd(cmd *cobra.Command, spec banCommandSpec, arg string, proposal fsm.Ban, o banOptions) error {
	if len(proposal.Reason) > ban.MaxReason {
		return tooLongError("the reason", ban.MaxReason)
	}
	who, err := c.parseBanArg(cmd, arg, spec.kind)
	if err != nil {
		return err
	}
	ctx, view := cmd.Context(), c.readForAuditedChange
	if o.dry {
		view = c.readState
	}
	found, err := who.resolve(ctx, view, nil)
	if err != nil {
		return err
	}
	proposal.Subject = found.subject
	result := banAddJSON{banJSON: banJSON{Nick: found.nick}, DryRun: o.dry}
	if spec.kind == ban.Out {
		result.Networks = c.targetNetworks(found)
	}
	if spec.kind == ban.Out && !found.isNetwork() {
		result.SessionsEnded = &found.sessions
	}
	var networks []networkJSON // networks to ban
	if o.address || found.isNetwork() {
		networks = result.Networks
	}
	if o.dry {
		result.banJSON, err = c.dryRunBan(proposal, found)
	} else {
		err = c.applyBan(ctx, proposal, &found, networks, &result.banJSON)
	}
	if err != nil {
		return err
	}
	for i := range networks {
		networks[i].Banned = true
	}
	if c.json {
		return c.showJSON(result)
	}
	c.printBanResult(spec, proposal.For, found, result, o)
	return nil
}

// applyBan bans or mutes the target and also bans the given networks. It first asks for confirmation if other users
// connect from those networks.
func (c *call) applyBan(ctx context.Context, proposal fsm.Ban, found *resolvedTarget, networks []networkJSON, result *banJSON) error {
	if warning, question := c.collateralBanWarning(*found, networks); warning != nil {
		err := c.confirmIfTerminal(ctx, warning, question, func() error {
			c.node.View(func(s *fsm.State) { found.sessions = len(s.Lease().SessionsOf(id.Identity(found.subject))) })
			return nil
		})
		if err != nil {
			return err
		}
	}
	if err := c.propose(ctx, proposal, found.shortName()); err != nil {
		return err
	}
	for _, n := range networks {
		proposal.Subject = n.Network
		if n.Network == found.subject {
			continue
		}
		if err := c.propose(ctx, proposal, n.Network); err != nil {
			return err
		}
	}
	c.node.View(func(s *fsm.State) {
		if b, there := s.Bans().Get(ban.Key{Kind: proposal.What, Subject: found.subject}); there {
			*result = banToJSON(s, b)
		}
	})
	return nil
}

// dryRunBan returns the ban that the proposal would create, without applying it. It returns an error if the user
// cannot be banned.
func (c *call) dryRunBan(proposal fsm.Ban, found resolvedTarget) (result banJSON, err error) {
	c.node.View(func(s *fsm.State) {
		who := id.Identity(found.subject)
		if s.IsOperator(who) {
			err = answerToError(fsm.Answer{Code: fsm.IsOperator}, found.shortName())
		} else if who.Guest() {
			err = answerToError(fsm.Answer{Code: fsm.NoKey}, found.shortName())
		}
		by, _ := s.Users().Get(proposal.By)
		b := ban.Ban{ID: ban.Key{Subject: found.subject}, Nick: string(found.nick), Reason: proposal.Reason, By: proposal.By, ByNick: by.Nick, Wall: s.Clock()}
		if proposal.For > 0 {
			b.Until = s.Time().Add(proposal.For)
		}
		result = banToJSON(s, b)
	})
	return result, err
}

func (c *call) printBanResult(spec banCommandSpec, duration id.Duration, found resolvedTarget, result banAddJSON, o banOptions) {
	is, ended := "is", "ended"
	if o.dry {
		is, ended = "would be", "would end"
	}
	fmt.Fprintf(c.Stdout, "%s %s %s", found.fullName(), is, spec.participle)
	if duration > 0 {
		fmt.Fprintf(c.Stdout, " for %s", formatExactDuration(duration))
	}
	if result.SessionsEnded != nil && *result.SessionsEnded > 0 {
		fmt.Fprintf(c.Stdout, ". %s %s", render.Plural(*result.SessionsEnded, "session"), ended)
	}
	fmt.Fprintln(c.Stdout, ".")
	if duration == 0 && !o.dry {
		fmt.Fprintf(c.Stderr, "This %s is permanent.\n", spec.name)
	}
	if o.address && len(result.Networks) == 0 {
		fmt.Fprintf(c.Stderr, "No address of %s is known.\n", found.shortName())
	}
	if !o.address {
		is = "is"
	}
	for _, n := range result.Networks {
		fmt.Fprint(c.Stdout, n.describeBanImpact(found.isNetwork(), is))
	}
	if o.dry {
		fmt.Fprintln(c.Stdout, "This was a dry run, so nothing was changed.")
	}
}

func (c *call) runBanList(cmd *cobra.Command, spec banCommandSpec) error {
	var all []banJSON
	var now timestamp
	err := c.readState(cmd.Context(), func(s *fsm.State) {
		now = timestamp(s.Clock())
		all = bansInPlace(s, "", spec.kind)
	})
	if err != nil {
		return err
	}
	return c.showList(all, []column[banJSON]{
		{title: "WHO", cell: banJSON.targetName},
		{title: "KEY", cell: func(b banJSON) string { return nullString(shortKey(b.Identity)).orDash() }},
		{title: "LEFT", cell: banJSON.timeLeft},
		{title: "BY", cell: banJSON.operatorName},
		{title: "SINCE (UTC)", cell: func(b banJSON) string { return b.Since.format(now) }},
		{title: "REASON", cut: true, cell: func(b banJSON) string { return b.Reason.orDash() }},
	})
}

// bansInPlace returns the bans of one kind in a place. An empty place selects the cluster-wide bans.
func bansInPlace(s *fsm.State, place string, kind ban.Kind) []banJSON {
	all := []banJSON{}
	for _, b := range s.Bans().In(place) {
		if b.ID.Kind == kind {
			all = append(all, banToJSON(s, b))
		}
	}
	return all
}

func banToJSON(s *fsm.State, b ban.Ban) banJSON {
	j := banJSON{Nick: nullString(b.Nick), Reason: nullString(b.Reason), By: nullString(b.By), ByNick: nullString(b.ByNick), Since: timestamp(b.Wall)}
	if ban.Network(b.ID.Subject) {
		j.Network = nullString(b.ID.Subject)
	} else {
		j.Identity = nullString(b.ID.Subject)
	}
	if b.Until > 0 {
		j.Expires = new(millisUntil(b.Until, s.Time()))
	}
	return j
}

// targetName returns the banned network, nickname or identity, in a form that `ban remove` accepts. It prefers the
// nickname to the identity.
func (b banJSON) targetName() string {
	return string(cmp.Or(b.Network, b.Nick, b.Identity))
}

func (b banJSON) timeLeft() string {
	if b.Expires == nil {
		return "for good"
	}
	return render.Left(time.Duration(*b.Expires) * time.Millisecond)
}

func (b banJSON) operatorName() string {
	if b.ByNick != "" {
		return string(b.ByNick)
	}
	return formatActor(b.By)
}

func (c *call) runBanRemove(cmd *cobra.Command, spec banCommandSpec, arg string) error {
	who, err := c.parseBanArg(cmd, arg, spec.kind)
	if err != nil {
		return err
	}
	arg = cmp.Or(string(who.key.Print), arg)
	var found []ban.Ban
	if err := c.readForAuditedChange(cmd.Context(), func(s *fsm.State) { found = who.matchingBans(s, spec.kind) }); err != nil {
		return err
	}
	switch {
	case len(found) == 0:
		return cli.Failf("To list all: moniker admin "+spec.name+" list", spec.notFoundFormat, arg)
	case len(found) > 1:
		return cli.Failf("Use a key instead of the nickname: "+joinBanSubjects(found), spec.ambiguousFormat, len(found), arg)
	}
	b := found[0]
	was := fsm.Query(c.node.View, func(s *fsm.State) banJSON { return banToJSON(s, b) })
	if err := c.propose(cmd.Context(), fsm.Unban{What: spec.kind, Subject: b.ID.Subject, By: c.Who}, spec.name+" of "+was.targetName()); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(was)
	}
	fmt.Fprintf(c.Stdout, spec.liftedFormat+"\n", was.targetName())
	return nil
}
