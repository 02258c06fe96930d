package webhook

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/safe"
)

const (
	maxDepth     = 8                   // deeper blocks follow the main text; Slack uses four levels
	hereMarker   = "\x00"              // placeholder for an intentional @here; sanitized text never contains this byte
	mentionDelim = "\x01"              // surrounds each mention until separateMentions removes it
	callMarker   = hereMarker + "\x02" // placeholder for a call

	invalidBytesNote = "\n[Some letters may be wrong. The sender should use UTF-8.]"
)

var (
	// referencePattern matches only Slack's known <...> forms. Other text in angle brackets is preserved, because
	// senders such as Alertmanager do not escape < and >.
	referencePattern = regexp.MustCompile(`<([a-zA-Z][\w+.-]*://[^<>|\s]*|(?:(?:mailto|tel|sms|sips?|callto|facetime|skype|xmpp|matrix|geo):|[@#]|!subteam\^)[^<>|\s]+|!date\^[^<>|\n]+|!here|!channel|!everyone|!all)(?:\|([^<>]*))?>`)
	entities         = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
	markers          = strings.NewReplacer(callMarker, callWord, hereMarker, "@here")
	atHere           = regexp.MustCompile(`(?i)([@＠])([hｈ][eｅ][rｒ][eｅ])`)

	// codeOrWord matches a code block, an inline code span or a word. In Slack, code fences need not be on their own
	// lines.
	codeOrWord = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`|[^\\s`" + mentionDelim + "]+")
)

// content holds the rendered text of a post.
type content struct {
	text  string
	calls bool // the post calls every member
}

// renderSlackMessage converts a Slack JSON message to plain text, and returns its channel and its content. It returns
// an error if there is nothing to show.
func renderSlackMessage(payload []byte, forMattermost bool) (channel string, _ content, _ error) {
	var m object
	d := json.NewDecoder(bytes.NewReader(payload))
	d.UseNumber()
	if err := d.Decode(&m); err != nil {
		return "", content{}, err
	}
	r := renderer{linksNames: forMattermost || hasLinkNames(m)}
	blocks, summary := r.renderBlocks(m["blocks"], "\n", 0), r.renderValue("", m["text"])
	if blocks != "" {
		r.add(summary)
	}
	parts := []string{cmp.Or(blocks, summary)}
	for _, a := range r.objects(m["attachments"]) {
		parts = append(parts, r.renderAttachment(a))
	}
	text := strings.Trim(joinNonBlank("\n", parts...), "\n")
	extra, found := r.renderSupplement(m, text)
	if text == "" && extra == "" {
		return "", content{}, errors.New("there is nothing to show in text, blocks or attachments")
	}
	if strings.ContainsRune(text+extra, unicode.ReplacementChar) { // each decoder on the way leaves this character for invalid bytes
		text += invalidBytesNote
	}
	text = strings.TrimLeft(text+extra, "\n")
	if m["channel"] != nil { // a list or an object selects no room, and is checked like any unknown channel
		channel = scalarText(fmt.Sprint(m["channel"]))
	}
	text = markers.Replace(escapeHereMentions(separateMentions(text)))
	return channel, content{text: text, calls: found == callAlert}, nil
}

// object is a decoded JSON object. It is a map rather than a struct, because senders often use the wrong types for
// fields.
type object = map[string]any

// scalarText formats a JSON string, number or boolean, and returns "" for other values. It sanitizes the text as the
// cluster would, so that splitting and @here detection work on the text that will be stored.
func scalarText(v any) string {
	switch v.(type) {
	case string, json.Number, bool:
		return safe.Text(plain.Text(fmt.Sprint(v)))
	}
	return ""
}

// renderMrkdwn converts a string or a Slack text object to plain text, resolving references, entities and emoji
// codes.
func renderMrkdwn(v any) string {
	o, is := v.(object)
	if is {
		v = o["text"]
	}
	text := scalarText(v)
	if o["type"] != "plain_text" {
		text = referencePattern.ReplaceAllStringFunc(text, resolveReference)
	}
	text = entities.Replace(text)
	if o["emoji"] == false {
		return text
	}
	return emojize(text)
}

// resolveReference returns the plain text for a Slack reference such as <@U1|ann> or <URL|label>.
func resolveReference(found string) string {
	target, label, _ := strings.Cut(found[1:len(found)-1], "|")
	switch sign := target[:1]; {
	case sign == "@", sign == "#":
		return delimitMention(sign + strings.TrimPrefix(cmp.Or(label, target), sign))
	case strings.HasPrefix(target, "!subteam^"):
		return delimitMention("@" + strings.TrimPrefix(cmp.Or(label, target[len("!subteam^"):]), "@"))
	case strings.HasPrefix(target, "!date^"):
		return cmp.Or(label, found)
	case sign == "!":
		return delimitMention(markerFor(target[1:]))
	}
	return formatLink(label, strings.TrimPrefix(target, "mailto:"))
}

// markerFor returns the placeholder for a word that addresses a whole channel.
func markerFor(word string) string {
	switch strings.ToLower(word) {
	case "channel", "everyone", "all":
		return callMarker
	}
	return hereMarker
}

// emojize replaces the emoji codes that stand alone outside code, so that job:up:sum and grep ':x:' stay intact. It finds
// code by the rules of Slack, which differ from those of package markup.
func emojize(text string) string {
	if strings.Count(text, ":") < 2 { // fast path that avoids the much slower regexp
		return text
	}
	return codeOrWord.ReplaceAllStringFunc(text, func(found string) string {
		if e, ok := markup.Emoji(found); ok {
			return e
		}
		return found
	})
}

func delimitMention(name string) string { return mentionDelim + name + mentionDelim }

