package config

import (
	"cmp"
	"net"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
)

// checkRequiredOptions returns a single error that lists all required options that are missing from c and r.
func (c Config) checkRequiredOptions(r datadir.Record) error {
	if IsNewNode(r) && !c.Init && c.Join == "" && !c.HasPeers() { // which options are required depends on the start mode
		return c.NotInClusterError(r)
	}
	var all []error
	for _, o := range []struct{ flag, value, hint string }{
		{"--dir", c.Dir, "A node needs a data directory: --dir DIR"},
		{"--name", r.Name, "Each node has a name of its own, such as n2: --name NAME"},
		{"--ssh", r.SSH, "This node's address for users: --ssh HOST:PORT"},
		{"--peer", r.Peer, "This node's address for other nodes: --peer HOST:PORT"},
	} {
		if o.value == "" {
			all = append(all, cmdio.UsageError(o.flag+" is missing.", o.hint))
		}
	}
	if c.isSecretMissing() {
		all = append(all, cmdio.UsageError("--peers requires a secret: --secret @FILE, or MONIKER_SECRET.", generateSecretHint))
	}
	if IsNewNode(r) && c.Join != "" && c.Token == nil {
		all = append(all, MissingTokenError())
	}
	if host, _, err := net.SplitHostPort(r.Peer); err == nil && r.Advertise == "" && IsWildcard(host) && r.Peers == "" {
		all = append(all, cmdio.UsageError("other nodes cannot connect to "+r.Peer+".", "Add the address that they can use: --advertise-peer HOST:PORT"))
	}
	return cmdio.CombineUsageErrors(all...)
}

func (c Config) isSecretMissing() bool {
	return c.HasPeers() && c.SecretText == "" && (c.Secret == "" || c.Secret == offValue)
}

// MissingTokenError returns the error for --join without a token.
func MissingTokenError() error {
	return cmdio.UsageError("--join requires a join token.", "On a node of the cluster: moniker admin token create\nThen here: --token @FILE, or MONIKER_TOKEN")
}

// NotInClusterError returns the error for a new node that was started without --init, --join or --peers. Its hint
// lists the ways to start a node.
func (c Config) NotInClusterError(r datadir.Record) error {
	if c.Dir == "" {
		return cmdio.UsageError("there is no node to start yet.", "A new chat on this machine: moniker serve --init\n"+
			"A node that has run before: moniker serve --dir DIR\n"+
			"A cluster, the same on each machine: moniker serve --dir DIR --peers ADDR,ADDR,ADDR --secret @FILE\n"+
			"Three nodes to try out: moniker demo")
	}
	return cmdio.UsageError(cmp.Or(r.Name, "the node of "+cli.Path(c.Dir))+" is not in a cluster yet.",
		"To create a new cluster: --init\nTo join a cluster: --join ADDR --token @FILE\nFor both, the same on all nodes: --peers ADDR,ADDR,ADDR --secret @FILE")
}
