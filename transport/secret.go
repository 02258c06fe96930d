package transport

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
)

// SecretID is the ID of a JoinToken that SecretToken has made. NewJoinToken never makes it.
const SecretID = "secret"

// secretRounds makes each guess at a secret cost some milliseconds. It is part of the protocol.
const secretRounds = 1 << 16

// SecretToken returns the token of a secret that all nodes of a cluster share. It is proven as any other
// token, but each side has it from its own configuration, and the cluster stores only its Fingerprint.
func SecretToken(secret string) (JoinToken, error) {
	key, err := pbkdf2.Key(sha256.New, secret, []byte("moniker shared secret v1"), secretRounds, sha256.Size)
	if err != nil {
		return JoinToken{}, err
	}
	return JoinToken{ID: SecretID, Secret: [32]byte(key)}, nil
}

// Fingerprint returns a text by which two tokens can be compared. Unlike Key, it is of no use in a proof.
// It is empty for the zero value.
func (t JoinToken) Fingerprint() string {
	if t.ID == "" {
		return ""
	}
	mac := hmac.New(sha256.New, t.Secret[:])
	mac.Write([]byte("moniker fingerprint v1"))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}
