package damage

import (
	"fmt"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// revision is a message after a post, an edit, a reaction or a deletion.
type revision struct {
	text      string // empty if it is deleted
	reactions int
}

// rank says how much is known of a message: nothing (0), its nth revision (n), or that it is erased.
type rank int

const erased rank = 1 << 30

// message is an acknowledged post.
type message struct {
	id        id.Event
	place     string
	from, to  person
	revisions []revision
	truth     rank
	owed      rank       // below truth only if faults have destroyed every better copy
	entries   []id.Index // under which archives have had its newest revision
	forgotten bool       // the state records its erasure
}

func (m *message) newest() revision { return m.revisions[len(m.revisions)-1] }

func (m *message) alive() bool { return m.truth != erased && m.newest().text != "" }

func (m *message) rankOf(shown history.Message) rank {
	return rank(1 + slices.Index(m.revisions, revision{shown.Text, len(shown.Reactions)}))
}

func (m *message) coveredBy(e archival.Erasure) bool {
	return e.Covers(&archival.Row{Place: m.place, Message: history.Message{ID: m.id, From: m.from.identity()}})
}

// isBlank reports whether a row only stands in for a damaged one, so that an older text cannot return. It is no copy.
func isBlank(r archival.Row) bool { return r.From == "" && r.Text == "" }

// past records the changes that were acknowledged to users and operators.
type past struct {
	messages []*message // in the order of their ids
	erasures []archival.Erasure
	accepted archival.Ranges
}

func (p *past) clone() *past {
	c := &past{erasures: slices.Clone(p.erasures), accepted: p.accepted}
	for _, m := range p.messages {
		same := *m
		same.revisions = slices.Clone(m.revisions)
		same.entries = slices.Clone(m.entries)
		c.messages = append(c.messages, &same)
	}
	return c
}

// find returns a message, or nil.
func (p *past) find(at id.Event) *message {
	i, found := slices.BinarySearchFunc(p.messages, at, func(m *message, at id.Event) int { return m.id.Compare(at) })
	if !found {
		return nil
	}
	return p.messages[i]
}

// ranks returns how much some rows and erasures say of each message. It records the versions of the rows, because a
// row that is written from the state gets a new one.
func (p *past) ranks(b archival.Batch) map[*message]rank {
	known := make(map[*message]rank, len(p.messages))
	for _, r := range b.Rows {
		m := p.find(r.ID)
		if m == nil || isBlank(r) {
			continue
		}
		has := m.rankOf(r.Message)
		known[m] = max(known[m], has)
		if has == m.truth && !slices.Contains(m.entries, r.Version.Index) {
			m.entries = append(m.entries, r.Version.Index)
		}
	}
	for _, m := range p.messages {
		if m.truth == erased && slices.ContainsFunc(b.Erasures, m.coveredBy) {
			known[m] = erased
		}
	}
	return known
}

// owe records that the cluster has these copies.
func (p *past) owe(b archival.Batch) (regained int) {
	for m, has := range p.ranks(b) {
		if has == m.truth && m.owed < has {
			m.owed = has
			regained++
		}
	}
	return regained
}

// excuse records that a fault has left only some of the cluster's copies.
func (p *past) excuse(before, after archival.Batch) (destroyed int) {
	left := p.ranks(after)
	for m, had := range p.ranks(before) {
		if left[m] < min(had, m.owed) {
			m.owed = left[m]
			destroyed++
		}
	}
	return destroyed
}

// lacking returns the entries of each newest revision and of each erasure that is not in a batch.
func (p *past) lacking(b archival.Batch) (all [][]id.Index) {
	known := p.ranks(b)
	for _, m := range p.messages {
		if m.truth != erased && known[m] < m.truth {
			all = append(all, m.entries)
		}
	}
	for _, e := range p.erasures {
		if !slices.ContainsFunc(b.Erasures, func(o archival.Erasure) bool { return o.Includes(e) }) {
			all = append(all, []id.Index{e.Version.Index})
		}
	}
	return all
}

// String implements fmt.Stringer.
func (r rank) String() string {
	if r == erased {
		return "its erasure"
	}
	return fmt.Sprint("revision ", int(r))
}

// String implements fmt.Stringer.
func (m *message) String() string {
	return fmt.Sprintf("message %v (last changed in %v; true is %v, and archives know %v)", m.id, m.entries, m.truth, m.owed)
}
