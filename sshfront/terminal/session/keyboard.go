package session

import (
	"bytes"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/users"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/limit/ratelimit"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/resume"
	"moniker/sshfront/text/lang"
)

const (
	escTimeout       = 50 * time.Millisecond // delay after which a lone Esc counts as a key
	maxKeyBytes      = 8                     // maximum length of the byte sequence for one key
	maxCommandPrefix = 64                    // extra characters allowed for the command in front of a message
)

// keyboard feeds what the client sends to the editor, and puts entered lines into the queue.
type keyboard struct {
	*base
	idle   *idleTracker
	runner *lineRunner

	ended         bool      // the input has reached EOF
	escAt         time.Time // when a lone Esc counts as a key
	warnedNotUTF8 bool      // the user knows that their terminal does not send UTF-8
	paste         pasteState
	lineEnds      lineEnds
	afterDM       bool // a pipe has sent a direct message, and no line feed since

	// Each line from "moniker chat" has an idempotency key, which stays the same when the client resends the line to
	// another node.
	stream   string // prefix of the idempotency keys
	consumed int64  // total bytes fed to the editor, across all nodes
	partial  int64  // number of trailing consumed bytes that may be an incomplete key sequence
	rest     []byte // input that is deferred while the queue is full
}

// canAcceptInput reports whether more input may be read. Programs and "moniker chat" send many messages at once, so
// their input pauses until a full queue has drained. A terminal is never paused, because a line that does not fit
// stays in its prompt.
func (k *keyboard) canAcceptInput() bool {
	switch k.kind {
	case clientkind.Pipe:
		return !k.queue.Full()
	case clientkind.Resumable, clientkind.Script:
		return !k.queue.Full() || k.queue.Idle() || k.mustHoldInput()
	}
	return true
}

// handleInput feeds bytes from the client to the editor and handles the resulting actions.
func (k *keyboard) handleInput(p []byte) {
	now, ed := time.Now(), k.screen.Editor
	if k.paste.isEndMarkerLost(ed.Pasting(), p, now, k.host.Limits.Paste) {
		ed.EndPaste()
	}
	k.checkLineEnds(p)
	k.paste.inspectInput(p, !k.queue.Prompt.IsOpen())
	before, replaced := ed.Draft(), ed.Replaced()
	if ed.Completing() { // A /reply that Tab offers counts as typed at the next key.
		before = ""
	}
	for k.rest = nil; len(p) > 0 && !k.lifecycle.isClosing(); {
		n := len(p)
		switch enter := bytes.IndexByte(p, '\r'); {
		case k.kind != clientkind.Pipe && !k.canAcceptInput():
			k.rest, p = p, nil
			continue
		case k.kind == clientkind.Resumable:
			n = 1 // Feed one byte at a time, because a line's idempotency key is its byte offset.
			k.consumed, k.partial = k.consumed+1, k.partial+1
		case k.kind == clientkind.Script:
			n = 1 // Any byte may end the line that fills the queue.
		case k.kind == clientkind.Terminal && enter >= 0:
			n = enter + 1
		case k.kind == clientkind.Pipe && bytes.IndexByte(p, '\n') >= 0:
			n = bytes.IndexByte(p, '\n') + 1
		}
		after, byKey := bytes.CutPrefix(p[n:], []byte{resume.Pause})
		more := len(after) > 0 && string(after) != "\n"
		k.paste.enterWasTyped = byKey
		ed.Feed(p[:n], func(a line.Action) { k.handleAction(a, more) })
		k.afterDM = k.afterDM && p[n-1] != '\n'
		if ed.AtRest() {
			k.partial = 0
		}
		p = p[n:]
	}
	if ed.Replaced() == replaced || !ed.ShowsHistory() { // Do not expand /reply in a line that was recalled from the prompt history.
		k.expandReplyInDraft(before)
	}
	if k.queue.Prompt.IsOpen() {
		k.selector.origin = ""
	}
	k.queue.PrefixPastedDraft()
	k.recordKeypress(now)
	k.escAt = time.Time{}
	if ed.PendingEsc() {
		k.escAt = time.Now().Add(escTimeout)
	}
}

