package sshclient

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"encoding/pem"
	"fmt"
	"io/fs"
	"maps"
	"math/big"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"moniker/test/support/rig"
)

// compatCase holds the files and options that are given to both OpenSSH and this package. Its strings may contain
// these placeholders:
//
//	DIR           the test directory, which holds the host key files known_hosts and global
//	TILDE         the same directory as a path that begins with ~
//	NODE, PORT    the node's name in known_hosts, and its port
//	HASHED        the hashed form of NODE
//	OLDHASH       the value of %C for alice before OpenSSH 10.7
//	KEY           the node's host key; NEXT, OTHER and ECDSA are other keys
//	AGENT         the socket of an agent with the keys a, b and c, in that order
//
// DIR also contains the key files a, b and c.
type compatCase struct {
	name        string
	known       string            // contents of known_hosts
	config      string            // ssh_config options, separated by semicolons
	args        string            // flags, separated by spaces
	files       map[string]string // additional files, by name
	script      string            // shell script to run in DIR after the files are written
	answer      string            // answer to the first prompt; "" means yes
	rotate      bool              // if set, the node announces the next host key and a key of an unknown type
	want        string            // expected substring of the outcome
	wantMessage string            // expected substring of this package's error or warning
}

const (
	wantLogin          = "alice with"
	wantPromptAndLogin = "asked, alice with"
	refused            = "refused"

	strict        = "StrictHostKeyChecking yes;"
	knownNodeLine = "NODE KEY\n"
)

type files = map[string]string

