package session

import (
	"bytes"
	"strings"

	"moniker/sshfront/chat/clientkind"
)

// pasteStart begins a bracketed paste.
const pasteStart = "\x1b[200~"

// lineEnds records which line ends a client with a pty has sent. A carriage return enters a line. A line feed is a
// line break, which surprises the authors of scripts, and users whose Return key sends one.
type lineEnds struct {
	sentCR    bool
	explained bool // the client has been told what sends a message
}

// checkLineEnds tells a client that has never sent a carriage return, once, that a line feed sends nothing.
func (k *keyboard) checkLineEnds(p []byte) {
	e := &k.lineEnds
	e.sentCR = e.sentCR || bytes.ContainsRune(p, '\r')
	isPaste := k.screen.Editor.Pasting() || bytes.Contains(p, []byte(pasteStart))
	if e.sentCR || e.explained || isPaste || k.screen.IsDumb() || !bytes.ContainsRune(p, '\n') {
		return
	}
	e.explained = true
	k.screen.ShowResponse(k.screen.Text("A line feed begins a new row. To send a message at once, end it with a carriage return (Ctrl-M)."))
}

// enterDraftByLines enters the draft of a script that has ended its input without any carriage return, as
// `echo hi | ssh -tt` does. It reports whether there is input to process. A damaged draft is not entered.
func (k *keyboard) enterDraftByLines() bool {
	draft := k.screen.Editor.Live()
	damaged := k.paste.truncated || draft.Garbled || draft.Paste
	if k.kind != clientkind.Script || k.lineEnds.sentCR || draft.Draft == "" || damaged || k.queue.IsDraftInDoubt() {
		return false
	}
	k.queue.Prompt.Rewrite("")
	k.rest = []byte(strings.ReplaceAll(strings.TrimRight(draft.Draft, "\n")+"\n", "\n", "\r"))
	return true
}
