package calls

import (
	"regexp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
)

const hereWord = "here"

// callWords are the words with which other chat systems address a whole room. With an @, each asks for a call.
var callWords = []string{"all", "everyone", "channel", "room", "所有人"}

// AddressesWholeRoom reports whether a word in lower case is a call word or "here".
func AddressesWholeRoom(word string) bool {
	return word == hereWord || slices.Contains(callWords, word)
}

// incidentalSign matches text in which an @ addresses nobody: root@all, Redis's +@all, \@all, @all/package and quotations.
var incidentalSign = regexp.MustCompile(`(?:^|[\s"'=(])(?:[\w.-]*\w|[+\\-])@[[:alpha:]]|@\w+/\w|(?m:^ *> .*)`)

// withoutSigns replaces each @ by a sign of the same size that addresses nobody.
var withoutSigns = strings.NewReplacer("@", "#", "＠", "＃")

func withoutIncidentalSigns(text string) string {
	return incidentalSign.ReplaceAllStringFunc(text, withoutSigns.Replace)
}

// Each of these matches the part of a text in which the @ of a call word can stand.
var (
	wholeText = regexp.MustCompile(`(?s).*`)

	// Verbatim text may be source code. A tab or two spaces before an @ are its indentation.
	leadingSign = regexp.MustCompile(`^(?:\s*\n)?\p{Zs}?[@＠]`)
)

// Message is a text that may ask for an alert.
type Message struct {
	Text      string
	Form      fsm.Form
	Call      bool // the message asks for a call, whatever its text is
	IsRelayed bool // a bot passes on the text of others, so no word in it asks for a call
}

// Alert says how a message addresses its whole room.
type Alert struct {
	Form   fsm.Form // fsm.Here, with fsm.Call for a call; may be zero
	IsLate bool     // the call word has no effect only because a program has written a letter or digit before it

	word      string // the text's call word or "here", without the @, even if it has no effect; may be empty
	isRelayed bool
}

// FindAlert decides whether a message asks for a call or an @here.
func (c Caller) FindAlert(m Message) Alert {
	verbatim := m.Form&fsm.Verbatim != 0
	found := Alert{word: c.findSignedWord(m.Text, verbatim, callWords...), isRelayed: m.IsRelayed}
	mayCall := found.word != "" && !m.IsRelayed
	if m.Call || (mayCall && c.isCallIntended(m.Text, verbatim, c.callingPart(verbatim))) {
		found.Form = fsm.Here | fsm.Call
		return found
	}
	found.IsLate = mayCall && !verbatim && c.isCallIntended(m.Text, verbatim, wholeText)
	switch hasHere := c.findSignedWord(m.Text, verbatim, hereWord) != ""; {
	case hasHere && !c.isExactMemberNick(hereWord):
		found.Form = fsm.Here
	case hasHere && found.word == "":
		found.word = hereWord
	}
	return found
}

// callingPart returns the pattern for the part of the caller's text in which a call word calls.
func (c Caller) callingPart(verbatim bool) *regexp.Regexp {
	switch {
	case verbatim:
		return leadingSign
	case c.Kind.IsPerson():
		return wholeText
	}
	return markup.BeforeFirstWord // A program passes on the text of others, in which a call word can stand by chance.
}

// usableCallWords returns the call words that are not the nickname of a member. If all are, they all call, so that
// nicknames cannot turn calls off.
func (c Caller) usableCallWords() []string {
	if usable := slices.DeleteFunc(slices.Clone(callWords), c.isExactMemberNick); len(usable) > 0 {
		return usable
	}
	return callWords
}

// isExactMemberNick reports whether a member of the caller's room has a word as their nickname, in any case. A
// look-alike such as ALI for "all" does not count.
func (c Caller) isExactMemberNick(word string) bool {
	return fsm.Query(c.View, func(st *fsm.State) bool {
		has := st.Lease().Nick(word)
		return has.State != lease.Free && st.Rooms().In(c.Place, has.Owner)
	})
}

// accentedNickOwners keeps the mention of a user such as Áll from being taken for a word. It implements
// match.OtherOwners.
type accentedNickOwners struct {
	view lookup.View
	word string
}

