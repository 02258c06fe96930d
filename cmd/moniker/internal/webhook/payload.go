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

const maxJSONValues = 200_000 // max number of JSON values per post, because each decoded value can use several hundred bytes

var (
	errNoPayload = errors.New(`the body must be a JSON object such as {"text":"hello"}, or a form with one as payload`)

	// completeEscape matches any JSON escape sequence except an unpaired surrogate, which would decode as U+FFFD.
	completeEscape = regexp.MustCompile(`(?i)^\\(?:[^u]|u[^d]|ud[0-7]|ud[89ab]..\\ud[c-f])`)

	// lenientEscapes match the escapes that remain in a body that is not valid JSON, in the order in which they are
	// tried. A sender that writes C:\ does not escape backslashes, so its C:\reports has no carriage return, which
	// would erase the line. \n stays, because scripts have it in their templates. The second pattern lets a string end
	// with a backslash.
	lenientEscapes = []*regexp.Regexp{regexp.MustCompile(`^\\(?:["/n]|u[[:xdigit:]]{4})`), regexp.MustCompile(`^\\(?:[/n]|u[[:xdigit:]]{4})`)}
)

// payload is the JSON object of a post.
type payload struct {
	json           []byte // valid JSON in UTF-8
	charsetGuessed bool   // some bytes were not valid in their charset
}

// extractPayload returns the JSON object in a request body. The body is either JSON or a form with JSON in its
// "payload" field. The media type is ignored, because curl labels both as form data.
func extractPayload(body []byte, contentType string) (payload, error) {
	p, err := extractWithEscapes(body, contentType, completeEscape)
	if errors.As(err, new(*json.SyntaxError)) {
		for _, escapes := range lenientEscapes {
			if p, err := extractWithEscapes(body, contentType, escapes); err == nil {
				return p, nil
			}
		}
	}
	return p, err
}

// extractWithEscapes returns the JSON object in a request body. A backslash is text unless escapes matches there.
func extractWithEscapes(body []byte, contentType string, escapes *regexp.Regexp) (payload, error) {
	_, params, _ := mime.ParseMediaType(contentType)
	if params["boundary"] != "" {
		p, err := multipartPayload(multipart.NewReader(bytes.NewReader(body), params["boundary"]), params["charset"], escapes)
		if err != errNoPayload {
			return p, err
		}
	}
	text := decodeAndTrim(body)
	p, err := newPayload(bytes.TrimPrefix(text, []byte("payload=")), params["charset"], escapes) // curl -d does not URL-encode its data
	if err == nil || bytes.HasPrefix(text, []byte("{")) {
		return p, err
	}
	form, _ := url.ParseQuery(strings.ReplaceAll(string(text), ";", "%3B")) // ParseQuery would drop a field that contains a semicolon
	for _, value := range form["payload"] {
		p, err = newPayload(decodeAndTrim([]byte(value)), params["charset"], escapes)
		if err == nil {
			break
		}
	}
	return p, err
}

// multipartPayload reads the form field or file named "payload". It uses charsetName unless the part declares its own
// charset.
func multipartPayload(form *multipart.Reader, charsetName string, escapes *regexp.Regexp) (payload, error) {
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
		return newPayload(decodeAndTrim(value), cmp.Or(params["charset"], charsetName), escapes)
	}
}

// decodeAndTrim converts UTF-16 to UTF-8, and trims byte order marks and white space from both ends. It does not
// convert other charsets.
func decodeAndTrim(raw []byte) []byte {
	var d charset.Decoder
	return bytes.Trim(slices.Concat(d.Decode(raw), d.End()), "\ufeff \t\r\n")
}

// newPayload converts raw to UTF-8 and validates it as a JSON object. The input must have passed through
// decodeAndTrim. charsetName may be empty.
func newPayload(raw []byte, charsetName string, escapes *regexp.Regexp) (payload, error) {
	if !bytes.HasPrefix(raw, []byte("{")) {
		return payload{}, errNoPayload
	}
	text, guessed := toUTF8(raw, charsetName)
	text, values := escapeStrings(text, escapes)
	if values > maxJSONValues {
		return payload{}, fmt.Errorf("its JSON has more than %d values", maxJSONValues)
	}
	if err := json.Unmarshal(text, new(struct{})); err != nil {
		if charsetName != "" { // retry without the charset, because a wrong one can consume a backslash as part of a multi-byte character
			return newPayload(raw, "", escapes)
		}
		return payload{}, fmt.Errorf("its JSON is invalid: %w", err)
	}
	return payload{text, guessed}, nil
}

// toUTF8 converts text from the named charset to UTF-8. Without a usable charset it assumes UTF-8 and decodes invalid
// bytes as Windows-1252, because an alert with a wrong character is better than no alert.
func toUTF8(text []byte, charsetName string) (converted []byte, guessed bool) {
	if named, err := htmlindex.Get(charsetName); err == nil {
		name, _ := htmlindex.Name(named)
		_, singleByte := named.(*charmap.Charmap)
		// Decide whether to ignore the declared charset. UTF-16 is ignored because decodeAndTrim has already
		// converted it. A single-byte charset is ignored if the text is valid UTF-8, because some libraries declare
		// their default charset regardless of what they send.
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

// escapeStrings escapes the raw control characters that scripts leave in JSON strings. It also escapes each backslash
// at which escapes does not match. The second result is an upper bound on the number of values in the object.
func escapeStrings(text []byte, escapes *regexp.Regexp) (escaped []byte, values int) {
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
			if escape := escapes.Find(text[i:min(len(text), i+len(`\ud83d\ude00`))]); escape != nil {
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
