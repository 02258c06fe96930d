package irc_test

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"moniker/cmd/moniker/internal/irc"
	"moniker/test/long"
	"moniker/test/rig"
)

const (
	modernCaps  = "server-time draft/chathistory draft/read-marker"
	longAgo     = "timestamp=2020-01-01T00:00:00.000Z"
	markAll     = "MARKREAD #ops timestamp=2200-01-01T00:00:00.000Z"
	staysUnread = "NOTICE #ops :Messages for you in #ops stay unread ..."
)

// reading is a node on which bob is connected, and alice is in #ops with him but is not.
type reading struct {
	*node
	bob    *user
	bridge string // the address of alice's
}

func startReading(t *testing.T) reading {
	n := startNode(t)
	n.admin("setting", "set", "lease.grace", "10m", "--yes")
	alice, bob := n.inRoom()
	r := reading{n, bob, n.listen(&irc.Server{Cluster: n.cluster("alice")})}
	r.leave(alice)
	return r
}

// enter connects alice to her bridge, and returns the lines of the login.
func (r reading) enter(caps string) (*user, []string) {
	alice := r.dial(r.bridge)
	return alice, alice.sync("CAP REQ :"+caps, "NICK alice", "USER u 0 * :u", "CAP END")
}

func (r reading) leave(alice *user) {
	r.Helper()
	r.bob.sync() // he gets no QUIT of a user whom he has not seen connected
	alice.quits()
	r.bob.until("QUIT")
}

// leavesUnread ends alice's session, and checks which of bob's messages a new bridge replays.
func (r reading) leavesUnread(alice *user, want ...string) {
	r.Helper()
	r.leave(alice)
	alice = r.connect("alice", "alice")
	r.wantTexts(alice.sync(), want...)
	r.leave(alice)
}

