package sshclient

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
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

	"moniker/test/rig"
)

// setup has the files and options for both clients. In its texts, these stand for:
//
//	DIR           the folder of the files; known_hosts and global in it are the files of host keys
//	TILDE         the same folder as a path that begins with ~
//	NODE, PORT    the node as known_hosts names it, and its port
//	HASHED        NODE as a hash
//	KEY           the node's key; NEXT, OTHER and ECDSA are other keys
//	AGENT         the socket of an agent with the keys a, b and c in this order
//
// DIR has the key files a, b and c.
type setup struct {
	name   string
	known  string            // the text of known_hosts
	config string            // options, with ; between them
	files  map[string]string // further files
	script string            // for sh in DIR, once the files are written
	answer string            // to the first question; "" is yes
	rotate bool              // the node announces a key of an unknown type, and NEXT
	want   string            // a part of the outcome
	says   string            // a part of the error or the warning of our client
}

const (
	in      = "alice with"
	asked   = "asked, alice with"
	refused = "refused"

	strict = "StrictHostKeyChecking yes;"
	listed = "NODE KEY\n"
)

type files = map[string]string

func trustSetups(t *testing.T) []setup {
	short, err := ssh.NewPublicKey(&rsa.PublicKey{N: new(big.Int).SetBit(big.NewInt(1), 767, 1), E: 65537})
	must(t, err)
	return []setup{
		{name: "known", known: listed, want: in},
		{name: "unknown", want: asked},
		{name: "unknown and not accepted", answer: "no", want: "asked, refused"},
		{name: "accepted by its fingerprint", answer: ssh.FingerprintSHA256(public("host")), want: asked},
		{name: "another fingerprint", answer: ssh.FingerprintSHA256(public("other")), want: "asked, refused"},
		{name: "changed", known: "NODE OTHER\n", want: refused, says: "known_hosts:1 has another one"},
		{name: "a key of another type", known: "NODE ECDSA\n", want: refused},
		{name: "one of several keys", known: "NODE OTHER\nNODE KEY\nNODE ECDSA\n", want: in},
		{name: "only another host has the key", known: "db KEY\n", config: strict, want: refused},

		{name: "unknown with yes", config: strict, want: refused, says: "StrictHostKeyChecking yes"},
		{name: "unknown with accept-new", config: "StrictHostKeyChecking accept-new", want: in},
		{name: "unknown with no", config: "StrictHostKeyChecking no", want: in},
		{name: "changed with accept-new", known: "NODE OTHER\n", config: "StrictHostKeyChecking accept-new", want: refused},
		{name: "changed with off", known: "NODE OTHER\n", config: "StrictHostKeyChecking off;IdentityFile DIR/a", want: in, says: "has another one"},
		{name: "revoked with no", known: "@revoked * KEY\n", config: "StrictHostKeyChecking no;IdentityFile DIR/a", want: in, says: "revokes"},
		{name: "unknown with BatchMode", config: "BatchMode yes", want: refused, says: "BatchMode"},
		{name: "NoHostAuthenticationForLocalhost", known: "NODE OTHER\n", config: "NoHostAuthenticationForLocalhost yes", want: in},
		{name: "the same with an alias", known: "chat OTHER\n", config: "NoHostAuthenticationForLocalhost yes;HostKeyAlias chat", want: refused},
		{name: "HostKeyAlgorithms", known: listed, config: "HostKeyAlgorithms -ssh-ed25519*", want: refused, says: "HostKeyAlgorithms"},
		{name: "CheckHostIP on loopback", known: "chat KEY\nNODE OTHER\n", config: strict + "CheckHostIP yes;HostKeyAlias chat", want: in},

		{name: "broken lines of other hosts", known: "old 1024 35 14321\ncut ssh-ed25519 AAAAC3Nza\nbare\nnew ssh-future AAAA\n|1|x KEY\n@what * KEY\n" + listed, want: in},
		{name: "broken lines of this host", known: "NODE 1024 35 14321\nNODE ssh-ed25519 AAAAC3Nza\nNODE\nNODE ssh-future AAAA\n", want: asked},
		{name: "a type that is not the key's", known: "NODE ssh-rsa " + strings.Fields(words(public("host")))[1] + "\n", config: strict, want: refused},
		{name: "a byte-order mark", known: "\ufeffdb OTHER\n" + listed, want: in},
		{name: "a byte-order mark before the host", known: "\ufeff" + listed, config: strict, want: refused},
		{name: "CRLF", known: "# hosts\r\n\r\nNODE KEY\r\n", want: in},
		{name: "changed with CRLF", known: "NODE OTHER\r\n", want: refused},
		{name: "no last newline", known: "NODE KEY", want: in},
		{name: "tabs and a comment", known: " \tNODE\t KEY  the chat\n", want: in},
		{name: "commented out", known: "#,NODE KEY\n", config: strict, want: refused},
		{name: "a long line", known: strings.Repeat("x", 100_000) + "\n" + listed, want: in},

		{name: "hashed", known: "HASHED KEY\n", want: in},
		{name: "hashed and changed", known: "HASHED OTHER\n", want: refused},
		{name: "HashKnownHosts", config: "HashKnownHosts yes", want: asked},
		{name: "a list", known: "db,NODE,web KEY\n", want: in},
		{name: "a star", known: "* KEY\n", want: in},
		{name: "wildcards", known: "[127.?.*.1]:* KEY\n", want: in},
		{name: "a dot is no wildcard", known: "ch.t* KEY\n", config: strict + "HostKeyAlias chat", want: refused},
		{name: "negated", known: "!chat,* KEY\n", config: strict + "HostKeyAlias chat", want: refused},
		{name: "negated only with the port", known: "*,!NODE KEY\n", config: strict, want: in},
		{name: "another key is negated", known: "*,!NODE OTHER\n", want: asked},
		{name: "upper case", known: "CHAT.example.org KEY\n", config: "HostKeyAlias chat.EXAMPLE.org", want: in},
		{name: "without the port", known: "127.0.0.1 KEY\n", config: strict, want: in},
		{name: "another key without the port", known: "127.0.0.1 OTHER\n", want: asked},
		{name: "changed with the port", known: "127.0.0.1 KEY\nNODE OTHER\n", want: refused},
		{name: "another port", known: "[127.0.0.1]:1 KEY\n", config: strict, want: refused},
		{name: "an alias with a port", known: "[chat]:2201 KEY\n", config: "HostKeyAlias [chat]:2201", want: in},
		{name: "the alias none", known: "none KEY\n", config: strict + "HostKeyAlias none", want: in},
		{name: "an unknown alias", known: listed + "127.0.0.1 KEY\n", config: "HostKeyAlias Chat", want: asked},

		{name: "a certificate authority", known: "@cert-authority *.example.org OTHER\n", config: "HostKeyAlias chat.example.org", want: asked},
		{name: "the key as an authority", known: "@cert-authority * KEY\n", config: strict, want: refused},
		{name: "revoked", known: listed + "@revoked * KEY\n", want: refused, says: "known_hosts:2 revokes"},
		{name: "revoked in the global file", known: listed, files: files{"global": "@revoked NODE KEY\n"}, want: refused},
		{name: "revoked for another host", known: listed + "@revoked db KEY\n", want: in},
		{name: "another key is revoked", known: "@revoked * OTHER\n", want: asked},
		{name: "RevokedHostKeys", known: listed, config: "RevokedHostKeys DIR/r", files: files{"r": "# old\nOTHER\nKEY n1\n"}, want: refused, says: "RevokedHostKeys"},
		{name: "RevokedHostKeys with no", config: "RevokedHostKeys DIR/r;StrictHostKeyChecking no", files: files{"r": "KEY\n"}, want: refused},
		{name: "RevokedHostKeys of others", known: listed, config: `RevokedHostKeys "DIR/r s"`, files: files{"r s": "OTHER\n"}, want: in},
		{name: "RevokedHostKeys is missing", known: listed, config: "RevokedHostKeys DIR/r", want: refused, says: "RevokedHostKeys"},
		{name: "RevokedHostKeys is broken", known: listed, config: "RevokedHostKeys DIR/r", files: files{"r": "what\n"}, want: refused, says: "r:1 is no key"},
		{name: "RevokedHostKeys with a short key", known: listed, config: "RevokedHostKeys DIR/r", files: files{"r": words(short)}, want: in},
		{name: "a KRL", known: listed, config: "RevokedHostKeys DIR/krl", files: files{"r": "KEY\n"}, script: "ssh-keygen -kf krl r", want: refused, says: "krl has"},
		{name: "a KRL of others", known: listed, config: "RevokedHostKeys DIR/krl", files: files{"r": "OTHER\n"}, script: "ssh-keygen -kf krl r", want: in},

		{name: "the global file", files: files{"global": listed}, want: in},
		{name: "changed in the global file", files: files{"global": "NODE OTHER\n"}, want: refused},
		{name: "known beside the global file", known: listed, files: files{"global": "NODE OTHER\n"}, want: in},
		{name: "global files with blanks", config: `GlobalKnownHostsFile DIR/no "TILDE/all hosts"`, files: files{"all hosts": listed}, want: in},
		{name: "no global file", config: strict + "GlobalKnownHostsFile none", files: files{"global": listed}, want: refused},
		{name: "the second file", config: "UserKnownHostsFile DIR/one DIR/two", files: files{"two": listed}, want: in},
		{name: "recorded in the first file", config: "UserKnownHostsFile DIR/one DIR/two", files: files{"two": ""}, want: asked},
		{name: "a blank in the folder", config: `UserKnownHostsFile "DIR/Ann Lee/kh" "DIR/Ann Lee/kh2"`, files: files{"Ann Lee/kh": listed, "Ann": ""}, want: in},
		{name: "changed behind a blank", config: `UserKnownHostsFile "DIR/Ann  Lee/kh";StrictHostKeyChecking accept-new`, files: files{"Ann  Lee/kh": "NODE OTHER\n"}, want: refused},
		{name: "recorded behind a blank", config: `UserKnownHostsFile "DIR/Ann Lee/kh"`, files: files{"Ann Lee/x": "", "Ann": ""}, want: asked},
		{name: "a new file with a blank", config: `UserKnownHostsFile "DIR/known hosts"`, want: asked},
		{name: "tokens in the file's name", config: "UserKnownHostsFile TILDE/${MONIKER_TEST_WORD}-%r-%%h", files: files{"word-alice-%h": listed}, want: in},
		{name: "a file that cannot be written", config: "UserKnownHostsFile DIR/no/kh", want: asked, says: "cannot be recorded"},
		{name: "/dev/null", config: "UserKnownHostsFile /dev/null", want: asked},
		{name: "no file", config: "UserKnownHostsFile none;StrictHostKeyChecking accept-new", want: refused, says: "UserKnownHostsFile none"},
		{name: "no file but the global one", config: "UserKnownHostsFile none", files: files{"global": listed}, want: in},

		{name: "KnownHostsCommand", config: strict + `KnownHostsCommand /bin/sh 'DIR/a b' "%H" %t\ %K`, files: files{"a b": `[ "$2" = "NONE NONE" ] || echo "$1" "$2"`}, want: in},
		{name: "changed by KnownHostsCommand", config: "KnownHostsCommand /bin/echo %H OTHER", want: refused, says: "KnownHostsCommand:1"},
		{name: "KnownHostsCommand fails", known: listed, config: "KnownHostsCommand /bin/sh -c false", want: refused, says: "KnownHostsCommand"},

		{name: "the next key", known: listed, config: "UpdateHostKeys yes", rotate: true, want: "NODE NEXT"},
		{name: "the next key of an alias", known: "chat KEY\n", config: "UpdateHostKeys yes;HostKeyAlias chat;HashKnownHosts yes", rotate: true, want: "HASH NEXT"},
		{name: "the next key is known", known: listed + "NODE NEXT\n", config: "UpdateHostKeys yes", rotate: true, want: in},
		{name: "UpdateHostKeys no", known: listed, config: "UpdateHostKeys no", rotate: true, want: in},
		{name: "the next key is revoked", known: listed + "@revoked * NEXT\n", config: "UpdateHostKeys yes", rotate: true, want: in},
		{name: "the next key of a wildcard", known: "* KEY\n", config: "UpdateHostKeys yes", rotate: true, want: in},
		{name: "the next key without the port", known: "127.0.0.1 KEY\n", config: "UpdateHostKeys yes", rotate: true, want: in},
		{name: "the next key of the global file", files: files{"global": listed}, config: "UpdateHostKeys yes", rotate: true, want: in},
	}
}

