package sshfront

import (
	"net"
	"testing"

	"golang.org/x/crypto/ssh"
)

// testHostKeys are the key that a test server shows and the one that its clients learn.
func testHostKeys() []ssh.Signer { return []ssh.Signer{key("host"), key("next host")} }

func TestClientLearnsHostKeysWithAProof(t *testing.T) {
	for _, version := range []string{"SSH-2.0-OpenSSH_9.2", "SSH-2.0-moniker_chat"} {
		t.Run(version, func(t *testing.T) { learnsHostKeys(t, version) })
	}
}

// OpenSSH pairs the signatures with its keys by their order.
func TestProofIsRefusedIfOneKeyIsNotTheServers(t *testing.T) {
	h := startServer(t, newWorld(t).n1, nil)
	request := appendString(appendString(nil, key("stranger").PublicKey().Marshal()), key("next host").PublicKey().Marshal())
	if ok, _, err := h.dial("alice", "alice").SendRequest(proveHostKeys, true, request); ok || err != nil {
		t.Errorf("the answer is %t, %v", ok, err)
	}
}

func learnsHostKeys(t *testing.T, version string) {
	h := startServer(t, newWorld(t).n1, nil)
	config := clientConfig("alice", ssh.PublicKeys(key("alice")))
	config.ClientVersion = version
	nc, err := net.Dial("tcp", h.addr)
	h.must(err)
	defer nc.Close()
	conn, chans, reqs, err := ssh.NewClientConn(nc, "", config)
	h.must(err)
	defer conn.Close()
	go func() {
		for range chans {
		}
	}()
	told := <-reqs
	if told.Type != announceHostKeys {
		t.Fatalf("the server sends %s", told.Type)
	}
	go ssh.DiscardRequests(reqs)
	next := key("next host").PublicKey()
	want := appendString(appendString(nil, key("host").PublicKey().Marshal()), next.Marshal())
	if string(told.Payload) != string(want) {
		t.Errorf("the server tells %q, want %q", told.Payload, want)
	}
	ok, proof, err := conn.SendRequest(proveHostKeys, true, appendString(nil, next.Marshal()))
	if !ok || err != nil {
		t.Fatalf("no proof: %v", err)
	}
	var outer struct{ Signature []byte }
	var signature ssh.Signature
	h.must(ssh.Unmarshal(proof, &outer))
	h.must(ssh.Unmarshal(outer.Signature, &signature))
	text := appendString(appendString(appendString(nil, []byte(proveHostKeys)), conn.SessionID()), next.Marshal())
	h.must(next.Verify(text, &signature))
	if ok, _, _ := conn.SendRequest(proveHostKeys, true, appendString(nil, next.Marshal())); ok {
		t.Error("the server proves its keys again and again")
	}
}
