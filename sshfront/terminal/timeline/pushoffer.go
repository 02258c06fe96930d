package timeline

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/calls/pushtopic"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

// longAbsence is the absence after which a login offers push again.
const longAbsence = 7 * id.Day

// pushOffer is shown at a first login, after a long absence, and with a call. Nothing is stored for it.
var pushOffer = lang.New("@all calls everybody in a room. To get calls on your phone: /set push on")

// pushRenewal returns the notice that the user needs a new push address, or "".
func (t *Timeline) pushRenewal() string {
	return texts.PushRenewal(t.screen.Prefs.Lang, t.screen.Prefs.Profile, t.host.Push.URL, t.host.NodeName)
}

// canOfferPush reports whether the user is a team member at a screen who has no push, and could get it.
func (t *Timeline) canOfferPush() bool {
	if t.host.Push.URL == "" || !t.screen.Kind.IsTerminal() || pushtopic.HasPush(t.screen.Prefs.Profile, t.host.Push.URL) {
		return false
	}
	return fsm.Query(t.host.View, func(st *fsm.State) bool {
		_, isMember := st.TeamNick(t.identity())
		return isMember
	})
}

// offerPushAfter offers push below a new message that was printed, if it is a call for the user. A user who has
// lost push is told why.
func (t *Timeline) offerPushAfter(p *displayMessage) {
	if p.Call && p.forUser && t.canOfferPush() {
		t.screen.ShowResponse(cmp.Or(t.pushRenewal(), pushOffer.In(t.screen.Prefs.Lang)))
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
