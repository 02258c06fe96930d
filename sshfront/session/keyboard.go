package session

import (
	"bytes"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/people"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
)

const (
	escPause    = 50 * time.Millisecond // after which a lone Esc counts as a key
	maxKey      = 8                     // bytes that a key sends
	commandHead = 64                    // characters of a command before the text of a message
)

// keyboard feeds what the client sends to the editor, and puts entered lines into the queue.
type keyboard struct {
	*base
	idle   *idle
	runner *runner

	ended  bool      // the client sends no more
	escAt  time.Time // when a lone Esc counts as a key
	noUTF8 bool      // the user knows that their terminal does not send UTF-8
	paste  paste

	// A line of moniker chat has an id, which is the same when the client sends it to another node.
	stream  string // begins the ids
	taken   int64  // bytes that the editor was fed, on all nodes
	partial int64  // the last of them, which may be the beginning of a key
	rest    []byte // what came with them, while there are too many lines
}

// mayType reports whether the queue has room for what is typed. A terminal keeps a line in the
// prompt instead. A program and moniker chat send much at once, and each line is a message.
func (k *keyboard) mayType() bool {
	switch k.kind {
	case pipe:
		return !k.queue.Full()
	case resumable:
		return len(k.queue.Waiting()) < queue.MaxLines || k.held()
	}
	return true
}

// typed takes bytes from the client.
func (k *keyboard) typed(p []byte) {
	now, ed := time.Now(), k.screen.Editor
	if k.paste.endLost(ed.Pasting(), p, now, k.host.Limits.Paste) {
		ed.EndPaste()
	}
	k.queue.BeforeTyping(p, now)
	k.paste.lookAt(p, ed.Blank())
	before, replaced := ed.Draft(), ed.Replaced()
	for k.rest = nil; len(p) > 0 && !k.life.closing(); {
		n := len(p)
		switch enter := bytes.IndexByte(p, '\r'); {
		case k.kind == resumable && !k.mayType():
			k.rest, p = p, nil
			continue
		case k.kind == resumable:
			n = 1 // so that each line has an id
			k.taken, k.partial = k.taken+1, k.partial+1
		case k.kind == terminal && enter >= 0:
			n = enter + 1
		}
		after, byKey := bytes.CutPrefix(p[n:], []byte{resume.Pause})
		more := len(after) > 0 && string(after) != "\n"
		k.paste.byKey = byKey
		k.pick.beforeKeys()
		ed.Feed(p[:n], func(a line.Action) { k.act(a, more) })
		if ed.AtRest() {
			k.partial = 0
		}
		p = p[n:]
	}
	if ed.Replaced() == replaced { // a line of the history stays as it is
		k.addressDraft(before)
	}
	k.pick.afterKeys()
	k.queue.AfterTyping()
	k.reportKey(now)
	k.escAt = time.Time{}
	if ed.PendingEsc() {
		k.escAt = time.Now().Add(escPause)
	}
}

// reportKey records that the user is at the terminal, if the editor has got a key.
func (k *keyboard) reportKey(now time.Time) {
	if !k.screen.Editor.TakePressed() {
		return
	}
	k.idle.keyPressed(now)
	if !k.pick.typesBlind() {
		k.timeline.KeyPressed()
	}
}

// addressDraft shows who gets a /reply, as soon as the user has typed that word. before is the draft before the last keys.
func (k *keyboard) addressDraft(before string) {
	ed := k.screen.Editor
	draft := ed.Draft()
	if _, was := chat.CutReply(before); was || ed.Cursor() < len(draft) {
		return
	}
	if text := k.addressed(draft, k.pick.target); text != draft {
		ed.SetDraft(text)
	}
}

// addressed turns /reply into /msg NAME, so that the line keeps its partner if it waits as a draft. It returns other texts
// as they are.
func (k *keyboard) addressed(text string, target chat.Target) string {
	rest, is := chat.CutReply(text)
	if !is || k.kind == pipe || k.life.phase != attached || !k.user.Wait(host.Read, time.Now()).IsZero() {
		return text
	}
	call := k.call()
	call.Target = target
	if address := chat.ReplyAddress(call); address != "" {
		k.queue.AddressedReply()
		return address + rest
	}
	return text
}

// end takes the end of what the client sends.
func (k *keyboard) end() {
	k.ended = true
	switch k.kind {
	case resumable: // its client never ends the input
		k.life.finish(linkLost)
	case pipe: // the last line may have no newline
		k.screen.Editor.End(func(a line.Action) { k.act(a, false) })
	}
	k.life.endInput(!k.held())
}

