package irc

import (
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/rivo/uniseg"

	rules "moniker/sshfront/text/nick"
)

// toIRCNick converts a moniker nickname to a valid IRC nick. IRC forbids dots and a leading digit, so a dot becomes
// "|" and a leading digit gets a "_" prefix. The mapping is reversible, because no moniker nickname contains "|" or
// begins with "_".

func toIRCNick(name string) string {
	if name != "" && name[0] >= '0' && name[0] <= '9' {
		name = "_" + name
	}
	return strings.ReplaceAll(name, ".", "|")
}

func fromIRCNick(nick string) string {
	if len(nick) > 1 && nick[0] == '_' && nick[1] >= '0' && nick[1] <= '9' {
		nick = nick[1:]
	}
	return strings.ReplaceAll(nick, "|", ".")
}

// nickPattern matches one word, with the word boundaries that IRC clients use for nicks.
const nickPattern = `[\pL\pM\pN_|-]+`

var (
	nickWords = regexp.MustCompile(nickPattern)
	// textParts matches a word, an entire code span or an entire link, so that words inside code and links are not
	// mistaken for nicks. It includes a sign before a word that makes the word part of a command, as in grep 'john|doe'.
	textParts = regexp.MustCompile("`[^`]*`|\\S+://\\S+|['\"(/=^$]?" + nickPattern)
)

// containsNick reports whether text contains nick as a separate word, ignoring case.
func containsNick(text, nick string) bool {
	return slices.ContainsFunc(nickWords.FindAllString(text, -1), func(word string) bool { return strings.EqualFold(word, nick) })
}

// nameFromTarget returns the moniker nickname that an IRC target refers to. Like the cluster, it treats "@bob" and
// "bob:" as "bob".
func nameFromTarget(target string) string {
	return fromIRCNick(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(target), "@"), ":"))
}

// foldName returns the case-folded form of a nickname or room name, which this package uses as a map key.
func foldName(name string) string {
	if strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }) {
		if n, err := rules.Parse(name); err == nil {
			return n.Key
		}
	}
	return strings.ToLower(name)
}

// isService reports whether name is an IRC service such as NickServ, to which clients may send a password
// automatically. Such a nickname is reserved, but stored data can still give it an owner. Other reserved nicknames,
// such as "support", get messages if an operator has assigned them.
func isService(name string) bool {
	n, err := rules.Parse(name)
	return err == nil && rules.Reserved(n) && strings.HasSuffix(n.Key, "serv")
}

func isChannel(target string) bool { return strings.HasPrefix(target, "#") }

const (
	keyPrefix = "SHA256:"
	hostSize  = 12 // number of key fingerprint characters in an IRC host name (72 bits)
	userName  = "user"
)

// hostForIdentity returns the IRC host for an identity. The host is the start of the key fingerprint, mapped to host
// name characters, so it does not change on a rename. Each guest also gets a distinct host, because irssi reassigns a
// query window to a new nick that writes from the same host.
func hostForIdentity(owner string) string {
	if key, is := strings.CutPrefix(owner, keyPrefix); is {
		return strings.NewReplacer("+", "-", "/", "_").Replace(key[:min(len(key), hostSize)])
	}
	sum := sha256.Sum256([]byte(owner))
	return "guest-" + hex.EncodeToString(sum[:5])
}

func hostmask(name, owner string) string {
	return toIRCNick(name) + "!" + userName + "@" + hostForIdentity(owner)
}

// hostPattern matches the results of hostForIdentity.
var hostPattern = regexp.MustCompile(`^([\w-]{` + formatInt(hostSize) + `}|guest-[0-9a-f]{10})$`)

// fingerprintPrefixFromHost returns the start of the key fingerprint that an IRC host encodes.
func fingerprintPrefixFromHost(host string) string {
	return keyPrefix + strings.NewReplacer("-", "+", "_", "/").Replace(host)
}

// parseBanMask returns the nickname and the host in a ban mask. One of the two may be "". A mask is valid if its host
// has the form that the bridge generates. Otherwise the mask is valid only if its nick has no wildcards and its user
// and host parts are absent or match every user.
func parseBanMask(mask string) (name, host string, ok bool) {
	rest, host, hasHost := strings.Cut(mask, "@")
	nick, user, hasUser := strings.Cut(rest, "!")
	if hasHost && !hasUser && matchesMask(nick, userName) { // the mask has the form USER@HOST
		nick = ""
	}
	if strings.ContainsAny(nick, "*?") {
		nick = ""
	}
	if hostPattern.MatchString(host) {
		return fromIRCNick(nick), host, true
	}
	return fromIRCNick(nick), "", nick != "" && (user == "" || matchesMask(user, userName)) && (host == "" || host == "*")
}

// textChunk is a part of a message that fits into one IRC line.
type textChunk struct {
	text      string
	continues bool // the chunk continues the previous one without a line break
}

// splitText splits a text at its line breaks and into chunks of at most size bytes. It splits after a space if
// possible, and otherwise between grapheme clusters. It removes all control characters except tabs.
func splitText(text string, size int) (all []textChunk) {
	for row := range strings.SplitSeq(text, "\n") {
		row = strings.Map(func(r rune) rune {
			if r != '\t' && unicode.IsControl(r) {
				return -1
			}
			return r
		}, row)
		for continues := false; !continues || row != ""; continues = true {
			n := nextChunkLen(row, size)
			all, row = append(all, textChunk{row[:n], continues}), row[n:]
		}
	}
	return all
}

// nextChunkLen returns the length in bytes of the first chunk of row, which is at most size.
func nextChunkLen(row string, size int) (n int) {
	if len(row) <= size {
		return len(row)
	}
	if space := strings.LastIndexByte(row[:size], ' '); space >= 0 && strings.TrimSpace(row[:space]) != "" {
		return space + 1
	}
	for {
		cluster, _, _, _ := uniseg.FirstGraphemeClusterInString(row[n:], -1)
		if n+len(cluster) > size {
			break
		}
		n += len(cluster)
	}
	if n == 0 { // a single grapheme cluster is longer than size
		for n = size; !utf8.RuneStart(row[n]); n-- {
		}
	}
	return n
}
