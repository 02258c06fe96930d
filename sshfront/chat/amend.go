package chat

import (
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
	"moniker/sshfront/markup"
	"moniker/sshfront/safe"
)

func edit(c Call) Outcome {
	n, text := editArgs(c)
	if text == "" {
		return editInPrompt(c, n)
	}
	if word, _ := cutWord(text); n == 0 && !c.Target.Picked() && c.Width > 0 && hitAt(c, mark(word)) != (id.Event{}) {
		return c.refusef("/edit does not take the mark of a search. To change your Nth last message here: /edit N TEXT")
	}
	was, is, times := substitution(text)
	m, why := ownMessage(c, n)
	if why == "" && times != 0 && n == 0 && !c.Target.Picked() {
		m, why = nthLast(c, 1, func(m history.Message) bool { return m.From == c.Who && strings.Contains(m.Text, was) },
			func(int) string {
				return c.Lang.Text("No message of yours in %s contains that: %s", c.title(), shorten(was))
			})
	}
	if why != "" {
		return refuse(why)
	}
	if mayMeanHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo change it, type the same line again.", n, shorten(m.Text))
	}
	if times != 0 && !c.Target.Whole {
		if !strings.Contains(m.Text, was) {
			return c.refusef("Your message does not contain that: %s", shorten(m.Text))
		}
		text = strings.Replace(m.Text, was, is, times)
		if !strings.Contains(text, "\n") { // code keeps its indent
			text = strings.TrimSpace(text)
		}
		if strings.TrimSpace(text) == "" {
			return c.refusef("Nothing would be left of the message. To delete it: /delete")
		}
	}
	return amend(c, m, text)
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
	if c.Width == 0 {
		return usage(c)
	}
	m, why := ownMessage(c, n)
	if why != "" {
		return refuse(why)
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
		return deleteAll(c, args[0])
	}
	if mark(c.Args) > 0 {
		return deleteHit(c, mark(c.Args))
	}
	if i := slices.IndexFunc(args, func(w string) bool { return position(w) > 0 }); i >= 0 { // before the name, or after it
		n, args = position(args[i]), slices.Delete(args, i, i+1)
	}
	var m history.Message
	why := ""
	switch {
	case c.Args == "" && c.Target.Picked():
		m, why = picked(c)
		if why == "" && m.From != c.Who {
			why = notOperator(c)
		}
	case len(args) == 0:
		m, why = ownMessage(c, n)
	case len(args) > 1:
		return usage(c)
	case strings.EqualFold(c.Args, "all"):
		why = c.Lang.Text("/delete N deletes your Nth last message. Operators can delete all messages of a user: /delete NAME all")
	case notOperator(c) != "":
		why = notOperator(c)
	default:
		m, why = messageBy(c, args[0], max(n, 1))
	}
	if why != "" {
		return refuse(why)
	}
	if mayMeanHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo delete it, type the same line again. To delete the hit: /delete [%d]", n, shorten(m.Text), n)
	}
	return amend(c, m, "")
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
	return c.Width > 0 && c.Warned == hitsShown && hitAt(c, n) != id.Event{} && hitAt(c, n) != m.ID
}

// deleteAll deletes all messages of a user in the room.
func deleteAll(c Call, name string) Outcome {
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	who, display, why := Person(c, name)
	if why != "" {
		return refuse(why)
	}
	var span archival.Span
	archived := false
	c.View(func(st *fsm.State) {
		span, _ = st.Readable(c.Who, c.Place)
		archived = st.HasArchive()
	})
	n, exact := c.past().Count(archival.Query{Spans: []archival.Span{span}}.From(who))
	switch {
	case n == 0 && exact:
		return c.refusef("%s has no message in %s that can be found.", shorten(display), c.title())
	case !archived:
		return Outcome{Propose: fsm.RoomClear{Room: c.Place, Who: who}.By, Repeat: true}
	}
	return Outcome{Propose: fsm.RoomClear{Room: c.Place, Who: who, Counted: uint64(n)}.By}
}

