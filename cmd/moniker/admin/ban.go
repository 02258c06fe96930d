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
	"moniker/sshfront/amount"
	"moniker/sshfront/plain"
	"moniker/sshfront/render"
)

// banJSON is a ban or a mute, of the whole cluster or of a room.
type banJSON struct {
	Nick     text   `json:"nick"`     // the person's name at that time; null for a network
	Identity text   `json:"identity"` // null for a network
	Network  text   `json:"network"`  // null for an identity
	Reason   text   `json:"reason"`
	By       text   `json:"by"`      // the operator; null for a local user
	ByNick   text   `json:"by_nick"` // the operator's name at that time
	Since    stamp  `json:"since"`
	Expires  *int64 `json:"expires_in_ms"` // null: permanent
}

// madeBanJSON is the answer to `ban add` and `mute add`.
type madeBanJSON struct {
	banJSON
	Ended *int `json:"sessions_ended"` // null for a mute, and for a network, whose sessions each node ends by itself

	Networks []network `json:"networks,omitempty"` // from where the person comes, or that was banned
	DryRun   bool      `json:"dry_run,omitempty"`  // the other fields say what would be
}

// sanction has the texts of the ban commands or of the mute commands. Both work alike and
// apply to the whole cluster. %s is the person or network.
type sanction struct {
	kind        ban.Kind
	name, short string
	long        string
	list        string
	remove      string
	done        string // what the person is then
	undone      string // with %s
	missing     string // with %s
	ambiguous   string // with the number of matches and %s
}

func (c *call) banCommand() *cobra.Command {
	return c.sanctionCommand(sanction{
		kind: ban.Out, name: "ban", short: "people and networks that may not log in",
		long: "Ban a person or a network from the cluster. WHO is a name, a key (SHA256:...), an\n" +
			"address or a network: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32. A name that is not in\n" +
			"use means its last owner. An IPv6 address means its /64 network. Open sessions end\n" +
			"at once on every node, with the reason. A second ban replaces the time and the\n" +
			"reason of the first. Operators cannot be banned and can log in from every address.\n" +
			"--address bans a person and their addresses, so that a new key does not help. The\n" +
			"answer tells who else comes from there. At a terminal, the command asks before it bans\n" +
			"an address or a network of other users.",
		list: "list all bans; those of single rooms are in `room show`", remove: "lift a ban",
		done: "banned", undone: "%s is no longer banned.", missing: "%s is not banned.",
		ambiguous: "%d people who had the name %s are banned.",
	})
}

func (c *call) muteCommand() *cobra.Command {
	return c.sanctionCommand(sanction{
		kind: ban.Mute, name: "mute", short: "people who may read but not write",
		long: "Let a person read, but not write, in all rooms and private conversations. WHO is a\n" +
			"name or a key (SHA256:...). A name that is not in use means its last owner. A second\n" +
			"mute replaces the time and the reason of the first. Operators cannot be muted.",
		list: "list all mutes; those of single rooms are in `room show`", remove: "lift a mute",
		done: "muted", undone: "%s is no longer muted.", missing: "%s is not muted.",
		ambiguous: "%d people who had the name %s are muted.",
	})
}

func (c *call) sanctionCommand(k sanction) *cobra.Command {
	return cli.Group(k.name, k.short,
		takes(Person, c.sanctionAdd(k)),
		queryCommand("list", k.list, func(cmd *cobra.Command, _ []string) error { return c.sanctionList(cmd, k) }),
		takes(Person, cli.Command("remove WHO", k.remove, func(cmd *cobra.Command, args []string) error { return c.sanctionRemove(cmd, k, args[0]) })))
}

// banOptions are the options that only `ban add` has.
type banOptions struct{ address, dry bool }

