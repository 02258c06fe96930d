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

	"moniker/sshfront/markup"
	"moniker/sshfront/plain"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

const (
	maxDepth = 8      // of blocks within blocks; Slack has four levels
	alert    = "\x00" // stands for an @here that the sender has asked for, because no result of str has it
	edge     = "\x01" // stands at both ends of a mention until separate has run
)

var (
	// Senders such as Alertmanager do not escape < and >, so all else between them stays.
	reference = regexp.MustCompile(`<([a-zA-Z][\w+.-]*://[^<>|\s]*|(?:mailto:|[@#]|!subteam\^)[^<>|\s]+|!date\^[^<>|\n]+|!here|!channel|!everyone)(?:\|([^<>]*))?>`)
	entities  = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
	atHere    = regexp.MustCompile(`(?i)([@＠])([hｈ][eｅ][rｒ][eｅ])`)

	// codeOrWord matches Slack's code, whose fences need no lines of their own, or else a word.
	codeOrWord = regexp.MustCompile("(?s)```.*?```|`[^`\n]+`|[^\\s`" + edge + "]+")
	// emojiWord matches a word of only emoji codes and punctuation. A number is no code, because :1234: can be a port.
	emojiWord = regexp.MustCompile(`^[*_~"'(\[>]*(?::\d*[a-z+-][\w+-]*:)+[*_~"')\].,;!?]*$`)
)

// translate returns the channel and the text of a JSON object. The text is not blank.
func translate(message []byte) (channel, text string, _ error) {
	var m object
	d := json.NewDecoder(bytes.NewReader(message))
	d.UseNumber()
	if err := d.Decode(&m); err != nil {
		return "", "", err
	}
	parts := []string{cmp.Or(blocks(m["blocks"], "\n", 0), mrkdwn(m["text"]))}
	for _, a := range objects(m["attachments"]) {
		parts = append(parts, attachment(a))
	}
	text = strings.Trim(join("\n", parts...), "\n")
	if text == "" {
		return "", "", errors.New("there is nothing to show in text, blocks or attachments")
	}
	channel = str(m["channel"])
	if list, is := m["channel"].([]any); is { // it picks no room, but it may name a user
		channel = fmt.Sprint(list)
	}
	return channel, strings.ReplaceAll(defuse(separate(text)), alert, "@here"), nil
}

// object is a JSON object. It is no struct, because senders get the types of fields wrong.
type object = map[string]any

// objects returns the objects of a list, or a single one.
func objects(v any) (all []object) {
	list, is := v.([]any)
	if !is {
		list = []any{v}
	}
	for _, item := range list {
		if o, is := item.(object); is {
			all = append(all, o)
		}
	}
	return all
}

// str returns a string, a number or a boolean as the cluster would store it, so that split and defuse see that text.
func str(v any) string {
	switch v.(type) {
	case string, json.Number, bool:
		return safe.Text(plain.Text(fmt.Sprint(v)))
	}
	return ""
}

// mrkdwn returns a string or a text object with its references, entities and emoji codes resolved.
func mrkdwn(v any) string {
	o, is := v.(object)
	if is {
		v = o["text"]
	}
	text := str(v)
	if o["type"] != "plain_text" {
		text = reference.ReplaceAllStringFunc(text, resolve)
	}
	text = entities.Replace(text)
	if o["emoji"] == false {
		return text
	}
	return emojize(text)
}

// resolve returns the text for a match of reference.
func resolve(found string) string {
	target, label, _ := strings.Cut(found[1:len(found)-1], "|")
	switch sign := target[:1]; {
	case sign == "@", sign == "#":
		return mention(sign + strings.TrimPrefix(cmp.Or(label, target), sign))
	case strings.HasPrefix(target, "!subteam^"):
		return mention("@" + strings.TrimPrefix(cmp.Or(label, target[len("!subteam^"):]), "@"))
	case strings.HasPrefix(target, "!date^"):
		return cmp.Or(label, found)
	case sign == "!":
		return mention(alert)
	}
	return link(label, strings.TrimPrefix(target, "mailto:"))
}

// emojize replaces the emoji codes that are words of their own, outside of code. It is stricter than markup, because
// alerts are full of addresses and names with colons, and the original text is not stored.
func emojize(text string) string {
	if markup.Emojize(text) == text { // much faster than the search for words
		return text
	}
	return codeOrWord.ReplaceAllStringFunc(text, func(found string) string {
		if emojiWord.MatchString(found) {
			return markup.Emojize(found)
		}
		return found
	})
}

func mention(name string) string { return edge + name + edge }

