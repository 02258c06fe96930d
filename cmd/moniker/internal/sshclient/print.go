package sshclient

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// SSHConfig returns an ssh_config with which OpenSSH finds all nodes, knows them by one key, and
// notices soon that one is gone. ssh -F reads no other configuration, so it repeats what bears on trust and identity.
func (n *Nodes) SSHConfig() string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	repeat := func(h *host, options ...string) {
		for _, option := range options {
			if value := h.config.get(strings.ToLower(option)); value != "" {
				line("  %s %s", option, value)
			}
		}
	}
	var names []string
	for i, h := range n.hosts {
		name := h.typed
		if h.target.port != "" { // Host takes no port
			name = "node" + strconv.Itoa(i+1)
		}
		names = append(names, name)
	}
	line("# To use it: ssh -F FILE %s", names[0])
	for i, h := range n.hosts {
		line("Host %s", names[i])
		line("  HostName %s", h.name)
		line("  Port %s", h.port)
		if strings.ContainsAny(h.user, " \t\"'\\#=") {
			line("  User %s", quote(h.user))
		} else {
			line("  User %s", h.user)
		}
		repeat(h, "ProxyJump", "ProxyCommand")
		if h.config.on("proxyusefdpass") {
			repeat(h, "ProxyUseFdpass")
		}
		if _, ok := h.proxy(); ok {
			line("  ConnectTimeout %.0f", h.proxyTimeout(true).Seconds())
		}
	}
	h := n.hosts[0]
	listed := max(0, slices.IndexFunc(n.hosts, func(h *host) bool {
		found, _ := h.lookUp(h.knownAs(), "", nil)
		return found.status != unknown
	}))
	line("Host %s", strings.Join(names, " "))
	line("  SendEnv LANG LC_*")
	line("  # All nodes have one host key.")
	line("  HostKeyAlias %s", n.hosts[listed].knownAs())
	line("  CheckHostIP no")
	repeat(h, "StrictHostKeyChecking", "UpdateHostKeys", "HashKnownHosts", "KnownHostsCommand", "PKCS11Provider")
	if n.key != "" || h.config.on("identitiesonly") { // ssh would offer the agent's keys before that of -i
		line("  IdentitiesOnly yes")
	}
	if h.config.off("pubkeyauthentication") {
		line("  PubkeyAuthentication no")
	}
	for _, option := range h.fileOptions(n.key) {
		line("  %s", option)
	}
	line("  # A node that is gone is noticed within seconds.")
	line("  ConnectTimeout 2")
	line("  ServerAliveInterval 2")
	line("  ServerAliveCountMax 2")
	if slices.ContainsFunc(n.hosts, func(h *host) bool { return h.config.get("proxyjump") != "" }) {
		line("Host * !%s", strings.Join(names, " !"))
		line("  # For the hosts of ProxyJump.")
		line("  Include %s", quote(n.config))
	}
	return out.String()
}

// quote returns a text as one argument of an option.
func quote(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

// fileOptions returns the options of a host that name files, unless they have their defaults. key is the file of -i, or "".
func (h *host) fileOptions(key string) (lines []string) {
	add := func(option string, hasTokens bool, paths ...string) {
		for _, path := range paths {
			if hasTokens {
				path = strings.ReplaceAll(path, "%", "%%")
			}
			option += " " + quote(path)
		}
		if len(paths) == 0 {
			option += " none"
		}
		lines = append(lines, option)
	}
	other := func(paths []string, usual ...string) bool {
		return len(paths) == 0 || slices.ContainsFunc(paths, func(path string) bool {
			return !slices.Contains(usual, strings.TrimSuffix(filepath.Clean(path), "2"))
		})
	}
	if other(h.userFiles, filepath.Join(h.home, ".ssh", "known_hosts")) {
		add("UserKnownHostsFile", true, h.userFiles...)
	}
	if other(h.globalFiles, expandHome(globalHosts, h.home)) {
		add("GlobalKnownHostsFile", false, h.globalFiles...)
	}
	if paths := splitPaths(h.config.get("revokedhostkeys"), h.home); paths != nil {
		add("RevokedHostKeys", false, paths...)
	}
	if agent := h.config["identityagent"]; agent != nil {
		add("IdentityAgent", true, agent[0])
	}
	for _, path := range h.certs {
		add("CertificateFile", true, path)
	}
	if key != "" {
		add("IdentityFile", true, key)
		return lines
	}
	if !slices.Contains(h.keys, expandHome("~/.ssh/id_ed25519", h.home)) && !slices.ContainsFunc(h.keys, exists) {
		add("IdentityFile", true) // otherwise ssh would offer the usual files
	}
	for _, path := range h.keys {
		if exists(path) || exists(path+".pub") {
			add("IdentityFile", true, path)
		}
	}
	return lines
}
