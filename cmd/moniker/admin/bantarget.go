package admin

import (
	"cmp"
	"context"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/nick"
	"moniker/sshfront/pubkey"
)

// banArg is the argument WHO of a ban or mute command. One of its fields is set.
type banArg struct {
	key     pubkey.Key
	network netip.Prefix
	name    nick.Name
}

// parseBanArg parses the argument WHO. What can be an address is one, although it may be a
// name as well.
func (c *call) parseBanArg(cmd *cobra.Command, typed string, kind ban.Kind) (banArg, error) {
	if key, is, err := c.personKey(cmd, typed); is {
		return banArg{key: key}, err
	}
	p, is, err := parseNetwork(typed)
	switch {
	case is && kind != ban.Out:
		return banArg{}, &cli.Error{Exit: cli.Usage, What: typed + " is a network, and only people can be muted.", Do: "To ban it: moniker admin ban add " + typed}
	case is || err != nil:
		return banArg{network: p}, err
	}
	n, err := parseNick(typed)
	return banArg{name: n}, err
}

// parseNetwork parses an address or a network and returns it in its canonical form. is
// reports whether typed is one. The error is for what can be neither a network nor a name.
func parseNetwork(typed string) (p netip.Prefix, is bool, err error) {
	if a, err := netip.ParseAddr(typed); err == nil && !strings.Contains(typed, "/") { // a zone may contain a slash
		a = a.Unmap().WithZone("")
		bits := 32
		if a.Is6() {
			bits = 64 // a host can usually take every address of its /64
		}
		return netip.PrefixFrom(a, bits).Masked(), true, nil
	}
	p, err = netip.ParsePrefix(typed)
	if err != nil {
		if !strings.ContainsAny(typed, "/:") {
			return netip.Prefix{}, false, nil
		}
		return netip.Prefix{}, false, &cli.Error{
			Exit: cli.Usage, What: typed + " is not an address or a network.",
			Do: "Examples: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32. A name or a key (SHA256:...) is possible, too.",
		}
	}
	const mapped = 96 // bits before the IPv4 address in an IPv4-mapped IPv6 address
	if a := p.Addr(); a.Is4In6() && p.Bits() >= mapped {
		p = netip.PrefixFrom(a.Unmap(), p.Bits()-mapped)
	}
	if p.Bits() == 0 {
		return netip.Prefix{}, false, cli.Failf(
			"To let only certain keys log in: moniker admin setting set allowlist 1", "%s contains every address, so only operators could log in.", typed)
	}
	return p.Masked(), true, nil
}

// banTarget is the person or network that a banArg means.
type banTarget struct {
	subject  string // of the ban; empty: there is no such person
	nick     text
	sessions int
}

func (t banTarget) network() bool { return ban.Network(t.subject) }

// shortName returns the name, or else the short form of the key.
func (t banTarget) shortName() string {
	if t.nick != "" {
		return string(t.nick)
	}
	return short(t.subject)
}

// fullName returns the name and the key, because a name can have another owner later.
func (t banTarget) fullName() string {
	if t.nick == "" {
		return t.subject
	}
	return string(t.nick) + " (" + short(t.subject) + ")"
}

// find returns what the argument means. A name that is not in use means its last owner.
func (w banArg) find(s *fsm.State) banTarget {
	switch {
	case w.network.IsValid():
		return banTarget{subject: w.network.String()}
	case w.key.Print != "":
		who, _ := s.Keys().Who(w.key.In(s))
		p, _ := s.People().Get(who)
		return banTarget{string(who), text(p.Nick), len(s.Lease().Of(who))}
	}
	n := lookUp(s, w.name)
	return banTarget{string(n.last), text(n.lastNick), len(s.Lease().Of(n.last))}
}

// resolve returns what the argument means, or an error if no user has had the name. view is
// call.read or call.change. If then is not nil, resolve calls it with the same state.
func (w banArg) resolve(
	ctx context.Context, view func(context.Context, func(*fsm.State)) error, then func(*fsm.State, id.Identity),
) (found banTarget, err error) {
	var missing error
	err = view(ctx, func(s *fsm.State) {
		found = w.find(s)
		if found.subject == "" {
			missing = lookUp(s, w.name).notInUse()
			if name := w.name.Display; strings.HasSuffix(name, ".pub") {
				missing = cli.Failf("If it is a file, write ./"+name, "%s", missing)
			}
		} else if then != nil {
			then(s, id.Identity(found.subject))
		}
	})
	return found, cmp.Or(err, missing)
}

// bans returns the cluster's bans of one kind that the argument means. For a name these are
// the bans of its owner, and of everyone who had the name when they were banned.
func (w banArg) bans(s *fsm.State, kind ban.Kind) []ban.Ban {
	subject := w.find(s).subject
	var all []ban.Ban
	for _, b := range s.Bans().In("") {
		had, err := nick.Parse(b.Nick)
		named := w.name.Key != "" && err == nil && had.Key == w.name.Key
		if b.ID.Kind == kind && (named || b.ID.Subject == subject || b.ID.Subject == string(w.key.Print) || b.ID.Subject == string(w.key.Certificate)) {
			all = append(all, b)
		}
	}
	return all
}

func subjects(all []ban.Ban) string {
	list := make([]string, 0, len(all))
	for _, b := range all {
		list = append(list, b.ID.Subject)
	}
	return strings.Join(list, ", ")
}