func (c *call) sanctionAdd(k sanction) *cobra.Command {
	var span, reason string
	var o banOptions
	cmd := cli.Command("add WHO", k.name+" a person", func(cmd *cobra.Command, args []string) error {
		var d id.Duration
		typed, _ := amount.Span(span)
		if cmd.Flags().Changed("for") && typed != amount.Forever { // an empty value is an error and not a permanent ban
			var err error
			if d, err = spanFlag(cmd, "--for", span, fsm.MaxBan); err != nil {
				return err
			}
		}
		return c.sanction(cmd, k, args[0], fsm.Ban{What: k.kind, For: d, Reason: plain.SafeLine(reason), By: c.Who}, o)
	})
	cmd.Long = k.long + keyOfPerson
	cmd.Flags().StringVar(&span, "for", "", "how long: 10m, 2h, 7d, 1w; without it, or with forever, until it is removed")
	cmd.Flags().StringVar(&reason, "reason", "", "why; the person reads it")
	cli.AllowEmpty(cmd.Flags(), "reason")
	if k.kind == ban.Out {
		cmd.Flags().BoolVar(&o.address, "address", false, "ban the addresses of the person as well")
		cmd.Flags().BoolVar(&o.dry, "dry-run", false, "only show whom the ban would affect")
		c.asking(cmd)
	}
	return cmd
}

// sanction bans or mutes the person or network that was typed, as what says.
func (c *call) sanction(cmd *cobra.Command, k sanction, typed string, what fsm.Ban, o banOptions) error {
	if len(what.Reason) > ban.MaxReason {
		return tooLong("the reason", ban.MaxReason)
	}
	who, err := c.parseBanArg(cmd, typed, k.kind)
	if err != nil {
		return err
	}
	ctx, view := cmd.Context(), c.change
	if o.dry {
		view = c.read
	}
	found, err := who.resolve(ctx, view, nil)
	if err != nil {
		return err
	}
	what.Subject = found.subject
	made := madeBanJSON{banJSON: banJSON{Nick: found.nick}, DryRun: o.dry}
	if k.kind == ban.Out {
		made.Networks = c.networksOf(found)
	}
	if k.kind == ban.Out && !found.network() {
		made.Ended = &found.sessions
	}
	var networks []network // that it bans
	if o.address || found.network() {
		networks = made.Networks
	}
	if o.dry {
		made.banJSON, err = c.foresee(what, found)
	} else {
		err = c.impose(ctx, what, &found, networks, &made.banJSON)
	}
	if err != nil {
		return err
	}
	for i := range networks {
		networks[i].Banned = true
	}
	if c.json {
		return c.showJSON(made)
	}
	c.printSanction(k, what.For, found, made, o)
	return nil
}

// impose bans or mutes a target, and bans networks with it. It asks first if other users come from there.
func (c *call) impose(ctx context.Context, what fsm.Ban, found *banTarget, networks []network, made *banJSON) error {
	if warning, question := c.bystanders(*found, networks); warning != nil {
		err := c.confirm(ctx, warning, question, func() error {
			c.node.View(func(s *fsm.State) { found.sessions = len(s.Lease().Of(id.Identity(found.subject))) })
			return nil
		})
		if err != nil {
			return err
		}
	}
	if err := c.propose(ctx, what, found.shortName()); err != nil {
		return err
	}
	for _, n := range networks {
		what.Subject = n.Network
		if n.Network == found.subject {
			continue
		}
		if err := c.propose(ctx, what, n.Network); err != nil {
			return err
		}
	}
	c.node.View(func(s *fsm.State) {
		if b, there := s.Bans().Get(ban.Key{Kind: what.What, Subject: found.subject}); there {
			*made = copyBan(s, b)
		}
	})
	return nil
}

// foresee returns the ban that impose would make, or the refusal for a person who cannot be banned.
func (c *call) foresee(what fsm.Ban, found banTarget) (made banJSON, err error) {
	c.node.View(func(s *fsm.State) {
		who := id.Identity(found.subject)
		if _, operator := s.Members().Operator(who); operator {
			err = refusal(fsm.Answer{Code: fsm.IsOperator}, found.shortName())
		} else if who.Guest() {
			err = refusal(fsm.Answer{Code: fsm.NoKey}, found.shortName())
		}
		by, _ := s.People().Get(what.By)
		b := ban.Ban{ID: ban.Key{Subject: found.subject}, Nick: string(found.nick), Reason: what.Reason, By: what.By, ByNick: by.Nick, Wall: s.Clock()}
		if what.For > 0 {
			b.Until = s.Time().Add(what.For)
		}
		made = copyBan(s, b)
	})
	return made, err
}

