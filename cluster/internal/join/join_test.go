package join

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"moniker/cluster/internal/peer"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/wire"
	"moniker/transport"
)

func TestJoinReportsASpentToken(t *testing.T) {
	for code, want := range map[fsm.Code]bool{fsm.NoSuchToken: true, fsm.Exists: false, fsm.Denied: false} {
		refusal := &transport.RefusedError{Text: admissionError(fsm.Answer{Code: code}, "n2").Error()}
		if got := errors.Is(translateJoinError(refusal), transport.ErrTokenRefused); got != want {
			t.Errorf("%q is the refusal of a token: %v", refusal.Text, got)
		}
	}
}

func TestJoinRequestMayGrowButNotShrink(t *testing.T) {
	a := Applicant{Name: "n2", Peer: "a:1", SSH: "a:2", Release: "v1.4.0", Level: fsm.Newest, Answers: true}
	encoded := a.encode()
	if got, err := decodeJoinRequest(append(encoded, 7)); got != a || err != nil {
		t.Errorf("with a field of a later release it is %+v, %v", got, err)
	}
	for n := range encoded {
		if _, err := decodeJoinRequest(encoded[:n]); err == nil {
			t.Errorf("%d of %d bytes are accepted", n, len(encoded))
		}
	}
	for _, other := range []byte{version - 1, version + 1} {
		if _, err := decodeJoinRequest(append([]byte{other}, encoded[1:]...)); err == nil {
			t.Errorf("version %d is accepted", other)
		}
	}
}

func TestTruncatedOrOversizedJoinResponseIsRejected(t *testing.T) {
	want := Joined{
		Cluster: "c", CA: []byte("ca"), Cert: []byte("cert"), Secrets: []byte("key"), Authority: []byte("pem"),
		Peers: []string{"a:1", "b:1"},
	}
	got, err := decodeJoinResponse(want.encode())
	if err != nil || got.Cluster != "c" || string(got.Secrets) != "key" || string(got.Authority) != "pem" || !slices.Equal(got.Peers, want.Peers) {
		t.Errorf("decodeJoinResponse = %+v, %v, want %+v", got, err, want)
	}
	encoded := want.encode()
	for n := range encoded {
		if _, err := decodeJoinResponse(encoded[:n]); err == nil {
			t.Errorf("%d of %d bytes were taken", n, len(encoded))
		}
	}
	if _, err := decodeJoinResponse(append(encoded, 0)); err != nil {
		t.Errorf("with a field of a later release: %v", err)
	}
	newer := slices.Clone(encoded)
	newer[0] = version + 1
	if _, err := decodeJoinResponse(newer); err == nil {
		t.Error("another version was taken")
	}
	big := want
	big.Secrets = make([]byte, peer.MaxSecret+1)
	if _, err := decodeJoinResponse(big.encode()); err == nil {
		t.Error("a secret over the limit was taken")
	}
	var e wire.Encoder
	e.Byte(version)
	e.String("c")
	for range 4 {
		e.Blob(nil)
	}
	e.Uint(1 << 40)
	if _, err := decodeJoinResponse(e.Bytes()); err == nil {
		t.Error("2^40 peers were believed")
	}
}

func FuzzDecodeJoined(f *testing.F) {
	f.Add(Joined{Cluster: "c", CA: []byte("x"), Peers: []string{"a:1"}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if j, err := decodeJoinResponse(b); err == nil && !bytes.HasPrefix(b, j.encode()) {
			t.Errorf("%x is read and written as %x", b, j.encode())
		}
	})
}

func TestJoinRefusalsHaveDistinctMessages(t *testing.T) {
	seen := map[string]bool{}
	for _, code := range []fsm.Code{fsm.NoSuchToken, fsm.Exists, fsm.Denied, fsm.BadName} {
		err := admissionError(fsm.Answer{Code: code}, "n4")
		if err == nil || seen[err.Error()] {
			t.Errorf("code %d: %v", code, err)
			continue
		}
		seen[err.Error()] = true
	}
	if err := admissionError(fsm.Answer{Code: fsm.TooMany, Refusal: &fsm.Refusal{Limit: 99}}, "n4"); err == nil {
		t.Error("over the limit, and let in")
	}
	if err := admissionError(fsm.Answer{Code: fsm.OK}, "n4"); err != nil {
		t.Error(err)
	}
}

// The encoding must not change, because other releases decode it.
func TestJoinWireFormatIsStable(t *testing.T) {
	a := Applicant{Name: "n", Peer: "p", SSH: "s", Release: "r", Level: 3, Answers: true}
	if got, want := string(a.encode()), "\x02\x01n\x01p\x01s\x01r\x03\x01"; got != want {
		t.Errorf("the request is %q, want %q", got, want)
	}
	j := Joined{Cluster: "i", CA: []byte("c"), Cert: []byte("e"), Secrets: []byte("s"), Authority: []byte("a"), Peers: []string{"p"}, Members: []id.Node{"m"}}
	if got, want := string(j.encode()), "\x02\x01i\x01c\x01e\x01s\x01a\x01\x01p\x01\x01m"; got != want {
		t.Errorf("the answer is %q, want %q", got, want)
	}
}
