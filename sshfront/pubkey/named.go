package pubkey

import (
	"strings"
	"unicode"
)

// NamedKey is a key with the word that stands before it.
type NamedKey struct {
	Key
	Name string
	Line int // of the input; counts from 1
}

const namedForm = "Each line has a name of one word and then a key: alice ssh-ed25519 AAAA... laptop"

// ParseNamed returns the keys in a text whose lines have the form NAME KEY. It takes the forms of keys that Parse
// takes, and skips the same lines. A colon, comma or semicolon may follow the name.
func ParseNamed(text string) ([]NamedKey, error) {
	lines, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	var all []NamedKey
	for at := 0; at < len(lines); {
		name, keys, used, err := nextNamed(lines[at:])
		if err != nil {
			err.Line = at + 1
			return nil, err
		}
		for _, k := range keys {
			all = append(all, NamedKey{Key: k, Name: name, Line: at + 1})
		}
		at += used
	}
	return all, nil
}

// nextNamed cuts the name off the first line. It returns the name, its keys, and how many lines they take.
func nextNamed(lines []string) (name string, keys []Key, used int, err *Error) {
	line := strings.TrimSpace(lines[0])
	if line == "" || line[0] == '#' {
		return "", nil, 1, nil
	}
	name = firstWord(line)
	if name == "" || beginsKey(line) {
		return "", nil, 0, &Error{What: "this line does not begin with a name", Do: namedForm}
	}
	lines[0] = strings.TrimLeftFunc(line[len(name):], endsName)
	keys, used, err = next(lines)
	switch {
	case err == nil && len(keys) == 0:
		err = &Error{What: "this line has no key", Do: namedForm}
	case err != nil && !beginsKey(lines[0]): // such as the second word of a name
		err.Do = namedForm
	}
	return name, keys, used, err
}

func endsName(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(":,;", r) }

// beginsKey reports whether a text begins with a key or with its options.
func beginsKey(text string) bool {
	word := firstWord(text)
	return word != "" && (keyType.MatchString(word) || mayLimit(word) || printLine.MatchString(text) || strings.HasPrefix(text, beginBlock))
}

func firstWord(text string) string { return text[:strings.IndexFunc(text+" ", endsName)] }