func (c *call) printSanction(k sanction, span id.Duration, found banTarget, made madeBanJSON, o banOptions) {
	is, ended := "is", "ended"
	if o.dry {
		is, ended = "would be", "would end"
	}
	fmt.Fprintf(c.Stdout, "%s %s %s", found.fullName(), is, k.done)
	if span > 0 {
		fmt.Fprintf(c.Stdout, " for %s", exactSpan(span))
	}
	if made.Ended != nil && *made.Ended > 0 {
		fmt.Fprintf(c.Stdout, ". %s %s", render.Plural(*made.Ended, "session"), ended)
	}
	fmt.Fprintln(c.Stdout, ".")
	if span == 0 && !o.dry {
		fmt.Fprintf(c.Stderr, "This is a %s without an end.\n", k.name)
	}
	if o.address && len(made.Networks) == 0 {
		fmt.Fprintf(c.Stderr, "No address of %s is known.\n", found.shortName())
	}
	if !o.address {
		is = "is"
	}
	for _, n := range made.Networks {
		fmt.Fprint(c.Stdout, n.describe(found.network(), is))
	}
	if o.dry {
		fmt.Fprintln(c.Stdout, "This was a dry run, so nothing was changed.")
	}
}

func (c *call) sanctionList(cmd *cobra.Command, k sanction) error {
	var all []banJSON
	var now stamp
	err := c.read(cmd.Context(), func(s *fsm.State) {
		now = stamp(s.Clock())
		all = bansOf(s, "", k.kind)
	})
	if err != nil {
		return err
	}
	return showList(c, all, []column[banJSON]{
		{title: "WHO", cell: banJSON.who},
		{title: "KEY", cell: func(b banJSON) string { return text(short(b.Identity)).orDash() }},
		{title: "LEFT", cell: banJSON.left},
		{title: "BY", cell: banJSON.by},
		{title: "SINCE (UTC)", cell: func(b banJSON) string { return b.Since.clock(now) }},
		{title: "REASON", cut: true, cell: func(b banJSON) string { return b.Reason.orDash() }},
	})
}

// bansOf returns the bans of one kind in a place. The place is empty for the whole cluster.
func bansOf(s *fsm.State, place string, kind ban.Kind) []banJSON {
	all := []banJSON{}
	for _, b := range s.Bans().In(place) {
		if b.ID.Kind == kind {
			all = append(all, copyBan(s, b))
		}
	}
	return all
}

func copyBan(s *fsm.State, b ban.Ban) banJSON {
	j := banJSON{Nick: text(b.Nick), Reason: text(b.Reason), By: text(b.By), ByNick: text(b.ByNick), Since: stamp(b.Wall)}
	if ban.Network(b.ID.Subject) {
		j.Network = text(b.ID.Subject)
	} else {
		j.Identity = text(b.ID.Subject)
	}
	if b.Until > 0 {
		j.Expires = new(until(b.Until, s.Time()))
	}
	return j
}

// who returns what `remove` accepts: the name if there is one.
func (b banJSON) who() string {
	return string(cmp.Or(b.Network, b.Nick, b.Identity))
}

func (b banJSON) left() string {
	if b.Expires == nil {
		return "for good"
	}
	return render.Left(time.Duration(*b.Expires) * time.Millisecond)
}

func (b banJSON) by() string {
	if b.ByNick != "" {
		return string(b.ByNick)
	}
	return by(b.By)
}

func (c *call) sanctionRemove(cmd *cobra.Command, k sanction, typed string) error {
	who, err := c.parseBanArg(cmd, typed, k.kind)
	if err != nil {
		return err
	}
	typed = cmp.Or(string(who.key.Print), typed)
	var found []ban.Ban
	if err := c.change(cmd.Context(), func(s *fsm.State) { found = who.bans(s, k.kind) }); err != nil {
		return err
	}
	switch {
	case len(found) == 0:
		return cli.Failf("To list all: moniker admin "+k.name+" list", k.missing, typed)
	case len(found) > 1:
		return cli.Failf("Use a key instead of the name: "+subjects(found), k.ambiguous, len(found), typed)
	}
	b := found[0]
	was := fsm.Query(c.node.View, func(s *fsm.State) banJSON { return copyBan(s, b) })
	if err := c.propose(cmd.Context(), fsm.Unban{What: k.kind, Subject: b.ID.Subject, By: c.Who}, k.name+" of "+was.who()); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(was)
	}
	fmt.Fprintf(c.Stdout, k.undone+"\n", was.who())
	return nil
}
