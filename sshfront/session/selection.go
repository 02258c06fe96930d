package session

import (
	"hash/crc32"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/internal/timeline"
	"moniker/sshfront/line"
	"moniker/sshfront/record"
	"moniker/sshfront/resume"
)

const (
	maxBindings = 2*queue.MaxLines + queue.MaxDrafts
	minExcerpt  = 8 // minimum width, in cells, of the selected message's excerpt in the status row
	maxExcerpt  = 48
)

// messageSelector tracks which message the line in the prompt refers to. This is the message that the user has
// selected. Without a selection, the target depends on what the user had been shown when they started the line.
//
// A line can leave the prompt and come back as plain text, from the queue, from another place or from the prompt
// history. The selector therefore stores a binding from the line's text to its selected message. If the line is a
// chat message, its binding is removed once it is sent. If the line is a command, its binding remains, so that
// repeating the command from the history acts on the same message.
type messageSelector struct {
	host     *host.Host
	client   *Client
	screen   *screen.Screen
	timeline *timeline.Timeline

	target      chat.Target     // target of the current draft
	place       string          // place of the selected message
	message     history.Message // the selected message, as of the last refresh
	fromBinding bool            // the selection was restored with the draft's text, and ends when that text leaves the prompt
	lost        bool            // the selected message no longer exists; it stays selected so that the next line that refers to it is refused
	bindings    []resume.Tie    // selections bound to line texts, oldest first
	origins     draftOrigins

	draftSum  uint32   // checksum of the draft; valid while a message is selected
	draftKind lineKind // whether the draft is text, a command or an edit; valid while there is a selection or a binding
	replaced  uint32   // last observed value of Editor.Replaced

	sent        id.Event    // the last message that this terminal has sent
	staleTarget chat.Target // the target as of the client's last disconnection or suspension; zero if there has been none
	caughtUpAt  time.Time   // when the user is assumed to have seen the missed output; zero until that is known
}

// lineKind classifies a line by its prefix as plain text, a command or an edit.
type lineKind byte

const (
	textLine lineKind = iota
	commandLine
	editLine
)

func classifyLine(text string) lineKind {
	switch {
	case strings.HasPrefix(text, strings.TrimSpace(chat.EditPrefix)):
		return editLine
	case strings.HasPrefix(text, "/"):
		return commandLine
	}
	return textLine
}

func checksum(text string) uint32 { return crc32.ChecksumIEEE([]byte(text)) }

// isInputStale reports whether the input arriving now was typed before the reconnected terminal showed what it had
// missed.
func (p *messageSelector) isInputStale() bool {
	return !p.staleTarget.Shown.IsZero() && (p.caughtUpAt.IsZero() || time.Now().Before(p.caughtUpAt))
}

// visibleTarget returns the default target of a command, based only on the output that the user can have seen. The
// result includes no selected message.
func (p *messageSelector) visibleTarget() chat.Target {
	if p.isInputStale() {
		return p.staleTarget
	}
	if p.screen.IsPipe() { // a program does not look at a screen
		return chat.Target{Shown: p.timeline.LastShownEvent()}
	}
	return p.timeline.DefaultTarget()
}

// markInputStale records that the next input was typed before the user saw the output missed during a disconnection.
// It is called before that output is shown. The caller must call the returned function once the client has received
// the output. Input then stays stale for half of Limits.Glance, because a fast reader reacts in less than the full
// Limits.Glance.
func (p *messageSelector) markInputStale() (onReceived func()) {
	p.staleTarget, p.caughtUpAt = p.visibleTarget(), time.Time{}
	return func() { p.caughtUpAt = time.Now().Add(p.host.Limits.Glance / 2) }
}

// beforeInput records which messages a line will refer to, if the next input starts a new line.
func (p *messageSelector) beforeInput() {
	if p.screen.Editor.Blank() || p.target.Shown.IsZero() {
		p.beginLine()
	}
}

func (p *messageSelector) beginLine() { p.setVisibleTarget(p.visibleTarget()) }

// setVisibleTarget replaces the target with t, but preserves the selected message.
func (p *messageSelector) setVisibleTarget(t chat.Target) {
	t.Pick, t.Whole = p.target.Pick, p.target.Whole
	p.target = t
}

// afterInput updates the selection after input has changed the draft.
func (p *messageSelector) afterInput() { p.syncWithDraft(p.screen.Editor.Draft, true) }

