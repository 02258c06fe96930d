// Package authority decides whom an SSH user certificate logs in as.
//
// The team file lists pairs of a certificate authority and a principal. Each pair has a fingerprint, and the state
// stores it as one more key of the user. Ownership, removal, bans and the audit log therefore need no rules for
// certificates. Resolve checks a certificate and finds its pair. It follows sshd(8), but refuses all critical
// options instead of enforcing them.
package authority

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

// Fingerprint returns the fingerprint of a pair. It cannot be a key's fingerprint, because the hashed bytes begin with
// a name that is not a key type. The state stores the result, so the encoding must never change.
func Fingerprint(authority ssh.PublicKey, principal string) id.Fingerprint {
	sum := sha256.Sum256(ssh.Marshal(struct {
		Prefix    string
		Authority []byte
		Principal string
	}{"principal@moniker", authority.Marshal(), principal}))
	return id.Fingerprint("SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:]))
}

// Note returns the description of a pair that the allowlist stores. A long principal is shortened, so that the
// authority fits into fsm.MaxNote.
func Note(authority ssh.PublicKey, principal string) string {
	suffix := " by authority " + ssh.FingerprintSHA256(authority)
	if room := fsm.MaxNote - len(suffix); len(principal) > room {
		principal = strings.ToValidUTF8(principal[:room-len("...")], "") + "..."
	}
	return principal + suffix
}

var notePattern = regexp.MustCompile(`^(.+) by authority (SHA256:[A-Za-z0-9+/]{43})$`)

// IsListed reports whether a key is a pair on the allowlist. It goes by the note, so it must not decide on access.
func IsListed(st *fsm.State, key id.Fingerprint) bool {
	entry, _ := st.Listing(key)
	return notePattern.MatchString(entry.Note)
}

// IsListedFor reports whether a user has a pair on the allowlist. It must not decide on access either.
func IsListedFor(st *fsm.State, who id.Identity) bool {
	return slices.ContainsFunc(st.ListedKeysOf(who), func(key id.Fingerprint) bool { return IsListed(st, key) })
}

// ParseNote returns the principal and the authority's fingerprint in a result of Note. It returns false for the note of
// an ordinary key.
func ParseNote(note string) (principal, authority string, ok bool) {
	m := notePattern.FindStringSubmatch(note)
	if m == nil {
		return "", "", false
	}
	return m[1], m[2], true
}