func hostKeyCases(t *testing.T) []compatCase {
	short, err := ssh.NewPublicKey(&rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), 767, 1), E: 65537})
	must(t, err)
	return []compatCase{
		{name: "known", known: knownNodeLine, want: wantLogin},
		{name: "unknown", want: wantPromptAndLogin},
		{name: "unknown and not accepted", answer: "no", want: "asked, refused"},
		{name: "accepted by its fingerprint", answer: ssh.FingerprintSHA256(testPublicKey("host")), want: wantPromptAndLogin},
		{name: "another fingerprint", answer: ssh.FingerprintSHA256(testPublicKey("other")), want: "asked, refused"},
		{name: "changed", known: "NODE OTHER\n", want: refused, wantMessage: "known_hosts:1 has another one"},
		{name: "a key of another type", known: "NODE ECDSA\n", want: refused},
		{name: "one of several keys", known: "NODE OTHER\nNODE KEY\nNODE ECDSA\n", want: wantLogin},
		{name: "only another host has the key", known: "db KEY\n", config: strict, want: refused},

		{name: "unknown with yes", config: strict, want: refused, wantMessage: "StrictHostKeyChecking yes"},
		{name: "unknown with accept-new", config: "StrictHostKeyChecking accept-new", want: wantLogin},
		{name: "unknown with no", config: "StrictHostKeyChecking no", want: wantLogin},
		{name: "changed with accept-new", known: "NODE OTHER\n", config: "StrictHostKeyChecking accept-new", want: refused},
		{name: "changed with off", known: "NODE OTHER\n", config: "StrictHostKeyChecking off;IdentityFile DIR/a", want: wantLogin, wantMessage: "has another one"},
		{name: "revoked with no", known: "@revoked * KEY\n", config: "StrictHostKeyChecking no;IdentityFile DIR/a", want: wantLogin, wantMessage: "revokes"},
		{name: "unknown with BatchMode", config: "BatchMode yes", want: refused, wantMessage: "BatchMode"},
		{name: "NoHostAuthenticationForLocalhost", known: "NODE OTHER\n", config: "NoHostAuthenticationForLocalhost yes", want: wantLogin},
		{name: "the same with an alias", known: "chat OTHER\n", config: "NoHostAuthenticationForLocalhost yes;HostKeyAlias chat", want: refused},
		{name: "HostKeyAlgorithms", known: knownNodeLine, config: "HostKeyAlgorithms -ssh-ed25519*", want: refused, wantMessage: "HostKeyAlgorithms"},
		{name: "CheckHostIP on loopback", known: "chat KEY\nNODE OTHER\n", config: strict + "CheckHostIP yes;HostKeyAlias chat", want: wantLogin},

		{name: "broken lines of other hosts", known: "old 1024 35 14321\ncut ssh-ed25519 AAAAC3Nza\nbare\nnew ssh-future AAAA\n|1|x KEY\n@what * KEY\n" + knownNodeLine, want: wantLogin},
		{name: "broken lines of this host", known: "NODE 1024 35 14321\nNODE ssh-ed25519 AAAAC3Nza\nNODE\nNODE ssh-future AAAA\n", want: wantPromptAndLogin},
		{name: "a type that is not the key's", known: "NODE ssh-rsa " + strings.Fields(formatKey(testPublicKey("host")))[1] + "\n", config: strict, want: refused},
		{name: "a byte-order mark", known: "\ufeffdb OTHER\n" + knownNodeLine, want: wantLogin},
		{name: "a byte-order mark before the host", known: "\ufeff" + knownNodeLine, config: strict, want: refused},
		{name: "CRLF", known: "# hosts\r\n\r\nNODE KEY\r\n", want: wantLogin},
		{name: "changed with CRLF", known: "NODE OTHER\r\n", want: refused},
		{name: "no last newline", known: "NODE KEY", want: wantLogin},
		{name: "tabs and a comment", known: " \tNODE\t KEY  the chat\n", want: wantLogin},
		{name: "commented out", known: "#,NODE KEY\n", config: strict, want: refused},
		{name: "a long line", known: strings.Repeat("x", 100_000) + "\n" + knownNodeLine, want: wantLogin},

		{name: "hashed", known: "HASHED KEY\n", want: wantLogin},
		{name: "hashed and changed", known: "HASHED OTHER\n", want: refused},
		{name: "HashKnownHosts", config: "HashKnownHosts yes", want: wantPromptAndLogin},
		{name: "a list", known: "db,NODE,web KEY\n", want: wantLogin},
		{name: "a star", known: "* KEY\n", want: wantLogin},
		{name: "wildcards", known: "[127.?.*.1]:* KEY\n", want: wantLogin},
		{name: "a dot is no wildcard", known: "ch.t* KEY\n", config: strict + "HostKeyAlias chat", want: refused},
		{name: "negated", known: "!chat,* KEY\n", config: strict + "HostKeyAlias chat", want: refused},
		{name: "negated only with the port", known: "*,!NODE KEY\n", config: strict, want: wantLogin},
		{name: "another key is negated", known: "*,!NODE OTHER\n", want: wantPromptAndLogin},
		{name: "upper case", known: "CHAT.example.org KEY\n", config: "HostKeyAlias chat.EXAMPLE.org", want: wantLogin},
		{name: "without the port", known: "127.0.0.1 KEY\n", config: strict, want: wantLogin},
		{name: "another key without the port", known: "127.0.0.1 OTHER\n", want: wantPromptAndLogin},
		{name: "changed with the port", known: "127.0.0.1 KEY\nNODE OTHER\n", want: refused},
		{name: "another port", known: "[127.0.0.1]:1 KEY\n", config: strict, want: refused},
		{name: "an alias with a port", known: "[chat]:2201 KEY\n", config: "HostKeyAlias [chat]:2201", want: wantLogin},
		{name: "the alias none", known: "none KEY\n", config: strict + "HostKeyAlias none", want: wantLogin},
		{name: "an unknown alias", known: knownNodeLine + "127.0.0.1 KEY\n", config: "HostKeyAlias Chat", want: wantPromptAndLogin},

		{name: "a certificate authority", known: "@cert-authority *.example.org OTHER\n", config: "HostKeyAlias chat.example.org", want: wantPromptAndLogin},
		{name: "the key as an authority", known: "@cert-authority * KEY\n", config: strict, want: refused},
		{name: "revoked", known: knownNodeLine + "@revoked * KEY\n", want: refused, wantMessage: "known_hosts:2 revokes"},
		{name: "revoked in the global file", known: knownNodeLine, files: files{"global": "@revoked NODE KEY\n"}, want: refused},
		{name: "revoked for another host", known: knownNodeLine + "@revoked db KEY\n", want: wantLogin},
		{name: "another key is revoked", known: "@revoked * OTHER\n", want: wantPromptAndLogin},
		{name: "RevokedHostKeys", known: knownNodeLine, config: "RevokedHostKeys DIR/r",
			files: files{"r": "# old\nOTHER\nKEY n1\n"}, want: refused, wantMessage: "RevokedHostKeys"},
		{name: "RevokedHostKeys with no", config: "RevokedHostKeys DIR/r;StrictHostKeyChecking no", files: files{"r": "KEY\n"}, want: refused},
		{name: "RevokedHostKeys of others", known: knownNodeLine, config: `RevokedHostKeys "DIR/r s"`, files: files{"r s": "OTHER\n"}, want: wantLogin},
		{name: "RevokedHostKeys is missing", known: knownNodeLine, config: "RevokedHostKeys DIR/r", want: refused, wantMessage: "RevokedHostKeys"},
		{name: "RevokedHostKeys is broken", known: knownNodeLine, config: "RevokedHostKeys DIR/r",
			files: files{"r": "what\n"}, want: refused, wantMessage: "r:1 is no key"},
		{name: "RevokedHostKeys with a short key", known: knownNodeLine, config: "RevokedHostKeys DIR/r", files: files{"r": formatKey(short)}, want: wantLogin},
		{name: "a KRL", known: knownNodeLine, config: "RevokedHostKeys DIR/krl", files: files{"r": "KEY\n"},
			script: "ssh-keygen -kf krl r", want: refused, wantMessage: "krl has"},
		{name: "a KRL of others", known: knownNodeLine, config: "RevokedHostKeys DIR/krl",
			files: files{"r": "OTHER\n"}, script: "ssh-keygen -kf krl r", want: wantLogin},

		{name: "the global file", files: files{"global": knownNodeLine}, want: wantLogin},
		{name: "changed in the global file", files: files{"global": "NODE OTHER\n"}, want: refused},
		{name: "known beside the global file", known: knownNodeLine, files: files{"global": "NODE OTHER\n"}, want: wantLogin},
		{name: "global files with blanks", config: `GlobalKnownHostsFile DIR/no "TILDE/all hosts"`, files: files{"all hosts": knownNodeLine}, want: wantLogin},
		{name: "no global file", config: strict + "GlobalKnownHostsFile none", files: files{"global": knownNodeLine}, want: refused},
		{name: "the second file", config: "UserKnownHostsFile DIR/one DIR/two", files: files{"two": knownNodeLine}, want: wantLogin},
		{name: "recorded in the first file", config: "UserKnownHostsFile DIR/one DIR/two", files: files{"two": ""}, want: wantPromptAndLogin},
		{name: "a space in the directory", config: `UserKnownHostsFile "DIR/Ann Lee/kh" "DIR/Ann Lee/kh2"`,
			files: files{"Ann Lee/kh": knownNodeLine, "Ann": ""}, want: wantLogin},
		{name: "changed behind a blank", config: `UserKnownHostsFile "DIR/Ann  Lee/kh";StrictHostKeyChecking accept-new`,
			files: files{"Ann  Lee/kh": "NODE OTHER\n"}, want: refused},
		{name: "recorded behind a blank", config: `UserKnownHostsFile "DIR/Ann Lee/kh"`, files: files{"Ann Lee/x": "", "Ann": ""}, want: wantPromptAndLogin},
		{name: "a new file with a blank", config: `UserKnownHostsFile "DIR/known hosts"`, want: wantPromptAndLogin},
		{name: "tokens in the file's name", config: "UserKnownHostsFile TILDE/${MONIKER_TEST_WORD}-%r-%%h",
			files: files{"word-alice-%h": knownNodeLine}, want: wantLogin},
		{name: "a file that cannot be written", config: "UserKnownHostsFile DIR/no/kh", want: wantPromptAndLogin, wantMessage: "cannot be recorded"},
		{name: "/dev/null", config: "UserKnownHostsFile /dev/null", want: wantPromptAndLogin},
		{name: "no file", config: "UserKnownHostsFile none;StrictHostKeyChecking accept-new", want: refused, wantMessage: "UserKnownHostsFile none"},
		{name: "no file but the global one", config: "UserKnownHostsFile none", files: files{"global": knownNodeLine}, want: wantLogin},

		{name: "KnownHostsCommand", config: strict + `KnownHostsCommand /bin/sh 'DIR/a b' "%H" %t\ %K`, files: files{"a b": `[ "$2" = "NONE NONE" ] || echo "$1" "$2"`}, want: wantLogin},
		{name: "changed by KnownHostsCommand", config: "KnownHostsCommand /bin/echo %H OTHER", want: refused, wantMessage: "KnownHostsCommand:1"},
		{name: "KnownHostsCommand fails", known: knownNodeLine, config: "KnownHostsCommand /bin/sh -c false", want: refused, wantMessage: "KnownHostsCommand"},

		{name: "the next key", known: knownNodeLine, config: "UpdateHostKeys yes", rotate: true, want: "NODE NEXT"},
		{name: "the next key of an alias", known: "chat KEY\n", config: "UpdateHostKeys yes;HostKeyAlias chat;HashKnownHosts yes", rotate: true, want: "HASH NEXT"},
		{name: "the next key is known", known: knownNodeLine + "NODE NEXT\n", config: "UpdateHostKeys yes", rotate: true, want: wantLogin},
		{name: "UpdateHostKeys no", known: knownNodeLine, config: "UpdateHostKeys no", rotate: true, want: wantLogin},
		{name: "the next key is revoked", known: knownNodeLine + "@revoked * NEXT\n", config: "UpdateHostKeys yes", rotate: true, want: wantLogin},
		{name: "the next key of a wildcard", known: "* KEY\n", config: "UpdateHostKeys yes", rotate: true, want: wantLogin},
		{name: "the next key without the port", known: "127.0.0.1 KEY\n", config: "UpdateHostKeys yes", rotate: true, want: wantLogin},
		{name: "the next key of the global file", files: files{"global": knownNodeLine}, config: "UpdateHostKeys yes", rotate: true, want: wantLogin},
	}
}

