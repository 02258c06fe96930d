package sshclient

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/text/lang"
)

// hostKeyVerifier decides whether a node's host key is trusted. Its methods are safe for concurrent use.
type hostKeyVerifier struct {
	hosts    []*host // the hosts given on the command line
	prompter *prompter

	mu       sync.Mutex    // held during prompts and while known_hosts is read or written
	accepted ssh.PublicKey // the key accepted in this run although it was not in known_hosts
	declined ssh.PublicKey // the key that the user has rejected
}

// errHostKey means that a node's host key failed verification.
var errHostKey error = lang.New("the host key is not the right one")

var errDeclined error = lang.New("you have not accepted its host key")

// verify returns an error unless the host key that h presented is trusted. The remote address is the zero value for a
// connection through a proxy.
func (k *hostKeyVerifier) verify(h *host, remote netip.Addr, key ssh.PublicKey) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := h.checkRevoked(key); err != nil {
		return err
	}
	if h.referrer != nil {
		return h.verifyLearnedHostKey(key)
	}
	if h.config.isOn("nohostauthenticationforlocalhost") && remote.IsLoopback() && h.hostKeyAlias() == "" {
		return nil
	}
	found, withoutPort, err := h.findKey(key)
	if err != nil {
		return err
	}
	if err := found.conflictError(key); err != nil {
		if !h.config.isOff("stricthostkeychecking") {
			return err
		}
		k.prompter.warn("%s: %s. StrictHostKeyChecking is off, so the login continues.", h.label, err)
		return k.acceptUnknownKey(key, func() error { return nil })
	}
	if err := k.checkHostIP(h, remote, withoutPort, key); err != nil {
		return err
	}
	knownForAnyHost := found.status == keyKnown || slices.ContainsFunc(k.hosts, func(o *host) bool { return o != h && o.isKnownKey(key) })
	if err := k.checkOtherHosts(h, key, found.status == keyKnown, knownForAnyHost); err != nil || knownForAnyHost {
		return err
	}
	return k.acceptUnknownKey(key, func() error { return k.approveAndRecordKey(h, key) })
}

// checkOtherHosts compares the key that h presented with the known keys of the other hosts on the command line,
// because all nodes share one host key. It returns an error if another host has a different key or has revoked this
// key. If known_hosts lists the key for h itself, the error becomes a warning. A different key is also just a warning
// if the presented key is known for a third host, or if both hosts have StrictHostKeyChecking off.
func (k *hostKeyVerifier) checkOtherHosts(h *host, key ssh.PublicKey, listed, knownForAnyHost bool) error {
	for _, o := range k.hosts {
		if o == h {
			continue
		}
		found, _, err := o.findKey(key)
		err = cmp.Or(o.checkRevoked(key), err)
		warnOnly := err == nil && ((knownForAnyHost && found.status == keyChanged) || (h.config.isOff("stricthostkeychecking") && o.config.isOff("stricthostkeychecking")))
		err = cmp.Or(err, found.conflictError(key))
		switch {
		case err == nil:
		case listed || warnOnly:
			k.prompter.warn("%s: %s.", o.label, err)
		default:
			return lang.New("for %s, %s", o.label, err)
		}
	}
	return nil
}

// findKey looks up key in known_hosts under the host's name and port. If there is no such entry, it falls back to the
// entry for the name without a port. The fallback entry can confirm the key. A different key in the fallback entry is
// not a conflict, because that entry describes the server on the default port.
func (h *host) findKey(key ssh.PublicKey) (found lookupResult, withoutPort bool, err error) {
	found, err = h.searchKnownHosts(h.knownHostsName(), "HOSTNAME", key)
	if err == nil && found.status == keyUnknown && h.hostKeyAlias() == "" && h.port != sshPort {
		if other, _ := h.searchKnownHosts(strings.ToLower(h.name), "", key); other.status == keyKnown {
			return lookupResult{status: keyKnown}, true, nil
		}
	}
	return found, false, err
}

// isKnownKey reports whether known_hosts lists key for the host and the key is not revoked.
func (h *host) isKnownKey(key ssh.PublicKey) bool {
	found, _, err := h.findKey(key)
	return err == nil && found.status == keyKnown && h.checkRevoked(key) == nil
}

// conflictError returns an error if the lookup found that key is revoked or that the host has a different key.
func (f lookupResult) conflictError(key ssh.PublicKey) error {
	switch f.status {
	case keyRevoked:
		return lang.New("%s: %s revokes %s", errHostKey, f.location, ssh.FingerprintSHA256(key))
	case keyChanged:
		return lang.New("%s: %s has another one. If an operator confirms that the key is %s now, delete that line",
			errHostKey, f.location, ssh.FingerprintSHA256(key))
	}
	return nil
}

