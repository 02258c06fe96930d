package chat

import (
	"regexp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
)

const (
	hereWord = "here"

	// maxHereCheckRoomSize is the largest room size for which an @here is checked for recipients. Up to this size,
	// the author is warned if no other member is connected.
	maxHereCheckRoomSize = 1_000
)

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

// alert says how a message addresses its whole room.
type alert struct {
	form   fsm.Form // fsm.Here, with fsm.Call for a call; may be zero
	word   string   // the text's call word or "here", without the @, even if it has no effect; may be empty
	isLate bool     // the call word has no effect only because a program has written a letter or digit before it
}

// findAlert decides whether a message asks for a call or an @here.
func (a Actor) findAlert(m Message) alert {
	verbatim := m.Form&fsm.Verbatim != 0
	found := alert{word: a.findSignedWord(m.Text, verbatim, callWords...)}
	mayCall := found.word != "" && !m.IsRelayed
	if m.Call || (mayCall && a.isCallIntended(m.Text, verbatim, a.callingPart(verbatim))) {
		found.form = fsm.Here | fsm.Call
		return found
	}
	found.isLate = mayCall && !verbatim && a.isCallIntended(m.Text, verbatim, wholeText)
	switch hasHere := a.findSignedWord(m.Text, verbatim, hereWord) != ""; {
	case hasHere && !a.isExactMemberNick(hereWord):
		found.form = fsm.Here
	case hasHere && found.word == "":
		found.word = hereWord
	}
	return found
}

// callingPart returns the pattern for the part of the actor's text in which a call word calls.
func (a Actor) callingPart(verbatim bool) *regexp.Regexp {
	switch {
	case verbatim:
		return leadingSign
	case a.Kind.IsPerson():
		return wholeText
	}
	return markup.BeforeFirstWord // A program passes on the text of others, in which a call word can stand by chance.
}

// usableCallWords returns the call words that are not the nickname of a member. If all are, they all call, so that
// nicknames cannot turn calls off.
func (a Actor) usableCallWords() []string {
	if usable := slices.DeleteFunc(slices.Clone(callWords), a.isExactMemberNick); len(usable) > 0 {
		return usable
	}
	return callWords
}

