package sshclient

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"moniker/sshfront/lang"
	"moniker/sshfront/resume"
)

// withoutKey ends the warning about a key that ssh may log in with.
var withoutKey = lang.New("Without it, you may be another user than with ssh.")

// keyring has the user's keys. A node knows a user by the first key that is offered, so their order
// is that of ssh. The methods are safe for concurrent use.
type keyring struct {
	named string // the file of -i; may be ""
	user  *prompter

	mu    sync.Mutex
	files map[string]*keyFile // by path; each is read once, so that a passphrase is asked for once
	last  login
}

// login is how a node has let the user in.
type login struct {
	host *host
	key  ssh.PublicKey // nil for a guest
}

// identity is a key or a certificate that may be offered.
type identity struct {
	public ssh.PublicKey
	signer ssh.Signer // nil if there is none
	file   *keyFile   // nil unless it comes from a key file
}

func (k *keyring) file(path string) *keyFile {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.files[path] == nil {
		k.files[path] = loadKeyFile(path, k.user)
	}
	return k.files[path]
}

// agentKeys returns the keys of an agent, which can sign until done is called. They are asked for each
// time, because the agent may have been started again.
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

func indexOf(ids []identity, key ssh.PublicKey) int {
	return slices.IndexFunc(ids, func(id identity) bool { return same(id.public, key) })
}

// candidates returns the identities of a host in order: that of -i, the certificates of CertificateFile,
// the agent's keys that IdentityFile names, the agent's other keys, and the other files.
func (k *keyring) candidates(h *host, inAgent []identity) []identity {
	fromFiles := func(paths ...string) (ids []identity) {
		for _, path := range paths {
			f := k.file(path)
			id := identity{public: f.public, file: f}
			if f.ignored == nil && f.foreign == nil && f.public != nil {
				id.signer = f
			}
			ids = append(ids, id)
			if cert := certificateIn(path + "-cert"); cert != nil && len(h.certs) == 0 {
				ids = append(ids, identity{public: cert})
			}
		}
		return ids
	}
	var first, others []identity
	if k.named != "" {
		first = fromFiles(k.named)
	}
	for _, path := range h.certs {
		if cert := certificateIn(path); cert != nil {
			first = append(first, identity{public: cert})
		}
	}
	files := fromFiles(h.keys...)
	for _, id := range inAgent {
		if i := indexOf(first, id.public); i >= 0 {
			first[i] = id // it needs no passphrase
		} else if i := indexOf(files, id.public); i >= 0 {
			first, files = append(first, id), slices.Delete(files, i, i+1)
		} else if !h.config.on("identitiesonly") {
			others = append(others, id)
		}
	}
	all := slices.Concat(first, others, files)
	for i, id := range all { // a certificate signs with the key in it
		for _, other := range all {
			if all[i].signer == nil && !same(id.public, bare(id.public)) && same(other.public, bare(id.public)) {
				all[i].signer = other.signer
			}
		}
	}
	return all
}

// usable returns the candidates that can sign and that the configuration allows.
func (k *keyring) usable(h *host, candidates []identity) []identity {
	minBits, _ := strconv.Atoi(h.config.get("requiredrsasize"))
	cannotAsk := h.config.on("batchmode") || k.user.settled.Load()
	var ids []identity
	for _, id := range candidates {
		file, inFile := id.signer.(*keyFile)
		switch {
		case id.signer == nil && id.file != nil:
			k.leaveOut(id.file, len(ids) == 0)
		case id.signer == nil, indexOf(ids, id.public) >= 0, shorterThan(minBits, id.public):
		case inFile && cannotAsk && file.locked():
			k.user.warn("%s is not used, because it has a passphrase and ssh_config says BatchMode yes.", file.path)
		case h.config.allows("pubkeyacceptedalgorithms", algorithms(id.public)...) &&
			h.config.allows("pubkeyacceptedkeytypes", algorithms(id.public)...): // its name before OpenSSH 8.5
			ids = append(ids, id)
		}
	}
	return ids
}

