package sshclient

import (
	"maps"
	"strings"
	"sync"
)

// routes looks up in ssh_config how learned nodes are reached. Its methods are safe for concurrent use.
type routes struct {
	options Options

	mu    sync.Mutex
	found map[target]*host // what ssh -G has said; nil if it has failed
}

// apply returns a learned host with the HostName and the proxy that its name would have if the user had typed it. If
// ssh_config gives the name neither, the host keeps the proxy of the node that has named it.
func (r *routes) apply(learned *host) *host {
	typed := r.lookUp(target{user: learned.target.user, name: learned.name, port: learned.port})
	if typed == nil {
		return learned
	}
	if _, proxied := typed.proxy(); !proxied && strings.EqualFold(typed.name, learned.name) {
		return learned
	}
	h := *learned
	h.name = typed.name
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