// isExactMemberNick reports whether a member of the actor's room has a word as their nickname, in any case. A look-alike
// such as ALI for "all" does not count.
func (a Actor) isExactMemberNick(word string) bool {
	return fsm.Query(a.View, func(st *fsm.State) bool {
		has := st.Lease().Nick(word)
		return has.State != lease.Free && st.Rooms().In(a.Place, has.Owner)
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
func (a Actor) findSignedWord(text string, verbatim bool, words ...string) string {
	if a.PartnerNick != "" || !strings.ContainsAny(text, "@＠") {
		return ""
	}
	present := a.memberNickMatcher()
	for _, word := range words {
		search := match.MentionSearch{Nick: word, NeedsSign: true, OtherOwners: accentedNickOwners{a.View, word}}
		if search.In(text, verbatim, present) {
			return word
		}
	}
	return ""
}

// isCallIntended reports whether a text addresses the room with a call word whose @ is in the given part.
func (a Actor) isCallIntended(text string, verbatim bool, part *regexp.Regexp) bool {
	text = withoutIncidentalSigns(text)
	size := len(part.FindString(text))
	return a.findSignedWord(text[:size]+withoutSigns.Replace(text[size:]), verbatim, a.usableCallWords()...) != ""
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
// because the actor is a program, the warning says so.
func (a Actor) CheckCallWord(text string) (calls bool, warning string) {
	found := a.findAlert(Message{Text: text})
	if found.isLate {
		return false, a.explainLateWord(found.word)
	}
	return found.form&fsm.Call != 0, ""
}

// AddressesRoom reports whether a text has @here, @all or a similar word, even if the word has no effect.
func (a Actor) AddressesRoom(text string, form fsm.Form) bool {
	return a.findAlert(Message{Text: text, Form: form}) != alert{}
}

// alertNoteFunc returns a Change.Note function that tells the author of a message what has become of its alert.
func (a Actor) alertNoteFunc(asked alert, sent Message) func() string {
	if asked.form == 0 {
		return func() string { return a.explainIdleWord(asked, sent) }
	}
	before := a.RoomProperties()
	return func() string {
		m := a.findPosted(sent.Text, before)
		switch {
		case asked.form&fsm.Call == 0:
			return strings.TrimSpace(a.hereWarning(m) + "\n" + a.explainIdleWord(asked, sent))
		case m.Call:
			return a.describeReach()
		case m.Here:
			return a.explainRefusedCall() + " " + a.Lang.Text("It counts as @here, which alerts only connected members.")
		}
		return a.explainRefusedCall()
	}
}

// notCalledFunc returns a Change.NotCalled function for a message to the actor's room.
func (a Actor) notCalledFunc(asked alert, sent Message) func() bool {
	if asked.form&fsm.Call == 0 {
		return func() bool { return asked.isLate }
	}
	before := a.RoomProperties()
	return func() bool { return !a.HasCalled(sent.Text, before) }
}

// explainIdleWord says that a call word has not asked for a call. It returns "" if the message has no such word.
func (a Actor) explainIdleWord(found alert, m Message) string {
	word := found.word
	switch {
	case word == "":
		return ""
	case found.isLate:
		return a.explainLateWord(word)
	case word == hereWord:
		return a.Lang.Text("@here alerted nobody else, because it is the nickname of a member of %s.", a.Place)
	case m.IsRelayed:
		return a.Lang.Text("@%s in a bot's verbatim text calls nobody.", word)
	}
	if usable := a.usableCallWords(); !slices.Contains(usable, word) {
		return a.Lang.Text("This called nobody, because %s is the nickname of a member of %s. To call, use @%s.", word, a.Place, usable[0])
	}
	return a.Lang.Text("This @%s calls nobody. To call, put it at the very start of a message.", word)
}

func (a Actor) explainLateWord(word string) string {
	otherWay := "send --call"
	if a.Kind == clientkind.Bot {
		otherWay = `"call":true`
	}
	return a.Lang.Text("This @%s calls nobody, because a letter or digit stands before it. To call, put it first, or use %s.", word, otherWay)
}

// findPosted returns the message that the actor has just posted. If the room has not kept it, the result has only Here
// and Call, which follow from how the room has changed since before the post.
func (a Actor) findPosted(text string, before room.Room) history.Message {
	a.Target = Target{} // the message was posted after Target was recorded
	m, err := a.nthLastMessage(MessageSelector{N: 1, Author: a.Who, Contains: text})
	if err == nil {
		return m
	}
	after := a.RoomProperties()
	return history.Message{Here: after.Alerted != before.Alerted, Call: after.Called != before.Called}
}

// HasCalled reports whether the actor's last message that contains this text is a call. before holds the properties
// that the room had before the post.
func (a Actor) HasCalled(text string, before room.Room) bool { return a.findPosted(text, before).Call }

func (a Actor) explainRefusedCall() string {
	switch may := fsm.Query(a.View, func(st *fsm.State) fsm.Answer { return st.MayCall(a.Place, a.Who) }); {
	case may.Code == fsm.NotAllowed:
		return a.Lang.Text("This called nobody, because calls are turned off on this server.")
	case may.Code == fsm.NotOperator && may.Refusal == nil:
		return a.Lang.Text("This called nobody. On a server without an allowlist, only moderators can call.")
	case may.Code == fsm.NotOperator:
		return a.Lang.Text("This called nobody. In a room of more than %s members, only moderators can call.", texts.FormatCount(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return a.Lang.Text("This called nobody, because %s was called a short time ago. You can call in %s.",
			a.Place, texts.RoundedDuration(max(may.Refusal.Wait, id.Second)))
	}
	return a.Lang.Text("This called nobody. Try it again.")
}

// hereWarning says why the @here in a message that was just posted has alerted no member, or else returns "".
func (a Actor) hereWarning(m history.Message) string {
	if m.ID.IsZero() {
		return ""
	}
	var may fsm.Answer
	alerted := true
	a.View(func(st *fsm.State) {
		may = st.MayAlert(a.Place, a.Who)
		if m.Here && st.Rooms().Size(a.Place) <= maxHereCheckRoomSize {
			alerted = slices.ContainsFunc(st.Rooms().Crowd(a.Place), func(who id.Identity) bool { return who != a.Who && st.ConnectedSince(who, m.ID) })
		}
	})
	switch {
	case !alerted:
		return a.Lang.Text("@here alerted nobody, because no other member of %s is connected.", a.Place)
	case m.Here:
		return ""
	case may.Code == fsm.NotAllowed:
		return a.Lang.Text("@here alerted nobody, because it is turned off on this server.")
	case may.Code == fsm.NotOperator:
		return a.Lang.Text("@here alerted nobody. In a room of more than %s members, only its moderators can use it.", texts.FormatCount(int(may.Refusal.Limit)))
	case may.Code == fsm.TooSoon:
		return a.Lang.Text("@here alerted nobody, because it was used in %s a short time ago. It works again in %s.",
			a.Place, texts.RoundedDuration(max(may.Refusal.Wait, id.Second)))
	}
	return a.Lang.Text("@here alerted nobody. Try it again.")
}

// alertEditWarning warns that an alert that is added by an edit has no effect. It returns "" for other edits.
func (a Actor) alertEditWarning(old history.Message, text string) string {
	switch added := a.findAlert(Message{Text: text}); {
	case added.form&^a.findAlert(Message{Text: old.Text}).form == 0:
		return ""
	case added.form&fsm.Call != 0:
		return a.Lang.Text("@%s in an edit calls nobody. Send it in a new message.", added.word)
	}
	return a.Lang.Text("@%s in an edit alerts nobody. @here in a new message alerts the members who are connected.", hereWord)
}
