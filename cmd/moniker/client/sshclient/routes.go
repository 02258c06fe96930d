package sshclient

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"moniker/cmd/moniker/cli/advertised"
)

// routes looks up in ssh_config how learned nodes are reached. Its methods are safe for concurrent use.
type routes struct {
	options Options

	mu    sync.Mutex
	found map[target]*host // what ssh -G has said; nil if it has failed
}

// apply returns the learned hosts as they are reached according to ssh_config.
func (r *routes) apply(learned []*host) (routed []*host) {
	usesCard := slices.ContainsFunc(learned, (*host).isTypedWithCardName)
	for _, h := range learned {
		typed, isShell := r.lookUpLearned(h, usesCard)
		sharesName := slices.ContainsFunc(learned, func(o *host) bool { return o.name == h.name && o.port != h.port })
		routed = append(routed, r.route(h, typed, isShell || sharesName))
	}
	return routed
}

// isTypedWithCardName reports whether the user has typed the name that a card gives to this learned host, or to the
// address of the node that has named it. The prefix alone proves nothing, because a machine can be called moniker-1.
func (h *host) isTypedWithCardName() bool {
	return h.target.name == advertised.CardName(h.name) || h.target.name == advertised.CardName(h.configuredHost().name)
}

// lookUpLearned returns the configuration that a learned host would have if the user had typed it, or nil. A user of a
// card would type the card's name. A node that is newer than the card has only its machine's name. isShell is then true,
// because that name leads to the machine's shell.
func (r *routes) lookUpLearned(h *host, usesCard bool) (typed *host, isShell bool) {
	if usesCard {
		name := advertised.CardName(h.name)
		typed = r.lookUp(target{user: h.target.user, name: name})
		if typed != nil && !strings.EqualFold(typed.name, name) { // a card gives each of its names a HostName
			return typed, false
		}
	}
	return r.lookUp(target{user: h.target.user, name: h.name}), usesCard
}

// route gives a learned host the HostName and the proxy of typed. If typed has neither, the host keeps the proxy of the
// node that has named it. A Port beside the HostName replaces the advertised port, as for a tunnel, unless the user has
// typed a port or keepsPort is set, as when only the port tells two nodes apart.
func (r *routes) route(learned, typed *host, keepsPort bool) *host {
	if typed == nil {
		return learned
	}
	hasHostName := !strings.EqualFold(typed.name, learned.name)
	if _, proxied := typed.proxy(); !proxied && !hasHostName {
		return learned
	}
	h := *learned
	h.hasOwnRoute = true
	h.name = typed.name
	portIsTyped := learned.target.port != "" || r.options.sets("Port")
	if hasHostName && typed.port != sshPort && !portIsTyped && !keepsPort {
		h.port = typed.port
	}
	h.config = maps.Clone(h.config)
	for _, option := range []string{"proxyjump", "proxycommand", "proxyusefdpass"} {
		h.config[option] = typed.config[option]
	}
	return &h
}

func (r *routes) lookUp(t target) *host {
	if r.options.sets("HostName") { // it would give all nodes the address of one
		return nil
	}
	r.mu.Lock()
	h, isKnown := r.found[t]
	r.mu.Unlock()
	if isKnown {
		return h
	}
	h, _ = resolveHost(t, r.options) // without a configuration, the name is dialled as it is
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found[t] = h
	return h
}
