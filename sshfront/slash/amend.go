package slash

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

func runEdit(c Call) Outcome {
	n, text := parseEditArgs(c)
	if text == "" {
		return prefillEditCommand(c, n)
	}
	if word, _ := cutWord(text); n == 0 && !c.Target.Picked() && c.Kind.HasPrompt() && !searchHitID(c, parseHitNumber(word)).IsZero() {
		return c.refusef("/edit does not take the mark of a search. To change your Nth last message here: /edit N TEXT")
	}
	oldText, newText, times, syntaxErr := parseSubstitution(text)
	if syntaxErr != nil && !c.Target.Prefilled {
		return c.errorOutcome(syntaxErr)
	}
	m, err := findOwnMessage(c, n, false)
	if times != 0 && n == 0 && !c.Target.Picked() {
		m, err = c.ResolveMessage(chat.MessageSelector{N: 1, Author: c.Who, Contains: oldText, TooFewText: func(int) *lang.Phrase {
			return lang.New("No message of yours in %s contains that: %s", c.PlaceTitle(), texts.Shorten(oldText))
		}})
	}
	if err != nil {
		return c.errorOutcome(err)
	}
	if isAmbiguousWithSearchHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo change it, type the same line again.", n, texts.Shorten(m.Text))
	}
	if times != 0 && !c.Target.Prefilled {
		if !strings.Contains(m.Text, oldText) {
			return c.refusef("Your message does not contain that: %s", texts.Shorten(m.Text))
		}
		text = strings.Replace(m.Text, oldText, newText, times)
		if !strings.Contains(text, "\n") { // multi-line text may be code, so preserve its indentation
			text = strings.TrimSpace(text)
		}
		if strings.TrimSpace(text) == "" {
			return c.refusef("Nothing would be left of the message. To delete it: /delete")
		}
	}
	change, err := c.Edit(m.ID, text)
	if n > 0 && c.Kind.CanConfirm() { // The number may have been meant as text, so the user may need the old message back.
		change.Note = withReplacedText(c, m.Text, change.Note)
	}
	return c.toOutcome(change, err)
}

// withReplacedText returns a Change.Note function that shows the whole old text of a message before note, which may be
// nil.
func withReplacedText(c Call, old string, note func() string) func() string {
	if strings.Contains(old, "\n") {
		old = "\n" + old
	}
	return func() string {
		text := c.Lang.Text("Replaced: %s", old)
		if note != nil {
			text += "\n" + note()
		}
		return strings.TrimSpace(text)
	}
}

// parseEditArgs splits the arguments of /edit into the message index, or 0 if there is none, and the text. If a
// message is selected, a leading number is part of the text.
func parseEditArgs(c Call) (n int, text string) {
	if word, rest := cutWord(c.Args); !c.Target.Picked() && startsWithAny(c.Args, digits) && parseMessageIndex(word) > 0 {
		return parseMessageIndex(word), rest
	}
	return 0, c.Args
}

// prefillEditCommand selects a message and fills the prompt with an /edit command that contains its current text.
func prefillEditCommand(c Call, n int) Outcome {
	if !c.Kind.HasPrompt() {
		return refuseWithUsage(c)
	}
	m, err := findOwnMessage(c, n, n > 0) // no ambiguity check is needed, because the prompt shows which message the number selected
	if err != nil {
		return c.errorOutcome(err)
	}
	return Outcome{Draft: EditPrefix + m.Text, Pick: m.ID}
}

// EditPrefix is the prefix of an Outcome.Draft that edits a message.
const EditPrefix = "/edit "

// FillsPrompt reports whether the line is /edit without text, which loads the message's current text into the prompt.
// Pressing Tab on such a line runs it, just as Enter does.
func (l Line) FillsPrompt() bool {
	_, text := parseEditArgs(Call{Args: l.args, Target: l.Target})
	return l.command.Name == "edit" && text == ""
}

