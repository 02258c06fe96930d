package timeline

import (
	"slices"

	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/text/lang"
)

// recordPrinted reports printed messages to the tracker of read positions.
func (t *Timeline) recordPrinted(all []displayMessage, cause reading.Cause) {
	if cause == reading.Requested {
		t.reading.Seen(refsOf(all))
		return
	}
	for i := range all {
		t.recordUnasked(&all[i])
	}
}

func refsOf(all []displayMessage) (refs []chathistory.Ref) {
	for i := range all {
		refs = append(refs, all[i].ref())
	}
	return refs
}

func (p *displayMessage) ref() chathistory.Ref { return chathistory.Ref{Place: p.place, ID: p.ID} }

// recordUnasked reports the row of a message that was printed unasked, if it is addressed to the user.
func (t *Timeline) recordUnasked(p *displayMessage) {
	if !p.forUser {
		return
	}
	u := reading.Unseen{Ref: p.ref(), Version: p.ID, Row: p.row}
	if p.edited != "" {
		u.Version = t.LastShownEvent()
	}
	t.reading.AwaitKey(u)
}

// KeyPressed marks as read what has arrived unasked. It prints mentions and direct messages again if they have
// scrolled off the screen.
func (t *Timeline) KeyPressed() {
	t.screen.KeyPressed()
	if !t.live {
		return
	}
	t.EventAtLastKey = t.LastShownEvent()
	overflowed := t.reading.Overflowed()
	t.reading.KeyPressed(t.reprintOffscreenMessages)
	if overflowed {
		t.showMoreMentionsHint()
	}
}

// reprintOffscreenMessages prints the current text of the oldest messages that scrolled off the screen unseen, and
// returns the messages that it printed. It omits a message if it was deleted meanwhile, or if the user has since muted
// its room or ignored its author.
func (t *Timeline) reprintOffscreenMessages(scrolled []chathistory.Ref) []chathistory.Ref {
	n := min(len(scrolled), maxPrinted)
	if n == 0 {
		return nil
	}
	refs, rest := scrolled[:n], scrolled[n:]
	for _, m := range rest {
		t.reading.KeepUnread(m.Place, m.ID)
	}
	var listed []displayMessage
	rule := t.mentionRule()
	messages, missing := t.user.Client().HistoryReader().Get(refs...)
	for _, m := range messages {
		refs = slices.DeleteFunc(refs, func(r chathistory.Ref) bool { return r.ID == m.ID })
		if rule.ClassifyWithMention(m.Place, &m.Message, true) == mention.ForUser {
			listed = append(listed, displayMessage{place: m.Place, Message: m.Message})
		}
	}
	t.showMentionList(listed, len(rest))
	if len(refs) > 0 {
		t.screen.ShowMarker(t.screen.Text("%s for you scrolled away", lang.Count(len(refs), "message")))
	}
	for i := 0; i < len(refs) && missing.Unavailable != nil; i++ {
		t.reading.KeepUnread(refs[i].Place, refs[i].ID)
		t.startMentionSearch()
	}
	return refsOf(listed)
}
