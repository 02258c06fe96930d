package host

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/when"
)

// Client represents the peer of an authenticated connection. It is owned by the session or command that runs on the
// connection. Other goroutines may also call NotAllowed, Banned and AwaitExclusion.
type Client struct {
	host *Host
	key  id.Fingerprint // key that the client authenticated with
	who  id.Identity    // owner of the key at the last call of Identify
	user string         // SSH user name
	addr net.Addr
	kind clientkind.Kind // set by NewAttachment
	lang atomic.Value    // holds a lang.Lang

	certifiedKey     id.Fingerprint           // the key inside the certificate, if the client has logged in through an authority
	certificateFault *pubkey.CertificateFault // may be nil

	// Bare is the fingerprint of the public key inside the client's certificate. It is empty if Key returns the
	// fingerprint of a plain key. The next session adds the bare key to the user's keys.
	Bare id.Fingerprint

	CameDuringStart bool // the node was still starting when the handshake began
}

// NewClient returns a client that authenticated with the given key and SSH user name.
func (h *Host) NewClient(key id.Fingerprint, user string, addr net.Addr) *Client {
	return &Client{host: h, key: key, user: user, addr: addr}
}

// SetCertificate records the key inside the certificate with which the client has logged in through an authority, or
// else why its certificate did not admit it. Refusals name the fault.
func (c *Client) SetCertificate(certifiedKey id.Fingerprint, fault *pubkey.CertificateFault) {
	c.certifiedKey, c.certificateFault = certifiedKey, fault
}

// Key returns the fingerprint of the key that the client authenticated with. For a guest it returns a placeholder.
func (c *Client) Key() id.Fingerprint { return c.key }

// User returns the SSH user name exactly as the client sent it.
func (c *Client) User() string { return c.user }

// SetLang sets the language of the client's error messages. The default is English.
func (c *Client) SetLang(l lang.Lang) { c.lang.Store(l) }

// Lang returns the language of the client's error messages.
func (c *Client) Lang() lang.Lang {
	l, _ := c.lang.Load().(lang.Lang)
	return l
}

// Identity returns the identity that owned the client's key at the last call of Identify.
func (c *Client) Identity() id.Identity { return c.who }

// Actor returns a chat.Actor for the client's user, with no nickname or place set.
func (c *Client) Actor() chat.Actor {
	return chat.Actor{
		View: c.host.Cluster.View, Archive: c.host.serializedArchiveForUser(c.who), Node: c.host.NodeName,
		PushURL: c.host.Push.URL, PushText: c.host.Push.CallText,
		Who: c.who, Key: c.key, Lang: c.Lang(), Pushes: c.host.PushNode.ClusterState,
	}
}

// HistoryReader returns a reader for the message history that the user may see.
func (c *Client) HistoryReader() chathistory.Reader {
	return chathistory.Reader{View: c.host.View, Archive: c.host.serializedArchiveForUser(c.who), Who: c.who}
}

// Recipient returns the client's user as a reader of events and history pages.
func (c *Client) Recipient() delivery.Recipient {
	h := c.host
	return delivery.Recipient{Who: c.who, Kind: c.kind, Client: c, View: h.View, Feed: h.Cluster.Feed(), Archive: h.serializedArchiveForUser(c.who)}
}

// Reads reports whether the client may read a place according to st. It does not check whether the client may stay
// connected.
func (c *Client) Reads(st *fsm.State, place string) bool { return delivery.MayRead(st, c.who, place) }

// Now returns the time in the zone that the user has set, or else in UTC.
func (c *Client) Now() time.Time {
	name, set := "", false
	c.host.View(func(st *fsm.State) { name, set = st.Profiles().OfUser(c.who).Own(profile.Zone) })
	if z, err := when.ZoneLocation(name); set && err == nil {
		return c.host.Now().In(z)
	}
	return c.host.Now().UTC()
}

// Identify looks up the current owner of the client's key. It returns false if the owner has removed the key, because
// a removed key can no longer log in.
func (c *Client) Identify() (admitted bool) {
	c.host.View(func(st *fsm.State) { c.who, admitted = st.Keys().Who(c.key) })
	return admitted
}

// Log writes a rate-limited log line about a refusal that the client can trigger at will.
func (c *Client) Log(what, reason string) {
	c.host.LogSeldom(hclog.Info, what, reason, "from", c.addr, "key", c.key)
}
