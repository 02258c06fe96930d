package sshfront_test

import (
	"context"
	"slices"
	"sync/atomic"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/internal/testkey"
	"moniker/test/memarchive"
)

// placeTexts has the words of bob's messages, and is the measure of the first three laws of
// TestSessionsKeepToTheirPlaces. It knows only the leader's answers, and neither the history nor the archive.
type placeTexts map[string]*placeText

// placeText is the text of a message from one entry on, up to another.
type placeText struct {
	placeMessage
	from, until id.Index // until is zero while the message has this text
}

// begin records the text that a command has given to a message, unless it was refused.
func (all placeTexts) begin(a fsm.Answer, text string, m placeMessage) {
	if word := placeSaid.FindString(text); a.Code == fsm.OK && word != "" {
		all[word] = &placeText{m, a.Event.Index, 0}
	}
}

// end records that a command has removed the texts of some messages, unless it was refused.
func (all placeTexts) end(a fsm.Answer, removed func(placeMessage) bool) {
	for _, text := range all {
		if a.Code == fsm.OK && text.until == 0 && removed(text.placeMessage) {
			text.until = a.Event.Index
		}
	}
}

// readable reports whether a state lets alice read a word.
func (all placeTexts) readable(word string, v placeView) bool {
	text := all[word]
	return word == v.topic ||
		text != nil && slices.Contains(v.open, text.place) && text.from <= v.applied && (text.until == 0 || v.applied < text.until)
}

// kept reports whether a state lets alice read a message.
func (all placeTexts) kept(m placeMessage, v placeView) bool {
	for word, text := range all {
		if text.placeMessage == m && all.readable(word, v) {
			return true
		}
	}
	return false
}

// placeView is what a state lets alice read.
type placeView struct {
	applied id.Index
	open    []string
	topic   string // which the list of rooms has
}

func viewOf(st *fsm.State) placeView {
	v := placeView{applied: st.Applied(), open: placesOpen(st)}
	if ops, exists := st.Rooms().Room(placeRoom); exists && len(v.open) > 0 && st.Sees(placeRoom, testkey.ID("alice")) {
		v.topic = ops.Topic.Text
	}
	return v
}

// fillingArchive is an archive that can have a gap.
type fillingArchive struct {
	*memarchive.Archive
	filling atomic.Bool
}

func (a *fillingArchive) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if a.filling.Load() {
		return archival.Page{}, archival.ErrIncomplete
	}
	return a.Archive.Select(ctx, q)
}
