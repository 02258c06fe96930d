package chat

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

const maxTries = 3 // for a passphrase

// keyring has the user's keys: those that were named on the command line, those of the agent, and
// those in the usual files. A file with a passphrase is opened only when a node wants its key. The
// methods are safe for concurrent use.
type keyring struct {
	ask func(question string) (string, error) // for a passphrase

	mu     sync.Mutex
	asking sync.Mutex // one question at a time; taken before mu
	files  []*fileKey // in the order in which they are offered
	first  []byte     // the key that logged in last, which is offered first
	named  int        // how many of files were named on the command line
	only   bool       // of the agent's keys, only those in files count
	sealed bool       // nothing can be asked any more, because the terminal shows the chat
}

// fileKey is a key in a file. It is an ssh.Signer.
type fileKey struct {
	ring   *keyring
	path   string
	data   []byte
	public ssh.PublicKey
	signer ssh.Signer // nil until it is opened
	closed error      // why it is not going to be

	agentOnly bool // only the public key is known
}

var errPassphrase = errors.New("wrong passphrase")

// load reads a key file. A file that does not exist is an error only if the user has named it.
// If only the public key can be read, as with a hardware token, the file selects that key in the agent.
func (k *keyring) load(path string, named bool) error {
	data, readErr := os.ReadFile(path)
	signer, err := ssh.ParsePrivateKey(data)
	f := &fileKey{ring: k, path: path, data: data, signer: signer}
	var locked *ssh.PassphraseMissingError
	switch {
	case err == nil:
		f.public = f.signer.PublicKey()
	case errors.As(err, &locked):
		if f.public = locked.PublicKey; f.public == nil {
			f.public = publicIn(path + ".pub")
		}
		if f.public == nil && named {
			return fmt.Errorf("%s has a passphrase, and %s.pub is missing", path, path)
		}
	default:
		f.agentOnly = true
		if f.public = publicIn(path); f.public == nil {
			f.public = publicIn(path + ".pub")
		}
	}
	switch {
	case f.public == nil && !named:
		return nil
	case f.public == nil && readErr != nil:
		return fmt.Errorf("%s cannot be read: %w", path, readErr)
	case f.public == nil:
		return fmt.Errorf("%s is not a key that can be used here; the agent may have it", path)
	}
	if i := slices.IndexFunc(k.files, func(o *fileKey) bool { return same(o.public, f.public) }); i >= 0 {
		if k.files[i].agentOnly {
			k.files[i] = f
		}
		return nil
	}
	k.files = append(k.files, f)
	if named {
		k.named++
	}
	return nil
}

func publicIn(path string) ssh.PublicKey {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(data)
	if err != nil {
		return nil
	}
	return key
}

func same(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

// seal records that nothing can be asked any more.
func (k *keyring) seal() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sealed = true
}

// PublicKey implements ssh.Signer.
func (f *fileKey) PublicKey() ssh.PublicKey { return f.public }