func identitySetups(t *testing.T) []setup {
	ca := rig.Key("ca")
	cert := &ssh.Certificate{Key: public("b"), CertType: ssh.UserCert, ValidBefore: ssh.CertTimeInfinity}
	must(t, cert.SignCert(rand.Reader, ca))
	rsaKey, err := rsa.GenerateKey(rand.Reader, 1024)
	must(t, err)
	block, err := ssh.MarshalPrivateKey(rsaKey, "")
	must(t, err)
	pub, withRSA := files{"b.pub": words(public("b")), "only.pub": words(public("b"))}, files{"rsa": string(pem.EncodeToMemory(block))}
	certs, locked := files{"b-cert.pub": words(cert)}, files{"locked": private(t, "b", "yes")}
	const agent = "IdentityAgent AGENT;"
	all := []setup{
		{name: "no key", want: "with no key"},
		{name: "the first file", config: "IdentityFile DIR/b;IdentityFile DIR/a", want: "with b"},
		{name: "a missing file", config: "IdentityFile DIR/gone;IdentityFile DIR/c", want: "with c", says: "gone"},
		{name: "a file that is no key", config: "IdentityFile DIR/known_hosts;IdentityFile DIR/c", want: "with c", says: "is no key"},
		{name: "a file that others can read", config: "IdentityFile DIR/a;IdentityFile DIR/b", script: "chmod 644 a", want: "with b", says: "chmod 600"},
		{name: "a .pub of another key", config: "IdentityFile DIR/a;IdentityFile DIR/c", files: files{"a.pub": words(public("b"))}, want: "with c", says: "a.pub has another key"},
		{name: "a security key that is not plugged in", config: "IdentityFile DIR/token;IdentityFile DIR/c", files: securityKey(t), want: "with c", says: withoutKey.Error()},
		{
			name: "an encrypted PKCS8 key and no passphrase", config: "BatchMode yes;IdentityFile DIR/rsa;IdentityFile DIR/c", files: withRSA,
			script: "ssh-keygen -p -m PKCS8 -N secret -f rsa", want: "with c", says: withoutKey.Error(),
		},
		{name: "the agent's first key", config: agent, want: "with a"},
		{name: "a file selects the agent's second key", config: agent + "IdentityFile DIR/b", want: "with b"},
		{name: "selected keys have the agent's order", config: agent + "IdentityFile DIR/c;IdentityFile DIR/b", want: "with b"},
		{name: "the agent comes before other files", config: agent + "IdentityFile DIR/rsa", files: withRSA, want: "with a"},
		{name: "IdentitiesOnly", config: agent + "IdentitiesOnly yes;IdentityFile DIR/rsa", files: withRSA, want: "with ssh-rsa"},
		{name: "IdentitiesOnly without a file", config: agent + "IdentitiesOnly yes", want: "with no key"},
		{name: "a .pub selects", config: agent + "IdentitiesOnly yes;IdentityFile DIR/only.pub", files: pub, want: "with b"},
		{name: "a .pub beside no file selects", config: agent + "IdentityFile DIR/only", files: pub, want: "with b"},
		{name: "a .pub with CRLF", config: agent + "IdentityFile DIR/p", files: files{"p": "# mine\r\n" + words(public("c")) + "\r\n"}, want: "with c"},
		{name: "a .pub without the agent", config: "IdentityFile DIR/b.pub;IdentityFile DIR/c", files: pub, want: "with c", says: "no agent has that key"},
		{name: "the agent of the environment", config: "IdentityAgent SSH_AUTH_SOCK", want: "with c"},
		{name: "the agent of a variable", config: "IdentityAgent $SSH_AUTH_SOCK", want: "with c"},
		{name: "the agent of a variable in braces", config: "IdentityAgent ${SSH_AUTH_SOCK}", want: "with c"},
		{name: "an agent with tokens", config: `IdentityAgent "TILDE/%r sock"`, script: "ln -s AGENT 'alice sock'", want: "with a"},
		{name: "an agent that is gone", config: "IdentityAgent DIR/gone;IdentityFile DIR/b", want: "with b"},
		{name: "a passphrase", config: "IdentityFile DIR/locked", files: locked, want: "asked, alice with b"},
		{name: "a passphrase that the agent saves", config: agent + "IdentityFile DIR/locked", files: locked, want: "alice with b"},
		{name: "a passphrase with BatchMode", config: "BatchMode yes;IdentityFile DIR/locked;IdentityFile DIR/c", files: locked, want: "with c", says: "BatchMode"},

		{name: "a tilde", config: "IdentityFile TILDE/b", want: "with b"},
		{name: "a variable", config: "IdentityFile DIR/${MONIKER_TEST_WORD}", script: "cp b word", want: "with b"},
		{name: "a variable that is not set", config: "IdentityFile DIR/${MONIKER_TEST_UNSET}", want: refused, says: "${MONIKER_TEST_UNSET} has no value"},
		{name: "an unknown token", config: "IdentityFile DIR/%z", want: refused, says: "%z has no value"},
		{
			name: "all tokens", config: `HostKeyAlias NODE;IdentityFile "DIR/%% %C %h %i %k %L %l %n %p %r %u"`, want: "with b",
			script: `cp b "$(ssh -GT -F config -o 'ControlPath "%% %C %h %i %k %L %l %n %p %r %u"' chat | sed -n 's/^controlpath //p')"`,
		},

		{name: "CertificateFile comes first", config: agent + "CertificateFile DIR/b-cert.pub", files: certs, want: "the certificate of b"},
		{name: "CertificateFile with a key file", config: "IdentityFile DIR/a;IdentityFile DIR/b;CertificateFile DIR/b-cert.pub", files: certs, want: "the certificate of b"},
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
		all[i].known = listed
	}
	return all
}

