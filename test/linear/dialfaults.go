package linear

import (
	"math/rand/v2"
	"time"

	"moniker/transport/memnet"
)

// blockInbound drops or rejects the inbound connections of a host, usually the leader. The host can still dial out.
func blockInbound(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	h := w.leaderOrRandomHost(r)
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
	return firewall + " " + verb + " connections", w.refCountFault(firewall, func() {
		w.c.Net.SetFirewall(h.Name, memnet.Accept)
		h.firewalled = false
	})
}

func stopDNS(w *testCluster, _ *rand.Rand, _ time.Duration) (string, func()) {
	w.c.DNS.SetDown(true)
	return "DNS is down", w.refCountFault("DNS down", func() { w.c.DNS.SetDown(false) })
}

func delayDNS(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	late := millis(oneOf(r, 200, 1000, 5000))
	w.c.DNS.SetDelay(late)
	return "DNS answers after " + late.String(), w.refCountFault("DNS late", func() { w.c.DNS.SetDelay(0) })
}

// misdirectDNS makes the name of a host resolve to another host, or to a machine without a node.
func misdirectDNS(w *testCluster, r *rand.Rand, _ time.Duration) (string, func()) {
	name, target := oneOf(r, w.allHosts()...).Name, oneOf(r, w.allHosts()...).Name
	if target == name {
		target = "vacant"
	}
	w.c.DNS.SetRecord(name, target)
	return "DNS resolves " + name + " to " + target, w.refCountFault("the name of "+name, func() { w.c.DNS.SetRecord(name, name) })
}
