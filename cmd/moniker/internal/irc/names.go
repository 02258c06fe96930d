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

	rules "moniker/sshfront/nick"
)

// A name of moniker may have a dot and may begin with a digit, and a nick of IRC may not. No name has a | or begins
// with _, so these stand in.

func toNick(name string) string {
	if name != "" && name[0] >= '0' && name[0] <= '9' {
		name = "_" + name
	}
	return strings.ReplaceAll(name, ".", "|")
}

func toName(nick string) string {
	if len(nick) > 1 && nick[0] == '_' && nick[1] >= '0' && nick[1] <= '9' {
		nick = nick[1:]
	}
	return strings.ReplaceAll(nick, "|", ".")
}

// nickPattern matches a word as IRC clients delimit nicks.
const nickPattern = `[\pL\pM\pN_|-]+`

var (
	nickWords = regexp.MustCompile(nickPattern)
	// textParts also matches code and links as a whole, so that no word in them is taken for a nick.
	textParts = regexp.MustCompile("`[^`]*`|\\S+://\\S+|" + nickPattern)
)

// hasNick reports whether a nick is a word of a text.
func hasNick(text, nick string) bool {
	return slices.ContainsFunc(nickWords.FindAllString(text, -1), func(word string) bool { return strings.EqualFold(word, nick) })
}

// nameIn returns the name that a target means to the cluster, which takes @bob and bob: for bob.
func nameIn(target string) string {
	return toName(strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(target), "@"), ":"))
}

// fold returns the key of a name or a room in this package's maps.
func fold(name string) string {
	if strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }) {
		if n, err := rules.Parse(name); err == nil {
			return n.Key
		}
	}
	return strings.ToLower(name)
}

// isService reports whether IRC clients may send a password to a name by themselves. Here any user can have it.
func isService(name string) bool {
	return slices.Contains([]string{"nickserv", "chanserv", "authserv", "hostserv", "operserv"}, fold(name))
}

func isChannel(target string) bool { return strings.HasPrefix(target, "#") }

const (
	keyPrefix = "SHA256:"
	hostSize  = 12 // characters of a fingerprint, which are 72 bits
	userName  = "user"
)

// hostOf returns the host of a user, which is the beginning of their key in the signs of host names. So it stays when their name changes.
// Each guest has a host too, because irssi gives a window to a new nick that writes from the same host.
func hostOf(owner string) string {
	if key, is := strings.CutPrefix(owner, keyPrefix); is {
		return strings.NewReplacer("+", "-", "/", "_").Replace(key[:min(len(key), hostSize)])
	}
	sum := sha256.Sum256([]byte(owner))
	return "guest-" + hex.EncodeToString(sum[:5])
}

func maskOf(name, owner string) string { return toNick(name) + "!" + userName + "@" + hostOf(owner) }

// hostPattern matches the results of hostOf.
var hostPattern = regexp.MustCompile(`^([\w-]{` + number(hostSize) + `}|guest-[0-9a-f]{10})$`)

// keyIn returns the beginning of the key that a host shows.
func keyIn(host string) string {
	return keyPrefix + strings.NewReplacer("-", "+", "_", "/").Replace(host)
}

// userInMask returns the name and the host in the mask of a ban. One of them may be "". A mask without a user's
// host needs an exact nick, and no ident or address of another network.
func userInMask(mask string) (name, host string, ok bool) {
	rest, host, hasHost := strings.Cut(mask, "@")
	nick, user, hasUser := strings.Cut(rest, "!")
	if hasHost && !hasUser && matches(nick, userName) { // USER@HOST
		nick = ""
	}
	if strings.ContainsAny(nick, "*?") {
		nick = ""
	}
	if hostPattern.MatchString(host) {
		return toName(nick), host, true
	}
	return toName(nick), "", nick != "" && (user == "" || matches(user, userName)) && (host == "" || host == "*")
}

// piece is a part of a message that fits into a line.
type piece struct {
	text      string
	continues bool // no line break is before it
}

// pieces splits a text at its line breaks, and into parts of at most size bytes. It splits after a blank if it can, and
// else between two characters as a reader sees them. No piece has a control character other than a tab.
func pieces(text string, size int) (all []piece) {
	for row := range strings.SplitSeq(text, "\n") {
		row = strings.Map(func(r rune) rune {
			if r != '\t' && unicode.IsControl(r) {
				return -1
			}
			return r
		}, row)
		for continues := false; !continues || row != ""; continues = true {
			n := fitting(row, size)
			all, row = append(all, piece{row[:n], continues}), row[n:]
		}
	}
	return all
}

// fitting returns how many bytes of a row the next piece has.
func fitting(row string, size int) (n int) {
	if len(row) <= size {
		return len(row)
	}
	if blank := strings.LastIndexByte(row[:size], ' '); blank >= 0 && strings.TrimSpace(row[:blank]) != "" {
		return blank + 1
	}
	for {
		cluster, _, _, _ := uniseg.FirstGraphemeClusterInString(row[n:], -1)
		if n+len(cluster) > size {
			break
		}
		n += len(cluster)
	}
	if n == 0 { // one character with very many marks
		for n = size; !utf8.RuneStart(row[n]); n-- {
		}
	}
	return n
}
