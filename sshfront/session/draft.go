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

// kept is a draft that the cluster has kept.
type kept struct {
	draft.Draft
	with string // the name of the other user, if it is for a conversation
	fits bool   // its place is still the one that it was typed for, and no new room of that name
}

// kept returns the user's drafts, the newest first.
func (d *drafts) kept() (all []kept) {
	who := d.client.Identity()
	d.host.View(func(st *fsm.State) {
		for _, k := range slices.Backward(st.Drafts().All(who)) {
			all = append(all, kept{k, chat.With(st, k.Place, who), st.DraftFits(k)})
		}
	})
	return all
}

// forget does not wait for the answer. If the cluster does not answer, the user sees the draft once
// more.
func (d *drafts) forget(k kept) {
	d.user.Propose("", fsm.TakeDraft{Kept: k.Kept}.By, func(fsm.Answer, error) {})
}

// take puts the kept drafts into the prompt of a user who has just logged in. It calls enter to go to
// the conversation that the newest one is for; a room was entered already. A draft for another place
// is in the history of the prompt, so that it is not sent to this one by mistake.
func (d *drafts) take(enter func(place, with string) bool) {
	if d.kind == pipe {
		return
	}
	announced := false
	for i, k := range d.kept() {
		d.forget(k)
		here := d.queue.Unsent() // the name was lost while the client was suspended, and the draft was not
		lines := slices.DeleteFunc(slices.Clone(k.Lines), func(l string) bool { return slices.Contains(here, l) })
		if len(lines) == 0 {
			continue
		}
		if i == 0 && k.Place != d.timeline.Place && k.with != "" && len(here) == 0 && d.queue.Idle() {
			enter(k.Place, k.with)
		}
		switch _, private := chat.Partner(k.Place, d.client.Identity()); {
		case k.Place == d.timeline.Place && k.fits:
			if d.queue.Return(lines...); !announced {
				d.screen.Answer("What you had typed for " + d.timeline.Title() + " when your connection was lost is in your prompt.")
			}
			announced = true
		case private && k.with != "":
			d.queue.Shelve("@"+k.with, lines...)
		case private:
			d.queue.Shelve("a private conversation", lines...)
		default:
			d.queue.Shelve(k.Place, lines...)
		}
	}
}

// forgetOwn makes the cluster forget the drafts that earlier sessions of this terminal have left. It
// knows them by their text, which the terminal still has, perhaps with more keys typed since.
func (d *drafts) forgetOwn() {
	own := slices.Concat(d.brought, d.queue.Unsent(), d.screen.Editor.History())
	foreign := func(l string) bool {
		return !slices.ContainsFunc(own, func(text string) bool { return strings.HasPrefix(text, l) })
	}
	for _, k := range d.kept() {
		if !slices.ContainsFunc(k.Lines, foreign) {
			d.forget(k)
		}
	}
}