// TestSameOutcomeAsOpenSSH gives the same files to ssh and to this package. Both must ask or not, log in
// with the same name and key or not at all, and leave the same files.
func TestSameOutcomeAsOpenSSH(t *testing.T) {
	rig.RequireTools(t, "ssh", "ssh-keygen", "sh")
	agent, _ := startAgent(t, "a", "b", "c")
	usual, _ := startAgent(t, "c")
	t.Setenv("SSH_AUTH_SOCK", usual)
	t.Setenv("HOME", t.TempDir()) // which ssh does not take for ~
	t.Setenv("MONIKER_TEST_WORD", "word")
	me, err := user.Current()
	must(t, err)
	ecdsaKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	otherType, err := ssh.NewPublicKey(&ecdsaKey.PublicKey)
	must(t, err)
	askpass := write(t, t.TempDir(), "askpass", "#!/bin/sh\n[ -e \"$ASKED\" ] && ANSWER=no\necho > \"$ASKED\"\necho \"$ANSWER\"\n")
	must(t, os.Chmod(askpass, 0o700))
	base := t.TempDir()

	for _, s := range append(trustSetups(t), identitySetups(t)...) {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			n := &node{key: "host", signs: "next"}
			if s.rotate {
				n.announce = [][]byte{public("host").Marshal(), ssh.Marshal(struct{ Type, Key string }{"ssh-future", "x"}), public("next").Marshal()}
			}
			n = n.start(t)
			dir, err := os.MkdirTemp(base, "")
			must(t, err)
			fromHome, err := filepath.Rel(me.HomeDir, dir)
			must(t, err)
			name := withPort("127.0.0.1", n.port)
			f := fixture{s, dir, n, []string{
				"NODE", name, "HASHED", knownhosts.HashHostname(name), "PORT", n.port, "DIR", dir, "TILDE", "~/" + fromHome, "AGENT", agent,
				"KEY", words(public("host")), "NEXT", words(public("next")), "OTHER", words(public("other")), "ECDSA", words(otherType),
			}}
			theirs, log := f.runOpenSSH(t, askpass)
			ours, said := f.runOurs(t)
			if ours != theirs {
				t.Errorf("ssh: %s\n%s\nours: %s\n%s", theirs, log, ours, said)
			}
			if !strings.Contains(theirs, s.want) || strings.HasPrefix(theirs, "asked") != strings.HasPrefix(s.want, "asked") {
				t.Errorf("want %q, but ssh: %s\n%s", s.want, theirs, log)
			}
			if !strings.Contains(said, s.says) {
				t.Errorf("want a message with %q, got %q", s.says, said)
			}
		})
	}
}

