package admin

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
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
}

// sanction has the texts of the ban commands or of the mute commands. Both work alike and
// apply to the whole cluster. %s is the person or network.
type sanction struct {
	kind        ban.Kind
	name, short string
	long        string
	list        string
	remove      string
	done        string // with %s
	doneFor     string // with %s and the duration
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
			"answer tells who else comes from there.",
		list: "list all bans; those of single rooms are in `room show`", remove: "lift a ban",
		done: "%s is banned.", doneFor: "%s is banned for %s.", undone: "%s is no longer banned.", missing: "%s is not banned.",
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
		done: "%s is muted.", doneFor: "%s is muted for %s.", undone: "%s is no longer muted.", missing: "%s is not muted.",
		ambiguous: "%d people who had the name %s are muted.",
	})
}

func (c *call) sanctionCommand(k sanction) *cobra.Command {
	return cli.Group(k.name, k.short,
		takes(Person, c.sanctionAdd(k)),
		queryCommand("list", k.list, func(cmd *cobra.Command, _ []string) error { return c.sanctionList(cmd, k) }),
		takes(Person, cli.Command("remove WHO", k.remove, func(cmd *cobra.Command, args []string) error { return c.sanctionRemove(cmd, k, args[0]) })))
}

func (c *call) sanctionAdd(k sanction) *cobra.Command {
	var span, reason string
	var address bool
	cmd := cli.Command("add WHO", k.name+" a person", func(cmd *cobra.Command, args []string) error {
		var d id.Duration
		typed, _ := amount.Span(span)
		if cmd.Flags().Changed("for") && typed != amount.Forever { // an empty value is an error and not a permanent ban
			var err error
			if d, err = spanFlag(cmd, "--for", span, fsm.MaxBan); err != nil {
				return err
			}
		}
		return c.sanction(cmd, k, args[0], fsm.Ban{What: k.kind, For: d, Reason: oneLine(reason), By: c.Who}, address)
	})
	cmd.Long = k.long + keyOfPerson
	cmd.Flags().StringVar(&span, "for", "", "how long: 10m, 2h, 7d, 1w; without it, or with forever, until it is removed")
	cmd.Flags().StringVar(&reason, "reason", "", "why; the person reads it")
	cli.AllowEmpty(cmd.Flags(), "reason")
	if k.kind == ban.Out {
		cmd.Flags().BoolVar(&address, "address", false, "ban the addresses of the person as well")
	}
	return cmd
}

// sanction bans or mutes the person or network that was typed, as what says.
func (c *call) sanction(cmd *cobra.Command, k sanction, typed string, what fsm.Ban, address bool) error {
	if len(what.Reason) > ban.MaxReason {
		return tooLong("the reason", ban.MaxReason)
	}
	who, err := c.parseBanArg(cmd, typed, k.kind)
	if err != nil {
		return err
	}
	found, err := who.resolve(cmd.Context(), c.change, nil)
	if err != nil {
		return err
	}
	var networks []network
	if k.kind == ban.Out {
		networks = c.networksOf(found)
	}
	what.Subject = found.subject
	if err := c.propose(cmd.Context(), what, found.shortName()); err != nil {
		return err
	}
	if found.network() {
		networks[0].Banned = true
	} else if address {
		for i := range networks {
			what.Subject = networks[i].Network
			if err := c.propose(cmd.Context(), what, what.Subject); err != nil {
				return err
			}
			networks[i].Banned = true
		}
	}
	made := madeBanJSON{banJSON: banJSON{Nick: found.nick}, Networks: networks}
	c.node.View(func(s *fsm.State) {
		if b, there := s.Bans().Get(ban.Key{Kind: k.kind, Subject: found.subject}); there {
			made.banJSON = copyBan(s, b)
		}
	})
	if k.kind == ban.Out && !found.network() {
		made.Ended = &found.sessions
	}
	if c.json {
		return c.showJSON(made)
	}
	if what.For == 0 {
		fmt.Fprintf(c.Stdout, k.done, found.fullName())
	} else {
		fmt.Fprintf(c.Stdout, k.doneFor, found.fullName(), exactSpan(what.For))
	}
	if made.Ended != nil && *made.Ended > 0 {
		fmt.Fprintf(c.Stdout, " %s ended.", render.Plural(*made.Ended, "session"))
	}
	fmt.Fprintln(c.Stdout)
	if what.For == 0 {
		fmt.Fprintf(c.Stderr, "This is a %s without an end.\n", k.name)
	}
	if address && len(networks) == 0 {
		fmt.Fprintf(c.Stderr, "No address of %s is known.\n", found.shortName())
	}
	for _, n := range networks {
		fmt.Fprint(c.Stdout, n.describe(found.network()))
	}
	return nil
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
	return c.show(all, func() render.Table {
		t := render.Table{Columns: []render.Column{
			{Title: "WHO"}, {Title: "KEY"}, {Title: "LEFT"}, {Title: "BY"}, {Title: "SINCE (UTC)"}, {Title: "REASON", Cut: true},
		}}
		for _, b := range all {
			t.Rows = append(t.Rows, []string{
				b.who(), text(short(b.Identity)).orDash(), b.left(), b.by(), b.Since.clock(now), b.Reason.orDash(),
			})
		}
		return t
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
	var was banJSON
	c.node.View(func(s *fsm.State) { was = copyBan(s, b) })
	if err := c.propose(cmd.Context(), fsm.Unban{What: k.kind, Subject: b.ID.Subject, By: c.Who}, k.name+" of "+was.who()); err != nil {
		return err
	}
	if c.json {
		return c.showJSON(was)
	}
	fmt.Fprintf(c.Stdout, k.undone+"\n", was.who())
	return nil
}
