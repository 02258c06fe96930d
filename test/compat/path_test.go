package compat

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// isolatedEnvVar is set in a test process that has its own network namespace.
const isolatedEnvVar = "COMPAT_ISOLATED"

// path is the loopback interface of a test's own network namespace. All connections of the test and of its processes
// use it. It carries packets of 1,500 bytes until narrow is called.
type path struct{ t *testing.T }

// withOwnPath runs the calling test again in a process with its own network namespace, and calls test there.
func withOwnPath(t *testing.T, test func(path)) {
	t.Helper()
	rig.RequireTools(t, "unshare", "ip", "nft")
	if os.Getenv(isolatedEnvVar) != "" {
		// With segmentation offload, the filter would see several segments as one large packet.
		run(t, "ip", "link", "set", "lo", "up", "mtu", "1500", "gso_max_segs", "1").Want(t, 0)
		test(path{t})
		return
	}
	if r := run(t, "unshare", "--net", "nft", "list", "ruleset"); r.Exit != 0 {
		rig.SkipUnavailable(t, "no network namespaces with nftables: "+r.Err)
	}
	t.Parallel()
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	env := append(os.Environ(), isolatedEnvVar+"=1")
	cmd := rig.Command(env, "unshare", "--net", os.Args[0], "-test.v", "-test.run", pattern, "-program", program)
	r := rig.Run(t, cmd, 10*waitTimeout)
	t.Log("in its own network namespace:\n" + r.Out + r.Err)
	if r.Exit != 0 || !strings.Contains(r.Out, "--- PASS: "+t.Name()+" ") {
		t.Fail()
	}
}

// narrow makes the path drop packets above 1,280 bytes. It drops them on arrival, so that the sender gets no error.
func (p path) narrow() {
	p.t.Helper()
	const rules = `table inet path {
  counter dropped {}
  chain input {
    type filter hook input priority 0
    meta length > 1280 counter name dropped drop
  }
}`
	run(p.t, "nft", rules).Want(p.t, 0)
}

// dropped returns the number of packets that the narrow path has dropped.
func (p path) dropped() int {
	p.t.Helper()
	out := run(p.t, "nft", "list", "counter", "inet", "path", "dropped").Want(p.t, 0).Out
	_, count, _ := strings.Cut(out, "packets")
	var packets int
	_, err := fmt.Sscan(count, &packets)
	must(p.t, err)
	return packets
}

// checkNothingDropped fails the test if the narrow path has dropped a packet. A cluster can hide a stalled connection
// by using another one.
func (p path) checkNothingDropped() {
	p.t.Helper()
	if n := p.dropped(); n > 0 {
		p.t.Errorf("the path has dropped %d large packets", n)
	}
}
