package fronttest

import (
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/pubkey"
	"moniker/test/support/fake"
	"moniker/test/support/rig"
	"moniker/test/support/testkey"
)

// TeamCommands returns the commands that add the users to the team and enable the allowlist.
func TeamCommands(names ...string) (all []fsm.Command) {
	for _, name := range names {
		all = append(all, fsm.JoinTeam{Nick: fake.Name(name), Owner: testkey.ID(name)}, fsm.Allow{Identity: testkey.ID(name)})
	}
	return append(all, SettingCommand(setting.Allowlist, 1))
}

// CertifiedTeamCommands returns the commands that create a team whose members also log in through CompanyCA.
func CertifiedTeamCommands(names ...string) []fsm.Command {
	all := TeamCommands(names...)
	for _, name := range names {
		all = append(all, fsm.AssignKey{Who: testkey.ID(name), Key: PairKey(name)},
			fsm.Allow{Identity: PairKey(name).Own(), Note: pubkey.PairNote(CompanyCA().PublicKey(), name+"@example.org")})
	}
	return all
}

// CompanyCA returns the key of the certificate authority that signs the users' certificates.
func CompanyCA() ssh.Signer { return testkey.Signer("the company's CA") }

// PairKey returns the fingerprint that stands for the pair of CompanyCA and the user's principal, NAME@example.org.
func PairKey(name string) id.Fingerprint {
	return pubkey.PairFingerprint(CompanyCA().PublicKey(), name+"@example.org")
}

// Certify returns a certificate of CompanyCA for alice that is valid for an hour, unless changes say otherwise.
func Certify(t testing.TB, key ssh.Signer, changes ...func(*ssh.Certificate)) ssh.Signer {
	t.Helper()
	cert := &ssh.Certificate{
		Key: key.PublicKey(), CertType: ssh.UserCert, KeyId: "sso\n\x1b[2J7", Serial: 42,
		ValidPrincipals: []string{"staff", "alice@example.org"}, ValidBefore: uint64(time.Now().Add(time.Hour).Unix()),
	}
	for _, change := range changes {
		change(cert)
	}
	if err := rig.SignCertificate(cert, CompanyCA()); err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewCertSigner(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return signer
}

// ExpireCertificate makes a certificate expire on 1970-01-02. Pass it to Certify.
func ExpireCertificate(c *ssh.Certificate) { c.ValidBefore = 86400 }
