package irc_test

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/client/irc"
	"moniker/test/support/long"
	"moniker/test/support/rig"
)

func TestLoginRequiresCorrectPassword(t *testing.T) {
	n := startNodeByDefault(t)
	srv := &irc.Server{Cluster: n.clientConfig("alice"), Password: "the password"}
	srv.Cluster.Nick = "alice"
	address := n.startBridge(srv)
	plain := func(password string) string {
		return "CAP REQ sasl\r\nAUTHENTICATE PLAIN\r\nAUTHENTICATE " + base64.StdEncoding.EncodeToString([]byte("\x00any\x00"+password)) + "\r\nCAP END"
	}
	for _, wrong := range []string{"", "PASS :the passwor", "PASS :", plain("wrong")} {
		u := n.dial(address)
		u.send(wrong, "PRIVMSG #lobby :early", "NICK x", "USER x 0 * :x", "PRIVMSG #lobby :late")
		if all := strings.Join(u.readUntil("ERROR"), "\n"); !strings.Contains(all, " 451 ") || !strings.Contains(all, " 464 ") || len(n.open) > 0 {
			t.Errorf("%q: %s", wrong, all)
		}
	}
	for range 100 { // unauthenticated connections must not lock alice out
		n.dial(address)
	}
	for _, right := range []string{"PASS :the password", plain("the password")} {
		u := n.dial(address)
		u.send(right, "NICK other", "USER x 0 * :x")
		u.readUntil(" 001 alice ")
	}
}

func TestUnavailableNicksAreRefusedAndRenamesAreAnnounced(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	bob := n.connect("bob", "a1ice")
	bob.readUntil(" 433 * a1ice ")
	bob.send("NICK [bob]")
	bob.readUntil(" 432 * [bob] ")
	bob.sync("NICK bob")
	bob.sendAndExpect("NICK ALICE", "433 bob ALICE :...another key...")
	bob.sendAndExpect("NICK admin", "432 bob admin :admin is reserved for the server...")
	bob.sendAndExpect("NICK _4|2", ":bob NICK :_4|2")
	alice.expect(":bob JOIN #lobby", ":bob NICK :_4|2")
	alice.sendAndExpect("PRIVMSG _4|2 :hi")
	bob.expect(":alice PRIVMSG _4|2 :hi")
	n.runAdmin("nick", "rename", "4.2", "robert")
	bob.expect(":_4|2 NICK :robert")
	n.dropConnections("bob")
	bob.sendAndExpect("PRIVMSG alice :back")
	if all := alice.sync(); !strings.HasPrefix(all[len(all)-1], ":robert!") {
		t.Errorf("bob has lost his name with the connection: %q", all)
	}
}

func TestChannelCommandsReturnStandardReplies(t *testing.T) {
	n := startNodeByDefault(t)
	alice, bob := n.logIn("alice"), n.logIn("bob")
	alice.sendAndExpect("JOIN #Ops,ops,#a%b", ":bob JOIN #lobby", ":alice JOIN #ops", "353 alice = #ops :@alice", "366 ...",
		"NOTICE #ops :#ops is a new room, open to all.", "403 alice ops ...", "476 alice #a%b ...", "NOTICE alice :#a%b: ...")
	alice.sendAndExpect("TOPIC #ops :\x02cake\x02", ":alice TOPIC #ops :cake")
	bob.sendAndExpect("PRIVMSG #ops,#none,ghost :hi", "404 bob #ops :Not sent: You are not in #ops.", "403 bob #none ...", "401 bob ghost ...",
		"NOTICE bob :No user has the nickname ghost...")
	bob.sendAndExpect("PART #ops", "442 bob #ops ...")
	bob.sendAndExpect("LIST #o*", "321 ...", "322 bob #ops 1 :cake", "323 ...")
	bob.sendAndExpect("JOIN #ops", ":bob JOIN #ops", "332 bob #ops :cake", "333 bob #ops alice ...", "353 bob = #ops :@alice bob", "366 ...")
	bob.sendAndExpect("TOPIC #ops :pie", "482 bob #ops ...")
	bob.sendAndExpect("AWAY :lunch", "306 ...")
	alice.sendAndExpect("WHO #OPS", ":bob JOIN #ops", "352 alice #ops user ... alice H@ :0 alice", "352 alice #ops user ... bob G :0 bob", "315 ...")
	alice.sendAndExpect("WHOIS BOB", "311 alice bob user ...", "319 alice bob :#lobby #ops",
		"301 alice bob :lunch", "312 ...", "320 ...SHA256:...", "318 alice BOB ...")
	alice.sendAndExpect("PRIVMSG bob :there?", "301 alice bob :lunch")
	alice.sendAndExpect("NAMES #ops,#none,#lobby", "353 alice = #ops ...", "353 alice = #lobby ...", "366 alice #ops,#none,#lobby ...")
	alice.sendAndExpect("ISON bob ghost", "303 alice :bob")
	alice.sendAndExpect("MODE #ops +o bob", ":alice MODE #ops +o bob")
	bob.quit()
	alice.readUntil("QUIT :Quit")
	bob = n.logIn("bob")
	alice.expect(":bob JOIN #lobby", ":bob JOIN #ops", "MODE #ops +o bob")
	bob.sendAndExpect("JOIN 0", ":bob PART #lobby", ":bob PART #ops")
	alice.expect(":bob PART #lobby", ":bob PART #ops")
}