// act does what a key asks for. more reports that there is more text after it, as in a paste.
func (k *keyboard) act(a line.Action, more bool) {
	switch a.Kind {
	case line.Enter:
		k.entered(a, more)
	case line.Garbled:
		k.garbled(a.Text)
		k.followPaste(chat.Parse(a.Text), more)
	case line.EOF:
		k.life.endInput(!k.held())
	case line.Pick:
		if k.life.phase == attached || k.life.away() {
			k.pick.step(a.Dir, k.life.away())
		}
	case line.Escape:
		k.pick.escape()
	case line.Interrupt:
		k.pick.interrupt()
		k.paste.cut = false
		if k.paste.offer != nil {
			k.paste.offer, k.queue.Note = nil, ""
		}
		k.mayOffer = true
		if k.life.asks() {
			k.life.finish(noName)
		}
	case line.Recall:
		if k.user.Named() {
			k.queue.Recall()
		}
	case line.Go:
		k.goKey(a.Text)
	case line.Complete:
		k.complete(a)
	case line.Clear:
		k.screen.Clear()
	case line.Measured:
		k.screen.Measured()
		if k.screen.Editor.NotUTF8() && !k.noUTF8 {
			k.noUTF8 = true
			k.screen.SetPrefs(k.screen.Prefs.Row) // for the language
			k.screen.Answer(notUTF8)
		}
	case line.Background:
		k.screen.SetBackground(a.Text)
	case line.Overflow:
		k.paste.cut = true
		k.screen.Refuse(k.screen.Text("The prompt is full. More text is dropped until you make it shorter.") + "\n" + sendFileHint.In(k.screen.Prefs.Lang))
	}
}

// entered puts a line into the queue. A line that cannot be taken stays in the prompt.
func (k *keyboard) entered(a line.Action, more bool) {
	text := a.Text
	answer := k.life.asks()
	target := k.pick.entered(a.Text)
	if k.queue.EndsInterrupted(text) || k.life.closing() || (strings.TrimSpace(text) == "" && !answer) {
		return
	}
	if k.queue.BeforeNews() {
		k.doomed = "" // the line cannot answer that question
	}
	text = k.addressed(text, target)
	l := chat.Parse(text)
	if a.Pasted && !answer {
		l = chat.ParsePasted(k.call(), text)
	}
	l.Target = target
	if k.screen.Editor.RowsTyped() {
		l.Form = fsm.Markdown
	}
	if k.kind == resumable {
		l.ID = k.stream + "." + strconv.FormatInt(k.taken, 36)
	}
	switch why := tooLong(k.screen.Prefs.Lang, l, k.host.TextLimit()); {
	case !answer && k.queue.HoldsBack(l, k.timeline.Title()):
		k.mayOffer = true
	case k.sendsParts(text, l):
	case why != "" && k.kind == pipe:
		k.screen.Refuse(k.screen.Text("%s. It was not sent.", why))
	case why != "" && !answer:
		k.offerParts(text, l, why, more)
	case k.overtakes(l):
		k.pick.taken(l)
		k.runner.command(l)
	case !k.queue.Takes(l) && k.kind != pipe:
		if more {
			text += "\n"
		}
		k.queue.Restore(text)
		k.queue.Note = k.screen.Text("no more than %d lines wait; this one stays", queue.MaxLines)
	default:
		k.accept(l)
	}
	k.followPaste(l, more)
}

// followPaste reports to the queue whether an entered line is a part of a paste without brackets.
func (k *keyboard) followPaste(l chat.Line, more bool) {
	if k.kind != pipe {
		k.queue.FollowPaste(l, more && !k.paste.byKey, k.paste.endsLine && !k.paste.byKey)
	}
	k.paste.endsLine = false
}

// goKey puts a key that goes to another place into the queue, so that it keeps its turn.
func (k *keyboard) goKey(key string) {
	switch {
	case k.life.asks() || k.life.closing():
	case len(k.queue.Waiting()) >= queue.MaxLines || (k.queue.Full() && k.screen.Editor.Typed() != ""):
		k.queue.Note = k.screen.Text("no more than %d lines wait; you stay here", queue.MaxLines)
		k.queue.Stayed()
	default:
		k.pick.leave()
		k.queue.PushKey(key)
		k.accept()
	}
}

// accept puts entered lines into the queue.
func (k *keyboard) accept(lines ...chat.Line) {
	for _, l := range lines {
		k.pick.taken(l)
		k.queue.Push(l)
	}
	k.queue.Note = ""
	k.mayOffer = true
	k.paste.cut = false
}

