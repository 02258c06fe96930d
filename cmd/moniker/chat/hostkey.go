package chat

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// hostKeys judges the keys of the nodes. All nodes of a cluster have one host key, so a key that is
// known of one node is accepted from the others. Its methods are safe for concurrent use.
type hostKeys struct {
	hosts []host
	ask   func(question string) (string, error)

	mu     sync.Mutex
	given  ssh.PublicKey // that the user has accepted
	sealed bool          // nothing can be asked any more
}

// errHostKey means that a node is not what it says it is, as far as is known.
var errHostKey = errors.New("the host key is not the right one")

func (k *hostKeys) seal() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sealed = true
}

// judge accepts or refuses the key of a host.
func (k *hostKeys) judge(h *host, remote net.Addr, key ssh.PublicKey) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := lookUp(h, remote, key)
	var unknown *knownhosts.KeyError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &unknown):
		return fmt.Errorf("%w: %w", errHostKey, err)
	case len(unknown.Want) > 0:
		return fmt.Errorf("%w: %s:%d has another one. If an operator confirms that the key is %s now, delete that line",
			errHostKey, unknown.Want[0].Filename, unknown.Want[0].Line, ssh.FingerprintSHA256(key))
	}
	print := ssh.FingerprintSHA256(key)
	if k.given != nil && !same(k.given, key) {
		return fmt.Errorf("%w: it is %s, and the other nodes have %s", errHostKey, print, ssh.FingerprintSHA256(k.given))
	}
	others := slices.ContainsFunc(k.hosts, func(o host) bool { return lookUp(&o, remote, key) == nil })
	switch {
	case k.given != nil || others:
		return nil
	case h.strict == "yes":
		return fmt.Errorf("%w: %s is in none of your known_hosts files, and ~/.ssh/config says StrictHostKeyChecking yes", errHostKey, print)
	case k.sealed:
		return fmt.Errorf("%w: %s is not known", errHostKey, print)
	case h.strict == "ask":
		answer, err := k.ask("The key of " + h.typed + " is not known here. Its fingerprint is\n  " + print +
			"\nAn operator can tell you whether that is right. Is it? (yes/no) ")
		if err != nil {
			return err
		}
		if answer = strings.TrimSpace(answer); !strings.EqualFold(answer, "yes") && answer != print {
			return fmt.Errorf("%w: you have not accepted it", errHostKey)
		}
	}
	k.given = key
	return remember(h.known[0], k.hosts, key)
}

// lookUp looks for the key in the known_hosts files of a host.
func lookUp(h *host, remote net.Addr, key ssh.PublicKey) error {
	files := slices.DeleteFunc(slices.Clone(h.known), func(p string) bool {
		_, err := os.Stat(p)
		return err != nil
	})
	check, err := knownhosts.New(files...)
	if err != nil {
		return err
	}
	return check(h.knownAs(), remote, key)
}

// remember adds the key of hosts to a file.
func remember(path string, hosts []host, key ssh.PublicKey) error {
	var names []string
	for _, h := range hosts {
		if name := knownhosts.Normalize(h.knownAs()); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	text := knownhosts.Line(names, key) + "\n"
	if hosts[0].hashed {
		text = ""
		for _, name := range names {
			text += knownhosts.HashHostname(name) + " " + string(ssh.MarshalAuthorizedKey(key))
		}
	}
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	var f *os.File
	if err == nil {
		f, err = os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	}
	if err != nil {
		return fmt.Errorf("the host key cannot be kept: %w", err)
	}
	last := []byte{'\n'}
	if info, err := f.Stat(); err == nil && info.Size() > 0 {
		_, _ = f.ReadAt(last, info.Size()-1)
	}
	if last[0] != '\n' { // the last line has no end
		text = "\n" + text
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}
