package sshclient

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"moniker/sshfront/text/lang"
)

const (
	maxKeyFileSize        = 1 << 20
	maxPassphraseAttempts = 3
)

var errPassphrase error = lang.New("wrong passphrase")

// keyFile is an ssh.Signer for a key file given with IdentityFile or -i. An encrypted key is decrypted only when a
// node requests a signature. A file with only a public key selects the matching key in the agent.
type keyFile struct {
	path           string
	public         ssh.PublicKey // nil if the public key is unknown
	unusableErr    error         // why the file cannot be used for signing; set only for problems that would also stop OpenSSH
	unsupportedErr error         // why this package cannot sign with the file although OpenSSH can
	prompter       *prompter

	mu         sync.Mutex // held during the passphrase prompt
	data       []byte
	signer     ssh.Signer // nil until the key is decrypted
	decryptErr error      // set once decryption has failed permanently
}

// loadKeyFile reads a key file. Like ssh, it takes the public key from the file itself, from FILE.pub, or from the
// private key, in that order.
func loadKeyFile(path string, user *prompter) *keyFile {
	f := &keyFile{path: path, prompter: user}
	f.public = readPublicKey(path)
	if f.public == nil {
		f.public = readPublicKey(path + ".pub")
	}
	var readErr, err error
	f.data, readErr = readFile(path, maxKeyFileSize)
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
	case isDSAKey(f.public):
		f.unusableErr = lang.New("%s is a DSA key, which cannot log in", path)
	case block == nil && f.public != nil:
		f.unusableErr = lang.New("%s can only be used through an SSH agent, and no agent has that key", path)
	case readErr != nil:
		f.unusableErr = lang.New("a key file cannot be read: %s", readErr)
	case block == nil:
		f.unusableErr = lang.New("%s is no key in OpenSSH's format", path)
	case hasLoosePermissions(path):
		f.unusableErr = lang.New("%s is not used, because other users have access to it (chmod 600 ends that)", path)
	case own != nil && !keysEqual(own, underlyingKey(f.public)):
		f.unusableErr = lang.New("%s is not used, because %s.pub has another key", path, path)
	case locked != nil && f.public == nil:
		f.unsupportedErr = lang.New("%s has a passphrase, and %s.pub is missing (ssh-keygen -y prints it)", path, path)
	case locked == nil && err != nil, f.public != nil && strings.HasPrefix(f.public.Type(), "sk-"):
		f.unsupportedErr = agentRequiredError(path)
	}
	return f
}

func agentRequiredError(path string) error {
	return lang.New("%s is a kind of key that can only be used through an SSH agent (ssh-add), and no agent has it", path)
}

// readPublicKey returns the first public key or certificate in a file, or nil.
func readPublicKey(path string) ssh.PublicKey {
	data, _ := readFile(path, maxKeyFileSize)
	for line := range strings.Lines(string(data)) {
		if key := parseKey(splitFields(line)); key != nil {
			return key
		}
	}
	return nil
}

// readUserCertificate returns the user certificate in FILE or FILE.pub, or nil.
func readUserCertificate(path string) ssh.PublicKey {
	for _, path := range []string{path, path + ".pub"} {
		if cert, ok := readPublicKey(path).(*ssh.Certificate); ok && cert.CertType == ssh.UserCert {
			return cert
		}
	}
	return nil
}

// needsPassphrase reports whether signing needs the passphrase.
func (f *keyFile) needsPassphrase() bool {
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
	signer, err := f.decrypt()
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

// decrypt returns the private key, prompting for the passphrase if the key is still encrypted.
func (f *keyFile) decrypt() (ssh.Signer, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.signer != nil || f.decryptErr != nil {
		return f.signer, f.decryptErr
	}
	for range maxPassphraseAttempts {
		text, err := f.prompter.askSecret(f.prompter.lang.Text("Passphrase for %s: ", f.path))
		if err != nil {
			return nil, err
		}
		switch signer, err := ssh.ParsePrivateKeyWithPassphrase(f.data, []byte(text)); {
		case err == nil:
			f.signer = signer
			return signer, nil
		case text != "" && !errors.Is(err, x509.IncorrectPasswordError): // for example, an unsupported cipher
			f.decryptErr = agentRequiredError(f.path)
			return nil, f.decryptErr
		}
	}
	f.decryptErr = lang.New("%s for %s", errPassphrase, f.path)
	return nil, f.decryptErr
}
