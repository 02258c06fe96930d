package sshclient

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

// skippedKeyWarning is appended to the warning about a skipped key that OpenSSH might have used.
var skippedKeyWarning = lang.New("Without it, you may be another user than with ssh.")

// keyring holds the user's keys. It offers them in the same order as OpenSSH, because a node identifies a user by the
// first key offered. Its methods are safe for concurrent use.
type keyring struct {
	explicitKey  string // the file given with -i, or ""
	onlyExplicit bool   // offer only that key and its certificates
	prompter     *prompter

	mu        sync.Mutex
	files     map[string]*keyFile // cached by path, so that each passphrase is requested only once
	lastLogin login
}

// identity is a key or a certificate that may be offered.
type identity struct {
	public ssh.PublicKey
	signer ssh.Signer // nil if no private key is available
	file   *keyFile   // the key file that the identity comes from, or nil
}

// certificate returns the identity's certificate, or nil for a plain key.
func (id identity) certificate() *ssh.Certificate {
	cert, _ := id.public.(*ssh.Certificate)
	return cert
}

func (id identity) isCertificate() bool { return id.certificate() != nil }

func filter(ids []identity, keep func(identity) bool) []identity {
	return slices.DeleteFunc(slices.Clone(ids), func(id identity) bool { return !keep(id) })
}

// reloadFiles reads the key files again. A key that can sign is kept until its file has another key, because its
// passphrase cannot be requested again.
func (k *keyring) reloadFiles() {
	k.mu.Lock()
	files := maps.Clone(k.files)
	k.mu.Unlock()
	for path, old := range files {
		f := loadKeyFile(path, k.prompter)
		if old.unusableErr != nil || old.needsPassphrase() || (f.public != nil && !keysEqual(f.public, old.public)) {
			k.mu.Lock()
			k.files[path] = f
			k.mu.Unlock()
		}
	}
}

func (k *keyring) loadFile(path string) *keyFile {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.files[path] == nil {
		k.files[path] = loadKeyFile(path, k.prompter)
	}
	return k.files[path]
}

// agentKeys returns the keys in the SSH agent. They can sign until done is called. The result is not cached, because
// the agent may be restarted.
func agentKeys(socket string) (keys []identity, done func()) {
	conn, err := dialAgent(socket)
	if err != nil {
		return nil, func() {}
	}
	signers, _ := agent.NewClient(conn).Signers()
	for _, s := range signers {
		if public, err := ssh.ParsePublicKey(s.PublicKey().Marshal()); err == nil {
			keys = append(keys, identity{public: public, signer: s})
		}
	}
	return keys, func() { conn.Close() }
}

func indexOfKey(ids []identity, key ssh.PublicKey) int {
	return slices.IndexFunc(ids, func(id identity) bool { return keysEqual(id.public, key) })
}

// candidates returns the identities for a host in this order: the -i key, the CertificateFile certificates, agent
// keys that IdentityFile names, other agent keys, and the remaining key files.
func (k *keyring) candidates(h *host, inAgent []identity) []identity {
	fromFiles := func(paths ...string) (ids []identity) {
		for _, path := range paths {
			f := k.loadFile(path)
			id := identity{public: f.public, file: f}
			if f.unusableErr == nil && f.unsupportedErr == nil && f.public != nil {
				id.signer = f
			}
			ids = append(ids, id)
			if cert := readUserCertificate(path + "-cert"); cert != nil && len(h.certs) == 0 {
				ids = append(ids, identity{public: cert})
			}
		}
		return ids
	}
	var first, others []identity
	if k.explicitKey != "" {
		first = fromFiles(k.explicitKey)
	}
	for _, path := range h.certs {
		if cert := readUserCertificate(path); cert != nil {
			first = append(first, identity{public: cert})
		}
	}
	files := fromFiles(h.keys...)
	for _, id := range inAgent {
		if i := indexOfKey(first, id.public); i >= 0 {
			first[i] = id // prefer the agent's copy, which needs no passphrase
		} else if i := indexOfKey(files, id.public); i >= 0 {
			first, files = append(first, id), slices.Delete(files, i, i+1)
		} else if !h.config.isOn("identitiesonly") {
			others = append(others, id)
		}
	}
	all := slices.Concat(first, others, files)
	for i, id := range all { // give each certificate the signer of its underlying key
		for _, other := range all {
			if all[i].signer == nil && id.isCertificate() && keysEqual(other.public, underlyingKey(id.public)) {
				all[i].signer = other.signer
			}
		}
	}
	if k.onlyExplicit {
		return append(all[:1], filter(all[1:], func(id identity) bool {
			return id.isCertificate() && keysEqual(id.certificate().Key, all[0].public)
		})...)
	}
	return all
}

