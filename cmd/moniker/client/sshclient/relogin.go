package sshclient

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/safe"
)

// refusalPause is how long a certificate is not offered to a node that has refused it. Without the pause, a client
// that waits for a renewal would log in several times a second.
const refusalPause = 10 * time.Second

var errOtherAccount error = lang.New("%s: the certificate is not accepted for the account that you logged in to", resume.ErrKey)

// login describes a successful handshake.
type login struct {
	host    *host
	key     ssh.PublicKey // nil for a guest
	account string        // the user's identity if the login went through a listed authority, and otherwise ""

	// provisional is set while a client that has certificates has not been admitted, so that a bridge that starts
	// with an expired certificate can use the renewed one.
	provisional bool
}

// allows reports whether a client with this login may continue with the next login.
func (l login) allows(next login) bool {
	if l.provisional {
		return next.account != "" || l.hasKey(next.key)
	}
	return next.account == l.account
}

// hasKey reports whether the login used key, with or without a certificate.
func (l login) hasKey(key ssh.PublicKey) bool {
	return keysEqual(underlyingKey(l.key), underlyingKey(key))
}

// sharesPrincipal reports whether the certificates of the login and of id have a principal in common.
func (l login) sharesPrincipal(id identity) bool {
	return slices.ContainsFunc(id.certificate().ValidPrincipals, func(principal string) bool {
		return slices.Contains(l.key.(*ssh.Certificate).ValidPrincipals, principal)
	})
}

// settledLogin returns the login that a reconnect must continue. It is zero during the first login.
func (k *keyring) settledLogin() login {
	if !k.prompter.firstLoginDone.Load() {
		return login{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lastLogin
}

// recordLogin records a login. It returns false instead if the client would continue as another user.
func (k *keyring) recordLogin(next login) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := k.lastLogin; k.prompter.firstLoginDone.Load() && last.host != nil {
		if !last.allows(next) {
			return false
		}
		next.provisional = next.provisional && last.provisional
	}
	k.lastLogin = next
	return true
}

// confirmLogin asks the node which account has logged in, and records the login. It returns an error if the
// connection must not be used.
func (k *keyring) confirmLogin(conn ssh.Conn, o *keyOffer, isAdmitted func() bool) error {
	next, refusal := login{host: o.host}, errOtherAccount
	if n := len(o.used); n > 0 {
		next.key = o.used[n-1].public
	}
	if certs := filter(o.keys, identity.isCertificate); len(certs) > 0 {
		listed, answer, err := conn.SendRequest(resume.AccountRequest, true, nil)
		if err != nil {
			return simplifyNetError(err)
		}
		if listed {
			if _, is := next.key.(*ssh.Certificate); !is {
				next.key = certs[0].public // a later key has signed too, but only a certificate can name an account
			}
			next.account = string(answer)
		} else if len(answer) > 0 {
			refusal = lang.New("%s. %s", errOtherAccount, strings.TrimSuffix(safe.Line(string(answer)), "."))
		}
		next.provisional = !listed && (!isAdmitted() || nodeTrouble(conn) != nil)
	}
	if k.recordLogin(next) {
		return nil
	}
	return cmp.Or(nodeTrouble(conn), refusal)
}

// nodeTrouble returns an error if a node is not ready. Such a node may not know the team's authorities yet.
func nodeTrouble(conn ssh.Conn) error {
	var ready resume.Ready
	_, answer, _ := conn.SendRequest(resume.ReadyRequest, true, nil)
	if ssh.Unmarshal(answer, &ready) != nil || ready.Trouble == "" {
		return nil
	}
	return resume.DisconnectError(ready.Trouble)
}

// redialAccount logs in to the account of the last login, with any certificate that the user has now. Each
// certificate gets its own connection, because a node would choose between them by nickname and not by account. If
// none works, the error describes the likeliest one and is retryable.
func (d *Dialer) redialAccount(ctx context.Context, h *host, last login) (*ssh.Client, error) {
	inAgent, done := agentKeys(last.host.agent)
	defer done()
	defer context.AfterFunc(ctx, done)() // an agent may be waiting for the user's consent
	d.keys.reloadFiles()
	var cause error
	for _, id := range last.rankCertificates(d.keys.candidates(last.host, inAgent)) {
		try := attempt{h.label, string(id.public.Marshal())}
		err := d.keys.checkCertificate(last.host, id, time.Now())
		if err == nil {
			err = d.refused.find(try, time.Now())
		}
		if err == nil {
			var client *ssh.Client
			client, err = d.connect(ctx, h, &keyOffer{host: last.host, keys: []identity{id}})
			if !errors.Is(err, resume.ErrKey) {
				return client, err
			}
			if errors.Is(err, errOtherAccount) {
				d.refused.add(try, err, time.Now())
			}
		}
		cause = cmp.Or(cause, err)
	}
	return nil, cause
}

// rankCertificates returns the certificates among ids. Those that share a principal with the login come first, and
// then those that expire last. If none shares a principal, the login's own certificate comes first, without a signer,
// because an agent may drop a certificate when it expires.
func (l login) rankCertificates(ids []identity) []identity {
	certs := filter(ids, identity.isCertificate)
	slices.SortStableFunc(certs, func(a, b identity) int {
		return cmp.Compare(b.certificate().ValidBefore, a.certificate().ValidBefore)
	})
	related := filter(certs, l.sharesPrincipal)
	if len(related) == 0 {
		related = []identity{{public: l.key}}
	}
	return append(related, slices.DeleteFunc(certs, l.sharesPrincipal)...)
}

// checkCertificate returns an error if a certificate has expired or cannot sign without a prompt.
func (k *keyring) checkCertificate(h *host, id identity, now time.Time) error {
	file, inFile := id.signer.(*keyFile)
	switch end := id.certificate().ValidBefore; {
	case end <= uint64(now.Unix()):
		expiry := time.Unix(int64(end), 0).In(now.Location()).Format("2006-01-02 15:04 MST")
		return lang.New("%s: the certificate expired at %s. Renew it to continue", resume.ErrKey, expiry)
	case inFile && file.needsPassphrase():
		return lang.New("%s: %s has a passphrase. Add it to your agent to continue", resume.ErrKey, file.path)
	case len(k.filterUsable(h, []identity{id})) == 0:
		return lang.New("%s: the certificate or its key is missing. Renew it to continue", resume.ErrKey)
	}
	return nil
}

// attempt identifies the offer of one certificate to one node.
type attempt struct{ node, certificate string }

// recentRefusals holds the attempts that were refused within refusalPause. Its methods are safe for concurrent use.
type recentRefusals struct {
	mu  sync.Mutex
	all map[attempt]recentRefusal
}

type recentRefusal struct {
	cause error
	until time.Time
}

func (r *recentRefusals) add(a attempt, cause error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		r.all = map[attempt]recentRefusal{}
	}
	maps.DeleteFunc(r.all, func(_ attempt, old recentRefusal) bool { return now.After(old.until) })
	r.all[a] = recentRefusal{cause, now.Add(refusalPause)}
}

// find returns the cause of an attempt's recent refusal, or nil.
func (r *recentRefusals) find(a attempt, now time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if refusal := r.all[a]; now.Before(refusal.until) {
		return refusal.cause
	}
	return nil
}
