package membership

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// The encoding must not change, because other releases decode it.
func TestDiscoveryResponseWireFormatIsStable(t *testing.T) {
	w := discoveryResponse{name: "n", callerUnreachable: true, duplicateAddr: "t", addrOwner: "b", leader: "l", members: []endpoint{{"m", "a"}}}
	if got, want := string(peer.Encode(&w)), "\x01n\x01\x01t\x01b\x01l\x01\x01m\x01a"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestUnresponsivePeerListIsDeduplicatedWithMembersFirst(t *testing.T) {
	var failed []discoveryResponse
	for _, p := range []endpoint{{"", "b:1"}, {"", "a:1"}, {"n3", "c:1"}, {"n2", "b:1"}, {"", "c:1"}} {
		failed = append(failed, discoveryResponse{endpoint: p, err: io.EOF})
	}
	got := strings.Join(describeUnresponsive(failed, func(n id.Node) string { return string(n) }), ", ")
	if want := "n2 at b:1, n3 at c:1, a:1 (EOF)"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func FuzzDecodeWhereabouts(f *testing.F) {
	f.Add(peer.Encode(&discoveryResponse{name: "n", members: []endpoint{{"m", "a"}}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		if w := new(discoveryResponse); peer.Decode(b, w) == nil && !bytes.HasPrefix(b, peer.Encode(w)) {
			t.Errorf("%x is read and written as %x", b, peer.Encode(w))
		}
	})
}