// fixture is a setup with its folder and its node.
type fixture struct {
	setup
	dir   string
	node  *node
	marks []string // pairs of a mark and what it stands for
}

// prepare makes the folder anew, and returns the ssh_config and all files.
func (f *fixture) prepare(t *testing.T) (config string, before files) {
	fill := strings.NewReplacer(f.marks...).Replace
	must(t, os.RemoveAll(f.dir))
	for _, name := range []string{"a", "b", "c"} {
		write(t, f.dir, name, private(t, name, ""))
	}
	if f.known != "" {
		write(t, f.dir, "known_hosts", fill(f.known))
	}
	for name, text := range f.files {
		if !strings.Contains(text, "-----") && !strings.HasPrefix(text, "ssh-") { // base64 can have a mark by chance
			text = fill(text)
		}
		write(t, f.dir, name, text)
	}
	config = writeConfig(t, f.dir, strings.Split(fill("HostName 127.0.0.1;Port PORT;"+f.config), ";")...)
	if f.script != "" {
		cmd := exec.Command("sh", "-c", fill(f.script))
		cmd.Dir = f.dir
		rig.Run(t, cmd, time.Minute).Want(t, 0)
	}
	return config, f.readFiles(t)
}

func (f *fixture) readFiles(t *testing.T) files {
	all := files{}
	must(t, filepath.WalkDir(f.dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && !strings.HasSuffix(path, ".old") { // ssh keeps a copy
			all[path] = read(path)
		}
		return err
	}))
	return all
}