// recordKeypress records that the user is present, if the input contained a real keypress.
func (k *keyboard) recordKeypress(now time.Time) {
	if !k.screen.Editor.TakePressed() {
		return
	}
	k.idle.keyPressed(now)
	if !k.view.isInputStale() {
		k.timeline.KeyPressed()
	}
}

// expandReplyInDraft replaces /reply in the prompt with /msg NAME as soon as it is typed, so that the user sees the
// recipient. before is the draft as it was before the latest input.
func (k *keyboard) expandReplyInDraft(before string) {
	ed := k.screen.Editor
	draft := ed.Draft()
	if _, was := slash.CutReply(before); was || ed.Cursor() < len(draft) || ed.Completing() {
		return
	}
	if text := k.expandReply(draft); text != draft {
		k.queue.Prompt.Rewrite(text)
	}
}

// expandReply turns /reply into /msg NAME, so that the recipient cannot change while the line is a draft. It returns
// other text unchanged.
func (k *keyboard) expandReply(text string) string {
	rest, is := slash.CutReply(text)
	if !is || k.kind == clientkind.Pipe || k.lifecycle.phase != attached || !k.user.TakeRateToken(ratelimit.Read, time.Now()).IsZero() {
		return text
	}
	call := k.commandContext()
	call.Target = k.queue.Prompt.Target()
	if address := slash.ReplyAddress(call); address != "" {
		k.queue.ReplyExpanded()
		return address + rest
	}
	return text
}

// handleEOF handles the end of the client's input.
func (k *keyboard) handleEOF() {
	k.ended = true
	if k.enterDraftByLines() { // The session reports the end again after these lines.
		return
	}
	switch k.kind {
	case clientkind.Resumable: // "moniker chat" never closes its input, so EOF means that the connection was lost.
		k.lifecycle.finish(endLinkLost)
	case clientkind.Pipe: // the last line may have no newline
		k.screen.Editor.End(func(a line.Action) { k.handleAction(a, false) })
	}
	k.lifecycle.endInput(!k.mustHoldInput())
}

// handleAction handles an action from the editor. more is true if further input follows immediately, as in a paste.
func (k *keyboard) handleAction(a line.Action, more bool) {
	switch a.Kind {
	case line.Enter:
		k.selector.origin = ""
		k.handleEnter(a, more)
	case line.Garbled:
		k.rejectNonUTF8Line(a.Text)
		if slash.Parse(a.Text).Moves() {
			k.queue.RefuseSwitch()
		}
		k.detectPaste(slash.Parse(a.Text), more)
	case line.EOF:
		k.lifecycle.endInput(!k.mustHoldInput())
	case line.Pick:
		if k.lifecycle.phase == attached || k.lifecycle.isClientAway() {
			k.handleSelectionKey(a.Dir)
		}
	case line.Escape:
		k.handleEsc()
	case line.Interrupt:
		k.selector.origin = ""
		k.queue.Interrupt()
		k.paste.truncated = false
		k.paste.offer, k.queue.StatusHint = nil, ""
		dropsEarlierLine := a.Text != "" && k.queue.DraftPrecedesQuestion()
		if k.lifecycle.isAtLoginPrompt() && !dropsEarlierLine {
			k.lifecycle.finish(endNoNick)
		}
	case line.Recall:
		if k.user.HasNick() {
			k.queue.EditNewest()
		}
	case line.Go:
		k.handlePlaceSwitchShortcut(a.Text)
	case line.Complete:
		k.completeWord(a)
	case line.Clear:
		k.screen.Clear()
	case line.Measured:
		k.screen.ApplyCharWidths()
		if k.screen.Editor.NotUTF8() && !k.warnedNotUTF8 {
			k.warnedNotUTF8 = true
			k.screen.SetPrefs(k.screen.Prefs.Profile) // Reapply the settings, because the default language depends on UTF-8 support.
			k.screen.ShowResponse(notUTF8)
		}
	case line.Background:
		k.screen.SetBackground(a.Text)
	case line.Overflow:
		k.paste.truncated = true
		k.screen.ShowRefusal(k.screen.Text("The prompt is full. More text is dropped until you make it shorter.") + "\n" + sendFileHint.In(k.screen.Prefs.Lang))
	}
}

