package chat

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

func edit(c Call) Outcome {
	n, text := editArgs(c)
	if text == "" {
		return editInPrompt(c, n)
	}
	if word, _ := cutWord(text); n == 0 && !c.Target.Picked() && c.atTerminal() && !hitAt(c, mark(word)).IsZero() {
		return c.refusef("/edit does not take the mark of a search. To change your Nth last message here: /edit N TEXT")
	}
	was, is, times := substitution(text)
	m, err := ownMessage(c, n, false)
	if times != 0 && n == 0 && !c.Target.Picked() {
		m, err = c.actor().Choose(ops.Choice{N: 1, Author: c.Who, Contains: was, Fewer: func(int) *lang.Phrase {
			return lang.New("No message of yours in %s contains that: %s", c.actor().Title(), texts.Shorten(was))
		}})
	}
	if err != nil {
		return c.refused(err)
	}
	if mayMeanHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo change it, type the same line again.", n, texts.Shorten(m.Text))
	}
	if times != 0 && !c.Target.Whole {
		if !strings.Contains(m.Text, was) {
			return c.refusef("Your message does not contain that: %s", texts.Shorten(m.Text))
		}
		text = strings.Replace(m.Text, was, is, times)
		if !strings.Contains(text, "\n") { // code keeps its indent
			text = strings.TrimSpace(text)
		}
		if strings.TrimSpace(text) == "" {
			return c.refusef("Nothing would be left of the message. To delete it: /delete")
		}
	}
	return c.outcome(c.actor().Edit(m.ID, text))
}

// editArgs returns the N of /edit, or 0, and the text. With a picked message, a number is text.
func editArgs(c Call) (n int, text string) {
	if word, rest := cutWord(c.Args); !c.Target.Picked() && startsWith(c.Args, digits) && position(word) > 0 {
		return position(word), rest
	}
	return 0, c.Args
}

// editInPrompt fills the prompt with the command that edits a message, and picks that message.
func editInPrompt(c Call, n int) Outcome {
	if !c.atTerminal() {
		return usage(c)
	}
	m, err := ownMessage(c, n, n > 0) // the user sees which message the number has meant
	if err != nil {
		return c.refused(err)
	}
	return Outcome{Draft: EditPrefix + m.Text, Pick: m.ID}
}

// EditPrefix begins the Draft of an Outcome.
const EditPrefix = "/edit "

// FillsPrompt reports whether the line is /edit without a text. Tab runs such a line, too.
func (l Line) FillsPrompt() bool {
	_, text := editArgs(Call{Args: l.args, Target: l.Target})
	return l.command.Name == "edit" && text == ""
}

func deleteMessage(c Call) Outcome {
	args, n := c.words, 0
	if len(args) == 2 && strings.EqualFold(args[1], "all") {
		return c.outcome(c.actor().DeleteAll(args[0]))
	}
	if mark(c.Args) > 0 {
		return deleteHit(c, mark(c.Args))
	}
	if i := slices.IndexFunc(args, func(w string) bool { return position(w) > 0 }); i >= 0 { // before the name, or after it
		n, args = position(args[i]), slices.Delete(args, i, i+1)
	}
	var m history.Message
	var err error
	switch {
	case c.Args == "" && c.Target.Picked():
		m, err = c.actor().Picked()
		if err == nil && m.From != c.Who {
			err = c.actor().CheckOperator()
		}
	case len(args) == 0:
		m, err = ownMessage(c, n, false)
	case len(args) > 1:
		return usage(c)
	case strings.EqualFold(c.Args, "all"):
		err = lang.New("/delete N deletes your Nth last message. Operators can delete all messages of a user: /delete NAME all")
	default:
		m, err = messageBy(c, args[0], max(n, 1))
	}
	if err != nil {
		return c.refused(err)
	}
	if mayMeanHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo delete it, type the same line again. To delete the hit: /delete [%d]", n, texts.Shorten(m.Text), n)
	}
	return c.outcome(c.actor().DeleteRecent(m.ID), nil)
}

// mark returns the N of a word [N], and 0 for other words.
func mark(word string) int {
	if number := strings.Trim(word, "[]"); word == "["+number+"]" {
		return position(number)
	}
	return 0
}

// hitAt returns the message that has a mark in the last search, or zero.
func hitAt(c Call, n int) (at id.Event) {
	if c.Searched != nil {
		at, _ = c.Searched.Hit(int64(n))
	}
	return at
}

// mayMeanHit reports whether a person who has just been shown the hit [n] may mean that, and not the nth last
// message m.
func mayMeanHit(c Call, n int, m history.Message) bool {
	return c.atTerminal() && c.Warned == hitsShown && !hitAt(c, n).IsZero() && hitAt(c, n) != m.ID
}

// deleteHit deletes a message that /search has found, in any place of the user.
func deleteHit(c Call, n int) Outcome {
	r, err := markedHit(c, n)
	if err != nil {
		return refuse(c.Lang.Text("Nothing was deleted.") + "\n" + c.Lang.Error(err))
	}
	runs := fsm.Query(c.View, func(st *fsm.State) bool { return st.Runs(r.Place, c.Who) })
	if r.From != c.Who && !runs {
		return c.refusef("That message is by %s. You can change only your own.", r.Nick)
	}
	out := c.outcome(c.actor().Delete(r), nil)
	if _, private := ops.Partner(r.Place, c.Who); r.Place != c.Place && (!private || c.Focus) { // else its event is shown
		out.Done = func() string { return c.Lang.Text("The message [%d] is deleted.", n) }
	}
	return out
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

// messageBy returns the nth last message of the user whom a name means to an operator of the room.
func messageBy(c Call, name string, n int) (history.Message, error) {
	a := c.actor()
	who, err := a.Member(name)
	if err := cmp.Or(a.CheckOperator(), err); err != nil {
		return history.Message{}, err
	}
	return messageOf(c, name, ops.Choice{N: n, Author: who.ID})
}

func react(c Call) Outcome {
	words := c.words
	if len(words) == 0 {
		return usage(c)
	}
	text, err := ops.Reaction(words[len(words)-1])
	if err != nil {
		return c.refused(err)
	}
	m, err := meantMessage(c, words[:len(words)-1], ops.Choice{NotOwn: true, Fewer: func(found int) *lang.Phrase {
		if found == 0 {
			return lang.New("Others have no message in %s that you can react to.", c.actor().Title())
		}
		return lang.New("You can react to only %s of others in %s.", lang.Count(found, "message"), c.actor().Title())
	}})
	if err != nil {
		return c.refused(err)
	}
	on := !slices.ContainsFunc(m.Reactions, func(r history.Reaction) bool { return r.Text == text && slices.Contains(r.Who, c.Who) })
	return c.outcome(c.actor().React(m.ID, text, on))
}

func raw(c Call) Outcome {
	m, err := meantMessage(c, c.words, ops.Choice{Harmless: true})
	switch own := c.actor().Profile(); {
	case err != nil:
		return c.refused(err)
	case own.Ignoring(m.From):
		return c.refusef("You ignore the author of that message.")
	}
	m.Reactions = past.HeardReactions(m.Reactions, c.actor().Profile())
	return Outcome{Raw: &m}
}
