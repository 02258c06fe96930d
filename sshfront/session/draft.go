package session

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/resume"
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
	return d.user.Access.Joined(place)
}

// stashUnsentLinesAsDraft stores the returned lines as the draft of the place that the user is leaving.
func (d *draftManager) stashUnsentLinesAsDraft() {
	place, lines := d.timeline.Place, d.queue.TakeLinesToRestore()
	lines = slices.DeleteFunc(lines, func(text string) bool {
		_, picked := d.selector.findBinding(place, text)
		if picked || !isMessageCommand(text) {
			return false
		}
		// Save the command in the prompt history instead of as a draft, because it could act on a different message if it
		// ran later.
		d.queue.SaveToHistory(d.timeline.Title(), text)
		return true
	})
	if len(lines) == 0 {
		return
	}
	d.moveToHistory(d.queue.StashDraft(queue.Draft{Place: place, Joined: d.joinEvent(place), Lines: lines})...)
	d.moveInaccessibleToHistory()
	if len(d.linesForPlace(d.queue.StashedDrafts(), place)) > 0 {
		d.screen.ShowResponse(d.screen.Text("Your draft waits in %s.", d.timeline.Title()))
	}
}

// syncWithCurrentPlace restores the draft of the current place, and moves the drafts of inaccessible places into the
// prompt history.
func (d *draftManager) syncWithCurrentPlace() {
	if len(d.queue.StashedDrafts()) == 0 || d.lifecycle.phase != attached {
		return
	}
	here := func(p queue.Draft) bool { return p.Place == d.timeline.Place }
	if slices.ContainsFunc(d.queue.StashedDrafts(), here) {
		d.timeline.RefreshAccess()
	}
	d.moveInaccessibleToHistory()
	if d.user.Access.Live {
		for _, p := range d.queue.TakeStashedDrafts(here) {
			d.queue.ReturnToPrompt(p.Lines...)
			d.restorePending = true
		}
	}
}

func (d *draftManager) moveInaccessibleToHistory() {
	if a := &d.user.Access; a.Live {
		d.moveToHistory(d.queue.TakeStashedDrafts(func(p queue.Draft) bool {
			return !a.Reads(p.Place) || d.joinEvent(p.Place) != p.Joined || d.partnerHasNoNick(p.Place)
		})...)
	}
}

// partnerHasNoNick reports whether place is a direct conversation that /query cannot open because the other user has
// no nickname.
func (d *draftManager) partnerHasNoNick(place string) (is bool) {
	who := d.client.Identity()
	if _, private := ops.Partner(place, who); private {
		d.host.View(func(st *fsm.State) { is = ops.PartnerNick(st, place, who) == "" })
	}
	return is
}

// moveToHistory puts drafts into the prompt history, from which they are never restored automatically.
func (d *draftManager) moveToHistory(all ...queue.Draft) {
	for _, p := range all {
		d.queue.SaveToHistory(d.placeTitle(p.Place), p.Lines...)
	}
}

// all returns the drafts of all places. The draft of the current place comes last.
func (d *draftManager) all() []queue.Draft { return d.queue.Drafts(d.timeline.Place) }

// linesForPlace returns the lines of the given drafts that belong to place.
func (*draftManager) linesForPlace(all []queue.Draft, place string) (lines []string) {
	for _, p := range all {
		if p.Place == place {
			lines = append(lines, p.Lines...)
		}
	}
	return lines
}

// unsentLines returns the lines of all drafts.
func (d *draftManager) unsentLines() (lines []string) {
	for _, p := range d.all() {
		lines = append(lines, p.Lines...)
	}
	return lines
}

// saveToCluster stores drafts in the cluster. Below feature level 3, the cluster retains only the last draft.
// saveToCluster must be called before the session leaves its seat.
func (d *draftManager) saveToCluster(all []queue.Draft) {
	if !d.user.Named() || d.kind == pipe || d.client.Identity().Guest() {
		return
	}
	for _, p := range all {
		text := draft.Text{Place: p.Place}
		for _, l := range p.Lines {
			if picked := d.selector.encodeDraftLine(p.Place, l); len(picked) <= draft.MaxBytes {
				l = picked
			}
			text.Lines = append(text.Lines, l)
		}
		for len(text.Lines) > 0 && !text.Whole() {
			text.Lines = text.Lines[:len(text.Lines)-1]
		}
		if len(text.Lines) > 0 {
			d.user.Propose("", fsm.KeepDraft{Draft: text}.By, func(fsm.Answer, error) {})
		}
	}
}

