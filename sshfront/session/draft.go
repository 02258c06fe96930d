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

// drafts keeps what a user has typed and not sent in the place that it is for. When their connection is
// lost, the cluster keeps it until their next login, on any node.
type drafts struct {
	*base
	brought []string // what was not sent when the terminal was last away
	newest  string   // line of the prompt's history at that time
}

// away records what an earlier session of the terminal can have left in the cluster.
func (d *drafts) away() {
	d.brought, d.newest = d.unsent(), ""
	if h := d.screen.Editor.History(); len(h) > 0 {
		d.newest = h[len(h)-1]
	}
}

// joined returns what tells a room from a later one of the same name. The lobby is never replaced.
func (d *drafts) joined(place string) id.Event {
	if place == room.Lobby {
		return id.Event{}
	}
	return d.user.Access.Joined(place)
}

// leave lets the returned lines wait in the place that the user is leaving.
func (d *drafts) leave() {
	place, lines := d.timeline.Place, d.queue.TakeReturned()
	lines = slices.DeleteFunc(lines, func(text string) bool {
		_, picked := d.pick.tieOf(place, text)
		if picked || !amends(text) {
			return false
		}
		d.queue.Shelve(d.timeline.Title(), text) // it would later act on another message
		return true
	})
	if len(lines) == 0 {
		return
	}
	d.shelve(d.queue.Park(queue.Draft{Place: place, Joined: d.joined(place), Lines: lines})...)
	d.shelveClosed()
	if len(d.in(d.queue.Parked(), place)) > 0 {
		d.screen.Answer(d.screen.Text("Your draft waits in %s.", d.timeline.Title()))
	}
}

// follow gives the user the draft of the place that they look at, and takes drafts out of closed places.
func (d *drafts) follow() {
	if len(d.queue.Parked()) == 0 || d.life.phase != attached {
		return
	}
	here := func(p queue.Draft) bool { return p.Place == d.timeline.Place }
	if slices.ContainsFunc(d.queue.Parked(), here) {
		d.timeline.Look()
	}
	d.shelveClosed()
	if d.user.Access.Live {
		for _, p := range d.queue.Unpark(here) {
			d.queue.Return(p.Lines...)
			d.mayOffer = true
		}
	}
}

func (d *drafts) shelveClosed() {
	if a := &d.user.Access; a.Live {
		d.shelve(d.queue.Unpark(func(p queue.Draft) bool {
			return !a.Reads(p.Place) || d.joined(p.Place) != p.Joined || d.nameless(p.Place)
		})...)
	}
}

// nameless reports whether a place is a conversation that /query cannot reach, because the other user has no name.
func (d *drafts) nameless(place string) (is bool) {
	who := d.client.Identity()
	if _, private := ops.Partner(place, who); private {
		d.host.View(func(st *fsm.State) { is = ops.With(st, place, who) == "" })
	}
	return is
}

// shelve puts drafts into the history of the prompt, from where only the user can fetch them.
func (d *drafts) shelve(all ...queue.Draft) {
	for _, p := range all {
		d.queue.Shelve(d.title(p.Place), p.Lines...)
	}
}

// all returns the drafts of all places. That of the present place is the last.
func (d *drafts) all() []queue.Draft { return d.queue.Drafts(d.timeline.Place) }

// in returns the lines that some drafts have for a place.
func (*drafts) in(all []queue.Draft, place string) (lines []string) {
	for _, p := range all {
		if p.Place == place {
			lines = append(lines, p.Lines...)
		}
	}
	return lines
}

// unsent returns the lines of all drafts.
func (d *drafts) unsent() (lines []string) {
	for _, p := range d.all() {
		lines = append(lines, p.Lines...)
	}
	return lines
}