func TestRoomOperatorCanMuteKickInviteAndBan(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	bob.sendAndExpect("KICK #ops alice", "482 bob #ops ...")
	bob.sendAndExpect("MODE #ops +i", "482 bob #ops ...")
	alice.sendAndExpect("MODE #ops +q bob!*@*", ":alice MODE #ops +q bob!*@*")
	bob.expect("NOTICE #ops :You are muted in #ops by alice.")
	bob.sendAndExpect("PRIVMSG #ops :hi", "404 bob #ops :Not sent: You are muted in #ops by alice.")
	alice.sendAndExpect("MODE #ops -q+i bob", ":alice MODE #ops -q bob", ":alice MODE #ops +i")
	alice.sendAndExpect("KICK #ops bob :bob", ":alice KICK #ops bob :bob")
	alice.sendAndExpect("KICK #ops bob", "441 alice bob #ops ...")
	bob.sync()
	bob.sendAndExpect("JOIN #ops", "473 bob #ops ...")
	bob.sendAndExpect("TOPIC #ops", "403 bob #ops ...")
	alice.sendAndExpect("INVITE bob #ops", "341 alice bob #ops")
	bob.expect(":alice INVITE bob :#ops")
	_, host, _ := strings.Cut(strings.Fields(bob.sync("JOIN #ops")[0])[0], "@")
	alice.sync()
	alice.sendAndExpect("MODE #ops +b *!*@*", "696 alice #ops b *!*@* ...", "NOTICE #ops :...no patterns...")
	alice.sendAndExpect("MODE #ops +b *!*user@"+host, ":alice KICK #ops bob :banned", ":alice MODE #ops +b ...")
	alice.sendAndExpect("MODE #ops b", "367 alice #ops bob!*@"+host+" alice ...", "368 ...")
	bob.sync()
	bob.sendAndExpect("JOIN #ops", "474 bob #ops ...", "NOTICE bob :You are banned from #ops...")
	alice.sendAndExpect("MODE #ops -b-i bob!*@"+host, ":alice MODE #ops -b ...", ":alice MODE #ops -i")
	alice.sendAndExpect("MONIKER #ops slow 30s", "NOTICE #ops :Slow mode is on: one message per user every 30s.")
	alice.sendAndExpect("MODE #ops", "324 alice #ops +nt", "329 ...")
}

