// Package id has the identifiers, times and positions that all tables share. Each has its
// own type, so that a token cannot be passed for an index, nor cluster time for wall time.
package id

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"moniker/fsm/wire"
)

// Index is a position in the replicated log. Zero means "before the log".
type Index uint64

// Time is cluster time: microseconds since the cluster was founded, as stamped by its
// leaders. It never goes back, and it stands still while there is no leader. It cannot be
// converted to wall time.
type Time int64

// Duration is a span of cluster time in microseconds.
type Duration int64

// Spans of cluster time.
const (
	Microsecond Duration = 1
	Millisecond          = 1000 * Microsecond
	Second               = 1000 * Millisecond
	Minute               = 60 * Second
	Hour                 = 60 * Minute
	Day                  = 24 * Hour
)

// Add returns t moved by d.
func (t Time) Add(d Duration) Time { return t + Time(d) }

// Sub returns the span from u to t.
func (t Time) Sub(u Time) Duration { return Duration(t - u) }

// Milliseconds returns d in whole milliseconds, rounded down.
func (d Duration) Milliseconds() int64 { return int64(d / Millisecond) }

// Wall is a wall-clock reading of a leader, in microseconds since 1970 UTC. It is for
// display and for the ages of retention. No decision of the state depends on it.
type Wall int64

// Token is a fencing token: every grant of a name has a larger one than any before. A cluster
// that was restored from a backup grants larger tokens than the lost one did. (Fencing:
// Kleppmann, "How to do distributed locking", 2016; Chubby's sequencers.)
type Token uint64

// String returns the token in decimal.
func (t Token) String() string { return strconv.FormatUint(uint64(t), 10) }

// Identity is a person, whatever key they use. It is made from their first key
// ("SHA256:...").
type Identity string

// guest is the prefix of guests' identities. No fingerprint begins with it.
const guest = "guest:"

// Guest returns the identity of a connection without a key. unique must never be used
// again.
func Guest(unique string) Identity { return Identity(guest + unique) }

// Guest reports whether the identity belongs to a guest. Nothing is kept for guests.
func (i Identity) Guest() bool { return strings.HasPrefix(string(i), guest) }

// Fingerprint names an SSH public key: "SHA256:...".
type Fingerprint string

// First returns the key that the identity is made from.
func (i Identity) First() Fingerprint { return Fingerprint(i) }

// Own returns the identity that is made from the key.
func (f Fingerprint) Own() Identity { return Identity(f) }

// Short abbreviates a fingerprint or an identity for display. Of a fingerprint it keeps "SHA256:" and eight characters.
func Short[S ~string](key S) string {
	const length = len("SHA256:") + 8
	return string(key[:min(len(key), length)])
}

// Node is a node's id: the fingerprint of its ed25519 key.
type Node string

// Incarnation is one running node process: a random number that is never used twice. Zero
// means none.
type Incarnation uint64

// Session is one user's connection, numbered by the incarnation that carries it.
type Session struct {
	Incarnation Incarnation
	Number      uint64
}

// Code implements wire.Coded.
func (s *Session) Code(x *wire.Coder) {
	wire.Fixed64(x, &s.Incarnation)
	wire.Uint(x, &s.Number)
}

// Compare orders sessions by incarnation, then number.
func (s Session) Compare(o Session) int {
	return cmp.Or(cmp.Compare(s.Incarnation, o.Incarnation), cmp.Compare(s.Number, o.Number))
}

// Short returns a short name for display: "4f1c" is the first byte of the incarnation and
// the number of the session. It is unique among the live sessions of a node.
func (s Session) Short() string {
	const digits = "0123456789abcdef"
	inc := byte(s.Incarnation >> 56)
	return string([]byte{digits[inc>>4], digits[inc&15]}) + strconv.FormatUint(s.Number, 16)
}

// Event is the position of an event in the order that all replicas share: the log entry
// that caused it, and its number among the events of that entry.
type Event struct {
	Index Index
	Sub   uint32
}

// Code implements wire.Coded.
func (e *Event) Code(x *wire.Coder) {
	wire.Uint(x, &e.Index)
	wire.Uint(x, &e.Sub)
}

// Compare orders events as they happened.
func (e Event) Compare(o Event) int {
	return cmp.Or(cmp.Compare(e.Index, o.Index), cmp.Compare(e.Sub, o.Sub))
}

// After reports whether e happened after o.
func (e Event) After(o Event) bool { return e.Compare(o) > 0 }

// IsZero reports whether e is the zero position, which is before all events.
func (e Event) IsZero() bool { return e == Event{} }

// Next returns the position directly after e. Use it to include e in a range whose upper bound is exclusive.
func (e Event) Next() Event {
	if e.Sub == math.MaxUint32 {
		return Event{Index: e.Index + 1}
	}
	return Event{Index: e.Index, Sub: e.Sub + 1}
}

// Previous returns the position directly before e, which must not be zero.
func (e Event) Previous() Event {
	if e.Sub == 0 {
		return Event{Index: e.Index - 1, Sub: math.MaxUint32}
	}
	return Event{Index: e.Index, Sub: e.Sub - 1}
}

// Max returns the later of two positions.
func (e Event) Max(o Event) Event {
	if e.After(o) {
		return e
	}
	return o
}

// Min returns the earlier of two positions.
func (e Event) Min(o Event) Event {
	if e.After(o) {
		return o
	}
	return e
}
