package pubkey

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

// A key of a type that cannot log in gets a fingerprint even if the SSH library does not know the type. Its line then
// gets a warning, and does not invalidate its whole file.

// LoginAlgorithms returns the signature algorithms with which a client can log in.
func LoginAlgorithms() []string {
	return []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoMLDSA44Ed25519, ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256,
		ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
		ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
	}
}

// isLoginType reports whether keys or certificates of a type can log in.
func isLoginType(kind string) bool {
	base, _, _ := strings.Cut(kind, certificateSuffix)
	if kind == ssh.CertAlgoMLDSA44Ed25519 { // its name has another suffix
		base = ssh.KeyAlgoMLDSA44Ed25519
	}
	return base == ssh.KeyAlgoRSA || slices.Contains(LoginAlgorithms(), base) || slices.Contains(LoginAlgorithms(), base+"@openssh.com")
}

const certificateSuffix = "-cert-v01@openssh.com"

// opaqueKey is an ssh.PublicKey that has a fingerprint and verifies nothing.
type opaqueKey struct {
	kind string
	data []byte
}

func (k opaqueKey) Type() string    { return k.kind }
func (k opaqueKey) Marshal() []byte { return k.data }

func (k opaqueKey) Verify([]byte, *ssh.Signature) error {
	return errors.New(k.kind + " is not supported")
}

// field is the first length-prefixed field of an encoding, and the bytes after it.
type field struct {
	Value string
	Rest  []byte `ssh:"rest"`
}

// typeName matches the name of any key type (RFC 4251, section 6).
var typeName = regexp.MustCompile(`^[\w@.-]{1,64}$`)

// parseWireKey parses a key or certificate in the SSH wire format. It returns nil if data is neither, or is damaged.
func parseWireKey(data []byte) ssh.PublicKey {
	if pub, err := ssh.ParsePublicKey(data); err == nil {
		return pub
	}
	var kind field
	if ssh.Unmarshal(data, &kind) != nil || !typeName.MatchString(kind.Value) || isLoginType(kind.Value) {
		return nil
	}
	if !strings.Contains(kind.Value, "-cert") && !isWholeFields(kind.Rest) { // a certificate also has fields without a length
		return nil
	}
	return opaqueKey{kind: kind.Value, data: data}
}

// isWholeFields reports whether data consists of one or more length-prefixed fields. A key that is cut short does not.
func isWholeFields(data []byte) bool {
	for next := (field{Rest: data}); ssh.Unmarshal(next.Rest, &next) == nil; {
		if len(next.Rest) == 0 {
			return true
		}
	}
	return false
}

// typeAndData matches the two words of a key in a line of authorized_keys.
var typeAndData = regexp.MustCompile(`(\S+) +(AAAA\S+)`)

// placeholderKey is a valid key that takes the place of an opaqueKey while the library parses the rest of its line.
const placeholderKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// parseKeyLine returns the key, comment and options of one line of authorized_keys. The key is nil if the line is
// invalid.
func parseKeyLine(line string) (pub ssh.PublicKey, comment string, options []string) {
	pub, comment, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
	if err == nil {
		return pub, comment, options
	}
	m := typeAndData.FindStringSubmatch(line)
	if m == nil {
		return nil, "", nil
	}
	pub = decodeBase64Key(m[2:])
	if pub == nil || pub.Type() != m[1] {
		return nil, "", nil
	}
	_, comment, options, _, err = ssh.ParseAuthorizedKey([]byte(strings.Replace(line, m[0], placeholderKey, 1)))
	if err != nil {
		return nil, "", nil
	}
	return pub, comment, options
}