// separate removes the edges of mentions. It leaves a blank where a mention would become part of another word.
func separate(text string) string {
	isLetter := func(r rune) bool { return unicode.In(r, unicode.L, unicode.N) || r == rune(alert[0]) }
	var out strings.Builder
	inWord := false // out has a letter after its last blank
	for part := range strings.SplitSeq(text, edge) {
		first := strings.IndexFunc(part, isLetter)
		if inWord && first >= 0 && !strings.ContainsFunc(part[:first], unicode.IsSpace) {
			out.WriteByte(' ')
		}
		out.WriteString(part)
		blank := strings.LastIndexFunc(part, unicode.IsSpace)
		inWord = (inWord && blank < 0) || strings.LastIndexFunc(part, isLetter) > blank
	}
	return out.String()
}

func link(label, target string) string {
	if label == "" || target == "" || label == target {
		return cmp.Or(label, target)
	}
	return strings.TrimRight(label, " \n") + " (" + target + ")"
}

// join joins the parts that are not blank.
func join(separator string, parts ...string) string {
	parts = slices.DeleteFunc(parts, isBlank)
	for i := range parts {
		parts[i] = strings.Trim(parts[i], "\n")
	}
	return strings.Join(parts, separator)
}

func attachment(a object) string {
	lines := []string{mrkdwn(a["pretext"]), mrkdwn(a["author_name"]), link(mrkdwn(a["title"]), str(a["title_link"])), mrkdwn(a["text"])}
	for _, f := range objects(a["fields"]) {
		lines = append(lines, join(": ", mrkdwn(f["title"]), mrkdwn(f["value"])))
	}
	lines = append(lines, blocks(a["blocks"], "\n", 0), blocks(a["actions"], "\n", 0), str(a["image_url"]))
	text := join("\n", cmp.Or(join("\n", lines...), mrkdwn(a["fallback"])), mrkdwn(a["footer"]))
	if colour := colourWord(str(a["color"])); colour != "" { // often the only difference between an alert and its end
		return join(" ", "["+colour+"]", text)
	}
	return text
}

// blocks returns a list of blocks, or of their elements. Without a separator the blanks between elements count.
func blocks(v any, separator string, depth int) string {
	if depth > maxDepth {
		return ""
	}
	var parts []string
	for _, b := range objects(v) {
		parts = append(parts, block(b, depth+1))
	}
	if separator == "" {
		return strings.Join(parts, "")
	}
	return join(separator, parts...)
}

func block(b object, depth int) string {
	switch str(b["type"]) {
	case "mrkdwn", "plain_text":
		return mrkdwn(b)
	case "markdown":
		return emojize(str(b["text"]))
	case "text":
		return str(b["text"])
	case "link":
		return link(str(b["text"]), str(b["url"]))
	case "button":
		if str(b["url"]) == "" { // a button that calls an app
			return ""
		}
		return link(mrkdwn(b["text"]), str(b["url"]))
	case "image":
		return link(cmp.Or(mrkdwn(b["title"]), str(b["alt_text"])), str(b["image_url"]))
	case "emoji":
		return markup.Emojize(":" + str(b["name"]) + ":")
	case "user", "usergroup":
		return mention("@" + str(b["user_id"]) + str(b["usergroup_id"]))
	case "channel":
		return mention("#" + str(b["channel_id"]))
	case "date":
		return cmp.Or(str(b["fallback"]), str(b["timestamp"]))
	case "broadcast":
		return mention(alert)
	case "table":
		rows, _ := b["rows"].([]any)
		var lines []string
		for _, cells := range rows {
			lines = append(lines, blocks(cells, " | ", depth))
		}
		return join("\n", lines...)
	case "context":
		return blocks(b["elements"], " ", depth)
	case "rich_text_section", "rich_text_quote", "rich_text_preformatted":
		return blocks(b["elements"], "", depth)
	case "rich_text_list":
		return "- " + blocks(b["elements"], "\n- ", depth)
	}
	// This is for header, section, actions and rich_text, and shows the text of types that Slack adds.
	return join("\n", mrkdwn(b["text"]), blocks(b["fields"], "\n", depth), blocks(b["elements"], "\n", depth), blocks(b["accessory"], "\n", depth))
}

// defuse puts a blank into each @here of a line that would alert the room.
func defuse(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if search := (render.MentionSearch{Name: "here", NeedsSign: true}); search.In(line, true, nil) {
			lines[i] = atHere.ReplaceAllString(line, "$1 $2")
		}
	}
	return strings.Join(lines, "\n")
}
