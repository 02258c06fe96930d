package ops

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/render"
)

const (
	hereWord = "here"

	// maxHereCheckRoomSize is the largest room size for which an @here is checked for recipients. Up to this size,
	// the author is warned if no other member is connected.
	maxHereCheckRoomSize = 1_000
)

// findRoomWideMention looks for @here, or an equivalent from other chat systems such as @all, in a text. It returns
// the word without the @, or "" if there is none. A word that is also a member's nickname is not a room-wide mention.
func (a Actor) findRoomWideMention(text string, form fsm.Form) string {
	if a.PartnerNick != "" || !strings.ContainsAny(text, "@＠") {
		return ""
	}
	present := a.memberNickMatcher()
	for _, word := range [...]string{hereWord, "all", "everyone", "channel", "room", "所有人"} {
		search := render.MentionSearch{Name: word, NeedsSign: true, Rivals: mention.OtherUsers{View: a.View}}
		if search.In(text, form&fsm.Verbatim != 0, present) && !present(word) {
			return word
		}
	}
	return ""
}

// ineffectiveGroupMentionWarning returns a warning if the @here or similar word in a message that was just sent
// alerted no one. The warning gives the reason. The result is "" if members were alerted or if word is empty.
func (a Actor) ineffectiveGroupMentionWarning(word, text string) (note string) {
	if word == "" {
		return ""
	}
	if word != hereWord {
		return a.Lang.Text("@%s alerts nobody. @here alerts the members who are connected.", word)
	}
	a.Target = Target{} // the message was posted after Target was recorded
	m, err := a.nthLastMessage(MessageSelector{N: 1, Author: a.Who, Contains: text})
	if err != nil {
		return ""
	}
	var may fsm.Answer
	alerted := true
	a.View(func(st *fsm.State) {
		may = st.MayAlert(a.Place, a.Who)
		if m.Here && st.Rooms().Size(a.Place) <= maxHereCheckRoomSize {
			alerted = slices.ContainsFunc(st.Rooms().Crowd(a.Place), func(who id.Identity) bool { return who != a.Who && st.ConnectedSince(who, m.ID) })
		}
	})
	switch {
	case !alerted:
		return a.Lang.Text("@here alerted nobody, because no other member of %s is connected.", a.Place)
	case m.Here:
		return ""
	case may.Code == fsm.NeedsLevel:
		return a.Lang.Text("@here alerted nobody. It works once an operator has finished the upgrade of this server.")
	case may.Code == fsm.NotAllowed:
		return a.Lang.Text("@here alerted nobody, because it is turned off on this server.")
	case may.Code == fsm.NotOperator:
		return a.Lang.Text("@here alerted nobody. In a room of more than %s members, only its moderators can use it.", texts.FormatCount(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return a.Lang.Text("@here alerted nobody, because it was used in %s a short time ago. It works again in %s.",
			a.Place, texts.RoundedDuration(max(may.Refusal.Wait, id.Second)))
	}
	return a.Lang.Text("@here alerted nobody. Try it again.")
}

// atHereEditWarning warns that a room-wide mention that is added by an edit has no effect. It returns "" for other
// edits.
func (a Actor) atHereEditWarning(old history.Message, text string) string {
	if word := a.findRoomWideMention(text, fsm.Markdown); word != "" && a.findRoomWideMention(old.Text, fsm.Markdown) != word {
		return a.Lang.Text("@%s in an edit alerts nobody. @here in a new message alerts the members who are connected.", word)
	}
	return ""
}
