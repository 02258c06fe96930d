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
		line("  User %s", h.user)
		repeat(h, "ProxyJump", "ProxyCommand")
	}
	h := n.hosts[0]
	line("Host %s", strings.Join(names, " "))
	line("  # All nodes have one host key.")
	line("  HostKeyAlias %s", h.knownAs())
	line("  CheckHostIP no")
	repeat(h, "StrictHostKeyChecking", "UpdateHostKeys", "HashKnownHosts", "KnownHostsCommand", "PKCS11Provider", "IdentitiesOnly")
	for _, option := range h.fileOptions(n.key) {
		line("  %s", option)
	}
	line("  # A node that is gone is noticed within seconds.")
	line("  ConnectTimeout 2")
	line("  ServerAliveInterval 2")
	line("  ServerAliveCountMax 2")
	return out.String()
}

// fileOptions returns the options of a host that name files, unless they have their defaults. key is the file of -i, or "".
func (h *host) fileOptions(key string) (lines []string) {
	add := func(option string, hasTokens bool, paths ...string) {
		for _, path := range paths {
			if hasTokens {
				path = strings.ReplaceAll(path, "%", "%%")
			}
			option += ` "` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(path) + `"`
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
	if h.config["globalknownhostsfile"] != nil && other(h.globalFiles, "/etc/ssh/ssh_known_hosts") {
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
	for _, path := range h.keys {
		if exists(path) || exists(path+".pub") {
			add("IdentityFile", true, path)
		}
	}
	return lines
}
