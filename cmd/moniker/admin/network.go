package admin

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/text/render"
)

// networkJSON describes a network that users connect from, and the users that a ban of the network would affect.
type networkJSON struct {
	Network string   `json:"network"`
	Banned  bool     `json:"banned"`
	Others  []string `json:"others"` // latest nicknames of the other users who connected from the network, excluding operators

	otherIDs []id.Identity // identities of the users in Others, unordered
}

// targetNetworks returns the networks that a user recently connected from, or the target itself if it is a network.
// Each result lists the other users of that network.
func (c *call) targetNetworks(target resolvedTarget) (all []networkJSON) {
	var subjects []string
	if target.isNetwork() {
		subjects = []string{target.subject}
	} else {
		c.node.View(func(s *fsm.State) {
			for _, address := range s.Origins().OfUser(id.Identity(target.subject)).Addresses() {
				if p, ok, _ := parseNetwork(address); ok {
					subjects = append(subjects, p.String())
				}
			}
		})
	}
	slices.Sort(subjects)
	for _, subject := range slices.Compact(subjects) {
		n := networkJSON{Network: subject}
		n.Others, n.otherIDs = c.usersInNetwork(subject, id.Identity(target.subject))
		c.node.View(func(s *fsm.State) { _, n.Banned = s.Bans().Get(ban.Key{Kind: ban.Out, Subject: subject}) })
		all = append(all, n)
	}
	return all
}

// usersInNetwork returns the sorted nicknames and the identities of the users who connected from a network. It omits
// the excluded user. It also omits operators, because bans do not affect them.
func (c *call) usersInNetwork(subject string, exclude id.Identity) (names []string, who []id.Identity) {
	names = []string{}
	p, err := netip.ParsePrefix(subject)
	if err != nil {
		return names, nil
	}
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, person := range s.Origins().In(group) {
				operator := s.IsOperator(person.Who)
				from := slices.ContainsFunc(person.Addresses(), func(address string) bool {
					a, err := netip.ParseAddr(address)
					return err == nil && p.Contains(a.Unmap().WithZone(""))
				})
				if from && !operator && person.Who != exclude {
					known, _ := s.Users().Get(person.Who)
					names, who = append(names, known.Nick), append(who, person.Who)
				}
			}
		})
	}
	slices.Sort(names)
	return names, who
}

// collateralBanWarning returns the warning and the confirmation question for a network ban that affects other users.
// The warning is nil if the ban affects only its target and users who are already banned.
func (c *call) collateralBanWarning(target resolvedTarget, networks []networkJSON) (warning *cli.Error, question string) {
	var addresses, names []string
	seen, connected := map[id.Identity]bool{}, 0
	for _, n := range networks {
		before := len(names)
		for _, who := range n.otherIDs {
			c.node.View(func(s *fsm.State) {
				if _, banned := s.Bans().Get(ban.Key{Kind: ban.Out, Subject: string(who)}); !banned && !seen[who] {
					p, _ := s.Users().Get(who)
					seen[who], names = true, append(names, cmp.Or(p.Nick, shortKey(who)))
					connected += min(1, len(s.Lease().SessionsOf(who)))
				}
			})
		}
		if p, err := netip.ParsePrefix(n.Network); len(names) > before && err == nil && p.IsSingleIP() {
			addresses = append(addresses, p.Addr().String())
		} else if len(names) > before {
			addresses = append(addresses, n.Network)
		}
	}
	if len(names) == 0 {
		return nil, ""
	}
	slices.Sort(names)
	are := "is also the address of"
	users := "other user"
	question = "Ban the address anyway?"
	if target.isNetwork() {
		are = "is the address of"
		users = "user"
		question = "Ban it anyway?"
	} else if len(addresses) > 1 {
		are, question = "are also the addresses of", "Ban the addresses anyway?"
	}
	return cli.Failf("Behind a load balancer, see serve --proxy-from.", "%s %s %s (%s connected): %s.",
		joinTruncated(addresses), are, render.Plural(len(names), users), render.Thousands(int64(connected)), joinTruncated(names)), question
}

// joinTruncated joins the first eight items with commas and summarizes the rest as "and N more".
func joinTruncated(all []string) string {
	const limit = 8
	listed := strings.Join(all[:min(len(all), limit)], ", ")
	if more := len(all) - limit; more > 0 {
		listed += fmt.Sprintf(" and %d more", more)
	}
	return listed
}

// describeBanImpact returns lines that list the users affected by a ban of the network. isTarget is true if the
// operator named the network rather than a user. verb is "is", or "would be" in a dry run.
func (n networkJSON) describeBanImpact(isTarget bool, verb string) string {
	who := "No other user comes from there."
	if len(n.Others) > 0 {
		who = fmt.Sprintf("%s from there: %s.", render.Plural(len(n.Others), "other user"), joinTruncated(n.Others))
	}
	switch {
	case isTarget && len(n.Others) == 0:
		return ""
	case isTarget:
		return strings.Replace(who, "other ", "", 1) + "\n"
	case n.Banned:
		return fmt.Sprintf("The address %s %s banned. %s\n", n.Network, verb, who)
	}
	return fmt.Sprintf("The address is %s. %s\n  To ban it, too: moniker admin ban add %s\n", n.Network, who, n.Network)
}