// handleEnter queues an entered line. A line that cannot be queued stays in the prompt.
func (k *keyboard) handleEnter(a line.Action, more bool) {
	answer := k.lifecycle.isAtLoginPrompt()
	u, entered := k.queue.Enter(k.expandReply(a.Text))
	if !entered || k.lifecycle.isClosing() || (strings.TrimSpace(u.Text) == "" && !answer) {
		return
	}
	l := k.parse(u, a.Pasted && !answer)
	k.queue.Prompt.UseSelection(l)
	explanation := explainTooLong(k.screen.Prefs.Lang, l.Line, k.host.TextLimit())
	switch {
	case k.afterDM && l.Plain():
		k.screen.ShowRefusal(k.screen.Text("Not sent, because only a carriage return separates it from a direct message: %s\n"+
			"End a direct message with a line feed. To send one with several lines: ssh HOST send @NAME < FILE", l.Typed))
	case answer && l.PrecedesQuestion():
		if k.queue.HoldIfRoom(l) {
			k.screen.ShowResponse(keptForLater.In(k.screen.Prefs.Lang))
		}
	case answer && len(k.queue.Waiting()) < queue.MaxLines:
		k.queue.PushAnswer(l.Line)
	case k.queue.HoldIfUncertain(l):
	case k.tryEnqueueSplitParts(l):
	case explanation != "" && k.kind == clientkind.Pipe:
		k.screen.ShowRefusal(k.screen.Text("%s. It was not sent.", explanation))
	case explanation != "":
		k.offerToSplit(l, explanation, more)
	case k.canBypassQueue(l.Line):
		k.runner.echoAndRunCommand(l.Line)
	case !k.queue.CanAccept(l.Line) && k.kind != clientkind.Pipe:
		k.queue.LeaveInPrompt(l, more)
		k.queue.StatusHint = k.screen.Text("no more than %d lines wait; this one stays", queue.MaxLines)
	default:
		k.enqueueLines(l)
	}
	k.detectPaste(l.Line, more)
}

// parse parses the line that was just entered. pasted is true if it begins with pasted text.
func (k *keyboard) parse(u queue.Unsent, pasted bool) queue.Line {
	l := slash.Parse(u.Text)
	if pasted {
		l = slash.ParsePasted(k.commandContext(), u.Text)
	}
	l.Target = u.Target
	if k.screen.Editor.RowsTyped() {
		l.Form = fsm.Markdown
	}
	if k.kind == clientkind.Resumable {
		l.ID = k.stream + "." + strconv.FormatInt(k.consumed, 36)
	}
	return queue.Line{Line: l, Audience: u.Audience, WasHeld: u.Held}
}

// detectPaste keeps the rest of a direct message with several lines out of the room. On a terminal, it reports to the
// queue whether the line arrived in a burst, which is the sign of an unbracketed paste. On a pipe, it sets afterDM
// after a direct message, so that text that follows a carriage return is refused.
func (k *keyboard) detectPaste(l slash.Line, more bool) {
	k.afterDM = k.afterDM || (k.kind == clientkind.Pipe && l.Private())
	if k.kind.IsTerminal() {
		k.queue.DetectPaste(l, more && !k.paste.enterWasTyped, k.paste.endsLine && !k.paste.enterWasTyped)
	}
	k.paste.endsLine = false
}

// handleSelectionKey moves the selection, or goes to the place of the message that the key selects.
func (k *keyboard) handleSelectionKey(dir int) {
	if elsewhere := k.selector.moveSelection(dir, k.lifecycle.isClientAway()); elsewhere && !k.isReplyKeyWaiting() {
		k.handlePlaceSwitchShortcut(slash.ReplyKey)
	}
}

// isReplyKeyWaiting reports whether the move of Alt-Up is the newest entry in the queue.
func (k *keyboard) isReplyKeyWaiting() bool {
	waiting := k.queue.Waiting()
	return len(waiting) > 0 && waiting[len(waiting)-1].Key == slash.ReplyKey
}