// wantTexts checks the messages of bob among some lines.
func (r reading) wantTexts(lines []string, want ...string) {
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

func (r reading) wantLine(lines []string, text string) {
	r.Helper()
	if all := strings.Join(lines, "\n"); !strings.Contains(all, strings.TrimSuffix(text, "...")) {
		r.Fatalf("no line has %q:\n%s", text, all)
	}
}

func TestReadNeedsAMessageToThatPlace(t *testing.T) {
	r := startReading(t)
	alice, _ := r.enter("")
	r.bob.sync("PRIVMSG #lobby :hello", "PRIVMSG #ops :alice: look", "PRIVMSG alice :psst")
	alice.sync()
	alice.sync("WHOIS bob", "WHO #ops", "MODE #ops", "MARKREAD #ops", "CHATHISTORY LATEST #ops * 9", "@+typing=active TAGMSG #ops", "NOTICE bob :away",
		"PRIVMSG bob :\x01VERSION\x01", "PRIVMSG #ops,bob :to all", "BATCH +x draft/multiline #ops", "@batch=x NOTICE #ops :away", "BATCH -x", "PRIVMSG #lobby :hi")
	r.leavesUnread(alice, "#ops :alice: look", "alice :psst")
	alice = r.logIn("alice")
	alice.sync("PRIVMSG BOB :yes")
	r.leavesUnread(alice, "#ops :alice: look")
	alice = r.logIn("alice")
	alice.sync("BATCH +x draft/multiline #OPS", "@batch=x PRIVMSG #OPS :yes", "BATCH -x")
	r.leavesUnread(alice)
}

func TestReadNeedsTheClientsReceipt(t *testing.T) {
	r := startReading(t)
	alice, _ := r.enter("")
	alice.deaf = true
	r.bob.sync("PRIVMSG #ops :alice: look", "PRIVMSG alice :psst")
	alice.sync()
	alice.sync("PRIVMSG bob :typed before", markAll, "PONG received-99")
	r.leavesUnread(alice, "#ops :alice: look", "alice :psst")

	alice = r.connect("alice", "alice")
	alice.sync("PRIVMSG bob :sent at each login", markAll) // before the PONG
	r.leavesUnread(alice, "alice :psst")
}

func TestReadStopsAtAHoleInTheHistory(t *testing.T) {
	for _, before := range []int{1, 210} { // within the first page, and after it
		t.Run("", func(t *testing.T) {
			r := startReading(t)
			r.bob.sync(append(numbered("PRIVMSG #ops :line %d", 0, before), "PRIVMSG alice :psst", "PRIVMSG #ops :plain", "PRIVMSG #ops :alice: urgent")...)
			alice, login := r.enter(modernCaps)
			r.wantTexts(login)
			r.wantLine(login, "Messages for you from bob stay unread")
			r.bob.sync("PRIVMSG #ops :live")
			alice.sync()
			alice.does(markAll, staysUnread, "MARKREAD #ops timestamp=...")
			alice.does("PRIVMSG #ops :hi")
			r.leavesUnread(alice, "alice :psst", "#ops :alice: urgent", "#ops :live")

			alice, _ = r.enter(modernCaps)
			alice.sync(markAll)
			alice.does("MONIKER mentions", ":bob PRIVMSG alice :psst", ":bob PRIVMSG #ops :alice: urgent")
			alice.does(markAll, markerOf(alice.sync("CHATHISTORY LATEST #ops * 1")[0]))
			r.leavesUnread(alice, "alice :psst")
		})
	}
}

func TestReadStopsAtAnAlertOfTheUsersOwnScript(t *testing.T) {
	r := startReading(t)
	script := r.logIn("alice")
	script.sync("NOTICE #ops :alice: backup failed")
	r.leave(script)
	r.bob.sync("PRIVMSG #ops :plain")
	alice, _ := r.enter(modernCaps)
	alice.does(markAll, staysUnread, "MARKREAD #ops *")
	alice.does("MONIKER mentions", ":alice NOTICE #ops :alice: backup failed")
	alice.does("PRIVMSG #ops :seen")
	r.leave(alice)
	alice, _ = r.enter(modernCaps)
	alice.does(markAll, markerOf(alice.sync("CHATHISTORY LATEST #ops * 1")[0]))
}

func TestTimesUpTo1970AreBounds(t *testing.T) {
	r := startReading(t)
	r.bob.sync("PRIVMSG #ops :alice: look")
	alice, _ := r.enter("")
	for _, at := range []string{"0001-01-01T00:00:00.000Z", "1969-12-31T23:59:59.999Z", "1970-01-01T00:00:00.000Z"} {
		r.wantTexts(alice.sync("MARKREAD #ops timestamp="+at, "CHATHISTORY BEFORE #ops timestamp="+at+" 9"))
	}
	r.leavesUnread(alice, "#ops :alice: look")
}

func TestReadPassesAMentionThatWasReadElsewhere(t *testing.T) {
	r := startReading(t)
	r.bob.sync("PRIVMSG #ops :alice: urgent")
	alice, _ := r.enter(modernCaps)
	alice.does(markAll, staysUnread, "MARKREAD #ops *")
	other := r.logIn("alice")
	other.sync("PRIVMSG #ops :seen")
	other.quits()
	rig.Eventually(t, patience, "the cluster has the position", func() bool {
		third := r.connect("alice", "alice")
		defer third.quits()
		return !strings.Contains(strings.Join(third.sync(), ""), "urgent")
	})
	r.bob.sync("PRIVMSG #ops :alice: live")
	lines := alice.sync()
	alice.does(markAll, markerOf(lines[slices.IndexFunc(lines, func(l string) bool { return strings.HasSuffix(l, "live") })]))
	r.leavesUnread(alice)
}

func TestReadIsReportedAgainToTheNextNode(t *testing.T) {
	r := startReading(t)
	var requests rig.Output
	config := r.cluster("alice")
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := r.cluster("alice").Dial(ctx, node)
		return struct {
			io.ReadCloser
			io.Writer
		}{conn, io.MultiWriter(&requests, conn)}, err
	}
	r.bridge = r.listen(&irc.Server{Cluster: config})
	r.bob.sync("PRIVMSG alice :psst")
	alice, _ := r.enter("")
	alice.sync("PRIVMSG bob :seen")
	r.cut("alice")
	alice.sync()
	if strings.Count(requests.String(), `"of":`) != 2 {
		t.Error(requests.String())
	}
}

func TestReadStopsAtTheEndOfACutReplay(t *testing.T) {
	long.Only(t, "it writes over 2,000 messages")
	r := startReading(t)
	r.bob.sync(append(numbered("PRIVMSG #ops :alice: %d", 0, 2002), "PRIVMSG #ops :plain")...)
	alice, login := r.enter("")
	r.wantTexts(login, append(numbered("#ops :alice: %d", 0, 2000), "#ops :plain")...)
	r.wantLine(login, staysUnread)
	page := alice.sync("CHATHISTORY AFTER #ops " + longAgo + " 1000")
	r.wantLine(page, ":alice: 999")
	r.wantLine(page, "Later messages of #ops are missing")
	alice.does("PRIVMSG #ops :hi", staysUnread)
	r.leavesUnread(alice, "#ops :alice: 2000", "#ops :alice: 2001", "#ops :plain")
}

