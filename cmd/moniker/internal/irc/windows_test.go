package irc_test

import (
	"strings"
	"testing"
)

// withStaleWindow returns alice, whose window tess has a message from a user who has left that name unseen.
func (n *node) withStaleWindow() (alice, tess *user) {
	alice, tess = n.logIn("alice"), n.logIn("tess")
	tess.sync("PRIVMSG alice :hi", "PART #lobby")
	alice.sync("MONIKER ignore tess")
	tess.sync("NICK theresa", "MONIKER release tess")
	alice.sync("MONIKER unignore theresa")
	return alice, tess
}

// newNick returns the parameter of a NICK.
func newNick(line string) string { return line[strings.LastIndexAny(line, " :")+1:] }

func TestNickOfAWindowIsShownForNoOtherUser(t *testing.T) {
	n := startNode(t)
	alice, _ := n.withStaleWindow()
	sam := n.logIn("sam")
	alice.sync("JOIN #ops")
	sam.sync("NICK tess", "JOIN #ops", "PRIVMSG #ops :here")
	nick := newNick(alice.gets(":sam NICK :tess[...]", ":tess[...] JOIN #ops", ":tess[...] PRIVMSG #ops :here")[0])
	alice.does("NAMES #ops", "353 ..."+nick+"...", "366 ...")
	alice.does("WHO tess", "352 ... "+nick+" H ...", "315 ...")
	alice.does("PRIVMSG tess :secret", "404 ...")
	alice.does("PRIVMSG " + nick + " :welcome")
	sam.gets(":alice PRIVMSG tess :welcome")

	alice.does("MODE #ops +o-o "+nick+" "+nick, ":alice MODE #ops +o "+nick, ":alice MODE #ops -o "+nick)
	alice.does("KICK #ops "+nick, ":alice KICK #ops "+nick+" ...")
	alice.does("MODE #ops +b "+nick+"!*@*", ":alice MODE #ops +b ...")
	sam.sync("NICK tess1")
	alice.gets(":" + nick + " NICK :tess1")
}

func TestUnansweredWindowKeepsItsPartnerAcrossConnections(t *testing.T) {
	n := startNode(t)
	n.withStaleWindow()
	sam := n.connect("sam", "tess")
	sam.sync()
	alice := n.logIn("alice")
	alice.does("PRIVMSG tess :secret", "404 ...")
	sam.sync("NICK tess1")
	alice.gets(":tess[...] NICK :tess1")
}

func TestOwnNickTakesNoWindowAlong(t *testing.T) {
	alice, tess := startNode(t).withStaleWindow()
	nick := newNick(alice.does("NICK tess", ":tess NICK :tess[...]", ":alice NICK :tess")[0])
	tess.sync()
	alice.does("PRIVMSG " + nick + " :still you")
	tess.gets(":tess PRIVMSG theresa :still you")
}

func TestKeyCreatesNoOpenRoom(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	alice.does("JOIN #locked,#plain secret", "475 alice #locked ...", "NOTICE alice :... /mode #locked +i", ":alice JOIN #plain", "353 ...", "366 ...")
	alice.does("MODE #locked", "403 ...")
	n.logIn("bob").does("JOIN #plain secret", ":bob JOIN #plain", "353 ...", "366 ...", "NOTICE #plain :Every user can ...")
}

func TestOldMessageTakesNoNickFromAListedUser(t *testing.T) {
	n := startNode(t)
	first := n.logIn("tess")
	first.sync("PRIVMSG #lobby :old", "NICK theresa", "MONIKER release tess")
	n.connect("sam", "tess").sync()
	n.logIn("alice").does("CHATHISTORY LATEST #lobby * 1", ":tess[...] PRIVMSG #lobby :old")
}
