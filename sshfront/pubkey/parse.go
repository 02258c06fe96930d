package pubkey

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/plain"
	"moniker/sshfront/safe"
)

const (
	// MaxInput is how many bytes of keys a caller should read: 20,000 RSA keys of 4,096 bits fit.
	MaxInput = 16 << 20
	// maxRows is how many rows a wrapped key may have.
	maxRows = 256

	beginBlock = "---- BEGIN SSH2 PUBLIC KEY ----"
	endBlock   = "---- END SSH2 PUBLIC KEY ----"
)

var (
	keyType = regexp.MustCompile(`^(ssh-(rsa|dss|ed25519)|(sk-)?ecdsa-sha2-nistp\d+|sk-ssh-ed25519)(-cert-v01)?(@openssh\.com)?$`)
	// printLine is a fingerprint with what ssh-keygen -l writes around it: bits, digest, comment, kind.
	printLine = regexp.MustCompile(`^(?:(\d+) )?(?i:SHA256):([A-Za-z0-9+/]{43})=?(?: (.*?))??(?: \(([A-Z0-9]+)(?:-SK)?(?:-CERT)?\))?$`)
	// keyPart is the beginning of a fingerprint or of a key's data, even of a damaged one.
	keyPart       = regexp.MustCompile(`(?i:SHA256|MD5):|\bAAAA[A-Z][A-Za-z0-9+/]{3}|-- ?BEGIN `)
	commentHeader = regexp.MustCompile(`(?i)(?:^|\s)Comment: ?(.*)`)
)

// Resembles reports whether text is meant as a key, and not as a name or a file. Parse may still
// refuse it.
func Resembles(text string) bool {
	words := strings.Fields(clean(text))
	if len(words) == 1 {
		return strings.Contains(strings.ToUpper(words[0]), "SHA256:") || strings.HasPrefix(words[0], "MD5:")
	}
	return HasPrivate(text) || keyPart.MatchString(text) || slices.ContainsFunc(words, keyType.MatchString)
}

// carriageReturns matches the line ends that are not a line feed alone.
var carriageReturns = regexp.MustCompile(`\r+\n|\r`)

// clean returns text as it is shown, except that a carriage return ends a line and so hides no key.
func clean(text string) string {
	return strings.ReplaceAll(safe.Text(plain.Text(carriageReturns.ReplaceAllString(text, "\n"))), "\t", " ")
}

// Parse returns the keys in text, in their order. It takes, one on a line:
//
//   - fingerprints, alone, with a comment, or as ssh-keygen -l writes them
//   - lines of .pub files, of certificates and of authorized_keys, also if they were wrapped
//   - the form of RFC 4716, in which PuTTY saves a public key
//
// It skips empty lines and those that begin with #. Everything else is an *Error, so that no key is
// passed over. Text without a key is no error.
func Parse(text string) ([]Key, error) {
	all, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	var keys []Key
	for at := 0; at < len(all); {
		found, used, err := next(all[at:])
		if err != nil {
			if len(all) > 1 {
				err.Line = at + 1
			}
			return nil, err
		}
		keys, at = append(keys, found...), at+used
	}
	return keys, nil
}

// splitLines returns the lines of a text as they are shown, or an *Error if it has a private key.
func splitLines(text string) ([]string, error) {
	text = clean(text)
	if HasPrivate(text) {
		return nil, &Error{What: "this is a private key, which must stay secret", Do: "Give the public key, which is in the .pub file. To print it: ssh-keygen -yf FILE"}
	}
	return strings.Split(strings.TrimRight(text, " \n"), "\n"), nil
}

