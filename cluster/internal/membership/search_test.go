package membership

import (
	"testing"

	"moniker/cluster/internal/peer"
)

// Other releases read these bytes.
func TestWhereaboutsKeepTheirBytes(t *testing.T) {
	w := whereabouts{name: "n", unreached: true, twin: "t", blocked: "b", leader: "l", members: []place{{"m", "a"}}}
	if got, want := string(peer.Encode(&w)), "\x01n\x01\x01t\x01b\x01l\x01\x01m\x01a"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
