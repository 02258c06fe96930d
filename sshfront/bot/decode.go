package bot

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/fsm/bot"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/record"
)

// maxIgnored is how many ignored fields an answer names.
const maxIgnored = 8

const oneObject = `A request is one JSON object on one line, such as jq -c writes.`

// field is a field of an object that a bot sends.
type field struct {
	name string
	into any    // what it is decoded into
	is   string // what its value must be
}

const (
	aString  = "a string"
	aBool    = "true or false, without quotes"
	aNumber  = "a whole number"
	anEvent  = `the id of an event, such as "1042-1"`
	aMessage = `the id of a message, such as "1042-1"`
	aTime    = `a time such as "2026-03-05T10:30:00Z"`
)

// fields lists the fields of all requests. Commands are decoded into offered.
func (r *request) fields(offered any) []field {
	return []field{
		{"do", (*word)(&r.Do), aString},
		{"id", &r.ID, "a string or a number"},
		{"version", &r.Version, "a number"},
		{"after", &r.After, anEvent},
		{"person", &r.Person, aBool},
		{"room", (*word)(&r.Room), aString},
		{"to", (*word)(&r.To), aString},
		{"to_owner", (*word)(&r.ToOwner), aString},
		{"text", &r.Text, aString},
		{"emote", &r.Emote, aBool},
		{"verbatim", &r.Verbatim, aBool},
		{"reply_to", &r.ReplyTo, aMessage},
		{"of", &r.Of, aMessage},
		{"nick", (*word)(&r.Nick), aString},
		{"owner", (*word)(&r.Owner), aString},
		{"reason", &r.Reason, aString},
		{"for_ms", &r.For, aNumber},
		{"before", &r.Before, anEvent},
		{"since", &r.Since, aTime},
		{"until", &r.Until, aTime},
		{"limit", &r.Limit, aNumber},
		{"first", &r.First, aBool},
		{"joined", &r.Joined, aBool},
		{"page", &r.Page, aString},
		{"bot", &r.Bot, aBool},
		{"commands", offered, "a list of objects"},
	}
}

func (c *command) fields() []field {
	return []field{{"name", (*word)(&c.Name), aString}, {"usage", &c.Usage, aString}, {"help", &c.Help, aString}}
}

// word is a name without the blanks or the line end that a shell variable may have around it.
type word string

// UnmarshalText implements encoding.TextUnmarshaler.
func (w *word) UnmarshalText(text []byte) error {
	*w = word(words.Trim(string(text)))
	return nil
}

// timeText is a time for package when: a string, or a number such as time_us.
type timeText string

// UnmarshalJSON implements json.Unmarshaler.
func (t *timeText) UnmarshalJSON(data []byte) error {
	var at record.Time
	if json.Unmarshal(data, &at) == nil && at == 0 { // the zero time of some languages is no bound
		return nil
	}
	if data[0] == '"' {
		return json.Unmarshal(data, (*string)(t))
	}
	return json.Unmarshal(data, (*json.Number)(t))
}

// requestID is the id of a request: a string, a number, or none. The answer has it in the same form.
type requestID struct {
	text   string
	number bool
}

// UnmarshalJSON implements json.Unmarshaler.
func (id *requestID) UnmarshalJSON(data []byte) error {
	if data[0] == '-' || (data[0] >= '0' && data[0] <= '9') {
		*id = requestID{string(data), true}
		return nil
	}
	return json.Unmarshal(data, &id.text)
}

// MarshalJSON implements json.Marshaler.
func (id requestID) MarshalJSON() ([]byte, error) {
	if id.number {
		return []byte(id.text), nil
	}
	return json.Marshal(id.text)
}

