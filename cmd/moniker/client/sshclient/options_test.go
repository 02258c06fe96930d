package sshclient

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func parseFlags(t *testing.T, args ...string) (o Options) {
	t.Helper()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	o.AddFlags(flags)
	must(t, flags.Parse(args))
	return o
}

// commandLineCases returns the cases of TestSameOutcomeAsOpenSSH that have flags.
func commandLineCases() []compatCase {
	all := []compatCase{
		{name: "-o overrides the file", config: "StrictHostKeyChecking no", args: "-o stricthostkeychecking=yes -oHostKeyAlias=new", want: refused},
		{name: "the first -o wins", args: "-o User=bob -o User=carol", want: "bob with"},
		{name: "-l before -o", args: "-l bob -o User=carol", want: "bob with"},
		{name: "-o adds the first key", config: "IdentityFile DIR/a", args: "-o IdentityFile=DIR/b", want: "with b"},
		{name: "-o with a wrong value", args: "-o IdentitiesOnly=maybe", want: refused, wantMessage: "ssh cannot read"},
		{name: "-J none", config: "Host chat;ProxyJump 127.0.0.1:PORT", args: "-J none", want: wantLogin},
		{name: "two proxies", args: "-o ProxyCommand=false -J 127.0.0.1:PORT", want: refused, wantMessage: "ssh cannot read"},
		{name: "harmless flags", args: "-4Cax -o ServerAliveInterval=30", want: wantLogin},
		{name: "common algorithms", args: "-o Ciphers=3des-cbc,aes256-ctr -o MACs=hmac-sha2-512 -o KexAlgorithms=-ecdh*", want: wantLogin},
		{name: "no common cipher", args: "-o Ciphers=aes256-cbc", want: refused, wantMessage: "Ciphers"},
		{name: "no common MAC", args: "-o Ciphers=aes256-ctr -o MACs=hmac-md5", want: refused, wantMessage: "MACs"},
		{name: "no common key exchange", args: "-o KexAlgorithms=diffie-hellman-group18-sha512", want: refused, wantMessage: "KexAlgorithms"},
	}
	for i := range all {
		all[i].known = knownNodeLine
	}
	return all
}

func TestOptionThatCannotTakeEffectIsRefused(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	for arg, want := range map[string]string{
		"-oBindInterface=wg0": `not support "BindInterface"`, "-o VerifyHostKeyDNS yes": `not support "VerifyHostKeyDNS"`,
		"-oRemoteCommand=who": "not support", "-46": "exclude each other",
		"-oStrictHostKeyChecking=yes": "need OpenSSH", "-Jgate": "need OpenSSH", "-6": "need OpenSSH", "-tt": "<nil>",
	} {
		if _, err := Resolve("chat", parseFlags(t, arg)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", arg, err, want)
		}
	}
}

func TestAddressFamilyAndAlgorithmsCountOnlyOnCommandLine(t *testing.T) {
	n := fakeNode{key: "host"}.start(t)
	config := writeConfig(t, t.TempDir(), "StrictHostKeyChecking no", "AddressFamily inet6", "Ciphers aes256-cbc")
	for arg, wantLogin := range map[string]bool{"-t": true, "-4": true, "-6": false} {
		nodes, err := Resolve(n.address, parseFlags(t, "-F", config, arg))
		must(t, err)
		d, err := nodes.Dialer(&fakePrompter{})
		must(t, err)
		if _, err := dialAndClose(t, d, n.address, n); (err == nil) != wantLogin {
			t.Errorf("%s: %v", arg, err)
		}
	}
}

func TestGeneratedSSHConfigPreservesCommandLineAndSetEnv(t *testing.T) {
	dir := t.TempDir()
	config := writeConfig(t, dir, `SetEnv TZ=Asia/Tokyo LC_NAME="a b"`)
	nodes, err := Resolve("chat", parseFlags(t, "-F", config, "-4", "-J", "a,b", "-o", "User bob", "-oCiphers=aes256-ctr"))
	must(t, err)
	if nodes.User() != "bob" {
		t.Errorf("the user is %q", nodes.User())
	}
	got, err := queryOpenSSHConfig("ssh", target{name: "chat"}, Options{Config: writeFile(t, dir, "printed", nodes.SSHConfig())})
	must(t, err)
	for option, want := range map[string][]string{
		"setenv": {"TZ=Asia/Tokyo", "LC_NAME=a b"}, "proxyjump": {"a,b"}, "user": {"bob"}, "ciphers": {"aes256-ctr"}, "addressfamily": {"inet"},
	} {
		if !slices.Equal(got[option], want) {
			t.Errorf("%s is %q in\n%s", option, got[option], nodes.SSHConfig())
		}
	}
}