// syncWithDraft saves the message selection when its text leaves the prompt, and restores the selection when the text
// comes back. If the session replaced the draft, the new draft counts as a newly started line. A draft recalled from
// the prompt history does not count as newly started. The selection of an edit is also restored after an undo or a
// yank.
func (p *messageSelector) syncWithDraft(draft func() string, byKey bool) {
	n := p.screen.Editor.Replaced()
	if n == p.replaced && !p.target.Picked() && len(p.bindings) == 0 {
		return
	}
	text := draft()
	replaced, now := n != p.replaced, classifyLine(text)
	p.replaced = n
	if replaced && !byKey {
		p.beginLine()
		p.origins.restore(p.timeline.Place, text, &p.target)
	}
	if p.fromBinding && (replaced || now < p.draftKind) {
		p.stashSelection()
	}
	if replaced || (now == editLine && p.draftKind != now && len(text) > len(chat.EditPrefix)) {
		if t, is := p.findBinding(p.timeline.Place, text); is && (t.Whole || !p.target.Picked()) {
			if !isMessageCommand(text) {
				p.removeBinding(text)
			}
			p.setSelection(t.Pick, t.Whole, true)
			if m, found := p.findMessage(t.Pick); found {
				p.message = m
				p.announceSelection()
			}
		}
	}
	p.draftSum, p.draftKind = checksum(text), now
}

// isMessageCommand reports whether text is a command that acts on an existing message, such as /edit or /delete.
func isMessageCommand(text string) bool {
	l := chat.Parse(text)
	return l.Points() && !l.Plain()
}

func (p *messageSelector) setSelection(pick id.Event, isEdit, fromBinding bool) {
	p.target.Pick = pick
	p.target.Whole = isEdit
	p.fromBinding = fromBinding
	p.place = p.timeline.Place
	p.message = history.Message{}
	p.lost = false
}

func (p *messageSelector) clearSelection() { p.setSelection(id.Event{}, false, false) }

// stashSelection binds the selection to the text that was last in the prompt, and clears the selection.
func (p *messageSelector) stashSelection() {
	t := resume.Tie{Sum: p.draftSum, In: checksum(p.place), Pick: p.target.Pick, Whole: p.target.Whole}
	if p.draftKind == textLine || !slices.Contains(p.bindings, t) {
		p.addBinding(t)
	}
	p.clearSelection()
}

func (p *messageSelector) addBinding(t resume.Tie) {
	if t.Sum != checksum("") && !t.Pick.IsZero() {
		p.bindings = append(slices.Clip(p.bindings[max(0, len(p.bindings)-maxBindings+1):]), t)
	}
}

// findBinding returns the oldest message selection that is bound to a text in a place. The binding of an /edit
// command is found from every place. An edit that is entered in the wrong place thus keeps its selection and is
// refused.
func (p *messageSelector) findBinding(place, text string) (resume.Tie, bool) {
	if i := p.bindingIndex(place, text); i >= 0 {
		return p.bindings[i], true
	}
	return resume.Tie{}, false
}

func (p *messageSelector) bindingIndex(place, text string) int {
	sum, in := checksum(text), checksum(place)
	return slices.IndexFunc(p.bindings, func(t resume.Tie) bool { return t.Sum == sum && (t.In == in || t.Whole) })
}

// removeBinding removes the binding of a text in the current place. It copies the list, because the resume state
// shares the old one.
func (p *messageSelector) removeBinding(text string) {
	if i := p.bindingIndex(p.timeline.Place, text); i >= 0 {
		p.bindings = slices.Concat(p.bindings[:i], p.bindings[i+1:])
	}
}