func TestLongMessagesArriveIntactAndCannotInjectCommands(t *testing.T) {
	n := startNodeByDefault(t)
	alice, bob, carol := n.logIn("alice", "batch", "draft/multiline"), n.logIn("bob"), n.logIn("carol", "batch", "draft/multiline")
	alice.sync()
	bob.sync()
	long := strings.Repeat("漢字👨‍👩‍👧", 15)
	sent := []string{
		"BATCH +x draft/multiline #lobby", "@batch=x PRIVMSG #lobby :/quit", "@batch=x PRIVMSG #lobby :", "@batch=x PRIVMSG #lobby :QUIT :" + long,
		"@batch=x;draft/multiline-concat PRIVMSG #lobby :" + long, "BATCH -x",
	}
	alice.sendAndExpect(strings.Join(sent, "\r\n"))
	texts := func(all []string) (text string) {
		for _, l := range all {
			if _, body, is := strings.Cut(l, " PRIVMSG #lobby :"); is && strings.Contains(l, "-concat") {
				text += body
			} else if is {
				text += "\n" + body
			}
		}
		return text
	}
	if got := texts(carol.sync()); got != "\n/quit\n\nQUIT :"+long+long {
		t.Errorf("carol gets %q", got)
	}
	pieces := bob.expect(":alice PRIVMSG #lobby :/quit", ":alice PRIVMSG #lobby :QUIT ", ":alice PRIVMSG #lobby :...", ":alice PRIVMSG #lobby :...")
	if got := strings.ReplaceAll(texts(pieces[1:]), "\n", ""); got != "QUIT :"+long+long {
		t.Errorf("bob gets %q", got)
	}
	bob.sendAndExpect("PRIVMSG #lobby :\x01ACTION \x0304waves\x01")
	alice.expect(":bob PRIVMSG #lobby :\x01ACTION waves\x01")

	bob.sendAndExpect("PRIVMSG #lobby :"+strings.Repeat("x", 495), "417 bob :Input line was too long")
	bob.sendAndExpect("PRIVMSG #lobby :"+strings.Repeat("x", 20_000), "417 bob :Input line was too long")
	bob.sendAndExpect("@a="+strings.Repeat("x", 4100)+" PRIVMSG #lobby :x", "417 bob :Input line was too long")
	bob.sendAndExpect("PRIVMSG #lobby :caf\xe9", "FAIL PRIVMSG INVALID_UTF8 ...")
	bob.sendAndExpect("PRIVMSG alice :\x01VERSION\x01", "404 bob alice ...")
	alice.sendAndExpect(strings.Join(slices.Insert(sent, 2, "@batch=x PRIVMSG #lobby :"+long+long), "\r\n"), "417 alice ...")
	alice.expect()
	bob.expect()
}

func TestRepliesReactionsAndDeletionsRespectClientCapabilities(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom("message-tags", "server-time", "echo-message", "draft/message-redaction", "draft/chathistory", "labeled-response", "batch")
	carol := n.logIn("carol")
	carol.sync("JOIN #ops")
	alice.sync()
	bob.sync()
	echo := bob.sendAndExpect("@label=one PRIVMSG #ops :Friday?", ":bob PRIVMSG #ops :Friday?")[0]
	got := alice.expect(":bob PRIVMSG #ops :Friday?")[0]
	question := tagValue(got, "msgid")
	if question == "" || tagValue(echo, "msgid") != question || tagValue(echo, "time") != tagValue(got, "time") ||
		tagValue(echo, "label") != "one" || tagValue(got, "label") != "" {
		t.Errorf("%s\n%s", echo, got)
	}
	alice.sync("@+draft/reply="+question+" PRIVMSG #ops :yes", "@+draft/reply="+question+";+draft/react=:tada: TAGMSG #ops")
	all := bob.expect(":alice NOTICE #ops :↳ bob: Friday?", ":alice PRIVMSG #ops :yes (cc bob)", ":alice TAGMSG #ops")[1:]
	if tagValue(all[0], "+reply") != question || tagValue(all[1], "+draft/react") != "🎉" {
		t.Errorf("the client got %q, want a reply and then a reaction", all)
	}
	carol.expect(":bob PRIVMSG #ops :Friday?", ":alice NOTICE #ops :↳ bob: Friday?", ":alice PRIVMSG #ops :yes")
	bob.sendAndExpect("REDACT #ops "+tagValue(all[0], "msgid"), "FAIL REDACT REDACT_FORBIDDEN ...")
	edited := bob.sendAndExpect("MONIKER #ops edit Monday?", ":bob NOTICE #ops :Monday? (edited)")[0]
	carol.expect(":bob NOTICE #ops :Monday? (edited)")
	alice.sync()
	alice.sendAndExpect("REDACT #ops "+question, ":alice REDACT #ops "+question, ":alice REDACT #ops "+tagValue(edited, "msgid"))
	alice.sendAndExpect("REDACT #ops "+question, "FAIL REDACT UNKNOWN_MSGID ...")
	carol.expect("NOTICE #ops :A message of bob was deleted by alice.")
	alice.sendAndExpect("@+reply="+question+" PRIVMSG #ops :late", ":alice PRIVMSG #ops :late", "NOTICE #ops :Sent, but not as a reply...")
	alice.sendAndExpect("@label=two NAMES #ops", "BATCH +... labeled-response", "353 ...", "366 ...", "BATCH -...")
	alice.sendAndExpect("@label=three PONG x", "ACK")
}