// Sign implements ssh.Signer.
func (f *fileKey) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	return f.SignWithAlgorithm(r, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (f *fileKey) SignWithAlgorithm(r io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	signer, err := f.open()
	if err != nil {
		return nil, err
	}
	if s, ok := signer.(ssh.AlgorithmSigner); ok {
		return s.SignWithAlgorithm(r, data, algorithm)
	}
	return signer.Sign(r, data)
}

// open returns the private key, and asks for the passphrase if it is not known yet.
func (f *fileKey) open() (ssh.Signer, error) {
	f.ring.asking.Lock()
	defer f.ring.asking.Unlock()
	if f.signer != nil || f.closed != nil {
		return f.signer, f.closed
	}
	for range maxTries {
		text, err := f.ring.ask("Passphrase for " + f.path + ": ")
		if err != nil {
			return nil, err
		}
		if signer, err := ssh.ParsePrivateKeyWithPassphrase(f.data, []byte(text)); err == nil {
			f.signer = signer
			return signer, nil
		}
	}
	f.closed = fmt.Errorf("%w for %s", errPassphrase, f.path)
	return nil, f.closed
}

// all returns the keys in the order in which they are offered. Those of the agent are asked for
// each time, because the agent may have been started again.
func (k *keyring) all(dialAgent func() (io.ReadWriteCloser, error)) (keys []ssh.Signer, done func()) {
	done = func() {}
	var fromAgent []ssh.Signer
	if conn, err := dialAgent(); err == nil {
		done = func() { conn.Close() }
		fromAgent, _ = agent.NewClient(conn).Signers()
	}
	k.asking.Lock()
	defer k.asking.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	add := func(s ssh.Signer) {
		if !slices.ContainsFunc(keys, func(o ssh.Signer) bool { return same(o.PublicKey(), s.PublicKey()) }) {
			keys = append(keys, s)
		}
	}
	inFiles := func(s ssh.Signer) bool {
		return slices.ContainsFunc(k.files, func(f *fileKey) bool { return same(f.public, s.PublicKey()) })
	}
	for _, f := range k.files[:k.named] {
		if i := slices.IndexFunc(fromAgent, func(s ssh.Signer) bool { return same(f.public, s.PublicKey()) }); i >= 0 {
			add(fromAgent[i]) // it needs no passphrase
		}
		if f.signer != nil || !k.sealed && !f.agentOnly {
			add(f)
		}
	}
	for _, s := range fromAgent {
		if !k.only || inFiles(s) {
			add(s)
		}
	}
	for _, f := range k.files[k.named:] {
		if f.signer != nil || !k.sealed && !f.agentOnly {
			add(f)
		}
	}
	slices.SortStableFunc(keys, func(a, b ssh.Signer) int { return k.rank(a) - k.rank(b) })
	return keys, done
}

func (k *keyring) rank(s ssh.Signer) int {
	if bytes.Equal(s.PublicKey().Marshal(), k.first) {
		return 0
	}
	return 1
}

// offer is how the keys are offered in one handshake. A node whose name belongs to another user's
// key may ask for another one. So each time the keys that were used already come last.
type offer struct {
	keys   []ssh.Signer
	used   [][]byte
	signs  func()      // called before each signature, for which the user may be asked
	signed func(error) // called after it
}

// usedKey records that the key was used.
type usedKey struct {
	ssh.Signer
	offer *offer
}

func (o *offer) signers() ([]ssh.Signer, error) {
	var fresh, used []ssh.Signer
	for _, k := range o.keys {
		if slices.ContainsFunc(o.used, func(b []byte) bool { return bytes.Equal(b, k.PublicKey().Marshal()) }) {
			used = append(used, usedKey{k, o})
		} else {
			fresh = append(fresh, usedKey{k, o})
		}
	}
	return append(fresh, used...), nil
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (k usedKey) SignWithAlgorithm(r io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	k.offer.used = append(k.offer.used, k.PublicKey().Marshal())
	k.offer.signs()
	var sig *ssh.Signature
	var err error
	if s, ok := k.Signer.(ssh.AlgorithmSigner); ok {
		sig, err = s.SignWithAlgorithm(r, data, algorithm)
	} else {
		sig, err = k.Signer.Sign(r, data)
	}
	k.offer.signed(err)
	return sig, err
}

// succeeded records which key has logged in, so that the next node is offered it first.
func (k *keyring) succeeded(o *offer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := len(o.used); n > 0 {
		k.first = o.used[n-1]
	}
}

// checkNamed returns an error if a key that the user has named cannot be offered. Otherwise another
// key would log in, as another user.
func (k *keyring) checkNamed(dialAgent func() (io.ReadWriteCloser, error)) error {
	keys, done := k.all(dialAgent)
	defer done()
	for _, f := range k.files[:k.named] {
		if !slices.ContainsFunc(keys, func(s ssh.Signer) bool { return same(s.PublicKey(), f.public) }) {
			return fmt.Errorf("%s can only be used through an SSH agent, and no agent has that key", f.path)
		}
	}
	return nil
}
