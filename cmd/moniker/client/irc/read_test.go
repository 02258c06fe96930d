package irc_test

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/client/irc"
	"moniker/test/support/long"
	"moniker/test/support/rig"
)

const (
	modernCaps  = "server-time draft/chathistory draft/read-marker"
	longAgo     = "timestamp=2020-01-01T00:00:00.000Z"
	markAll     = "MARKREAD #ops timestamp=2200-01-01T00:00:00.000Z"
	staysUnread = "NOTICE #ops :Messages for you in #ops stay unread ..."
)

// readFixture is a node for testing read positions. Both alice and bob are members of #ops, but only bob is
// connected.
type readFixture struct {
	*testNode
	bob        *ircClient
	bridgeAddr string // the address of alice's bridge
}

func newReadFixture(t *testing.T) readFixture {
	n := startNode(t)
	n.runAdmin("setting", "set", "lease.grace", "10m", "--yes")
	alice, bob := n.setUpOpsRoom()
	r := readFixture{n, bob, n.startBridge(&irc.Server{Cluster: n.clientConfig("alice")})}
	r.disconnect(alice)
	return r
}

// connectAlice connects alice to her bridge, and returns her client and the lines received at login.
func (r readFixture) connectAlice(caps string) (*ircClient, []string) {
	alice := r.dial(r.bridgeAddr)
	return alice, alice.sync("CAP REQ :"+caps, "NICK alice", "USER u 0 * :u", "CAP END")
}

func (r readFixture) disconnect(alice *ircClient) {
	r.Helper()
	r.bob.sync() // wait until bob has seen alice connect, because otherwise he would not get her QUIT
	alice.quit()
	r.bob.readUntil("QUIT")
}

// quitAndCheckUnread ends alice's session, and checks which of bob's messages a new bridge replays as unread.
func (r readFixture) quitAndCheckUnread(alice *ircClient, want ...string) {
	r.Helper()
	r.disconnect(alice)
	alice = r.connect("alice", "alice")
	r.checkMessagesFromBob(alice.sync(), want...)
	r.disconnect(alice)
}

// checkMessagesFromBob checks that the PRIVMSG lines from bob match want.
func (r readFixture) checkMessagesFromBob(lines []string, want ...string) {
	r.Helper()
	var got []string
	for _, l := range lines {
		if source, text, is := strings.Cut(l, " PRIVMSG "); is && strings.Contains(source, ":bob!") {
			got = append(got, text)
		}
	}
	if !slices.Equal(got, want) {
		r.Fatalf("alice gets %q, want %q", got, want)
	}
}

func (r readFixture) checkOutputContains(lines []string, text string) {
	r.Helper()
	if all := strings.Join(lines, "\n"); !strings.Contains(all, strings.TrimSuffix(text, "...")) {
		r.Fatalf("no line has %q:\n%s", text, all)
	}
}

func TestOnlyPostingImplicitlyMarksMessagesAsRead(t *testing.T) {
	r := newReadFixture(t)
	alice, _ := r.connectAlice("")
	r.bob.sync("PRIVMSG #lobby :hello", "PRIVMSG #ops :alice: look", "PRIVMSG alice :psst")
	alice.sync()
	alice.sync("WHOIS bob", "WHO #ops", "MODE #ops", "MARKREAD #ops", "CHATHISTORY LATEST #ops * 9", "@+typing=active TAGMSG #ops", "NOTICE bob :away",
		"PRIVMSG bob :\x01VERSION\x01", "PRIVMSG #ops,bob :to all", "BATCH +x draft/multiline #ops", "@batch=x NOTICE #ops :away", "BATCH -x", "PRIVMSG #lobby :hi")
	r.quitAndCheckUnread(alice, "#ops :alice: look", "alice :psst")
	alice = r.logIn("alice")
	alice.sync("PRIVMSG BOB :yes")
	r.quitAndCheckUnread(alice, "#ops :alice: look")
	alice = r.logIn("alice")
	alice.sync("BATCH +x draft/multiline #OPS", "@batch=x PRIVMSG #OPS :yes", "BATCH -x")
	r.quitAndCheckUnread(alice)
}

