package pubkey

import (
	"strings"
	"unicode"
)

// NamedKey is a key together with the name that precedes it on its line.
type NamedKey struct {
	Key
	Nick string
	Line int // 1-based line number in the input
}

const namedKeyFormatHint = "Each line has a nickname of one word and then a key: alice ssh-ed25519 AAAA... laptop"

// ParseNamed parses lines of the form NAME KEY. It accepts the same key formats as Parse, and skips empty lines and
// comments. A colon, comma or semicolon may follow the name. A name alone gives a zero Key, which Key.Check rejects.
// Check accepts the keys of a cert-authority line with principals.
func ParseNamed(text string) ([]NamedKey, error) {
	lines, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	var all []NamedKey
	for at := 0; at < len(lines); {
		name, keys, used, err := parseNamedEntry(lines[at:])
		if err != nil {
			err.Line = at + 1
			return nil, err
		}
		for _, k := range keys {
			k.acceptAuthority()
			k.parsedCert = nil // only a cert-authority line keeps a pair listed
			all = append(all, NamedKey{Key: k, Nick: name, Line: at + 1})
		}
		at += used
	}
	return all, nil
}

// parseNamedEntry parses the NAME KEY entry that starts at lines[0]. It returns the name, its keys and the number of
// lines consumed. It modifies lines[0] by removing the name.
func parseNamedEntry(lines []string) (name string, keys []Key, used int, err *Error) {
	line := strings.TrimSpace(lines[0])
	if line == "" || line[0] == '#' {
		return "", nil, 1, nil
	}
	name = firstWord(line)
	if name == "" || startsWithKey(line) {
		return "", nil, 0, &Error{What: "this line does not begin with a nickname", Do: formatHint(line)}
	}
	lines[0] = strings.TrimLeftFunc(line[len(name):], isNameTerminator)
	keys, used, err = parseEntry(lines)
	if err != nil {
		err.Do = formatHint(line)
	} else if len(keys) == 0 {
		keys = []Key{{}}
	}
	return name, keys, used, err
}

// formatHint shows the form that a damaged line was meant to have.
func formatHint(line string) string {
	if lower := strings.ToLower(line); strings.Contains(lower, "cert-authority") || strings.Contains(lower, "principals=") {
		return authorityLineHint
	}
	return namedKeyFormatHint
}

func isNameTerminator(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(":,;", r) }

// startsWithKey reports whether a text begins with a key or with its options.
func startsWithKey(text string) bool {
	word := firstWord(text)
	return word != "" && (keyType.MatchString(word) || mayRestrictKey(word) || fingerprintLine.MatchString(text) || strings.HasPrefix(text, beginBlock))
}

func firstWord(text string) string { return text[:strings.IndexFunc(text+" ", isNameTerminator)] }
