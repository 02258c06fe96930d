package demo

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

const (
	maxKeyFileBytes = 64 << 10
	maxKeys         = 32
	agentTimeout    = time.Second
)

// userKey identifies a public key of the user who runs the demo.
type userKey struct{ fingerprint, note string }

// openToAnyKey makes a demo public, so that any key and nickname can try it. Its nodes listen only on loopback. The
// state decides, because an earlier start may have been interrupted, and because a user's own choice must stay.
func (d *demo) openToAnyKey(ctx context.Context, viaNode int) error {
	var allowlist struct {
		Value string
		SetAt *string `json:"set_at"`
	}
	err := d.runStartupAdminJSON(ctx, viaNode, &allowlist, "setting", "get", "allowlist")
	if err != nil || allowlist.SetAt != nil || allowlist.Value == "0" {
		return err
	}
	var listed []struct{}
	err = d.runStartupAdminJSON(ctx, viaNode, &listed, "allow", "list")
	if err != nil || len(listed) > 0 {
		return err
	}
	_, err = d.runAdminDuringStartup(ctx, viaNode, "setting", "set", "allowlist", "0")
	return err
}

// addOperators registers each of the user's public keys as an operator. It reports whether the user has any key.
func (d *demo) addOperators(ctx context.Context, viaNode int) (bool, error) {
	keys := findUserKeys(d.Home, d.Agent)
	if len(keys) == 0 {
		return false, nil
	}
	var have []struct{ Identity string }
	if err := d.runStartupAdminJSON(ctx, viaNode, &have, "operator", "list"); err != nil {
		return false, err
	}
	known := map[string]bool{}
	for _, o := range have {
		known[o.Identity] = true
	}
	for _, k := range keys {
		if known[k.fingerprint] {
			continue
		}
		if _, err := d.runAdminDuringStartup(ctx, viaNode, "operator", "add", "--note="+k.note, k.fingerprint); err != nil {
			return false, err
		}
	}
	return true, nil
}

// findUserKeys returns the user's public keys from ~/.ssh/*.pub and from the agent.
func findUserKeys(home, agentSocket string) []userKey {
	var keys []userKey
	seen := map[string]bool{}
	add := func(pub ssh.PublicKey, note string) {
		fingerprint := ssh.FingerprintSHA256(pub)
		if seen[fingerprint] || len(keys) == maxKeys {
			return
		}
		seen[fingerprint] = true
		keys = append(keys, userKey{fingerprint, truncateNote(note)})
	}
	if home != "" {
		files, _ := os.ReadDir(filepath.Join(home, ".ssh"))
		for _, f := range files {
			if filepath.Ext(f.Name()) != ".pub" {
				continue
			}
			data, err := readKeyFile(filepath.Join(home, ".ssh", f.Name()))
			if err != nil {
				continue
			}
			if pub, note, _, _, err := ssh.ParseAuthorizedKey(data); err == nil && !isCertificate(pub) {
				add(pub, note)
			}
		}
	}
	for _, k := range agentKeys(agentSocket) {
		if pub, err := ssh.ParsePublicKey(k.Blob); err == nil && !isCertificate(pub) {
			add(pub, k.Comment)
		}
	}
	return keys
}

// isCertificate reports whether pub is an SSH certificate. A certificate's fingerprint differs from the fingerprint
// of its key.
func isCertificate(pub ssh.PublicKey) bool {
	_, is := pub.(*ssh.Certificate)
	return is
}

func agentKeys(socket string) []*agent.Key {
	if socket == "" {
		return nil
	}
	conn, err := net.DialTimeout("unix", socket, agentTimeout)
	if err != nil {
		return nil
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(agentTimeout))
	keys, err := agent.NewClient(conn).List()
	if err != nil {
		return nil
	}
	return keys
}

// truncateNote truncates a key comment so that it fits in the note field of the operator list.
func truncateNote(note string) string {
	const limit = 100
	if len(note) > limit {
		note = note[:limit]
	}
	return string(bytes.ToValidUTF8([]byte(note), nil))
}

func readKeyFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(file, maxKeyFileBytes))
}
