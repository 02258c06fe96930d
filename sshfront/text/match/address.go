package match

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/nick"
)

// addressSpans returns two sorted lists of byte ranges in text. The first list holds the links. The second holds the
// paths, e-mail addresses and host:port pairs. The isNickname callback recognizes existing nicknames, so that
// bob/alice is not mistaken for a path.
func addressSpans(text string, isNickname func(string) bool) (links, others []markup.Span) {
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRuneInString(text[at:])
		if !isAddressRune(r) {
			at += size
			continue
		}
		n := len(text[at:]) - len(strings.TrimLeftFunc(text[at:], isAddressRune))
		if from := linkStart(text[at : at+n]); from >= 0 {
			n = from + linkLen(text[at+from:])
			links = append(links, markup.Span{From: at + from, To: at + n})
		} else if from, to := findAddressInWord(text[at:at+n], isNickname); from < to {
			if to == n {
				n += len(querySuffix.FindString(text[at+n:]))
				to = n
			}
			others = append(others, markup.Span{From: at + from, To: at + to})
		}
		at += n
	}
	return links, others
}

var (
	querySuffix = regexp.MustCompile(`^[?#]\w[\w=&%+./#-]*`) // the query or fragment of a URL that has no scheme
	domain      = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*\.[A-Za-z]{2,}`)
)

// isAtSignPartOfAddress reports whether an @nickname is really part of an address, as in @bob@social.example,
// social.example/@bob or root@bob:/srv. An existing nickname is never treated as a domain.
func (o occurrence) isAtSignPartOfAddress(isNickname func(string) bool) bool {
	const maxContext = 100 // number of bytes examined before and after the nickname
	isHost := func(s string) bool { return s != "" && !isNickname(s) }
	if rest, is := strings.CutPrefix(o.after, "@"); is && isHost(domain.FindString(rest[:min(len(rest), maxContext)])) {
		return true
	}
	lead := strings.TrimSuffix(o.before[max(0, len(o.before)-maxContext):], "@")
	lead = lead[len(strings.TrimRightFunc(lead, func(r rune) bool { return r < utf8.RuneSelf && isAddressRune(r) })):]
	host := domain.FindString(lead)
	return (strings.HasPrefix(lead[len(host):], "/") && isHost(host)) || (isWordRune(lastRune(lead)) && strings.HasPrefix(o.after, ":/"))
}

// isAddressRune reports whether r is common in paths and addresses.
func isAddressRune(r rune) bool { return isWordRune(r) || strings.ContainsRune(`/\@:.-_~+=%`, r) }

// linkStart returns where a link begins in a word, or -1.
func linkStart(word string) int {
	if i := strings.Index(word, "://"); i > 0 {
		return len(strings.TrimRightFunc(word[:i], isASCIILetter))
	}
	if i := strings.Index(word, "www."); i >= 0 && !isASCIILetter(lastRune(word[:i])) && isWordRune(firstRune(word[i+len("www."):])) {
		return i
	}
	return -1
}

// linkLen returns the length of the link at the start of s. The link ends at whitespace, a quote, Chinese punctuation
// or an unmatched closing bracket.
func linkLen(s string) int {
	depth := 0
	for i, r := range s {
		switch r {
		case '(', '[':
			depth++
		case ')', ']':
			depth--
		}
		if depth < 0 || unicode.IsSpace(r) || strings.ContainsRune(`"<>`+"`", r) || (r >= utf8.RuneSelf && !isWordRune(r)) {
			return i
		}
	}
	return len(s)
}

// findAddressInWord returns the byte range of the path, e-mail address or host:port pair in word. Adjacent Chinese
// text is excluded from the range if the boundary is unambiguous.
func findAddressInWord(word string, isNickname func(string) bool) (from, to int) {
	trimmed := strings.TrimRight(word, `.:\`)
	if label, rest, ok := strings.Cut(trimmed, ":"); ok && !strings.ContainsAny(label, `/\@.`) {
		if isPort(rest) {
			return 0, len(word)
		}
		from = len(label) + 1 // skip a leading label, such as "bob:" in "bob:see/this"
	}
	rest := trimmed[from:]
	if !isPath(rest, isNickname) && !isUserAtHost(rest) {
		return 0, 0
	}
	to = len(word)
	first := strings.IndexAny(rest, `/\@`)
	if !isUserAtHost(rest) { // the word is not of the form user@host, so an @ in it starts a mention
		first = strings.IndexAny(rest, `/\`)
	}
	start := len(strings.TrimRightFunc(rest[:first], scriptUsesWordSpaces)) // in 请小青看src/main.go, the path begins at src
	if start < first || (rest[first] != '@' && isASCIILetter(firstRune(rest[first+1:]))) {
		from += start
	}
	if last := strings.LastIndexAny(word, `/\@`); isASCIILetter(firstRune(word[last+1:])) { // exclude Chinese text that follows the path
		to -= len(strings.TrimLeftFunc(word[last+1:], scriptUsesWordSpaces))
	}
	return from, to
}

// isPath reports whether word looks like a file path. A path contains slashes or backslashes. Nickname lists such as
// bob/alice, the abbreviation w/bob, and Chinese alternatives such as 是/否 are not paths.
func isPath(word string, isNickname func(string) bool) bool {
	if strings.Contains(word, `\`) {
		return true
	}
	parts := strings.Split(strings.TrimPrefix(word, "w/"), "/")
	isAlternatives := true
	for i := 1; i < len(parts); i++ {
		isAlternatives = isAlternatives && !scriptUsesWordSpaces(lastRune(parts[i-1])) && !scriptUsesWordSpaces(firstRune(parts[i]))
	}
	if isAlternatives { // Chinese alternatives such as 是/否 are not a path; a word without a slash also takes this branch
		return false
	}
	for i, part := range parts {
		if !isNicknameListItem(strings.TrimPrefix(part, "@"), i == 0, i == len(parts)-1, isNickname) {
			return true
		}
	}
	return false
}

// isNicknameListItem reports whether one item of a slash-separated list is a nickname. Text in a script without
// spaces, such as Chinese, may directly precede the first item and follow the last item.
func isNicknameListItem(part string, first, last bool, isNickname func(string) bool) bool {
	for i, r := range part {
		if i == 0 || (scriptUsesWordSpaces(r) && scriptUsesWordSpaces(lastRune(part[:i]))) {
			continue
		}
		if (first && len(part)-i <= nick.MaxBytes && isNickname(strings.TrimPrefix(part[i:], "@"))) || (last && i <= nick.MaxBytes && isNickname(part[:i])) {
			return true
		}
	}
	return part != "" && isNickname(part)
}

// isUserAtHost reports whether word has the form user@host. It returns false for 请@bob, where the @ starts a
// mention.
func isUserAtHost(word string) bool {
	for {
		user, host, ok := strings.Cut(word, "@")
		if !ok {
			return false
		}
		host = host[:len(host)-len(strings.TrimLeftFunc(host, func(r rune) bool { return scriptUsesWordSpaces(r) && (isWordRune(r) || isNicknameSeparator(r)) }))]
		if r := lastRune(user); host != "" && isWordRune(r) && (scriptUsesWordSpaces(r) || strings.Contains(strings.Trim(host, "."), ".")) {
			return true
		}
		word = word[len(user)+1:]
	}
}

func isPort(s string) bool { return len(s) >= 3 && len(s) <= 5 && strings.Trim(s, "0123456789") == "" }

func isASCIILetter(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }

func scriptUsesWordSpaces(r rune) bool { return classifyScript(r) == spaced }
