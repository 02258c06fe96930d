// Package profile holds users' preferences, ignore lists and per-room notification levels. Only profiles that differ
// from the defaults have a row. The package does not interpret the preferences.
package profile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

const (
	maxIdentity = 96
	maxIgnores  = 1 << 16 // the decoding limit per identity; the settings allow far fewer ignored users
)

// Value is a preference that a user has set explicitly.
type Value struct {
	Name Name
	Text string
}

// Row is the profile of an identity. Its slices are copy-on-write.
type Row struct {
	ID      id.Identity
	Values  []Value       // sorted by name; no value is empty
	Ignores []id.Identity // the ignored users, in byte order
	Quiet   []Quiet       // non-default notification levels, sorted by room; requires feature level 3

	// PushTopic is the secret ntfy topic of a user who has push on. It is not among the Values, so that no list or export
	// of preferences shows it. It requires feature level 5.
	PushTopic string
	// PushTopicExposed means that a key was removed while the user had this topic, so a thief may know it. It requires
	// feature level 6.
	PushTopicExposed bool
}

// Key returns the identity.
func (r Row) Key() id.Identity { return r.ID }

func (r Row) cost() int {
	n := 250 + len(r.PushTopic)
	for _, v := range r.Values {
		n += 40 + len(v.Text)
	}
	for _, who := range r.Ignores {
		n += 30 + len(who)
	}
	for _, q := range r.Quiet {
		n += 30 + len(q.Room)
	}
	return n
}

func (r Row) isEmpty() bool { return len(r.Values)+len(r.Ignores)+len(r.Quiet) == 0 }

// Serialize implements wire.Serializable.
func (r *Row) Serialize(x *wire.Coder) {
	wire.String(x, &r.ID, maxIdentity)
	wire.List(x, &r.Values, len(definitions), func(x *wire.Coder, v *Value) {
		wire.String(x, &v.Name, maxIdentity)
		wire.String(x, &v.Text, MaxValue)
	})
	wire.List(x, &r.Ignores, maxIgnores, func(x *wire.Coder, who *id.Identity) { wire.String(x, who, maxIdentity) })
}

// Own returns the value that the user set for a preference, or false if the user has not set it.
func (r Row) Own(name Name) (string, bool) {
	i, found := r.findValue(name)
	if !found {
		return "", false
	}
	return r.Values[i].Text, true
}

// Get returns a preference, or its default.
func (r Row) Get(name Name) string {
	if v, ok := r.Own(name); ok {
		return v
	}
	d, _ := findDefinition(name)
	return d.Default
}

// Ignoring reports whether the given identity is on this profile's ignore list.
func (r Row) Ignoring(who id.Identity) bool {
	_, found := slices.BinarySearch(r.Ignores, who)
	return found
}

func (r Row) findValue(name Name) (int, bool) {
	return slices.BinarySearchFunc(r.Values, name, func(v Value, n Name) int { return cmp.Compare(v.Name, n) })
}

// Table holds all profiles.
type Table struct {
	rows profileMap
	// guestIgnoredBy maps each ignored guest to the users who ignore that guest. It is derived from the rows.
	guestIgnoredBy map[id.Identity]map[id.Identity]struct{}
}

type profileMap table.Map[id.Identity, Row]

// New returns an empty table.
func New() *Table {
	return &Table{
		rows:           table.NewTextMap[id.Identity, Row](Row.cost),
		guestIgnoredBy: map[id.Identity]map[id.Identity]struct{}{},
	}
}

// OfUser returns the profile of an identity. Callers must not modify it.
func (t *Table) OfUser(who id.Identity) Row {
	r, ok := t.rows.Get(who)
	if !ok {
		return Row{ID: who}
	}
	return r
}

// Rows returns all profiles that differ from the defaults, in byte order.
func (t *Table) Rows() []Row { return t.rows.Sorted() }

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Len returns the number of profiles that differ from the defaults.
func (t *Table) Len() int { return t.rows.Len() }

// Set stores a preference value for an identity, or restores the default if the text is empty. The caller must have
// validated the value with Definition.Allows. Set reports whether anything changed.
func (t *Table) Set(tn *turn.Turn, who id.Identity, v Value) bool {
	r := t.OfUser(who)
	i, found := r.findValue(v.Name)
	switch {
	case found && r.Values[i].Text == v.Text, !found && v.Text == "":
		return false
	case v.Text == "":
		r.Values = slices.Delete(slices.Clone(r.Values), i, i+1)
	case found:
		r.Values = slices.Clone(r.Values)
		r.Values[i] = v
	default:
		r.Values = slices.Insert(slices.Clone(r.Values), i, v)
	}
	t.put(tn, r)
	return true
}

