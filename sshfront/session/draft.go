package session

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/draft"
	"moniker/sshfront/chat"
)

// drafts makes the cluster keep what a user has typed and not sent when their connection is lost. It
// is in the prompt at their next login, on any node.
type drafts struct {
	*base
	brought []string // what was not sent when moniker chat brought the terminal to this node
}

// keep must be called before the seat is left.
func (d *drafts) keep(unsent []string) {
	if !d.user.Named() || d.kind == pipe || d.client.Identity().Guest() {
		return
	}
	size := 0
	for n, l := range unsent {
		if size += len(l); size > draft.MaxBytes || n == draft.MaxLines {
			unsent = unsent[:n]
			break
		}
	}
	if len(unsent) > 0 {
		d.user.Propose("", fsm.KeepDraft{Draft: draft.Text{Place: d.timeline.Place, Lines: unsent}}.By, func(fsm.Answer, error) {})
	}
}

// kept returns what the cluster has kept for the user. with is the name of the other user if it
// is for a conversation.
func (d *drafts) kept() (kept draft.Draft, with string, is bool) {
	d.host.View(func(st *fsm.State) {
		if kept, is = st.Drafts().Of(d.client.Identity()); is {
			with = chat.With(st, kept.Place, d.client.Identity())
		}
	})
	return kept, with, is
}

// forget does not wait for the answer. If the cluster does not answer, the user sees the draft once
// more.
func (d *drafts) forget(kept draft.Draft) {
	d.user.Propose("", fsm.TakeDraft{Kept: kept.Kept}.By, func(fsm.Answer, error) {})
}

// take puts the kept draft into the prompt of a user who has just logged in. It calls enter to go to
// the conversation that the draft is for; a room was entered already. If the user cannot go there,
// the draft is in the history of the prompt, so that it is not sent to another place by mistake.
func (d *drafts) take(enter func(place, with string) bool) {
	kept, with, is := d.kept()
	if !is || d.kind == pipe {
		return
	}
	d.forget(kept)
	here := d.queue.Unsent() // the name was lost while the client was suspended, and the draft was not
	lines := slices.DeleteFunc(slices.Clone(kept.Lines), func(l string) bool { return slices.Contains(here, l) })
	if len(lines) == 0 {
		return
	}
	if kept.Place != d.timeline.Place && with != "" && len(here) == 0 && d.queue.Idle() {
		enter(kept.Place, with)
	}
	switch _, private := chat.Partner(kept.Place, d.client.Identity()); {
	case kept.Place == d.timeline.Place:
		d.queue.Return(lines...)
		d.screen.Answer("What you had typed for " + d.timeline.Title() + " when your connection was lost is in your prompt.")
	case private && with != "":
		d.queue.Shelve("@"+with, lines...)
	case private:
		d.queue.Shelve("a private conversation", lines...)
	default:
		d.queue.Shelve(kept.Place, lines...)
	}
}

// forgetOwn makes the cluster forget a draft that an earlier session of this terminal has left,
// because the terminal still has it. That session may have got fewer or more keys than this one. The
// draft of another terminal stays.
func (d *drafts) forgetOwn() {
	kept, _, is := d.kept()
	if !is {
		return
	}
	unsent, entered := slices.Concat(d.brought, d.queue.Unsent()), d.screen.Editor.History()
	for _, l := range kept.Lines {
		continues := func(other string) bool { return strings.HasPrefix(other, l) }
		related := func(other string) bool { return continues(other) || strings.HasPrefix(l, other) }
		if !slices.ContainsFunc(unsent, related) && !slices.ContainsFunc(entered, continues) {
			return
		}
	}
	d.forget(kept)
}