// separateMentions removes the mention delimiters. It inserts a space where a mention would otherwise merge with an
// adjacent word.
func separateMentions(text string) string {
	isLetter := func(r rune) bool { return unicode.In(r, unicode.L, unicode.N) || r == rune(hereMarker[0]) }
	var out strings.Builder
	inWord := false // whether the output has a letter after its last space
	for part := range strings.SplitSeq(text, mentionDelim) {
		first := strings.IndexFunc(part, isLetter)
		if inWord && first >= 0 && !strings.ContainsFunc(part[:first], unicode.IsSpace) {
			out.WriteByte(' ')
		}
		out.WriteString(part)
		lastSpace := strings.LastIndexFunc(part, unicode.IsSpace)
		inWord = (inWord && lastSpace < 0) || strings.LastIndexFunc(part, isLetter) > lastSpace
	}
	return out.String()
}

func formatLink(label, target string) string {
	if label == "" || target == "" || label == target {
		return cmp.Or(label, target)
	}
	return strings.TrimRight(label, " \n") + " (" + target + ")"
}

// joinNonBlank joins parts with separator, skipping parts that contain only white space.
func joinNonBlank(separator string, parts ...string) string {
	parts = slices.DeleteFunc(parts, isBlank)
	for i := range parts {
		parts[i] = strings.Trim(parts[i], "\n")
	}
	return strings.Join(parts, separator)
}

func (r *renderer) renderAttachment(a object) string {
	lines := []string{renderMrkdwn(a["pretext"]), renderMrkdwn(a["author_name"]),
		formatLink(renderMrkdwn(a["title"]), scalarText(a["title_link"])), r.renderValue("", a["text"])}
	for _, f := range r.objects(a["fields"]) {
		title := renderMrkdwn(f["title"])
		lines = append(lines, joinNonBlank(": ", title, r.renderValue(title, f["value"])))
	}
	lines = append(lines, r.renderBlocks(a["blocks"], "\n", 0), r.renderBlocks(a["actions"], "\n", 0), scalarText(a["image_url"]))
	text := joinNonBlank("\n", cmp.Or(joinNonBlank("\n", lines...), renderMrkdwn(a["fallback"])), renderMrkdwn(a["footer"]))
	if colour := colourName(scalarText(a["color"])); colour != "" { // the colour is often all that distinguishes a firing alert from a resolved one
		return joinNonBlank(" ", "["+colour+"]", text)
	}
	return text
}

// renderBlocks renders a list of blocks or block elements, joined by separator. With an empty separator, elements
// that contain only white space are preserved.
func (r *renderer) renderBlocks(v any, separator string, depth int) string {
	if depth > maxDepth {
		r.addValue(v)
		return ""
	}
	var parts []string
	for _, b := range r.objects(v) {
		parts = append(parts, r.renderBlock(b, depth+1))
	}
	if separator == "" {
		return strings.Join(parts, "")
	}
	return joinNonBlank(separator, parts...)
}

func (r *renderer) renderBlock(b object, depth int) string {
	switch scalarText(b["type"]) {
	case "mrkdwn", "plain_text":
		return renderMrkdwn(b)
	case "markdown":
		return emojize(scalarText(b["text"]))
	case "text":
		return scalarText(b["text"])
	case "link":
		return formatLink(scalarText(b["text"]), scalarText(b["url"]))
	case "button":
		if scalarText(b["url"]) == "" { // a button without a URL triggers a Slack app, so there is no link to show
			return ""
		}
		return formatLink(renderMrkdwn(b["text"]), scalarText(b["url"]))
	case "image":
		r.addValue(b["slack_file"])
		return formatLink(cmp.Or(renderMrkdwn(b["title"]), scalarText(b["alt_text"])), scalarText(b["image_url"]))
	case "emoji":
		return markup.Emojize(":" + scalarText(b["name"]) + ":")
	case "user", "usergroup":
		return delimitMention("@" + scalarText(b["user_id"]) + scalarText(b["usergroup_id"]))
	case "channel":
		return delimitMention("#" + scalarText(b["channel_id"]))
	case "date":
		return cmp.Or(scalarText(b["fallback"]), scalarText(b["timestamp"]))
	case "broadcast":
		return delimitMention(markerFor(scalarText(b["range"])))
	case "table":
		rows, _ := b["rows"].([]any)
		var lines []string
		for _, row := range rows {
			var cells []string // including the empty ones, so that each value stays in its column
			for _, cell := range r.objects(row) {
				cells = append(cells, r.renderBlocks(cell, "", depth))
			}
			lines = append(lines, strings.Join(cells, " | "))
		}
		return joinNonBlank("\n", lines...)
	case "context":
		return r.renderBlocks(b["elements"], " ", depth)
	case "rich_text_section", "rich_text_quote", "rich_text_preformatted":
		return r.renderBlocks(b["elements"], "", depth)
	case "rich_text_list":
		return "- " + r.renderBlocks(b["elements"], "\n- ", depth)
	}
	// This default handles header, section, actions and rich_text blocks, and shows the text of any block types that
	// Slack adds later.
	text := joinNonBlank("\n", r.renderValue("", b["text"]), r.renderBlocks(b["fields"], "\n", depth),
		r.renderBlocks(b["elements"], "\n", depth), r.renderBlocks(b["accessory"], "\n", depth))
	r.addBlockDetails(b, text)
	return text
}

// escapeHereMentions rewrites "@here" as "@ here" in every line that would otherwise notify the room.
func escapeHereMentions(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if search := (match.MentionSearch{Nick: "here", NeedsSign: true}); search.In(line, true, nil) {
			lines[i] = atHere.ReplaceAllString(line, "$1 $2")
		}
	}
	return strings.Join(lines, "\n")
}
