package pubkey

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
	"moniker/sshfront/text/safe"
)

// maxPrincipals is OpenSSH's limit for one certificate.
const maxPrincipals = 256

// KeyLockedOut refuses a certificate whose inner key was removed or banned.
var KeyLockedOut = lang.New("The key in your certificate is locked out. Get a certificate for a new key.")

// Pair is a listed pair of an authority and a principal.
type Pair struct {
	Key       id.Fingerprint
	Principal string
	Owner     id.Identity
}

// CertificateFault explains why a certificate counts only as the key inside it.
type CertificateFault struct {
	Cause  *lang.Phrase
	Listed bool  // the certificate names a listed pair, so it was probably meant for this server
	Fields []any // the certificate's CertificateLogFields
}

// ResolveCertificate returns the pair that a certificate logs in as. If the pair is zero, the certificate counts as its
// inner key, which the state knows by the fingerprint inner. The fault then says why, unless the inner key is an
// admitted user's. user is the SSH user name. The caller must verify that the client has the private key.
func ResolveCertificate(view func(func(*fsm.State)), cert *ssh.Certificate, inner id.Fingerprint, user string, now time.Time) (Pair, *CertificateFault) {
	if cause := checkForm(cert); cause != nil {
		return Pair{}, &CertificateFault{Cause: cause, Fields: CertificateLogFields(cert)}
	}
	pairs := pairsOf(cert)
	name, _ := nick.Parse(user)
	var requested id.Identity
	var innerWins, innerRefused bool
	view(func(st *fsm.State) {
		pairs = keepListed(st, pairs)
		requested = st.Lease().Row(name.Key).Owner
		innerWins, innerRefused = judgeInnerKey(st, inner)
	})
	refuse := func(cause *lang.Phrase) (Pair, *CertificateFault) {
		return Pair{}, &CertificateFault{Cause: cause, Listed: len(pairs) > 0, Fields: CertificateLogFields(cert)}
	}
	switch {
	case innerWins:
		return Pair{}, nil
	case len(pairs) == 0:
		return refuse(lang.New("This server does not list your certificate's authority %s for %s.",
			ssh.FingerprintSHA256(cert.SignatureKey), displayCertificateTexts(cert.ValidPrincipals...)))
	case innerRefused:
		return refuse(KeyLockedOut)
	}
	if cause := checkValidity(cert, pairs[0].Principal, now); cause != nil {
		return refuse(cause)
	}
	if i := slices.IndexFunc(pairs, func(p Pair) bool { return p.Owner == requested }); i >= 0 {
		return pairs[i], nil
	}
	if !haveOneOwner(pairs) {
		return refuse(lang.New("Your certificate fits several users. Log in with the nickname of one: ssh NICKNAME@HOST"))
	}
	return pairs[0], nil
}

// VouchesForInnerKey reports whether a certificate is valid, and names a listed pair of the user who owns its inner key.
func VouchesForInnerKey(view func(func(*fsm.State)), cert *ssh.Certificate, inner id.Fingerprint, now time.Time) bool {
	if checkForm(cert) != nil {
		return false
	}
	pairs := pairsOf(cert)
	view(func(st *fsm.State) {
		owner, _ := st.Keys().Who(inner)
		pairs = slices.DeleteFunc(keepListed(st, pairs), func(p Pair) bool { return p.Owner != owner })
	})
	return len(pairs) > 0 && checkValidity(cert, pairs[0].Principal, now) == nil
}

// PairNamedBy returns the pair that an operator means by a certificate, even if the certificate is invalid or the pair
// is no longer listed. It returns false if the inner key is an admitted user's, or if the pairs do not have exactly one
// owner.
func PairNamedBy(st *fsm.State, cert *ssh.Certificate, inner id.Fingerprint) (id.Fingerprint, bool) {
	pairs := keepListed(st, pairsOf(cert))
	if len(pairs) == 0 {
		pairs = keepOwned(st, pairsOf(cert))
	}
	if wins, _ := judgeInnerKey(st, inner); wins || !haveOneOwner(pairs) {
		return "", false
	}
	return pairs[0].Key, true
}

func haveOneOwner(pairs []Pair) bool {
	return len(pairs) > 0 && !slices.ContainsFunc(pairs, func(p Pair) bool { return p.Owner != pairs[0].Owner })
}

func pairsOf(cert *ssh.Certificate) (pairs []Pair) {
	for _, principal := range cert.ValidPrincipals {
		pairs = append(pairs, Pair{Key: PairFingerprint(cert.SignatureKey, principal), Principal: principal})
	}
	return pairs
}