// keep gives drafts to the cluster, which keeps only the last one below feature level 3. It must be called
// before the seat is left.
func (d *drafts) keep(all []queue.Draft) {
	if !d.user.Named() || d.kind == pipe || d.client.Identity().Guest() {
		return
	}
	for _, p := range all {
		text := draft.Text{Place: p.Place}
		for _, l := range p.Lines {
			if picked := d.pick.toKeep(p.Place, l); len(picked) <= draft.MaxBytes {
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

// kept is a draft that the cluster has kept.
type kept struct {
	draft.Draft
	with string       // the name of the other user, if it is for a conversation
	fits bool         // the user can go to its place, which is no new room of that name
	ties []resume.Tie // the picks of its lines
}

// kept returns the user's drafts, the newest first.
func (d *drafts) kept() (all []kept) {
	who := d.client.Identity()
	d.host.View(func(st *fsm.State) {
		for _, k := range slices.Backward(st.Drafts().All(who)) {
			with := ops.With(st, k.Place, who)
			one := kept{Draft: k, with: with, fits: st.DraftFits(k) && (with != "" || st.Rooms().In(k.Place, who))}
			one.Lines, one.ties = make([]string, len(k.Lines)), make([]resume.Tie, len(k.Lines))
			for i, l := range k.Lines {
				one.Lines[i], one.ties[i] = fromKept(k.Place, l)
			}
			all = append(all, one)
		}
	})
	return all
}

// forget does not wait for the answer. If the cluster does not answer, the user sees the draft once
// more.
func (d *drafts) forget(k kept) {
	d.user.Propose("", fsm.TakeDraft{Kept: k.Kept}.By, func(fsm.Answer, error) {})
}

// conversation returns the conversation that the newest kept draft is for, unless something else is typed.
func (d *drafts) conversation() (place, with string) {
	if all := d.kept(); len(all) > 0 && d.kind != pipe && len(d.all()) == 0 && d.queue.Idle() {
		return all[0].Place, all[0].with
	}
	return "", ""
}

// take puts the kept drafts into their places, for a user who has just logged in. The cluster keeps the drafts
// that this terminal has no room for.
func (d *drafts) take() {
	if d.kind == pipe {
		return
	}
	d.timeline.Look() // before the drafts are judged, so that a room that is replaced later has another Joined
	var here, left bool
	var elsewhere []string
	for _, k := range d.kept() {
		has := d.in(d.all(), k.Place) // the name was lost while the client was suspended, and the draft was not
		p := queue.Draft{Place: k.Place, Joined: d.joined(k.Place)}
		p.Lines = slices.DeleteFunc(slices.Clone(k.Lines), func(l string) bool { return slices.Contains(has, l) })
		switch {
		case len(p.Lines) == 0:
		case !k.fits:
			d.shelve(p)
		case len(has) > 0 && len(has)+len(p.Lines) > queue.MaxLines, k.Place != d.timeline.Place && !d.queue.Fits(p):
			left = true
			continue
		case k.Place == d.timeline.Place:
			d.queue.Return(p.Lines...)
			here = true
		default:
			d.queue.Park(p)
			if len(has) == 0 {
				elsewhere = append(elsewhere, d.title(k.Place))
			}
		}
		for i, t := range k.ties {
			if slices.Contains(p.Lines, k.Lines[i]) {
				d.pick.tie(t)
				d.pick.origins.add(k.Place, k.Lines[i], chat.Target{Shown: id.Event{Index: k.Kept}})
			}
		}
		d.forget(k)
	}
	s := d.screen
	if here {
		s.Answer(s.Text("What you had typed for %s when your connection was lost is in your prompt.", d.timeline.Title()))
	}
	if len(elsewhere) > 0 {
		s.Answer(s.Text("You have a draft in %s.", strings.Join(elsewhere, s.Text(", "))))
	}
	if left {
		s.Answer(s.Text("You have more drafts than a terminal holds. The others wait for your next login."))
	}
}

// forgetOwn makes the cluster forget the drafts that earlier sessions of this terminal have left. It
// knows them by their text, which the terminal still has, perhaps with more keys typed since.
func (d *drafts) forgetOwn() {
	own := slices.Concat(d.brought, d.unsent())
	for _, text := range slices.Backward(d.screen.Editor.History()) {
		if text == d.newest {
			break
		}
		own = append(own, text)
	}
	foreign := func(l string) bool {
		return !slices.ContainsFunc(own, func(text string) bool { return strings.HasPrefix(text, l) })
	}
	for _, k := range d.kept() {
		if !slices.ContainsFunc(k.Lines, foreign) {
			d.forget(k)
		}
	}
}