// ParseWords is Parse for the arguments of a command, of which a shell or ssh may have lost the line
// ends. An argument that begins another key begins a line, unless the words before it may be
// that key's options or may comment it out, or it is a fingerprint that may be part of a comment.
// Parse refuses these lines.
func ParseWords(args []string) ([]Key, error) {
	var text strings.Builder
	hasKey := false
	doubtful := false
	split := false // the line is that of a .pub file, without quotes
	for i, arg := range args {
		arg = clean(arg)
		words := strings.Fields(arg)
		if len(words) == 0 {
			continue
		}
		whole := len(words) > 1 && Resembles(arg) // it was in quotes, so a line begins and ends with it
		print := printLine.MatchString(words[0]) || (i+1 < len(args) && printLine.MatchString(arg+" "+clean(args[i+1])))
		if hasKey && !doubtful && (whole || keyType.MatchString(words[0]) || (print && !split)) {
			text.WriteString("\n")
			hasKey = false
		}
		text.WriteString(arg + " ")
		doubtful = !whole && (doubtful || (hasKey && !print && mayLimit(arg)))
		split = !whole && (split || keyType.MatchString(words[0]))
		hasKey = hasKey || keyPart.MatchString(arg)
		if strings.Contains(arg, "\n") { // it is a file's text, whose last line has ended
			text.WriteString("\n")
			hasKey = false
			doubtful = false
			split = false
		}
	}
	joined := text.String()
	if len(args) > 1 && strings.HasPrefix(joined, "#") && !strings.Contains(args[0], "\n") {
		return nil, &Error{What: "the arguments have a comment, and its end is not known", Do: oneALine}
	}
	return Parse(joined)
}

// mayLimit reports whether a word may begin a comment line, be options, or be a mark such as @revoked.
func mayLimit(word string) bool {
	first, _, _ := strings.Cut(strings.ToLower(word), ",")
	return strings.ContainsAny(word, `#=";`) || word[0] == '@' || strings.HasPrefix(word, "//") || first == "revoked" ||
		slices.Contains(limiting, first) || slices.Contains(harmless, first)
}

const oneALine = "Give one key on each line, in a file or on standard input."

// next returns the keys that begin in the first line, and how many lines they take.
func next(lines []string) (keys []Key, used int, err *Error) {
	words := strings.Fields(lines[0])
	if len(words) == 0 || words[0][0] == '#' {
		return nil, 1, nil
	}
	keys = prints(words)
	if keys != nil {
		return keys, 1, nil
	}
	var k Key
	line := strings.Join(words, " ")
	if m := printLine.FindStringSubmatch(line); m != nil {
		k, used = listed(m), 1
	} else if strings.HasPrefix(line, beginBlock) {
		k, used, err = block(lines)
	} else {
		k, used, err = authorized(lines)
	}
	if err == nil && keyPart.MatchString(strings.ReplaceAll(k.Comment, string(k.Print), "")) {
		err = &Error{What: "the comment of " + string(k.Print) + " has another key, or a part of one", Do: oneALine}
	}
	return []Key{k}, used, err
}

// prints returns the keys of a line that has nothing but fingerprints, or nil.
func prints(words []string) (keys []Key) {
	for _, word := range words {
		m := printLine.FindStringSubmatch(word)
		if m == nil {
			return nil
		}
		keys = append(keys, listed(m))
	}
	return keys
}

// listed returns the key of a match of printLine.
func listed(m []string) Key {
	k := Key{Print: id.Fingerprint("SHA256:" + m[2]), Comment: m[3]}
	if bits, err := strconv.Atoi(m[1]); err == nil {
		k.weak = weakness(m[4], bits)
	}
	if k.Comment == "no comment" {
		k.Comment = ""
	}
	return k
}

// block reads a key in the form of RFC 4716. It also takes one that has lost its line ends.
func block(lines []string) (Key, int, *Error) {
	damaged := &Error{What: "this key in PuTTY's form (RFC 4716) is damaged or not complete", Do: oneALine}
	last := slices.IndexFunc(lines[:min(len(lines), maxRows)], func(l string) bool { return strings.Contains(l, endBlock) })
	text := strings.TrimSpace(strings.Join(lines[:last+1], "\n"))
	text, ends := strings.CutSuffix(strings.TrimPrefix(text, beginBlock), endBlock)
	if !ends || strings.Count(text, "AAAA") > maxRows || strings.Contains(text, beginBlock) {
		return Key{}, 0, damaged
	}
	for at := range text {
		if !strings.HasPrefix(text[at:], "AAAA") {
			continue
		}
		if pub := decode(strings.Fields(text[at:])); pub != nil {
			k := Of(pub)
			if m := commentHeader.FindStringSubmatch(strings.ReplaceAll(text[:at], "\\\n", "")); m != nil {
				k.Comment = strings.Trim(m[1], `" `)
			}
			return k, last + 1, nil
		}
	}
	return Key{}, 0, damaged
}

