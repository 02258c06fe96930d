package sshclient

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/lang"
)

// hostKeys decides whether the key of a node is trusted. Its methods are safe for concurrent use.
type hostKeys struct {
	hosts []*host // that the user has named
	user  *prompter

	mu       sync.Mutex    // held while the user is asked, and while known_hosts is read or written
	accepted ssh.PublicKey // in this run, although known_hosts did not have it
	declined ssh.PublicKey // by the user
}

// errHostKey means that a node is not what it says it is, as far as is known.
var errHostKey error = lang.New("the host key is not the right one")

var errDeclined error = lang.New("you have not accepted its host key")

// judge accepts or refuses the key that a host at an address has shown. Through a proxy the address is not valid.
func (k *hostKeys) judge(h *host, remote netip.Addr, key ssh.PublicKey) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := h.checkRevoked(key); err != nil {
		return err
	}
	if h.voucher != nil {
		return h.judgeLearned(key)
	}
	if h.config.on("nohostauthenticationforlocalhost") && remote.IsLoopback() && h.alias() == "" {
		return nil
	}
	found, withoutPort, err := h.find(key)
	if err != nil {
		return err
	}
	if err := found.objection(key); err != nil {
		if !h.config.off("stricthostkeychecking") {
			return err
		}
		k.user.warn("%s: %s. StrictHostKeyChecking is off, so the login continues.", h.typed, err)
		return k.accept(key, func() error { return nil })
	}
	if err := k.checkAddress(h, remote, withoutPort, key); err != nil {
		return err
	}
	vouched := found.status == known || slices.ContainsFunc(k.hosts, func(o *host) bool { return o != h && o.knows(key) })
	if err := k.checkOthers(h, key, found.status == known, vouched); err != nil || vouched {
		return err
	}
	return k.accept(key, func() error { return k.admit(h, key) })
}

// checkOthers reports what speaks against a key under the other names of the list, because all nodes have one key.
// That is only a warning if h is listed with the key, or if a name has another key and a further one vouches for this one.
func (k *hostKeys) checkOthers(h *host, key ssh.PublicKey, listed, vouched bool) error {
	for _, o := range k.hosts {
		if o == h {
			continue
		}
		found, _, err := o.find(key)
		err = cmp.Or(o.checkRevoked(key), err)
		lax := err == nil && ((vouched && found.status == changed) || (h.config.off("stricthostkeychecking") && o.config.off("stricthostkeychecking")))
		err = cmp.Or(err, found.objection(key))
		switch {
		case err == nil:
		case listed || lax:
			k.user.warn("%s: %s.", o.typed, err)
		default:
			return lang.New("for %s, %s", o.typed, err)
		}
	}
	return nil
}

// find looks a key up under the host's name. If the name is not listed with its port, a line without
// a port can make the key known. Other keys without a port do not count, because they are another server's.
func (h *host) find(key ssh.PublicKey) (found finding, withoutPort bool, err error) {
	found, err = h.lookUp(h.knownAs(), "HOSTNAME", key)
	if err == nil && found.status == unknown && h.alias() == "" && h.port != sshPort {
		if other, _ := h.lookUp(strings.ToLower(h.name), "", key); other.status == known {
			return finding{status: known}, true, nil
		}
	}
	return found, false, err
}

// knows reports whether known_hosts has a key for the host.
func (h *host) knows(key ssh.PublicKey) bool {
	found, _, err := h.find(key)
	return err == nil && found.status == known && h.checkRevoked(key) == nil
}

// objection returns an error if known_hosts speaks against a key.
func (f finding) objection(key ssh.PublicKey) error {
	switch f.status {
	case revoked:
		return lang.New("%s: %s revokes %s", errHostKey, f.where, ssh.FingerprintSHA256(key))
	case changed:
		return lang.New("%s: %s has another one. If an operator confirms that the key is %s now, delete that line",
			errHostKey, f.where, ssh.FingerprintSHA256(key))
	}
	return nil
}