// acceptUnknownKey trusts a key that is not in known_hosts if the approve callback returns nil. Because all nodes
// share one key, only one such key is accepted per run, and only during the first login.
func (k *hostKeyVerifier) acceptUnknownKey(key ssh.PublicKey, approve func() error) error {
	switch fingerprint := ssh.FingerprintSHA256(key); {
	case keysEqual(k.accepted, key):
		return nil
	case k.prompter.firstLoginDone.Load():
		return lang.New("%s: %s is not known. If an operator confirms it, log in once with ssh", errHostKey, fingerprint)
	case k.accepted != nil:
		return lang.New("%s: it is %s, and the other nodes have %s", errHostKey, fingerprint, ssh.FingerprintSHA256(k.accepted))
	}
	if err := approve(); err != nil {
		return err
	}
	k.accepted = key
	return nil
}

// approveAndRecordKey applies StrictHostKeyChecking to the key of an unknown host, and adds an approved key to
// known_hosts.
func (k *hostKeyVerifier) approveAndRecordKey(h *host, key ssh.PublicKey) error {
	fingerprint, dns := ssh.FingerprintSHA256(key), ""
	if h.config.get("verifyhostkeydns") != "" && !h.config.isOff("verifyhostkeydns") {
		dns = k.prompter.lang.Text(". Only ssh can use VerifyHostKeyDNS")
	}
	refuse := func(option string) error {
		return lang.New("the host key %s is not known, and ssh_config says %s%s", fingerprint, option, dns)
	}
	asks := h.config.get("stricthostkeychecking") == "ask"
	switch {
	case h.config.isOn("stricthostkeychecking"):
		return refuse("StrictHostKeyChecking yes")
	case len(h.userFiles) == 0:
		return refuse("UserKnownHostsFile none")
	case asks && h.config.isOn("batchmode"):
		return refuse("BatchMode yes")
	case keysEqual(k.declined, key):
		return errDeclined
	case asks:
		question := k.prompter.lang.Text("The key of %s is not known here%s. Its fingerprint is\n  %s\nAn operator can tell you whether that is right. Is it?", h.label, dns, fingerprint)
		if err := k.confirm(question, fingerprint); err != nil {
			k.declined = key
			return err
		}
	}
	if err := h.addToKnownHosts(key); err != nil {
		k.prompter.warn("the host key cannot be recorded: %s.", err)
	}
	return nil
}

// confirm prompts the user and returns nil if the answer is "yes" or the fingerprint. It returns errDeclined for "no"
// or an empty answer, and prompts again for anything else.
func (k *hostKeyVerifier) confirm(question, fingerprint string) error {
	k.prompter.warnAboutSkippedNodes()
	for question += " (yes/no) "; ; question = k.prompter.lang.Text("Type yes, no or the fingerprint: ") {
		answer, err := k.prompter.ask(question)
		answer = strings.TrimSpace(answer)
		switch {
		case err != nil, strings.EqualFold(answer, "yes"), answer == fingerprint:
			return err
		case strings.EqualFold(answer, "no"), answer == "":
			return errDeclined
		}
	}
}

// checkHostIP implements the CheckHostIP option. It checks that known_hosts has no different key for the node's IP
// address.
func (k *hostKeyVerifier) checkHostIP(h *host, remote netip.Addr, withoutPort bool, key ssh.PublicKey) error {
	if !h.config.isOn("checkhostip") || !remote.IsValid() || remote.IsLoopback() || formatKnownHostsName(remote.String(), h.port) == h.name {
		return nil
	}
	found, err := h.searchKnownHosts(formatKnownHostsName(remote.String(), h.port), "ADDRESS", key)
	if err == nil && found.status != keyChanged && withoutPort {
		found, err = h.searchKnownHosts(remote.String(), "", key)
	}
	if err != nil || found.status != keyChanged {
		return err
	}
	conflict := lang.New("CheckHostIP is on, and %s has another key for %s", found.location, remote)
	switch {
	case h.config.isOff("stricthostkeychecking"):
		k.prompter.warn("%s.", conflict)
		return nil
	case h.config.get("stricthostkeychecking") == "ask" && !h.config.isOn("batchmode") && !k.prompter.firstLoginDone.Load():
		return k.confirm(k.prompter.lang.Text("%s.\nContinue?", conflict), ssh.FingerprintSHA256(key))
	}
	return lang.New("%s: %s", errHostKey, conflict)
}
