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

	// maxAsked is the size of the largest room in which the writer of @here learns that no member is connected.
	maxAsked = 1_000
)

// roomWord returns the word after an @ by which a text addresses the whole room: here, or else one that
// other chats have. It returns "" if there is none. A member who has such a name is mentioned instead.
func (a Actor) roomWord(text string, form fsm.Form) string {
	if a.With != "" || !strings.ContainsAny(text, "@＠") {
		return ""
	}
	present := a.presentHere()
	for _, word := range [...]string{hereWord, "all", "everyone", "channel", "room", "所有人"} {
		search := render.MentionSearch{Name: word, NeedsSign: true, Rivals: mention.Rivals{View: a.View}}
		if search.In(text, form&fsm.Verbatim != 0, present) && !present(word) {
			return word
		}
	}
	return ""
}

// hereNote says why a message that the user has just sent with @word has alerted no member. It returns ""
// if it has, or if word is "".
func (a Actor) hereNote(word, text string) (note string) {
	if word == "" {
		return ""
	}
	if word != hereWord {
		return a.Lang.Text("@%s alerts nobody. @here alerts the members who are connected.", word)
	}
	a.Target = Target{} // the message is newer than the line
	m, err := a.nthLast(Choice{N: 1, Author: a.Who, Contains: text})
	if err != nil {
		return ""
	}
	var may fsm.Answer
	heard := true
	a.View(func(st *fsm.State) {
		may = st.MayAlert(a.Place, a.Who)
		if m.Here && st.Rooms().Size(a.Place) <= maxAsked {
			heard = slices.ContainsFunc(st.Rooms().Crowd(a.Place), func(who id.Identity) bool { return who != a.Who && st.ConnectedSince(who, m.ID) })
		}
	})
	switch {
	case !heard:
		return a.Lang.Text("@here alerted nobody, because no other member of %s is connected.", a.Place)
	case m.Here:
		return ""
	case may.Code == fsm.NeedsLevel:
		return a.Lang.Text("@here alerted nobody. It works once an operator has finished the upgrade of this server.")
	case may.Code == fsm.NotAllowed:
		return a.Lang.Text("@here alerted nobody, because it is turned off on this server.")
	case may.Code == fsm.NotOperator:
		return a.Lang.Text("@here alerted nobody. In a room of more than %s members, only its operators can use it.", texts.Count(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return a.Lang.Text("@here alerted nobody, because it was used in %s a short time ago. It works again in %s.", a.Place, texts.Lasted(max(may.Refusal.Wait, id.Second)))
	}
	return a.Lang.Text("@here alerted nobody. Try it again.")
}

// editedHereNote tells a user whose edit addresses the room that this has no effect. It returns "" for
// other edits.
func (a Actor) editedHereNote(old history.Message, text string) string {
	if word := a.roomWord(text, fsm.Markdown); word != "" && a.roomWord(old.Text, fsm.Markdown) != word {
		return a.Lang.Text("@%s in an edit alerts nobody. @here in a new message alerts the members who are connected.", word)
	}
	return ""
}