// parse decodes a line. The request has its id also if there is an error in another field.
func parse(line []byte) (in input) {
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal(line, new(json.RawMessage)), &syntax) {
		return input{err: syntaxError(line, int(syntax.Offset))}
	}
	if line[0] != '{' {
		return input{err: errors.New("The line is not an object. " + oneObject)}
	}
	r := &in.request
	var offered [bot.MaxCommands + 1]json.RawMessage // one more is enough to refuse them, and the decoder skips the rest
	fields := r.fields(&offered)
	_, _ = new(request).decode(line, fields[:1]) // do decides which other fields count
	k := kindOf(r.Do)
	for i, f := range fields {
		if !k.takes(f.name) {
			fields[i].into = new(json.RawMessage)
		}
	}
	given, err := r.decode(line, fields)
	for _, f := range given {
		if !k.takes(f.name) || (f.name == "to_owner" && r.To == "" && r.Room != "") {
			r.ignore(f.name)
		}
	}
	for i := 0; err == nil && i < len(offered) && offered[i] != nil; i++ {
		r.Commands = append(r.Commands, command{})
		if offered[i][0] != '{' {
			err = errors.New("The field commands must be a list of objects.")
		} else {
			_, err = r.decode(offered[i], r.Commands[i].fields())
		}
	}
	in.err = err
	if !utf8.Valid(line) {
		in.err = errors.New("The line is not UTF-8 text.")
	}
	return in
}

// syntaxError returns the error for a line of which read bytes could be read.
func syntaxError(line []byte, read int) error {
	var first json.RawMessage
	switch err := json.NewDecoder(bytes.NewReader(line)).Decode(&first); {
	case err == nil && first[0] == '{':
		return errors.New("The line has more after its object. " + oneObject)
	case line[0] != '{':
		return errors.New("The line is not an object. " + oneObject)
	case !errors.As(err, new(*json.SyntaxError)):
		return errors.New("The line ends before its object does. " + oneObject)
	case line[read-1] < ' ':
		return fmt.Errorf(`Byte %d of the line is a control character, which JSON writes as \u%04x.`, read, line[read-1])
	}
	return fmt.Errorf("The line is not JSON from byte %d on: %#.20q.", read, line[read-1:])
}

// decode decodes a valid JSON object into fields, and returns those that have a value. Their names may be
// written as toOwner or To-Owner, too. Other fields are ignored, so that a bot can send them to older nodes.
func (r *request) decode(object []byte, fields []field) (given []field, err error) {
	fold := func(name string) string {
		return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", ""))
	}
	values := make([]json.RawMessage, len(fields))
	d := json.NewDecoder(bytes.NewReader(object))
	d.Token() // its {
	for d.More() {
		key, _ := d.Token()
		name, _ := key.(string)
		var value json.RawMessage
		if d.Decode(&value) != nil {
			break
		}
		empty := slices.Contains([]string{`null`, `""`, `false`, `0`, `[]`}, string(value))
		folded := fold(name)
		switch i := slices.IndexFunc(fields, func(f field) bool { return fold(f.name) == folded }); {
		case i < 0 && string(value) != `null`:
			r.ignore(name)
		case i < 0, bytes.Equal(values[i], value):
		case values[i] != nil:
			err = cmp.Or(err, fmt.Errorf("The field %s is given twice with different values.", fields[i].name))
		default:
			values[i] = value
			if (!empty || fields[i].is != aTime) && json.Unmarshal(value, fields[i].into) != nil {
				err = cmp.Or(err, fmt.Errorf("The field %s must be %s.", fields[i].name, fields[i].is))
			} else if !empty { // some languages send all fields with each request
				given = append(given, fields[i])
			}
		}
	}
	return given, err
}

// ignore records a field that has no effect, for the answer.
func (r *request) ignore(name string) {
	name = fmt.Sprintf("%.40s", name)
	if len(r.ignored) < maxIgnored && !slices.Contains(r.ignored, name) {
		r.ignored = append(r.ignored, name)
	}
}

// explain adds the ignored fields to the text of a refusal, because a misspelled one is a likely cause.
func (r *request) explain(text string) string {
	if len(r.ignored) == 0 {
		return text
	}
	return text + " These fields were ignored: " + strings.Join(r.ignored, ", ") + "."
}
