package irc_test

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"moniker/cmd/moniker/internal/irc"
	"moniker/test/rig"
)

// filtered is a connection whose requests pass a function. A nil result closes it.
type filtered struct {
	io.ReadWriteCloser
	filter func([]byte) []byte
}

func (f filtered) Write(line []byte) (int, error) {
	changed := f.filter(line)
	if changed == nil {
		return 0, f.Close()
	}
	_, err := f.ReadWriteCloser.Write(changed)
	return len(line), err
}

// withoutPerson makes a node treat a person as a program, as release 0.3.0 does.
func withoutPerson(line []byte) []byte { return bytes.Replace(line, []byte(`"person":true,`), nil, 1) }

// withNotes returns alice, who is alone in the private rooms #diary and #notes. Each has a message.
func (n *node) withNotes(filter func([]byte) []byte) *user {
	config := n.cluster("alice")
	dial := config.Dial
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := dial(ctx, node)
		return filtered{conn, filter}, err
	}
	alice := n.dial(n.listen(&irc.Server{Cluster: config}))
	alice.sync("NICK alice", "USER u 0 * :u", "JOIN #diary,#notes", "MODE #diary +i", "MODE #notes +i", "PRIVMSG #diary,#notes :precious")
	return alice
}

func (u *user) stillHasNotes() {
	u.Helper()
	for _, room := range []string{"#diary", "#notes"} {
		u.does("MODE "+room, "324 alice "+room+" +nti", "329 ...")
		u.does("CHATHISTORY LATEST "+room+" * 5", ":alice PRIVMSG "+room+" :precious")
	}
}

func atBothKindsOfNode(t *testing.T, f func(n *node, alice *user)) {
	t.Parallel()
	for name, filter := range map[string]func([]byte) []byte{"the node asks": bytes.Clone, "the bridge asks": withoutPerson} {
		t.Run(name, func(t *testing.T) {
			n := startNode(t)
			f(n, n.withNotes(filter))
		})
	}
}

func TestNoPartDestroysARoom(t *testing.T) {
	atBothKindsOfNode(t, func(n *node, alice *user) {
		back := []string{":alice PART #notes", ":alice JOIN #notes", "353 ...", "366 ...", "NOTICE #notes :You are still in ... /quote MONIKER #notes part"}
		alice.does("PART #notes :closed", back...)
		alice.does("PART #notes", back[1:]...)
		for _, lines := range []string{"PART #notes\r\nJOIN #notes", "PART #notes,#NOTES,#ｎotes", "JOIN 0", "PART #diary,#notes"} {
			alice.sync(lines, lines, lines)
			alice.stillHasNotes()
		}
		alice.sync("MODE #notes b", "WHO #notes") // as clients do after a JOIN
		alice.does("MONIKER #notes part", ":alice PART #notes")

		bob := n.logIn("bob")
		alice.sync("INVITE bob #diary")
		bob.sync("JOIN #diary")
		alice.sync()
		alice.does("PART #diary", ":alice PART #diary")
	})
}

func TestErasingAndOpeningNeedConsent(t *testing.T) {
	atBothKindsOfNode(t, func(_ *node, alice *user) {
		for _, line := range []string{
			"MODE #notes -s", "MODE #notes -s", "MODE #notes -ii", "MONIKER #notes KEEP nothing", "MONIKER #notes open",
			"MONIKER #notes del alice all", "MONIKER leave notes", "MODE #notes -i",
		} {
			alice.does(line, "NOTICE #notes :...")
			alice.stillHasNotes()
		}
		alice.does("MODE #notes -i", ":alice MODE #notes -i")
		alice.does("MONIKER #notes keep nothing", "NOTICE #notes :...for good...")
		alice.does("MONIKER #notes keep nothing", "NOTICE #notes :#notes keeps nothing.", "NOTICE #notes :Keeping nothing erases 1 message now.")
	})
}

func TestKickbanDoesNotConfirmItself(t *testing.T) {
	atBothKindsOfNode(t, func(n *node, alice *user) {
		bob := n.logIn("bob")
		bob.sync("JOIN #own", "PRIVMSG #own :precious")
		n.admin("operator", "add", regexp.MustCompile(`SHA256:\S+`).FindString(strings.Join(bob.sync("WHOIS alice"), " ")))
		alice.sync()
		alice.does("MODE #own +b bob", "NOTICE alice :...last member...")
		alice.does("KICK #own bob,BOB", "NOTICE alice :...last member...", "NOTICE alice :...last member...")
		bob.gets()
		alice.sync("KICK #own bob")
		bob.gets(":alice KICK #own bob ...", "NOTICE bob :You were removed...")
	})
}

