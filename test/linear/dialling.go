package linear

import (
	"math/rand/v2"
	"time"

	"moniker/transport/memnet"
)

// closeFirewall leaves a host, usually the leader, only the connections that it dials itself.
func closeFirewall(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.likelyLeader(r)
	if h == nil {
		return "", nil
	}
	policy, verb := memnet.Reject, "rejects"
	if r.IntN(2) == 0 {
		policy, verb = memnet.Drop, "drops"
	}
	w.c.Net.SetFirewall(h.Name, policy)
	h.firewalled = true
	firewall := "the firewall of " + h.Name
	return firewall + " " + verb + " connections", w.hold(firewall, func() {
		w.c.Net.SetFirewall(h.Name, memnet.Accept)
		h.firewalled = false
	})
}

func stopDNS(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	w.c.DNS.SetDown(true)
	return "DNS is down", w.hold("DNS down", func() { w.c.DNS.SetDown(false) })
}

func delayDNS(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	late := millis(oneOf(r, 200, 1000, 5000))
	w.c.DNS.SetDelay(late)
	return "DNS answers after " + late.String(), w.hold("DNS late", func() { w.c.DNS.SetDelay(0) })
}

// misleadDNS makes the name of a host resolve to another host, or to a machine without a node.
func misleadDNS(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	name, target := oneOf(r, w.all()...).Name, oneOf(r, w.all()...).Name
	if target == name {
		target = "vacant"
	}
	w.c.DNS.Point(name, target)
	return "DNS resolves " + name + " to " + target, w.hold("the name of "+name, func() { w.c.DNS.Point(name, name) })
}