func identityCases(t *testing.T) []compatCase {
	ca := rig.Key("ca")
	cert := &ssh.Certificate{Key: testPublicKey("b"), CertType: ssh.UserCert, ValidBefore: ssh.CertTimeInfinity}
	must(t, rig.SignCertificate(cert, ca))
	rsaKey, err := rsa.GenerateKey(rand.Reader, 1024)
	must(t, err)
	block, err := ssh.MarshalPrivateKey(rsaKey, "")
	must(t, err)
	pub, withRSA := files{"b.pub": formatKey(testPublicKey("b")), "only.pub": formatKey(testPublicKey("b"))}, files{"rsa": string(pem.EncodeToMemory(block))}
	certs, locked := files{"b-cert.pub": formatKey(cert)}, files{"locked": privateKeyPEM(t, "b", "yes")}
	const agent = "IdentityAgent AGENT;"
	all := []compatCase{
		{name: "no key", want: "with no key"},
		{name: "the first file", config: "IdentityFile DIR/b;IdentityFile DIR/a", want: "with b"},
		{name: "a missing file", config: "IdentityFile DIR/gone;IdentityFile DIR/c", want: "with c", wantMessage: "gone"},
		{name: "a file that is no key", config: "IdentityFile DIR/known_hosts;IdentityFile DIR/c", want: "with c", wantMessage: "is no key"},
		{name: "a file that others can read", config: "IdentityFile DIR/a;IdentityFile DIR/b", script: "chmod 644 a", want: "with b", wantMessage: "chmod 600"},
		{name: "a .pub of another key", config: "IdentityFile DIR/a;IdentityFile DIR/c", files: files{"a.pub": formatKey(testPublicKey("b"))},
			want: "with c", wantMessage: "a.pub has another key"},
		{name: "a security key that is not plugged in", config: "IdentityFile DIR/token;IdentityFile DIR/c",
			files: securityKeyFiles(t), want: "with c", wantMessage: skippedKeyWarning.Error()},
		{
			name: "an encrypted PKCS8 key and no passphrase", config: "BatchMode yes;IdentityFile DIR/rsa;IdentityFile DIR/c", files: withRSA,
			script: "ssh-keygen -p -m PKCS8 -N secret -f rsa", want: "with c", wantMessage: skippedKeyWarning.Error(),
		},
		{name: "the agent's first key", config: agent, want: "with a"},
		{name: "a file selects the agent's second key", config: agent + "IdentityFile DIR/b", want: "with b"},
		{name: "selected keys have the agent's order", config: agent + "IdentityFile DIR/c;IdentityFile DIR/b", want: "with b"},
		{name: "the agent comes before other files", config: agent + "IdentityFile DIR/rsa", files: withRSA, want: "with a"},
		{name: "IdentitiesOnly", config: agent + "IdentitiesOnly yes;IdentityFile DIR/rsa", files: withRSA, want: "with ssh-rsa"},
		{name: "IdentitiesOnly without a file", config: agent + "IdentitiesOnly yes", want: "with no key"},
		{name: "a .pub selects", config: agent + "IdentitiesOnly yes;IdentityFile DIR/only.pub", files: pub, want: "with b"},
		{name: "a .pub beside no file selects", config: agent + "IdentityFile DIR/only", files: pub, want: "with b"},
		{name: "a .pub with CRLF", config: agent + "IdentityFile DIR/p", files: files{"p": "# mine\r\n" + formatKey(testPublicKey("c")) + "\r\n"}, want: "with c"},
		{name: "a .pub without the agent", config: "IdentityFile DIR/b.pub;IdentityFile DIR/c", files: pub, want: "with c", wantMessage: "no agent has that key"},
		{name: "the agent of the environment", config: "IdentityAgent SSH_AUTH_SOCK", want: "with c"},
		{name: "the agent of a variable", config: "IdentityAgent $SSH_AUTH_SOCK", want: "with c"},
		{name: "the agent of a variable in braces", config: "IdentityAgent ${SSH_AUTH_SOCK}", want: "with c"},
		{name: "an agent with tokens", config: `IdentityAgent "TILDE/%r sock"`, script: "ln -s AGENT 'alice sock'", want: "with a"},
		{name: "an agent that is gone", config: "IdentityAgent DIR/gone;IdentityFile DIR/b", want: "with b"},
		{name: "a passphrase", config: "IdentityFile DIR/locked", files: locked, want: "asked, alice with b"},
		{name: "a passphrase that the agent saves", config: agent + "IdentityFile DIR/locked", files: locked, want: "alice with b"},
		{name: "a passphrase with BatchMode", config: "BatchMode yes;IdentityFile DIR/locked;IdentityFile DIR/c",
			files: locked, want: "with c", wantMessage: "BatchMode"},

		{name: "a tilde", config: "IdentityFile TILDE/b", want: "with b"},
		{name: "a variable", config: "IdentityFile DIR/${MONIKER_TEST_WORD}", script: "cp b word", want: "with b"},
		{name: "a variable that is not set", config: "IdentityFile DIR/${MONIKER_TEST_UNSET}", want: refused, wantMessage: "${MONIKER_TEST_UNSET} has no value"},
		{name: "an unknown token", config: "IdentityFile DIR/%z", want: refused, wantMessage: "%z has no value"},
		{
			name: "all tokens but the hash", config: `HostKeyAlias NODE;IdentityFile "DIR/%% %h %i %k %L %l %n %p %r %u"`, want: "with b",
			script: `cp b "$(ssh -GT -F config -o 'ControlPath "%% %h %i %k %L %l %n %p %r %u"' chat | sed -n 's/^controlpath //p')"`,
		},
		{
			// Since 10.7, OpenSSH has another hash than this package. For those releases the key is stored under both.
			name: "the hash of the connection", config: "IdentityFile DIR/%C", want: "with b",
			script: `cp b "$(ssh -GT -F config -o 'ControlPath %C' chat | sed -n 's/^controlpath //p')" &&
				case $(ssh -V 2>&1) in OpenSSH_?.*|OpenSSH_10.[0-6]p*) ;; *) cp b OLDHASH; esac`,
		},

		{name: "CertificateFile comes first", config: agent + "CertificateFile DIR/b-cert.pub", files: certs, want: "the certificate of b"},
		{name: "CertificateFile with a key file", config: "IdentityFile DIR/a;IdentityFile DIR/b;CertificateFile DIR/b-cert.pub",
			files: certs, want: "the certificate of b"},
		{name: "CertificateFile with an agent key that IdentitiesOnly excludes", files: certs, want: "with a",
			config: agent + "IdentitiesOnly yes;IdentityFile DIR/a;CertificateFile DIR/b-cert.pub"},
		{name: "CertificateFile without its key", config: "IdentityFile DIR/a;CertificateFile DIR/b-cert.pub", files: certs, want: "with a"},
		{name: "a certificate comes after its key", config: "IdentityFile DIR/b", files: certs, want: "with b"},
		{name: "only certificates", config: "IdentityFile DIR/a;IdentityFile DIR/b;PubkeyAcceptedAlgorithms *-cert-*", files: certs, want: "the certificate of b"},
		{name: "PubkeyAcceptedAlgorithms", config: agent + "IdentityFile DIR/rsa;PubkeyAcceptedAlgorithms rsa-sha2-512", files: withRSA, want: "with ssh-rsa"},
		{name: "RequiredRSASize", config: "IdentityFile DIR/rsa;IdentityFile DIR/c;RequiredRSASize 2048", files: withRSA, want: "with c"},
		{name: "PubkeyAuthentication no", config: agent + "PubkeyAuthentication no", want: "with no key"},
		{name: "PreferredAuthentications", config: agent + "PreferredAuthentications keyboard-interactive,publickey", want: "with no key"},
		{name: "no way to log in", config: "KbdInteractiveAuthentication no", want: refused},

		{name: "User", config: "Host chat;User bob", want: "bob with"},
		{name: "the user none", config: "User none", want: "none with"},
		{name: "User of another host", config: "Host db;User bob", want: "alice with"},
		{name: "a key for the user", config: "User bob;Match user bob;IdentityFile DIR/b", want: "bob with b"},
		{name: "Include", config: "Include DIR/more", files: files{"more": "User carol\r\nIdentityFile DIR/c\r\n"}, want: "carol with c"},
	}
	for i := range all {
		all[i].known = knownNodeLine
	}
	return all
}

