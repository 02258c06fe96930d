package transport

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

const (
	tokenPrefix   = "monik1"
	checksumSize  = 3 // bytes of checksum after the secret
	maxTokenID    = 32
	maxTokenText  = 128
	tokenIDRandom = 8
)

// JoinToken allows one node to join. Anyone who has its text can use it. The cluster stores
// only its ID and Key. A JoinToken prints as its ID, so that the secret does not end up in a
// log. Text returns the form that the operator copies to the new node.
type JoinToken struct {
	ID     string
	Secret [32]byte
}

// NewJoinToken creates a token from 40 bytes of rand.
func NewJoinToken(rand io.Reader) (JoinToken, error) {
	var b [tokenIDRandom + 32]byte
	if _, err := io.ReadFull(rand, b[:]); err != nil {
		return JoinToken{}, fmt.Errorf("create a join token: %w", err)
	}
	t := JoinToken{ID: hex.EncodeToString(b[:tokenIDRandom])}
	copy(t.Secret[:], b[tokenIDRandom:])
	return t, nil
}

// ParseJoinToken parses the result of Text. Surrounding space is ignored. A checksum detects
// mistyped and incomplete tokens without asking a cluster.
func ParseJoinToken(text string) (JoinToken, error) {
	text = strings.TrimSpace(text)
	if len(text) > maxTokenText {
		return JoinToken{}, errors.New("not a join token: the text is too long")
	}
	parts := strings.Split(text, ".")
	if len(parts) != 3 || parts[0] != tokenPrefix || checkTokenID(parts[1]) != nil {
		return JoinToken{}, fmt.Errorf("not a join token: it must look like %s.ID.SECRET", tokenPrefix)
	}
	t := JoinToken{ID: parts[1]}
	tail, err := base64.RawURLEncoding.Strict().DecodeString(parts[2])
	if err != nil || len(tail) != len(t.Secret)+checksumSize || strings.ContainsAny(parts[2], "\r\n") {
		return JoinToken{}, errors.New("the join token is mistyped or incomplete. Copy all of it")
	}
	copy(t.Secret[:], tail)
	if string(t.checksum()) != string(tail[len(t.Secret):]) {
		return JoinToken{}, errors.New("the join token is mistyped: its checksum is wrong")
	}
	return t, nil
}

// Text returns the whole token including its secret: monik1.ID.SECRET, where SECRET is
// base64url and ends with a checksum.
func (t JoinToken) Text() string {
	tail := append(t.Secret[:len(t.Secret):len(t.Secret)], t.checksum()...)
	return tokenPrefix + "." + t.ID + "." + base64.RawURLEncoding.EncodeToString(tail)
}

// Key returns the MAC key that is derived from the token's secret and stored by the cluster. The key lets the cluster
// verify that a node knows the token, but does not reveal the secret.
func (t JoinToken) Key() [32]byte {
	mac := hmac.New(sha256.New, t.Secret[:])
	mac.Write([]byte("moniker join key v1"))
	return [32]byte(mac.Sum(nil))
}

// String returns the ID without the secret.
func (t JoinToken) String() string { return "join token " + t.ID }

// GoString returns the same as String, so that %#v does not reveal the secret.
func (t JoinToken) GoString() string { return t.String() }

func (t JoinToken) checksum() []byte {
	sum := sha256.Sum256(append([]byte("moniker join token "+t.ID+"\x00"), t.Secret[:]...))
	return sum[:checksumSize]
}

func checkTokenID(id string) error {
	if id == "" || len(id) > maxTokenID {
		return fmt.Errorf("a token ID must have 1 to %d characters", maxTokenID)
	}
	for _, r := range []byte(id) {
		if (r < 'a' || r > 'z') && (r < '0' || r > '9') {
			return fmt.Errorf("token ID %q: only a-z and 0-9 are allowed", id)
		}
	}
	return nil
}

// HideSecrets redacts the secrets of all join tokens in text, but leaves their IDs. It also redacts tokens that are
// mistyped or lack their prefix.
func HideSecrets(text string) string {
	secret := regexp.MustCompile(`(?i)(` + tokenPrefix + `\.[^\s.]*)\.[^\s'"]+|\.[\w-]{40,}`)
	return secret.ReplaceAllString(text, "${1}...")
}
