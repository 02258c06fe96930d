package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/render"
)

const (
	hereWord = "here"

	// maxAsked is the size of the largest room in which the writer of @here learns that no member is connected.
	maxAsked = 1_000
)

// roomWord returns the word after an @ by which a text addresses the whole room: here, or else one that
// other chats have. It returns "" if there is none. A member who has such a name is mentioned instead.
func roomWord(c Call, text string) string {
	if c.With != "" || !strings.ContainsAny(text, "@＠") {
		return ""
	}
	present := presentHere(c)
	for _, word := range [...]string{hereWord, "all", "everyone", "channel", "room", "所有人"} {
		search := render.MentionSearch{Name: word, NeedsSign: true}
		if search.In(text, c.Form&fsm.Verbatim != 0, present) && !present(word) {
			return word
		}
	}
	return ""
}

// hereNote says why a message that the user has just sent with @word has alerted no member. It returns ""
// if it has, or if word is "".
func hereNote(c Call, word, text string) (note string) {
	if word == "" {
		return ""
	}
	if word != hereWord {
		return c.Lang.Text("@%s alerts nobody. @here alerts the members who are connected.", word)
	}
	c.Target = Target{} // the message is newer than the line
	m, why := nthLast(c, 1, func(m history.Message) bool { return m.From == c.Who && m.Text == text }, func(int) string { return "gone" })
	if why != "" {
		return ""
	}
	var may fsm.Answer
	heard := true
	c.View(func(st *fsm.State) {
		may = st.MayAlert(c.Place, c.Who)
		if m.Here && st.Rooms().Size(c.Place) <= maxAsked {
			heard = slices.ContainsFunc(st.Rooms().Crowd(c.Place), func(who id.Identity) bool { return who != c.Who && st.ConnectedSince(who, m.ID) })
		}
	})
	switch {
	case !heard:
		return c.Lang.Text("@here alerted nobody, because no other member of %s is connected.", c.Place)
	case m.Here:
		return ""
	case may.Code == fsm.NeedsLevel:
		return c.Lang.Text("@here alerted nobody. It works once an operator has finished the upgrade of this server.")
	case may.Code == fsm.NotAllowed:
		return c.Lang.Text("@here alerted nobody, because it is turned off on this server.")
	case may.Code == fsm.NotOperator:
		return c.Lang.Text("@here alerted nobody. In a room of more than %s members, only its operators can use it.", count(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return c.Lang.Text("@here alerted nobody, because it was used in %s a short time ago. It works again in %s.", c.Place, ago(max(may.Refusal.Wait, id.Second)))
	}
	return c.Lang.Text("@here alerted nobody. Try it again.")
}

// editedHereNote tells a user whose edit addresses the room that this has no effect. It returns "" for
// other edits.
func editedHereNote(c Call, old history.Message, text string) string {
	if word := roomWord(c, text); word != "" && roomWord(c, old.Text) != word {
		return c.Lang.Text("@%s in an edit alerts nobody. @here in a new message alerts the members who are connected.", word)
	}
	return ""
}