// Ignore adds the identity other to a user's ignore list, or removes it from the list if on is false. It reports
// whether the list changed.
func (t *Table) Ignore(tn *turn.Turn, who, other id.Identity, on bool) bool {
	r := t.OfUser(who)
	i, found := slices.BinarySearch(r.Ignores, other)
	switch {
	case found == on:
		return false
	case on:
		r.Ignores = slices.Insert(slices.Clone(r.Ignores), i, other)
	default:
		r.Ignores = slices.Delete(slices.Clone(r.Ignores), i, i+1)
	}
	t.updateGuestIgnoreIndex(who, other, on)
	t.put(tn, r)
	return true
}

// ForgetGuest removes a guest from all ignore lists, because its identity is never used
// again.
func (t *Table) ForgetGuest(tn *turn.Turn, guest id.Identity) {
	for _, who := range slices.Sorted(maps.Keys(t.guestIgnoredBy[guest])) {
		t.Ignore(tn, who, guest, false)
	}
}

// Unignore removes the given identities from all ignore lists. It scans all profiles.
func (t *Table) Unignore(tn *turn.Turn, all []id.Identity) {
	for _, r := range t.rows.Where(func(r Row) bool { return slices.ContainsFunc(all, r.Ignoring) }) {
		for _, who := range all {
			t.Ignore(tn, r.ID, who, false)
		}
	}
}

// updateGuestIgnoreIndex updates guestIgnoredBy after a change to an ignore list.
func (t *Table) updateGuestIgnoreIndex(who, other id.Identity, on bool) {
	switch {
	case !other.Guest():
	case !on:
		delete(t.guestIgnoredBy[other], who)
		if len(t.guestIgnoredBy[other]) == 0 {
			delete(t.guestIgnoredBy, other)
		}
	default:
		if t.guestIgnoredBy[other] == nil {
			t.guestIgnoredBy[other] = map[id.Identity]struct{}{}
		}
		t.guestIgnoredBy[other][who] = struct{}{}
	}
}

// Forget removes the profile of an identity. The identity stays on other users' ignore lists, because its key may log
// in again.
func (t *Table) Forget(tn *turn.Turn, who id.Identity) {
	if r, has := t.rows.Get(who); has {
		for _, other := range r.Ignores {
			t.updateGuestIgnoreIndex(who, other, false)
		}
		t.rows.Delete(who)
		tn.Journal.Delete(table.Profiles, string(who))
	}
}

// put stores a row, or removes it if it is empty.
func (t *Table) put(tn *turn.Turn, r Row) {
	if r.isEmpty() {
		t.Forget(tn, r.ID)
		return
	}
	t.rows.Put(r)
	r.Serialize(tn.Journal.Put(table.Profiles))
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{
		table.RowsPart(table.Profiles, t.rows, func(r Row) {
			for _, other := range r.Ignores {
				t.updateGuestIgnoreIndex(r.ID, other, true)
			}
		}),
		table.ColumnPart(table.QuietRooms, t.rows, (*Row).serializeQuietRooms, nil),
		table.ColumnPart(table.PushTopics, t.rows, (*Row).serializePushTopic, nil),
		table.ColumnPart(table.ExposedPushTopics, t.rows, (*Row).serializePushTopicExposed, nil),
	}
}

// Check returns an error for the first violated invariant, or nil.
func (t *Table) Check() error {
	for _, r := range t.rows.Sorted() {
		if r.isEmpty() {
			return fmt.Errorf("profile: the row of %s says nothing", r.ID)
		}
		for i, v := range r.Values {
			d, known := Define(v.Name)
			if !known || v.Text == "" || !d.Allows(v.Text) {
				return fmt.Errorf("profile: %s has %q for %q", r.ID, v.Text, v.Name)
			}
			if i > 0 && r.Values[i-1].Name >= v.Name {
				return fmt.Errorf("profile: %s has %q before %q", r.ID, r.Values[i-1].Name, v.Name)
			}
		}
		if r.PushTopic != "" && r.Get(Push) == Off {
			return fmt.Errorf("profile: %s has a topic and push off", r.ID)
		}
		if r.PushTopicExposed && r.PushTopic == "" {
			return fmt.Errorf("profile: %s has no topic that could be exposed", r.ID)
		}
		for i, q := range r.Quiet {
			if q.Level == NotifyAll || q.Level > NotifyNothing || (i > 0 && r.Quiet[i-1].Room >= q.Room) {
				return fmt.Errorf("profile: %s has level %d in %s, as number %d", r.ID, q.Level, q.Room, i+1)
			}
		}
		for i, who := range r.Ignores {
			if who == "" || who == r.ID || (i > 0 && r.Ignores[i-1] >= who) {
				return fmt.Errorf("profile: %s ignores %q, as number %d", r.ID, who, i+1)
			}
		}
	}
	return nil
}