// TestSameOutcomeAsOpenSSH runs ssh and this package with the same files. They must agree on whether to prompt,
// whether the login succeeds, which user name and key it uses, and how the files change.
func TestSameOutcomeAsOpenSSH(t *testing.T) {
	rig.RequireTools(t, "ssh", "ssh-keygen", "sh")
	agent, _ := startAgent(t, "a", "b", "c")
	usual, _ := startAgent(t, "c")
	t.Setenv("SSH_AUTH_SOCK", usual)
	t.Setenv("HOME", t.TempDir()) // point $HOME elsewhere, to check that this package, like ssh, ignores it when expanding ~
	t.Setenv("MONIKER_TEST_WORD", "word")
	me, err := user.Current()
	must(t, err)
	machine, err := os.Hostname()
	must(t, err)
	ecdsaKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	otherType, err := ssh.NewPublicKey(&ecdsaKey.PublicKey)
	must(t, err)
	askpass := writeFile(t, t.TempDir(), "askpass", "#!/bin/sh\n[ -e \"$ASKED\" ] && ANSWER=no\necho > \"$ASKED\"\necho \"$ANSWER\"\n")
	must(t, os.Chmod(askpass, 0o700))
	base := t.TempDir()

	for _, s := range slices.Concat(hostKeyCases(t), identityCases(t), commandLineCases()) {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			n := &fakeNode{key: "host", proofKey: "next"}
			if s.rotate {
				n.announce = [][]byte{testPublicKey("host").Marshal(), ssh.Marshal(struct{ Type, Key string }{"ssh-future", "x"}), testPublicKey("next").Marshal()}
			}
			n = n.start(t)
			dir, err := os.MkdirTemp(base, "")
			must(t, err)
			fromHome, err := filepath.Rel(me.HomeDir, dir)
			must(t, err)
			name := formatKnownHostsName("127.0.0.1", n.port)
			f := fixture{s, dir, n, []string{
				"NODE", name, "HASHED", knownhosts.HashHostname(name), "PORT", n.port, "DIR", dir, "TILDE", "~/" + fromHome, "AGENT", agent,
				"KEY", formatKey(testPublicKey("host")), "NEXT", formatKey(testPublicKey("next")),
				"OTHER", formatKey(testPublicKey("other")), "ECDSA", formatKey(otherType),
				"OLDHASH", fmt.Sprintf("%x", sha1.Sum([]byte(machine+"127.0.0.1"+n.port+"alice"))),
			}}
			theirs, log := f.runOpenSSH(t, askpass)
			ours, messages := f.runDialer(t)
			if ours != theirs {
				t.Errorf("ssh: %s\n%s\nours: %s\n%s", theirs, log, ours, messages)
			}
			if !strings.Contains(theirs, s.want) || strings.HasPrefix(theirs, "asked") != strings.HasPrefix(s.want, "asked") {
				t.Errorf("want %q, but ssh: %s\n%s", s.want, theirs, log)
			}
			if !strings.Contains(messages, s.wantMessage) {
				t.Errorf("want a message with %q, got %q", s.wantMessage, messages)
			}
		})
	}
}

