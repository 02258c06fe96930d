package host

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/gate"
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
		PushURL: c.host.PushURL, PushText: c.host.PushText,
		Who: c.who, Key: c.key, Lang: c.Lang(), Pushes: c.host.pushes,
	}
}

// HistoryReader returns a reader for the message history that the user may see.
func (c *Client) HistoryReader() chathistory.Reader {
	return chathistory.Reader{View: c.host.View, Archive: c.host.serializedArchiveForUser(c.who), Who: c.who}
}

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

// admissionResult is the outcome of applying the admission rules to a client.
type admissionResult struct {
	who     id.Identity // owner of the key
	removed bool        // the key was removed
	banned  bool        // the client is banned; the ban field has the details
	ban     ban.Ban
	now     id.Time

	unlisted bool // the allowlist is on, and does not have the key

	usesAuthority    bool // the key was removed, but a certificate may still admit its user
	certifiedRevoked bool // what was removed is the key inside the client's certificate

	// These conditions reject new sessions and commands, but do not end open sessions.
	suspended, unregistered, noGuests bool
}

// canStayConnected reports whether an open session may stay connected.
func (r *admissionResult) canStayConnected() bool { return !r.removed && !r.banned && !r.unlisted }

// rejectionReason describes, for the log, which rule rejects the client.
func (r *admissionResult) rejectionReason() string {
	switch {
	case r.suspended:
		return "logins are suspended"
	case r.removed:
		return "the key was removed"
	case r.banned && ban.Network(r.ban.ID.Subject):
		return "banned with the network " + r.ban.ID.Subject
	case r.banned:
		return "banned"
	case r.unlisted:
		return "not on the allowlist"
	case r.unregistered:
		return "no registered name"
	case r.noGuests:
		return "guests are not admitted"
	}
	return "refused by the cluster"
}

// checkAdmission applies the admission rules to the client. Operators are exempt from network bans, so that an
// operator on a banned network can still log in and lift the ban.
func (c *Client) checkAdmission(st *fsm.State) admissionResult {
	who, admitted := st.Keys().Who(c.key)
	operator := st.IsOperator(who)
	certifiedRevoked := c.certifiedKey != "" && pubkey.IsRevoked(st, c.certifiedKey)
	v := admissionResult{
		who: who, removed: !admitted || certifiedRevoked, certifiedRevoked: certifiedRevoked, now: st.Time(), suspended: st.LoginsSuspended(),
		unlisted: st.UnlistedKey(c.key), unregistered: st.Unregistered(who), noGuests: who.Guest() && st.Settings().Get(setting.Guests) == 0,
	}
	v.usesAuthority = v.removed && !certifiedRevoked && pubkey.HasListedPair(st, who)
	v.ban, v.banned = st.ApplicableBan("", ban.Out, who)
	if list := st.Bans().Networks(); !v.banned && !operator && list != nil && len(list.List) > 0 {
		if a, ok := gate.AddressOf(c.addr); ok {
			if network := c.host.networks.match(list, a); network != "" {
				v.ban, v.banned = st.Bans().Get(ban.Key{Kind: ban.Out, Subject: network})
			}
		}
	}
	return v
}

func (c *Client) currentAdmission() admissionResult {
	return fsm.Query(c.host.View, func(st *fsm.State) admissionResult { return c.checkAdmission(st) })
}

// NotAdmitted looks up the client's identity and checks whether the client may start a session or a command. It
// returns the reason for refusal, or "" if the client is admitted.
func (c *Client) NotAdmitted() string {
	v := c.currentAdmission()
	c.who = v.who
	return c.loginDeniedText(v)
}

func (c *Client) refusalTexts() texts.User {
	return texts.User{View: c.host.View, Key: c.key, Lang: c.Lang(), CertificateFault: c.certificateFault}
}

func (c *Client) loginDeniedText(v admissionResult) string {
	u := c.refusalTexts()
	switch {
	case v.suspended:
		return texts.LoginsSuspended.In(u.Lang)
	case v.usesAuthority && c.certificateFault == nil:
		return c.accessRevokedText(v) + "\n" + u.RenewCertificate()
	case v.removed:
		return u.WithCertificateFault(c.accessRevokedText(v))
	case !v.canStayConnected():
		return c.accessRevokedText(v)
	case v.unregistered:
		return u.NotRegistered()
	case v.noGuests:
		return u.Refused(fsm.Answer{Code: fsm.NoGuests})
	}
	return ""
}

// NotAllowed returns the reason why a client with a session must be disconnected, or "" if it may stay. The possible
// reasons are a removed key, a ban, and the allowlist.
func (c *Client) NotAllowed() string { return c.accessRevokedText(c.currentAdmission()) }

func (c *Client) accessRevokedText(v admissionResult) string {
	switch {
	case v.certifiedRevoked:
		return pubkey.KeyLockedOut.In(c.Lang())
	case v.removed:
		return c.Lang().Text("this key was removed, and cannot log in any more.") + "\n" + c.Lang().Text("  your key   %s", c.key)
	case v.banned:
		return v.banText(c.Lang())
	case v.unlisted:
		return c.refusalTexts().NotListed()
	}
	return ""
}

// Banned returns a description of the ban on the client's user or network, or "" if there is no ban.
func (c *Client) Banned() string {
	v := c.currentAdmission()
	return v.banText(c.Lang())
}

func (r *admissionResult) banText(l lang.Lang) string {
	if !r.banned {
		return ""
	}
	because := texts.BanSuffix(l, r.ban, r.now)
	if ban.Network(r.ban.ID.Subject) {
		return l.Text("%s, which is your network, is banned from this cluster%s.", r.ban.ID.Subject, because)
	}
	return l.Text("You are banned from this cluster%s.", because)
}

// AwaitExclusion blocks until a command that runs as the given identity must stop, and returns the reason. It returns
// "" if ctx ends first. A command with a session stops for the reasons that NotAllowed reports. Operators cannot see
// or end a command without a session, so such a command stops as soon as any admission rule rejects its client.
func (c *Client) AwaitExclusion(ctx context.Context, who id.Identity, hasSession func() bool) string {
	news := NewSignal()
	l := &subscriber{wake: news.Raise}
	c.host.fanout.subscribe(l, []subscriberGroup{{}, userGroup(who)})
	defer c.host.fanout.unsubscribe(l)
	for {
		v := c.currentAdmission()
		reason := c.accessRevokedText(v)
		switch {
		case reason != "":
		case v.who != who:
			reason = texts.User{Lang: c.Lang()}.Refused(fsm.Answer{Code: fsm.NotByKey})
		case !hasSession():
			reason = c.loginDeniedText(v)
		}
		if reason != "" {
			return reason
		}
		select {
		case <-news:
		case <-ctx.Done():
			return ""
		}
	}
}

// TurnedAway records in the statistics and the log that an admission rule rejected the client.
func (c *Client) TurnedAway() {
	c.host.counts.rejected.Add(1)
	c.LogTurnedAway()
}

// turnedAwayForPersonsKey records in the statistics and the log that a program was rejected for having a person's key.
func (c *Client) turnedAwayForPersonsKey() {
	c.host.counts.rejected.Add(1)
	c.Log("turned away", "a job or bot has a person's key")
}

// LogTurnedAway logs which admission rule rejected the client.
func (c *Client) LogTurnedAway() {
	v := c.currentAdmission()
	c.Log("turned away", v.rejectionReason())
}

// Log writes a rate-limited log line about a refusal that the client can trigger at will.
func (c *Client) Log(what, reason string) {
	c.host.LogSeldom(hclog.Info, what, reason, "from", c.addr, "key", c.key)
}
