package sshclient

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// SSHConfig returns an ssh_config that lists all nodes under one host key alias and detects a dead node quickly. It
// copies the user's options that affect trust and identity, because ssh -F reads no other configuration.
func (n *Nodes) SSHConfig() string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	copyOptions := func(h *host, options ...string) {
		for _, option := range options {
			if value := h.config.get(strings.ToLower(option)); value != "" {
				line("  %s %s", option, value)
			}
		}
	}
	var names []string
	for i, h := range n.hosts {
		name := h.label
		if h.target.port != "" { // a Host line cannot include a port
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
			line("  User %s", quoteConfigArg(h.user))
		} else {
			line("  User %s", h.user)
		}
		copyOptions(h, "ProxyJump", "ProxyCommand")
		if h.config.isOn("proxyusefdpass") {
			copyOptions(h, "ProxyUseFdpass")
		}
		if _, ok := h.proxy(); ok {
			line("  ConnectTimeout %.0f", h.proxyTimeout(true).Seconds())
		}
	}
	h := n.hosts[0]
	listed := max(0, slices.IndexFunc(n.hosts, func(h *host) bool {
		found, _ := h.searchKnownHosts(h.knownHostsName(), "", nil)
		return found.status != keyUnknown
	}))
	line("Host %s", strings.Join(names, " "))
	for _, given := range n.options.configLines() {
		if !strings.EqualFold(optionName(given), "IdentityFile") { // fileOptions lists the keys in their order
			line("  %s", given)
		}
	}
	line("  SendEnv LANG LC_*")
	var variables []string
	for _, v := range n.Env() {
		variables = append(variables, quoteConfigArg(v))
	}
	if variables != nil {
		line("  SetEnv %s", strings.Join(variables, " "))
	}
	line("  # All nodes have one host key.")
	line("  HostKeyAlias %s", n.hosts[listed].knownHostsName())
	line("  CheckHostIP no")
	copyOptions(h, "StrictHostKeyChecking", "UpdateHostKeys", "HashKnownHosts", "KnownHostsCommand", "PKCS11Provider")
	if n.key != "" || h.config.isOn("identitiesonly") { // ssh would otherwise offer the agent's keys before the -i key
		line("  IdentitiesOnly yes")
	}
	if h.config.isOff("pubkeyauthentication") {
		line("  PubkeyAuthentication no")
	}
	for _, option := range h.fileOptions(n.key, n.earlierKeys) {
		line("  %s", option)
	}
	line("  # A node that is offline is noticed within seconds.")
	line("  ConnectTimeout 2")
	line("  ServerAliveInterval 2")
	line("  ServerAliveCountMax 2")
	if slices.ContainsFunc(n.hosts, func(h *host) bool { return h.config.get("proxyjump") != "" }) {
		line("Host * !%s", strings.Join(names, " !"))
		line("  # For the hosts of ProxyJump.")
		line("  Include %s", quoteConfigArg(n.config))
	}
	return out.String()
}

// quoteConfigArg quotes text as a single ssh_config argument.
func quoteConfigArg(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(text) + `"`
}

// fileOptions returns the ssh_config lines for the host's non-default file options. The arguments are the files
// given with -i, and may be empty.
func (h *host) fileOptions(key string, earlierKeys []string) (lines []string) {
	add := func(option string, hasTokens bool, paths ...string) {
		for _, path := range paths {
			if hasTokens {
				path = strings.ReplaceAll(path, "%", "%%")
			}
			option += " " + quoteConfigArg(path)
		}
		if len(paths) == 0 {
			option += " none"
		}
		lines = append(lines, option)
	}
	isNonDefault := func(paths []string, defaults ...string) bool {
		return len(paths) == 0 || slices.ContainsFunc(paths, func(path string) bool {
			return !slices.Contains(defaults, strings.TrimSuffix(filepath.Clean(path), "2"))
		})
	}
	if isNonDefault(h.userFiles, filepath.Join(h.home, ".ssh", "known_hosts")) {
		add("UserKnownHostsFile", true, h.userFiles...)
	}
	if isNonDefault(h.globalFiles, expandHome(globalHosts, h.home)) {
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
		for _, path := range earlierKeys {
			add("IdentityFile", true, path)
		}
		return lines
	}
	if !slices.Contains(h.keys, expandHome("~/.ssh/id_ed25519", h.home)) && !slices.ContainsFunc(h.keys, fileExists) {
		add("IdentityFile", true) // ssh would otherwise offer the default key files
	}
	for _, path := range h.keys {
		if fileExists(path) || fileExists(path+".pub") {
			add("IdentityFile", true, path)
		}
	}
	return lines
}