func TestBanOfOneHostDoesNotConfirmThatOfAnother(t *testing.T) {
	atBothKindsOfNode(t, func(n *node, alice *user) {
		n.logIn("carol")
		bob := n.logIn("bob")
		bob.sync("JOIN #own", "PRIVMSG #own :precious")
		n.admin("operator", "add", regexp.MustCompile(`SHA256:\S+`).FindString(strings.Join(bob.sync("WHOIS alice"), " ")))
		alice.sync("MODE #own +b *!*@" + alice.hostOf("carol"))
		alice.does("MODE #own +b *!*@"+alice.hostOf("bob"), "NOTICE alice :...last member...")
		bob.gets()
	})
}

func TestPartInFlightIsNotDoneByANodeThatCannotAsk(t *testing.T) {
	var failed atomic.Bool
	alice := startNode(t).withNotes(func(line []byte) []byte {
		switch {
		case failed.Load():
			return withoutPerson(line)
		case bytes.Contains(line, []byte(`"leave"`)):
			failed.Store(true)
			return nil
		}
		return line
	})
	alice.sends("PART #notes")
	alice.until("You are still in #notes")
	alice.stillHasNotes()
}

func TestCommandsHaveNoDefaultPlace(t *testing.T) {
	atBothKindsOfNode(t, func(n *node, alice *user) {
		bob := n.logIn("bob")
		alice.sync("PRIVMSG #lobby :good morning", "PRIVMSG bob :the code is 1234")
		bob.sync()
		for _, line := range []string{"edit 4321", "del", "me 4321", "topic 4321", "react yes", "@ edit 4321", "part", "invite bob", "query bob", "j @bob", "msg bob"} {
			alice.does("MONIKER "+line, "NOTICE alice :Not ...")
		}
		alice.does("MONIKER @bob edit the code is 4321", ":alice NOTICE bob :the code is 4321 (edited)")
		alice.does("MONIKER msg bob sorry", ":alice PRIVMSG bob :sorry")
		bob.gets(":alice NOTICE bob :the code is 4321 (edited)", ":alice PRIVMSG bob :sorry")
	})
}

func TestNickMeansTheUserInTheClientsList(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	mallory := n.logIn("mallory")
	alice.sync("MONIKER ignore bob", "MONIKER ignore mallory") // so that her lists miss the changes
	bob.sync("NICK robert", "MONIKER release bob")
	mallory.sync("NICK bob")
	alice.does("PRIVMSG bob :secret", "404 alice bob :Not sent, because bob is another user now...")
	alice.sync("NAMES #lobby", "PRIVMSG bob :secret")
	mallory.gets()
}

func TestWindowKeepsItsPartnerAcrossConnections(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	alice.sync("PRIVMSG bob :hello")
	bob.quits()
	alice.until("QUIT")
	mallory := n.connect("mallory", "bob")
	mallory.sync("PRIVMSG alice :it is me")
	alice = n.logIn("alice")
	refusal := strings.Fields(alice.does("PRIVMSG bob :secret", "404 alice bob :Not sent, ... bob[...]")[0])
	alice.does("PRIVMSG " + refusal[len(refusal)-1] + " :welcome")
	n.logIn("alice").does("PRIVMSG bob :again")
	mallory.gets(":alice PRIVMSG bob :welcome", ":alice PRIVMSG bob :again")
}

func TestNoticeThatIsNotSentIsReported(t *testing.T) {
	alice := startNode(t).logIn("alice")
	alice.does("NOTICE #none :hi", "NOTICE alice :Not sent: You are not in #none.")
	alice.does("NOTICE #lobby :\x01TIME now\x01", "NOTICE #lobby :Not sent, because ...")
}

func TestOpenBatchIsReportedAtTheEnd(t *testing.T) {
	n := startNode(t)
	var unsent atomic.Int64
	alice := n.dial(n.listen(&irc.Server{Cluster: n.cluster("alice"), Unsent: func(lines int) { unsent.Add(int64(lines)) }}))
	alice.sends("NICK alice", "USER u 0 * :u", "BATCH +x draft/multiline #lobby", "@batch=x PRIVMSG #lobby :begun", "QUIT")
	if all := strings.Join(alice.until("ERROR"), "\n"); !strings.Contains(all, "Not sent to #lobby: begun") {
		t.Error(all)
	}
	rig.Eventually(t, patience, "the line is counted", func() bool { return unsent.Load() == 1 })
}
