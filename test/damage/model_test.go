package damage

import (
	"fmt"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

// revision is the content of a message after a post, an edit, a reaction or a deletion.
type revision struct {
	text      string // empty if the message is deleted
	reactions int
}

// revisionRank orders the copies of a message by freshness. It is 0 for no copy, n for the nth revision, and
// rankErased for an erasure.
type revisionRank int

const rankErased revisionRank = 1 << 30

// message is an acknowledged post.
type message struct {
	id        id.Event
	place     string
	from, to  userName
	revisions []revision
	latest    revisionRank
	required  revisionRank // the rank that nodes must serve; lower than the latest rank only if faults destroyed all newer copies
	survived  revisionRank // the lowest required rank since the latest change; a backup or a reverted file does not raise it
	entries   []id.Index   // log indexes under which archives have stored the newest revision
	changes   []id.Index   // log indexes of the revisions, and then of the erasures that cover the message
	forgotten bool         // the message was erased together with a user, so the state machine remembers the erasure
}

func (m *message) newest() revision { return m.revisions[len(m.revisions)-1] }

func (m *message) isLive() bool { return m.latest != rankErased && m.newest().text != "" }

// require sets the rank that nodes must serve.
func (m *message) require(rank revisionRank) {
	m.required = rank
	m.survived = min(m.survived, rank)
}

func (m *message) revisionRankOf(shown history.Message) revisionRank {
	return revisionRank(1 + slices.Index(m.revisions, revision{shown.Text, len(shown.Reactions)}))
}

// isOutdated reports whether the text of the shown revision is erased, deleted or replaced as of the known revision.
func (m *message) isOutdated(shown, known revisionRank) bool {
	if shown == 0 || shown >= known {
		return false
	}
	text := m.revisions[shown-1].text
	return text != "" && (known == rankErased || m.revisions[known-1].text != text)
}

func (m *message) coveredBy(e archival.Erasure) bool {
	return e.Covers(&archival.Row{Place: m.place, Message: history.Message{ID: m.id, From: m.from.identity()}})
}

// isPlaceholder reports whether r is an empty row that replaces a damaged one so that older text cannot return. A
// placeholder does not count as a copy.
func isPlaceholder(r archival.Row) bool { return r.From == "" && r.Text == "" }

// historyModel records the changes that were acknowledged to users and operators.
type historyModel struct {
	messages []*message // in the order of their ids
	erasures []archival.Erasure
	accepted archival.Ranges // the losses that an operator has accepted
	warned   archival.Ranges // the gaps among them, for which accept-loss warns that old text may return
}

func (h *historyModel) clone() *historyModel {
	c := &historyModel{erasures: slices.Clone(h.erasures), accepted: h.accepted, warned: h.warned}
	for _, m := range h.messages {
		same := *m
		same.revisions = slices.Clone(m.revisions)
		same.changes = slices.Clone(m.changes)
		same.entries = slices.Clone(m.entries)
		c.messages = append(c.messages, &same)
	}
	return c
}

// find returns the message with the given id, or nil.
func (h *historyModel) find(at id.Event) *message {
	i, found := slices.BinarySearchFunc(h.messages, at, func(m *message, at id.Event) int { return m.id.Compare(at) })
	if !found {
		return nil
	}
	return h.messages[i]
}

// revisionRanksInBatch returns the newest revision or erasure (see revisionRank) that b holds for each message. It also
// records the rows' versions in the model, because a row recovered from the state machine gets a new version.
func (h *historyModel) revisionRanksInBatch(b archival.Batch) map[*message]revisionRank {
	known := make(map[*message]revisionRank, len(h.messages))
	for _, r := range b.Rows {
		m := h.find(r.ID)
		if m == nil || isPlaceholder(r) {
			continue
		}
		has := m.revisionRankOf(r.Message)
		known[m] = max(known[m], has)
		if has == m.latest && !slices.Contains(m.entries, r.Version.Index) {
			m.entries = append(m.entries, r.Version.Index)
		}
	}
	for _, m := range h.messages {
		if m.latest == rankErased && slices.ContainsFunc(b.Erasures, m.coveredBy) {
			known[m] = rankErased
		}
	}
	return known
}

// markMessagesRequired records that the cluster again has the messages whose latest revision is in b, so nodes must
// serve them. It returns how many of those messages the model had considered destroyed.
func (h *historyModel) markMessagesRequired(b archival.Batch) (regained int) {
	for m, has := range h.revisionRanksInBatch(b) {
		if has == m.latest && m.required < has {
			m.require(has)
			regained++
		}
	}
	return regained
}

// tolerateDestroyedCopies compares the readable records before and after a fault. If the fault destroyed the newest
// surviving revision of a message, nodes are no longer required to serve that revision. It returns the number of such
// messages.
func (h *historyModel) tolerateDestroyedCopies(before, after archival.Batch) (destroyed int) {
	left := h.revisionRanksInBatch(after)
	for m, had := range h.revisionRanksInBatch(before) {
		if left[m] < min(had, m.required) {
			m.require(left[m])
			destroyed++
		}
	}
	return destroyed
}

// missingEntries returns the log indexes of each latest revision and each erasure that is missing from b.
func (h *historyModel) missingEntries(b archival.Batch) (all [][]id.Index) {
	known := h.revisionRanksInBatch(b)
	for _, m := range h.messages {
		if m.latest != rankErased && known[m] < m.latest {
			all = append(all, m.entries)
		}
	}
	for _, e := range h.erasures {
		if !slices.ContainsFunc(b.Erasures, func(o archival.Erasure) bool { return o.Includes(e) }) {
			all = append(all, []id.Index{e.Version.Index})
		}
	}
	return all
}

// String implements fmt.Stringer.
func (r revisionRank) String() string {
	if r == rankErased {
		return "its erasure"
	}
	return fmt.Sprint("revision ", int(r))
}

// String implements fmt.Stringer.
func (m *message) String() string {
	return fmt.Sprintf("message %v (last changed in %v; true is %v, and archives know %v)", m.id, m.entries, m.latest, m.required)
}
