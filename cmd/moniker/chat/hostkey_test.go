package chat

import (
	"errors"
	"net"
	"os"
	"testing"
)

// With UserKnownHostsFile /dev/null, only the running program knows which key the user has accepted.
func TestOtherHostKeyIsRefusedIfKnownHostsKeepsNothing(t *testing.T) {
	d := dialerFor(t, &person{answers: []string{"yes"}}, os.DevNull, "chat1:22", "chat2:22", "chat3:22")
	for _, c := range []struct {
		node, key string
		want      error
	}{
		{"chat1:22", "cluster", nil},
		{"chat2:22", "another", errHostKey},
		{"chat3:22", "cluster", nil},
	} {
		if err := d.known.judge(d.hosts[c.node], &net.TCPAddr{}, signer(t, c.key).PublicKey()); !errors.Is(err, c.want) {
			t.Errorf("%s with the key %q: %v, want %v", c.node, c.key, err, c.want)
		}
	}
}
