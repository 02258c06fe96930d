package slash

import (
	"moniker/fsm/history"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// Points reports whether the line acts on the selected message, if there is one.
func (l Line) Points() bool { return l.Plain() || l.command.Points }

// findOwnMessage returns the user's nth last message. If n is 0, it returns the selected message, or the last message
// if none is selected. If displayOnly is set, it does not check whether the user may mean a message from another
// place.
func findOwnMessage(c Call, n int, displayOnly bool) (history.Message, error) {
	if n == 0 && c.Target.Picked() {
		m, err := c.SelectedMessage()
		if err == nil && m.From != c.Who {
			err = lang.New("That message is by %s. You can change only your own.", m.Nick)
		}
		return m, err
	}
	return c.ResolveMessage(chat.MessageSelector{N: max(n, 1), Author: c.Who, DisplayOnly: displayOnly, TooFewText: func(found int) *lang.Phrase {
		if found == 0 {
			return lang.New("You have no message in %s that can be changed.", c.PlaceTitle())
		}
		return lang.New("Only %s of yours in %s can be changed.", lang.Count(found, "message"), c.PlaceTitle())
	}})
}

// findMessageByAuthor returns the message that the selector identifies. name is the author's nickname, for use in
// error texts.
func findMessageByAuthor(c Call, name string, selector chat.MessageSelector) (history.Message, error) {
	selector.TooFewText = func(found int) *lang.Phrase {
		if found == 0 {
			return texts.NoMessageBy(name, c.PlaceTitle())
		}
		return lang.New("Only %s of %s in %s can be found.", lang.Count(found, "message"), texts.Shorten(name), c.PlaceTitle())
	}
	return c.ResolveMessage(selector)
}

// resolveMessageArg returns the message that the optional argument of /react or /raw refers to. The argument is a
// nickname or a message index. The default is the selected message, or the last message if none is selected.
func resolveMessageArg(c Call, word []string, selector chat.MessageSelector) (history.Message, error) {
	selector.N = 1
	switch {
	case len(word) == 0 && c.Target.Picked():
		return c.SelectedMessage()
	case len(word) == 0:
	case parseMessageIndex(word[0]) > 0:
		selector.N = parseMessageIndex(word[0])
	default:
		author, err := c.ResolveOwner(word[0])
		if err != nil {
			return history.Message{}, err
		}
		selector.Author = author.Owner
		return findMessageByAuthor(c, word[0], selector)
	}
	return c.ResolveMessage(selector)
}