var hash = regexp.MustCompile(`\|1\|\S+`)

// outcome describes what a client has done.
func (f *fixture) outcome(t *testing.T, asked bool, login string, before files) string {
	text := cmp.Or(login, refused)
	if asked {
		text = "asked, " + text
	}
	after := f.readFiles(t)
	for _, path := range slices.Sorted(maps.Keys(after)) {
		if was, ok := before[path]; !ok || was != after[path] {
			text += "; " + path + ": " + hash.ReplaceAllString(after[path], "HASH")
		}
	}
	back := slices.Clone(f.marks)
	slices.Reverse(back)
	return strings.NewReplacer(back...).Replace(text)
}

func (f *fixture) runOpenSSH(t *testing.T, askpass string) (outcome, log string) {
	config, before := f.prepare(t)
	questions := f.dir + "-asked"
	cmd := exec.Command("ssh", "-T", "-F", config, "chat")
	cmd.Dir = f.dir
	cmd.Env = append(os.Environ(), "SSH_ASKPASS="+askpass, "SSH_ASKPASS_REQUIRE=force", "ASKED="+questions, "ANSWER="+cmp.Or(f.answer, "yes"))
	r, login := rig.Run(t, cmd, time.Minute), ""
	if r.Exit == 0 {
		login = <-f.node.logins
	}
	if r.Exit == 0 && f.node.announce != nil {
		<-f.node.learned
	}
	return f.outcome(t, exists(questions), login, before), r.Err
}

func (f *fixture) runOurs(t *testing.T) (outcome, said string) {
	config, before := f.prepare(t)
	u, login := &person{answers: []string{cmp.Or(f.answer, "yes")}}, ""
	nodes, err := Find("chat", Options{Config: config})
	if err == nil {
		var d *Dialer
		d, err = nodes.Dialer(u)
		must(t, err)
		if login, err = visit(t, d, "chat", f.node); err != nil && !isRefusal(err) {
			t.Errorf("the client would try again after: %v", err)
		}
	}
	return f.outcome(t, len(u.asked) > 0, login, before), fmt.Sprint(err, u.warnings)
}
