package timeline

import (
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/terminal/screen"
)

const maxAlerted = 16

// alerter rings the bell and sends desktop notifications for messages.
type alerter struct {
	host   *host.Host
	screen *screen.Screen
	recent []id.Event // recent messages addressed to the user; an edit to one of them does not ring the bell again
}

// add records a message, and reports whether it is new.
func (a *alerter) add(m id.Event) bool {
	if slices.Contains(a.recent, m) {
		return false
	}
	a.recent = append(a.recent[max(0, len(a.recent)+1-maxAlerted):], m)
	return true
}

// alert rings the bell, sends a notification and updates the window title for a message that was just shown, subject
// to the room's notification level. forUser is true for a direct message or a mention. counted is true if the status
// row already counts the message.
func (a *alerter) alert(p *displayMessage, forUser, counted bool) {
	prefs := &a.screen.Prefs.Profile
	if !forUser {
		if p.fresh && prefs.Notify(p.place) == profile.NotifyAll {
			a.screen.RingBell(false)
		}
		return
	}
	isNew := a.add(p.ID) && (p.fresh || p.missed || (p.edited != "" && p.To == ""))
	if !isNew || prefs.Notify(p.place) == profile.NotifyNothing {
		return
	}
	a.screen.RingBell(true)
	if !counted {
		a.screen.Title.Shown++
	}
	if a.screen.NotificationsEnabled() {
		a.screen.Notify(a.notificationText(p))
	}
}

// notificationText returns the desktop notification for a message. Others may see the desktop, so private text and
// the names of private rooms are omitted unless the user has enabled previews.
func (a *alerter) notificationText(p *displayMessage) string {
	preview := a.screen.Prefs.Profile.Get(profile.Preview) == profile.On
	isOpen := isOpenRoom(a.host, p.place)
	return texts.Notification(a.screen.Prefs.Lang, p.place, &p.Message, isOpen, isOpen || preview)
}
