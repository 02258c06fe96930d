package pubkey

import (
	"errors"
	"regexp"
	"strings"

	"golang.org/x/crypto/ssh"
)

// The SSH library cannot parse a DSA key, or a certificate that contains one. This file finds their fingerprints, so
// that such a line gets a warning and does not invalidate its whole file.

const (
	dsaType           = "ssh-dss"
	dsaFields         = 4 // no other type of key has more
	certificateSuffix = "-cert-v01@openssh.com"
)

// opaqueKey is an ssh.PublicKey that has a fingerprint and verifies nothing.
type opaqueKey struct {
	kind  string
	data  []byte
	inner ssh.PublicKey // the key inside a certificate; nil for a plain key
}

func (k opaqueKey) Type() string    { return k.kind }
func (k opaqueKey) Marshal() []byte { return k.data }

func (opaqueKey) Verify([]byte, *ssh.Signature) error { return errors.New("DSA is not supported") }

// field is the first length-prefixed field of an encoding, and the bytes after it.
type field struct {
	Value string
	Rest  []byte `ssh:"rest"`
}

// parseWireKey parses a key or certificate in the SSH wire format. It returns nil if data is neither.
func parseWireKey(data []byte) ssh.PublicKey {
	if pub, err := ssh.ParsePublicKey(data); err == nil {
		return pub
	}
	var kind field
	if ssh.Unmarshal(data, &kind) != nil {
		return nil
	}
	if kind.Value == dsaType && ssh.Unmarshal(kind.Rest, new(struct{ P, Q, G, Y []byte })) == nil {
		return opaqueKey{kind: dsaType, data: data}
	}
	if inner := keyInDSACertificate(kind.Value, kind.Rest); inner != nil {
		return opaqueKey{kind: kind.Value, data: data, inner: inner}
	}
	return nil
}

// keyInDSACertificate returns the key inside a certificate, given the certificate's type and the fields after it. It
// returns nil unless the certificate is complete, and its key or its authority is a DSA key.
func keyInDSACertificate(kind string, fields []byte) ssh.PublicKey {
	kind, isCertificate := strings.CutSuffix(kind, certificateSuffix)
	var nonce field
	if !isCertificate || strings.HasSuffix(kind, certificateSuffix) || ssh.Unmarshal(fields, &nonce) != nil {
		return nil
	}
	if strings.HasPrefix(kind, "sk-") {
		kind += "@openssh.com"
	}
	var inner ssh.PublicKey
	next := nonce
	for i := 0; inner == nil; i++ { // The key ends at the first field that completes it.
		if i == dsaFields || ssh.Unmarshal(next.Rest, &next) != nil {
			return nil
		}
		inner = parseWireKey(ssh.Marshal(field{kind, nonce.Rest[:len(nonce.Rest)-len(next.Rest)]}))
	}
	var rest struct {
		Serial                                              uint64
		Type                                                uint32
		ID, Principals                                      []byte
		ValidAfter, ValidBefore                             uint64
		Options, Extensions, Reserved, Authority, Signature []byte
	}
	var authorityType field
	if ssh.Unmarshal(next.Rest, &rest) != nil || ssh.Unmarshal(rest.Authority, &authorityType) != nil {
		return nil
	}
	if kind != dsaType && authorityType.Value != dsaType {
		return nil
	}
	return inner
}

// typeAndData matches the two words of a key in a line of authorized_keys.
var typeAndData = regexp.MustCompile(`(\S+) +(AAAA\S+)`)

// placeholderKey is a valid key that takes the place of a DSA key while the library parses the rest of its line.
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
