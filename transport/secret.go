package transport

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
)

// SecretID is the ID of every JoinToken returned by SecretToken. NewJoinToken never generates this ID.
const SecretID = "secret"

// secretRounds is the PBKDF2 iteration count, which makes each guess at a secret take several milliseconds. It is
// part of the protocol.
const secretRounds = 1 << 16

// SecretToken derives a join token from the secret that all nodes of a cluster share. A node proves knowledge of this
// token in the same way as for a one-time token. Unlike a one-time token, it is derived by each node from the node's
// own configuration, and the cluster stores only its Fingerprint. The derivation uses PBKDF2, because an operator may
// choose a guessable secret.
func SecretToken(secret string) (JoinToken, error) {
	key, err := pbkdf2.Key(sha256.New, secret, []byte("moniker shared secret v1"), secretRounds, sha256.Size)
	if err != nil {
		return JoinToken{}, err
	}
	return JoinToken{ID: SecretID, Secret: [32]byte(key)}, nil
}

// Fingerprint returns a digest for comparing tokens. Unlike Key, it cannot be used to authenticate. It is empty for
// the zero value.
func (t JoinToken) Fingerprint() string {
	if t.ID == "" {
		return ""
	}
	mac := hmac.New(sha256.New, t.Secret[:])
	mac.Write([]byte("moniker fingerprint v1"))
	return hex.EncodeToString(mac.Sum(nil)[:16])
}
