// Package users holds a record for each known user. The record has the user's most recent nickname and the notices
// to show at their next login. It also has the idempotency keys of the user's latest messages, so that a retried
// message is not posted twice. The package does not track who is online.
package users

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/scan"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxKeyedPosts is the maximum number of idempotency keys stored per identity. FewKeyedPosts is a lower limit that is
// enough for most retries.
const (
	MaxKeyedPosts = 64
	FewKeyedPosts = 4
)

// MaxIdempotencyKey is the maximum length of an idempotency key, in bytes.
const MaxIdempotencyKey = 32

const maxName = 128

// KeyedPost maps a sender's idempotency key to the event of the posted message.
type KeyedPost struct {
	ID string
	At id.Event // zero for a tap that has needed no message
}

// MaxRemovalNotices is the maximum number of notices stored for an offline user.
const MaxRemovalNotices = 8

const (
	maxPlace  = 200
	maxReason = 480
)

// RemovalNotice is a notice that a user was removed from a room while offline.
type RemovalNotice struct {
	Place  string
	Banned bool // the user was banned
	By     id.Identity
	ByNick string
	Reason string
	Wall   id.Wall

	Deleted bool // an operator deleted the room; requires feature level 3
}

// User is the record of a known user.
type User struct {
	ID             id.Identity
	Nick           string // the most recent nickname, in display form
	LastSeen       id.Time
	LastSeenWall   id.Wall         // the wall-clock time at which the user was last seen, for display
	KeyedPosts     []KeyedPost     // recent idempotency keys, oldest first; the slice is copy-on-write
	RemovalNotices []RemovalNotice // notices for the next login, oldest first; the slice is copy-on-write
}

// Key returns the identity.
func (p User) Key() id.Identity { return p.ID }

func (p User) cost() int {
	n := 340 + len(p.Nick)
	for _, l := range p.KeyedPosts {
		n += 40 + len(l.ID)
	}
	for _, m := range p.RemovalNotices {
		n += 160 + len(m.Place) + len(m.ByNick) + len(m.Reason)
	}
	return n
}

// Serialize implements wire.Serializable.
func (p *User) Serialize(x *wire.Coder) {
	wire.String(x, &p.ID, maxName)
	wire.String(x, &p.Nick, maxName)
	wire.Int(x, &p.LastSeen)
	wire.Int(x, &p.LastSeenWall)
	wire.List(x, &p.KeyedPosts, MaxKeyedPosts, func(x *wire.Coder, l *KeyedPost) {
		wire.String(x, &l.ID, MaxIdempotencyKey)
		l.At.Serialize(x)
	})
	wire.List(x, &p.RemovalNotices, MaxRemovalNotices, func(x *wire.Coder, n *RemovalNotice) {
		wire.String(x, &n.Place, maxPlace)
		x.Flags(&n.Banned, &n.Deleted)
		wire.String(x, &n.By, maxName)
		wire.String(x, &n.ByNick, maxName)
		wire.String(x, &n.Reason, maxReason)
		wire.Int(x, &n.Wall)
	})
}

// Table holds all known users.
type Table struct {
	rows userMap
	// evictable orders the users who own no nickname by when they were last seen. It is derived from the rows.
	evictable evictionQueue
	hasName   func(id.Identity) bool
}

type (
	userMap       table.Map[id.Identity, User]
	evictionQueue table.Ordered[id.Identity, id.Time]
)

// New returns an empty table. hasName must report whether an identity owns a nickname.
func New(hasName func(id.Identity) bool) *Table {
	return &Table{
		rows:      table.NewTextMap[id.Identity, User](User.cost),
		evictable: new(table.NewQueue(cmp.Compare[id.Time], cmp.Compare[id.Identity])),
		hasName:   hasName,
	}
}

// Get returns a user's record.
func (t *Table) Get(who id.Identity) (User, bool) { return t.rows.Get(who) }

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Len returns the number of known users.
func (t *Table) Len() int { return t.rows.Len() }

// In returns the users in one shard (see lease.Groups), in no particular order.
func (t *Table) In(group int) iter.Seq[User] { return t.rows.Shard(group) }

// RecordOnline records that an identity is online under the given nickname.
func (t *Table) RecordOnline(tn *turn.Turn, who id.Identity, nick string) {
	p, _ := t.rows.Get(who)
	p.ID = who
	p.Nick = nick
	p.LastSeen = tn.Now
	p.LastSeenWall = tn.Wall
	t.put(tn, p)
}

// RecordExec records that an identity is running an exec command. Running an exec command does not count as being
// online, so RecordExec does not change a known user's stored nickname or displayed last-seen time.
func (t *Table) RecordExec(tn *turn.Turn, who id.Identity, nick string) {
	p, known := t.rows.Get(who)
	if !known {
		t.RecordOnline(tn, who, nick)
		return
	}
	p.LastSeen = tn.Now
	t.put(tn, p)
}