func TestChatHistoryReturnsRequestedRangesAndReadMarkersSync(t *testing.T) {
	n := startNode(t)
	caps := []string{"message-tags", "server-time", "batch", "draft/chathistory", "draft/read-marker"}
	alice, bob := n.setUpOpsRoom(caps...)
	var posted []string
	for i := range 6 {
		bob.sync(numberedLines("PRIVMSG #ops :line %d", i, i+1)...)
		posted = append(posted, alice.sync()...)
		now := time.Now()
		rig.Eventually(t, testTimeout, "the next line gets another time", func() bool { return time.Since(now) > time.Millisecond })
	}
	id := func(i int) string { return "msgid=" + tagValue(posted[i], "msgid") }
	for request, lines := range map[string][2]int{
		"LATEST #ops * 2": {4, 6}, "LATEST #ops " + id(4) + " 9": {5, 6}, "BEFORE #ops " + id(3) + " 2": {1, 3}, "AFTER #ops " + id(0) + " 2": {1, 3},
		"AROUND #ops " + id(3) + " 3": {2, 5}, "BETWEEN #ops " + id(0) + " " + id(5) + " 2": {1, 3}, "BETWEEN #ops " + id(5) + " " + id(0) + " 2": {3, 5},
		"BEFORE #ops timestamp=" + tagValue(posted[0], "time") + " 9": {0, 0}, "AFTER #ops timestamp=2020-01-01T00:00:00.000Z 1": {0, 1},
	} {
		want := slices.Concat([]string{"BATCH +... chathistory #ops"}, numberedLines(":bob PRIVMSG #ops :line %d", lines[0], lines[1]), []string{"BATCH -..."})
		alice.sendAndExpect("CHATHISTORY "+request, want...)
	}
	alice.sendAndExpect("CHATHISTORY LATEST #other * 5", "FAIL CHATHISTORY INVALID_TARGET ...")
	alice.sendAndExpect("CHATHISTORY AFTER #ops * 5", "FAIL CHATHISTORY INVALID_PARAMS ...")
	alice.sendAndExpect("CHATHISTORY TARGETS timestamp=2020-01-01T00:00:00.000Z timestamp=2200-01-01T00:00:00.000Z 5",
		"BATCH +...", "CHATHISTORY TARGETS #ops "+tagValue(posted[5], "time"), "BATCH -...")

	bob.sync("PRIVMSG alice :psst")
	alice.sync()
	alice.sendAndExpect("CHATHISTORY LATEST BOB * 5", "BATCH +...", ":bob PRIVMSG alice :psst", "BATCH -...")
	bob.sync("NICK robert")
	alice.sync()
	alice.sendAndExpect("CHATHISTORY LATEST robert * 5", "BATCH +...", ":robert PRIVMSG alice :psst", "BATCH -...")

	other := n.connect("alice", "alice", caps...)
	if all := strings.Join(other.sync(), "\n"); !strings.Contains(all, "MARKREAD #ops *") || strings.Contains(all, "PRIVMSG #ops") {
		t.Errorf("a second client gets\n%s", all)
	}
	marker := "MARKREAD #ops timestamp=" + tagValue(posted[5], "time")
	alice.sendAndExpect(marker, marker)
	alice.sendAndExpect("MARKREAD #ops timestamp=2020-01-01T00:00:00.000Z", marker)
	other.readUntil(marker)
}

func TestDirectMessagesNeverGoToLaterOwnerOfNick(t *testing.T) {
	n := startNodeByDefault(t)
	alice, bob := n.logIn("alice", "draft/chathistory"), n.logIn("bob")
	bob.sync("PRIVMSG alice :hi", "PRIVMSG #lobby :by the first")
	bob.quit()
	alice.readUntil("QUIT")
	mallory := n.takeNick("mallory", "bob")
	mallory.sync()
	alice.expect(":bob[...] JOIN #lobby")
	mallory.sync("PRIVMSG alice :it is me")
	alias, _, _ := strings.Cut(alice.expect(":bob[...] PRIVMSG alice :it is me")[0][1:], "!")
	for _, target := range []string{"bob", "@BOB", "bob:", "ｂｏｂ"} {
		alice.sendAndExpect("PRIVMSG "+target+" :secret", "404 alice ... :Not sent, because ... is another user now. ... "+alias)
	}
	alice.sendAndExpect("PRIVMSG " + alias + " :who?")
	mallory.expect(":alice PRIVMSG bob :who?")
	alice.sendAndExpect("PRIVMSG NickServ :identify pw", "404 alice NickServ :Not sent, because moniker has no services...")
	alice.sendAndExpect("CHATHISTORY LATEST bob"+strings.Repeat("\t", 480)+" * 5", "FAIL ...")
	alice.sendAndExpect("CHATHISTORY LATEST #lobby * 1", ":bob PRIVMSG #lobby :by the first")
	alice.sync("WHOIS bob", "JOIN #vault")
	for _, line := range []string{
		"PRIVMSG bob :secret", "NOTICE bob :secret", "MONIKER msg bob secret", "MONIKER #vault /TELL @Bob secret", "MONIKER @bob reply secret",
		"MONIKER call bob secret", "MONIKER @bob me secret", "INVITE bob #vault", "MONIKER #vault invite bob", "MONIKER invite bob: vault", "MONIKER invite #vault bob",
	} {
		alice.sendAndExpect(line, "... is another user now. ... "+alias)
	}
	for _, line := range []string{"reply secret", "#vault r secret", `#vault "msg" bob secret`, "#vault ｍsg bob secret"} {
		alice.sendAndExpect("MONIKER "+line, "... :...")
	}
	alice.sendAndExpect(`MONIKER msg "bob" secret`, "401 ...", "NOTICE alice :...cannot be in a nickname...")
	mallory.expect()
	alice.sendAndExpect("MONIKER @bob history", "NOTICE alice :... private <bob> hi")
	alice.sendAndExpect("INVITE "+alias+" #vault", "341 ...")
	mallory.expect(":alice INVITE bob :#vault")
}

