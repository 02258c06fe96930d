package chathistory

import (
	"cmp"
	"errors"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/lang"
)

// Missing describes the messages that a read could not return. The zero value means that nothing is missing.
type Missing struct {
	// Gaps lists the ranges of messages that are no longer retained. If Unavailable is set, it lists the ranges that
	// are no longer in memory.
	Gaps []Gap

	// Unavailable is the error from the archive, if it did not answer. More messages may be available later or on
	// another node.
	Unavailable error
}

// Add merges the result of another read into m.
func (m *Missing) Add(other Missing) {
	m.Gaps = append(slices.Clip(m.Gaps), other.Gaps...)
	m.Unavailable = cmp.Or(m.Unavailable, other.Unavailable)
}

// MayBeIncomplete reports whether messages may be missing, for whatever reason.
func (m Missing) MayBeIncomplete() bool { return len(m.Gaps) > 0 || m.Unavailable != nil }

// Expired reports whether messages may be missing permanently.
func (m Missing) Expired() bool { return len(m.Gaps) > 0 && m.Unavailable == nil }

// RestrictTo returns a copy of m with only the gaps that affect the given spans. Each gap in the result has its Place
// set.
func (m Missing) RestrictTo(places ...archival.Span) Missing {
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

// WithoutExpired returns a copy of m with only the gaps that were caused by data loss. Use it when a read does not
// extend to the oldest messages, so that their expiry is irrelevant.
func (m Missing) WithoutExpired() Missing {
	m.Gaps = slices.DeleteFunc(slices.Clone(m.Gaps), func(g Gap) bool { return !g.Lost() })
	return m
}

// Flags holds the JSON fields that report missing messages to programs.
type Flags struct {
	Missing    bool `json:"missing,omitempty"`    // some messages in the range are no longer retained
	Incomplete bool `json:"incomplete,omitempty"` // more messages may be available later or on another node
}

// Flags summarizes m for JSON output.
func (m Missing) Flags() Flags {
	return Flags{Missing: len(m.Gaps) > 0, Incomplete: m.Unavailable != nil}
}

// ExplainUnavailable returns a sentence that explains why the archive is unavailable, or nil if it is available.
func (m Missing) ExplainUnavailable() *lang.Phrase {
	switch {
	case m.Unavailable == nil:
		return nil
	case errors.Is(m.Unavailable, archival.ErrIncomplete):
		return lang.New("Older messages may be missing for now, because this node lacks a part of its archive.")
	}
	return lang.New("Older messages may be missing for now, because this node cannot read its archive.")
}

// Explain returns a sentence that describes the missing messages, or nil if none are missing. The names callback
// formats a list of places for the user.
func (m Missing) Explain(names func(places []string) string) *lang.Phrase {
	var places []string
	for _, g := range m.Gaps {
		places = append(places, g.Place)
	}
	slices.Sort(places)
	places = slices.Compact(places)
	switch {
	case !m.Expired():
		return m.ExplainUnavailable()
	case slices.ContainsFunc(m.Gaps, Gap.Lost):
		return lang.New("Some messages may be missing, because a part of the archive was lost.")
	case places[0] == "":
		return lang.New("Older messages are no longer kept.")
	}
	return lang.New("Older messages of %s are no longer kept.", names(places))
}

// ExplainMissingUnread returns a sentence that says that unread messages in the given places have expired or were
// lost. It assumes that m.Expired is true.
func (m Missing) ExplainMissingUnread(places string) *lang.Phrase {
	if slices.ContainsFunc(m.Gaps, Gap.Lost) {
		return lang.New("Unread messages of %s may be missing, because a part of the archive was lost.", places)
	}
	return lang.New("Older unread messages of %s are no longer kept.", places)
}

// PlaceholderText returns the text that a terminal shows in place of expired or lost messages.
func (m Missing) PlaceholderText() *lang.Phrase {
	if slices.ContainsFunc(m.Gaps, Gap.Lost) {
		return lang.New("messages may be missing: a part of the archive was lost")
	}
	return lang.New("messages may be missing: the history does not reach back to here")
}

// ExplainGapSinceLogout returns a warning if messages that were posted since the user left have expired or were lost
// cluster-wide. Otherwise it returns nil.
func (r Reader) ExplainGapSinceLogout(left id.Wall, clock func(id.Wall) string) *lang.Phrase {
	oldest, gaps := r.historyStart(id.Event{}, left)
	switch {
	case len(gaps) == 0:
		return nil
	case slices.MaxFunc(gaps, func(a, b Gap) int { return a.Through.Compare(b.Through) }).Lost():
		return lang.New("A part of the archive from before %s was lost. Some of it may have been for you.", clock(oldest.Wall))
	}
	return lang.New("Messages from before %s are no longer kept. Some may have been for you.", clock(oldest.Wall))
}

// ExplainHistoryGap returns the warning that an exec command prints for a gap in the history of one place. The two
// IDs identify the messages on either side of the gap, and may be zero.
func ExplainHistoryGap(g Gap, title any, after, until record.ID) *lang.Phrase {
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

// ExplainMentionsGap returns the warning that an exec command prints for a gap in a user's mentions.
func ExplainMentionsGap(g Gap) *lang.Phrase {
	switch _, _, private := room.Partners(g.Place); {
	case g.Lost():
		return lang.New("messages may be missing, because a part of the archive was lost.")
	case g.Place == "":
		return lang.New("mentions and direct messages may be missing, because the cluster no longer keeps older messages.")
	case private:
		return lang.New("direct messages may be missing, because the history has dropped older ones.")
	}
	return lang.New("mentions may be missing, because the history of %s has dropped older messages.", g.Place)
}
