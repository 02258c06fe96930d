package session

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/terminal/queue"
)

// draftManager stores a user's unsent text for each place. If the connection is lost, it saves the drafts in the
// cluster until the next login on any node.
type draftManager struct {
	*base
	unsentAtDisconnect []string // the unsent lines when the terminal was last disconnected
	lastHistoryLine    string   // the newest line in the prompt history at that disconnect
}

// snapshotUnsent records the unsent lines at a disconnect, so that deleteOwnSavedDrafts can later recognize their
// saved copies in the cluster.
func (d *draftManager) snapshotUnsent() {
	d.unsentAtDisconnect, d.lastHistoryLine = d.unsentLines(), ""
	if h := d.screen.Editor.History(); len(h) > 0 {
		d.lastHistoryLine = h[len(h)-1]
	}
}

// joinEvent returns the event at which the user joined a room, which distinguishes the room from a later one with the
// same name. It returns zero for the lobby, which is never recreated.
func (d *draftManager) joinEvent(place string) id.Event {
	if place == room.Lobby {
		return id.Event{}
	}
	return d.user.Events.Access.Joined(place)
}

// leavePlace stores the unsent lines of the place that the user is leaving as its draft.
func (d *draftManager) leavePlace() {
	place := d.timeline.Place
	d.moveToHistory(d.queue.Leave(d.joinEvent(place))...)
	d.moveInaccessibleToHistory()
	if len(linesForPlace(d.queue.Stashed(), place)) > 0 {
		d.screen.ShowResponse(d.screen.Text("Your draft waits in %s.", d.timeline.Title()))
	}
}

// moveInaccessibleToHistory moves the drafts of the places that the user cannot enter into the prompt history.
func (d *draftManager) moveInaccessibleToHistory() {
	if a := &d.user.Events.Access; a.Live && d.lifecycle.phase == attached {
		d.moveToHistory(d.queue.TakeStashed(func(place string, joined id.Event) bool {
			return !a.Reads(place) || d.joinEvent(place) != joined || d.partnerHasNoNick(place)
		})...)
	}
}

// partnerHasNoNick reports whether place is a direct conversation that /query cannot open because the other user has
// no nickname.
func (d *draftManager) partnerHasNoNick(place string) (is bool) {
	who := d.client.Identity()
	if _, private := chat.Partner(place, who); private {
		d.host.View(func(st *fsm.State) { is = chat.PartnerNick(st, place, who) == "" })
	}
	return is
}

// moveToHistory puts drafts into the prompt history, from which they are never restored automatically.
func (d *draftManager) moveToHistory(all ...queue.Draft) {
	for _, p := range all {
		d.queue.SaveToHistory(d.placeTitle(p.Place), p.Lines...)
	}
}

// linesForPlace returns the lines of the given drafts that belong to place.
func linesForPlace(all []queue.Draft, place string) (lines []string) {
	for _, p := range all {
		if p.Place == place {
			lines = append(lines, queue.Texts(p.Lines)...)
		}
	}
	return lines
}

// unsentLines returns the lines of all drafts.
func (d *draftManager) unsentLines() (lines []string) {
	for _, p := range d.queue.Drafts() {
		lines = append(lines, queue.Texts(p.Lines)...)
	}
	return lines
}

// saveToCluster stores drafts in the cluster. It must be called before the session leaves its seat.
func (d *draftManager) saveToCluster(all []queue.Draft) {
	if !d.user.HasNick() || !d.kind.IsTerminal() || d.client.Identity().Guest() {
		return
	}
	for _, p := range all {
		text := draft.Text{Place: p.Place}
		for _, u := range p.Lines {
			text.Lines = append(text.Lines, u.Encode())
		}
		for len(text.Lines) > 0 && !text.Valid() {
			text.Lines = text.Lines[:len(text.Lines)-1]
		}
		if len(text.Lines) > 0 {
			d.user.Propose("", fsm.KeepDraft{Draft: text}.By, func(fsm.Answer, error) {})
		}
	}
}