// leaveOut reports a file that cannot sign.
func (k *keyring) leaveOut(f *keyFile, isFirst bool) {
	usual := filepath.Base(filepath.Dir(f.path)) == ".ssh" && strings.HasPrefix(filepath.Base(f.path), "id_")
	switch {
	case f.foreign != nil:
		k.user.warn("%s. %s", f.foreign, withoutKey)
	case isFirst && !(usual && errors.Is(f.ignored, fs.ErrNotExist)):
		k.user.warn("%s.", f.ignored)
	}
}

// checkNamed returns an error if the key of -i cannot sign. Otherwise another key would log in, as another user.
func (k *keyring) checkNamed(h *host) error {
	if k.named == "" {
		return nil
	}
	inAgent, done := agentKeys(h.agent)
	defer done()
	switch id := k.candidates(h, inAgent)[0]; {
	case id.file == nil:
		return nil
	case id.signer == nil && id.file.ignored != nil:
		return id.file.ignored
	default:
		return id.file.foreign
	}
}

// offerFor returns what to offer to a host. The caller calls done after the handshake, also after an error. Once the user
// is settled, each node gets the name and the key of the login, whatever its own configuration says.
func (k *keyring) offerFor(h *host) (o *offer, done func(), err error) {
	k.mu.Lock()
	last := k.last
	k.mu.Unlock()
	settled := k.user.settled.Load() && last.host != nil
	if settled {
		h = last.host
	}
	o = &offer{host: h}
	if h.config.off("pubkeyauthentication") || (settled && last.key == nil) {
		return o, func() {}, nil
	}
	inAgent, done := agentKeys(h.agent)
	ids := k.candidates(h, inAgent)
	if settled {
		ids = slices.DeleteFunc(ids, func(id identity) bool { return !same(bare(id.public), bare(last.key)) })
	}
	if h.config.get("pkcs11provider") != "" {
		k.user.warn("the key of PKCS11Provider can only be used through an SSH agent (ssh-add -s). %s", withoutKey)
	}
	o.keys = k.usable(h, ids)
	if settled && len(o.keys) == 0 { // no refusal, because the agent may get it back
		err = lang.New("%s: your agent does not have %s any more", resume.ErrKey, ssh.FingerprintSHA256(bare(last.key)))
	}
	return o, done, err
}

// succeeded records how a node has let the user in.
func (k *keyring) succeeded(o *offer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = login{host: o.host}
	if n := len(o.used); n > 0 {
		k.last.key = o.used[n-1].public
	}
}

// offer is how the keys are offered in one handshake. A node whose name belongs to another user's
// key may ask for another one. So each time the keys that were used already come last.
type offer struct {
	host   *host // whose user and configuration count
	keys   []identity
	used   []identity
	signs  func()      // called before each signature, for which the user may be asked
	signed func(error) // called after it
}

// methods returns the ways to authenticate that the configuration allows, in its order.
func (o *offer) methods() []ssh.AuthMethod {
	c, order := o.host.config, "publickey,keyboard-interactive"
	if preferred := c.get("preferredauthentications"); preferred != "" {
		order = preferred
	}
	var methods []ssh.AuthMethod
	for name := range strings.SplitSeq(order, ",") {
		switch {
		case name == "publickey":
			methods = append(methods, ssh.PublicKeysCallback(o.signers))
		case name == "keyboard-interactive" && !c.off("kbdinteractiveauthentication") && !c.on("batchmode"):
			methods = append(methods, ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
				return make([]string, len(questions)), nil // nodes ask nothing: see sshfront/keychoice.go
			}))
		}
	}
	return methods
}

func (o *offer) signers() ([]ssh.Signer, error) {
	var fresh, used []ssh.Signer
	for _, id := range o.keys {
		if indexOf(o.used, id.public) >= 0 {
			used = append(used, offered{id, o})
		} else {
			fresh = append(fresh, offered{id, o})
		}
	}
	return append(fresh, used...), nil
}

// offered is an ssh.Signer that records its use.
type offered struct {
	identity
	offer *offer
}

// PublicKey implements ssh.Signer.
func (k offered) PublicKey() ssh.PublicKey { return k.public }

// Sign implements ssh.Signer.
func (k offered) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	return k.SignWithAlgorithm(r, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (k offered) SignWithAlgorithm(r io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	k.offer.used = append(k.offer.used, k.identity)
	k.offer.signs()
	signature, err := sign(k.signer, r, data, algorithm)
	k.offer.signed(err)
	return signature, err
}