// RecordOffline records that a user has gone offline. It sets their last-seen time to now and deletes their stored
// notices.
func (t *Table) RecordOffline(tn *turn.Turn, who id.Identity) {
	p, ok := t.rows.Get(who)
	if !ok || (p.LastSeen == tn.Now && p.LastSeenWall == tn.Wall && len(p.RemovalNotices) == 0) {
		return
	}
	p.LastSeen = tn.Now
	p.LastSeenWall = tn.Wall
	p.RemovalNotices = nil
	t.put(tn, p)
}

// AddNotice adds a notice for an offline identity, and drops the oldest if there are too
// many.
func (t *Table) AddNotice(tn *turn.Turn, who id.Identity, n RemovalNotice) {
	p, ok := t.rows.Get(who)
	if !ok {
		return
	}
	p.RemovalNotices = appendBounded(p.RemovalNotices, n, MaxRemovalNotices)
	t.put(tn, p)
}

// Unsign clears the issuer and the reason from all notices that the given identities caused.
func (t *Table) Unsign(tn *turn.Turn, all []id.Identity) {
	issuedByAny := func(n RemovalNotice) bool { return slices.Contains(all, n.By) }
	for _, p := range t.rows.Where(func(p User) bool { return slices.ContainsFunc(p.RemovalNotices, issuedByAny) }) {
		p.RemovalNotices = slices.Clone(p.RemovalNotices)
		for i := range p.RemovalNotices {
			if n := &p.RemovalNotices[i]; issuedByAny(*n) {
				n.By = ""
				n.ByNick = ""
				n.Reason = ""
			}
		}
		t.put(tn, p)
	}
}

// appendBounded returns a copy of list with v appended. It drops the oldest items so that at most limit remain.
func appendBounded[T any](list []T, v T, limit int) []T {
	keep := list[max(0, len(list)+1-limit):]
	return append(append(make([]T, 0, len(keep)+1), keep...), v)
}

// FindPost returns the event of the message that an identity posted with the given idempotency key, if the key is still
// stored.
func (t *Table) FindPost(who id.Identity, key string) (id.Event, bool) {
	p, _ := t.rows.Get(who)
	for _, l := range p.KeyedPosts {
		if l.ID == key {
			return l.At, true
		}
	}
	return id.Event{}, false
}

// RecordPost records the idempotency key of a posted message. It evicts the identity's oldest keys so that at most limit
// remain.
func (t *Table) RecordPost(tn *turn.Turn, who id.Identity, l KeyedPost, limit int) {
	p, _ := t.rows.Get(who)
	p.ID = who
	p.KeyedPosts = appendBounded(p.KeyedPosts, l, limit)
	t.put(tn, p)
}

// LongestGone returns the least recently seen user who owns no nickname, or false if every user owns one.
func (t *Table) LongestGone() (id.Identity, bool) {
	who, _, ok := t.evictable.First()
	return who, ok
}

// NicksChanged updates whether a user can be evicted. It must be called after the user gains or loses a nickname.
func (t *Table) NicksChanged(who id.Identity) {
	if p, ok := t.rows.Get(who); ok {
		t.updateEvictionQueue(p)
	}
}

// updateEvictionQueue adds p to the eviction queue if the user owns no nickname, and removes p otherwise.
func (t *Table) updateEvictionQueue(p User) {
	if t.hasName(p.ID) {
		t.evictable.Delete(p.ID)
	} else {
		t.evictable.Set(p.ID, p.LastSeen)
	}
}

// Guests returns the known guests, in byte order.
func (t *Table) Guests() []id.Identity {
	var all []id.Identity
	for _, p := range t.rows.Where(func(p User) bool { return p.ID.Guest() }) {
		all = append(all, p.ID)
	}
	return all
}

// Forget removes a user's record.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	t.rows.Delete(who)
	t.evictable.Delete(who)
	tn.Journal.Delete(table.Users, string(who))
}

func (t *Table) put(tn *turn.Turn, p User) {
	t.rows.Put(p)
	t.updateEvictionQueue(p)
	p.Serialize(tn.Journal.Put(table.Users))
}

// Parts returns the table's snapshot section. The lease table must be restored first, because rebuilding the eviction
// queue requires knowing which users own a nickname.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.Users, t.rows, t.updateEvictionQueue)}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error { return scan.Check(t.rows.Shard, t.rows.Sorted, t.checkUsers) }

func (t *Table) checkUsers(users iter.Seq[User]) error {
	for p := range users {
		if len(p.KeyedPosts) > MaxKeyedPosts || len(p.RemovalNotices) > MaxRemovalNotices {
			return fmt.Errorf("users: of %s %d lines are remembered, and %d things that befell them", p.ID, len(p.KeyedPosts), len(p.RemovalNotices))
		}
		if t.evictable.Has(p.ID) == t.hasName(p.ID) {
			return fmt.Errorf("users: %s has a name: %v, and is listed as gone: %v", p.ID, t.hasName(p.ID), t.evictable.Has(p.ID))
		}
	}
	return nil
}
