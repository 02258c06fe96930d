package e2e

import (
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"moniker/test/support/long"
)

// TestNodeAdmitsNoCertificateThatSSHDRefuses gives the same cert-authority lines to a node and to sshd. ssh-keygen
// signs the certificates. The client is the library's, because OpenSSH would not offer some of them.
func TestNodeAdmitsNoCertificateThatSSHDRefuses(t *testing.T) {
	long.Only(t, "it starts a cluster and an sshd")
	d, b := startDemo(t), startBastion(t)
	keygenIn := func(args string) {
		run(t, os.Environ(), "", "sh", "-c", "cd "+b.dir+" && ssh-keygen -q "+args).Want(t, 0)
	}
	var lines []string
	for name, kind := range map[string]string{"ca": "ed25519", "ecdsa": "ecdsa", "rsa": "rsa -b 2048", "short": "rsa -b 1024"} {
		keygenIn("-N '' -t " + kind + " -f " + name)
		lines = append(lines, `cert-authority,principals="alice@example.org,*" `+strings.TrimSpace(string(b.readFile(t, name+".pub"))))
	}
	keygenIn("-N '' -t ed25519 -f other")
	keygenIn("-N '' -t ed25519 -f inner")
	b.writeFile(t, "plain.pub", lines...)
	d.mustAdmin(t, "n1", "team", "sync", b.writeFile(t, "team", "alice "+strings.Join(lines, "\nalice ")))
	inner, err := ssh.ParsePrivateKey(b.readFile(t, "inner"))
	if err != nil {
		t.Fatal(err)
	}
	const alice = " -n staff,alice@example.org "
	for _, c := range []struct {
		name, signing string
		sshd          bool
		refusal       string
	}{
		{"valid", "ca -V -5m:+1d" + alice, true, ""},
		{"ECDSA authority", "ecdsa" + alice, true, ""},
		{"RSA authority", "rsa -t rsa-sha2-256" + alice, true, ""},
		{"unknown extension", "ca -O extension:login@example.org=alice" + alice, true, ""},
		{"expired", "ca -V 20200101Z:20200102Z" + alice, false, "expired at 2020-01-02 00:00:00 UTC"},
		{"early", "ca -V +1d:+2d" + alice, false, "not valid before"},
		{"another principal", "ca -n bob@example.org", false, "for bob@example.org"},
		{"another case", "ca -n Alice@example.org", false, "does not list"},
		{"pattern", "ca -n 'alice@*'", false, "does not list"},
		{"no principal", "ca", false, "no principal"},
		{"host", "ca -h" + alice, false, "not a user certificate"},
		{"another authority", "other" + alice, false, "does not list"},
		{"bad signature", "ca" + alice, false, "signature of your certificate is not valid"},
		{"weak signature", "rsa -t ssh-rsa" + alice, false, "SHA-1"},
		{"weak authority", "short" + alice, true, "does not list"},
		{"force-command", "ca -O force-command=true" + alice, true, "option force-command"},
		{"source-address", "ca -O source-address=127.0.0.1/32" + alice, true, "option source-address"},
		{"another source-address", "ca -O source-address=192.0.2.1/32" + alice, false, "option source-address"},
		{"verify-required", "ca -O verify-required" + alice, true, "option verify-required"},
		{"unknown option", "ca -O critical:mfa@example.org" + alice, false, "option mfa@example.org"},
	} {
		keygenIn("-I test -s " + c.signing + " inner.pub")
		key, _, _, _, err := ssh.ParseAuthorizedKey(b.readFile(t, "inner-cert.pub"))
		if err != nil {
			t.Fatal(err)
		}
		cert := key.(*ssh.Certificate)
		if c.name == "bad signature" {
			cert.Serial++
		}
		signer, err := ssh.NewCertSigner(cert, inner)
		if err != nil {
			t.Fatal(err)
		}
		bySSHD := b.admits(t, signer)
		answer, byNode := tryNode(t, d, signer)
		if bySSHD != c.sshd || (byNode && !bySSHD) || byNode != (c.refusal == "") || !strings.Contains(answer, c.refusal) {
			t.Errorf("%s: sshd admits: %v; the node admits: %v, and answers %q", c.name, bySSHD, byNode, answer)
		}
		if answer, admitted := tryNode(t, d, inner); admitted || !strings.Contains(answer, notAllowlistedText) {
			t.Errorf("%s: the bare key is then answered with %q", c.name, answer)
		}
	}
}

func (b *bastion) readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(b.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func (b *bastion) admits(t *testing.T, signer ssh.Signer) bool {
	t.Helper()
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	c, _, err := dialWithSigner("127.0.0.1:"+b.port, me.Username, signer)
	if err == nil {
		c.Close()
	} else if !strings.Contains(err.Error(), "unable to authenticate") {
		t.Fatal(err)
	}
	return err == nil
}

// tryNode opens a chat session without input at n1. It returns the output, and whether the session was admitted.
func tryNode(t *testing.T, d *demoCluster, signer ssh.Signer) (string, bool) {
	t.Helper()
	c, banner, err := dialWithSigner(d.node("n1").SSH, "alice", signer)
	if err != nil {
		return banner + err.Error(), false
	}
	defer c.Close()
	session, err := c.NewSession()
	if err != nil {
		t.Fatal(err)
	}
	var out, errors strings.Builder
	session.Stdout, session.Stderr = &out, &errors
	if err := session.Shell(); err != nil {
		t.Fatal(err)
	}
	err = session.Wait()
	return out.String() + errors.String(), err == nil
}

func dialWithSigner(address, name string, signer ssh.Signer) (c *ssh.Client, banner string, err error) {
	config := &ssh.ClientConfig{User: name, Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	config.BannerCallback = func(text string) error {
		banner += text
		return nil
	}
	c, err = ssh.Dial("tcp", address, config)
	return c, banner, err
}
