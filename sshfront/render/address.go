package render

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/markup"
	"moniker/sshfront/nick"
)

// addressSpans returns the links, paths, e-mail addresses and hosts with a port in a text, in order.
// known reports whether a user has a name, so that bob/alice is no path.
func addressSpans(text string, known func(string) bool) (all []markup.Span) {
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRuneInString(text[at:])
		if !inAddress(r) {
			at += size
			continue
		}
		n := len(text[at:]) - len(strings.TrimLeftFunc(text[at:], inAddress))
		from, to := linkStart(text[at:at+n]), 0
		if from >= 0 {
			n = from + linkLen(text[at+from:])
			to = n
		} else {
			from, to = addressIn(text[at:at+n], known)
		}
		if from < to {
			all = append(all, markup.Span{From: at + from, To: at + to})
		}
		at += n
	}
	return all
}

// inAddress reports whether r is common in paths and addresses.
func inAddress(r rune) bool { return inWord(r) || strings.ContainsRune(`/\@:.-_~+=%`, r) }

// linkStart returns where a link begins in a word, or -1.
func linkStart(word string) int {
	if i := strings.Index(word, "://"); i > 0 {
		return len(strings.TrimRightFunc(word[:i], isASCIILetter))
	}
	if i := strings.Index(word, "www."); i >= 0 && !isASCIILetter(lastRune(word[:i])) && inWord(firstRune(word[i+len("www."):])) {
		return i
	}
	return -1
}

// linkLen returns the length of the link at the start of s. It ends at a blank, a quote, Chinese
// punctuation, or a bracket that it has not opened.
func linkLen(s string) int {
	depth := 0
	for i, r := range s {
		switch r {
		case '(', '[':
			depth++
		case ')', ']':
			depth--
		}
		if depth < 0 || unicode.IsSpace(r) || strings.ContainsRune(`"<>`+"`", r) || r >= utf8.RuneSelf && !inWord(r) {
			return i
		}
	}
	return len(s)
}

// addressIn returns the part of a word that is a path, an e-mail address or a host with a port. Chinese
// text can touch it, and is left out where its end is clear.
func addressIn(word string, known func(string) bool) (from, to int) {
	trimmed := strings.TrimRight(word, ".:")
	if label, rest, ok := strings.Cut(trimmed, ":"); ok && !strings.ContainsAny(label, `/\@.`) && !strings.HasPrefix(rest, "/") {
		if isPort(rest) {
			return 0, len(word)
		}
		from = len(label) + 1 // as in "bob:see/this"
	}
	rest := trimmed[from:]
	if !isPath(rest, known) && !hasHost(rest) {
		return 0, 0
	}
	to = len(word)
	first := strings.IndexAny(rest, `/\@`)
	if !hasHost(rest) { // any @ is that of a mention
		first = strings.IndexAny(rest, `/\`)
	}
	start := len(strings.TrimRightFunc(rest[:first], isSpaced)) // in 请小青看src/main.go, the path begins at src
	if start < first || rest[first] != '@' && isASCIILetter(firstRune(rest[first+1:])) {
		from += start
	}
	if last := strings.LastIndexAny(word, `/\@`); isASCIILetter(firstRune(word[last+1:])) { // and it ends at go
		to -= len(strings.TrimLeftFunc(word[last+1:], isSpaced))
	}
	return from, to
}

// isPath reports whether a word has slashes, and is no list of users such as bob/alice.
func isPath(word string, known func(string) bool) bool {
	if strings.Contains(word, `\`) {
		return true
	}
	if !strings.Contains(word, "/") {
		return false
	}
	parts := strings.Split(word, "/")
	for i, part := range parts {
		if !isListed(strings.TrimPrefix(part, "@"), i == 0, i == len(parts)-1, known) {
			return true
		}
	}
	return false
}

// isListed reports whether a part of a list is a name. Text without blanks may lead up to the first
// part, and follow the last.
func isListed(part string, first, last bool, known func(string) bool) bool {
	for i, r := range part {
		if i == 0 || isSpaced(r) && isSpaced(lastRune(part[:i])) {
			continue
		}
		if first && len(part)-i <= nick.MaxBytes && known(strings.TrimPrefix(part[i:], "@")) || last && i <= nick.MaxBytes && known(part[:i]) {
			return true
		}
	}
	return part != "" && known(part)
}

// hasHost reports whether a word has the form user@host. In 请@bob, the sign is that of a mention.
func hasHost(word string) bool {
	for {
		user, host, ok := strings.Cut(word, "@")
		if !ok {
			return false
		}
		host = host[:len(host)-len(strings.TrimLeftFunc(host, func(r rune) bool { return isSpaced(r) && (inWord(r) || joinsName(r)) }))]
		if r := lastRune(user); host != "" && inWord(r) && (isSpaced(r) || strings.Contains(strings.Trim(host, "."), ".")) {
			return true
		}
		word = word[len(user)+1:]
	}
}

func isPort(s string) bool { return len(s) >= 2 && len(s) <= 5 && strings.Trim(s, "0123456789") == "" }

func isASCIILetter(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }

func isSpaced(r rune) bool { return scriptOf(r) == spaced }