// handleEsc undoes a move that Alt-Up has just made or queued. Otherwise it clears the selection.
func (k *keyboard) handleEsc() {
	switch {
	case k.isReplyKeyWaiting() && k.screen.Editor.Blank():
		k.queue.EditNewest()
	case k.selector.origin != "" && !k.queue.Prompt.IsOpen():
		k.handlePlaceSwitchShortcut(slash.BackKey + k.selector.origin)
	default:
		k.selector.cancelSelection()
	}
}

// handlePlaceSwitchShortcut queues a keyboard shortcut that switches places, so that it runs in order with the
// entered lines.
func (k *keyboard) handlePlaceSwitchShortcut(key string) {
	switch {
	case k.lifecycle.isAtLoginPrompt() || k.lifecycle.isClosing():
	case len(k.queue.Waiting()) >= queue.MaxLines || (k.queue.Full() && k.screen.Editor.Typed() != ""):
		k.queue.StatusHint = k.screen.Text("no more than %d lines wait; you stay here", queue.MaxLines)
		k.queue.RefuseSwitch()
	default:
		k.selector.origin = ""
		k.queue.PushShortcut(key)
		k.enqueueLines()
	}
}

// enqueueLines puts entered lines into the queue.
func (k *keyboard) enqueueLines(lines ...queue.Line) {
	for _, l := range lines {
		k.queue.Push(l)
	}
	k.queue.StatusHint = ""
	k.paste.truncated = false
}

// offerToSplit puts an overlong line back into the prompt and offers to send the line as several messages. The offer
// appears in the status row, because the line may fill the screen. If more input follows, the line goes back
// only once the prompt is empty, so that the new input is not appended to the line.
func (k *keyboard) offerToSplit(l queue.Line, explanation string, followed bool) {
	freeSlots := k.queue.FreeSlots()
	if !followed {
		k.queue.LeaveInPrompt(l, false)
	} else if !k.queue.HoldIfRoom(l) {
		return
	}
	s, n := k.screen, k.paste.prepareSplit(l.Line, k.host.TextLimit())
	kept := s.Text("%s. It is still in your prompt.", explanation)
	parts := lang.Count(n, "message")
	hint := "\n" + sendFileHint.In(s.Prefs.Lang)
	k.queue.StatusHint = s.Text("not sent: too long")
	switch {
	case n > freeSlots:
		s.ShowUnsent(s.Text("%s It makes %s. Press Enter again when the lines before it are sent.", kept, parts))
	case n > 0 && k.paste.truncated:
		k.queue.StatusHint = s.Text("the end of the paste is missing; Enter sends the rest as %s", parts)
		s.ShowUnsent(s.Text("%s Its end did not fit there. Enter sends what did as %s, Ctrl-C drops it.", kept, parts) + hint)
	case n > 0:
		k.queue.StatusHint = s.Text("%s. Enter sends it as %s.", explanation, parts)
		if displaywidth.String(k.queue.StatusHint) >= s.Columns() {
			k.queue.StatusHint = s.Text("Too long. Enter sends it as %s.", parts)
		}
		isRowTaken := l.Target.Picked() || k.outage.Level > 0 || k.timeline.RecentlyReconnected()
		if !s.Kind.IsTerminal() || s.IsDumb() || followed || isRowTaken { // The offer in the status row may not be seen.
			s.ShowUnsent(s.Text("%s Enter sends it as %s, Ctrl-C drops it.", kept, parts))
		}
	case !l.Command:
		s.ShowUnsent(kept + hint)
	case l.Private():
		s.ShowUnsent(kept + "\n" + s.Text("To send it as several messages: Ctrl-C, /query NAME, and paste the text again."))
	default:
		s.ShowUnsent(kept)
	}
}

