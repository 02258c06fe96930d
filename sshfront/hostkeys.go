package sshfront

import (
	"crypto/rand"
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

// proveHostKeys signs for each key that the client does not know, to prove that the server has
// it. A client may ask once.
func (c *conn) proveHostKeys(r *ssh.Request) {
	keys := c.srv.hostKeys()
	var wanted struct {
		Key  []byte
		Rest []byte `ssh:"rest"`
	}
	var proofs []byte
	for left, n := r.Payload, 0; len(left) > 0 && !c.proven; n++ {
		if n == len(keys) || ssh.Unmarshal(left, &wanted) != nil {
			reply(r, false)
			return
		}
		left = wanted.Rest
		for _, k := range keys {
			if string(k.PublicKey().Marshal()) != string(wanted.Key) {
				continue
			}
			text := appendString(appendString(appendString(nil, []byte(proveHostKeys)), c.ssh.SessionID()), wanted.Key)
			if signed, err := k.Sign(rand.Reader, text); err == nil {
				proofs = appendString(proofs, ssh.Marshal(signed))
			}
		}
	}
	c.proven = true
	if r.WantReply {
		_ = r.Reply(len(proofs) > 0, proofs)
	}
}

// appendString appends a string as SSH encodes it.
func appendString(b, s []byte) []byte {
	return append(b, ssh.Marshal(struct{ S []byte }{s})...)
}
