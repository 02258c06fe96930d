package peer

import (
	"moniker/fsm/wire"
	"moniker/transport"
)

// Proto is the name of the protocol in the TLS handshake.
const Proto = "moniker-node/1"

// Kind says what a message between nodes is.
type Kind byte

// Kinds of messages, with the package that answers each. The numbers are append-only.
const (
	MsgStream    Kind = iota + 1 // leader, one-way: commands of a stream
	MsgUrgent                    // leader, one-way: a command outside of streams
	MsgRead                      // leader: returns the index to read at
	MsgReport                    // peer: returns a Report
	MsgLead                      // leader: makes the node with this id lead; returns one byte
	MsgHash                      // integrity: returns the rolling hash at an entry
	MsgMember                    // roster: returns 1 if the node with this id is a member, else 0
	MsgFind                      // membership, with the caller's process and address: returns whereabouts
	MsgSecrets                   // secrets, with what the caller has: returns newer secrets
	MsgRows                      // archiver, with two versions: returns a page of the rows between them
	MsgDigest                    // archiver, likewise: returns their digest
	MsgSuspect                   // failover, with a term: returns whether its leader seems gone, and how new the log is
	MsgCallBack                  // leader, with a limit in milliseconds: returns whether the node's commands and renewals reach the caller
	MsgElectable                 // leader: returns whether the node may lead and can dial a majority
)

// Limits of fields, in bytes.
const (
	MaxFingerprint = 128 // of a node or a CA
	MaxRelease     = 128
	MaxSecret      = 64 << 10 // a key or a certificate
)

// Encode returns the bytes of a message.
func Encode(m wire.Coded) []byte {
	var e wire.Encoder
	m.Code(e.Coder())
	return e.Bytes()
}

// Decode reads a message. It ignores fields that a later release has added at the end.
func Decode(b []byte, m wire.Coded) error {
	d := wire.NewDecoder(b)
	m.Code(d.Coder())
	return d.Err()
}

// CodeSecrets codes keys and certificates. An empty one is read as nil.
func CodeSecrets(x *wire.Coder, secrets ...*[]byte) {
	for _, b := range secrets {
		s := string(*b)
		wire.String(x, &s, MaxSecret)
		if x.Reading() {
			*b = append([]byte(nil), s...)
		}
	}
}

// CodeCA codes the version of a CA.
func CodeCA(x *wire.Coder, v *transport.CAVersion) {
	wire.Uint(x, &v.Generation)
	wire.String(x, &v.Fingerprint, MaxFingerprint)
}