func TestReplayRepeatsNothingThatWasDelivered(t *testing.T) {
	r := startReading(t)
	r.bob.sync(slices.Concat([]string{"PRIVMSG #ops :alice: early", "PRIVMSG alice :psst"}, numbered("PRIVMSG #ops :line %d", 0, 105))...)
	missed := append([]string{"#ops :alice: early", "alice :psst"}, numbered("#ops :line %d", 5, 105)...)
	for _, deaf := range []bool{true, false} {
		alice := r.dial(r.bridge)
		alice.deaf = deaf
		r.wantTexts(alice.sync("NICK alice", "USER u 0 * :u"), missed...)
		r.bob.sync()
		alice.conn.Close()
		r.bob.until("QUIT")
	}
	r.bob.sync("MONIKER #ops edit changed", "MONIKER @alice delete", "PRIVMSG #ops :new")
	alice, login := r.enter("")
	r.wantTexts(login, "#ops :new")
	r.wantLine(login, "NOTICE #ops :changed (edited)")
	r.wantLine(login, "A message of bob was deleted.")
	r.wantLine(login, staysUnread)
	alice.does("PRIVMSG #ops :from a client with empty windows", staysUnread)
	alice.does("MONIKER mentions", ":bob PRIVMSG #ops :alice: early")
	alice.does("PRIVMSG #ops :seen")
	r.leavesUnread(alice)
}

func TestReplayGivesABotNoOldCommand(t *testing.T) {
	r := startReading(t)
	bot, _ := r.enter("")
	bot.deaf = true
	r.bob.sync("PRIVMSG #ops :!quit")
	bot.until("!quit")
	r.leave(bot)
	bot, login := r.enter("")
	r.wantTexts(login)

	bot.sync("MODE alice +B")
	r.bob.sync("PRIVMSG #ops :@here !deploy")
	bot.gets(":bob PRIVMSG #ops :@here !deploy")
	bot.sync("PRIVMSG #ops :done")
	r.leavesUnread(bot)
	bot = r.logIn("alice")
	bot.sync("MODE alice -B")
	r.leavesUnread(bot, "#ops :!quit", "#ops :@here !deploy (cc alice)")
}

func TestEachMentionHasTheNick(t *testing.T) {
	n := startNode(t)
	bob, doe := n.logIn("bob"), n.connect("doe", "j|doe")
	doe.sync("MONIKER set keywords outage")
	bob.sync()
	for _, c := range [][2]string{
		{"@here down", "@here down (cc j|doe)"}, {"outage at j|does", "outage at j|does (cc j|doe)"}, {"j|doe: look", "j.doe: look (cc j|doe)"},
		{"ls|wc `j|doe` http://x/j|doe", "ls|wc `j|doe` http://x/j|doe"}, {"\x01ACTION sees an outage\x01", "\x01ACTION sees an outage (cc j|doe)\x01"},
	} {
		bob.sync("PRIVMSG #lobby :" + c[0])
		doe.gets(":bob PRIVMSG #lobby :" + c[1])
	}
	bob.sync("MONIKER #lobby edit calls j|doe")
	doe.gets(":bob NOTICE #lobby :* bob calls j.doe (edited) (cc j|doe)")
}

func TestPagingByTimeSkipsNoMessage(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice", modernCaps)
	var writers []*user
	for _, name := range numbered("user%c", 'a', 'g') {
		writers = append(writers, n.logIn(name))
	}
	messages := func(lines []string) []string {
		return slices.DeleteFunc(lines, func(l string) bool { return !strings.Contains(l, " PRIVMSG ") })
	}
	var said []string
	rig.Eventually(t, patience, "two messages have the same time", func() bool {
		for _, u := range writers {
			u.sends(numbered("PRIVMSG #lobby :line %d", 0, 3)...)
		}
		for _, u := range writers {
			u.sync()
		}
		said = append(said, messages(alice.sync())...)
		return len(slices.CompactFunc(slices.Clone(said), func(a, b string) bool { return tag(a, "time") == tag(b, "time") })) < len(said)
	})
	var back, forth []string
	for page := messages(alice.sync("CHATHISTORY LATEST #lobby * 1")); len(page) > 0; {
		back = append(page, back...)
		page = messages(alice.sync("CHATHISTORY BEFORE #lobby timestamp=" + tag(page[0], "time") + " 1"))
	}
	for page := messages(alice.sync("CHATHISTORY AFTER #lobby " + longAgo + " 1")); len(page) > 0; {
		forth = append(forth, page...)
		page = messages(alice.sync("CHATHISTORY AFTER #lobby timestamp=" + tag(page[0], "time") + " 1"))
	}
	if !slices.Equal(back, said) || !slices.Equal(forth, said) {
		t.Errorf("of %d messages, %d come backward and %d forward", len(said), len(back), len(forth))
	}
}
