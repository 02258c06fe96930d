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
	"moniker/sshfront/line"
	"moniker/sshfront/render"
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
	k.idle.keyPressed(now)
	if k.paste.endLost(ed.Pasting(), p, now, k.host.Limits.Paste) {
		ed.EndPaste()
	}
	k.queue.BeforeTyping(p, now)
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
		more := n < len(p)
		if ed.Feed(p[:n], func(a line.Action) { k.act(a, more) }); ed.AtRest() {
			k.partial = 0
		}
		p = p[n:]
	}
	k.queue.AfterTyping()
	if k.escAt = (time.Time{}); ed.PendingEsc() {
		k.escAt = time.Now().Add(escPause)
	}
}

// end takes the end of what the client sends.
func (k *keyboard) end() {
	switch k.ended = true; k.kind {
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
	case line.EOF:
		k.life.endInput(!k.held())
	case line.Interrupt:
		if k.paste.cut = false; k.paste.offer != nil {
			k.paste.offer, k.queue.Note = nil, ""
		}
		if k.mayOffer = true; k.life.asks() {
			k.life.finish(noName)
		}
	case line.Recall:
		if k.user.Named() {
			k.queue.Recall()
		}
	case line.Complete:
		k.complete(a)
	case line.Clear:
		k.screen.Clear()
	case line.Measured:
		if k.screen.Measured(); k.screen.Editor.NotUTF8() && !k.noUTF8 {
			k.noUTF8 = true
			k.screen.Answer("Your terminal does not send UTF-8. Set its character set to UTF-8 and log in again. Until then you can send only ASCII text.")
		}
	case line.Background:
		k.screen.SetBackground(a.Text)
	case line.Overflow:
		k.paste.cut = true
		k.screen.Refuse("The prompt is full. More text is dropped until you make it shorter.\n" + sendFileHint)
	}
}

// entered puts a line into the queue. A line that cannot be taken stays in the prompt.
func (k *keyboard) entered(a line.Action, more bool) {
	text, answer := a.Text, k.life.asks()
	if k.queue.EndsInterrupted(text) || k.life.closing() || strings.TrimSpace(text) == "" && !answer {
		return
	}
	l := chat.Parse(text)
	if a.Pasted && !answer {
		l = chat.ParsePasted(k.call(), text)
	}
	if k.screen.Editor.RowsTyped() {
		l.Form = fsm.Markdown
	}
	if k.kind == resumable {
		l.ID = k.stream + "." + strconv.FormatInt(k.taken, 36)
	}
	switch why := tooLong(l, k.host.TextLimit()); {
	case k.sendsParts(text, l.ID):
	case why != "" && k.kind == pipe:
		k.screen.Refuse(why + ". It was not sent.")
	case why != "" && !answer:
		k.offerParts(text, l, why, more)
	case !answer && k.queue.TypedAhead(l, time.Now()):
		k.screen.Refuse("Not sent, because you are still in " + k.timeline.Title() + ". Enter sends it here, Ctrl-C drops it.")
		k.queue.Return(l.Typed)
		k.mayOffer = true
	case k.overtakes(l):
		k.runner.command(l)
	case k.queue.Full() && k.kind != pipe:
		if more {
			text += "\n"
		}
		k.queue.Restore(text)
		k.queue.Note = "no more than " + strconv.Itoa(queue.MaxLines) + " lines wait; this one stays"
	default:
		k.accept(l)
	}
}

// accept puts entered lines into the queue.
func (k *keyboard) accept(lines ...chat.Line) {
	for _, l := range lines {
		k.queue.Push(l)
	}
	k.queue.Note, k.mayOffer, k.paste.cut = "", true, false
}

// offerParts puts a line that is too long back into the prompt, and offers to send it as several
// messages. The status row says so too, because the draft may fill the screen. If more input follows, the
// line waits until the prompt is empty, so that the next lines do not become a part of it.
func (k *keyboard) offerParts(text string, l chat.Line, why string, followed bool) {
	k.queue.Note = why + ". It is still in your prompt."
	more := ""
	switch n := k.paste.makeOffer(text, l, k.host.TextLimit()); {
	case n > k.queue.Room():
		more = " It makes " + render.Plural(n, "message") + ". Press Enter again when the lines before it are sent."
	case n > 0 && k.paste.cut:
		k.queue.Note = "the end of the paste is missing; Enter sends the rest as " + render.Plural(n, "message")
		more = " Its end did not fit there. Enter sends what did as " + render.Plural(n, "message") + ", Ctrl-C drops it.\n" + sendFileHint
	case n > 0:
		k.queue.Note = why + ". Enter sends it as " + render.Plural(n, "message") + "."
		more = " Enter sends it as " + render.Plural(n, "message") + ", Ctrl-C drops it."
	case !l.Command:
		more = "\n" + sendFileHint
	}
	k.screen.Refuse(why + ". It is still in your prompt." + more)
	if followed {
		k.queue.Return(text)
		k.mayOffer = true
	} else {
		k.queue.Restore(text)
	}
}

// sendsParts puts the parts of a long text into the queue, if the user accepts the offer and they fit.
func (k *keyboard) sendsParts(text, id string) bool {
	parts := k.paste.accepted(text, id)
	if len(parts) == 0 || len(parts) > k.queue.Room() {
		return false
	}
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
func tooLong(l chat.Line, limit int) string {
	size, allowed := utf8.RuneCountInString(l.Typed), limit
	if l.Command {
		allowed += commandHead
	}
	if size > allowed {
		return render.Plural(size, "character") + "; a message holds " + texts.Count(limit)
	}
	if rows := strings.Count(l.Typed, "\n") + 1; rows > host.MaxRows {
		return render.Plural(rows, "line") + "; a message holds " + texts.Count(host.MaxRows)
	}
	return ""
}

// garbled refuses a line that was not sent in UTF-8, because letters are missing from it. text
// is what is left. The user is shown once how to mend it, in ASCII, which every character set has.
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

// complete shows how the word before the cursor can continue.
func (k *keyboard) complete(a line.Action) {
	if !k.user.Named() {
		return
	}
	var words []string
	after := ""
	for _, c := range chat.Complete(a.Before, a.Text, k.call()) {
		words, after = append(words, c.Text), c.After
	}
	k.screen.Editor.SetCompletions(words, after)
}