// decode returns the key whose data the rows are, or nil.
func decode(rows []string) ssh.PublicKey {
	data, err := base64.StdEncoding.DecodeString(strings.Join(rows, ""))
	if err != nil {
		return nil
	}
	pub, err := ssh.ParsePublicKey(data)
	if err != nil {
		return nil
	}
	return pub
}

// authorized reads a line of a .pub file or of authorized_keys.
func authorized(lines []string) (Key, int, *Error) {
	used := 1
	pub, comment, options, _, err := ssh.ParseAuthorizedKey([]byte(lines[0]))
	if err != nil {
		var line string
		line, used = unwrap(lines)
		if pub, comment, options, _, err = ssh.ParseAuthorizedKey([]byte(line)); err != nil {
			return Key{}, 0, notAKey(lines[0], line != "")
		}
	}
	if comment == "" && used < len(lines) && isWrappedComment(lines[used]) {
		comment, used = strings.TrimSpace(lines[used]), used+1
	}
	k := Of(pub)
	k.Comment = comment
	for _, option := range options {
		name, _, _ := strings.Cut(strings.ToLower(option), "=")
		switch {
		case name == "cert-authority":
			return Key{}, 0, &Error{What: "this is the key of a certificate authority, and moniker does not check who issued a certificate", Do: "Give the users' own keys."}
		case !slices.Contains(harmless, name) && !slices.Contains(limiting, name):
			return Key{}, 0, notAKey(lines[0], true)
		}
		k.options = append(k.options, name)
	}
	return k, used, nil
}

// isWrappedComment reports whether a line is user@host and nothing else.
func isWrappedComment(line string) bool {
	words := strings.Fields(line)
	return len(words) == 1 && strings.Index(words[0], "@") > 0 && words[0][0] != '#' && !keyType.MatchString(words[0])
}

// unwrap joins the rows of a key whose type is in the first line. It returns them as one line, and
// their number. The line is empty if they are no key.
func unwrap(lines []string) (line string, used int) {
	words := strings.Fields(lines[0])
	data := slices.IndexFunc(words, keyType.MatchString) + 1
	if data == 0 {
		return "", 0
	}
	used = 1
	for end := data + 1; end <= data+maxRows; end++ {
		for ; end > len(words) && used < len(lines); used++ {
			words = append(words, strings.Fields(lines[used])...)
		}
		if end > len(words) {
			break
		}
		if decode(words[data:end]) != nil {
			return strings.Join(slices.Concat(words[:data], []string{strings.Join(words[data:end], "")}, words[end:]), " "), used
		}
	}
	return "", 0
}

// notAKey says what a line is instead of a key. whole is set if it has the data of a key.
func notAKey(line string, whole bool) *Error {
	const list = "To see a complete one: ssh-keygen -lf FILE.pub"
	words := strings.Fields(line)
	switch typed := slices.IndexFunc(words, keyType.MatchString); {
	case whole && typed > 0:
		return &Error{What: "the text before the key is not options of authorized_keys", Do: "Delete it. A line of known_hosts has a host's key, and not a user's."}
	case typed >= 0:
		return &Error{What: "this key is damaged or not complete", Do: "Copy the whole line of the .pub file."}
	case slices.ContainsFunc(words, printLine.MatchString):
		return &Error{What: "there is text before the fingerprint", Do: oneALine}
	case strings.Contains(strings.ToUpper(line), "SHA256:"):
		return &Error{What: "this fingerprint is not complete", Do: list}
	case strings.Contains(line, "MD5:"):
		return &Error{What: "this is an MD5 fingerprint, and moniker needs SHA256", Do: "To see that: ssh-keygen -lf FILE.pub"}
	case strings.Contains(line, "PUBLIC KEY-----"):
		return &Error{What: "this is a key in the form PEM", Do: "To convert it: ssh-keygen -i -m PKCS8 -f FILE"}
	}
	return &Error{What: "this is not a key", Do: "KEY is a fingerprint (SHA256:...) or the line of a .pub file."}
}
