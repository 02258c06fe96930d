package webhook

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"moniker/sshfront/charset"
	"moniker/sshfront/plain"
	"moniker/sshfront/render"
	"moniker/sshfront/safe"
)

const (
	maxDepth = 8      // of blocks within blocks; Slack has four levels
	alert    = "\x00" // stands for an @here that the sender has asked for, because no result of str has it
)

var (
	// Senders such as Alertmanager do not escape < and >, so all else between them stays.
	reference = regexp.MustCompile(`<([a-zA-Z][\w+.-]*://[^<>|\s]*|(?:mailto:|[@#]|!subteam\^)[^<>|\s]+|!date\^[^<>|\n]+|!here|!channel|!everyone)(?:\|([^<>]*))?>`)
	entities  = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">")
	atHere    = regexp.MustCompile(`(?i)([@＠])([hｈ][eｅ][rｒ][eｅ])`)
)

// translate returns the channel and the text of a body. The text is not blank.
func translate(body []byte) (channel, text string, _ error) {
	m, err := decode(body)
	if err != nil {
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
	return channel, strings.ReplaceAll(defuse(text), alert, "@here"), nil
}

// object is a JSON object. It is no struct, because senders get the types of fields wrong.
type object = map[string]any

// decode reads JSON, or a form with JSON in its field payload. It ignores the content type, because curl calls both a form.
func decode(body []byte) (m object, _ error) {
	var encoding charset.Decoder
	body = bytes.Trim(slices.Concat(encoding.Decode(body), encoding.End()), "\ufeff \t\r\n")
	if !bytes.HasPrefix(body, []byte("{")) {
		form, _ := url.ParseQuery(string(body))
		if raw, is := bytes.CutPrefix(body, []byte("payload=")); is && json.Valid(raw) { // curl -d does not encode
			body = raw
		} else {
			body = []byte(form.Get("payload"))
		}
	}
	body = bytes.TrimLeft(body, "\ufeff \t\r\n")
	if !bytes.HasPrefix(body, []byte("{")) {
		return nil, errors.New(`the body must be a JSON object such as {"text":"hello"}, or a form with one as payload`)
	}
	if err := json.Unmarshal(body, new(json.RawMessage)); err != nil { // a Decoder would ignore what follows the object
		return nil, fmt.Errorf("its JSON is invalid: %w", err)
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	err := d.Decode(&m)
	return m, err
}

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

// mrkdwn returns a string or a text object with its references and entities resolved.
func mrkdwn(v any) string {
	if o, is := v.(object); is {
		v = o["text"]
		if o["type"] == "plain_text" {
			return entities.Replace(str(v))
		}
	}
	return entities.Replace(reference.ReplaceAllStringFunc(str(v), func(found string) string {
		target, label, _ := strings.Cut(found[1:len(found)-1], "|")
		switch sign := target[:1]; {
		case sign == "@", sign == "#":
			return sign + strings.TrimPrefix(cmp.Or(label, target), sign)
		case strings.HasPrefix(target, "!subteam^"):
			return "@" + strings.TrimPrefix(cmp.Or(label, target[len("!subteam^"):]), "@")
		case strings.HasPrefix(target, "!date^"):
			return cmp.Or(label, found)
		case sign == "!":
			return alert
		}
		return link(label, strings.TrimPrefix(target, "mailto:"))
	}))
}

func link(label, target string) string {
	if label == "" || target == "" || label == target {
		return cmp.Or(label, target)
	}
	return strings.TrimRight(label, " \n") + " (" + target + ")"
}

// join joins the parts that are not blank.
func join(separator string, parts ...string) string {
	parts = slices.DeleteFunc(parts, func(s string) bool { return strings.TrimSpace(s) == "" })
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
	return join("\n", cmp.Or(join("\n", lines...), mrkdwn(a["fallback"])), mrkdwn(a["footer"]))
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
	case "text", "markdown":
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
		return ":" + str(b["name"]) + ":"
	case "user", "usergroup":
		return "@" + str(b["user_id"]) + str(b["usergroup_id"])
	case "channel":
		return "#" + str(b["channel_id"])
	case "date":
		return cmp.Or(str(b["fallback"]), str(b["timestamp"]))
	case "broadcast":
		return alert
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
