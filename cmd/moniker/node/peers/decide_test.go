package peers

import (
	"slices"
	"strings"
	"testing"
)

// threeUninitializedPeers returns the node info and the probe results of node a:1 when three uninitialized nodes
// share the same peer list.
func threeUninitializedPeers() (own nodeInfo, probes []probeResult) {
	list := Normalize([]string{"c:1", "A:1", "b:1"})
	for _, addr := range list {
		probes = append(probes, probeResult{addr: addr, node: "key of " + addr, info: nodeInfo{Name: addr[:1], Peer: addr, Peers: list}})
	}
	own, probes[0].info = probes[0].info, nodeInfo{}
	return own, probes
}

func TestOnlyFirstPeerBootstrapsAndOnlyIfAllPeersAgree(t *testing.T) {
	for want, change := range map[string]func(own *nodeInfo, probes []probeResult){
		"":                                 func(*nodeInfo, []probeResult) {},
		"waiting for c:1 (refused)":        func(_ *nodeInfo, s []probeResult) { s[2] = probeResult{addr: "c:1", errText: "refused"} },
		"waiting for b:1 (another secret)": func(_ *nodeInfo, s []probeResult) { s[1].errText = "another secret" },
		"join cluster x at c:1: no leader": func(_ *nodeInfo, s []probeResult) {
			s[2].cluster, s[2].errText, s[1].errText = "x", "no leader", "refused"
		},
		"answers at both a:1 and b:1":      func(_ *nodeInfo, s []probeResult) { s[1].node = s[0].node },
		"another node answers at a:1":      func(_ *nodeInfo, s []probeResult) { s[0].node = "another key" },
		"node at c:1 has found":            func(_ *nodeInfo, s []probeResult) { s[2].node, s[2].info = s[1].node, s[1].info },
		`c:1 has other --peers: "b:1,c:1"`: func(_ *nodeInfo, s []probeResult) { s[2].info.Peers = s[2].info.Peers[1:] },
		`a:1 and c:1 are both called "a"`:  func(_ *nodeInfo, s []probeResult) { s[2].info.Name = "a" },
		`while "cluster y" dials b:1`:      func(_ *nodeInfo, s []probeResult) { s[1].info.DialedBy = "cluster y" },
		`while "cluster y" dials a:1`:      func(own *nodeInfo, _ []probeResult) { own.DialedBy = "cluster y" },
	} {
		own, probes := threeUninitializedPeers()
		change(&own, probes)
		if got := bootstrapBlocker("key of a:1", own, probes); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	first, probes := threeUninitializedPeers()
	probes[0].info = first
	if got := bootstrapBlocker("key of b:1", probes[1].info, probes); got != "waiting for a:1 to bootstrap the cluster" {
		t.Errorf("the second node: %q", got)
	}
	if got := bootstrapBlocker("key of a:1", first, slices.Replace(probes, 0, 1, probeResult{addr: "a:1", errText: "no answer"})); got != "" {
		t.Errorf("a node behind NAT: %q", got)
	}
}