func TestMessagesArePostedExactlyOnceAcrossReconnects(t *testing.T) {
	n := startNodeByDefault(t)
	alice, bob := n.setUpOpsRoom()
	alice.send(numberedLines("PRIVMSG #ops :line %d.", 0, 200)...)
	all := bob.readUntil("line 20.")
	n.dropConnections("alice")
	n.dropConnections("bob")
	all = slices.DeleteFunc(append(all, bob.readUntil("line 199.")...), func(l string) bool { return !strings.Contains(l, "PRIVMSG") })
	for i, want := range numberedLines(":line %d.", 0, 200) {
		if !strings.HasSuffix(all[i], want) {
			t.Fatalf("line %d is %s", i, all[i])
		}
	}
	if own := strings.Join(alice.sync(), "\n"); strings.Contains(own, "PRIVMSG") {
		t.Errorf("alice gets her own lines:\n%s", own)
	}
}

func TestBanClosesConnectionAndShowsReason(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	n.runAdmin("ban", "add", "alice", "--reason", "spam", "--yes")
	alice.readUntil("ERROR :Closing link: You are banned from this cluster: spam")
	rig.Eventually(t, testTimeout, "the connection is closed", func() bool { return !alice.lines.Scan() })
}

func TestMemberListTracksIgnoredUsers(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sync("MONIKER ignore bob")
	bob.sync("NICK robert")
	alice.sendAndExpect("NAMES #ops", ":bob NICK :robert", "353 alice = #ops :@alice robert", "366 ...")
	alice.sendAndExpect("KICK #ops robert", ":robert PART #ops")
}

func TestSlashCommandsPreserveUserTextAndIndentWrappedOutput(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	bob.sync("MONIKER msg alice :) hi", "PRIVMSG #ops :disk "+strings.Repeat("x", 290)+" Your key has expired")
	alice.expect(":bob PRIVMSG alice ::) hi", ":bob PRIVMSG #ops :disk ...")
	if all := alice.sync("MONIKER #ops search disk", "MONIKER context 1"); strings.Count(strings.Join(all, ""), "<bob> disk") != 2 {
		t.Errorf("the client got %q, want bob's message from both search and context", all)
	}
	alice.sendAndExpect("MONIKER #ops raw", "NOTICE #ops :... #ops <bob> disk ", "NOTICE #ops :    x...", "NOTICE #ops :    has expired")
}

func TestUnsentCommandsAreReportedWhenSessionEnds(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	n.runAdmin("setting", "set", "rate.burst", "1", "--yes")
	n.runAdmin("setting", "set", "rate.lines", "1", "--yes")
	alice.send(append(numberedLines("PRIVMSG #ops :line %d.", 0, 3), "NOTICE #ops :line 3.", "MONIKER #ops edit line 4.", "TOPIC #ops :line 5.", "PING read")...)
	bob.readUntil("line 0.")
	alice.readUntil("PONG") // the PONG proves that the bridge has read all lines
	n.runAdmin("ban", "add", "alice", "--yes")
	all := strings.Join(alice.readUntil("ERROR"), "\n")
	for _, want := range append(numberedLines("ot sent to #ops: line %d.", 1, 4), "ot done: MONIKER #ops edit line 4.", "ot done: TOPIC #ops line 5.") {
		if !strings.Contains(all, want) {
			t.Errorf("%q is missing:\n%s", want, all)
		}
	}
}

