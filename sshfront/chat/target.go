package chat

import (
	"moniker/fsm/history"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// Target records what the writer of a line saw when they began it.
type Target = ops.Target

// Wrote is who wrote a private message, and when.
type Wrote = ops.Wrote

// Points reports whether the line acts on a picked message, if there is one.
func (l Line) Points() bool { return l.Plain() || l.command.Points }

// ownMessage returns the user's nth last message. For n = 0 it returns the picked message, or else the last one.
// harmless is as in ops.Choice.
func ownMessage(c Call, n int, harmless bool) (history.Message, error) {
	a := c.actor()
	if n == 0 && c.Target.Picked() {
		m, err := a.Picked()
		if err == nil && m.From != c.Who {
			err = lang.New("That message is by %s. You can change only your own.", m.Nick)
		}
		return m, err
	}
	return a.Choose(ops.Choice{N: max(n, 1), Author: c.Who, Harmless: harmless, Fewer: func(found int) *lang.Phrase {
		if found == 0 {
			return lang.New("You have no message in %s that can be changed.", a.Title())
		}
		return lang.New("Only %s of yours in %s can be changed.", lang.Count(found, "message"), a.Title())
	}})
}

// messageOf returns the message of a choice whose Author has a name.
func messageOf(c Call, name string, choice ops.Choice) (history.Message, error) {
	a := c.actor()
	choice.Fewer = func(found int) *lang.Phrase {
		if found == 0 {
			return lang.New("%s has no message in %s that can be found.", texts.Shorten(name), a.Title())
		}
		return lang.New("Only %s of %s in %s can be found.", lang.Count(found, "message"), texts.Shorten(name), a.Title())
	}
	return a.Choose(choice)
}

// meantMessage completes a choice by the word of /react or /raw, which is a name or a number, and returns its message.
// Without a word that is the picked message, or else the last one.
func meantMessage(c Call, word []string, choice ops.Choice) (history.Message, error) {
	a := c.actor()
	choice.N = 1
	switch {
	case len(word) == 0 && c.Target.Picked():
		return a.Picked()
	case len(word) == 0:
	case position(word[0]) > 0:
		choice.N = position(word[0])
	default:
		author, err := a.Owner(word[0])
		if err != nil {
			return history.Message{}, err
		}
		choice.Author = author.Owner
		return messageOf(c, word[0], choice)
	}
	return a.Choose(choice)
}
