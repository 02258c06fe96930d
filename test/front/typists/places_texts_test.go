package typists

import (
	"context"
	"slices"
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/test/support/memarchive"
	"moniker/test/support/testkey"
)

// messageVersionsByWord maps the words in bob's messages to their lifetimes. It is the reference model for the first
// three invariants of TestMessagesDoNotLeakAcrossPlaces. It is built only from the leader's results, not from the
// history or the archive.
type messageVersionsByWord map[string]*messageVersion

// messageVersion is one version of a message's text, which is valid for a range of log indexes.
type messageVersion struct {
	placeMessage
	from, until id.Index // log indexes at which the text was set and removed; the second is zero while the text is current
}

// recordText records a message's new text, unless the command that set the text was refused.
func (all messageVersionsByWord) recordText(a fsm.Answer, text string, m placeMessage) {
	if word := bobWordPattern.FindString(text); a.Code == fsm.OK && word != "" {
		all[word] = &messageVersion{m, a.Event.Index, 0}
	}
}

// recordRemoval records that a command removed the texts of the matching messages, unless the command was refused.
func (all messageVersionsByWord) recordRemoval(a fsm.Answer, removed func(placeMessage) bool) {
	for _, text := range all {
		if a.Code == fsm.OK && text.until == 0 && removed(text.placeMessage) {
			text.until = a.Event.Index
		}
	}
}

// isWordReadable reports whether a state lets alice read a word.
func (all messageVersionsByWord) isWordReadable(word string, v readAccessSnapshot) bool {
	text := all[word]
	return word == v.topic ||
		text != nil && slices.Contains(v.open, text.place) && text.from <= v.applied && (text.until == 0 || v.applied < text.until)
}

// isMessageReadable reports whether a state lets alice read a message.
func (all messageVersionsByWord) isMessageReadable(m placeMessage, v readAccessSnapshot) bool {
	for word, text := range all {
		if text.placeMessage == m && all.isWordReadable(word, v) {
			return true
		}
	}
	return false
}

// readAccessSnapshot describes what alice may read in one state.
type readAccessSnapshot struct {
	applied id.Index
	open    []string
	topic   string // the topic shown in the room list

	isRoomOpen bool // placeRoom is open, and no ban keeps alice out
}

func newReadAccessSnapshot(st *fsm.State) readAccessSnapshot {
	v := readAccessSnapshot{applied: st.Applied(), open: readablePlaces(st)}
	if ops, exists := st.Rooms().Room(placeRoom); exists && len(v.open) > 0 && st.CanSee(placeRoom, testkey.ID("alice")) {
		v.topic = ops.Topic.Text
		_, banned := st.ApplicableBan(placeRoom, ban.Out, testkey.ID("alice"))
		v.isRoomOpen = !ops.Private && !banned
	}
	return v
}

// backfillingArchive is an archive that can simulate backfilling, during which queries return ErrIncomplete.
type backfillingArchive struct {
	*memarchive.Archive
	filling atomic.Bool
}

func (a *backfillingArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if a.filling.Load() {
		return archival.Page{}, archival.ErrIncomplete
	}
	return a.Archive.Select(ctx, q)
}
