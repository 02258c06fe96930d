package config

import (
	"io"
	"net"
	"os"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
	"moniker/transport"
)

// Config configures a node. The folder remembers it, so fields that are empty have the value
// of the last start.
type Config struct {
	Dir           string
	Name          string
	SSH, Peer     string        // addresses to listen on, for users and for other nodes
	AdvertisePeer string        // the address that other nodes use instead of Peer; unset: Peer from now on
	AdvertiseSSH  string        // the address that users use instead of SSH; unset: SSH from now on
	ProxyFrom     string        // addresses and networks of load balancers, with commas between them; unset: none from now on
	Metrics       string        // address for metrics; unset: none from now on
	SSHConfig     string        // ssh_config that a demo's users need to reach other nodes; unset: none from now on
	LogFormat     string        // text or json
	LogLevel      string        // debug, info, warn or error
	BackupDir     string        // folder for scheduled backups; unset: none from now on
	BackupEvery   string        // a span
	BackupKeep    string        // a number
	Peers         string        // addresses of all voters, with commas between them; unset: none from now on. With them, empty fields are not remembered
	Secret        string        // @FILE with the secret that they share; unset: none from now on
	SecretText    string        // or the secret itself, which is not remembered
	Init          bool          // make a new cluster, if the folder is new
	InitWait      time.Duration // how long Init first listens for a cluster that knows Peer already; zero: not at all
	Join          string        // addresses of nodes whose cluster to join, with commas between them; if this one is a member already, where to look for the others
	Token         func() (transport.JoinToken, error)
	Hangup        <-chan os.Signal // each signal reopens the log file; may be nil

	// The node waits for these writers, so they must not block. See nodelog.Output.
	Stdout io.Writer // for messages to the user; may be nil
	Stderr io.Writer // for a copy of the log; may be nil

	Clock   cluster.Clock     // nil: the machine's
	Network transport.Network // between nodes; nil: TCP
}

// Validate reports values that are not possible. It touches nothing.
func (c Config) Validate() error {
	switch {
	case c.InitWait < 0:
		return clierror.Usage("--init-wait is negative.", "It is a time such as 30s, or 0.")
	case c.Init && c.Join != "":
		return clierror.Usage("--init and --join exclude each other.", "--init makes a new cluster, and --join joins an existing one.")
	case c.HasPeers() && (c.Join != "" || (c.Init && len(splitList(c.Peers)) > 1)): // --init may confirm a list of one
		return clierror.Usage("--peers excludes --init and --join.", "Leave them out. With --peers, the nodes found a cluster or join theirs by themselves.")
	}
	if err := c.checkOptions(); err != nil {
		return err
	}
	switch {
	case c.Dir == "" || c.lacksSecret(): // no folder can add these
		return c.checkMissing(c.Record(folder.Record{}))
	case c.Join != "":
		return checkAddresses("--join", c.Join)
	}
	return nil
}

// OthersToJoin returns the addresses in Join without the node's own, so that all nodes can have one list.
// If there is no other, it returns the node's own.
func (c Config) OthersToJoin(r folder.Record) []string {
	if others := slices.DeleteFunc(splitList(c.Join), func(addr string) bool { return addr == PeerAddress(r) }); len(others) > 0 {
		return others
	}
	return splitList(c.Join)
}

// Record returns the folder's record with the changes of c, and with the defaults of its way to start.
func (c Config) Record(was folder.Record) folder.Record {
	switch {
	case c.HasPeers():
		return c.withDefaults(was)
	case c.Init:
		return withInitDefaults(c.ApplyOptions(was), HostName())
	}
	return c.ApplyOptions(was)
}

// Merge returns the record of this start, and an error if the node cannot start with it. known reports
// whether the folder has a record.
func (c Config) Merge(was folder.Record, known bool) (folder.Record, error) {
	r := c.Record(was)
	if r.BackupDir != "" && isInside(r.BackupDir, c.Dir) {
		return r, clierror.Usage("--backup-dir is in the node's folder, "+cli.Path(c.Dir)+".", "That folder is emptied before a restore. Choose one outside of it, best on another disk.")
	}
	if known && was.Node != "" && r.Name != was.Name {
		return r, cli.Failf("Start it as "+was.Name+", or use another folder: --dir OTHER", "%s is the folder of %s.", cli.Path(c.Dir), was.Name)
	}
	if IsNew(r) && c.HasPeers() && r.Advertise != "" && OwnEntry(r) == "" {
		return r, clierror.Usage("--peers does not have "+r.Advertise+", the address of this node.", "It must name all voters.")
	}
	return r, c.checkMissing(r)
}

// IsNew reports whether a node is in no cluster yet.
func IsNew(r folder.Record) bool { return !r.Initialised && r.Cluster == "" }

// IsWildcard reports whether a listener on host accepts connections to every address.
func IsWildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || (ip != nil && ip.IsUnspecified())
}

// reach returns the address at which others reach a listener on addr. If addr has no host,
// that is the host of peer.
func reach(addr, peer string) string {
	host, port, _ := net.SplitHostPort(addr)
	if !IsWildcard(host) {
		return addr
	}
	host, _, _ = net.SplitHostPort(peer)
	return net.JoinHostPort(host, port)
}

// PeerAddress returns the address at which other nodes reach the node.
func PeerAddress(r folder.Record) string {
	if r.Advertise != "" {
		return r.Advertise
	}
	return r.Peer
}

// SSHAddress returns the address at which users reach the node.
func SSHAddress(r folder.Record) string {
	if r.AdvertiseSSH != "" {
		return r.AdvertiseSSH
	}
	return reach(r.SSH, PeerAddress(r))
}
