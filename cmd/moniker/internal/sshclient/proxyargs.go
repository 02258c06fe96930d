package sshclient

import (
	"cmp"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"

	"moniker/sshfront/lang"
)

// proxyOption is ProxyJump or ProxyCommand with its value.
type proxyOption struct{ name, value string }

// proxy returns the option by which the host is reached. ssh -G prints only the one that applies.
func (h *host) proxy() (_ proxyOption, ok bool) {
	for _, name := range []string{"ProxyJump", "ProxyCommand"} {
		if value := h.config.get(strings.ToLower(name)); value != "" {
			return proxyOption{name, value}, true
		}
	}
	return proxyOption{}, false
}

// command returns a command whose input and output lead to a host. Unless it may ask, it has no terminal and opens no
// dialog, because either would take keys that are meant for the chat.
func (o proxyOption) command(h *host, mayAsk bool) (cmd *exec.Cmd, err error) {
	for _, found := range proxyToken.FindAllString(o.value, -1) {
		if _, ok := h.proxyTokens("")[found]; !ok {
			return nil, fmt.Errorf("%s has no value", found)
		}
	}
	switch {
	case o.name == "ProxyJump":
		cmd = exec.Command("ssh", h.jumpArgs(o.value, mayAsk)...)
	case o.value == "-":
		err = lang.New("only ssh can use %s", "-")
	case h.config.on("proxyusefdpass"):
		err = lang.New("only ssh can use %s", "ProxyUseFdpass")
	default:
		cmd, err = h.userCommand(o.value)
	}
	if err == nil && !mayAsk {
		cmd.SysProcAttr = withoutTerminal()
		cmd.Env = append(cmd.Environ(), "SSH_ASKPASS_REQUIRE=never")
	}
	return cmd, err
}

// jumpArgs returns the arguments with which ssh reaches the host through a list of hops.
func (h *host) jumpArgs(hops string, mayAsk bool) []string {
	args := []string{"-W", "[" + h.name + "]:" + h.port}
	if h.configFile != "" {
		args = append(args, "-F", h.configFile)
	}
	if !mayAsk {
		args = append(args, "-o", "BatchMode=yes") // otherwise it would try empty passwords
	}
	last := h.named().expandProxy(hops, "") // a node cannot choose the hops, which ssh passes to a shell
	if i := strings.LastIndexByte(last, ','); i >= 0 {
		args = append(args, "-J", last[:i])
		last = last[i+1:]
	}
	if i := strings.LastIndexByte(last, '@'); i >= 0 {
		args = append(args, "-l", last[:i])
		last = last[i+1:]
	}
	if name, port, err := net.SplitHostPort(last); err == nil {
		args = append(args, "-p", port)
		last = name
	}
	return append(args, "--", strings.Trim(last, "[]"))
}

// proxyToken does not match ${NAME}, which is left to the shell.
var proxyToken = regexp.MustCompile(`%.?`)

// proxyTokens returns the tokens that ssh allows for a proxy. The name of a learned host is replaced by learnedAs.
func (h *host) proxyTokens(learnedAs string) map[string]string {
	name, typed := h.name, h.target.name
	if h.voucher != nil {
		name, typed = learnedAs, learnedAs
	}
	return map[string]string{"%%": "%", "%h": name, "%k": cmp.Or(h.alias(), typed), "%n": typed, "%p": h.port, "%r": h.user}
}

// expandProxy replaces the tokens of proxyTokens in a text.
func (h *host) expandProxy(text, learnedAs string) string {
	tokens := h.proxyTokens(learnedAs)
	return proxyToken.ReplaceAllStringFunc(text, func(found string) string { return tokens[found] })
}
