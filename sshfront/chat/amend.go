package chat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/sshfront/markup"
	"moniker/sshfront/safe"
)

func edit(c Call) Outcome {
	n, text := 1, c.Args
	if word, rest := cutWord(text); startsWith(text, digits) && position(word) > 0 {
		n, text = position(word), rest
	}
	if text == "" {
		return usage(c)
	}
	m, why := ownMessage(c, n)
	if why != "" {
		return refuse(why)
	}
	if was, is, times := substitution(text); times != 0 {
		if !strings.Contains(m.Text, was) {
			return refusef("Your message does not contain that: %s", shorten(m.Text))
		}
		if text = strings.Replace(m.Text, was, is, times); !strings.Contains(text, "\n") { // code keeps its indent
			text = strings.TrimSpace(text)
		}
		if strings.TrimSpace(text) == "" {
			return refuse("Nothing would be left of the message. To delete it: /delete")
		}
	}
	return amend(c, m, text)
}

func deleteMessage(c Call) Outcome {
	args, n := c.words, 1
	if len(args) == 2 && strings.EqualFold(args[1], "all") {
		return deleteAll(c, args[0])
	}
	if i := slices.IndexFunc(args, func(w string) bool { return position(w) > 0 }); i >= 0 { // before the name, or after it
		n, args = position(args[i]), slices.Delete(args, i, i+1)
	}
	var m history.Message
	why := ""
	switch {
	case len(args) == 0:
		m, why = ownMessage(c, n)
	case len(args) > 1:
		return usage(c)
	case strings.EqualFold(c.Args, "all"):
		why = "/delete N deletes your Nth last message. Operators can delete all messages of a user: /delete NAME all"
	case notOperator(c) != "":
		why = notOperator(c)
	default:
		m, why = messageBy(c, args[0], n)
	}
	if why != "" {
		return refuse(why)
	}
	return amend(c, m, "")
}

// deleteAll deletes all messages of a user in the room.
func deleteAll(c Call, name string) Outcome {
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	who, display, why := person(c, name)
	if why != "" {
		return refuse(why)
	}
	if _, found := nthLast(c, 1, func(m history.Message) bool { return m.From == who }); found == 0 {
		return refusef("%s has no message in %s that can be found.", display, c.title())
	}
	return Outcome{Propose: fsm.RoomClear{Room: c.Place, Who: who}.By, Repeat: true}
}

// amend replaces the text of a message. An empty text deletes the message.
func amend(c Call, m history.Message, text string) Outcome {
	return Outcome{Propose: fsm.Amend{Place: c.Place, Of: m.ID, Text: text}.By}
}

// position reads which message a word means, counted from the last. It is 0 for other words, such
// as +1.
func position(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil || strings.Trim(word, digits) != "" {
		return 0
	}
	return n
}

// substitution reads s/OLD/NEW/, and how often to replace: once, or -1 with sed's g at the end. The
// last slash may be missing. times is 0 for other texts.
func substitution(text string) (was, is string, times int) {
	rest, ok := strings.CutPrefix(text, "s/")
	was, is, two := strings.Cut(rest, "/")
	if !ok || !two || was == "" {
		return "", "", 0
	}
	if is, all := strings.CutSuffix(is, "/g"); all {
		return was, is, -1
	}
	return was, strings.TrimSuffix(is, "/"), 1
}

// nthLast returns the nth last message of the user's place that is not deleted and for which
// match is true. If there are fewer, found says how many.
func nthLast(c Call, n int, match func(history.Message) bool) (m history.Message, found int) {
	c.View(func(st *fsm.State) {
		said := st.History().Last(c.Place, fsm.AmendBack)
		for i := len(said) - 1; i >= 0 && found < n; i-- {
			if !said[i].Deleted() && match(said[i]) {
				m, found = said[i], found+1
			}
		}
	})
	return m, found
}

// ownMessage returns the user's nth last message, or says why there is none.
func ownMessage(c Call, n int) (m history.Message, why string) {
	m, found := nthLast(c, n, func(m history.Message) bool { return m.From == c.Who })
	switch found {
	case n:
		return m, ""
	case 0:
		return m, fmt.Sprintf("You have no message in %s that can be changed.", c.title())
	}
	return m, fmt.Sprintf("Only %s of yours in %s can be changed.", plural(found, "message"), c.title())
}

// messageBy returns the nth last message of the user whom a name means, or says why there is none.
func messageBy(c Call, name string, n int) (m history.Message, why string) {
	who, _, why := person(c, name)
	if why != "" {
		return m, why
	}
	m, found := nthLast(c, n, func(m history.Message) bool { return m.From == who })
	switch found {
	case n:
		return m, ""
	case 0:
		return m, fmt.Sprintf("%s has no message in %s that can be found.", shorten(name), c.title())
	}
	return m, fmt.Sprintf("Only %s of %s in %s can be found.", plural(found, "message"), shorten(name), c.title())
}

func react(c Call) Outcome {
	words := c.words
	if len(words) == 0 {
		return usage(c)
	}
	text, ok := reaction(words[len(words)-1])
	if !ok {
		return refusef("A reaction is an emoji, a short code such as :tada:, or a word of at most %d letters and digits.", history.MaxReaction)
	}
	m, why := messageToReactTo(c, words[:len(words)-1])
	if why != "" {
		return refuse(why)
	}
	on := !slices.ContainsFunc(m.Reactions, func(r history.Reaction) bool { return r.Text == text && slices.Contains(r.Who, c.Who) })
	return Outcome{Propose: fsm.React{Place: c.Place, Of: m.ID, Text: text, On: on}.By}
}

// reaction reads an emoji, its short code or a word. Words with signs that could be read as
// markup are refused.
func reaction(typed string) (string, bool) {
	if e, ok := markup.Emoji(typed); ok {
		return e, true
	}
	text := safe.Line(typed)
	other := func(r rune) bool {
		return r < 0x80 && (r < '0' || r > '9') && (r|0x20 < 'a' || r|0x20 > 'z') && !strings.ContainsRune("+-!?'", r)
	}
	return text, text != "" && len(text) <= history.MaxReaction && !strings.ContainsFunc(text, other)
}

// messageToReactTo returns the last message of others in the user's place. which may have a
// number, which counts back, or the name of the author.
func messageToReactTo(c Call, which []string) (m history.Message, why string) {
	n, name := 1, ""
	if len(which) > 0 && position(which[0]) > 0 {
		n = position(which[0])
	} else if len(which) > 0 {
		name = which[0]
	}
	if name == "" {
		m, found := nthLast(c, n, func(m history.Message) bool { return m.From != c.Who })
		switch found {
		case n:
			return m, ""
		case 0:
			return m, fmt.Sprintf("Others have no message in %s that you can react to.", c.title())
		}
		return m, fmt.Sprintf("You can react to only %s of others in %s.", plural(found, "message"), c.title())
	}
	author, err := Owner(c.View, name)
	if err != nil {
		return m, err.Error()
	}
	m, found := nthLast(c, 1, func(m history.Message) bool { return m.From == author.Owner })
	if found == 0 {
		return m, fmt.Sprintf("%s has no message in %s that can be found.", name, c.title())
	}
	return m, ""
}
