package irc_test

import (
	"strings"
	"testing"
)

// setUpStaleQueryWindow gives alice a query window with a message from tess. Then tess changes her nickname and
// releases the old one without alice seeing the change.
func (n *testNode) setUpStaleQueryWindow() (alice, tess *ircClient) {
	alice, tess = n.logIn("alice"), n.logIn("tess")
	tess.sync("PRIVMSG alice :hi", "PART #lobby")
	alice.sync("MONIKER ignore tess")
	tess.sync("NICK theresa", "MONIKER release tess")
	alice.sync("MONIKER unignore theresa")
	return alice, tess
}

// parseNewNick returns the new nick in a NICK line.
func parseNewNick(line string) string { return line[strings.LastIndexAny(line, " :")+1:] }

func TestNewOwnerOfQueryWindowNickIsShownUnderAlias(t *testing.T) {
	n := startNode(t)
	alice, _ := n.setUpStaleQueryWindow()
	sam := n.logIn("sam")
	alice.sync("JOIN #ops")
	sam.sync("NICK tess", "JOIN #ops", "PRIVMSG #ops :here")
	nick := parseNewNick(alice.expect(":sam NICK :tess[...]", ":tess[...] JOIN #ops", ":tess[...] PRIVMSG #ops :here")[0])
	alice.sendAndExpect("NAMES #ops", "353 ..."+nick+"...", "366 ...")
	alice.sendAndExpect("WHO tess", "352 ... "+nick+" H ...", "315 ...")
	alice.sendAndExpect("PRIVMSG tess :secret", "404 ...")
	alice.sendAndExpect("PRIVMSG " + nick + " :welcome")
	sam.expect(":alice PRIVMSG tess :welcome")

	alice.sendAndExpect("MODE #ops +o-o "+nick+" "+nick, ":alice MODE #ops +o "+nick, ":alice MODE #ops -o "+nick)
	alice.sendAndExpect("KICK #ops "+nick, ":alice KICK #ops "+nick+" ...")
	alice.sendAndExpect("MODE #ops +b "+nick+"!*@*", ":alice MODE #ops +b ...")
	sam.sync("NICK tess1")
	alice.expect(":" + nick + " NICK :tess1")
}

func TestReplyAfterReconnectDoesNotGoToNewNickOwner(t *testing.T) {
	n := startNode(t)
	n.setUpStaleQueryWindow()
	sam := n.connect("sam", "tess")
	sam.sync()
	alice := n.logIn("alice")
	alice.sendAndExpect("PRIVMSG tess :secret", "404 ...")
	sam.sync("NICK tess1")
	alice.expect(":tess[...] NICK :tess1")
}

func TestClaimingChatPartnersOldNickGivesPartnerAnAlias(t *testing.T) {
	alice, tess := startNode(t).setUpStaleQueryWindow()
	nick := parseNewNick(alice.sendAndExpect("NICK tess", ":tess NICK :tess[...]", ":alice NICK :tess")[0])
	tess.sync()
	alice.sendAndExpect("PRIVMSG " + nick + " :still you")
	tess.expect(":tess PRIVMSG theresa :still you")
}

func TestJoinWithChannelKeyDoesNotCreateRoom(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	alice.sendAndExpect("JOIN #locked,#plain secret", "475 alice #locked ...", "NOTICE alice :... /mode #locked +i", ":alice JOIN #plain", "353 ...", "366 ...",
		"NOTICE #plain :#plain is a new room, open to all.")
	alice.sendAndExpect("MODE #locked", "403 ...")
	n.logIn("bob").sendAndExpect("JOIN #plain secret", ":bob JOIN #plain", "353 ...", "366 ...", "NOTICE #plain :Every user can ...")
}

func TestHistoryShowsPreviousNickOwnerUnderAlias(t *testing.T) {
	n := startNode(t)
	first := n.logIn("tess")
	first.sync("PRIVMSG #lobby :old", "NICK theresa", "MONIKER release tess")
	n.connect("sam", "tess").sync()
	n.logIn("alice").sendAndExpect("CHATHISTORY LATEST #lobby * 1", ":tess[...] PRIVMSG #lobby :old")
}
