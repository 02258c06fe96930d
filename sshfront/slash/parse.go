package slash

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"

	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/text/words"
)

// Chinese and Japanese input methods produce full-width characters: ／ or 、 for the slash, and ＃ and ＠ before
// names. All command parsing goes through normalizeSlash and cutWord, so that these characters, spaces and quotes are
// handled consistently.

const (
	digits             = "0123456789"
	inputMethodSlashes = "／、､"  // what the slash key produces in an input method
	hitBrackets        = "[]【】" // the brackets around the number of a search hit
)

// foldWidth converts full-width letters, digits and punctuation in s to their normal width.
func foldWidth(s string) string { return width.Fold.String(s) }

// StartsWithSlash reports whether input begins with a character that the slash key produces.
func StartsWithSlash(input []byte) bool {
	sign, _ := utf8.DecodeRune(input)
	return strings.ContainsRune("/"+inputMethodSlashes, sign)
}

// normalizeSlash replaces a leading ／ or 、 from an input method with an ASCII slash if the line is a command.
// Because ordinary text can also start with these characters, ／ must be followed by a word, and 、 by a command
// name.
func normalizeSlash(line string) string {
	sign, size := utf8.DecodeRuneInString(line)
	if !strings.ContainsRune(inputMethodSlashes, sign) {
		return line
	}
	rest := line[size:]
	name, _ := splitNameAndArgs(rest)
	if sign == '／' && looksLikeCommandName(name) {
		return "/" + rest
	}
	if i := strings.IndexFunc(name, func(r rune) bool { return r >= utf8.RuneSelf }); i >= 0 {
		name = name[:i] // Chinese text follows the command name without a space
	}
	if _, ok := findCommand(name); ok || (looksLikeCommandName(name) && resemblesDirectMessageCommand(name)) {
		return "/" + rest
	}
	return line
}

// looksLikeCommandName reports whether word begins with a letter and is not a path.
func looksLikeCommandName(word string) bool {
	first, _ := utf8.DecodeRuneInString(word)
	return unicode.IsLetter(first) && !strings.Contains(word, "/")
}

// resemblesDirectMessageCommand reports whether an unknown command name may be an attempt to send a direct message. The
// text after such a name must not be posted to a room.
func resemblesDirectMessageCommand(name string) bool {
	_, isMeant := guessDirectMessageCommand(name)
	_, nearQuery := words.CorrectTypo(name, []string{"query"})
	return isMeant || nearQuery || findIRCCommandHint(name).private
}

// guessDirectMessageCommand returns the command that sends a direct message, and of which name is a typo or a synonym.
func guessDirectMessageCommand(name string) (Command, bool) {
	for _, cmd := range commandTable {
		if !cmd.sendsDirectMessage() {
			continue
		}
		if _, near := words.CorrectTypo(name, []string{cmd.Name}); near || slices.Contains(cmd.Synonyms, strings.ToLower(name)) {
			return cmd, true
		}
	}
	return Command{}, false
}

// splitCommandLine splits the line of a command into the command's name and its arguments.
func splitCommandLine(line string) (name, args string) {
	return splitNameAndArgs(strings.TrimPrefix(normalizeSlash(line), "/"))
}

// splitNameAndArgs splits a command line that has no leading slash into the name and the arguments. The space between
// "key" and a code is optional.
func splitNameAndArgs(line string) (name, args string) {
	const key = "key"
	if strings.IndexFunc(line, words.IsSpace) == 0 { // as in "// set the value"
		return "", words.Trim(line)
	}
	name, args = cutWord(line)
	if len(name) > len(key) && strings.EqualFold(name[:len(key)], key) {
		code := foldWidth(line)[len(key):]
		if _, ok := keycode.Parse(code); ok {
			return key, code
		}
	}
	return name, args
}

// cutWord splits off the first word of s, converts its full-width characters and removes its quotes. An unclosed
// quote stays in the word, so that the user sees the quote in an error message. The rest of s is not converted,
// because it may be free text.
func cutWord(s string) (word, rest string) {
	word, rest, _ = words.Cut(s)
	return foldWidth(word), words.Trim(rest)
}

// splitWords splits arguments that contain no free text into normalized words.
func splitWords(args string) (all []string) {
	for word := ""; args != ""; all = append(all, word) {
		word, args = cutWord(args)
	}
	return all
}

// startsWithAny reports whether text begins with one of chars or its full-width form. Commands use it to detect an
// argument, such as #room, before free text. They check the raw text, because a first word in quotes is not an
// argument.
func startsWithAny(text, chars string) bool {
	r, _ := utf8.DecodeRuneInString(text)
	return strings.ContainsAny(foldWidth(string(r)), chars)
}

// ParseKeyCode extracts the code from "/key CODE", typed by a user who has no nickname yet. The form "key CODE" is
// accepted too, because a line with a space cannot be mistaken for a nickname.
func ParseKeyCode(line string) (keycode.Code, bool) {
	if !Parse(line).Command && !strings.ContainsFunc(line, words.IsSpace) {
		return "", false
	}
	if name, args := splitCommandLine(line); strings.EqualFold(name, "key") {
		return keycode.Parse(args)
	}
	return "", false
}