// filterUsable returns the candidates that can sign and that the configuration allows.
func (k *keyring) filterUsable(h *host, candidates []identity) []identity {
	minBits, _ := strconv.Atoi(h.config.get("requiredrsasize"))
	cannotAsk := h.config.isOn("batchmode") || k.prompter.firstLoginDone.Load()
	var ids []identity
	for _, id := range candidates {
		file, inFile := id.signer.(*keyFile)
		switch {
		case id.signer == nil && id.file != nil:
			k.warnSkippedKey(id.file, len(ids) == 0)
		case id.signer == nil, indexOfKey(ids, id.public) >= 0, isShortRSAKey(minBits, id.public):
		case inFile && cannotAsk && file.needsPassphrase():
			k.prompter.warn("%s is not used, because it has a passphrase and ssh_config says BatchMode yes.", file.path)
		case h.config.allows("pubkeyacceptedalgorithms", signatureAlgorithms(id.public)...) &&
			h.config.allows("pubkeyacceptedkeytypes", signatureAlgorithms(id.public)...): // OpenSSH before 8.5 uses this name for the PubkeyAcceptedAlgorithms option
			ids = append(ids, id)
		}
	}
	return ids
}

// warnSkippedKey warns that a key file cannot be used. It always warns about a file that OpenSSH could have used. For
// any other file, it warns only if the key would have been offered first. It does not warn about a default key file
// that does not exist.
func (k *keyring) warnSkippedKey(f *keyFile, isFirst bool) {
	isDefaultPath := filepath.Base(filepath.Dir(f.path)) == ".ssh" && strings.HasPrefix(filepath.Base(f.path), "id_")
	switch {
	case f.unsupportedErr != nil:
		k.prompter.warn("%s. %s", f.unsupportedErr, skippedKeyWarning)
	case isFirst && !(isDefaultPath && errors.Is(f.unusableErr, fs.ErrNotExist)):
		k.prompter.warn("%s.", f.unusableErr)
	}
}

// checkExplicitKey returns an error if the key given with -i cannot sign, because falling back to another key would
// log in as a different user.
func (k *keyring) checkExplicitKey(h *host) error {
	if k.explicitKey == "" {
		return nil
	}
	inAgent, done := agentKeys(h.agent)
	defer done()
	switch id := k.candidates(h, inAgent)[0]; {
	case id.file == nil:
		return nil
	case id.signer == nil && id.file.unusableErr != nil:
		return id.file.unusableErr
	default:
		return id.file.unsupportedErr
	}
}

// chooseLoginHost returns the host whose user and keys log in at all nodes, so that the user is the same whichever node
// answers first. It is the first host that has a key or forbids keys, or else the first of all.
func (k *keyring) chooseLoginHost(hosts []*host) *host {
	for _, h := range hosts {
		inAgent, done := agentKeys(h.agent)
		hasKey := slices.ContainsFunc(k.candidates(h, inAgent), func(id identity) bool { return id.signer != nil })
		done()
		if hasKey || h.config.isOff("pubkeyauthentication") {
			return h
		}
	}
	return hosts[0]
}

