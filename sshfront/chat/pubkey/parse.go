package pubkey

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"moniker/fsm/id"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/safe"
)

const (
	// MaxInput is the maximum number of bytes of key input that a caller should read. It is enough for 20,000
	// 4,096-bit RSA keys.
	MaxInput = 16 << 20
	// maxKeyLines is the maximum number of lines over which one key may be wrapped.
	maxKeyLines = 256

	beginBlock = "---- BEGIN SSH2 PUBLIC KEY ----"
	endBlock   = "---- END SSH2 PUBLIC KEY ----"
)

var (
	keyType = regexp.MustCompile(`^(ssh-(rsa|dss|(mldsa44-)?ed25519)|(sk-)?ecdsa-sha2-nistp\d+|sk-ssh-ed25519)(-cert(-v01)?)?(@openssh\.com)?$`)
	// fingerprintLine matches a SHA256 fingerprint, optionally in the format of ssh-keygen -l. The submatches are the
	// bit size, digest and comment, the text in parentheses at the end, and the key type in that text.
	fingerprintLine = regexp.MustCompile(`^(?:(\d+) )?(?i:SHA256):([A-Za-z0-9+/]{43})=?(?: (.*?))??( \(([A-Z0-9-]+?)(?:-SK)?(?:-CERT)?\))?$`)
	// keyFragment matches the start of a fingerprint or of key data, even if the rest is damaged.
	keyFragment   = regexp.MustCompile(`(?i:SHA256|MD5):|\bAAAA[A-Z][A-Za-z0-9+/]{3}|-- ?BEGIN `)
	keyData       = regexp.MustCompile(`\bAAAA[A-Za-z0-9+/]+=*`)
	commentHeader = regexp.MustCompile(`(?i)(?:^|\s)Comment: ?(.*)`)
)

// Resembles reports whether text looks like a key instead of a nickname or a file name. Parse may still reject it.
func Resembles(text string) bool {
	words := strings.Fields(sanitizeInput(text))
	if len(words) == 1 {
		return strings.Contains(strings.ToUpper(words[0]), "SHA256:") || strings.HasPrefix(words[0], "MD5:")
	}
	return HasPrivate(text) || keyFragment.MatchString(text) || slices.ContainsFunc(words, keyType.MatchString)
}

// Abbreviate returns text with a fingerprint in place of the data of each key or certificate.
func Abbreviate(text string) string {
	return keyData.ReplaceAllStringFunc(text, func(data string) string {
		if pub := decodeBase64Key([]string{data}); pub != nil {
			return string(Of(pub).Print)
		}
		return data
	})
}

// sanitizeInput strips colours and invisible characters, and converts all control characters except line feeds to spaces.
func sanitizeInput(text string) string {
	return strings.ReplaceAll(safe.Text(plain.Literal(text)), "\t", " ")
}

