package sshclient

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/lang"
)

const (
	maxKeyFile = 1 << 20
	maxTries   = 3 // for a passphrase
)

var errPassphrase error = lang.New("wrong passphrase")

// keyFile is a file of IdentityFile or -i. It is an ssh.Signer. A file with a passphrase is opened only when
// a node wants its key. If only its public key is known, it selects that key in the agent.
type keyFile struct {
	path    string
	public  ssh.PublicKey // nil if it is not known
	ignored error         // why ssh does not sign with it either
	foreign error         // why only ssh can sign with it
	user    *prompter

	mu     sync.Mutex // held while the user is asked
	data   []byte
	signer ssh.Signer // nil until it is opened
	closed error      // why it is not going to be
}

// loadKeyFile reads a key file. As with ssh, the public key is that of the file itself, of FILE.pub, or of the private key.
func loadKeyFile(path string, user *prompter) *keyFile {
	f := &keyFile{path: path, user: user}
	f.public = publicIn(path)
	if f.public == nil {
		f.public = publicIn(path + ".pub")
	}
	var readErr, err error
	f.data, readErr = readFile(path, maxKeyFile)
	f.signer, err = ssh.ParsePrivateKey(f.data)
	var own ssh.PublicKey
	var locked *ssh.PassphraseMissingError
	if err == nil {
		own = f.signer.PublicKey()
	} else if errors.As(err, &locked) {
		own = locked.PublicKey
	}
	if f.public == nil {
		f.public = own
	}
	switch block, _ := pem.Decode(f.data); {
	case block == nil && f.public != nil:
		f.ignored = lang.New("%s can only be used through an SSH agent, and no agent has that key", path)
	case readErr != nil:
		f.ignored = lang.New("a key file cannot be read: %s", readErr)
	case block == nil:
		f.ignored = lang.New("%s is no key in OpenSSH's format", path)
	case othersMayRead(path):
		f.ignored = lang.New("%s is not used, because other users have access to it (chmod 600 ends that)", path)
	case own != nil && !same(own, bare(f.public)):
		f.ignored = lang.New("%s is not used, because %s.pub has another key", path, path)
	case locked != nil && f.public == nil:
		f.foreign = lang.New("%s has a passphrase, and %s.pub is missing (ssh-keygen -y prints it)", path, path)
	case locked == nil && err != nil, f.public != nil && strings.HasPrefix(f.public.Type(), "sk-"):
		f.foreign = onlyInAgent(path)
	}
	return f
}

func onlyInAgent(path string) error {
	return lang.New("%s is a kind of key that can only be used through an SSH agent (ssh-add), and no agent has it", path)
}

// publicIn returns the first public key or certificate in a file, or nil.
func publicIn(path string) ssh.PublicKey {
	data, _ := readFile(path, maxKeyFile)
	for line := range strings.Lines(string(data)) {
		if key := parseKey(fields(line)); key != nil {
			return key
		}
	}
	return nil
}

// certificateIn returns the user certificate in FILE or FILE.pub, or nil.
func certificateIn(path string) ssh.PublicKey {
	for _, path := range []string{path, path + ".pub"} {
		if cert, ok := publicIn(path).(*ssh.Certificate); ok && cert.CertType == ssh.UserCert {
			return cert
		}
	}
	return nil
}

// locked reports whether signing needs the passphrase.
func (f *keyFile) locked() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.signer == nil
}

// PublicKey implements ssh.Signer.
func (f *keyFile) PublicKey() ssh.PublicKey { return f.public }

// Sign implements ssh.Signer.
func (f *keyFile) Sign(r io.Reader, data []byte) (*ssh.Signature, error) {
	return f.SignWithAlgorithm(r, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (f *keyFile) SignWithAlgorithm(r io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	signer, err := f.open()
	if err != nil {
		return nil, err
	}
	return sign(signer, r, data, algorithm)
}

func sign(signer ssh.Signer, r io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	if s, ok := signer.(ssh.AlgorithmSigner); ok {
		return s.SignWithAlgorithm(r, data, algorithm)
	}
	return signer.Sign(r, data)
}

// open returns the private key, and asks for the passphrase if it is not known yet.
func (f *keyFile) open() (ssh.Signer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.signer != nil || f.closed != nil {
		return f.signer, f.closed
	}
	for range maxTries {
		text, err := f.user.AskSecret(f.user.lang.Text("Passphrase for %s: ", f.path))
		if err != nil {
			return nil, err
		}
		switch signer, err := ssh.ParsePrivateKeyWithPassphrase(f.data, []byte(text)); {
		case err == nil:
			f.signer = signer
			return signer, nil
		case text != "" && !errors.Is(err, x509.IncorrectPasswordError): // such as a cipher that is not known here
			f.closed = onlyInAgent(f.path)
			return nil, f.closed
		}
	}
	f.closed = lang.New("%s for %s", errPassphrase, f.path)
	return nil, f.closed
}