// savedDraft is a draft that is stored in the cluster.
type savedDraft struct {
	queue.Draft
	kept       id.Index // identifies the draft in the cluster
	with       string   // the partner's nickname, if the draft is for a direct conversation
	accessible bool     // the user can enter the draft's place, and the place has not been recreated since the draft was saved
}

// loadSaved returns the user's drafts that are stored in the cluster, newest first.
func (d *draftManager) loadSaved() (all []savedDraft) {
	who := d.client.Identity()
	d.host.View(func(st *fsm.State) {
		for _, k := range slices.Backward(st.Drafts().All(who)) {
			with := chat.PartnerNick(st, k.Place, who)
			accessible := st.DraftFits(k) && (with != "" || st.Rooms().In(k.Place, who))
			all = append(all, savedDraft{Draft: queue.Decode(k, d.joinEvent(k.Place)), kept: k.Kept, with: with, accessible: accessible})
		}
	})
	return all
}

// deleteSaved asks the cluster to delete a saved draft, without waiting for the result. If the request fails, the
// user sees the draft one more time.
func (d *draftManager) deleteSaved(k savedDraft) {
	d.user.Propose("", fsm.TakeDraft{Kept: k.kept}.By, func(fsm.Answer, error) {})
}

// placeOfNewestSavedDraft returns the place of the newest saved draft and, for a direct conversation, the partner's
// nickname. It returns empty strings if the user has already typed something else.
func (d *draftManager) placeOfNewestSavedDraft() (place, with string) {
	if all := d.loadSaved(); len(all) > 0 && d.kind.IsTerminal() && len(d.queue.Drafts()) == 0 && d.queue.Idle() {
		return all[0].Place, all[0].with
	}
	return "", ""
}

// restoreSaved restores the drafts saved in the cluster to their places after a login. Drafts that exceed this
// terminal's limits stay in the cluster.
func (d *draftManager) restoreSaved() {
	if !d.kind.IsTerminal() {
		return
	}
	var here, left bool
	var elsewhere []string
	for _, k := range d.loadSaved() {
		has := linesForPlace(d.queue.Drafts(), k.Place) // The terminal still has the draft if the nickname was lost while the client was suspended.
		p := k.Draft
		p.Lines = slices.DeleteFunc(p.Lines, func(u queue.Unsent) bool { return slices.Contains(has, u.Text) })
		switch {
		case len(p.Lines) == 0:
		case !k.accessible:
			d.moveToHistory(p)
		case len(has) > 0 && len(has)+len(p.Lines) > queue.MaxLines, k.Place != d.timeline.Place && !d.queue.HasSpaceFor(p):
			left = true
			continue
		case k.Place == d.timeline.Place:
			d.queue.Stash(p)
			here = true
		default:
			d.queue.Stash(p)
			if len(has) == 0 {
				elsewhere = append(elsewhere, d.placeTitle(k.Place))
			}
		}
		d.deleteSaved(k)
	}
	s := d.screen
	if here {
		s.ShowResponse(s.Text("What you had typed for %s when your connection was lost is in your prompt.", d.timeline.Title()))
	}
	if len(elsewhere) > 0 {
		s.ShowResponse(texts.DraftsIn(s.Prefs.Lang, strings.Join(elsewhere, s.Text(", "))))
	}
	if left {
		s.ShowResponse(s.Text("You have more drafts than a terminal holds. The others wait for your next login."))
	}
}

// deleteOwnSavedDrafts deletes the drafts that earlier sessions of this terminal saved in the cluster. A saved draft
// belongs to this terminal if the terminal still has the same text, possibly with more characters appended.
func (d *draftManager) deleteOwnSavedDrafts() {
	own := slices.Concat(d.unsentAtDisconnect, d.unsentLines())
	for _, text := range slices.Backward(d.screen.Editor.History()) {
		if text == d.lastHistoryLine {
			break
		}
		own = append(own, text)
	}
	foreign := func(u queue.Unsent) bool {
		return !slices.ContainsFunc(own, func(text string) bool { return strings.HasPrefix(text, u.Text) })
	}
	for _, k := range d.loadSaved() {
		if !slices.ContainsFunc(k.Lines, foreign) {
			d.deleteSaved(k)
		}
	}
}