// savedDraft is a draft that is stored in the cluster.
type savedDraft struct {
	draft.Draft
	with       string       // the partner's nickname, if the draft is for a direct conversation
	accessible bool         // the user can enter the draft's place, and the place has not been recreated since the draft was saved
	selections []resume.Tie // the selected message of each line
}

// loadSaved returns the user's drafts that are stored in the cluster, newest first.
func (d *draftManager) loadSaved() (all []savedDraft) {
	who := d.client.Identity()
	d.host.View(func(st *fsm.State) {
		for _, k := range slices.Backward(st.Drafts().All(who)) {
			with := ops.PartnerNick(st, k.Place, who)
			one := savedDraft{Draft: k, with: with, accessible: st.DraftFits(k) && (with != "" || st.Rooms().In(k.Place, who))}
			one.Lines, one.selections = make([]string, len(k.Lines)), make([]resume.Tie, len(k.Lines))
			for i, l := range k.Lines {
				one.Lines[i], one.selections[i] = decodeDraftLine(k.Place, l)
			}
			all = append(all, one)
		}
	})
	return all
}

// deleteSaved asks the cluster to delete a saved draft, without waiting for the result. If the request fails, the
// user sees the draft one more time.
func (d *draftManager) deleteSaved(k savedDraft) {
	d.user.Propose("", fsm.TakeDraft{Kept: k.Kept}.By, func(fsm.Answer, error) {})
}

// placeOfNewestSavedDraft returns the place of the newest saved draft and, for a direct conversation, the partner's
// nickname. It returns empty strings if the user has already typed something else.
func (d *draftManager) placeOfNewestSavedDraft() (place, with string) {
	if all := d.loadSaved(); len(all) > 0 && d.kind != pipe && len(d.all()) == 0 && d.queue.Idle() {
		return all[0].Place, all[0].with
	}
	return "", ""
}

// restoreSaved restores the drafts saved in the cluster to their places after a login. Drafts that exceed this
// terminal's limits stay in the cluster.
func (d *draftManager) restoreSaved() {
	if d.kind == pipe {
		return
	}
	d.timeline.RefreshAccess() // Refresh before checking the drafts, so that a room that is recreated afterwards is detected by its different join event.
	var here, left bool
	var elsewhere []string
	for _, k := range d.loadSaved() {
		has := d.linesForPlace(d.all(), k.Place) // The terminal still has the draft if the nickname was lost while the client was suspended.
		p := queue.Draft{Place: k.Place, Joined: d.joinEvent(k.Place)}
		p.Lines = slices.DeleteFunc(slices.Clone(k.Lines), func(l string) bool { return slices.Contains(has, l) })
		switch {
		case len(p.Lines) == 0:
		case !k.accessible:
			d.moveToHistory(p)
		case len(has) > 0 && len(has)+len(p.Lines) > queue.MaxLines, k.Place != d.timeline.Place && !d.queue.HasSpaceForDraft(p):
			left = true
			continue
		case k.Place == d.timeline.Place:
			d.queue.ReturnToPrompt(p.Lines...)
			here = true
		default:
			d.queue.StashDraft(p)
			if len(has) == 0 {
				elsewhere = append(elsewhere, d.placeTitle(k.Place))
			}
		}
		for i, t := range k.selections {
			if slices.Contains(p.Lines, k.Lines[i]) {
				d.selector.addBinding(t)
				d.selector.origins.add(k.Place, k.Lines[i], chat.Target{Shown: id.Event{Index: k.Kept}})
			}
		}
		d.deleteSaved(k)
	}
	s := d.screen
	if here {
		s.ShowResponse(s.Text("What you had typed for %s when your connection was lost is in your prompt.", d.timeline.Title()))
	}
	if len(elsewhere) > 0 {
		s.ShowResponse(s.Text("You have a draft in %s.", strings.Join(elsewhere, s.Text(", "))))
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
	foreign := func(l string) bool {
		return !slices.ContainsFunc(own, func(text string) bool { return strings.HasPrefix(text, l) })
	}
	for _, k := range d.loadSaved() {
		if !slices.ContainsFunc(k.Lines, foreign) {
			d.deleteSaved(k)
		}
	}
}
