package irc_test

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/cmd/moniker/client/irc"
	"moniker/test/support/rig"
)

// filteredConn passes each request through a filter before writing it. It closes the connection if the filter returns
// nil.
type filteredConn struct {
	io.ReadWriteCloser
	filter func([]byte) []byte
}

func (f filteredConn) Write(line []byte) (int, error) {
	changed := f.filter(line)
	if changed == nil {
		return 0, f.Close()
	}
	_, err := f.ReadWriteCloser.Write(changed)
	return len(line), err
}

// setUpPrivateRooms logs in alice as the only member of the private rooms #diary and #notes, and posts one message in
// each.
func (n *testNode) setUpPrivateRooms(filter func([]byte) []byte) *ircClient {
	config := n.clientConfig("alice")
	dial := config.Dial
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := dial(ctx, node)
		return filteredConn{conn, filter}, err
	}
	alice := n.dial(n.startBridge(&irc.Server{Cluster: config}))
	alice.sync("NICK alice", "USER u 0 * :u", "JOIN #diary,#notes", "MODE #diary +i", "MODE #notes +i", "PRIVMSG #diary,#notes :precious")
	return alice
}

func (c *ircClient) checkPrivateRoomsIntact() {
	c.Helper()
	for _, room := range []string{"#diary", "#notes"} {
		c.sendAndExpect("MODE "+room, "324 alice "+room+" +nti", "329 ...")
		c.sendAndExpect("CHATHISTORY LATEST "+room+" * 5", ":alice PRIVMSG "+room+" :precious")
	}
}

func TestPartCommandFromLastMemberNeverDestroysRoom(t *testing.T) {
	n := startNode(t)
	alice := n.setUpPrivateRooms(bytes.Clone)
	back := []string{":alice PART #notes", ":alice JOIN #notes", "353 ...", "366 ...", "NOTICE #notes :You are still in ... /quote MONIKER #notes part"}
	alice.sendAndExpect("PART #notes :closed", back...)
	alice.sendAndExpect("PART #notes", back[1:]...)
	for _, lines := range []string{"PART #notes\r\nJOIN #notes", "PART #notes,#NOTES,#ｎotes", "JOIN 0", "PART #diary,#notes"} {
		alice.sync(lines, lines, lines)
		alice.checkPrivateRoomsIntact()
	}
	alice.sync("MODE #notes b", "WHO #notes") // clients send these queries automatically after a JOIN
	alice.sendAndExpect("MONIKER #notes part", ":alice PART #notes")

	bob := n.logIn("bob")
	alice.sync("INVITE bob #diary")
	bob.sync("JOIN #diary")
	alice.sync()
	alice.sendAndExpect("PART #diary", ":alice PART #diary")
}

func TestErasingMessagesOrMakingRoomPublicNeedsConfirmation(t *testing.T) {
	alice := startNode(t).setUpPrivateRooms(bytes.Clone)
	for _, line := range []string{
		"MODE #notes -s", "MODE #notes -s", "MODE #notes -ii", "MONIKER #notes KEEP nothing", "MONIKER #notes open",
		"MONIKER #notes del alice all", "MONIKER leave notes", "MODE #notes -i",
	} {
		alice.sendAndExpect(line, "NOTICE #notes :...")
		alice.checkPrivateRoomsIntact()
	}
	alice.sendAndExpect("MODE #notes -i", ":alice MODE #notes -i")
	alice.sendAndExpect("MONIKER #notes keep nothing", "NOTICE #notes :...permanently...")
	alice.sendAndExpect("MONIKER #notes keep nothing", "NOTICE #notes :#notes keeps nothing.", "NOTICE #notes :Keeping nothing erases 1 message now.")
}

func TestKickDoesNotCountAsConfirmationOfPrecedingBan(t *testing.T) {
	n := startNode(t)
	alice := n.setUpPrivateRooms(bytes.Clone)
	bob := n.logIn("bob")
	bob.sync("JOIN #own", "PRIVMSG #own :precious")
	n.runAdmin("operator", "add", regexp.MustCompile(`SHA256:\S+`).FindString(strings.Join(bob.sync("WHOIS alice"), " ")))
	alice.sync()
	alice.sendAndExpect("MODE #own +b bob", "NOTICE alice :...last member...")
	alice.sendAndExpect("KICK #own bob,BOB", "NOTICE alice :...last member...", "NOTICE alice :...last member...")
	bob.expect()
	alice.sync("KICK #own bob")
	bob.expect(":alice KICK #own bob ...", "NOTICE bob :You were removed...")
}

func TestBanningOneHostDoesNotCountAsConfirmationForAnother(t *testing.T) {
	n := startNode(t)
	alice := n.setUpPrivateRooms(bytes.Clone)
	n.logIn("carol")
	bob := n.logIn("bob")
	bob.sync("JOIN #own", "PRIVMSG #own :precious")
	n.runAdmin("operator", "add", regexp.MustCompile(`SHA256:\S+`).FindString(strings.Join(bob.sync("WHOIS alice"), " ")))
	alice.sync("MODE #own +b *!*@" + alice.whoisHost("carol"))
	alice.sendAndExpect("MODE #own +b *!*@"+alice.whoisHost("bob"), "NOTICE alice :...last member...")
	bob.expect()
}

