package chat

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"

	"moniker/sshfront/internal/words"
	"moniker/sshfront/keycode"
)

// Input methods for Chinese and Japanese type full-width signs: ／ or 、 for the slash,
// ＃ and ＠ before names. All code that reads a command uses withSlash and cutWord, so that these
// signs, blanks and quotes mean the same everywhere.

const digits = "0123456789"

// fold returns s with full-width letters, digits and signs in their usual width.
func fold(s string) string { return width.Fold.String(s) }

// withSlash returns line with a slash in front if it is a command that begins with the sign
// that an input method types for a slash. Text may begin with these signs, too. So a word must follow ／,
// and the comma 、 needs the name of a command.
func withSlash(line string) string {
	sign, size := utf8.DecodeRuneInString(line)
	if sign != '／' && sign != '、' && sign != '､' {
		return line
	}
	rest := line[size:]
	name, _ := nameAndArgs(rest)
	if sign == '／' && mayNameCommand(name) {
		return "/" + rest
	}
	if i := strings.IndexFunc(name, func(r rune) bool { return r >= utf8.RuneSelf }); i >= 0 {
		name = name[:i] // there is no blank between it and a Chinese word
	}
	if _, ok := find(name); ok || (mayNameCommand(name) && mayBePrivate(name)) {
		return "/" + rest
	}
	return line
}

// mayNameCommand reports whether a word begins with a letter and is no path.
func mayNameCommand(word string) bool {
	first, _ := utf8.DecodeRuneInString(word)
	return unicode.IsLetter(first) && !strings.Contains(word, "/")
}

// mayBePrivate reports whether an unknown command may be meant to write to one person.
func mayBePrivate(name string) bool {
	_, near := words.TypoOf(name, []string{"msg", "reply", "query"})
	return near || isPrivateSynonym(name)
}

// isPrivateSynonym reports whether other chat programs have a command of that name that
// writes to one person. It does not exist here, but its text must not be sent to a room.
func isPrivateSynonym(name string) bool {
	cmd, ok := synonym(name)
	return (ok && (cmd == "msg" || cmd == "reply")) || habitOf(name).private
}

// parse splits the line of a command into the command's name and its arguments.
func parse(line string) (name, args string) {
	return nameAndArgs(strings.TrimPrefix(withSlash(line), "/"))
}

// nameAndArgs is parse without the slash. The blank between key and a code may be missing.
func nameAndArgs(line string) (name, args string) {
	const key = "key"
	if strings.IndexFunc(line, words.IsBlank) == 0 { // as in "// set the value"
		return "", words.Trim(line)
	}
	name, args = cutWord(line)
	if len(name) > len(key) && strings.EqualFold(name[:len(key)], key) {
		code := fold(line)[len(key):]
		if _, ok := keycode.Parse(code); ok {
			return key, code
		}
	}
	return name, args
}

// cutWord splits off the first word, folded and without its quotes. A quote that is not closed stays
// in the word, so that the refusal of the word names it. The rest is as it was typed, because it may
// be text.
func cutWord(s string) (word, rest string) {
	word, rest, _ = words.Cut(s)
	return fold(word), words.Trim(rest)
}

// allWords returns the words of arguments that have no free text.
func allWords(args string) (all []string) {
	for word := ""; args != ""; all = append(all, word) {
		word, args = cutWord(args)
	}
	return all
}

// startsWith reports whether free text begins with one of some signs. Only then may a command take
// its first word, because a word in quotes belongs to the text.
func startsWith(text, signs string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return strings.ContainsAny(fold(string(r)), signs)
}

// CodeOf returns the code in "/key CODE", typed by a user who has no name yet. The slash may
// be missing if there is a blank, because no name has one.
func CodeOf(line string) (keycode.Code, bool) {
	if !Parse(line).Command && !strings.ContainsFunc(line, words.IsBlank) {
		return "", false
	}
	if name, args := parse(line); strings.EqualFold(name, "key") {
		return keycode.Parse(args)
	}
	return "", false
}