// fixture is a test case together with its directory and fake node.
type fixture struct {
	compatCase
	dir          string
	node         *fakeNode
	placeholders []string // pairs of a placeholder and its value
}

// prepare recreates the test directory, and returns the path of the ssh_config and the contents of all files.
func (f *fixture) prepare(t *testing.T) (config string, before files) {
	fill := strings.NewReplacer(f.placeholders...).Replace
	must(t, os.RemoveAll(f.dir))
	for _, name := range []string{"a", "b", "c"} {
		writeFile(t, f.dir, name, privateKeyPEM(t, name, ""))
	}
	if f.known != "" {
		writeFile(t, f.dir, "known_hosts", fill(f.known))
	}
	for name, text := range f.files {
		if !strings.Contains(text, "-----") && !strings.HasPrefix(text, "ssh-") { // skip keys, because base64 may contain a placeholder by chance
			text = fill(text)
		}
		writeFile(t, f.dir, name, text)
	}
	config = writeConfig(t, f.dir, strings.Split(fill("HostName 127.0.0.1;Port PORT;"+f.config), ";")...)
	if f.script != "" {
		cmd := exec.Command("sh", "-c", fill(f.script))
		cmd.Dir = f.dir
		rig.Run(t, cmd, time.Minute).Want(t, 0)
	}
	return config, f.readFiles(t)
}

