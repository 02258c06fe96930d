// Package techtext generates what engineers paste into a chat: shell, SQL, regular expressions, paths, IPv6 addresses
// and log output. Much of it looks like Markdown or emoji shortcodes.
//
// The text is printable ASCII without trailing blanks. It has no shortcode that stands alone and no command of the
// chat, so every reader must get it as it was sent.
package techtext

import (
	"math/rand/v2"
	"regexp"
	"strings"
)

// MaxLine is the maximum length of a line.
const MaxLine = 100

// grammar has the alternatives of each symbol. An alternative refers to a symbol as ‹name›.
var grammar = map[string][]string{
	"line": {"‹shell›", "‹shell›", "‹shell› | ‹shell›", "‹sql›", "‹regexp›", "‹path›", "‹ipv6›", "‹log›", "‹marker›‹line›"},
	"shell": {
		"rm -rf ‹glob›", "apt purge '‹glob›' '‹glob›'", "find ‹path› -name \"‹glob›\" -delete", "mv ‹name› ‹name›", "grep -E '‹regexp›' ‹path›",
		"echo `ls ‹glob›` $((2*3*4)) ${‹name›}", "echo '[‹word›](https://example.org/‹name›)'", "awk -F'  ' '{print $1}'   ‹glob›", "ping ‹ipv6›",
		"sed s/‹word›/‹name›/g", "s/‹word›/‹word›/", `printf '\*‹word›\* \\ \n' \`, "*/5 * * * * ‹path› >/dev/null 2>&1", "grep ':‹word›:' /etc/passwd",
	},
	"sql": {
		"SELECT * FROM `‹name›` WHERE a LIKE '_‹word›_' OR b LIKE '%\\_%';", "SELECT count(*), a*b*c, t.* FROM ‹name› t", "/* ‹word› */ SELECT ‹name›::text",
		"-- **‹word›**", "UPDATE [‹name›] SET a = :‹word›, b = '&amp;&#42;' WHERE c <> 1",
	},
	"regexp": {"^‹word›.*$", "(‹word›|‹name›)*", "[[:‹word›:]]*", `\b_‹word›_\b`, "[a-z](‹word›)", `\[*‹word›*\]`, "(?:‹word›:)+", "‹regexp›‹regexp›"},
	"path":   {"/var/‹name›/‹glob›", "//srv/‹name›", "~/‹name›/__init__.py", `C:\‹name›\‹glob›`, `\\‹word›\‹name›`, "./**/‹glob›", "db1:‹word›:/srv"},
	"ipv6":   {"2001:db8:‹hex›:‹hex›::1", "fe80::‹hex›:‹hex›%eth0", "[::‹hex›:‹hex›]:1234", "::‹hex›:‹hex›", "2001:db8:‹hex›::/48"},
	"log": {
		"10:30:15 ***‹word›*** ‹name›=‹path›", "listen tcp :1234: bind: address already in use", "[‹word›](http://[‹ipv6›]/) <b>‹word›</b> &lt;",
		"root:x:0:0:‹word›:/root", "std::‹word›::‹name›(char **argv, int *‹word›*)", "‹word›    ‹name›  ~~‹word›~~ (:‹word›:) :‹word›:,", "**‹word›**: _‹word› ‹word›_",
	},
	"marker": {"  ", "    ", "> ", "- ", "* ", "+ ", "1. ", "# ", "$ "},
	"glob":   {"*‹word›*", "**‹word›**", "*.‹word›", "‹word›-*", "*‹name›", "*"},
	"name":   {"‹word›", "_‹word›_", "__‹word›__", "‹word›_‹word›", "_‹word›"},
	"word":   {"cache", "error", "x", "key", "lock", "link", "up", "100"}, // most are also names of emoji
	"hex":    {"a", "b", "ab", "abc", "cd", "de", "100", "1234"},          // all are also names of emoji
	"fence":  {"```", "```", "```sh", "```sql", "```log"},
}

var symbol = regexp.MustCompile(`‹\w+›`)

func expand(r *rand.Rand, name string) string {
	all := grammar[name]
	return symbol.ReplaceAllStringFunc(all[r.IntN(len(all))], func(s string) string { return expand(r, strings.Trim(s, "‹›")) })
}

// Line returns one line.
func Line(r *rand.Rand) string {
	for {
		if line := expand(r, "line"); len(line) <= MaxLine {
			return line
		}
	}
}

// Message returns one line, several lines, or several lines with a code block, whose fence may be unclosed.
func Message(r *rand.Rand) string {
	var lines []string
	switch r.IntN(6) {
	case 0:
		lines = []string{Line(r), Line(r), "", Line(r)}
	case 1:
		lines = []string{expand(r, "fence"), Line(r), Line(r), "```", Line(r)}
	case 2:
		lines = []string{Line(r), expand(r, "fence"), Line(r), expand(r, "fence")}
	default:
		return Line(r)
	}
	return strings.Join(lines, "\n")
}
