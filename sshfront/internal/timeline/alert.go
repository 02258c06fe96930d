package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
)

const maxAlerted = 16

// alerter draws the user's attention to messages.
type alerter struct {
	host   *host.Host
	screen *screen.Screen
	last   []id.Event // shown as meant for the user, so that an edit of one does not ring again
}

// add records a message, and reports whether it is new.
func (a *alerter) add(m id.Event) bool {
	if slices.Contains(a.last, m) {
		return false
	}
	a.last = append(a.last[max(0, len(a.last)+1-maxAlerted):], m)
	return true
}

// alert rings, notifies and counts in the title for a message that has just been shown,
// as far as the level of its room allows. forUser reports that it is private or mentions the user, and
// counted that the status row counts it.
func (a *alerter) alert(p *post, forUser, counted bool) {
	prefs := &a.screen.Prefs.Row
	if !forUser {
		if p.fresh && prefs.Notify(p.place) == profile.NotifyAll {
			a.screen.Ring(false)
		}
		return
	}
	isNew := a.add(p.ID) && (p.fresh || p.missed || (p.edited != "" && p.To == ""))
	if !isNew || prefs.Notify(p.place) == profile.NotifyNothing {
		return
	}
	a.screen.Ring(true)
	if !counted {
		a.screen.Title.Shown++
	}
	if a.screen.Notifies() {
		a.screen.Notify(a.notification(p))
	}
}

// notification returns what the desktop shows of a message. Others may look at that desktop, so it has
// neither private text nor the name of a private room, unless the user has asked for that.
func (a *alerter) notification(p *post) string {
	preview := a.screen.Prefs.Row.Get(profile.Preview) == profile.On
	public, place := false, p.place // the function must not refer to p, or each message is allocated for each reader
	a.host.View(func(st *fsm.State) {
		r, exists := st.Rooms().Room(place)
		public = exists && !r.Private
	})
	switch {
	case p.To != "" && !preview:
		return a.screen.Text("%s has written to you in private.", p.Nick)
	case p.To != "":
		return "[" + p.Nick + "] " + p.Text
	case !public && !preview:
		return a.screen.Text("%s has mentioned you in a private room.", p.Nick)
	}
	return p.place + " " + p.Nick + ": " + p.Text
}
