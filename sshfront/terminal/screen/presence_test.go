package screen

import (
	"fmt"
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/sshfront/text/lang"
)

func TestPresenceLineFormatsJoinsAndLeaves(t *testing.T) {
	for moves, want := range map[string]string{
		"+carol":                      "carol joined",
		"-carol +mallory -mallory":    "carol left, mallory joined and left",
		"-carol +carol":               "carol left and came back",
		"+a -b +c -d +e":              "a, c and e joined, b and d left",
		"+a -a +a -b +b -b":           "a joined, b left",
		"+a +b +c +d +e +f +g +h":     "a, b, c, d, e, f, g and h joined",
		"+a +b +c +d +e +f +g +h +i":  "a, b, c, d, e, f, g and 2 more joined",
		"-a -b -c -d -e -f -g -h -i ": "a, b, c, d, e, f, g and 2 more left",
		">a <b -c":                    "a came online, b went offline, c left",
		">a <a <b >b":                 "a came online and went offline, b went offline and came back",
		"+a <a":                       "a joined and went offline",
		"-a +a <a":                    "a joined and went offline",
		"+a <a >a >b +b":              "a and b joined",
		">a -a <b -b -c <c -d >d":     "a, b, c and d left",
	} {
		var c presenceLine
		for word := range strings.FieldsSeq(moves) {
			m := map[byte]PresenceChange{'+': Joined, '-': Left, '>': CameOnline, '<': WentOffline}[word[0]]
			c.add(id.Identity(word[1:]), word[1:], m)
		}
		if got := c.text(lang.English); got != want {
			t.Errorf("%s: %q, want %q", moves, got, want)
		}
	}
}

func TestPresenceLineLimitsNumberOfUsers(t *testing.T) {
	var c presenceLine
	for i := range maxUsersPerLine {
		if !c.add(id.Identity(fmt.Sprint(i)), "x", Joined) {
			t.Fatalf("no room for number %d", i)
		}
	}
	if c.add("one more", "x", Joined) || !c.add("0", "x", Left) {
		t.Error("there is room for more, or none for one who is in the line")
	}
}
