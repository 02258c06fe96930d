package webhook

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"

	"moniker/sshfront/charset"
)

const maxValues = 200_000 // in the JSON of a post; each can take some hundred bytes when it is decoded

var (
	errNoPayload = errors.New(`the body must be a JSON object such as {"text":"hello"}, or a form with one as payload`)

	// wholeEscape matches an escape of JSON, unless it is half of a surrogate pair.
	wholeEscape = regexp.MustCompile(`(?i)^\\(?:[^u]|u[^d]|ud[0-7]|ud[89ab]..\\ud[c-f])`)
)

// payload is the JSON object of a post.
type payload struct {
	json    []byte // valid, and in UTF-8
	guessed bool   // some bytes were not valid in their charset
}

// findPayload takes a body that is JSON, or a form with JSON in its field payload. It ignores the media type, because
// curl calls both a form.
func findPayload(body []byte, contentType string) (payload, error) {
	_, params, _ := mime.ParseMediaType(contentType)
	if params["boundary"] != "" {
		p, err := multipartPayload(multipart.NewReader(bytes.NewReader(body), params["boundary"]), params["charset"])
		if err != errNoPayload {
			return p, err
		}
	}
	text := trimmedText(body)
	p, err := newPayload(bytes.TrimPrefix(text, []byte("payload=")), params["charset"]) // curl -d does not encode
	if err == nil || bytes.HasPrefix(text, []byte("{")) {
		return p, err
	}
	form, _ := url.ParseQuery(strings.ReplaceAll(string(text), ";", "%3B")) // it would drop a field with a semicolon
	for _, value := range form["payload"] {
		p, err = newPayload(trimmedText([]byte(value)), params["charset"])
		if err == nil {
			break
		}
	}
	return p, err
}

// multipartPayload reads the field or file named payload. label names its charset, unless the part names one itself.
func multipartPayload(form *multipart.Reader, label string) (payload, error) {
	for {
		part, err := form.NextPart()
		if err != nil {
			return payload{}, errNoPayload
		}
		if part.FormName() != "payload" {
			continue
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return payload{}, fmt.Errorf("its form is incomplete: %w", err)
		}
		_, params, _ := mime.ParseMediaType(part.Header.Get("Content-Type"))
		return newPayload(trimmedText(value), cmp.Or(params["charset"], label))
	}
}

// trimmedText converts UTF-16 to UTF-8, and removes byte-order marks and blanks at both ends. Other charsets stay.
func trimmedText(raw []byte) []byte {
	var d charset.Decoder
	return bytes.Trim(slices.Concat(d.Decode(raw), d.End()), "\ufeff \t\r\n")
}

// newPayload converts and checks a result of trimmedText. label names its charset, and may be empty.
func newPayload(raw []byte, label string) (payload, error) {
	if !bytes.HasPrefix(raw, []byte("{")) {
		return payload{}, errNoPayload
	}
	text, guessed := toUTF8(raw, label)
	text, values := escapeStrings(text)
	if values > maxValues {
		return payload{}, fmt.Errorf("its JSON has more than %d values", maxValues)
	}
	if err := json.Unmarshal(text, new(struct{})); err != nil {
		if label != "" { // a wrong charset can take a backslash for part of a letter
			return newPayload(raw, "")
		}
		return payload{}, fmt.Errorf("its JSON is invalid: %w", err)
	}
	return payload{text, guessed}, nil
}

// toUTF8 converts a text from the charset that label names, or else takes it for UTF-8. It guesses that bytes which
// fit neither are Windows-1252, because an alert with a wrong letter is better than none.
func toUTF8(text []byte, label string) (converted []byte, guessed bool) {
	if named, err := htmlindex.Get(label); err == nil {
		name, _ := htmlindex.Name(named)
		_, singleByte := named.(*charmap.Charmap)
		// trimmedText has converted UTF-16. Some libraries name their default charset whatever they send.
		isUTF8 := strings.HasPrefix(name, "utf-") || (singleByte && utf8.Valid(text))
		if !isUTF8 {
			converted, err = named.NewDecoder().Bytes(text)
			damaged := err != nil || bytes.ContainsRune(converted, utf8.RuneError)
			if !damaged || !utf8.Valid(text) {
				return converted, damaged
			}
		}
	}
	converted = make([]byte, 0, len(text))
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			r, guessed = charmap.Windows1252.DecodeByte(text[0]), true
		}
		converted = utf8.AppendRune(converted, r)
		text = text[size:]
	}
	return converted, guessed
}

// escapeStrings escapes the control characters that scripts leave in the strings of JSON. It also escapes half of a
// surrogate pair, which would become U+FFFD. values is at least the number of values within the object.
func escapeStrings(text []byte) (escaped []byte, values int) {
	const hex = "0123456789abcdef"
	escaped = make([]byte, 0, len(text))
	inString := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '"':
			inString = !inString
		case !inString:
			if c == '{' || c == '[' || c == ',' {
				values++
			}
		case c < ' ':
			escaped = append(escaped, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
			continue
		case c == '\\':
			if escape := wholeEscape.Find(text[i:min(len(text), i+len(`\ud83d\ude00`))]); escape != nil {
				escaped = append(escaped, escape...)
				i += len(escape) - 1
				continue
			}
			escaped = append(escaped, '\\')
		}
		escaped = append(escaped, c)
	}
	return escaped, values
}