// tryEnqueueSplitParts queues the parts of an overlong line if the user has accepted the offer to split it and the
// parts fit. It reports whether it queued them.
func (k *keyboard) tryEnqueueSplitParts(original queue.Line) bool {
	parts := k.paste.takeSplitParts(original)
	if len(parts) == 0 || len(parts) > k.queue.FreeSlots() {
		return false
	}
	parts[0].Target = original.Target
	k.enqueueLines(parts...)
	// Do not send the parts until "moniker chat" has received them in its resume state. After a failover, the next
	// node would not know that the user had agreed to split the line.
	k.runner.retry.unacked = users.FewKeyedPosts
	return true
}

// canBypassQueue reports whether a command may run immediately although the messages queued before it cannot be sent
// yet. If it returns true, the command has been charged to the rate limit. A command that switches places never
// bypasses the queue, because its position in the queue separates the old place's lines from the new place's lines.
func (k *keyboard) canBypassQueue(l slash.Line) bool {
	return k.user.HasNick() && k.mustHoldInput() && !l.PostsOrEdits() && !l.Moves() && !k.runner.throttleLine(l)
}

// explainTooLong returns an explanation if a line exceeds the length limit, and "" otherwise. A slash command gets a
// higher limit here, because the command checks the length of its text argument itself.
func explainTooLong(in lang.Lang, l slash.Line, limit int) string {
	size, allowed := utf8.RuneCountInString(l.Typed), limit
	if l.Command {
		allowed += maxCommandPrefix
	}
	if size > allowed {
		return in.Text("%s; a message holds %s", lang.Count(size, "character"), texts.FormatCount(limit))
	}
	if rows := strings.Count(l.Typed, "\n") + 1; rows > host.MaxLines {
		return in.Text("%s; a message holds %s", lang.Count(rows, "line"), texts.FormatCount(host.MaxLines))
	}
	return ""
}

// notUTF8 is the warning for a terminal that does not send UTF-8. It is not translated, because such a terminal
// cannot show other languages.
const notUTF8 = "Your terminal does not send UTF-8. Set its character set to UTF-8 and log in again. Until then you can send only ASCII text."

// rejectNonUTF8Line refuses a line that was not valid UTF-8. text is the line with the invalid bytes removed. The
// first refusal also explains how to fix the terminal. The explanation is in English, because every character set can
// display ASCII.
func (k *keyboard) rejectNonUTF8Line(text string) {
	first := !k.warnedNotUTF8
	k.warnedNotUTF8 = true
	if k.kind == clientkind.Pipe {
		explanation := "Not sent, because it is not UTF-8 text: " + text
		if first {
			explanation += "\nTo convert a file: iconv -f CHARSET -t UTF-8 FILE"
		}
		k.screen.ShowRefusal(explanation)
		return
	}
	if first || k.screen.IsDumb() {
		k.screen.ShowRefusal("Your terminal does not send UTF-8. Nothing was sent. Set its character set to UTF-8.")
	}
	k.queue.StatusHint = "not sent: not UTF-8"
}

// maxUsersForFreeCompletion is the largest number of known users for which tab completion is exempt from the rate
// limit.
const maxUsersForFreeCompletion = 500

// completeWord offers completions for the word before the cursor. On a server with many users, completion is rate
// limited as a read. Over the limit it is skipped rather than delayed, because the following keystrokes cannot wait.
func (k *keyboard) completeWord(a line.Action) {
	if !k.user.HasNick() {
		return
	}
	costly := fsm.Query(k.host.View, func(st *fsm.State) bool { return st.Users().Len() > maxUsersForFreeCompletion })
	if costly && !k.user.TakeRateToken(ratelimit.Read, time.Now()).IsZero() {
		k.queue.StatusHint = k.screen.Text("rate limit: Tab has completed nothing")
		return
	}
	l := slash.Parse(a.Before)
	l.Target = k.queue.Prompt.Target()
	if l.FillsPrompt() && a.Before == k.screen.Editor.Draft() {
		if out := l.Run(k.commandContext()); out.Refused {
			k.screen.ShowRefusal(out.Answer)
		} else {
			k.queue.BeginEdit(out.Draft, out.Pick, true)
		}
		return
	}
	var words []string
	after := ""
	for _, c := range slash.Complete(a.Before, a.Text, k.commandContext()) {
		words, after = append(words, c.Text), c.After
	}
	k.screen.Editor.SetCompletions(words, after)
}