func runDelete(c Call) Outcome {
	args, n := c.words, 0
	if len(args) == 2 && strings.EqualFold(args[1], "all") {
		return c.toOutcome(c.DeleteAll(args[0]))
	}
	if parseHitNumber(c.Args) > 0 {
		return deleteSearchHit(c, parseHitNumber(c.Args))
	}
	if i := slices.IndexFunc(args, func(w string) bool { return parseMessageIndex(w) > 0 }); i >= 0 { // the number may come before or after the nickname
		n, args = parseMessageIndex(args[i]), slices.Delete(args, i, i+1)
	}
	var m history.Message
	var err error
	switch {
	case c.Args == "" && c.Target.Picked():
		m, err = c.SelectedMessage()
		if err == nil && m.From != c.Who {
			err = c.CheckOperator()
		}
	case len(args) == 0:
		m, err = findOwnMessage(c, n, false)
	case len(args) > 1:
		return refuseWithUsage(c)
	case strings.EqualFold(c.Args, "all"):
		err = lang.New("/delete N deletes your Nth last message. Moderators can delete all messages of a user: /delete NAME all")
	default:
		m, err = findMessageAsOperator(c, args[0], max(n, 1))
	}
	if err != nil {
		return c.errorOutcome(err)
	}
	if isAmbiguousWithSearchHit(c, n, m) {
		return c.refusef("That is not the hit [%d], but this message: %s\nTo delete it, type the same line again. To delete the hit: /delete [%d]",
			n, texts.Shorten(m.Text), n)
	}
	return deletionOutcome(c, c.DeleteRecent(m.ID), m)
}

// deletionOutcome returns the outcome of a change that deletes m. On a screen, the response quotes the start of m. It
// fits in one row, so that another user's text cannot start a row.
func deletionOutcome(c Call, change chat.Change, m history.Message) Outcome {
	if !c.Kind.IsTerminal() {
		return c.toOutcome(change, nil)
	}
	text := m.Text
	switch own := c.Profile(); {
	case own.Ignoring(m.From):
		text = c.Lang.Text("(a user whom you ignore)")
	case m.From != c.Who:
		text = m.Nick + ": " + text
	}
	change.Note = func() string { return render.Style{Wide: true}.Excerpt(c.Lang.Text("Deleted: %s", text), c.Width) }
	return c.toOutcome(change, nil)
}

// parseHitNumber returns N if word has the form "[N]", which refers to a search hit. Otherwise it returns 0.
func parseHitNumber(word string) int {
	if number := strings.Trim(word, hitBrackets); word == "["+number+"]" || word == "【"+number+"】" {
		return parseMessageIndex(number)
	}
	return 0
}

// searchHitID returns the message ID of hit n of the last search, or zero if there is no such hit.
func searchHitID(c Call, n int) (at id.Event) {
	if c.Searched != nil {
		at, _ = c.Searched.Hit(int64(n))
	}
	return at
}

// isAmbiguousWithSearchHit reports whether the number n has two possible meanings: the nth last message, which is m,
// or hit n of a search that the user was just shown.
func isAmbiguousWithSearchHit(c Call, n int, m history.Message) bool {
	return c.Kind.HasPrompt() && c.PendingConfirmation == hitsShown && !searchHitID(c, n).IsZero() && searchHitID(c, n) != m.ID
}

// deleteSearchHit deletes hit n of the last /search. The message may be in any of the user's places.
func deleteSearchHit(c Call, n int) Outcome {
	r, err := loadSearchHit(c, n)
	if err != nil {
		return refuse(c.Lang.Text("Nothing was deleted.") + "\n" + c.Lang.Error(err))
	}
	isOperator := fsm.Query(c.View, func(st *fsm.State) bool { return st.IsRoomOperator(r.Place, c.Who) })
	if r.From != c.Who && !isOperator {
		return c.refusef("That message is by %s. You can change only your own.", r.Nick)
	}
	out := deletionOutcome(c, c.Delete(r), r.Message)
	// a program gets a confirmation only if it will not see the deletion event
	if _, private := chat.Partner(r.Place, c.Who); !c.Kind.IsTerminal() && r.Place != c.Place && (!private || c.Focus) {
		out.Note = func() string { return c.Lang.Text("The message [%d] is deleted.", n) }
	}
	return out
}

// parseMessageIndex parses a message index, where 1 is the last message. It returns 0 if word is not a plain number,
// for example "+1".
func parseMessageIndex(word string) int {
	n, err := strconv.Atoi(word)
	if err != nil || strings.Trim(word, digits) != "" {
		return 0
	}
	return n
}