// moveSelection selects the next older message if dir is -1, or the next newer message if dir is 1. Moving past the
// newest message clears the selection. away is true if the key was typed while the client was disconnected or
// reconnecting.
func (p *messageSelector) moveSelection(dir int, away bool) {
	p.afterInput()
	if p.target.Whole { // The prompt holds an edit of the selected message, so the selection must not move.
		return
	}
	seen := p.visibleTarget().Shown
	behind := fsm.Query(p.host.View, func(st *fsm.State) bool { return away && st.Applied() < seen.Index })
	if behind {
		// This node is behind the previous one. Select a nonexistent message, so that the line is refused.
		p.setSelection(id.Event{Index: math.MaxInt64}, false, false)
		return
	}
	messages, isVisible := p.placeHistory()
	i, _ := slices.BinarySearchFunc(messages, p.target.Pick, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
	switch {
	case !p.target.Picked():
		i = len(messages)
	case dir > 0 && (i == len(messages) || messages[i].ID != p.target.Pick):
		i--
	}
	for i += dir; i >= 0 && i < len(messages); i += dir {
		if m := messages[i]; isVisible(m) && !m.ID.After(seen) {
			p.setSelection(m.ID, false, false)
			p.message = m
			p.announceSelection()
			return
		}
	}
	if dir > 0 {
		p.cancelSelection()
	}
}

// selectMessage selects the message with the given ID, which may be zero. It does nothing if the message is not in
// the current place or the prompt holds an edit.
func (p *messageSelector) selectMessage(at id.Event) {
	m, found := p.findMessage(at)
	if !found || p.target.Whole {
		return
	}
	p.setSelection(at, false, false)
	p.message = m
	p.announceSelection()
}

// placeHistory returns the in-memory messages of the current place, and a function that reports whether a message is
// visible to the user.
func (p *messageSelector) placeHistory() (messages []history.Message, isVisible func(history.Message) bool) {
	p.host.View(func(st *fsm.State) {
		if place := p.timeline.Place; p.client.Reads(st, place) {
			messages = st.History().Last(place, math.MaxInt)
		}
		own := st.Profiles().Of(p.client.Identity())
		isVisible = func(m history.Message) bool { return !m.Deleted() && !own.Ignoring(m.From) }
	})
	return messages, isVisible
}

// cancelSelection clears the selection. An edit in progress moves to the prompt history, because it would otherwise
// apply to a different message.
func (p *messageSelector) cancelSelection() {
	ed := p.screen.Editor
	p.afterInput()
	if !p.target.Picked() {
		return
	}
	if p.target.Whole {
		p.stashSelection()
		ed.SetHistory(append(ed.History(), ed.Draft()))
		ed.SetDraft("")
	}
	p.clearSelection()
	p.announceSelection()
}

// handleInterrupt handles Ctrl-C, which discards the selection along with the line.
func (p *messageSelector) handleInterrupt() {
	if p.target.Whole {
		p.stashSelection()
	}
	p.clearSelection()
	p.beginLine()
}

// announceSelection prints the selection on a terminal that has no status row.
func (p *messageSelector) announceSelection() {
	switch {
	case !p.screen.IsDumb():
	case p.target.Picked():
		p.screen.ShowSystem(p.statusItem(math.MaxInt), false)
	default:
		p.screen.ShowResponse(p.screen.Text("No message is selected."))
	}
}

// beforePlaceSwitch saves the draft's selection and origin before a keyboard shortcut removes the draft from the
// prompt and switches places.
func (p *messageSelector) beforePlaceSwitch() {
	p.afterInput()
	p.origins.add(p.timeline.Place, p.screen.Editor.Typed(), p.target)
	if p.draftSum != checksum("") {
		p.stashSelection()
	}
}

// refreshSelection reloads the selected message, and clears the selection if the user has switched places.
func (p *messageSelector) refreshSelection() {
	s := p.screen
	if p.target.Picked() && p.place != p.timeline.Place {
		p.stashSelection()
		s.ShowResponse(s.Text("The message is not selected any more, because it is in another room or DM."))
	}
	p.syncWithDraft(s.Editor.Draft, false)
	if !p.target.Picked() || p.lost {
		return
	}
	// Show no notice for a selection that was just restored, because the user may only be browsing the prompt history.
	quiet := p.fromBinding && p.message.ID != p.target.Pick
	var found bool
	p.message, found = p.findMessage(p.target.Pick)
	if found {
		return
	}
	p.lost = true
	if !quiet {
		s.ShowResponse(s.Text("The message that you selected is no longer available."))
	}
}

// findMessage returns a message of the place, if the user may see it.
func (p *messageSelector) findMessage(at id.Event) (history.Message, bool) {
	messages, isVisible := p.placeHistory()
	i, found := slices.BinarySearchFunc(messages, at, func(m history.Message, at id.Event) int { return m.ID.Compare(at) })
	if !found || !isVisible(messages[i]) {
		return history.Message{}, false
	}
	return messages[i], true
}

// statusItem returns the status row's description of the selected message, or "". It shortens the text to the given
// width if possible.
func (p *messageSelector) statusItem(cells int) string {
	s, m := p.screen, &p.message
	switch {
	case p.lost:
		return s.Text("the selected message is gone (Esc)")
	case m.Deleted():
		return ""
	}
	at, command := s.FormatTime(m.Wall), chat.Parse(s.Editor.Draft())
	item := func(text string) string {
		switch {
		case p.target.Whole:
			return s.Text("editing %s: %s (Esc)", at, text)
		case command.Plain():
			return s.Text("replying to %s %s: %s (Esc)", m.Nick, at, text)
		}
		return s.Text("selected %s %s: %s (Esc)", m.Nick, at, text)
	}
	return item(s.Excerpt(m.Text, min(max(cells-displaywidth.String(item("")), minExcerpt), maxExcerpt)))
}

// finishLine returns the target of the line that was just entered, and starts a new line.
func (p *messageSelector) finishLine(text string) chat.Target {
	p.syncWithDraft(func() string { return text }, true)
	defer p.beginLine()
	return p.target
}

// onLineQueued is called when a line leaves the prompt. If the line uses the selection, the selection is bound to the
// line and cleared.
func (p *messageSelector) onLineQueued(l chat.Line) {
	p.origins.add(p.timeline.Place, l.Typed, l.Target)
	command := isMessageCommand(l.Typed)
	if command { // A repeated command refers to its most recent target.
		p.removeBinding(l.Typed)
	}
	if !l.Target.Picked() || !l.Points() {
		return
	}
	// If the selected message no longer exists, a reply is not bound to it. The reply will be refused, and the refusal
	// tells the user that the message is gone.
	if !p.lost || command {
		p.addBinding(resume.Tie{Sum: checksum(l.Typed), In: checksum(p.place), Pick: l.Target.Pick, Whole: l.Target.Whole})
	}
	p.clearSelection()
}

// onLineSent removes the binding and the origin of a message that has been sent.
func (p *messageSelector) onLineSent(l chat.Line) {
	p.origins.remove(p.timeline.Place, l.Typed)
	if l.Target.Picked() && !isMessageCommand(l.Typed) {
		p.removeBinding(l.Typed)
	}
}

// onLineRefused updates the selection after a line was refused. If the selected message is gone, the selection is
// forgotten, because the user has been notified. Otherwise it is restored for the next attempt. returnsToPrompt is
// true if the line goes back into the prompt, which restores the selection through its binding.
func (p *messageSelector) onLineRefused(l chat.Line, returnsToPrompt bool) {
	p.origins.remove(p.timeline.Place, l.Typed) // Forget the line's recorded audience. If the user resends the line, the audience shown at that time applies.
	if !l.Target.Picked() || !l.Points() {
		return
	}
	switch _, found := p.findMessage(l.Target.Pick); {
	case !found:
		p.onLineSent(l)
	case !returnsToPrompt && !l.Target.Whole && !p.target.Picked() && p.screen.Editor.Blank():
		p.onLineSent(l)
		p.setSelection(l.Target.Pick, false, false)
	}
}

// bindEditCommand binds the message being edited to its /edit command, and returns the command text for the prompt.
func (p *messageSelector) bindEditCommand(out chat.Outcome) string {
	text := line.Sanitize(out.Draft)
	p.removeBinding(text)
	p.addBinding(resume.Tie{Sum: checksum(text), In: checksum(p.timeline.Place), Pick: out.Pick, Whole: true})
	return text
}

// state returns the selection state that another node needs to resume the session.
func (p *messageSelector) state() resume.Pick {
	return resume.Pick{Target: resume.Target(p.target), OfText: p.fromBinding, Sent: p.sent, Tied: p.bindings, Origins: p.origins}
}

// restore restores the selection state saved on another node. The draft must already be in the prompt.
func (p *messageSelector) restore(saved resume.Pick) {
	p.setSelection(saved.Pick, saved.Whole, saved.OfText)
	p.setVisibleTarget(chat.Target(saved.Target))
	p.sent = saved.Sent
	p.origins = slices.Clone(firstN(saved.Origins, maxBindings))
	p.bindings = slices.Clone(firstN(saved.Tied, maxBindings))
	ed := p.screen.Editor
	p.replaced = ed.Replaced()
	p.draftSum = checksum(ed.Draft())
	p.draftKind = classifyLine(ed.Draft())
}

// These prefixes mark a saved draft line that has a selected message, because the cluster stores drafts only as text.
// The prefix, which users cannot type, is followed by the message ID. A node running 0.2.0 shows the ID as part of
// the text, and therefore does not run the line as a command.
const (
	savedSelectionPrefix = "\x01"
	savedEditPrefix      = "\x02"
)

// encodeDraftLine encodes a draft line and its selected message for storage in the cluster.
func (p *messageSelector) encodeDraftLine(place, text string) string {
	t, is := p.findBinding(place, text)
	if p.target.Picked() && place == p.place && checksum(text) == p.draftSum {
		t, is = resume.Tie{Pick: p.target.Pick, Whole: p.target.Whole}, true
	}
	switch {
	case !is:
		return text
	case t.Whole:
		return savedEditPrefix + record.ID(t.Pick).String() + " " + text
	}
	return savedSelectionPrefix + record.ID(t.Pick).String() + " " + text
}

// decodeDraftLine decodes a draft line stored in the cluster into its text and its selection, which may be zero.
func decodeDraftLine(place, encoded string) (string, resume.Tie) {
	var pick record.ID
	head, text, _ := strings.Cut(encoded, " ")
	if bare := strings.TrimLeft(head, savedSelectionPrefix+savedEditPrefix); bare == head || pick.UnmarshalText([]byte(bare)) != nil {
		return encoded, resume.Tie{}
	}
	return text, resume.Tie{Sum: checksum(text), In: checksum(place), Pick: id.Event(pick), Whole: strings.HasPrefix(head, savedEditPrefix)}
}
