package config

import (
	"io"
	"net"
	"os"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
	"moniker/transport"
)

// Config configures a node. Options are saved in the data directory, so an empty field keeps its value from the
// previous start.
type Config struct {
	Dir           string
	Name          string
	SSH, Peer     string        // addresses to listen on, for users and for other nodes
	AdvertisePeer string        // address that other nodes dial; "off" reverts to the peer listen address
	AdvertiseSSH  string        // address that users dial; "off" reverts to the SSH listen address
	ProxyFrom     string        // comma-separated addresses and networks of load balancers; "off" clears the list
	Metrics       string        // listen address for metrics; "off" disables them
	SSHConfig     string        // ssh_config that a demo's users need to reach other nodes; "off" clears it
	LogFormat     string        // text or json
	LogLevel      string        // debug, info, warn or error
	BackupDir     string        // directory for scheduled backups; "off" disables them
	BackupEvery   string        // interval between scheduled backups, such as "24h"
	BackupKeep    string        // number of scheduled backups to retain
	Peers         string        // comma-separated addresses of all voters; "off" clears the list. If set, saved options other than Name are ignored
	Secret        string        // @FILE that contains the cluster's shared secret; "off" clears it
	SecretText    string        // the shared secret as text instead of a file; never saved
	Push          string        // URL of the ntfy server for pushes; "off" disables them
	PushToken     string        // @FILE that contains the access token for the ntfy server; "off" clears it
	PushTokenText string        // the access token as text instead of a file; never saved
	PushText      string        // "true" pushes a call in an open room with its text; "off" clears it
	Init          bool          // bootstrap a cluster if the data directory is new
	InitWait      time.Duration // how long to listen for an existing cluster before bootstrapping; zero skips the check
	Join          string        // comma-separated addresses of nodes in the cluster to join; an existing member uses them to find its peers
	Token         func() (transport.JoinToken, error)
	Hangup        <-chan os.Signal // each signal reopens the log file; may be nil

	// DefaultBackupDir is the directory for scheduled backups if --backup-dir is neither given nor saved. It may be empty.
	DefaultBackupDir string
	// SiblingBackups lets a node without any of these use DIR.backups. See SiblingBackupDir.
	SiblingBackups bool

	// The node writes to Stdout and Stderr synchronously, so they must not block. See nodelog.AsyncWriter.
	Stdout io.Writer // receives messages for the operator; may be nil
	Stderr io.Writer // receives a copy of the log; may be nil

	Clock   cluster.Clock     // defaults to the system clock
	Network transport.Network // network between nodes; defaults to TCP
}

// Validate returns an error if an option is invalid. It has no side effects.
func (c Config) Validate() error {
	switch {
	case c.InitWait < 0:
		return cmdio.UsageError("--init-wait is negative.", "It is a duration such as 30s, or 0.")
	case c.Init && c.Join != "":
		return cmdio.UsageError("--init and --join exclude each other.", "--init creates a new cluster, and --join joins an existing one.")
	case c.HasPeers() && (c.Join != "" || (c.Init && len(splitList(c.Peers)) > 1)): // --init is allowed if --peers has a single entry
		return cmdio.UsageError("--peers excludes --init and --join.", "Leave them out. With --peers, the nodes bootstrap a cluster or join theirs by themselves.")
	}
	if err := c.checkOptions(); err != nil {
		return err
	}
	switch {
	case c.Dir == "" || c.isSecretMissing(): // saved options cannot supply the directory or the secret
		return c.checkRequiredOptions(c.EffectiveNodeSettings(datadir.Record{}))
	case c.Join != "":
		return checkAddresses("--join", c.Join)
	}
	return nil
}

// JoinTargets returns the --join addresses without the node's own address, so that all nodes can share one list. If
// the node's own address is the only entry, JoinTargets returns that address.
func (c Config) JoinTargets(r datadir.Record) []string {
	if others := slices.DeleteFunc(splitList(c.Join), func(addr string) bool { return addr == PeerAddress(r) }); len(others) > 0 {
		return others
	}
	return splitList(c.Join)
}

// EffectiveNodeSettings applies the options in c to the saved record prev, and fills in the defaults for --peers or
// --init. It does not validate the result.
func (c Config) EffectiveNodeSettings(prev datadir.Record) datadir.Record {
	switch {
	case c.HasPeers():
		return c.recordWithPeersDefaults(prev)
	case c.Init:
		return withInitDefaults(c.ApplyOptions(prev), HostName())
	}
	return c.ApplyOptions(prev)
}

// Merge combines c with the saved record prev, and returns the record that the node starts with. It returns an error
// if options are missing or conflict. hasRecord reports whether the data directory contains a saved record.
func (c Config) Merge(prev datadir.Record, hasRecord bool) (datadir.Record, error) {
	r := c.EffectiveNodeSettings(prev)
	if err := checkBackupDir(r.BackupDir, c.Dir); err != nil {
		return r, err
	}
	r.BackupDir = c.backupDirOrDefault(r)
	if hasRecord && prev.Node != "" && r.Name != prev.Name {
		advice := "Start it as " + prev.Name + ", or use another data directory: --dir OTHER\n" +
			"If you have just restored it, repeat the restore into an empty directory with --name " + r.Name
		return r, cli.Failf(advice, "%s is the data directory of %s.", cli.Path(c.Dir), prev.Name)
	}
	if IsNewNode(r) && c.HasPeers() && r.Advertise != "" && OwnPeerEntry(r) == "" {
		return r, cmdio.UsageError("--peers does not have "+r.Advertise+", the address of this node.", "It must name all voters.")
	}
	return r, c.checkRequiredOptions(r)
}

// IsNewNode reports whether the node has not yet joined or bootstrapped a cluster.
func IsNewNode(r datadir.Record) bool { return !r.Initialised && r.Cluster == "" }

// IsWildcard reports whether a listener on host accepts connections to every address.
func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || (ip != nil && ip.IsUnspecified())
}

// reachableAddress returns the address that clients dial to reach a listener on addr. A wildcard host is replaced
// with the host of the peer address.
func reachableAddress(addr, peer string) string {
	host, port, _ := net.SplitHostPort(addr)
	if !IsWildcard(host) {
		return addr
	}
	host, _, _ = net.SplitHostPort(peer)
	return net.JoinHostPort(host, port)
}

// PeerAddress returns the address at which other nodes reach the node.
func PeerAddress(r datadir.Record) string {
	if r.Advertise != "" {
		return r.Advertise
	}
	return r.Peer
}

// SSHAddress returns the address at which users reach the node.
func SSHAddress(r datadir.Record) string {
	if r.AdvertiseSSH != "" {
		return r.AdvertiseSSH
	}
	return reachableAddress(r.SSH, PeerAddress(r))
}
