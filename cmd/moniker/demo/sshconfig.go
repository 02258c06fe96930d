package demo

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
)

const (
	configFile = "ssh_config"
	hostsFile  = "known_hosts"
	keysDir    = "keys"
	hostAlias  = "moniker-demo"
)

// demoUsers returns the sample users for whom the demo generates keys.
func demoUsers() []string { return []string{"alice", "bob", "mallory"} }

// ensureDemoKeys generates an SSH key for each sample user that does not have one yet.
func (d *demo) ensureDemoKeys() error {
	dir := d.path(keysDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return cli.Failf("", "cannot create %s.", cli.Path(dir))
	}
	for _, user := range demoUsers() {
		private, public := filepath.Join(keysDir, user), filepath.Join(keysDir, user+".pub")
		data, ok, err := d.dataDir.Read(private)
		if err != nil {
			return err
		}
		if ok {
			if _, err := ssh.ParsePrivateKey(data); err != nil {
				return datadir.DamagedDemo(d.path(private), "it is not an SSH key")
			}
			continue
		}
		secret, pub, err := newKey(user)
		if err != nil {
			return err
		}
		if err := d.dataDir.Write(public, pub); err != nil {
			return err
		}
		if err := d.dataDir.Write(private, secret); err != nil {
			return err
		}
	}
	return nil
}

func newKey(user string) (private, public []byte, err error) {
	_, secret, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	block, err := ssh.MarshalPrivateKey(secret, user)
	if err != nil {
		return nil, nil, err
	}
	pub, err := ssh.NewPublicKey(secret.Public())
	if err != nil {
		return nil, nil, err
	}
	line := strings.TrimSpace(string(ssh.MarshalAuthorizedKey(pub))) + " " + user + "\n"
	return pem.EncodeToMemory(block), []byte(line), nil
}

// writeSSHConfig writes ssh_config and known_hosts, so that `ssh -F DIR/ssh_config alice@n1` connects without
// prompting.
func (d *demo) writeSSHConfig(host ssh.PublicKey) error {
	dir, err := filepath.Abs(d.Dir)
	if err != nil {
		return err
	}
	known := hostAlias + " " + string(ssh.MarshalAuthorizedKey(host))
	if err := d.dataDir.Write(hostsFile, []byte(known)); err != nil {
		return err
	}
	return d.dataDir.Write(configFile, []byte(sshConfig(dir, d.planWithoutRemovedNodes())))
}

// sshConfig returns the content of ssh_config. OpenSSH uses the first value that it finds for an option, so the
// sample users log in with their generated keys, and any other nickname uses the local user's own keys.
func sshConfig(dir string, p plan) string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	line("# Made by moniker demo: ssh -F %s alice@n1", cli.QuoteArg(filepath.Join(dir, configFile)))
	for _, n := range p.Nodes {
		line("Host %s", n.Name)
		line("  HostName 127.0.0.1")
		line("  Port %d", n.SSH)
	}
	for _, user := range demoUsers() {
		line("Match user %s", user)
		line("  IdentityFile %s", quoteConfigPath(filepath.Join(dir, keysDir, user)))
		line("  IdentitiesOnly yes")
		line("  IdentityAgent none")
	}
	line("Match all")
	for _, option := range []string{
		"HostKeyAlias " + hostAlias,
		"UserKnownHostsFile " + quoteConfigPath(filepath.Join(dir, hostsFile)),
		"GlobalKnownHostsFile /dev/null",
		"StrictHostKeyChecking yes",
		"CheckHostIP no",
		"UpdateHostKeys yes",
		// The server offers keyboard-interactive authentication only to show key creation instructions to users who
		// have no key. It never prompts for input.
		"PreferredAuthentications publickey,keyboard-interactive",
		"PasswordAuthentication no",
		"ForwardAgent no",
		"ControlPath none",
	} {
		line("  %s", option)
	}
	return out.String()
}

// quoteConfigPath quotes a path for ssh_config, in which % begins a token.
func quoteConfigPath(path string) string {
	return `"` + strings.NewReplacer("%", "%%", `\`, `\\`, `"`, `\"`).Replace(path) + `"`
}
