package peer

import (
	"moniker/fsm/wire"
	"moniker/transport"
)

// Proto is the name of the protocol in the TLS handshake.
const Proto = "moniker-node/1"

// Kind identifies the type of a message between nodes.
type Kind byte

// Message kinds. Existing values must never be renumbered.
const (
	MsgStream    Kind = iota + 1 // one-way message that carries stream commands to the leader
	MsgUrgent                    // one-way message that carries a command to the leader outside the stream
	MsgRead                      // requests a read index from the leader
	MsgReport                    // requests the receiver's status report
	MsgLead                      // asks the leader to hand over to the given node; the response is a status byte
	MsgHash                      // requests the rolling state hash at a log index (see package integrity)
	MsgMember                    // asks whether a node is a member; the response is 1 or 0 (see package roster)
	MsgFind                      // sends the caller's process id and address, and requests the known member addresses (see package membership)
	MsgSecrets                   // requests any secrets that are newer than the caller's versions (see package secrets)
	MsgRows                      // requests a page of the archive rows in a version range (see package archiver)
	MsgDigest                    // requests the digest of the archive rows in a version range (see package archiver)
	MsgSuspect                   // asks whether the leader of a term seems to have failed, and for the receiver's last log entry (see package failover)
	MsgCallBack                  // asks whether the receiver's commands and renewals can reach the caller within a timeout in milliseconds (see package leader)
	MsgElectable                 // asks whether the receiver may lead and can dial a majority (see package leader)
)

// Maximum sizes of message fields, in bytes.
const (
	MaxFingerprint = 128 // fingerprint of a node or a CA
	MaxRelease     = 128
	MaxSecret      = 64 << 10 // a key or a certificate
)

// Encode returns the bytes of a message.
func Encode(m wire.Serializable) []byte {
	var e wire.Encoder
	m.Serialize(e.Coder())
	return e.Bytes()
}

// Decode reads a message. It ignores fields that a later release has added at the end.
func Decode(b []byte, m wire.Serializable) error {
	d := wire.NewDecoder(b)
	m.Serialize(d.Coder())
	return d.Err()
}

// SerializeSecrets encodes or decodes keys and certificates. An empty value decodes as nil.
func SerializeSecrets(x *wire.Coder, secrets ...*[]byte) {
	for _, b := range secrets {
		s := string(*b)
		wire.String(x, &s, MaxSecret)
		if x.Reading() {
			*b = append([]byte(nil), s...)
		}
	}
}

// SerializeCAVersion encodes or decodes the version of a CA.
func SerializeCAVersion(x *wire.Coder, v *transport.CAVersion) {
	wire.Uint(x, &v.Generation)
	wire.String(x, &v.Fingerprint, MaxFingerprint)
}