func TestMessagesStayUnreadUntilClientAcknowledgesReceipt(t *testing.T) {
	r := newReadFixture(t)
	alice, _ := r.connectAlice("")
	alice.ignoresPings = true
	r.bob.sync("PRIVMSG #ops :alice: look", "PRIVMSG alice :psst")
	alice.sync()
	alice.sync("PRIVMSG bob :typed before", markAll, "PONG received-99")
	r.quitAndCheckUnread(alice, "#ops :alice: look", "alice :psst")

	alice = r.connect("alice", "alice")
	alice.sync("PRIVMSG bob :sent at each login", markAll) // sent before the client's PONG
	r.quitAndCheckUnread(alice, "alice :psst")
}

func TestReadPositionStopsAtUndeliveredMention(t *testing.T) {
	for _, before := range []int{1, 210} { // with 1 earlier message the mention is on the first page of history; with 210 it is on a later page
		t.Run("", func(t *testing.T) {
			r := newReadFixture(t)
			r.bob.sync(append(numberedLines("PRIVMSG #ops :line %d", 0, before), "PRIVMSG alice :psst", "PRIVMSG #ops :plain", "PRIVMSG #ops :alice: urgent")...)
			alice, login := r.connectAlice(modernCaps)
			r.checkMessagesFromBob(login)
			r.checkOutputContains(login, "Messages for you from bob stay unread")
			r.bob.sync("PRIVMSG #ops :live")
			alice.sync()
			alice.sendAndExpect(markAll, staysUnread, "MARKREAD #ops timestamp=...")
			alice.sendAndExpect("PRIVMSG #ops :hi")
			r.quitAndCheckUnread(alice, "alice :psst", "#ops :alice: urgent", "#ops :live")

			alice, _ = r.connectAlice(modernCaps)
			alice.sync(markAll)
			alice.sendAndExpect("MONIKER mentions", ":bob PRIVMSG alice :psst", ":bob PRIVMSG #ops :alice: urgent")
			alice.sendAndExpect(markAll, formatMarkReadCommand(alice.sync("CHATHISTORY LATEST #ops * 1")[0]))
			r.quitAndCheckUnread(alice, "alice :psst")
		})
	}
}

func TestReadPositionStopsAtUndeliveredSelfMention(t *testing.T) {
	r := newReadFixture(t)
	script := r.logIn("alice")
	script.sync("NOTICE #ops :alice: backup failed")
	r.disconnect(script)
	r.bob.sync("PRIVMSG #ops :plain")
	alice, _ := r.connectAlice(modernCaps)
	alice.sendAndExpect(markAll, staysUnread, "MARKREAD #ops *")
	alice.sendAndExpect("MONIKER mentions", ":alice NOTICE #ops :alice: backup failed")
	alice.sendAndExpect("PRIVMSG #ops :seen")
	r.disconnect(alice)
	alice, _ = r.connectAlice(modernCaps)
	alice.sendAndExpect(markAll, formatMarkReadCommand(alice.sync("CHATHISTORY LATEST #ops * 1")[0]))
}

func TestZeroTimestampsAreNotTreatedAsUnbounded(t *testing.T) {
	r := newReadFixture(t)
	r.bob.sync("PRIVMSG #ops :alice: look")
	alice, _ := r.connectAlice("")
	for _, at := range []string{"0001-01-01T00:00:00.000Z", "1969-12-31T23:59:59.999Z", "1970-01-01T00:00:00.000Z"} {
		r.checkMessagesFromBob(alice.sync("MARKREAD #ops timestamp="+at, "CHATHISTORY BEFORE #ops timestamp="+at+" 9"))
	}
	r.quitAndCheckUnread(alice, "#ops :alice: look")
}

