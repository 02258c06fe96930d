package sshclient

import (
	"maps"
	"slices"
	"strings"
	"sync"
)

// routes looks up in ssh_config how learned nodes are reached. Its methods are safe for concurrent use.
type routes struct {
	options Options

	mu    sync.Mutex
	found map[target]*host // what ssh -G has said; nil if it has failed
}

// apply returns the learned hosts as they are reached according to ssh_config.
func (r *routes) apply(learned []*host) (routed []*host) {
	for _, h := range learned {
		sharesName := slices.ContainsFunc(learned, func(o *host) bool { return o.name == h.name && o.port != h.port })
		routed = append(routed, r.route(h, sharesName))
	}
	return routed
}

// route gives a learned host the HostName and the proxy that its name would have if the user had typed it. If ssh_config
// gives the name neither, the host keeps the proxy of the node that has named it. A Port beside the HostName replaces
// the advertised port, as for a tunnel, unless the user has typed a port or only the port tells two nodes apart.
func (r *routes) route(learned *host, sharesName bool) *host {
	typed := r.lookUp(target{user: learned.target.user, name: learned.name})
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
	if hasHostName && typed.port != sshPort && !portIsTyped && !sharesName {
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
