package webhook

import (
	"regexp"
	"slices"
	"strings"

	"moniker/sshfront/text/markup"
)

// endOfWord matches the end of a word that is no part of a link or of a package such as @here/maps.
const endOfWord = `[._]*(?:$|[^\w/.-])`

var (
	// roomWord matches a word that addresses a whole channel.
	roomWord = regexp.MustCompile(`(?i)^(?:[^/]*[^\w/])?_*@(here|channel|everyone|all)` + endOfWord)
	// leadingCallWord matches a call word at the start of a text, without its @.
	leadingCallWord = regexp.MustCompile(`(?i)^(?:channel|everyone|all)` + endOfWord)
	// incidentalSigns matches the signs before a word that make it code, a quotation or an escape.
	incidentalSigns = regexp.MustCompile("`|^ *> |[+\\\\]@$")

	// hiddenFields are the fields whose strings are no text for readers.
	hiddenFields = []string{"channel", "callback_id", "block_id", "action_id", "username"}
)

// lateWordWarning explains content.hasLateCallWord to the sender and the operator.
const lateWordWarning = "A post has called nobody, because its @channel, @everyone or @all follows a letter or digit, or is quoted. " +
	"To call, put that word first, or write <!channel>."

// alerts says how a post addresses its whole room.
type alerts struct {
	here     bool // the post alerts the members who are connected
	call     bool // it also alerts those who are offline
	lateWord bool // it would call, if no letter or digit stood before its plain call word
}

// hasLinkNames reports whether a message asks Slack to treat plain words such as @channel as mentions.
func hasLinkNames(m object) bool {
	value := scalarText(m["link_names"])
	return value == "1" || strings.EqualFold(value, "true") || m["parse"] == "full"
}

// findAlerts returns the alerts of a message, whose rendered text is given.
func (r *renderer) findAlerts(m object, text string) alerts {
	found := alerts{here: strings.Contains(text, hereMarker), call: strings.Contains(text, callMarker)}
	if !r.linksNames || found.call {
		return found
	}
	hasCallWord := false
	for _, word := range codeOrWord.FindAllString(text[:min(len(text), maxScanned)], -1) {
		switch match := roomWord.FindStringSubmatch(word); {
		case match == nil, word[0] == '`':
		case markerFor(match[1]) == callMarker:
			hasCallWord = true
		default:
			found.here = true
		}
	}
	if hasCallWord && beginsWithCallWord(m) {
		return alerts{here: true, call: true}
	}
	found.lateWord = hasCallWord
	return found
}

// beginsWithCallWord reports whether a shown text in a JSON value begins with a call word. The rendered post cannot show
// that, because it has colours, titles and other texts before the text that the sender has written.
func beginsWithCallWord(v any) bool {
	switch v := v.(type) {
	case string:
		text := renderMrkdwn(v)
		signs := markup.BeforeFirstWord.FindString(text)
		return strings.HasSuffix(signs, "@") && !incidentalSigns.MatchString(signs) && leadingCallWord.MatchString(text[len(signs):])
	case []any:
		return slices.ContainsFunc(v, beginsWithCallWord)
	case object:
		for name, value := range v {
			if !slices.Contains(hiddenFields, name) && beginsWithCallWord(value) {
				return true
			}
		}
	}
	return false
}
