package config

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strings"

	"moniker/cmd/moniker/node/datadir"
)

// These are the default option values for a node that is started with --init.
const (
	loopbackPeer     = "127.0.0.1:7201"
	fallbackNodeName = "n1" // used if the hostname is not a valid node name
)

// HostName returns the name of this machine, or "".
func HostName() string {
	host, _ := os.Hostname()
	return host
}

// NodeNameFromHost returns the first label of a hostname, or "" if the label is not a valid node name.
func NodeNameFromHost(host string) string {
	name, _, _ := strings.Cut(host, ".")
	if checkNodeName("", name) != nil {
		return ""
	}
	return name
}

// withInitDefaults fills in the default options of a standalone server. The --peer listen address defaults to
// loopback, unless the node advertises a peer address and therefore expects connections from other machines.
func withInitDefaults(r datadir.Record, host string) datadir.Record {
	r.Name = cmp.Or(r.Name, NodeNameFromHost(host), fallbackNodeName)
	r.SSH = cmp.Or(r.SSH, defaultSSH)
	r.Peer = cmp.Or(r.Peer, commonPort(r.Advertise), loopbackPeer)
	return r
}

// RemoteLoginCommand returns the ssh command for users on other machines if the node listens on all interfaces but
// advertises a loopback address. Otherwise it returns "".
func RemoteLoginCommand(r datadir.Record, host string) string {
	listenHost, port, _ := net.SplitHostPort(r.SSH)
	advertisedHost, _, _ := net.SplitHostPort(SSHAddress(r))
	if !IsWildcard(listenHost) || !net.ParseIP(advertisedHost).IsLoopback() {
		return ""
	}
	if name := NodeNameFromHost(host); name == "" || name == "localhost" || strings.ContainsFunc(host, isInvalidNameRune) {
		host = "HOST"
	}
	return fmt.Sprintf("ssh -p %s NAME@%s", port, host)
}
