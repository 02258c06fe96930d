package admission

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/chat/pubkey"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// Verdict is the outcome of applying the admission rules to a client. The methods that take a texts.User read the state,
// so their caller must not hold its lock.
type Verdict struct {
	Who      id.Identity // owner of the key
	Removed  bool        // the key was removed
	Unlisted bool        // the allowlist is on, and does not have the key

	UsesAuthority    bool // the key was removed, but a certificate may still admit its user
	CertifiedRevoked bool // what was removed is the key inside the client's certificate

	banned bool // the client is banned; the ban field has the details
	ban    ban.Ban
	now    id.Time

	// These conditions reject new sessions and commands, but do not end open sessions.
	suspended, unregistered, noGuests bool
}

// MayStay reports whether an open session may stay connected.
func (v Verdict) MayStay() bool { return !v.Removed && !v.banned && !v.Unlisted }

// LogReason describes, for the log, which rule rejects the client.
func (v Verdict) LogReason() string {
	switch {
	case v.suspended:
		return "logins are suspended"
	case v.Removed:
		return "the key was removed"
	case v.banned && ban.Network(v.ban.ID.Subject):
		return "banned with the network " + v.ban.ID.Subject
	case v.banned:
		return "banned"
	case v.Unlisted:
		return "not on the allowlist"
	case v.unregistered:
		return "no registered name"
	case v.noGuests:
		return "guests are not admitted"
	}
	return "refused by the cluster"
}

// LoginRefusal returns why the client may not start a session or a command, or "" if it may.
func (v Verdict) LoginRefusal(u texts.User) string {
	switch {
	case v.suspended:
		return texts.LoginsSuspended.In(u.Lang)
	case v.UsesAuthority && u.CertificateFault == nil:
		return v.Exclusion(u) + "\n" + u.RenewCertificate()
	case v.Removed:
		return u.WithCertificateFault(v.Exclusion(u))
	case !v.MayStay():
		return v.Exclusion(u)
	case v.unregistered:
		return u.NotRegistered()
	case v.noGuests:
		return u.Refused(fsm.Answer{Code: fsm.NoGuests})
	}
	return ""
}

// Exclusion returns why the client may not stay connected, or "" if it may.
func (v Verdict) Exclusion(u texts.User) string {
	switch {
	case v.CertifiedRevoked:
		return pubkey.KeyLockedOut.In(u.Lang)
	case v.Removed:
		return u.Lang.Text("this key was removed, and cannot log in any more.") + "\n" + u.Lang.Text("  your key   %s", u.Key)
	case v.banned:
		return v.BanText(u.Lang)
	case v.Unlisted:
		return u.NotListed()
	}
	return ""
}

// BanText describes the ban on the client's user or network, or returns "" if there is no ban.
func (v Verdict) BanText(l lang.Lang) string {
	if !v.banned {
		return ""
	}
	because := texts.BanSuffix(l, v.ban, v.now)
	if ban.Network(v.ban.ID.Subject) {
		return l.Text("%s, which is your network, is banned from this cluster%s.", v.ban.ID.Subject, because)
	}
	return l.Text("You are banned from this cluster%s.", because)
}