// Parse returns the keys in text, in order. It accepts these formats, one key per line:
//
//   - fingerprints, alone, with a comment, or as ssh-keygen -l writes them
//   - lines of .pub files, certificates and authorized_keys, even if they are wrapped
//   - cert-authority lines, which give one key for each principal. Key.Check rejects these keys
//   - the fingerprint of a pair of an authority and a principal, with its note as the comment
//   - the RFC 4716 format, in which PuTTY saves public keys
//
// Parse skips empty lines and lines that begin with #. Anything else results in an *Error, so that no key is silently
// ignored. It is not an error for text to contain no keys.
//
// Only a line feed ends a line, so that a key's comment cannot add a key. Read a file with plain.ReadLiteral.
func Parse(text string) ([]Key, error) {
	all, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	var keys []Key
	for at := 0; at < len(all); {
		found, used, err := parseEntry(all[at:])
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

// splitLines sanitizes text and splits it into lines. It returns an *Error if text contains a private key.
func splitLines(text string) ([]string, error) {
	text = sanitizeInput(text)
	if HasPrivate(text) {
		return nil, &Error{What: "this is a private key, which must stay secret",
			Do: "Give the public key, which is in the .pub file. To print it: ssh-keygen -yf FILE"}
	}
	return strings.Split(strings.TrimRight(text, " \n"), "\n"), nil
}

// ParseWords parses keys from command arguments, in which a shell or ssh may have discarded the line breaks. It
// assumes that a new line starts at each argument that begins another key. It returns an error in two ambiguous
// cases. In the first, the words before a key could be options or a comment marker for that key. In the second, a
// fingerprint could be either a separate key or part of the previous key's comment.
func ParseWords(args []string) ([]Key, error) {
	var text strings.Builder
	hasKey := false
	ambiguous := false
	split := false // the current line is an unquoted .pub line that was split into words
	for i, arg := range args {
		arg = sanitizeInput(arg)
		words := strings.Fields(arg)
		if len(words) == 0 {
			continue
		}
		quoted := len(words) > 1 && Resembles(arg) // a quoted argument is a complete line
		isFingerprint := fingerprintLine.MatchString(words[0]) || (i+1 < len(args) && fingerprintLine.MatchString(arg+" "+sanitizeInput(args[i+1])))
		if hasKey && !ambiguous && (quoted || keyType.MatchString(words[0]) || (isFingerprint && !split)) {
			text.WriteString("\n")
			hasKey = false
		}
		text.WriteString(arg + " ")
		ambiguous = !quoted && (ambiguous || (hasKey && !isFingerprint && mayRestrictKey(arg)))
		split = !quoted && (split || keyType.MatchString(words[0]))
		hasKey = hasKey || keyFragment.MatchString(arg)
		if strings.Contains(arg, "\n") { // a multi-line argument is a whole file, so its last line ends here
			text.WriteString("\n")
			hasKey = false
			ambiguous = false
			split = false
		}
	}
	joined := text.String()
	if len(args) > 1 && strings.HasPrefix(joined, "#") && !strings.Contains(args[0], "\n") {
		return nil, &Error{What: "the arguments have a comment, and its end is not known", Do: oneKeyPerLineHint}
	}
	return Parse(joined)
}

// mayRestrictKey reports whether word could restrict or disable a key that follows it. This applies to comment
// markers, authorized_keys options and markers such as @revoked.
func mayRestrictKey(word string) bool {
	first, _, _ := strings.Cut(strings.ToLower(word), ",")
	return strings.ContainsAny(word, `#=";`) || word[0] == '@' || strings.HasPrefix(word, "//") || first == "revoked" ||
		slices.Contains(restrictingOptions, first) || slices.Contains(harmlessOptions, first)
}

const oneKeyPerLineHint = "Give one key on each line, in a file or on standard input."

// parseEntry parses the entry that starts at lines[0]. It returns the entry's keys and the number of lines consumed.
func parseEntry(lines []string) (keys []Key, used int, err *Error) {
	words := strings.Fields(lines[0])
	if len(words) == 0 || words[0][0] == '#' {
		return nil, 1, nil
	}
	keys = parseFingerprintList(words)
	if keys != nil {
		return keys, 1, nil
	}
	var k Key
	line := strings.Join(words, " ")
	if m := fingerprintLine.FindStringSubmatch(line); m != nil {
		k, used = keyFromFingerprintMatch(m), 1
		if principal, _, isPair := ParsePairNote(k.Comment); isPair { // the note ends with a fingerprint of its own
			return []Key{k}, used, checkComment(k.Print, principal)
		}
	} else if strings.HasPrefix(line, beginBlock) {
		k, used, err = parseRFC4716Block(lines)
	} else {
		return parseAuthorizedKey(lines)
	}
	return []Key{k}, used, cmp.Or(err, checkComment(k.Print, k.Comment))
}

// checkComment returns an error if a lost line break has turned another key into the comment of key.
func checkComment(key id.Fingerprint, comment string) *Error {
	if keyFragment.MatchString(strings.ReplaceAll(comment, string(key), "")) {
		return &Error{What: "the comment of " + string(key) + " has another key, or a part of one", Do: oneKeyPerLineHint}
	}
	return nil
}

// parseFingerprintList returns one key per word if every word is a fingerprint, and nil otherwise.
func parseFingerprintList(words []string) (keys []Key) {
	for _, word := range words {
		m := fingerprintLine.FindStringSubmatch(word)
		if m == nil {
			return nil
		}
		keys = append(keys, keyFromFingerprintMatch(m))
	}
	return keys
}

// keyFromFingerprintMatch builds a Key from the submatches of fingerprintLine.
func keyFromFingerprintMatch(m []string) Key {
	k := Key{Print: id.Fingerprint("SHA256:" + m[2]), Comment: m[3]}
	switch bits, err := strconv.Atoi(m[1]); {
	case err != nil: // the line is not from ssh-keygen, so the parentheses belong to the comment
		k.Comment = strings.TrimSpace(m[3] + m[4])
	case m[5] == "RSA":
		k.unusableReason = describeWeakRSAKey(bits)
	case !slices.Contains([]string{"", "ECDSA", "ED25519", "MLDSA44-ED25519"}, m[5]):
		k.unusableReason = describeUnusableType(m[5])
	}
	if k.Comment == "no comment" {
		k.Comment = ""
	}
	return k
}

// parseRFC4716Block parses a key in RFC 4716 format, even if its line breaks were lost. It also returns the number of
// lines consumed.
func parseRFC4716Block(lines []string) (Key, int, *Error) {
	damaged := &Error{What: "this key in PuTTY's form (RFC 4716) is damaged or not complete", Do: oneKeyPerLineHint}
	last := slices.IndexFunc(lines[:min(len(lines), maxKeyLines)], func(l string) bool { return strings.Contains(l, endBlock) })
	text := strings.TrimSpace(strings.Join(lines[:last+1], "\n"))
	text, ends := strings.CutSuffix(strings.TrimPrefix(text, beginBlock), endBlock)
	if !ends || strings.Count(text, "AAAA") > maxKeyLines || strings.Contains(text, beginBlock) {
		return Key{}, 0, damaged
	}
	for at := range text {
		if !strings.HasPrefix(text[at:], "AAAA") {
			continue
		}
		if pub := decodeBase64Key(strings.Fields(text[at:])); pub != nil {
			k := Of(pub)
			if m := commentHeader.FindStringSubmatch(strings.ReplaceAll(text[:at], "\\\n", "")); m != nil {
				k.Comment = strings.Trim(m[1], `" `)
			}
			return k, last + 1, checkComment(k.Print, text[:at]) // the headers must not hide the lines of other keys
		}
	}
	return Key{}, 0, damaged
}

// decodeBase64Key concatenates lines and decodes them as a base64 public key. It returns nil if they are not a valid
// key.
func decodeBase64Key(lines []string) ssh.PublicKey {
	data, err := base64.StdEncoding.DecodeString(strings.Join(lines, ""))
	if err != nil {
		return nil
	}
	return parseWireKey(data)
}

// parseAuthorizedKey parses a key in .pub or authorized_keys format. It also returns the number of lines consumed.
func parseAuthorizedKey(lines []string) ([]Key, int, *Error) {
	used := 1
	pub, comment, options := parseKeyLine(lines[0])
	if pub == nil {
		var line string
		line, used = joinWrappedKey(lines)
		pub, comment, options = parseKeyLine(line)
		if pub == nil {
			return nil, 0, explainInvalidKey(lines[0], line != "")
		}
	}
	if comment == "" && used < len(lines) && isWrappedComment(lines[used]) {
		comment, used = strings.TrimSpace(lines[used]), used+1
	}
	k := Of(pub)
	k.Comment = comment
	k.parsedCert, _ = pub.(*ssh.Certificate)
	for _, option := range options {
		name, _, _ := strings.Cut(strings.ToLower(option), "=")
		if !slices.Contains(harmlessOptions, name) && !slices.Contains(restrictingOptions, name) {
			return nil, 0, explainInvalidKey(lines[0], true)
		}
		k.options = append(k.options, name)
	}
	keys := authorityPairs(k, pub, options)
	if keys == nil {
		keys = []Key{k}
	}
	return keys, used, checkComment(k.Print, k.Comment)
}

// isWrappedComment reports whether a line is user@host and nothing else.
func isWrappedComment(line string) bool {
	words := strings.Fields(line)
	return len(words) == 1 && strings.Index(words[0], "@") > 0 && words[0][0] != '#' && !keyType.MatchString(words[0])
}

// joinWrappedKey reassembles a key that was wrapped over several lines, the first of which contains the key type. It
// returns the joined line and the number of lines consumed, or "" if the lines do not form a key.
func joinWrappedKey(lines []string) (line string, used int) {
	words := strings.Fields(lines[0])
	data := slices.IndexFunc(words, keyType.MatchString) + 1
	if data == 0 {
		return "", 0
	}
	used = 1
	for end := data + 1; end <= data+maxKeyLines; end++ {
		for ; end > len(words) && used < len(lines); used++ {
			words = append(words, strings.Fields(lines[used])...)
		}
		if end > len(words) {
			break
		}
		if decodeBase64Key(words[data:end]) != nil {
			return strings.Join(slices.Concat(words[:data], []string{strings.Join(words[data:end], "")}, words[end:]), " "), used
		}
	}
	return "", 0
}

// explainInvalidKey returns an error that explains why line is not an acceptable key. hasKeyData indicates that the
// line contains valid key data.
func explainInvalidKey(line string, hasKeyData bool) *Error {
	const list = "To see a complete one: ssh-keygen -lf FILE.pub"
	words := strings.Fields(line)
	switch typeIndex := slices.IndexFunc(words, keyType.MatchString); {
	case hasKeyData && typeIndex > 0:
		return &Error{What: "the text before the key is not options of authorized_keys", Do: "Delete it. A line of known_hosts has a host's key, and not a user's."}
	case typeIndex >= 0:
		return &Error{What: "this key is damaged or not complete", Do: "Copy the whole line of the .pub file."}
	case slices.ContainsFunc(words, fingerprintLine.MatchString):
		return &Error{What: "there is text before the fingerprint", Do: oneKeyPerLineHint}
	case strings.Contains(strings.ToUpper(line), "SHA256:"):
		return &Error{What: "this fingerprint is not complete", Do: list}
	case strings.Contains(line, "MD5:"):
		return &Error{What: "this is an MD5 fingerprint, and moniker needs SHA256", Do: "To see that: ssh-keygen -lf FILE.pub"}
	case strings.Contains(line, "PUBLIC KEY-----"):
		return &Error{What: "this is a key in the form PEM", Do: "To convert it: ssh-keygen -i -m PKCS8 -f FILE"}
	}
	return &Error{What: "this is not a key", Do: "KEY is a fingerprint (SHA256:...) or the line of a .pub file."}
}
