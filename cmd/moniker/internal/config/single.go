package config

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strings"

	"moniker/cmd/moniker/folder"
)

// The defaults of --init.
const (
	loopbackPeer = "127.0.0.1:7201"
	firstName    = "n1" // if the host's name cannot be that of a node
)

// HostName returns the name of this machine, or "".
func HostName() string {
	host, _ := os.Hostname()
	return host
}

// NodeName returns the first label of a host's name, or "" if a node cannot have that name.
func NodeName(host string) string {
	name, _, _ := strings.Cut(host, ".")
	if checkName("", name) != nil {
		return ""
	}
	return name
}

// withInitDefaults fills in the options that a single server lacks. A node that advertises a peer address
// expects other machines, so it gets no port on loopback.
func withInitDefaults(r folder.Record, host string) folder.Record {
	r.Name = cmp.Or(r.Name, NodeName(host), firstName)
	r.SSH = cmp.Or(r.SSH, defaultSSH)
	if r.Advertise == "" {
		r.Peer = cmp.Or(r.Peer, loopbackPeer)
	}
	return r
}

// RemoteLogin returns the command for users on other machines, if the node listens for them and knows only its
// loopback address. Otherwise it returns "".
func RemoteLogin(r folder.Record, host string) string {
	listens, port, _ := net.SplitHostPort(r.SSH)
	known, _, _ := net.SplitHostPort(SSHAddress(r))
	if !IsWildcard(listens) || !net.ParseIP(known).IsLoopback() {
		return ""
	}
	if name := NodeName(host); name == "" || name == "localhost" || strings.ContainsFunc(host, notInName) {
		host = "HOST"
	}
	return fmt.Sprintf("ssh -p %s NAME@%s", port, host)
}
