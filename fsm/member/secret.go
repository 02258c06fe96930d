package member

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Bounds of a Secret.
const (
	MaxFingerprint = 64
	MaxBarred      = 256 // the oldest name makes room
)

// SecretKey is the Key of the events about the secret, which are those of join tokens.
const SecretKey = "secret"

// Secret is the record of the secret that all its nodes share, and with which new ones join.
// Feature level 3 has it. The fingerprint proves nothing, so a copy of the state admits no node.
type Secret struct {
	Fingerprint string // empty if it was revoked
	By          id.Identity
	Wall        id.Wall
	Inherited   bool     // it is that of the epoch before, and gives way to the first one that a node registers
	Barred      []string // names of nodes that operators have removed, oldest first; the secret does not admit them
}

// Key returns SecretKey, because there is one row at most.
func (Secret) Key() string { return SecretKey }

// Code implements wire.Coded.
func (s *Secret) Code(x *wire.Coder) {
	wire.String(x, &s.Fingerprint, MaxFingerprint)
	wire.String(x, &s.By, maxID)
	wire.Int(x, &s.Wall)
	x.Bool(&s.Inherited)
	wire.List(x, &s.Barred, MaxBarred, func(x *wire.Coder, name *string) { wire.String(x, name, MaxName) })
}

// Secret returns the secret. ok is false if this cluster has never had one. The caller must not change Barred.
func (t *Table) Secret() (s Secret, ok bool) { return t.secret.Get(SecretKey) }

// SetSecret stores another fingerprint, and emits an event.
func (t *Table) SetSecret(tn *turn.Turn, fingerprint string, by id.Identity) id.Event {
	s, _ := t.Secret()
	s.Fingerprint = fingerprint
	s.By = by
	s.Wall = tn.Wall
	s.Inherited = false
	t.putSecret(tn, s)
	kind := turn.TokenMade
	if fingerprint == "" {
		kind = turn.TokenRevoked
	}
	return tn.Emit(turn.Event{Kind: kind, Key: SecretKey, Identity: by})
}

// SetBarred adds a name to Secret.Barred or takes it out, and reports whether that was a change. It does
// nothing in a cluster that has never had a secret.
func (t *Table) SetBarred(tn *turn.Turn, name string, barred bool) bool {
	s, ok := t.Secret()
	if !ok || slices.Contains(s.Barred, name) == barred {
		return false
	}
	s.Barred = slices.DeleteFunc(slices.Clone(s.Barred), func(other string) bool { return other == name })
	if barred {
		s.Barred = append(s.Barred[max(0, len(s.Barred)+1-MaxBarred):], name)
	}
	t.putSecret(tn, s)
	return true
}

func (t *Table) putSecret(tn *turn.Turn, s Secret) {
	t.secret.Put(s)
	s.Code(tn.Journal.Put(table.Secrets))
}

// inheritSecret prepares the secret for a new epoch. What operators have forbidden stays forbidden, because
// a theft is a reason for a new epoch.
func (t *Table) inheritSecret(tn *turn.Turn) {
	if s, _ := t.Secret(); s.Fingerprint != "" {
		s.Inherited = true
		t.putSecret(tn, s)
	}
}
