package sshclient

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
)

// relearn is how often a node is asked for the others, because they can change during a session.
const relearn = time.Minute

// voucher is why a node that the user has not named is trusted.
type voucher struct {
	host  *host         // that the user has named, and whose configuration applies
	key   ssh.PublicKey // that was accepted from the node that has named this one
	local bool          // that node was reached on loopback
}

// Learned returns the addresses of the cluster's nodes that the user has not named. Dial takes them, too.
func (d *Dialer) Learned() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var addresses []string
	for _, h := range d.learned {
		addresses = append(addresses, h.typed)
	}
	return addresses
}

// nodes asks a node for all nodes. It reports false if the node is of a release that does not answer that.
func (v *voucher) nodes(conn ssh.Conn) (all []*host, ok bool) {
	ok, answer, err := conn.SendRequest(resume.NodesRequest, true, nil)
	var nodes resume.Nodes
	if !ok || err != nil || ssh.Unmarshal(answer, &nodes) != nil {
		return nil, false
	}
	for _, address := range nodes.Addresses[:min(len(nodes.Addresses), resume.MaxNodes)] {
		if h := v.hostAt(address); h != nil {
			all = append(all, h)
		}
	}
	return all, true
}

// learnNodes records the nodes that the user has not named. It keeps the earlier ones if the node does not answer.
func (d *Dialer) learnNodes(conn ssh.Conn, v *voucher) {
	all, ok := v.nodes(conn)
	if !ok {
		return
	}
	var learned []*host
	for _, h := range all {
		if !slices.ContainsFunc(slices.Concat(d.known.hosts, learned), h.sameAddress) {
			learned = append(learned, h)
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.learned = learned
}

// relearnNodes repeats learnNodes until over is closed.
func (d *Dialer) relearnNodes(conn ssh.Conn, v *voucher, over <-chan struct{}) {
	for {
		select {
		case <-over:
			return
		case <-time.After(relearn):
			d.learnNodes(conn, v)
		}
	}
}

// hostName matches no option and nothing that a shell interprets, because a ProxyCommand may pass the name on.
var hostName = regexp.MustCompile(`^\w[\w.-]{0,252}$`)

// hostAt returns the host at an address that a node has sent, or nil if the address is of no use. ssh -G is not
// asked, because Match exec would pass the node's text to a shell.
func (v *voucher) hostAt(address string) *host {
	name, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	ip, ipErr := netip.ParseAddr(name)
	if err != nil || portErr != nil || number == 0 || (ipErr == nil && !v.reaches(ip)) || (ipErr != nil && !hostName.MatchString(name)) {
		return nil
	}
	h := *v.host
	h.name = name
	h.port = strconv.FormatUint(number, 10)
	h.voucher = v
	h.typed = h.address()
	return &h
}

// reaches reports whether an IP address can be a node's for this client. A loopback address of a
// remote node would lead to the user's own machine.
func (v *voucher) reaches(ip netip.Addr) bool {
	return ip.Zone() == "" && (ip.Unmap().IsGlobalUnicast() || (ip.Unmap().IsLoopback() && v.local))
}

// control is a net.Dialer's Control. It applies reaches to what a name resolves to.
func (v *voucher) control(_, address string, _ syscall.RawConn) error {
	if to, err := netip.ParseAddrPort(address); err != nil || !v.reaches(to.Addr()) {
		return lang.New("is no address of a node")
	}
	return nil
}

// judgeLearned accepts the key of a learned node if it is the one that was verified, or the next one that was
// recorded since. Nothing is asked or recorded, and no option relaxes this.
func (h *host) judgeLearned(key ssh.PublicKey) error {
	found, _, err := h.find(key)
	if err == nil {
		err = found.objection(key)
	}
	if err != nil {
		return err
	}
	named, _, err := h.voucher.host.find(key)
	switch {
	case err != nil:
		return err
	case named.status == revoked:
		return named.objection(key)
	case !same(key, h.voucher.key) && !(named.status == known && named.own):
		return lang.New("%s: it is %s, and the other nodes have %s", errHostKey, ssh.FingerprintSHA256(key), ssh.FingerprintSHA256(h.voucher.key))
	}
	return nil
}
