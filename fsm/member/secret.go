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
	MaxFingerprint  = 64
	MaxBlockedNames = 256 // the maximum number of blocked node names; the oldest is evicted first
)

// SecretKey is the value of turn.Event.Key in events about the shared secret. These events use the same kinds as join
// token events.
const SecretKey = "secret"

// Secret describes the shared secret that new nodes use to join the cluster. It requires feature level 3. Only the
// secret's fingerprint is stored, so a copy of the state does not let its holder join.
type Secret struct {
	Fingerprint  string // empty if the secret was revoked
	By           id.Identity
	Wall         id.Wall
	Inherited    bool     // the secret comes from the previous epoch, and is replaced by the first secret that a node registers
	BlockedNames []string // names of nodes removed by operators, oldest first; they cannot join with the secret
}

// Key returns SecretKey, because there is one row at most.
func (Secret) Key() string { return SecretKey }

// Serialize implements wire.Serializable.
func (s *Secret) Serialize(x *wire.Coder) {
	wire.String(x, &s.Fingerprint, MaxFingerprint)
	wire.String(x, &s.By, maxID)
	wire.Int(x, &s.Wall)
	x.Bool(&s.Inherited)
	wire.List(x, &s.BlockedNames, MaxBlockedNames, func(x *wire.Coder, name *string) { wire.String(x, name, MaxName) })
}

// Secret returns the record of the shared secret, or false if this cluster has never had one. The caller must not
// modify the BlockedNames slice.
func (t *Table) Secret() (s Secret, ok bool) { return t.secret.Get(SecretKey) }

// SetSecret replaces the secret's fingerprint and emits an event. An empty fingerprint revokes the secret.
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

// SetBlocked adds a node name to Secret.BlockedNames or removes it, and reports whether the list changed. It does
// nothing in a cluster that has never had a secret.
func (t *Table) SetBlocked(tn *turn.Turn, name string, blocked bool) bool {
	s, ok := t.Secret()
	if !ok || slices.Contains(s.BlockedNames, name) == blocked {
		return false
	}
	s.BlockedNames = slices.DeleteFunc(slices.Clone(s.BlockedNames), func(other string) bool { return other == name })
	if blocked {
		s.BlockedNames = append(s.BlockedNames[max(0, len(s.BlockedNames)+1-MaxBlockedNames):], name)
	}
	t.putSecret(tn, s)
	return true
}

func (t *Table) putSecret(tn *turn.Turn, s Secret) {
	t.secret.Put(s)
	s.Serialize(tn.Journal.Put(table.Secrets))
}

// inheritSecret carries the secret over into a new epoch. A revoked secret stays revoked and blocked node names stay
// blocked, because the new epoch may be a response to stolen credentials.
func (t *Table) inheritSecret(tn *turn.Turn) {
	if s, _ := t.Secret(); s.Fingerprint != "" {
		s.Inherited = true
		t.putSecret(tn, s)
	}
}
