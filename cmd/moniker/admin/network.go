package admin

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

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
		n := network{Network: subject, Others: c.usersFrom(subject, id.Identity(of.subject))}
		c.node.View(func(s *fsm.State) { _, n.Banned = s.Bans().Get(ban.Key{Kind: ban.Out, Subject: subject}) })
		all = append(all, n)
	}
	return all
}

// usersFrom returns the last names of the users who came from a network, in order, without one of
// them and without operators, whom no ban meets.
func (c *call) usersFrom(subject string, but id.Identity) []string {
	names := []string{}
	p, err := netip.ParsePrefix(subject)
	if err != nil {
		return names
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
					names = append(names, known.Nick)
				}
			}
		})
	}
	slices.Sort(names)
	return names
}

// describe returns lines that say whom a ban of the network affects. made means that it is the ban that
// was asked for.
func (n network) describe(made bool) string {
	const limit = 8
	who := "No other user comes from there."
	if len(n.Others) > 0 {
		listed := strings.Join(n.Others[:min(len(n.Others), limit)], ", ")
		if more := len(n.Others) - limit; more > 0 {
			listed += fmt.Sprintf(" and %d more", more)
		}
		who = fmt.Sprintf("%s from there: %s.", render.Plural(len(n.Others), "other user"), listed)
	}
	switch {
	case made && len(n.Others) == 0:
		return ""
	case made:
		return strings.Replace(who, "other ", "", 1) + "\n"
	case n.Banned:
		return fmt.Sprintf("The address %s is banned. %s\n", n.Network, who)
	}
	return fmt.Sprintf("The address is %s. %s\n  To ban it, too: moniker admin ban add %s\n", n.Network, who, n.Network)
}
