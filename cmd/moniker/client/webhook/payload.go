package webhook

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/url"
	"regexp"
	"strings"

	"moniker/sshfront/text/plain"
)

const maxJSONValues = 200_000 // max number of JSON values per post, because each decoded value can use several hundred bytes

var (
	errNoPayload = errors.New(`the body must be a JSON object such as {"text":"hello"}, or a form with one as payload`)

	// completeEscape matches any JSON escape sequence except an unpaired surrogate, which would decode as U+FFFD.
	completeEscape = regexp.MustCompile(`(?i)^\\(?:[^u]|u[^d]|ud[0-7]|ud[89ab]..\\ud[c-f])`)

	// lenientEscapes match the escapes that remain in a body that is not valid JSON, in the order in which they are
	// tried. A sender that writes C:\ does not escape backslashes, so its C:\reports has no carriage return. \n
	// stays, because scripts have it in their templates. The second pattern lets a string end with a backslash.
	lenientEscapes = []*regexp.Regexp{regexp.MustCompile(`^\\(?:["/n]|u[[:xdigit:]]{4})`), regexp.MustCompile(`^\\(?:[/n]|u[[:xdigit:]]{4})`)}
)

// extractPayload returns the JSON object in a request body. The body is either JSON or a form with JSON in its
// "payload" field. The media type is ignored, because curl labels both as form data. So is the charset, because JSON is
// UTF-8.
func extractPayload(body []byte, contentType string) ([]byte, error) {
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
func extractWithEscapes(body []byte, contentType string, escapes *regexp.Regexp) ([]byte, error) {
	_, params, _ := mime.ParseMediaType(contentType)
	if params["boundary"] != "" {
		p, err := multipartPayload(multipart.NewReader(bytes.NewReader(body), params["boundary"]), escapes)
		if err != errNoPayload {
			return p, err
		}
	}
	text := decodeAndTrim(body)
	p, err := newPayload(bytes.TrimPrefix(text, []byte("payload=")), escapes) // curl -d does not URL-encode its data
	if err == nil || bytes.HasPrefix(text, []byte("{")) {
		return p, err
	}
	for field := range strings.SplitSeq(string(text), "&") {
		value, isPayload := strings.CutPrefix(field, "payload=")
		if !isPayload {
			continue
		}
		if !strings.HasPrefix(strings.TrimSpace(value), "{") || !strings.Contains(value, `"`) { // raw JSON is not URL-encoded, so its + and % are text
			value, _ = url.QueryUnescape(value)
		}
		p, err = newPayload(decodeAndTrim([]byte(value)), escapes)
		if err == nil {
			break
		}
	}
	return p, err
}

// multipartPayload reads the form field or file named "payload".
func multipartPayload(form *multipart.Reader, escapes *regexp.Regexp) ([]byte, error) {
	for {
		part, err := form.NextPart()
		if err != nil {
			return nil, errNoPayload
		}
		if part.FormName() != "payload" {
			continue
		}
		value, err := io.ReadAll(part)
		if err != nil {
			return nil, fmt.Errorf("its form is incomplete: %w", err)
		}
		return newPayload(decodeAndTrim(value), escapes)
	}
}

// decodeAndTrim converts raw to text, and trims byte order marks and white space from both ends.
func decodeAndTrim(raw []byte) []byte {
	text, _ := io.ReadAll(plain.NewReader(bytes.NewReader(raw))) // reading from memory cannot fail
	return bytes.Trim(text, "\ufeff \t\r\n")
}

// newPayload escapes the strings in text, and validates it as a JSON object.
func newPayload(text []byte, escapes *regexp.Regexp) ([]byte, error) {
	if !bytes.HasPrefix(text, []byte("{")) {
		return nil, errNoPayload
	}
	text, values := escapeStrings(text, escapes)
	if values > maxJSONValues {
		return nil, fmt.Errorf("its JSON has more than %d values", maxJSONValues)
	}
	if err := json.Unmarshal(text, new(struct{})); err != nil {
		return nil, fmt.Errorf("its JSON is invalid: %w", err)
	}
	return text, nil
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
