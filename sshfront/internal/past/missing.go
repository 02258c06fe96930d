package past

import (
	"cmp"
	"errors"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/lang"
	"moniker/sshfront/record"
)

// Missing says which messages a read could not return. Its zero value means none.
type Missing struct {
	// Gaps have the messages that are no longer kept. While the archive is Unavailable, they have those that the
	// state has dropped.
	Gaps []Gap

	// Unavailable is why the archive gave no answer. Another node, or this one later, may have more messages.
	Unavailable error

	NoArchive bool // the read needed an archive, and the cluster has none
}

// missingOf returns what is missing of a page. err is the archive's.
func missingOf(err error, gaps []Gap) Missing {
	if errors.Is(err, archival.ErrNone) {
		return Missing{Gaps: gaps, NoArchive: true}
	}
	return Missing{Gaps: gaps, Unavailable: err}
}

// Add adds what another read has missed.
func (m *Missing) Add(other Missing) {
	m.Gaps = append(slices.Clip(m.Gaps), other.Gaps...)
	m.Unavailable = cmp.Or(m.Unavailable, other.Unavailable)
	m.NoArchive = m.NoArchive || other.NoArchive
}

// Any reports whether messages may be missing, for whatever reason.
func (m Missing) Any() bool { return len(m.Gaps) > 0 || m.Unavailable != nil }

// Expired reports whether messages may be missing for good.
func (m Missing) Expired() bool { return len(m.Gaps) > 0 && m.Unavailable == nil }

// In returns what is missing of some places after their starts. Each of its gaps names its place.
func (m Missing) In(places ...archival.Span) Missing {
	all := m.Gaps
	m.Gaps = nil
	for _, s := range places {
		for _, g := range all {
			if (g.Place == "" || g.Place == s.Place) && g.Through.After(s.After) {
				g.Place = s.Place
				m.Gaps = append(m.Gaps, g)
			}
		}
	}
	return m
}

// WithoutExpired returns what is missing for a reader that has not asked for the oldest messages, or not come to them.
func (m Missing) WithoutExpired() Missing {
	m.Gaps = slices.DeleteFunc(slices.Clone(m.Gaps), func(g Gap) bool { return !g.Lost() })
	return m
}

// Flags are the JSON fields by which a program learns what is missing.
type Flags struct {
	Missing    bool `json:"missing,omitempty"`    // messages of the range are no longer kept
	Incomplete bool `json:"incomplete,omitempty"` // another node, or this one later, may have more
}

// Flags returns the JSON fields.
func (m Missing) Flags() Flags {
	return Flags{Missing: len(m.Gaps) > 0, Incomplete: m.Unavailable != nil}
}

// Note returns a sentence about why the archive is Unavailable, or nil if it is not.
func (m Missing) Note() *lang.Phrase {
	switch {
	case m.Unavailable == nil:
		return nil
	case errors.Is(m.Unavailable, archival.ErrIncomplete):
		return lang.New("Older messages may be missing for now, because this node lacks a part of its archive.")
	}
	return lang.New("Older messages may be missing for now, because this node cannot read its archive.")
}

// Explain returns a sentence about what is missing, or nil if nothing is. names lists places as the user calls them.
func (m Missing) Explain(names func(places []string) string) *lang.Phrase {
	var places []string
	for _, g := range m.Gaps {
		places = append(places, g.Place)
	}
	slices.Sort(places)
	places = slices.Compact(places)
	switch {
	case !m.Expired():
		return m.Note()
	case slices.ContainsFunc(m.Gaps, Gap.Lost):
		return lang.New("Some messages may be missing, because a part of the archive was lost.")
	case places[0] == "":
		return lang.New("Older messages are no longer kept.")
	case m.NoArchive:
		return lang.New("Older messages of %s are no longer kept, because there is no archive below feature level 3.", names(places))
	}
	return lang.New("Older messages of %s are no longer kept.", names(places))
}

// ExplainUnread returns a sentence about the unread messages of some places, which have Expired.
func (m Missing) ExplainUnread(places string) *lang.Phrase {
	if slices.ContainsFunc(m.Gaps, Gap.Lost) {
		return lang.New("Unread messages of %s may be missing, because a part of the archive was lost.", places)
	}
	return lang.New("Older unread messages of %s are no longer kept.", places)
}

// Marker returns the text that a terminal shows in place of messages which have Expired.
func (m Missing) Marker() *lang.Phrase {
	if slices.ContainsFunc(m.Gaps, Gap.Lost) {
		return lang.New("messages may be missing: a part of the archive was lost")
	}
	return lang.New("messages may be missing: the history does not reach back to here")
}

// ExplainAbsence returns a sentence about what is missing of all places since the user left, or nil if nothing is.
func (r Reader) ExplainAbsence(left id.Wall, clock func(id.Wall) string) *lang.Phrase {
	oldest, gaps := r.begins(id.Event{}, left)
	switch {
	case len(gaps) == 0:
		return nil
	case slices.MaxFunc(gaps, func(a, b Gap) int { return a.Through.Compare(b.Through) }).Lost():
		return lang.New("A part of the archive from before %s was lost. Some of it may have been for you.", clock(oldest.Wall))
	}
	return lang.New("Messages from before %s are no longer kept. Some may have been for you.", clock(oldest.Wall))
}

// ExplainInLog returns what a command says at a gap in the messages of one place. after and until are the messages
// on either side of the gap, or zero.
func ExplainInLog(g Gap, title any, after, until record.ID) *lang.Phrase {
	switch {
	case g.Lost() && after != record.ID{} && until != record.ID{}:
		return lang.New("messages between %s and %s may be missing, because a part of the archive was lost.", after, until)
	case g.Lost():
		return lang.New("messages may be missing, because a part of the archive was lost.")
	case after != record.ID{}:
		return lang.New("messages may be missing, because the history of %s does not reach back to %s.", title, after)
	}
	return lang.New("older messages of %s are no longer kept.", title)
}

// ExplainInMentions returns what a command says at a gap in the messages for a user.
func ExplainInMentions(g Gap) *lang.Phrase {
	switch _, _, private := room.Partners(g.Place); {
	case g.Lost():
		return lang.New("messages may be missing, because a part of the archive was lost.")
	case g.Place == "":
		return lang.New("mentions and private messages may be missing, because the cluster no longer keeps older messages.")
	case private:
		return lang.New("private messages may be missing, because the history has dropped older ones.")
	}
	return lang.New("mentions may be missing, because the history of %s has dropped older messages.", g.Place)
}