// deleteHit deletes a message that /search has found, in any place of the user.
func deleteHit(c Call, n int) Outcome {
	at := hitAt(c, n)
	if at == (id.Event{}) {
		return c.refusef("Your last search has no message with the mark [%d]. To search: /search WORDS", n)
	}
	var r archival.Row
	p := c.past().Collect(archival.Query{Everywhere: true, After: archival.Previous(at), Before: past.Next(at), Limit: 1})
	if len(p.Rows) > 0 {
		r = p.Rows[0]
	} else if p.Partial() {
		return refuse(c.Lang.Text("Nothing was deleted.") + "\n" + p.Note().In(c.Lang))
	}
	runs := false
	c.View(func(st *fsm.State) { runs = st.Runs(r.Place, c.Who) })
	switch {
	case r.Deleted():
		return c.refusef("That message is deleted or no longer kept, or you cannot read it any more.")
	case r.From != c.Who && !runs:
		return c.refusef("That message is by %s. You can change only your own.", r.Nick)
	}
	out := Delete(c, Said{r.Place, r.Message})
	if _, private := Partner(r.Place, c.Who); r.Place != c.Place && (!private || c.Focus) { // else its event is shown
		out.Done = func() string { return c.Lang.Text("The message [%d] is deleted.", n) }
	}
	return out
}

// Delete deletes a message of any age. The state machine decides whether the user may.
func Delete(c Call, m Said) (out Outcome) {
	c.View(func(st *fsm.State) {
		out.Propose = (fsm.Amend{Place: m.Place, Of: m.ID}).By
		if st.HasArchive() {
			out.Propose = fsm.DeleteMessage{Place: m.Place, Of: m.ID, Wall: m.Wall, From: m.From, Nick: m.Nick, To: m.To, ToNick: m.ToNick}.By
		}
	})
	return out
}

// amend replaces the text of a message. An empty text deletes the message.
func amend(c Call, m history.Message, text string) Outcome {
	out := Outcome{Propose: fsm.Amend{Place: c.Place, Of: m.ID, Text: text}.By}
	if edited := m; text != "" && c.With == "" {
		edited.Text = text
		out.Done = func() string {
			return strings.TrimSpace(editedHereNote(c, m, text) + "\n" + mentionNotes(c, edited, m))
		}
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

// messageBy returns the nth last message of the user whom a name means, or says why there is none.
func messageBy(c Call, name string, n int) (m history.Message, why string) {
	who, _, why := Person(c, name)
	if why != "" {
		return m, why
	}
	return messageOf(c, who, name, n)
}

func react(c Call) Outcome {
	words := c.words
	if len(words) == 0 {
		return usage(c)
	}
	text, why := Reaction(c, words[len(words)-1])
	if why != "" {
		return refuse(why)
	}
	m, why := meantMessage(c, words[:len(words)-1], c.Who, func(found int) string {
		if found == 0 {
			return c.Lang.Text("Others have no message in %s that you can react to.", c.title())
		}
		return c.Lang.Text("You can react to only %s of others in %s.", lang.Count(found, "message"), c.title())
	})
	if why != "" {
		return refuse(why)
	}
	on := !slices.ContainsFunc(m.Reactions, func(r history.Reaction) bool { return r.Text == text && slices.Contains(r.Who, c.Who) })
	return Outcome{Propose: fsm.React{Place: c.Place, Of: m.ID, Text: text, On: on}.By}
}

// Reaction reads an emoji, its short code or a word, or says why it is none. Words with signs that could be
// read as markup are refused.
func Reaction(c Call, typed string) (text, why string) {
	if e, ok := markup.Emoji(typed); ok {
		return e, ""
	}
	text = safe.Line(typed)
	other := func(r rune) bool {
		return r < 0x80 && (r < '0' || r > '9') && (r|0x20 < 'a' || r|0x20 > 'z') && !strings.ContainsRune("+-!?'", r)
	}
	if text == "" || len(text) > history.MaxReaction || strings.ContainsFunc(text, other) {
		return "", c.Lang.Text("A reaction is an emoji, a short code such as :tada:, or a word of at most %d letters and digits.", history.MaxReaction)
	}
	return text, ""
}

func raw(c Call) Outcome {
	m, why := meantMessage(c, c.words, "", func(found int) string {
		return c.Lang.Text("Only %s in %s can be found.", lang.Count(found, "message"), c.title())
	})
	switch own := c.ownProfile(); {
	case why != "":
		return refuse(why)
	case own.Ignoring(m.From):
		return c.refusef("You ignore the author of that message.")
	}
	return Outcome{Raw: &m}
}