var errBadSubstitution = lang.New("Not changed. Write s/OLD/NEW/, with no slash in OLD. /edit alone puts the message into your prompt.")

// parseSubstitution parses a sed-style s/OLD/NEW/ expression, whose letters and slashes may come from an input method.
// As in sed, | or # may replace the slash.
// times is 1 by default, -1 with the g flag, and 0 if text is not a substitution. It returns an error if the
// expression is malformed or may be ordinary text.
func parseSubstitution(text string) (oldText, newText string, times int, err error) {
	runes := []rune(text)
	if len(runes) < 2 || !startsWithAny(text, "s") || !strings.ContainsRune("/|#"+inputMethodSlashes, runes[1]) {
		return "", "", 0, nil
	}
	slash := string(runes[1])
	parts := strings.Split(string(runes[2:]), slash)
	last := len(parts) - 1
	switch flag := foldWidth(parts[last]); {
	case last == 0:
		return "", "", 0, nil
	case parts[0] == "":
		return "", "", 0, errBadSubstitution
	case last > 1 && flag == "g":
		return parts[0], strings.Join(parts[1:last], slash), -1, nil
	case last > 1 && flag == "":
		return parts[0], strings.Join(parts[1:last], slash), 1, nil
	case foldWidth(slash) == "/": // Only a final slash is optional. The other signs also separate the items of a list.
		return parts[0], strings.Join(parts[1:], slash), 1, nil
	}
	return "", "", 0, errBadSubstitution
}

// findMessageAsOperator returns the nth last message of the named user. It fails unless the caller is a room
// operator.
func findMessageAsOperator(c Call, name string, n int) (history.Message, error) {
	who, err := c.ResolveMember(name)
	if err := cmp.Or(c.CheckOperator(), err); err != nil {
		return history.Message{}, err
	}
	return findMessageByAuthor(c, name, chat.MessageSelector{N: n, Author: who.ID})
}

func runReact(c Call) Outcome {
	words := c.words
	if len(words) == 0 {
		return refuseWithUsage(c)
	}
	text, err := chat.ParseReaction(words[len(words)-1])
	if err != nil {
		return c.errorOutcome(err)
	}
	m, err := resolveMessageArg(c, words[:len(words)-1], chat.MessageSelector{SkipOwn: true, TooFewText: func(found int) *lang.Phrase {
		if found == 0 {
			return lang.New("Others have no message in %s that you can react to.", c.PlaceTitle())
		}
		return lang.New("You can react to only %s of others in %s.", lang.Count(found, "message"), c.PlaceTitle())
	}})
	if err != nil {
		return c.errorOutcome(err)
	}
	on := !slices.ContainsFunc(m.Reactions, func(r history.Reaction) bool { return r.Text == text && slices.Contains(r.Who, c.Who) })
	return c.toOutcome(c.React(m.ID, text, on))
}

// resolveSlashRawArgument returns the message that /raw prints. An ID such as 12-1 is also a valid nickname. The
// message takes priority, so that no user can redirect the command below a folded message.
func resolveSlashRawArgument(c Call) (history.Message, error) {
	if n := parseHitNumber(c.Args); n > 0 {
		m, err := loadSearchHit(c, n)
		return m.Message, err
	}
	var at record.ID
	if len(c.words) == 1 && at.UnmarshalText([]byte(c.words[0])) == nil {
		m, err := loadMessage(c, id.Event(at))
		if _, unowned := c.ResolveOwner(c.words[0]); err == nil || unowned != nil {
			return m.Message, err
		}
	}
	return resolveMessageArg(c, c.words, chat.MessageSelector{DisplayOnly: true})
}

func runSlashRaw(c Call) Outcome {
	m, err := resolveSlashRawArgument(c)
	switch own := c.Profile(); {
	case err != nil:
		return c.errorOutcome(err)
	case own.Ignoring(m.From):
		return c.refusef("You ignore the author of that message.")
	}
	m.Reactions = chathistory.VisibleReactions(m.Reactions, c.Profile())
	return Outcome{Raw: &m}
}
