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
	"moniker/sshfront/render"
)

// network is a network from which users come, and whom a ban of it meets.
type network struct {
	Network string   `json:"network"`
	Banned  bool     `json:"banned"`
	Others  []string `json:"others"` // the last names of other users who came from there, operators left out

	others []id.Identity // the same users, in any order
}

// networksOf returns the network that was named, or those from which a person has come last, with the
// other users there.
func (c *call) networksOf(of banTarget) (all []network) {
	var subjects []string
	if of.network() {
		subjects = []string{of.subject}
	} else {
		c.node.View(func(s *fsm.State) {
			for _, address := range s.Origins().Of(id.Identity(of.subject)).Addresses() {
				if p, ok, _ := parseNetwork(address); ok {
					subjects = append(subjects, p.String())
				}
			}
		})
	}
	slices.Sort(subjects)
	for _, subject := range slices.Compact(subjects) {
		n := network{Network: subject}
		n.Others, n.others = c.usersFrom(subject, id.Identity(of.subject))
		c.node.View(func(s *fsm.State) { _, n.Banned = s.Bans().Get(ban.Key{Kind: ban.Out, Subject: subject}) })
		all = append(all, n)
	}
	return all
}

// usersFrom returns the last names of the users who came from a network, in order, and their
// identities. It leaves out one of them, and operators, whom no ban meets.
func (c *call) usersFrom(subject string, but id.Identity) (names []string, who []id.Identity) {
	names = []string{}
	p, err := netip.ParsePrefix(subject)
	if err != nil {
		return names, nil
	}
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) {
			for _, person := range s.Origins().In(group) {
				_, operator := s.Members().Operator(person.Who)
				from := slices.ContainsFunc(person.Addresses(), func(address string) bool {
					a, err := netip.ParseAddr(address)
					return err == nil && p.Contains(a.Unmap().WithZone(""))
				})
				if from && !operator && person.Who != but {
					known, _ := s.People().Get(person.Who)
					names, who = append(names, known.Nick), append(who, person.Who)
				}
			}
		})
	}
	slices.Sort(names)
	return names, who
}

// bystanders returns the warning and the question for a ban of networks. The warning is nil if the ban
// affects only its target, and users who are banned already.
func (c *call) bystanders(of banTarget, networks []network) (warning *cli.Error, question string) {
	var addresses, names []string
	seen, connected := map[id.Identity]bool{}, 0
	for _, n := range networks {
		before := len(names)
		for _, who := range n.others {
			c.node.View(func(s *fsm.State) {
				if _, banned := s.Bans().Get(ban.Key{Kind: ban.Out, Subject: string(who)}); !banned && !seen[who] {
					p, _ := s.People().Get(who)
					seen[who], names = true, append(names, cmp.Or(p.Nick, short(who)))
					connected += min(1, len(s.Lease().Of(who)))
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
	question = "Ban the address all the same?"
	if of.network() {
		are = "is the address of"
		users = "user"
		question = "Ban it all the same?"
	} else if len(addresses) > 1 {
		are, question = "are also the addresses of", "Ban the addresses all the same?"
	}
	return cli.Failf("Behind a load balancer, see serve --proxy-from.", "%s %s %s (%s connected): %s.",
		firstOf(addresses), are, render.Plural(len(names), users), render.Thousands(int64(connected)), firstOf(names)), question
}

// firstOf lists the first words of many.
func firstOf(all []string) string {
	const limit = 8
	listed := strings.Join(all[:min(len(all), limit)], ", ")
	if more := len(all) - limit; more > 0 {
		listed += fmt.Sprintf(" and %d more", more)
	}
	return listed
}

// describe returns lines that say whom a ban of the network affects. made means that it is the ban that
// was asked for. is stands before "banned".
func (n network) describe(made bool, is string) string {
	who := "No other user comes from there."
	if len(n.Others) > 0 {
		who = fmt.Sprintf("%s from there: %s.", render.Plural(len(n.Others), "other user"), firstOf(n.Others))
	}
	switch {
	case made && len(n.Others) == 0:
		return ""
	case made:
		return strings.Replace(who, "other ", "", 1) + "\n"
	case n.Banned:
		return fmt.Sprintf("The address %s %s banned. %s\n", n.Network, is, who)
	}
	return fmt.Sprintf("The address is %s. %s\n  To ban it, too: moniker admin ban add %s\n", n.Network, who, n.Network)
}
