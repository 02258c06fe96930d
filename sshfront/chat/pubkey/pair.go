package pubkey

import (
	"crypto/sha256"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
)

// PairFingerprint returns the fingerprint of a pair. It cannot be a key's fingerprint, because the hashed bytes begin
// with a name that is not a key type. The state stores the result, so the encoding must never change.
func PairFingerprint(authority ssh.PublicKey, principal string) id.Fingerprint {
	sum := sha256.Sum256(ssh.Marshal(struct {
		Prefix    string
		Authority []byte
		Principal string
	}{"principal@moniker", authority.Marshal(), principal}))
	return id.Fingerprint("SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:]))
}

// PairNote returns the description of a pair that the allowlist stores. A long principal is shortened, so that the
// authority fits into fsm.MaxNote.
func PairNote(authority ssh.PublicKey, principal string) string {
	suffix := " by authority " + ssh.FingerprintSHA256(authority)
	if room := fsm.MaxNote - len(suffix); len(principal) > room {
		principal = strings.ToValidUTF8(principal[:room-len("...")], "") + "..."
	}
	return principal + suffix
}

var notePattern = regexp.MustCompile(`^(.+) by authority (SHA256:[A-Za-z0-9+/]{43})$`)

// IsListedPair reports whether a key is a pair on the allowlist. It goes by the note, so it must not decide on access.
func IsListedPair(st *fsm.State, key id.Fingerprint) bool {
	entry, _ := st.Listing(key)
	return notePattern.MatchString(entry.Note)
}

// HasListedPair reports whether a user has a pair on the allowlist. It must not decide on access either.
func HasListedPair(st *fsm.State, who id.Identity) bool {
	return slices.ContainsFunc(st.ListedKeysOf(who), func(key id.Fingerprint) bool { return IsListedPair(st, key) })
}

// ParsePairNote returns the principal and the authority's fingerprint in a result of PairNote. It returns false for the
// note of an ordinary key.
func ParsePairNote(note string) (principal, authority string, ok bool) {
	m := notePattern.FindStringSubmatch(note)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}
