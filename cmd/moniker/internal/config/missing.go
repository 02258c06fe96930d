package config

import (
	"cmp"
	"net"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
)

// checkMissing returns one error for all options that a start with c needs and r lacks.
func (c Config) checkMissing(r folder.Record) error {
	if IsNew(r) && !c.Init && c.Join == "" && !c.HasPeers() { // the rest depends on that choice
		return c.NotInCluster(r)
	}
	var all []error
	for _, o := range []struct{ flag, value, hint string }{
		{"--dir", c.Dir, "A node stores its data in a folder: --dir DIR"},
		{"--name", r.Name, "Each node has a name of its own, such as n2: --name NAME"},
		{"--ssh", r.SSH, "This node's address for users: --ssh HOST:PORT"},
		{"--peer", r.Peer, "This node's address for other nodes: --peer HOST:PORT"},
	} {
		if o.value == "" {
			all = append(all, clierror.Usage(o.flag+" is missing.", o.hint))
		}
	}
	if c.lacksSecret() {
		all = append(all, clierror.Usage("--peers requires a secret: --secret @FILE, or MONIKER_SECRET.", makeSecret))
	}
	if IsNew(r) && c.Join != "" && c.Token == nil {
		all = append(all, NoToken())
	}
	if host, _, err := net.SplitHostPort(r.Peer); err == nil && r.Advertise == "" && IsWildcard(host) && r.Peers == "" {
		all = append(all, clierror.Usage("other nodes cannot connect to "+r.Peer+".", "Add the address that they can use: --advertise-peer HOST:PORT"))
	}
	return clierror.JoinUsage(all...)
}

func (c Config) lacksSecret() bool {
	return c.HasPeers() && c.SecretText == "" && (c.Secret == "" || c.Secret == unset)
}

// NoToken returns the error for --join without a token.
func NoToken() error {
	return clierror.Usage("--join requires a token.", "On a node of the cluster: moniker admin token create\nThen here: --token @FILE, or MONIKER_TOKEN")
}

// NotInCluster returns the error that names the ways to start.
func (c Config) NotInCluster(r folder.Record) error {
	if c.Dir == "" {
		return clierror.Usage("there is no node to start yet.", "A new chat on this machine: moniker serve --init\n"+
			"A node that has run before: moniker serve --dir DIR\n"+
			"A cluster, the same on each machine: moniker serve --dir DIR --peers ADDR,ADDR,ADDR --secret @FILE\n"+
			"Three nodes to try out: moniker demo")
	}
	return clierror.Usage(cmp.Or(r.Name, "the node of "+cli.Path(c.Dir))+" is not in a cluster yet.",
		"To make a new cluster: --init\nTo join a cluster: --join ADDR --token @FILE\nFor both, the same on all nodes: --peers ADDR,ADDR,ADDR --secret @FILE")
}
