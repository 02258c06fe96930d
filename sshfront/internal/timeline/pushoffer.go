package timeline

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/lang"
)

// longAbsence is the absence after which a login offers push again.
const longAbsence = 7 * id.Day

// pushOffer is shown at a first login, after a long absence, and with a call. Nothing is stored for it.
var pushOffer = lang.New("@all calls everybody in a room. To get calls on your phone: /set push on")

// canOfferPush reports whether the user is a team member at a screen, and could turn push on.
func (t *Timeline) canOfferPush() bool {
	if t.host.PushURL == "" || !t.screen.Kind.IsTerminal() || t.screen.Prefs.Row.Get(profile.Push) != profile.Off {
		return false
	}
	return fsm.Query(t.host.View, func(st *fsm.State) bool {
		_, isMember := st.TeamName(t.identity())
		return isMember
	})
}

// offerPushAfter offers push below a new message that was printed, if it is a call for the user.
func (t *Timeline) offerPushAfter(p *displayMessage) {
	if p.Call && p.forUser && t.canOfferPush() {
		t.screen.ShowResponse(pushOffer.In(t.screen.Prefs.Lang))
	}
}

// isNewOrLongAbsent reports whether the user's previous login is unknown or ended long ago.
func (t *Timeline) isNewOrLongAbsent(before PreviousLogin) bool {
	return !before.Known || (before.Left != 0 && id.Duration(fsmtime.FromTime(t.screen.Now())-before.Left) > longAbsence)
}

// hasNewCall reports whether a recap shows a call that is unread or precedes a first entry.
func (r *recap) hasNewCall() bool {
	return slices.ContainsFunc(r.forUser, func(h mention.Hit) bool { return h.Call && h.ID.After(r.resumeAfter) })
}