func (f *fixture) flags(config string) []string {
	return append(strings.Fields(strings.NewReplacer(f.placeholders...).Replace(f.args)), "-F", config)
}

func (f *fixture) readFiles(t *testing.T) files {
	all := files{}
	must(t, filepath.WalkDir(f.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && !strings.HasSuffix(path, ".old") { // ssh leaves a backup of known_hosts
			all[path] = readFileOrEmpty(path)
		}
		return err
	}))
	return all
}

var hashedHostPattern = regexp.MustCompile(`\|1\|\S+`)

// describeOutcome summarizes whether a client prompted, how it logged in, and which files it changed.
func (f *fixture) describeOutcome(t *testing.T, asked bool, login string, before files) string {
	text := cmp.Or(login, refused)
	if asked {
		text = "asked, " + text
	}
	after := f.readFiles(t)
	for _, path := range slices.Sorted(maps.Keys(after)) {
		if was, ok := before[path]; !ok || was != after[path] {
			text += "; " + path + ": " + hashedHostPattern.ReplaceAllString(after[path], "HASH")
		}
	}
	back := slices.Clone(f.placeholders)
	slices.Reverse(back)
	return strings.NewReplacer(back...).Replace(text)
}

func (f *fixture) runOpenSSH(t *testing.T, askpass string) (outcome, log string) {
	config, before := f.prepare(t)
	questions := f.dir + "-asked"
	cmd := exec.Command("ssh", append(f.flags(config), "-T", "chat")...)
	cmd.Dir = f.dir
	cmd.Env = append(os.Environ(), "SSH_ASKPASS="+askpass, "SSH_ASKPASS_REQUIRE=force", "ASKED="+questions, "ANSWER="+cmp.Or(f.answer, "yes"))
	r, login := rig.Run(t, cmd, time.Minute), ""
	if r.Exit == 0 {
		login = <-f.node.logins
	}
	if r.Exit == 0 && f.node.announce != nil {
		<-f.node.learned
	}
	return f.describeOutcome(t, fileExists(questions), login, before), r.Err
}

func (f *fixture) runDialer(t *testing.T) (outcome, messages string) {
	config, before := f.prepare(t)
	u, login := &fakePrompter{answers: []string{cmp.Or(f.answer, "yes")}}, ""
	nodes, err := Resolve("chat", parseFlags(t, f.flags(config)...))
	if err == nil {
		var d *Dialer
		d, err = nodes.Dialer(u)
		must(t, err)
		if login, err = dialAndClose(t, d, "chat", f.node); err != nil && !isRefusal(err) {
			t.Errorf("the client would try again after: %v", err)
		}
	}
	return f.describeOutcome(t, len(u.asked) > 0, login, before), fmt.Sprint(err, u.warnings)
}
