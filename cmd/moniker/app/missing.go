package app

import (
	"cmp"
	"errors"
	"net"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
)

// checkMissing returns one error for all options that a start with c needs and r lacks.
func (c Config) checkMissing(r folder.Record) error {
	if isNew(r) && !c.Init && c.Join == "" && !c.isComplete() { // the rest depends on that choice
		return c.notInCluster(r)
	}
	var all []error
	for _, o := range []struct{ flag, value, hint string }{
		{"--dir", c.Dir, "A node stores its data in a folder: --dir DIR"},
		{"--name", r.Name, "Each node has a name of its own, such as n2: --name NAME"},
		{"--ssh", r.SSH, "This node's address for users: --ssh HOST:PORT"},
		{"--peer", r.Peer, "This node's address for other nodes: --peer HOST:PORT"},
	} {
		if o.value == "" {
			all = append(all, usageError(o.flag+" is missing.", o.hint))
		}
	}
	if c.lacksSecret() {
		all = append(all, usageError("--peers requires a secret: --secret @FILE, or MONIKER_SECRET.", makeSecret))
	}
	if isNew(r) && c.Join != "" && c.Token == nil {
		all = append(all, noToken())
	}
	if host, _, err := net.SplitHostPort(r.Peer); err == nil && r.Advertise == "" && isWildcard(host) && r.Peers == "" {
		all = append(all, usageError("other nodes cannot connect to "+r.Peer+".", "Add the address that they can use: --advertise-peer HOST:PORT"))
	}
	return joinUsage(all...)
}

func (c Config) lacksSecret() bool {
	return c.isComplete() && c.SecretText == "" && (c.Secret == "" || c.Secret == unset)
}

// joinUsage joins errors of usageError into one. It returns nil if all are nil.
func joinUsage(all ...error) error {
	var faults, hints []string
	for _, err := range all {
		if e, ok := errors.AsType[*cli.Error](err); ok {
			faults = append(faults, strings.TrimSuffix(e.What, "."))
			hints = append(hints, e.Do)
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return usageError(strings.Join(faults, "; ")+".", strings.Join(hints, "\n"))
}

func noToken() error {
	return usageError("--join requires a token.", "On a node of the cluster: moniker admin token create\nThen here: --token @FILE, or MONIKER_TOKEN")
}

// notInCluster returns the error that names the ways to start.
func (c Config) notInCluster(r folder.Record) error {
	if c.Dir == "" {
		return usageError("there is no node to start yet.", "A new chat on this machine: moniker serve --init\n"+
			"A node that has run before: moniker serve --dir DIR\n"+
			"A cluster, the same on each machine: moniker serve --dir DIR --peers ADDR,ADDR,ADDR --secret @FILE\n"+
			"Three nodes to try out: moniker demo")
	}
	return usageError(cmp.Or(r.Name, "the node of "+cli.Path(c.Dir))+" is not in a cluster yet.",
		"To make a new cluster: --init\nTo join a cluster: --join ADDR --token @FILE\nFor both, the same on all nodes: --peers ADDR,ADDR,ADDR --secret @FILE")
}
