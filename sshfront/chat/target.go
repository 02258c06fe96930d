package chat

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/lang"
)

// Target decides which message a line is about. It is fixed before the line is entered, so that a
// message that arrives meanwhile does not change it. With the zero Target all messages count.
type Target struct {
	Pick  id.Event // the message that the user has picked; text is a reply to it
	Whole bool     // the prompt was filled with the text of Pick, so all after /edit is the new text
	Shown id.Event // up to which event the terminal had shown messages when the line was begun
}

// Picked reports whether the user has picked a message.
func (t Target) Picked() bool { return t.Pick != id.Event{} }

// Points reports whether the line acts on a picked message, if there is one.
func (l Line) Points() bool { return l.Plain() || l.command.Points }

// picked returns the picked message, or says that it is gone.
func picked(c Call) (m history.Message, why string) {
	c.View(func(st *fsm.State) { m, _ = st.History().Find(c.Place, c.Target.Pick) })
	if m.Deleted() {
		return m, c.Lang.Text("The message that you picked is not here any more.")
	}
	return m, ""
}

// nthLast returns the nth last message of the user's place that is not deleted and for which match is
// true. It skips messages that came after the line was begun, except those that the terminal has sent
// itself. If there are fewer than n, why is the result of fewer.
func nthLast(c Call, n int, match func(history.Message) bool, fewer func(found int) string) (m history.Message, why string) {
	var said []history.Message
	c.View(func(st *fsm.State) { said = st.History().Last(c.Place, fsm.AmendBack) })
	shown, found := c.Target.Shown, 0
	fixed := shown != id.Event{}
	for _, m := range slices.Backward(said) {
		switch late := fixed && m.ID.After(shown) && (m.From != c.Who || m.ID.After(c.Sent)); {
		case late || !match(m):
		case !m.Deleted():
			found++
			if found == n {
				return m, ""
			}
		case fixed && c.Deleted.After(shown): // the user may have meant this one
			return m, c.Lang.Text("Not done, because a message was deleted while you typed. Alt-Up picks the one that you mean.")
		}
	}
	return m, fewer(found)
}

// ownMessage returns the user's nth last message, or says why there is none. For n = 0 it returns the
// picked message, or else the last one.
func ownMessage(c Call, n int) (m history.Message, why string) {
	if n == 0 && c.Target.Picked() {
		m, why = picked(c)
		if why == "" && m.From != c.Who {
			why = c.Lang.Text("That message is by %s. You can change only your own.", m.Nick)
		}
		return m, why
	}
	return nthLast(c, max(n, 1), func(m history.Message) bool { return m.From == c.Who }, func(found int) string {
		if found == 0 {
			return c.Lang.Text("You have no message in %s that can be changed.", c.title())
		}
		return c.Lang.Text("Only %s of yours in %s can be changed.", lang.Count(found, "message"), c.title())
	})
}

// messageOf returns the nth last message of an identity with a name, or says why there is none.
func messageOf(c Call, who id.Identity, name string, n int) (m history.Message, why string) {
	return nthLast(c, n, func(m history.Message) bool { return m.From == who }, func(found int) string {
		if found == 0 {
			return c.Lang.Text("%s has no message in %s that can be found.", shorten(name), c.title())
		}
		return c.Lang.Text("Only %s of %s in %s can be found.", lang.Count(found, "message"), shorten(name), c.title())
	})
}

// meantMessage returns the message that a word of /react or /raw means: the last one of a name, or the
// Nth last one that the user hears and that is not by except. Without a word it is the picked
// message, or else the last one.
func meantMessage(c Call, word []string, except id.Identity, fewer func(found int) string) (m history.Message, why string) {
	n := 1
	switch {
	case len(word) == 0 && c.Target.Picked():
		return picked(c)
	case len(word) == 0:
	case position(word[0]) > 0:
		n = position(word[0])
	default:
		author, err := Owner(c.View, word[0])
		if err != nil {
			return m, c.Lang.Error(err)
		}
		return messageOf(c, author.Owner, word[0], 1)
	}
	own := c.ownProfile()
	return nthLast(c, n, func(m history.Message) bool { return m.From != except && !own.Ignoring(m.From) }, fewer)
}

// ownProfile returns the user's preferences, and whom they ignore.
func (c Call) ownProfile() (own profile.Row) {
	c.View(func(st *fsm.State) { own = st.Profiles().Of(c.Who) })
	return own
}
