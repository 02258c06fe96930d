package webhook

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const (
	maxComparisons = 200       // max number of lines per post that are checked for repetition, because each check scans the post
	maxScanned     = 256 << 10 // max bytes that are scanned for repetitions and mentions; more than a post can deliver by default

	hereLine = "\n@here" // ends a post that alerts the room without an @here in its text
)

var (
	// contentKeys lists the fields of blocks that hold text or links, in reading order.
	contentKeys = strings.Fields(`title title_url subtitle label description body details output value status hint alt_text
		author_name provider_name url video_url image_url`)
	// skippedKeys lists the fields that are in the main text, and those of Mattermost's controls, which may have no type.
	skippedKeys = strings.Fields("text fields elements accessory options integration")

	// controlType matches the types of Slack's interactive elements, which mean nothing outside Slack.
	controlType = regexp.MustCompile(`(?:select|picker|_input|buttons?|overflow|checkboxes)$`)

	linkTarget = regexp.MustCompile(` \(\w+://\S*\)`)
)

// renderer converts one post to text. Its render methods return the main text, and its add methods collect the
// supplement. The supplement comes last, so that users' filters on the main text do not depend on it.
type renderer struct {
	linksNames bool // a plain word such as @channel alerts the room
	supplement []string
}

func (r *renderer) add(text string) {
	if !isBlank(text) {
		r.supplement = append(r.supplement, strings.Trim(text, "\n"))
	}
}

// addValue adds a text, a block, or a list of them.
func (r *renderer) addValue(v any) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			r.addValue(item)
		}
	case object:
		r.add(r.renderBlock(v, 0))
	default:
		r.add(renderMrkdwn(v))
	}
}

// objects returns the JSON objects in v, which may be an array or a single value. It adds the texts and nested arrays
// that senders put in the place of objects.
func (r *renderer) objects(v any) (all []object) {
	list, is := v.([]any)
	if !is {
		list = []any{v}
	}
	for _, item := range list {
		switch item := item.(type) {
		case object:
			all = append(all, item)
		case string, []any:
			r.addValue(item)
		}
	}
	return all
}

// renderValue renders a text. If the sender has put a list or other data in its place, renderValue adds the data as
// JSON with the label, and returns "".
func (r *renderer) renderValue(label string, v any) string {
	list, _ := v.([]any)
	o, _ := v.(object)
	if _, isText := o["text"]; !isText && len(list)+len(o) > 0 {
		var data strings.Builder
		e := json.NewEncoder(&data)
		e.SetEscapeHTML(false)
		_ = e.Encode(v) // decoded JSON can always be encoded
		r.add(joinNonBlank(": ", label, scalarText(data.String())))
	}
	return renderMrkdwn(v)
}

// addBlockDetails adds the remaining content of a block, such as a video's title and URL. If an unknown block has no
// text at all, its type is added.
func (r *renderer) addBlockDetails(b object, mainText string) {
	kind := scalarText(b["type"])
	if controlType.MatchString(kind) {
		return
	}
	before := len(r.supplement)
	for _, key := range contentKeys {
		r.addValue(b[key])
	}
	for _, key := range slices.Sorted(maps.Keys(b)) {
		if scalarText(b[key]) == "" && !slices.Contains(contentKeys, key) && !slices.Contains(skippedKeys, key) {
			r.addValue(b[key])
		}
	}
	switch kind {
	case "", "divider", "header", "section", "actions", "rich_text", "raw_text":
	default:
		if mainText == "" && len(r.supplement) == before {
			r.add("[" + kind + " not shown]")
		}
	}
}

// renderTopLevelAttachment renders the parts of an attachment that a message has at its top level. A title or colour
// alone is no message, because the post is probably in another format, whose body would be lost.
func (r *renderer) renderTopLevelAttachment(m object, mainText string) string {
	body := object{"pretext": m["pretext"], "fields": m["fields"], "fallback": m["fallback"]}
	if mainText == "" && len(r.supplement) == 0 && new(renderer).renderAttachment(body) == "" {
		return ""
	}
	a := maps.Clone(m)
	delete(a, "text")
	delete(a, "blocks")
	if mainText != "" {
		delete(a, "fallback")
	}
	return r.renderAttachment(a)
}

// renderSupplement returns the lines that follow the main text of m, each with a leading newline. They are a
// top-level attachment, the parts that are not shown yet, the username, and @here if only a repeated part or link_names
// asks for it. It also returns the strongest alert in all parts of m.
func (r *renderer) renderSupplement(m object, mainText string) (lines string, found alert) {
	attachment := r.renderTopLevelAttachment(m, mainText)
	var shown shownText
	shown.add(mainText)
	var out strings.Builder
	if attachment != "" {
		out.WriteString("\n" + attachment)
	}
	for _, part := range r.supplement {
		if !shown.has(part) {
			shown.add(part)
			out.WriteString("\n" + part)
		}
	}
	if mainText == "" && out.Len() == 0 {
		return "", noAlert
	}
	if name := scalarText(m["username"]); name != "Alertmanager" { // Alertmanager's default identifies no host
		out.WriteString(usernameLine(name))
	}
	found = r.findAlert(mainText + "\n" + attachment + "\n" + strings.Join(r.supplement, "\n"))
	if found == hereAlert && !strings.Contains(mainText+out.String(), hereMarker) {
		out.WriteString("\n" + hereMarker)
	}
	return out.String(), found
}

// usernameLine formats a username as a path, because a nickname in a path is not a mention.
func usernameLine(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.N, unicode.M) && !strings.ContainsRune("-._", r)
	})
	if len(words) == 0 {
		return ""
	}
	return "\n[from/" + strings.Join(words, "_") + "]"
}

// shownText detects repetitions in a post. It ignores case, markup and the punctuation around words.
type shownText struct {
	words       strings.Builder
	comparisons int
}

func (s *shownText) add(text string) {
	if s.words.Len() < maxScanned {
		text = text[:min(len(text), maxScanned)]
		s.words.WriteString(normalizeWords(text) + normalizeWords(linkTarget.ReplaceAllString(text, "")))
	}
}

// has reports whether every line of text is already shown.
func (s *shownText) has(text string) bool {
	for line := range strings.Lines(text) {
		s.comparisons++
		if s.comparisons > maxComparisons || !strings.Contains(s.words.String(), normalizeWords(line)) {
			return false
		}
	}
	return true
}

// normalizeWords returns the lower-case words of text, with a space before and after each.
func normalizeWords(text string) string {
	var out strings.Builder
	for word := range strings.FieldsSeq(strings.ToLower(separateMentions(text))) {
		if bare := strings.Trim(word, "*_~`\"'()[].,:;!?"+callMarker); bare != "" {
			out.WriteString(" " + bare)
		}
	}
	return out.String() + " "
}
