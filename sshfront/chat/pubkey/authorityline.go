package pubkey

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
)

const authorityLineHint = `An authority's line is for the team file: alice cert-authority,principals="alice@example.org" ssh-ed25519 AAAA...`

// principalsOption matches a well-formed option. A principal with undecodable bytes could never match a certificate.
var principalsOption = regexp.MustCompile(`^(?i:principals)="((?:\\"|[^"\x{FFFD}])*)"$`)

// authorityPairs returns one key for each principal of a cert-authority line. k, pub and options are the parsed line.
// The result is empty for any other line, and for an unusable authority. As with sshd, the line must have one principals
// option in quotes, and principals are compared exactly.
func authorityPairs(k Key, pub ssh.PublicKey, options []string) (pairs []Key) {
	at := slices.Index(k.options, "principals")
	if at < 0 || slices.Contains(k.options[at+1:], "principals") || !k.isAuthority() || k.Certificate != "" || k.unusableReason != "" {
		return nil
	}
	m := principalsOption.FindStringSubmatch(options[at])
	if m == nil {
		return nil
	}
	for principal := range strings.SplitSeq(strings.ReplaceAll(m[1], `\"`, `"`), ",") {
		if principal != "" {
			pairs = append(pairs, Key{
				Print: PairFingerprint(pub, principal), Comment: PairNote(pub, principal), Principal: principal, options: k.options,
			})
		}
	}
	return pairs
}

// IsListedAuthority reports whether the allowlist has a fingerprint as a pair of an authority and a principal. It goes
// by the entry's note, which any key's comment can imitate, so it must not decide on access.
func IsListedAuthority(st *fsm.State, key id.Fingerprint) bool {
	return IsListedPair(st, key)
}

func (k Key) isAuthority() bool { return slices.Contains(k.options, "cert-authority") }

// acceptAuthority makes Check accept a pair of an authority and a principal. Only a line with a name can list a pair.
func (k *Key) acceptAuthority() {
	if k.Principal != "" {
		k.options = slices.DeleteFunc(slices.Clone(k.options), func(name string) bool { return name == "cert-authority" || name == "principals" })
	}
}