// accept takes a key that known_hosts does not have, if decide agrees. All nodes have one key, so
// that is decided once in a run, and not after the first login.
func (k *hostKeys) accept(key ssh.PublicKey, decide func() error) error {
	switch print := ssh.FingerprintSHA256(key); {
	case same(k.accepted, key):
		return nil
	case k.accepted != nil:
		return lang.New("%s: it is %s, and the other nodes have %s", errHostKey, print, ssh.FingerprintSHA256(k.accepted))
	case k.user.settled.Load():
		return lang.New("%s: %s is not known", errHostKey, print)
	}
	if err := decide(); err != nil {
		return err
	}
	k.accepted = key
	return nil
}

// admit applies StrictHostKeyChecking to the key of a host that is not listed, and records it.
func (k *hostKeys) admit(h *host, key ssh.PublicKey) error {
	print, dns := ssh.FingerprintSHA256(key), ""
	if h.config.get("verifyhostkeydns") != "" && !h.config.off("verifyhostkeydns") {
		dns = k.user.lang.Text(". Only ssh can use VerifyHostKeyDNS")
	}
	refuse := func(option string) error {
		return lang.New("the host key %s is not known, and ssh_config says %s%s", print, option, dns)
	}
	asks := h.config.get("stricthostkeychecking") == "ask"
	switch {
	case h.config.on("stricthostkeychecking"):
		return refuse("StrictHostKeyChecking yes")
	case len(h.userFiles) == 0:
		return refuse("UserKnownHostsFile none")
	case asks && h.config.on("batchmode"):
		return refuse("BatchMode yes")
	case same(k.declined, key):
		return errDeclined
	case asks:
		question := k.user.lang.Text("The key of %s is not known here%s. Its fingerprint is\n  %s\nAn operator can tell you whether that is right. Is it?", h.typed, dns, print)
		if err := k.confirm(question, print); err != nil {
			k.declined = key
			return err
		}
	}
	if err := h.record(key); err != nil {
		k.user.warn("the host key cannot be recorded: %s.", err)
	}
	return nil
}

// confirm returns nil if the user answers with yes or with the fingerprint. It asks again unless the answer is no or empty.
func (k *hostKeys) confirm(question, print string) error {
	k.user.showRefusals()
	for question += " (yes/no) "; ; question = k.user.lang.Text("Type yes, no or the fingerprint: ") {
		answer, err := k.user.Ask(question)
		answer = strings.TrimSpace(answer)
		switch {
		case err != nil, strings.EqualFold(answer, "yes"), answer == print:
			return err
		case strings.EqualFold(answer, "no"), answer == "":
			return errDeclined
		}
	}
}

// checkAddress applies CheckHostIP: known_hosts must not have another key for the node's IP address.
func (k *hostKeys) checkAddress(h *host, remote netip.Addr, withoutPort bool, key ssh.PublicKey) error {
	if !h.config.on("checkhostip") || !remote.IsValid() || remote.IsLoopback() || withPort(remote.String(), h.port) == h.name {
		return nil
	}
	found, err := h.lookUp(withPort(remote.String(), h.port), "ADDRESS", key)
	if err == nil && found.status != changed && withoutPort {
		found, err = h.lookUp(remote.String(), "", key)
	}
	if err != nil || found.status != changed {
		return err
	}
	conflict := lang.New("CheckHostIP is on, and %s has another key for %s", found.where, remote)
	switch {
	case h.config.off("stricthostkeychecking"):
		k.user.warn("%s.", conflict)
		return nil
	case h.config.get("stricthostkeychecking") == "ask" && !h.config.on("batchmode") && !k.user.settled.Load():
		return k.confirm(k.user.lang.Text("%s.\nContinue?", conflict), ssh.FingerprintSHA256(key))
	}
	return lang.New("%s: %s", errHostKey, conflict)
}