// simulateLostEvents wraps conn to simulate a node that has lost events. It replaces the events between the messages
// "gap begins" and "gap ends" with a "skipped" event.
func simulateLostEvents(conn io.ReadWriteCloser) io.ReadWriteCloser {
	r, w := io.Pipe()
	go func() {
		defer w.Close()
		for lines, within := bufio.NewScanner(conn), false; lines.Scan(); {
			answer := strings.Contains(lines.Text(), `"request"`)
			within = within || (!answer && strings.Contains(lines.Text(), "gap begins"))
			if !answer && strings.Contains(lines.Text(), "gap ends") {
				within = false
				fmt.Fprintln(w, `{"event":"skipped","after":"1-1","places":[]}`)
			}
			if !within || answer {
				fmt.Fprintln(w, lines.Text())
			}
		}
	}()
	return struct {
		io.Reader
		io.WriteCloser
	}{r, conn}
}

func TestChannelsAreResyncedAfterLostEvents(t *testing.T) {
	n := startNode(t)
	config := n.clientConfig("bob")
	dial := config.Dial
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := dial(ctx, node)
		if err != nil {
			return nil, err
		}
		return simulateLostEvents(conn), nil
	}
	alice, bob := n.logIn("alice"), n.dial(n.startBridge(&irc.Server{Cluster: config}))
	alice.sync("JOIN #ops,#old,#vault", "MODE #vault +i")
	bob.sync("NICK bob", "USER u 0 * :u", "JOIN #ops,#old")
	alice.sync("PRIVMSG #ops :gap begins", "TOPIC #ops :cake", "MODE #ops +o bob", "KICK #old bob", "INVITE bob #vault", "NICK ali", "PRIVMSG #ops :gap ends")
	bob.expect("NOTICE bob :You were offline for a long time...", ":bob PART #old", ":alice NICK :ali", "MODE #ops +o bob", "TOPIC #ops :cake",
		"NOTICE bob :You are invited to #vault.", ":ali PRIVMSG #ops :gap ends")

	alice.sync("PRIVMSG #ops :deploy at 10:00", "PRIVMSG bob :oops")
	bob.sync()
	alice.sync("PRIVMSG #lobby :gap begins", "MONIKER #ops edit CANCELLED", "MONIKER @bob delete", "PRIVMSG #lobby :gap ends")
	bob.expect("NOTICE bob :You were offline for a long time...", "NOTICE bob :You are invited to #vault.", "NOTICE bob :A message of ali was deleted.",
		":ali NOTICE #ops :CANCELLED (edited)", ":ali PRIVMSG #lobby :gap ends")

	alice.sync("MODE #ops +i")
	bob.expect(":ali MODE #ops +i")
	alice.sync("PRIVMSG #lobby :gap begins", "MODE #ops -i", "MODE #ops -i", "MODE #ops +m", "PRIVMSG #lobby :gap ends")
	bob.expect("NOTICE bob :You were offline for a long time...", "MODE #ops -i", "MODE #ops +m", "NOTICE bob :You are invited to #vault.",
		":ali PRIVMSG #lobby :gap ends")
}

func TestReadPositionsSurviveBridgeShutdown(t *testing.T) {
	n := startNode(t)
	n.runAdmin("setting", "set", "lease.grace", "10m", "--yes")
	join := "JOIN " + strings.Join(numberedLines("#room%c", 'a', 'i'), ",")
	bob := n.logIn("bob")
	bob.sync(join)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.runInBackground(func(context.Context) { (&irc.Server{Cluster: n.clientConfig("alice")}).Serve(ctx, l) })
	alice := n.connect("alice", "alice")
	alice.sync(join)
	alice.quit()
	bob.readUntil("QUIT")
	bob.sync(numberedLines("PRIVMSG #room%c :hi", 'a', 'i')...)
	alice = n.dial(l.Addr().String())
	alice.send("NICK alice", "USER u 0 * :u")
	alice.sync()
	alice.sync(numberedLines("PRIVMSG #room%c :hello", 'a', 'i')...)
	bob.sync()
	stop()
	bob.readUntil("QUIT")
	if all := strings.Join(n.connect("alice", "alice").sync(), "\n"); strings.Contains(all, " PRIVMSG ") {
		t.Errorf("alice gets again\n%s", all)
	}
}