// offerParts puts a line that is too long back into the prompt, and offers to send it as several
// messages. The status row says so too, because the draft may fill the screen. If more input follows, the
// line waits until the prompt is empty, so that the next lines do not become a part of it.
func (k *keyboard) offerParts(text string, l chat.Line, why string, followed bool) {
	room := k.queue.Room()
	if followed {
		k.mayOffer = true
		if !k.queue.ReturnOrRefuse(text) {
			return
		}
	} else {
		k.queue.Restore(text)
	}
	s, n := k.screen, k.paste.makeOffer(text, l, k.host.TextLimit())
	kept := s.Text("%s. It is still in your prompt.", why)
	parts := lang.Count(n, "message")
	hint := "\n" + sendFileHint.In(s.Prefs.Lang)
	k.queue.Note = kept
	switch {
	case n > room:
		s.Refuse(s.Text("%s It makes %s. Press Enter again when the lines before it are sent.", kept, parts))
	case n > 0 && k.paste.cut:
		k.queue.Note = s.Text("the end of the paste is missing; Enter sends the rest as %s", parts)
		s.Refuse(s.Text("%s Its end did not fit there. Enter sends what did as %s, Ctrl-C drops it.", kept, parts) + hint)
	case n > 0:
		k.queue.Note = s.Text("%s. Enter sends it as %s.", why, parts)
		s.Refuse(s.Text("%s Enter sends it as %s, Ctrl-C drops it.", kept, parts))
	case !l.Command:
		s.Refuse(kept + hint)
	default:
		s.Refuse(kept)
	}
}

// sendsParts puts the parts of a long text into the queue, if the user accepts the offer and they fit.
func (k *keyboard) sendsParts(text string, whole chat.Line) bool {
	parts := k.paste.accepted(text, whole.ID)
	if len(parts) == 0 || len(parts) > k.queue.Room() {
		return false
	}
	parts[0].Target = whole.Target
	k.accept(parts...)
	k.runner.repeats.unproven = people.FewLines // another node has made no offer, so moniker chat must have the parts first
	return true
}

// overtakes reports whether a command runs at once, because the messages before it cannot be sent.
// If so, it counts for the rate limit. A command that goes to another place keeps its turn, because
// the lines before it are for this place and those after it for the other.
func (k *keyboard) overtakes(l chat.Line) bool {
	if !k.user.Named() || !k.held() || l.Says() || l.Moves() {
		return false
	}
	return l.Run(k.call()).Go == "" && !k.runner.tooFast(l) // /focus can go to a room, too
}

// tooLong returns why a line is too long, or "". The text of a command is measured by the command.
func tooLong(in lang.Lang, l chat.Line, limit int) string {
	size, allowed := utf8.RuneCountInString(l.Typed), limit
	if l.Command {
		allowed += commandHead
	}
	if size > allowed {
		return in.Text("%s; a message holds %s", lang.Count(size, "character"), texts.Count(limit))
	}
	if rows := strings.Count(l.Typed, "\n") + 1; rows > host.MaxRows {
		return in.Text("%s; a message holds %s", lang.Count(rows, "line"), texts.Count(host.MaxRows))
	}
	return ""
}

// notUTF8 stays English, because the terminal cannot show other languages.
const notUTF8 = "Your terminal does not send UTF-8. Set its character set to UTF-8 and log in again. Until then you can send only ASCII text."

// garbled refuses a line that was not sent in UTF-8, because letters are missing from it. text
// is what is left. The user is shown once how to mend it, in English, because every character set has ASCII.
func (k *keyboard) garbled(text string) {
	first := !k.noUTF8
	k.noUTF8 = true
	if k.kind == pipe {
		why := "Not sent, because it is not UTF-8 text: " + text
		if first {
			why += "\nTo convert a file: iconv -f CHARSET -t UTF-8 FILE"
		}
		k.screen.Refuse(why)
		return
	}
	if first || k.screen.Dumb() {
		k.screen.Refuse("Your terminal does not send UTF-8. Nothing was sent. Set its character set to UTF-8.")
	}
	k.queue.Note = "not sent: not UTF-8"
}

// maxPeopleForFreeTab is among how many known people Tab costs about as much as another key.
const maxPeopleForFreeTab = 500

// complete shows how the word before the cursor can continue. Among many people it counts as a read in the
// rate limit, and does nothing beyond that limit, because the keys that follow cannot wait.
func (k *keyboard) complete(a line.Action) {
	if !k.user.Named() {
		return
	}
	costly := fsm.Query(k.host.View, func(st *fsm.State) bool { return st.People().Len() > maxPeopleForFreeTab })
	if costly && !k.user.Wait(host.Read, time.Now()).IsZero() {
		k.queue.Note = k.screen.Text("rate limit: Tab has completed nothing")
		return
	}
	l := chat.Parse(a.Before)
	l.Target = k.pick.target
	if l.FillsPrompt() && a.Before == k.screen.Editor.Draft() {
		if out := l.Run(k.call()); out.Refused {
			k.screen.Refuse(out.Answer)
		} else {
			k.screen.Editor.SetDraft(k.pick.edits(out))
		}
		return
	}
	var words []string
	after := ""
	for _, c := range chat.Complete(a.Before, a.Text, k.call()) {
		words, after = append(words, c.Text), c.After
	}
	k.screen.Editor.SetCompletions(words, after)
}
