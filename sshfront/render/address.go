package render

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/markup"
	"moniker/sshfront/nick"
)

// addressSpans returns the links in a text, and its paths, e-mail addresses and hosts with a port, in order.
// known reports whether a user has a name, so that bob/alice is no path.
func addressSpans(text string, known func(string) bool) (links, others []markup.Span) {
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRuneInString(text[at:])
		if !inAddress(r) {
			at += size
			continue
		}
		n := len(text[at:]) - len(strings.TrimLeftFunc(text[at:], inAddress))
		if from := linkStart(text[at : at+n]); from >= 0 {
			n = from + linkLen(text[at+from:])
			links = append(links, markup.Span{From: at + from, To: at + n})
		} else if from, to := addressIn(text[at:at+n], known); from < to {
			if to == n {
				n += len(query.FindString(text[at+n:]))
				to = n
			}
			others = append(others, markup.Span{From: at + from, To: at + to})
		}
		at += n
	}
	return links, others
}

var (
	query  = regexp.MustCompile(`^[?#]\w[\w=&%+./#-]*`) // the end of a link that has no scheme
	domain = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*\.[A-Za-z]{2,}`)
)

// signIsOfAddress reports whether a name after @ is part of an address, as in @bob@social.example,
// social.example/@bob and root@bob:/srv. The name of a user is no domain.
func (o occurrence) signIsOfAddress(known func(string) bool) bool {
	const reach = 100 // bytes that are examined on each side
	isHost := func(s string) bool { return s != "" && !known(s) }
	if rest, is := strings.CutPrefix(o.after, "@"); is && isHost(domain.FindString(rest[:min(len(rest), reach)])) {
		return true
	}
	lead := strings.TrimSuffix(o.before[max(0, len(o.before)-reach):], "@")
	lead = lead[len(strings.TrimRightFunc(lead, func(r rune) bool { return r < utf8.RuneSelf && inAddress(r) })):]
	host := domain.FindString(lead)
	return (strings.HasPrefix(lead[len(host):], "/") && isHost(host)) || (inWord(lastRune(lead)) && strings.HasPrefix(o.after, ":/"))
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
		if depth < 0 || unicode.IsSpace(r) || strings.ContainsRune(`"<>`+"`", r) || (r >= utf8.RuneSelf && !inWord(r)) {
			return i
		}
	}
	return len(s)
}

// addressIn returns the part of a word that is a path, an e-mail address or a host with a port. Chinese
// text can touch it, and is left out where its end is clear.
func addressIn(word string, known func(string) bool) (from, to int) {
	trimmed := strings.TrimRight(word, `.:\`)
	if label, rest, ok := strings.Cut(trimmed, ":"); ok && !strings.ContainsAny(label, `/\@.`) {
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
	if start < first || (rest[first] != '@' && isASCIILetter(firstRune(rest[first+1:]))) {
		from += start
	}
	if last := strings.LastIndexAny(word, `/\@`); isASCIILetter(firstRune(word[last+1:])) { // and it ends at go
		to -= len(strings.TrimLeftFunc(word[last+1:], isSpaced))
	}
	return from, to
}

// isPath reports whether a word has slashes, and is no list of users such as bob/alice, no w/bob,
// and no choice between Chinese words such as 是/否.
func isPath(word string, known func(string) bool) bool {
	if strings.Contains(word, `\`) {
		return true
	}
	parts := strings.Split(strings.TrimPrefix(word, "w/"), "/")
	choice := true
	for i := 1; i < len(parts); i++ {
		choice = choice && !isSpaced(lastRune(parts[i-1])) && !isSpaced(firstRune(parts[i]))
	}
	if choice { // also if there is no slash
		return false
	}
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
		if i == 0 || (isSpaced(r) && isSpaced(lastRune(part[:i]))) {
			continue
		}
		if (first && len(part)-i <= nick.MaxBytes && known(strings.TrimPrefix(part[i:], "@"))) || (last && i <= nick.MaxBytes && known(part[:i])) {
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

func isPort(s string) bool { return len(s) >= 3 && len(s) <= 5 && strings.Trim(s, "0123456789") == "" }

func isASCIILetter(r rune) bool { return r|0x20 >= 'a' && r|0x20 <= 'z' }

func isSpaced(r rune) bool { return scriptOf(r) == spaced }
