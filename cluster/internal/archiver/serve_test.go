package archiver

import (
	"testing"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// The encoding must not change, because other releases decode it.
func TestRequestWireFormatIsStable(t *testing.T) {
	v := versionRange{After: id.Event{Index: 1, Sub: 2}, Through: id.Event{Index: 3, Sub: 4}}
	if got, want := string(peer.Encode(&v)), "\x01\x02\x03\x04"; got != want {
		t.Errorf("the request for a digest is %q, want %q", got, want)
	}
	if got, want := string(peer.Encode(&pageRequest{versionRange: v, FromPlace: "p"})), "\x01\x02\x03\x04\x01\x01p"; got != want {
		t.Errorf("the request for a page is %q, want %q", got, want)
	}
}
