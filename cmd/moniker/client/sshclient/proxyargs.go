package sshclient

import (
	"cmp"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"

	"moniker/sshfront/text/lang"
)

// proxyOption is a ProxyJump or ProxyCommand option and its value.
type proxyOption struct{ name, value string }

// proxy returns the host's ProxyJump or ProxyCommand option, if it has one. ssh -G prints only the option that takes
// effect.
func (h *host) proxy() (_ proxyOption, ok bool) {
	for _, name := range []string{"ProxyJump", "ProxyCommand"} {
		if value := h.config.get(strings.ToLower(name)); value != "" {
			return proxyOption{name, value}, true
		}
	}
	return proxyOption{}, false
}

// command returns the proxy command whose standard input and output connect to h. Unless canPrompt is set, the
// command can use neither the terminal nor an askpass dialog, because a prompt would capture keystrokes intended for
// the chat.
func (o proxyOption) command(h *host, canPrompt bool) (cmd *exec.Cmd, err error) {
	for _, found := range proxyToken.FindAllString(o.value, -1) {
		if _, ok := h.proxyTokens("")[found]; !ok {
			return nil, fmt.Errorf("%s has no value", found)
		}
	}
	switch {
	case o.name == "ProxyJump":
		cmd = exec.Command("ssh", h.jumpArgs(o.value, canPrompt)...)
	case o.value == "-":
		err = lang.New("only ssh can use %s", "-")
	case h.config.isOn("proxyusefdpass"):
		err = lang.New("only ssh can use %s", "ProxyUseFdpass")
	default:
		cmd, err = h.buildProxyCommand(o.value)
	}
	if err == nil && !canPrompt {
		cmd.SysProcAttr = detachedProcAttr()
		cmd.Env = append(cmd.Environ(), "SSH_ASKPASS_REQUIRE=never")
	}
	return cmd, err
}

// jumpArgs returns the ssh arguments for reaching the host through a list of ProxyJump hops.
func (h *host) jumpArgs(hops string, canPrompt bool) []string {
	args := []string{"-W", "[" + h.name + "]:" + h.port}
	if h.configFile != "" {
		args = append(args, "-F", h.configFile)
	}
	if !canPrompt {
		args = append(args, "-o", "BatchMode=yes") // ssh would otherwise try empty passwords
	}
	owner := h.configuredHost() // the host to which ssh_config gives these hops
	if h.hasOwnRoute {
		owner = h // advertised.Parse has checked its name, which matters because ssh passes the hops to a shell
	}
	last := owner.expandProxyTokens(hops, owner.name)
	if earlier, hop, ok := strings.CutLast(last, ","); ok {
		args = append(args, "-J", earlier)
		last = hop
	}
	if user, host, ok := strings.CutLast(last, "@"); ok {
		args = append(args, "-l", user)
		last = host
	}
	if name, port, err := net.SplitHostPort(last); err == nil {
		args = append(args, "-p", port)
		last = name
	}
	return append(args, "--", strings.Trim(last, "[]"))
}

// proxyToken matches the % tokens in a proxy option. It does not match ${NAME}, which the shell expands.
var proxyToken = regexp.MustCompile(`%.?`)

// proxyTokens returns the values of the % tokens that ssh allows in a proxy option. If the host's address was
// reported by another node, the tokens for the host name expand to the learnedName argument.
func (h *host) proxyTokens(learnedName string) map[string]string {
	name, typed := h.name, h.target.name
	if h.referrer != nil {
		name, typed = learnedName, learnedName
	}
	return map[string]string{"%%": "%", "%h": name, "%k": cmp.Or(h.hostKeyAlias(), typed), "%n": typed, "%p": h.port, "%r": h.user}
}

// expandProxyTokens replaces the % tokens in the text of a proxy option with their values.
func (h *host) expandProxyTokens(text, learnedName string) string {
	tokens := h.proxyTokens(learnedName)
	return proxyToken.ReplaceAllStringFunc(text, func(found string) string { return tokens[found] })
}
