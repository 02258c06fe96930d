package chat

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh/knownhosts"
)

// sshConfig returns an ssh_config with which OpenSSH finds all nodes, knows them by one key, and
// notices soon that one is gone. key is a key file, or "".
func sshConfig(hosts []host, key string) string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	var names []string
	var distinct []host
	for i, h := range hosts {
		name := h.typed
		if h.typed != h.name && strings.Contains(h.typed, ":") { // Host takes no port
			name = "node" + strconv.Itoa(i+1)
		}
		if slices.Contains(names, name) {
			continue
		}
		names, distinct = append(names, name), append(distinct, h)
	}
	line("# To use it: ssh -F FILE %s", names[0])
	for i, name := range names {
		line("Host %s", name)
		line("  HostName %s", distinct[i].name)
		line("  Port %s", distinct[i].port)
		line("  User %s", distinct[i].user)
	}
	line("Host %s", strings.Join(names, " "))
	line("  # All nodes have one host key.")
	line("  HostKeyAlias %s", knownhosts.Normalize(hosts[0].knownAs()))
	line("  CheckHostIP no")
	for _, path := range keyFiles(hosts[0], key) {
		line("  IdentityFile %s", quoted(path))
	}
	if hosts[0].only {
		line("  IdentitiesOnly yes")
	}
	line("  # A node that is gone is noticed within seconds.")
	line("  ConnectTimeout 2")
	line("  ServerAliveInterval 2")
	line("  ServerAliveCountMax 2")
	return out.String()
}

// keyFiles returns the key file that the user has named, or else those of a host that exist. ssh -F
// does not read ~/.ssh/config, so it would not find them.
func keyFiles(h host, named string) []string {
	if named != "" {
		return []string{named}
	}
	return slices.DeleteFunc(slices.Clone(h.keys), func(path string) bool {
		_, err := os.Stat(path)
		return err != nil && publicIn(path+".pub") == nil
	})
}

// quoted quotes a path for ssh_config, in which %% begins a token.
func quoted(path string) string {
	return `"` + strings.NewReplacer("%", "%%", `\`, `\\`, `"`, `\"`).Replace(path) + `"`
}