func TestReadPositionAdvancesPastMentionAlreadyReadInOtherSession(t *testing.T) {
	r := newReadFixture(t)
	r.bob.sync("PRIVMSG #ops :alice: urgent")
	alice, _ := r.connectAlice(modernCaps)
	alice.sendAndExpect(markAll, staysUnread, "MARKREAD #ops *")
	other := r.logIn("alice")
	other.sync("PRIVMSG #ops :seen")
	other.quit()
	rig.Eventually(t, testTimeout, "the cluster has the position", func() bool {
		third := r.connect("alice", "alice")
		defer third.quit()
		return !strings.Contains(strings.Join(third.sync(), ""), "urgent")
	})
	r.bob.sync("PRIVMSG #ops :alice: live")
	lines := alice.sync()
	alice.sendAndExpect(markAll, formatMarkReadCommand(lines[slices.IndexFunc(lines, func(l string) bool { return strings.HasSuffix(l, "live") })]))
	r.quitAndCheckUnread(alice)
}

func TestReadPositionIsResentAfterReconnect(t *testing.T) {
	r := newReadFixture(t)
	var requests rig.Output
	config := r.clientConfig("alice")
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := r.clientConfig("alice").Dial(ctx, node)
		return struct {
			io.ReadCloser
			io.Writer
		}{conn, io.MultiWriter(&requests, conn)}, err
	}
	r.bridgeAddr = r.startBridge(&irc.Server{Cluster: config})
	r.bob.sync("PRIVMSG alice :psst")
	alice, _ := r.connectAlice("")
	alice.sync("PRIVMSG bob :seen")
	r.dropConnections("alice")
	alice.sync()
	if strings.Count(requests.String(), `"of":`) != 2 {
		t.Error(requests.String())
	}
}

func TestReadPositionStopsAtEndOfTruncatedReplay(t *testing.T) {
	long.Only(t, "it writes over 2,000 messages")
	r := newReadFixture(t)
	r.bob.sync(append(numberedLines("PRIVMSG #ops :alice: %d", 0, 2002), "PRIVMSG #ops :plain")...)
	alice, login := r.connectAlice("")
	r.checkMessagesFromBob(login, append(numberedLines("#ops :alice: %d", 0, 2000), "#ops :plain")...)
	r.checkOutputContains(login, staysUnread)
	page := alice.sync("CHATHISTORY AFTER #ops " + longAgo + " 1000")
	r.checkOutputContains(page, ":alice: 999")
	r.checkOutputContains(page, "Later messages of #ops are missing")
	alice.sendAndExpect("PRIVMSG #ops :hi", staysUnread)
	r.quitAndCheckUnread(alice, "#ops :alice: 2000", "#ops :alice: 2001", "#ops :plain")
}

func TestReplaySkipsDeliveredMessages(t *testing.T) {
	r := newReadFixture(t)
	r.bob.sync(slices.Concat([]string{"PRIVMSG #ops :alice: early", "PRIVMSG alice :psst"}, numberedLines("PRIVMSG #ops :line %d", 0, 105))...)
	missed := append([]string{"#ops :alice: early", "alice :psst"}, numberedLines("#ops :line %d", 5, 105)...)
	for _, ignoresPings := range []bool{true, false} {
		alice := r.dial(r.bridgeAddr)
		alice.ignoresPings = ignoresPings
		r.checkMessagesFromBob(alice.sync("NICK alice", "USER u 0 * :u"), missed...)
		r.bob.sync()
		alice.conn.Close()
		r.bob.readUntil("QUIT")
	}
	r.bob.sync("MONIKER #ops edit changed", "MONIKER @alice delete", "PRIVMSG #ops :new")
	alice, login := r.connectAlice("")
	r.checkMessagesFromBob(login, "#ops :new")
	r.checkOutputContains(login, "NOTICE #ops :changed (edited)")
	r.checkOutputContains(login, "A message of bob was deleted.")
	r.checkOutputContains(login, staysUnread)
	alice.sendAndExpect("PRIVMSG #ops :from a client with empty windows", staysUnread)
	alice.sendAndExpect("MONIKER mentions", ":bob PRIVMSG #ops :alice: early")
	alice.sendAndExpect("PRIVMSG #ops :seen")
	r.quitAndCheckUnread(alice)
}

