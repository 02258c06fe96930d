package admin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/advertised"
)

const (
	lookupTimeout = 3 * time.Second // for all names of a card together
	advertiseHint = "Restart that node with --advertise-ssh HOST:PORT, as your colleagues reach it."
)

// Resolver resolves host names. It is implemented by *net.Resolver.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// cardHostJSON is one destination of a card.
type cardHostJSON struct {
	Name    string     `json:"name"` // what a colleague types
	Port    uint16     `json:"port"`
	Address nullString `json:"address"` // the IP address; null if the name still needs DNS

	advertised string // the host name or IP address from which Name is made
}

// lookUpNames resolves the advertised names side by side. A name whose lookup fails has no addresses.
func lookUpNames(ctx context.Context, r Resolver, nodes []advertisedNode) map[string][]netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	answers := map[string][]netip.Addr{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, n := range nodes {
		a, ok := advertised.Parse(n.address)
		if !ok || a.IP.IsValid() {
			continue
		}
		wg.Go(func() {
			ips, _ := r.LookupNetIP(ctx, "ip", a.Host)
			mu.Lock()
			defer mu.Unlock()
			answers[a.Host] = append(answers[a.Host], ips...)
		})
	}
	wg.Wait()
	return answers
}

// usableAddresses returns the sorted addresses that another machine can use. It prefers IPv4, which more networks have.
func usableAddresses(all []netip.Addr) (ips []netip.Addr) {
	for _, ip := range all {
		if advertised.IsRemote(ip) {
			ips = append(ips, ip.Unmap())
		}
	}
	if slices.ContainsFunc(ips, netip.Addr.Is4) {
		ips = slices.DeleteFunc(ips, netip.Addr.Is6)
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return slices.Compact(ips)
}

// noAddressError reports that the node self has resolved a name to no usable address.
func noAddressError(self, name string, unusable []netip.Addr) *cli.Error {
	hint := fmt.Sprintf(`The card still needs DNS for it. Replace the name with its IP address in the line "HostName %s".`, name)
	if len(unusable) == 0 {
		return cli.Failf(hint, "%s cannot resolve the name %s.", self, name)
	}
	return cli.Failf(hint, "%s resolves the name %s to %s, which other machines cannot use.", self, name, unusable[0].Unmap())
}

// chooseCardHosts returns the distinct destinations of the nodes, and what a colleague could not use. A name has room
// for one address in ssh_config. Its further addresses may be other nodes, so each becomes a destination of its own.
func chooseCardHosts(nodes []advertisedNode, answers map[string][]netip.Addr, self string) (hosts []cardHostJSON, problems []*cli.Error) {
	add := func(name string, port uint16, address string) {
		h := cardHostJSON{Name: advertised.CardName(name), Port: port, Address: nullString(address), advertised: name}
		if !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
		}
	}
	report := func(problem *cli.Error) {
		if !slices.ContainsFunc(problems, func(p *cli.Error) bool { return p.What == problem.What }) {
			problems = append(problems, problem)
		}
	}
	for _, n := range nodes {
		a, ok := advertised.Parse(n.address)
		if !ok {
			report(cli.Failf(advertiseHint, "the card leaves out %s, because colleagues cannot use its address %q.", n.name, n.address))
			continue
		}
		if a.IP.IsLoopback() {
			report(cli.Failf("For other machines, restart each such node with --advertise-ssh HOST:PORT.",
				"the advertised address %s works only on the node's own machine.", a.Host))
		}
		if a.IP.IsValid() {
			add(a.Host, a.Port, a.Host)
			continue
		}
		ips := usableAddresses(answers[a.Host])
		if len(ips) == 0 {
			report(noAddressError(self, a.Host, answers[a.Host]))
			add(a.Host, a.Port, "")
			continue
		}
		add(a.Host, a.Port, ips[0].String())
		for _, further := range ips[1:] {
			add(further.String(), a.Port, further.String())
		}
	}
	return hosts, problems
}