// newKeyOffer returns the keys that the configuration of h offers. The caller must call done after the handshake, even
// on error. Once the first login has succeeded, every later offer reuses the key of that login. After a provisional
// login, the current certificates follow that key.
func (k *keyring) newKeyOffer(h *host) (o *keyOffer, done func(), err error) {
	last := k.settledLogin()
	reuseLogin := last.host != nil
	o = &keyOffer{host: h}
	if h.config.isOff("pubkeyauthentication") || (reuseLogin && last.key == nil) {
		return o, func() {}, nil
	}
	inAgent, done := agentKeys(h.agent)
	if last.provisional {
		k.reloadFiles()
	}
	ids := k.candidates(h, inAgent)
	if reuseLogin {
		ids = slices.Concat(
			filter(ids, func(id identity) bool { return last.hasKey(id.public) }),
			filter(ids, func(id identity) bool { return last.provisional && id.isCertificate() }))
	}
	if h.config.get("pkcs11provider") != "" {
		k.prompter.warn("the key of PKCS11Provider can only be used through an SSH agent (ssh-add -s). %s", skippedKeyWarning)
	}
	o.keys = k.filterUsable(h, ids)
	if reuseLogin && len(o.keys) == 0 { // return a retryable error and not a RefusedError, because the user may add the key to the agent again
		err = lang.New("%s: your agent does not have %s any more", resume.ErrKey, ssh.FingerprintSHA256(underlyingKey(last.key)))
	}
	return o, done, err
}

// keyOffer tracks the keys offered during one SSH handshake. If the requested nickname belongs to a different key,
// the node may ask the client to authenticate again. Each new attempt therefore offers the untried keys first.
type keyOffer struct {
	host       *host // supplies the user name and configuration
	keys       []identity
	used       []identity
	aroundSign func(signer ssh.Signer, sign func() error) error // runs each signature, which may prompt the user
}

// authMethods returns the authentication methods that the configuration allows, in order of preference.
func (o *keyOffer) authMethods() []ssh.AuthMethod {
	c, order := o.host.config, "publickey,keyboard-interactive"
	if preferred := c.get("preferredauthentications"); preferred != "" {
		order = preferred
	}
	var methods []ssh.AuthMethod
	for name := range strings.SplitSeq(order, ",") {
		switch {
		case name == "publickey":
			methods = append(methods, ssh.PublicKeysCallback(o.signers))
		case name == "keyboard-interactive" && !c.isOff("kbdinteractiveauthentication") && !c.isOn("batchmode"):
			methods = append(methods, ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
				return make([]string, len(questions)), nil // nodes send no questions; see sshfront/keychoice.go
			}))
		}
	}
	return methods
}

func (o *keyOffer) signers() ([]ssh.Signer, error) {
	var fresh, used []ssh.Signer
	for _, id := range o.keys {
		if indexOfKey(o.used, id.public) >= 0 {
			used = append(used, trackingSigner{id, o})
		} else {
			fresh = append(fresh, trackingSigner{id, o})
		}
	}
	return append(fresh, used...), nil
}

// trackingSigner is an ssh.Signer that records each use of its key in a keyOffer.
type trackingSigner struct {
	identity
	offer *keyOffer
}

// PublicKey implements ssh.Signer.
func (s trackingSigner) PublicKey() ssh.PublicKey { return s.public }

// Sign implements ssh.Signer.
func (s trackingSigner) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	return s.SignWithAlgorithm(r, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (s trackingSigner) SignWithAlgorithm(r io.Reader, data []byte, algorithm string) (signature *ssh.Signature, _ error) {
	s.offer.used = append(s.offer.used, s.identity)
	err := s.offer.aroundSign(s.signer, func() (err error) {
		signature, err = sign(s.signer, r, data, algorithm)
		return err
	})
	return signature, err
}
