package webhook

import (
	"regexp"
	"strings"

	"moniker/sshfront/chat/calls"
)

const (
	// callWord shows a call in the room.
	callWord = "@all"

	// idleWordWarning explains to the operator why a call word has not called.
	idleWordWarning = "A post has a word such as @channel that calls nobody. To call, write <!channel>."
)

// roomWord matches a word that addresses a whole channel, and is no part of a link or of a package such as @here/maps.
var roomWord = regexp.MustCompile(`(?i)^(?:[^/]*[^\w/])?_*@(here|channel|everyone|all)[._]*(?:$|[^\w/.-])`)

// alert says how a post addresses its whole room.
type alert byte

const (
	noAlert   alert = iota
	hereAlert       // for the members who are connected
	callAlert       // for all members
)

// hasLinkNames reports whether a message asks Slack to treat plain words such as @channel as mentions.
func hasLinkNames(m object) bool {
	value := scalarText(m["link_names"])
	return value == "1" || strings.EqualFold(value, "true") || m["parse"] == "full"
}

// findAlert returns the strongest alert in a rendered text.
func (r *renderer) findAlert(text string) alert {
	found := alertOfMarkers(text)
	if !r.linksNames {
		return found
	}
	for _, word := range codeOrWord.FindAllString(text[:min(len(text), maxScanned)], -1) {
		if match := roomWord.FindStringSubmatch(word); match != nil && word[0] != '`' {
			found = max(found, alertOfMarkers(markerFor(match[1])))
		}
	}
	return found
}

func alertOfMarkers(text string) alert {
	switch {
	case strings.Contains(text, callMarker):
		return callAlert
	case strings.Contains(text, hereMarker):
		return hereAlert
	}
	return noAlert
}

// showCall returns the text of a post so that only a message that calls has a call word. Of a post that is split, only
// the first message calls.
func (l limits) showCall(c content) string {
	if !c.calls {
		return escapeCallWords(c.text)
	}
	first, rest := l.cutMessage(c.text)
	if !hasCallWord(first) {
		return callWord + " " + escapeCallWords(c.text)
	}
	if rest == "" {
		return c.text
	}
	return first + "\n" + escapeCallWords(rest)
}

func hasCallWord(text string) bool { return len(findCallWords(text)) > 0 }

// escapeCallWords rewrites a word such as "@all" as "@ all", where readers would take it for a call.
func escapeCallWords(text string) string {
	var out strings.Builder
	from := 0
	for _, at := range findCallWords(text) {
		out.WriteString(text[from:at] + " ")
		from = at
	}
	return out.String() + text[from:]
}

func findCallWords(text string) []int { return calls.FindCallWords(text[:min(len(text), maxScanned)]) }
