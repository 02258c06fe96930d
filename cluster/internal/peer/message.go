package peer

import (
	"moniker/fsm/wire"
	"moniker/transport"
)

// Proto is the name of the protocol in the TLS handshake.
const Proto = "moniker-node/1"

// Kind identifies the type of a message between nodes.
type Kind byte

// Message kinds. Each comment starts with the package that handles the message. Existing values must never be
// renumbered.
const (
	MsgStream    Kind = iota + 1 // leader: one-way; carries commands of a stream
	MsgUrgent                    // leader: one-way; carries a command that is not part of a stream
	MsgRead                      // leader: returns the read index
	MsgReport                    // peer: returns a Report
	MsgLead                      // leader: transfers leadership to the given node; returns a status byte
	MsgHash                      // integrity: returns the rolling hash at an entry
	MsgMember                    // roster: returns 1 if the node with this id is a member, else 0
	MsgFind                      // membership: takes the caller's process id and address; returns the known member addresses
	MsgSecrets                   // secrets: takes the versions of the caller's secrets; returns any newer secrets
	MsgRows                      // archiver: takes two versions; returns a page of the rows between them
	MsgDigest                    // archiver: takes two versions; returns the digest of the rows between them
	MsgSuspect                   // failover: takes a term; returns whether its leader seems to have failed, and the receiver's last log entry
	MsgCallBack                  // leader: takes a timeout in milliseconds; returns whether the receiver's commands and renewals can reach the caller
	MsgElectable                 // leader: returns whether the node may lead and can dial a majority
)

// Limits of fields, in bytes.
const (
	MaxFingerprint = 128 // fingerprint of a node or a CA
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

// CodeSecrets encodes or decodes keys and certificates. An empty value decodes as nil.
func CodeSecrets(x *wire.Coder, secrets ...*[]byte) {
	for _, b := range secrets {
		s := string(*b)
		wire.String(x, &s, MaxSecret)
		if x.Reading() {
			*b = append([]byte(nil), s...)
		}
	}
}

// CodeCA encodes or decodes the version of a CA.
func CodeCA(x *wire.Coder, v *transport.CAVersion) {
	wire.Uint(x, &v.Generation)
	wire.String(x, &v.Fingerprint, MaxFingerprint)
}