func TestOldCommandsAreNotReplayedToBot(t *testing.T) {
	r := newReadFixture(t)
	bot, _ := r.connectAlice("")
	bot.ignoresPings = true
	r.bob.sync("PRIVMSG #ops :!quit")
	bot.readUntil("!quit")
	r.disconnect(bot)
	bot, login := r.connectAlice("")
	r.checkMessagesFromBob(login)

	bot.sync("MODE alice +B")
	r.bob.sync("PRIVMSG #ops :@here !deploy")
	bot.expect(":bob PRIVMSG #ops :@here !deploy")
	bot.sync("PRIVMSG #ops :done")
	r.quitAndCheckUnread(bot)
	bot = r.logIn("alice")
	bot.sync("MODE alice -B")
	r.quitAndCheckUnread(bot, "#ops :!quit", "#ops :@here !deploy (cc alice)")
}

func TestEveryMentionIncludesRecipientNick(t *testing.T) {
	n := startNode(t)
	bob, doe := n.logIn("bob"), n.connect("doe", "j|doe")
	doe.sync("MONIKER set keywords outage")
	bob.sync()
	for _, c := range [][2]string{
		{"@here down", "@here down (cc j|doe)"}, {"outage at j|does", "outage at j|does (cc j|doe)"}, {"j|doe: look", "j.doe: look (cc j|doe)"},
		{"grep -E 'j|doe' '(j|doe)' /j|doe x=j|doe", "grep -E 'j|doe' '(j|doe)' /j|doe x=j|doe"}, {"(@j|doe)", "(@j.doe) (cc j|doe)"},
		{"ls|wc `j|doe` http://x/j|doe", "ls|wc `j|doe` http://x/j|doe"}, {"\x01ACTION sees an outage\x01", "\x01ACTION sees an outage (cc j|doe)\x01"},
	} {
		bob.sync("PRIVMSG #lobby :" + c[0])
		doe.expect(":bob PRIVMSG #lobby :" + c[1])
	}
	bob.sync("MONIKER #lobby edit calls j|doe")
	doe.expect(":bob NOTICE #lobby :* bob calls j.doe (edited) (cc j|doe)")
}

func TestPagingByTimeSkipsNoMessage(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice", modernCaps)
	var writers []*ircClient
	for _, name := range numberedLines("user%c", 'a', 'g') {
		writers = append(writers, n.logIn(name))
	}
	messages := func(lines []string) []string {
		return slices.DeleteFunc(lines, func(l string) bool { return !strings.Contains(l, " PRIVMSG ") })
	}
	var posted []string
	rig.Eventually(t, testTimeout, "two messages have the same time", func() bool {
		for _, u := range writers {
			u.send(numberedLines("PRIVMSG #lobby :line %d", 0, 3)...)
		}
		for _, u := range writers {
			u.sync()
		}
		posted = append(posted, messages(alice.sync())...)
		return len(slices.CompactFunc(slices.Clone(posted), func(a, b string) bool { return tagValue(a, "time") == tagValue(b, "time") })) < len(posted)
	})
	var back, forth []string
	for page := messages(alice.sync("CHATHISTORY LATEST #lobby * 1")); len(page) > 0; {
		back = append(page, back...)
		page = messages(alice.sync("CHATHISTORY BEFORE #lobby timestamp=" + tagValue(page[0], "time") + " 1"))
	}
	for page := messages(alice.sync("CHATHISTORY AFTER #lobby " + longAgo + " 1")); len(page) > 0; {
		forth = append(forth, page...)
		page = messages(alice.sync("CHATHISTORY AFTER #lobby timestamp=" + tagValue(page[0], "time") + " 1"))
	}
	if !slices.Equal(back, posted) || !slices.Equal(forth, posted) {
		t.Errorf("of %d messages, %d come backward and %d forward", len(posted), len(back), len(forth))
	}
}