func TestLeavingRoomStillNeedsConfirmationAfterFailover(t *testing.T) {
	var failed atomic.Bool
	alice := startNode(t).setUpPrivateRooms(func(line []byte) []byte {
		if bytes.Contains(line, []byte(`"leave"`)) && !failed.Swap(true) {
			return nil
		}
		return line
	})
	alice.send("PART #notes")
	alice.readUntil("You are still in #notes")
	alice.checkPrivateRoomsIntact()
}

func TestCommandsDoNotFallBackToDefaultRoomOrConversation(t *testing.T) {
	n := startNode(t)
	alice := n.setUpPrivateRooms(bytes.Clone)
	bob := n.logIn("bob")
	alice.sync("PRIVMSG #lobby :good morning", "PRIVMSG bob :the code is 1234")
	bob.sync()
	for _, line := range []string{"edit 4321", "del", "me 4321", "topic 4321", "react yes",
		"@ edit 4321", "part", "invite bob", "query bob", "j @bob", "msg bob", "call bob", "call #lobby 4321"} {
		alice.sendAndExpect("MONIKER "+line, "NOTICE alice :Not ...")
	}
	alice.sendAndExpect("MONIKER @bob edit the code is 4321", ":alice NOTICE bob :the code is 4321 (edited)")
	alice.sendAndExpect("MONIKER msg bob sorry", ":alice PRIVMSG bob :sorry")
	bob.expect(":alice NOTICE bob :the code is 4321 (edited)", ":alice PRIVMSG bob :sorry")
}

func TestDirectMessageIsRefusedIfClientMissedChangeOfNickOwner(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	mallory := n.logIn("mallory")
	alice.sync("MONIKER ignore bob", "MONIKER ignore mallory") // alice ignores both users, so that her member lists miss their renames
	bob.sync("NICK robert", "MONIKER release bob")
	mallory.sync("NICK bob")
	alice.sendAndExpect("PRIVMSG bob :secret", "404 alice bob :Not sent, because bob is another user now...")
	alice.sync("NAMES #lobby", "PRIVMSG bob :secret")
	mallory.expect()
}

// The bridge by itself knows only the nicknames in the last messages of a conversation.
func TestDirectMessageToNewNickOwnerNeedsConfirmation(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	alice.sync("PRIVMSG bob :hello")
	bob.sync("NICK robert", "MONIKER release bob")
	alice.sync(numberedLines("PRIVMSG robert :line %d", 0, 60)...)
	mallory := n.logIn("mallory")
	mallory.sync("NICK bob")
	alice = n.logIn("alice")
	alice.sync("JOIN #lobby", "NAMES #lobby") // the bridge now knows the new owner, and sets to_owner
	alice.sendAndExpect("PRIVMSG bob :first line", "NOTICE alice :The nickname bob has a new owner, ...")
	alice.sendAndExpect("PRIVMSG bob :second line", "NOTICE alice :The nickname bob has a new owner, ...")
	alice.sendAndExpect("PRIVMSG bob :second line")
	mallory.expect(":alice PRIVMSG bob :second line")
}

func TestQueryWindowRefersToSameUserAfterReconnect(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	alice.sync("PRIVMSG bob :hello")
	bob.quit()
	alice.readUntil("QUIT")
	mallory := n.takeNick("mallory", "bob")
	mallory.sync("PRIVMSG alice :it is me")
	alice = n.logIn("alice")
	refusal := strings.Fields(alice.sendAndExpect("PRIVMSG bob :secret", "404 alice bob :Not sent, ... bob[...]")[0])
	alice.sendAndExpect("PRIVMSG " + refusal[len(refusal)-1] + " :welcome")
	n.logIn("alice").sendAndExpect("PRIVMSG bob :again")
	mallory.expect(":alice PRIVMSG bob :welcome", ":alice PRIVMSG bob :again")
}

func TestUndeliverableIRCNoticeIsReportedToSender(t *testing.T) {
	alice := startNode(t).logIn("alice")
	alice.sendAndExpect("NOTICE #none :hi", "NOTICE alice :Not sent: You are not in #none.")
	alice.sendAndExpect("NOTICE #lobby :\x01TIME now\x01", "NOTICE #lobby :Not sent, because ...")
}

func TestUnfinishedBatchIsReportedOnQuit(t *testing.T) {
	n := startNode(t)
	var unsent atomic.Int64
	alice := n.dial(n.startBridge(&irc.Server{Cluster: n.clientConfig("alice"), OnUnsentLines: func(lines int) { unsent.Add(int64(lines)) }}))
	alice.send("NICK alice", "USER u 0 * :u", "BATCH +x draft/multiline #lobby", "@batch=x PRIVMSG #lobby :begun", "QUIT")
	if all := strings.Join(alice.readUntil("ERROR"), "\n"); !strings.Contains(all, "Not sent to #lobby: begun") {
		t.Errorf("the client got %q, want the unsent text reported", all)
	}
	rig.Eventually(t, testTimeout, "the line is counted", func() bool { return unsent.Load() == 1 })
}