func (r accentedNickOwners) Own(spelling string) bool {
	n, err := nick.Parse(spelling)
	return err == nil && n.Key != r.word && fsm.Query(r.view, func(st *fsm.State) bool { return st.Lease().Nick(n.Key).State != lease.Free })
}

// findSignedWord returns the first of the words that a text has after an @, or "".
func (c Caller) findSignedWord(text string, verbatim bool, words ...string) string {
	if c.PartnerNick != "" || !strings.ContainsAny(text, "@＠") {
		return ""
	}
	present := mention.MemberNickMatcher(c.View, c.Place)
	for _, word := range words {
		search := match.MentionSearch{Nick: word, NeedsSign: true, OtherOwners: accentedNickOwners{c.View, word}}
		if search.In(text, verbatim, present) {
			return word
		}
	}
	return ""
}

// isCallIntended reports whether a text addresses the room with a call word whose @ is in the given part.
func (c Caller) isCallIntended(text string, verbatim bool, part *regexp.Regexp) bool {
	text = withoutIncidentalSigns(text)
	size := len(part.FindString(text))
	return c.findSignedWord(text[:size]+withoutSigns.Replace(text[size:]), verbatim, c.usableCallWords()...) != ""
}

// FindCallWords returns the sorted offsets of the words in a text with markup that readers take for a call. Each offset
// follows the word's @.
func FindCallWords(text string) (offsets []int) {
	if !strings.ContainsAny(text, "@＠") {
		return nil
	}
	text = withoutIncidentalSigns(text)
	for _, word := range callWords {
		search := match.MentionSearch{Nick: word, NeedsSign: true}
		for from := range search.All(text, false, nil) {
			offsets = append(offsets, from)
		}
	}
	slices.Sort(offsets)
	return offsets
}

// CheckCallWord reports whether a word in a text with markup asks for a call. If the word stands too late for that,
// because the caller is a program, the warning says so.
func (c Caller) CheckCallWord(text string) (calls bool, warning string) {
	found := c.FindAlert(Message{Text: text})
	if found.IsLate {
		return false, c.explainLateWord(found.word)
	}
	return found.Form&fsm.Call != 0, ""
}

// AddressesRoom reports whether a text has @here, @all or a similar word, even if the word has no effect.
func (c Caller) AddressesRoom(text string, form fsm.Form) bool {
	return c.FindAlert(Message{Text: text, Form: form}) != Alert{}
}

// ExplainIdleWord says that a call word has not asked for a call. It returns "" if the message has no such word.
func (c Caller) ExplainIdleWord(found Alert) string {
	word := found.word
	switch {
	case word == "":
		return ""
	case found.IsLate:
		return c.explainLateWord(word)
	case word == hereWord:
		return c.Lang.Text("@here alerted nobody else, because it is the nickname of a member of %s.", c.Place)
	case found.isRelayed:
		return c.Lang.Text("@%s in a bot's verbatim text calls nobody.", word)
	}
	if usable := c.usableCallWords(); !slices.Contains(usable, word) {
		return c.Lang.Text("This called nobody, because %s is the nickname of a member of %s. To call, use @%s.", word, c.Place, usable[0])
	}
	return c.Lang.Text("This @%s calls nobody. To call, put it at the very start of a message.", word)
}

func (c Caller) explainLateWord(word string) string {
	otherWay := "send --call"
	if c.Kind == clientkind.Bot {
		otherWay = `"call":true`
	}
	return c.Lang.Text("This @%s calls nobody, because a letter or digit stands before it. To call, put it first, or use %s.", word, otherWay)
}

// EditWarning warns that an alert that is added by an edit has no effect. It returns "" for other edits.
func (c Caller) EditWarning(old history.Message, text string) string {
	switch added := c.FindAlert(Message{Text: text}); {
	case added.Form&^c.FindAlert(Message{Text: old.Text}).Form == 0:
		return ""
	case added.Form&fsm.Call != 0:
		return c.Lang.Text("@%s in an edit calls nobody. Send it in a new message.", added.word)
	}
	return c.Lang.Text("@%s in an edit alerts nobody. @here in a new message alerts the members who are connected.", hereWord)
}
