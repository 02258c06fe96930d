package transport

import (
	"errors"
	"testing"
)

func mustSecretToken(t *testing.T, text string) JoinToken {
	t.Helper()
	secret, err := SecretToken(text)
	if err != nil {
		t.Fatal(err)
	}
	return secret
}

// Nodes of different releases must derive the same fingerprint from the same secret.
func TestSecretFingerprintIsStable(t *testing.T) {
	if got := mustSecretToken(t, "a secret").Fingerprint(); got != "3e4a0555ab927dc3b83803ca44f5514f" {
		t.Errorf("the fingerprint is %s", got)
	}
}

func TestUninitializedNodeRequiresSharedSecretInJoinRequests(t *testing.T) {
	l, err := TCP{}.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	key, other, addr, secret := newKey(t, 1), newKey(t, 2), l.Addr().String(), mustSecretToken(t, "right")
	calls := make(chan Caller, 8)
	stop, _ := Newcomer{Key: key, Secret: secret, Describe: func() []byte { return []byte("empty") }, Called: func(c Caller) { calls <- c }}.Answer(l)
	defer stop()

	if node, cluster, err := NodeAt(t.Context(), TCP{}, addr, other); node != key.ID() || cluster != "" || err != nil {
		t.Errorf("found %s of cluster %q: %v", node, cluster, err)
	}
	if answer, node, err := Join(t.Context(), TCP{}, addr, secret, other, nil); string(answer) != "empty" || node != key.ID() || err != nil {
		t.Errorf("%s answered %q: %v", node, answer, err)
	}
	if answer, _, err := Join(t.Context(), TCP{}, addr, mustSecretToken(t, "wrong"), other, nil); !errors.Is(err, ErrTokenRefused) {
		t.Errorf("another secret got %q: %v", answer, err)
	}
	if len(calls) > 0 {
		t.Errorf("%+v counts as a member of a cluster", <-calls)
	}

	p, err := NewPort(Config{Network: TCP{}, Addr: "127.0.0.1:0", Credentials: newMemberCredentials(t, newAuthority(t, "c1", 9), 3)})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if _, err := p.Dial(t.Context(), "moniker-raft/2", addr, ""); err == nil {
		t.Error("a member is connected to a newcomer")
	}
	if c := <-calls; c.Cluster != "c1" {
		t.Errorf("the caller is %+v", c)
	}
}
