// Package id defines the identifiers, times and log positions that all tables share. Each has its own type, so that a
// token cannot be mistaken for an index, or cluster time for wall time.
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

// Time is cluster time, in microseconds since the cluster was bootstrapped, as stamped by its leaders. It never
// decreases, and it pauses while there is no leader. It cannot be converted to wall time.
type Time int64

// Duration is a length of cluster time, in microseconds.
type Duration int64

// Common durations.
const (
	Microsecond Duration = 1
	Millisecond          = 1000 * Microsecond
	Second               = 1000 * Millisecond
	Minute               = 60 * Second
	Hour                 = 60 * Minute
	Day                  = 24 * Hour
)

// Add returns the time t+d.
func (t Time) Add(d Duration) Time { return t + Time(d) }

// Sub returns the duration t-u.
func (t Time) Sub(u Time) Duration { return Duration(t - u) }

// Milliseconds returns d in whole milliseconds, rounded down.
func (d Duration) Milliseconds() int64 { return int64(d / Millisecond) }

// Wall is a leader's wall-clock time, in microseconds since the Unix epoch. It is used for display and for retention
// periods. No decision of the state machine depends on it.
type Wall int64

// Token is a fencing token. Every granted nickname claim gets a larger token than all earlier grants. A cluster
// restored from a backup grants larger tokens than the lost cluster did. For background, see Kleppmann, "How to do
// distributed locking" (2016), and Chubby's sequencers.
type Token uint64

// String returns the token in decimal.
func (t Token) String() string { return strconv.FormatUint(uint64(t), 10) }

// Identity identifies a user, regardless of which key they log in with. It is the fingerprint of their first key
// ("SHA256:...").
type Identity string

// guestPrefix is the prefix of guests' identities. No fingerprint begins with it.
const guestPrefix = "guest:"

// Guest returns the identity for a connection that has no SSH key. The caller must pass a different string for every
// connection.
func Guest(unique string) Identity { return Identity(guestPrefix + unique) }

// Guest reports whether the identity belongs to a guest. Nothing is retained for a guest who has left.
func (i Identity) Guest() bool { return strings.HasPrefix(string(i), guestPrefix) }

// Fingerprint names an SSH public key: "SHA256:...".
type Fingerprint string

// First returns the fingerprint of the identity's first key, from which the identity is derived.
func (i Identity) First() Fingerprint { return Fingerprint(i) }

// Own returns the identity whose first key is f.
func (f Fingerprint) Own() Identity { return Identity(f) }

// Short abbreviates a fingerprint or an identity for display. A fingerprint is shortened to "SHA256:" and eight
// characters.
func Short[S ~string](key S) string {
	const length = len("SHA256:") + 8
	return string(key[:min(len(key), length)])
}

// Node is a node's id: the fingerprint of its ed25519 key.
type Node string

// Incarnation identifies one run of a node process. It is a random number that is never reused. Zero means none.
type Incarnation uint64

// Session identifies one connection of a user. The incarnation that serves the connection assigns the number.
type Session struct {
	Incarnation Incarnation
	Number      uint64
}

// Serialize implements wire.Serializable.
func (s *Session) Serialize(x *wire.Coder) {
	wire.Fixed64(x, &s.Incarnation)
	wire.Uint(x, &s.Number)
}

// Compare orders sessions by incarnation, then number.
func (s Session) Compare(o Session) int {
	return cmp.Or(cmp.Compare(s.Incarnation, o.Incarnation), cmp.Compare(s.Number, o.Number))
}

// Short returns a short form for display, such as "4f1c". It consists of the incarnation's first byte and the session
// number, in hex. It is unique among the live sessions of a node.
func (s Session) Short() string {
	const digits = "0123456789abcdef"
	inc := byte(s.Incarnation >> 56)
	return string([]byte{digits[inc>>4], digits[inc&15]}) + strconv.FormatUint(s.Number, 16)
}

// Event is the position of an event in the total order that all replicas share. It consists of the index of the log
// entry that caused the event, and the event's number within that entry.
type Event struct {
	Index Index
	Sub   uint32
}

// Serialize implements wire.Serializable.
func (e *Event) Serialize(x *wire.Coder) {
	wire.Uint(x, &e.Index)
	wire.Uint(x, &e.Sub)
}

// Compare orders events chronologically.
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
