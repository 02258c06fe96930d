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
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/nick"
)

// targetArg is a parsed argument that identifies a user or a network, such as WHO in `ban add WHO`. Exactly one field
// is set.
type targetArg struct {
	key     pubkey.Key
	network netip.Prefix
	name    nick.Nickname
}

// parseBanArg parses the WHO argument of a ban or mute command. An argument that is valid both as an address and as a
// nickname is treated as an address.
func (c *call) parseBanArg(cmd *cobra.Command, arg string, kind ban.Kind) (targetArg, error) {
	if key, ok, err := c.parseUserKey(cmd, arg); ok {
		return targetArg{key: key}, err
	}
	p, ok, err := parseNetwork(arg)
	switch {
	case ok && kind != ban.Out:
		return targetArg{}, &cli.Error{Exit: cli.Usage, What: arg + " is a network, and only users can be muted.", Do: "To ban it: moniker admin ban add " + arg}
	case ok || err != nil:
		return targetArg{network: p}, err
	}
	n, err := parseNick(arg)
	return targetArg{name: n}, err
}

// parseNetwork parses an IP address or a CIDR network and returns it as a canonical prefix. If arg is neither but
// could be a nickname, ok is false and err is nil. A malformed network, or one that covers every address, is an
// error.
func parseNetwork(arg string) (p netip.Prefix, ok bool, err error) {
	if a, err := netip.ParseAddr(arg); err == nil && !strings.Contains(arg, "/") { // ParseAddr would accept a slash as part of an IPv6 zone
		a = a.Unmap().WithZone("")
		bits := 32
		if a.Is6() {
			bits = 64 // a host can usually use any address in its /64
		}
		return netip.PrefixFrom(a, bits).Masked(), true, nil
	}
	p, err = netip.ParsePrefix(arg)
	if err != nil {
		if !strings.ContainsAny(arg, "/:") {
			return netip.Prefix{}, false, nil
		}
		return netip.Prefix{}, false, &cli.Error{
			Exit: cli.Usage, What: arg + " is not an address or a network.",
			Do: "Examples: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32. A nickname or a key (SHA256:...) is possible, too.",
		}
	}
	const mapped = 96 // bits before the IPv4 address in an IPv4-mapped IPv6 address
	if a := p.Addr(); a.Is4In6() && p.Bits() >= mapped {
		p = netip.PrefixFrom(a.Unmap(), p.Bits()-mapped)
	}
	if p.Bits() == 0 {
		return netip.Prefix{}, false, cli.Failf(
			"To let only certain keys log in: moniker admin setting set allowlist 1", "%s contains every address, so only operators could log in.", arg)
	}
	return p.Masked(), true, nil
}

// resolvedTarget is the user or network that a targetArg refers to.
type resolvedTarget struct {
	subject  string // identity or network; empty if there is no such user
	nick     nullString
	sessions int
}

func (t resolvedTarget) isNetwork() bool { return ban.Network(t.subject) }

// shortName returns the nickname, or the abbreviated key if there is no nickname.
func (t resolvedTarget) shortName() string {
	if t.nick != "" {
		return string(t.nick)
	}
	return shortKey(t.subject)
}

// fullName returns the nickname together with the key, because a nickname can change owners.
func (t resolvedTarget) fullName() string {
	if t.nick == "" {
		return t.subject
	}
	return string(t.nick) + " (" + shortKey(t.subject) + ")"
}

// find returns the user or network that the argument refers to. A nickname that is not in use refers to its last
// owner.
func (a targetArg) find(s *fsm.State) resolvedTarget {
	switch {
	case a.network.IsValid():
		return resolvedTarget{subject: a.network.String()}
	case a.key.Print != "":
		who, _ := s.Keys().Who(a.key.In(s))
		p, _ := s.Users().Get(who)
		return resolvedTarget{string(who), nullString(p.Nick), len(s.Lease().SessionsOf(who))}
	}
	n := lookupNick(s, a.name)
	return resolvedTarget{string(n.lastOwner), nullString(n.lastNick), len(s.Lease().SessionsOf(n.lastOwner))}
}

// resolve returns the user or network that the argument refers to, or an error if no user has had the nickname. The
// view parameter reads the state, and is either call.readState or call.readForAuditedChange. If onFound is not nil,
// resolve calls onFound with the state in which it found the target.
func (a targetArg) resolve(
	ctx context.Context, view func(context.Context, func(*fsm.State)) error, onFound func(*fsm.State, id.Identity),
) (found resolvedTarget, err error) {
	var missing error
	err = view(ctx, func(s *fsm.State) {
		found = a.find(s)
		if found.subject == "" {
			missing = lookupNick(s, a.name).notInUseError()
			if name := a.name.Display; strings.HasSuffix(name, ".pub") {
				missing = cli.Failf("If it is a file, write ./"+name, "%s", missing)
			}
		} else if onFound != nil {
			onFound(s, id.Identity(found.subject))
		}
	})
	return found, cmp.Or(err, missing)
}

// matchingBans returns the cluster-wide bans of one kind that match the argument. A nickname matches the bans of its
// owner, and of every user who had the nickname when they were banned.
func (a targetArg) matchingBans(s *fsm.State, kind ban.Kind) []ban.Ban {
	subject := a.find(s).subject
	var all []ban.Ban
	for _, b := range s.Bans().In("") {
		had, err := nick.Parse(b.Nick)
		named := a.name.Key != "" && err == nil && had.Key == a.name.Key
		if b.ID.Kind == kind && (named || b.ID.Subject == subject || b.ID.Subject == string(a.key.Print) || b.ID.Subject == string(a.key.Certificate)) {
			all = append(all, b)
		}
	}
	return all
}

func joinBanSubjects(all []ban.Ban) string {
	list := make([]string, 0, len(all))
	for _, b := range all {
		list = append(list, b.ID.Subject)
	}
	return strings.Join(list, ", ")
}
