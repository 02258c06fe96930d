package sshfront

import (
	"bytes"
	"crypto/rand"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

// Requests of OpenSSH by which clients learn all keys of a server, so that it can change the one
// that it shows. OpenSSH describes them in its file PROTOCOL.
const (
	announceHostKeys = "hostkeys-00@openssh.com"
	proveHostKeys    = "hostkeys-prove-00@openssh.com"
)

// announceHostKeys sends the host keys to the client. Clients other than OpenSSH and moniker chat do not
// use them.
func (c *conn) announceHostKeys() {
	if v := string(c.ssh.ClientVersion()); !strings.HasPrefix(v, "SSH-2.0-OpenSSH") && !strings.HasPrefix(v, "SSH-2.0-moniker_chat") {
		return
	}
	var keys []byte
	for _, k := range c.srv.hostKeys() {
		keys = appendString(keys, k.PublicKey().Marshal())
	}
	_, _, _ = c.ssh.SendRequest(announceHostKeys, false, keys) // an error means that the connection is over
}

// proveHostKeys answers with one signature for each key that the client asks for, or refuses. A
// client may ask once.
func (c *conn) proveHostKeys(r *ssh.Request) {
	var proofs []byte
	if !c.proven {
		proofs = prove(c.srv.hostKeys(), c.ssh.SessionID(), r.Payload)
	}
	c.proven = true
	if r.WantReply {
		_ = r.Reply(proofs != nil, proofs)
	}
}

// prove returns the signatures for the keys in a request. It returns nil if one of them is none of
// the server's, or if there are more than the server has.
func prove(keys []ssh.Signer, session, request []byte) (proofs []byte) {
	for n := 0; len(request) > 0; n++ {
		var wanted struct {
			Key  []byte
			Rest []byte `ssh:"rest"`
		}
		if n == len(keys) || ssh.Unmarshal(request, &wanted) != nil {
			return nil
		}
		i := slices.IndexFunc(keys, func(k ssh.Signer) bool { return bytes.Equal(k.PublicKey().Marshal(), wanted.Key) })
		if i < 0 {
			return nil
		}
		signed, err := keys[i].Sign(rand.Reader, appendString(appendString(appendString(nil, []byte(proveHostKeys)), session), wanted.Key))
		if err != nil {
			return nil
		}
		proofs, request = appendString(proofs, ssh.Marshal(signed)), wanted.Rest
	}
	return proofs
}

// appendString appends a string as SSH encodes it.
func appendString(b, s []byte) []byte {
	return append(b, ssh.Marshal(struct{ S []byte }{s})...)
}
