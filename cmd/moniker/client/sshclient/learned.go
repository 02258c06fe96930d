package sshclient

import (
	"net/netip"
	"slices"
	"strconv"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli/advertised"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

// The node list is fetched again and again, because cluster membership can change during a session.
const (
	firstRefreshDelay   = time.Second // after a failover, so that the request does not delay it
	nodeRefreshInterval = time.Minute
)

// referringNode describes a verified node that has told the client the addresses of other nodes. The client trusts
// those other nodes if they present the referrer's host key.
type referringNode struct {
	routes *routes
	host   *host         // the command-line host whose configuration applies
	key    ssh.PublicKey // the accepted host key of the referring node
	local  bool          // whether the referring node was reached through a loopback address
}

// Learned returns the addresses of the cluster's nodes that were not given on the command line. They can be passed to
// Dial.
func (d *Dialer) Learned() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var addresses []string
	for _, h := range d.learned {
		addresses = append(addresses, h.label)
	}
	return addresses
}

// fetchNodes asks the connected node for the list of all nodes. It reports false if the request fails, as it does for
// a client that the node has not admitted.
func (r *referringNode) fetchNodes(conn ssh.Conn) (all []*host, ok bool) {
	ok, answer, err := conn.SendRequest(resume.NodesRequest, true, nil)
	var nodes resume.Nodes
	if !ok || err != nil || ssh.Unmarshal(answer, &nodes) != nil {
		return nil, false
	}
	for _, address := range nodes.Addresses[:min(len(nodes.Addresses), resume.MaxNodes)] {
		if h := r.newLearnedHost(address); h != nil {
			all = append(all, h)
		}
	}
	return all, true
}

// learnNodes fetches the node list, and stores it in the background, because ssh -G can be slow. It retains the previous
// list and returns false if the request fails.
func (d *Dialer) learnNodes(conn ssh.Conn, v *referringNode) bool {
	all, ok := v.fetchNodes(conn)
	if ok {
		d.running.Go(func() { d.storeLearned(d.routes.apply(all)) })
	}
	return ok
}

// storeLearned stores the nodes that were not given on the command line.
func (d *Dialer) storeLearned(all []*host) {
	var learned []*host
	for _, h := range all {
		if !slices.ContainsFunc(slices.Concat(d.verifier.hosts, learned), h.hasSameAddress) {
			learned = append(learned, h)
		}
	}
	d.resolveNames(slices.Concat(d.verifier.hosts, learned))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.learned = learned
}

// resolveNames looks up the hosts in the background, so that a failover works without DNS. It leaves the names behind a
// proxy to the proxy.
func (d *Dialer) resolveNames(hosts []*host) {
	for _, h := range hosts {
		if _, proxied := h.proxy(); !proxied {
			d.addresses.Refresh(h.name)
		}
	}
}

// maxHostName is the length of the longest name that DNS allows.
const maxHostName = 253

// newLearnedHost returns a host for an address that a node has sent, or nil if the address is invalid or not allowed.
func (r *referringNode) newLearnedHost(address string) *host {
	a, ok := advertised.Parse(address)
	if !ok || len(a.Host) > maxHostName || (a.IP.IsValid() && !r.isAllowedIP(a.IP)) {
		return nil
	}
	h := *r.host
	h.name = a.Host
	h.port = strconv.Itoa(int(a.Port))
	h.referrer = r
	h.label = h.address()
	return &h
}

// isAllowedIP reports whether the client may dial ip, an address that the referring node reported for another node.
// If the referring node is remote, a loopback address is rejected, because that address would lead to the user's own
// machine.
func (r *referringNode) isAllowedIP(ip netip.Addr) bool {
	return advertised.IsRemote(ip) || (advertised.IsLoopback(ip) && r.local)
}

// checkDialAddress rejects a resolved IP address that is not allowed for a learned node.
func (r *referringNode) checkDialAddress(address string) error {
	if to, err := netip.ParseAddrPort(address); err != nil || !r.isAllowedIP(to.Addr()) {
		return lang.New("is no address of a node")
	}
	return nil
}

// verifyLearnedHostKey checks the host key of a node whose address was reported by another node. The key must be the
// reporting node's verified key, or a rotated key that has since been added to known_hosts. The function never
// prompts or writes to known_hosts, and no option relaxes the check.
func (h *host) verifyLearnedHostKey(key ssh.PublicKey) error {
	found, _, err := h.findKey(key)
	if err == nil {
		err = found.conflictError(key)
	}
	if err != nil {
		return err
	}
	named, _, err := h.referrer.host.findKey(key)
	switch {
	case err != nil:
		return err
	case named.status == keyRevoked:
		return named.conflictError(key)
	case !keysEqual(key, h.referrer.key) && !(named.status == keyKnown && named.inUserFile):
		return lang.New("%s: it is %s, and the other nodes have %s", errHostKey, ssh.FingerprintSHA256(key), ssh.FingerprintSHA256(h.referrer.key))
	}
	return nil
}