// keepListed returns the pairs that are on the allowlist, with their owners. A weak authority has no such pair, because
// the team file cannot list it.
func keepListed(st *fsm.State, pairs []Pair) (listed []Pair) {
	for _, p := range pairs {
		if _, ok := st.Listing(p.Key); ok {
			p.Owner, _ = st.Keys().Who(p.Key)
			listed = append(listed, p)
		}
	}
	return listed
}

// keepOwned returns the pairs that are or were a user's keys, with their owners.
func keepOwned(st *fsm.State, pairs []Pair) (owned []Pair) {
	for _, p := range pairs {
		p.Owner, _ = st.Keys().Who(p.Key)
		if _, ok := st.Users().Get(p.Owner); ok {
			owned = append(owned, p)
		}
	}
	return owned
}

// judgeInnerKey reports whether a key is an admitted user's, and whether it was revoked or banned.
func judgeInnerKey(st *fsm.State, key id.Fingerprint) (wins, refused bool) {
	who, valid := st.Keys().Who(key)
	if _, banned := st.ApplicableBan("", ban.Out, who); banned || IsRevoked(st, key) {
		return false, true
	}
	_, isUser := st.Users().Get(who)
	_, listed := st.Listing(key)
	return valid && (isUser || listed || st.IsOperator(who)) && !st.UnlistedKey(key) && !st.Unregistered(who), false
}

// IsRevoked reports whether a key was removed together with its certificates.
func IsRevoked(st *fsm.State, key id.Fingerprint) bool {
	stored, _ := st.Keys().Key(key)
	return stored.IsRevoked()
}

// checkForm refuses certificates that name no user.
func checkForm(cert *ssh.Certificate) *lang.Phrase {
	switch {
	case cert.CertType != ssh.UserCert:
		return lang.New("Your certificate is not a user certificate.")
	case len(cert.ValidPrincipals) == 0:
		return lang.New("Your certificate has no principal.")
	case len(cert.ValidPrincipals) > maxPrincipals:
		return lang.New("Your certificate has more than %d principals.", maxPrincipals)
	}
	return nil
}

// checkValidity checks the options, dates and signature of a certificate that has passed checkForm. The library checks
// options and dates too, but its errors cannot be told apart. principal is one of the certificate's, and not empty.
func checkValidity(cert *ssh.Certificate, principal string, now time.Time) *lang.Phrase {
	checker := ssh.CertChecker{Clock: func() time.Time { return now }}
	expired := CheckExpiry(cert, now)
	switch {
	case len(cert.CriticalOptions) > 0:
		return lang.New("Your certificate has the critical option %s, which moniker does not enforce.",
			displayCertificateTexts(slices.Sorted(maps.Keys(cert.CriticalOptions))...))
	case cert.Signature.Format == ssh.KeyAlgoRSA:
		return lang.New("Your certificate is signed with ssh-rsa (SHA-1). Its authority must use rsa-sha2-512.")
	case uint64(now.Unix()) < cert.ValidAfter:
		return lang.New("Your certificate is not valid before %s.", formatTime(cert.ValidAfter))
	case expired != nil:
		return expired
	case checker.CheckCert(principal, cert) != nil:
		return lang.New("The signature of your certificate is not valid.")
	}
	return nil
}

// CheckExpiry returns the refusal of a certificate that has expired, and nil otherwise.
func CheckExpiry(cert *ssh.Certificate, now time.Time) *lang.Phrase {
	if uint64(now.Unix()) < cert.ValidBefore {
		return nil
	}
	return lang.New("Your certificate expired at %s. Renew it, and connect again.", formatTime(cert.ValidBefore))
}

// CertificateLogFields returns the names and values that identify a certificate in the log.
func CertificateLogFields(cert *ssh.Certificate) []any {
	return []any{
		"id", displayCertificateTexts(cert.KeyId), "serial", cert.Serial,
		"authority", ssh.FingerprintSHA256(cert.SignatureKey), "inner_key", ssh.FingerprintSHA256(cert.Key),
	}
}

// displayCertificateTexts joins texts from a certificate into a line of bounded length that is safe to show.
func displayCertificateTexts(texts ...string) string {
	return safe.Line(fmt.Sprintf("%.200s", strings.Join(texts, ", ")))
}

func formatTime(seconds uint64) string {
	return time.Unix(int64(seconds), 0).UTC().Format(time.DateTime) + " UTC"
}
