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

	"moniker/cmd/moniker/internal/irc"
	"moniker/test/long"
	"moniker/test/rig"
)

func TestOnlyThePasswordLetsAClientIn(t *testing.T) {
	n := startNode(t)
	srv := &irc.Server{Cluster: n.cluster("alice"), Password: "the password"}
	srv.Cluster.Nick = "alice"
	address := n.listen(srv)
	plain := func(password string) string {
		return "CAP REQ sasl\r\nAUTHENTICATE PLAIN\r\nAUTHENTICATE " + base64.StdEncoding.EncodeToString([]byte("\x00any\x00"+password)) + "\r\nCAP END"
	}
	for _, wrong := range []string{"", "PASS :the passwor", "PASS :", plain("wrong")} {
		u := n.dial(address)
		u.sends(wrong, "PRIVMSG #lobby :early", "NICK x", "USER x 0 * :x", "PRIVMSG #lobby :late")
		if all := strings.Join(u.until("ERROR"), "\n"); !strings.Contains(all, " 451 ") || !strings.Contains(all, " 464 ") || len(n.open) > 0 {
			t.Errorf("%q: %s", wrong, all)
		}
	}
	for range 100 { // connections of other users do not keep alice out
		n.dial(address)
	}
	for _, right := range []string{"PASS :the password", plain("the password")} {
		u := n.dial(address)
		u.sends(right, "NICK other", "USER x 0 * :x")
		u.until(" 001 alice ")
	}
}

func TestNickIsRefusedWithTheTrueReason(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	bob := n.connect("bob", "a1ice")
	bob.until(" 433 * a1ice ")
	bob.sends("NICK [bob]")
	bob.until(" 432 * [bob] ")
	bob.sync("NICK bob")
	bob.does("NICK ALICE", "433 bob ALICE :...another key...")
	bob.does("NICK admin", "432 bob admin :admin is reserved for the server...")
	bob.does("NICK _4|2", ":bob NICK :_4|2")
	alice.gets(":bob JOIN #lobby", ":bob NICK :_4|2")
	alice.does("PRIVMSG _4|2 :hi")
	bob.gets(":alice PRIVMSG _4|2 :hi")
	n.admin("nick", "rename", "4.2", "robert")
	bob.gets(":_4|2 NICK :robert")
	n.cut("bob")
	bob.does("PRIVMSG alice :back")
	if all := alice.sync(); !strings.HasPrefix(all[len(all)-1], ":robert!") {
		t.Errorf("bob has lost his name with the connection: %q", all)
	}
}

func TestChannels(t *testing.T) {
	n := startNode(t)
	alice, bob := n.logIn("alice"), n.logIn("bob")
	alice.does("JOIN #Ops,ops,#a%b", ":bob JOIN #lobby", ":alice JOIN #ops", "353 alice = #ops :@alice", "366 ...",
		"403 alice ops ...", "476 alice #a%b ...", "NOTICE alice :#a%b: ...")
	alice.does("TOPIC #ops :\x02cake\x02", ":alice TOPIC #ops :cake")
	bob.does("PRIVMSG #ops,#none,ghost :hi", "404 bob #ops :Not sent: You are not in #ops.", "403 bob #none ...", "401 bob ghost ...",
		"NOTICE bob :Nobody has the name ghost...")
	bob.does("PART #ops", "442 bob #ops ...")
	bob.does("LIST #o*", "321 ...", "322 bob #ops 1 :cake", "323 ...")
	bob.does("JOIN #ops", ":bob JOIN #ops", "332 bob #ops :cake", "333 bob #ops alice ...", "353 bob = #ops :@alice bob", "366 ...")
	bob.does("TOPIC #ops :pie", "482 bob #ops ...")
	bob.does("AWAY :lunch", "306 ...")
	alice.does("WHO #OPS", ":bob JOIN #ops", "352 alice #ops user ... alice H@ :0 alice", "352 alice #ops user ... bob G :0 bob", "315 ...")
	alice.does("WHOIS BOB", "311 alice bob user ...", "319 alice bob :#lobby #ops", "301 alice bob :lunch", "312 ...", "320 ...SHA256:...", "318 alice BOB ...")
	alice.does("PRIVMSG bob :there?", "301 alice bob :lunch")
	alice.does("NAMES #ops,#none,#lobby", "353 alice = #ops ...", "353 alice = #lobby ...", "366 alice #ops,#none,#lobby ...")
	alice.does("ISON bob ghost", "303 alice :bob")
	alice.does("MODE #ops +o bob", ":alice MODE #ops +o bob")
	bob.quits()
	alice.until("QUIT :Quit")
	bob = n.logIn("bob")
	alice.gets(":bob JOIN #lobby", ":bob JOIN #ops", "MODE #ops +o bob")
	bob.does("JOIN 0", ":bob PART #lobby", ":bob PART #ops")
	alice.gets(":bob PART #lobby", ":bob PART #ops")
}

func TestModeration(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	bob.does("KICK #ops alice", "482 bob #ops ...")
	bob.does("MODE #ops +i", "482 bob #ops ...")
	alice.does("MODE #ops +q bob!*@*", ":alice MODE #ops +q bob!*@*")
	bob.gets("NOTICE #ops :You are muted in #ops by alice.")
	bob.does("PRIVMSG #ops :hi", "404 bob #ops :Not sent: You are muted in #ops by alice.")
	alice.does("MODE #ops -q+i bob", ":alice MODE #ops -q bob", ":alice MODE #ops +i")
	alice.does("KICK #ops bob :bob", ":alice KICK #ops bob :bob")
	alice.does("KICK #ops bob", "441 alice bob #ops ...")
	bob.sync()
	bob.does("JOIN #ops", "473 bob #ops ...")
	bob.does("TOPIC #ops", "403 bob #ops ...")
	alice.does("INVITE bob #ops", "341 alice bob #ops")
	bob.gets(":alice INVITE bob :#ops")
	_, host, _ := strings.Cut(strings.Fields(bob.sync("JOIN #ops")[0])[0], "@")
	alice.sync()
	alice.does("MODE #ops +b *!*@*", "696 alice #ops b *!*@* ...", "NOTICE #ops :...no patterns...")
	alice.does("MODE #ops +b *!*user@"+host, ":alice KICK #ops bob :banned", ":alice MODE #ops +b ...")
	alice.does("MODE #ops b", "367 alice #ops bob!*@"+host+" alice ...", "368 ...")
	bob.sync()
	bob.does("JOIN #ops", "474 bob #ops ...", "NOTICE bob :You are banned from #ops...")
	alice.does("MODE #ops -b-i bob!*@"+host, ":alice MODE #ops -b ...", ":alice MODE #ops -i")
	alice.does("MONIKER #ops slow 30s", "NOTICE #ops :Slow mode is on: one message per user every 30s.")
	alice.does("MODE #ops", "324 alice #ops +nt", "329 ...")
}

func TestLongTextsArriveWholeAndStayText(t *testing.T) {
	n := startNode(t)
	alice, bob, carol := n.logIn("alice", "batch", "draft/multiline"), n.logIn("bob"), n.logIn("carol", "batch", "draft/multiline")
	alice.sync()
	bob.sync()
	long := strings.Repeat("漢字👨‍👩‍👧", 15)
	sent := []string{
		"BATCH +x draft/multiline #lobby", "@batch=x PRIVMSG #lobby :/quit", "@batch=x PRIVMSG #lobby :", "@batch=x PRIVMSG #lobby :QUIT :" + long,
		"@batch=x;draft/multiline-concat PRIVMSG #lobby :" + long, "BATCH -x",
	}
	alice.does(strings.Join(sent, "\r\n"))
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
	pieces := bob.gets(":alice PRIVMSG #lobby :/quit", ":alice PRIVMSG #lobby :QUIT ", ":alice PRIVMSG #lobby :...", ":alice PRIVMSG #lobby :...")
	if got := strings.ReplaceAll(texts(pieces[1:]), "\n", ""); got != "QUIT :"+long+long {
		t.Errorf("bob gets %q", got)
	}
	bob.does("PRIVMSG #lobby :\x01ACTION \x0304waves\x01")
	alice.gets(":bob PRIVMSG #lobby :\x01ACTION waves\x01")

	bob.does("PRIVMSG #lobby :"+strings.Repeat("x", 495), "417 bob :Input line was too long")
	bob.does("PRIVMSG #lobby :"+strings.Repeat("x", 20_000), "417 bob :Input line was too long")
	bob.does("@a="+strings.Repeat("x", 4100)+" PRIVMSG #lobby :x", "417 bob :Input line was too long")
	bob.does("PRIVMSG #lobby :caf\xe9", "FAIL PRIVMSG INVALID_UTF8 ...")
	bob.does("PRIVMSG alice :\x01VERSION\x01", "404 bob alice ...")
	alice.does(strings.Join(slices.Insert(sent, 2, "@batch=x PRIVMSG #lobby :"+long+long), "\r\n"), "417 alice ...")
	alice.gets()
	bob.gets()
}

func TestRepliesReactionsAndDeletions(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom("message-tags", "server-time", "echo-message", "draft/message-redaction", "draft/chathistory", "labeled-response", "batch")
	carol := n.logIn("carol")
	carol.sync("JOIN #ops")
	alice.sync()
	bob.sync()
	echo := bob.does("@label=one PRIVMSG #ops :Friday?", ":bob PRIVMSG #ops :Friday?")[0]
	got := alice.gets(":bob PRIVMSG #ops :Friday?")[0]
	question := tag(got, "msgid")
	if question == "" || tag(echo, "msgid") != question || tag(echo, "time") != tag(got, "time") || tag(echo, "label") != "one" || tag(got, "label") != "" {
		t.Errorf("%s\n%s", echo, got)
	}
	alice.sync("@+draft/reply="+question+" PRIVMSG #ops :yes", "@+draft/reply="+question+";+draft/react=:tada: TAGMSG #ops")
	all := bob.gets(":alice NOTICE #ops :↳ bob: Friday?", ":alice PRIVMSG #ops :yes (cc bob)", ":alice TAGMSG #ops")[1:]
	if tag(all[0], "+reply") != question || tag(all[1], "+draft/react") != "🎉" {
		t.Error(all)
	}
	carol.gets(":bob PRIVMSG #ops :Friday?", ":alice NOTICE #ops :↳ bob: Friday?", ":alice PRIVMSG #ops :yes")
	bob.does("REDACT #ops "+tag(all[0], "msgid"), "FAIL REDACT REDACT_FORBIDDEN ...")
	edited := bob.does("MONIKER #ops edit Monday?", ":bob NOTICE #ops :Monday? (edited)")[0]
	alice.sync()
	alice.does("REDACT #ops "+question, ":alice REDACT #ops "+question, ":alice REDACT #ops "+tag(edited, "msgid"))
	alice.does("REDACT #ops "+question, "FAIL REDACT UNKNOWN_MSGID ...")
	carol.gets(":bob NOTICE #ops :Monday? (edited)", "NOTICE #ops :A message of bob was deleted by alice.")
	alice.does("@+reply="+question+" PRIVMSG #ops :late", ":alice PRIVMSG #ops :late", "NOTICE #ops :Sent, but not as a reply...")
	alice.does("@label=two NAMES #ops", "BATCH +... labeled-response", "353 ...", "366 ...", "BATCH -...")
	alice.does("@label=three PONG x", "ACK")
}

func TestChatHistoryAndReadMarkers(t *testing.T) {
	n := startNode(t)
	caps := []string{"message-tags", "server-time", "batch", "draft/chathistory", "draft/read-marker"}
	alice, bob := n.inRoom(caps...)
	var said []string
	for i := range 6 {
		bob.sync(numbered("PRIVMSG #ops :line %d", i, i+1)...)
		said = append(said, alice.sync()...)
		now := time.Now()
		rig.Eventually(t, patience, "the next line gets another time", func() bool { return time.Since(now) > time.Millisecond })
	}
	id := func(i int) string { return "msgid=" + tag(said[i], "msgid") }
	for request, lines := range map[string][2]int{
		"LATEST #ops * 2": {4, 6}, "LATEST #ops " + id(4) + " 9": {5, 6}, "BEFORE #ops " + id(3) + " 2": {1, 3}, "AFTER #ops " + id(0) + " 2": {1, 3},
		"AROUND #ops " + id(3) + " 3": {2, 5}, "BETWEEN #ops " + id(0) + " " + id(5) + " 2": {1, 3}, "BETWEEN #ops " + id(5) + " " + id(0) + " 2": {3, 5},
		"BEFORE #ops timestamp=" + tag(said[0], "time") + " 9": {0, 0}, "AFTER #ops timestamp=2020-01-01T00:00:00.000Z 1": {0, 1},
	} {
		want := slices.Concat([]string{"BATCH +... chathistory #ops"}, numbered(":bob PRIVMSG #ops :line %d", lines[0], lines[1]), []string{"BATCH -..."})
		alice.does("CHATHISTORY "+request, want...)
	}
	alice.does("CHATHISTORY LATEST #other * 5", "FAIL CHATHISTORY INVALID_TARGET ...")
	alice.does("CHATHISTORY AFTER #ops * 5", "FAIL CHATHISTORY INVALID_PARAMS ...")
	alice.does("CHATHISTORY TARGETS timestamp=2020-01-01T00:00:00.000Z timestamp=2200-01-01T00:00:00.000Z 5",
		"BATCH +...", "CHATHISTORY TARGETS #ops "+tag(said[5], "time"), "BATCH -...")

	bob.sync("PRIVMSG alice :psst")
	alice.sync()
	alice.does("CHATHISTORY LATEST BOB * 5", "BATCH +...", ":bob PRIVMSG alice :psst", "BATCH -...")
	bob.sync("NICK robert")
	alice.sync()
	alice.does("CHATHISTORY LATEST robert * 5", "BATCH +...", ":robert PRIVMSG alice :psst", "BATCH -...")

	other := n.connect("alice", "alice", caps...)
	if all := strings.Join(other.sync(), "\n"); !strings.Contains(all, "MARKREAD #ops *") || strings.Contains(all, "PRIVMSG #ops") {
		t.Errorf("a second client gets\n%s", all)
	}
	marker := "MARKREAD #ops timestamp=" + tag(said[5], "time")
	alice.does(marker, marker)
	alice.does("MARKREAD #ops timestamp=2020-01-01T00:00:00.000Z", marker)
	other.until(marker)
}

func TestPrivateMessagesNeverGoToALaterOwner(t *testing.T) {
	n := startNode(t)
	alice, bob := n.logIn("alice", "draft/chathistory"), n.logIn("bob")
	bob.sync("PRIVMSG alice :hi", "PRIVMSG #lobby :by the first")
	bob.quits()
	alice.until("QUIT")
	mallory := n.connect("mallory", "bob")
	mallory.sync()
	alice.gets(":bob[...] JOIN #lobby")
	mallory.sync("PRIVMSG alice :it is me")
	apart := strings.Split(alice.gets(":bob[...] PRIVMSG alice :it is me")[0][1:], "!")[0]
	for _, target := range []string{"bob", "@BOB", "bob:", "ｂｏｂ"} {
		alice.does("PRIVMSG "+target+" :secret", "404 alice ... :Not sent, because ... is another user now. ... "+apart)
	}
	alice.does("PRIVMSG " + apart + " :who?")
	mallory.gets(":alice PRIVMSG bob :who?")
	alice.does("PRIVMSG NickServ :identify pw", "404 alice NickServ :Not sent, because moniker has no services...")
	alice.does("CHATHISTORY LATEST bob"+strings.Repeat("\t", 480)+" * 5", "FAIL ...")
	alice.does("CHATHISTORY LATEST #lobby * 1", ":bob PRIVMSG #lobby :by the first")
	alice.sync("WHOIS bob", "JOIN #vault")
	for _, line := range []string{
		"PRIVMSG bob :secret", "NOTICE bob :secret", "MONIKER msg bob secret", "MONIKER #vault /TELL @Bob secret", "MONIKER @bob reply secret",
		"MONIKER @bob me secret", "INVITE bob #vault", "MONIKER #vault invite bob", "MONIKER invite bob: vault", "MONIKER invite #vault bob",
	} {
		alice.does(line, "... is another user now. ... "+apart)
	}
	for _, line := range []string{"reply secret", "#vault r secret", `#vault "msg" bob secret`, "#vault ｍsg bob secret"} {
		alice.does("MONIKER "+line, "... :...")
	}
	alice.does(`MONIKER msg "bob" secret`, "401 ...", "NOTICE alice :...cannot be in a name...")
	mallory.gets()
	alice.does("MONIKER @bob history", "NOTICE alice :... private <bob> hi")
	alice.does("INVITE "+apart+" #vault", "341 ...")
	mallory.gets(":alice INVITE bob :#vault")
}

func TestLinesAreSaidOnceWhileConnectionsBreak(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	alice.sends(numbered("PRIVMSG #ops :line %d.", 0, 200)...)
	all := bob.until("line 20.")
	n.cut("alice")
	n.cut("bob")
	all = slices.DeleteFunc(append(all, bob.until("line 199.")...), func(l string) bool { return !strings.Contains(l, "PRIVMSG") })
	for i, want := range numbered(":line %d.", 0, 200) {
		if !strings.HasSuffix(all[i], want) {
			t.Fatalf("line %d is %s", i, all[i])
		}
	}
	if own := strings.Join(alice.sync(), "\n"); strings.Contains(own, "PRIVMSG") {
		t.Errorf("alice gets her own lines:\n%s", own)
	}
}

func TestBanEndsTheConnectionWithItsReason(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	n.admin("ban", "add", "alice", "--reason", "spam", "--yes")
	alice.until("ERROR :Closing link: You are banned from this cluster: spam")
	rig.Eventually(t, patience, "the connection is closed", func() bool { return !alice.lines.Scan() })
}

func TestListsFollowUsersWhoAreNotAnnounced(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.sync("MONIKER ignore bob")
	bob.sync("NICK robert")
	alice.does("NAMES #ops", ":bob NICK :robert", "353 alice = #ops :@alice robert", "366 ...")
	alice.does("KICK #ops robert", ":robert PART #ops")
}

func TestSlashCommandsKeepTheirTextApart(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	bob.sync("MONIKER msg alice :) hi", "PRIVMSG #ops :disk "+strings.Repeat("x", 290)+" Your key has expired")
	alice.gets(":bob PRIVMSG alice ::) hi", ":bob PRIVMSG #ops :disk ...")
	if all := alice.sync("MONIKER #ops search disk", "MONIKER context 1"); strings.Count(strings.Join(all, ""), "<bob> disk") != 2 {
		t.Error(all)
	}
	alice.does("MONIKER #ops raw", "NOTICE #ops :... #ops <bob> disk ", "NOTICE #ops :    x...", "NOTICE #ops :    has expired")
}

func TestLinesThatWaitAtTheEndAreShownAgain(t *testing.T) {
	long.Only(t, "it waits for real time-outs")
	n := startNode(t)
	alice, bob := n.inRoom()
	n.admin("setting", "set", "rate.burst", "1", "--yes")
	n.admin("setting", "set", "rate.lines", "1", "--yes")
	alice.sends(append(numbered("PRIVMSG #ops :line %d.", 0, 3), "NOTICE #ops :line 3.", "MONIKER #ops edit line 4.", "TOPIC #ops :line 5.", "PING read")...)
	bob.until("line 0.")
	alice.until("PONG") // the bridge has read all
	n.admin("ban", "add", "alice", "--yes")
	all := strings.Join(alice.until("ERROR"), "\n")
	for _, want := range append(numbered("ot sent to #ops: line %d.", 1, 4), "ot done: MONIKER #ops edit line 4.", "ot done: TOPIC #ops line 5.") {
		if !strings.Contains(all, want) {
			t.Errorf("%q is missing:\n%s", want, all)
		}
	}
}

// withGap replaces the events between the messages "gap begins" and "gap ends" by skipped, as a node does that has lost them.
func withGap(conn io.ReadWriteCloser) io.ReadWriteCloser {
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

func TestChannelsAreRightAgainAfterLostEvents(t *testing.T) {
	n := startNode(t)
	config := n.cluster("bob")
	dial := config.Dial
	config.Dial = func(ctx context.Context, node string) (io.ReadWriteCloser, error) {
		conn, err := dial(ctx, node)
		if err != nil {
			return nil, err
		}
		return withGap(conn), nil
	}
	alice, bob := n.logIn("alice"), n.dial(n.listen(&irc.Server{Cluster: config}))
	alice.sync("JOIN #ops,#old,#vault", "MODE #vault +i")
	bob.sync("NICK bob", "USER u 0 * :u", "JOIN #ops,#old")
	alice.sync("PRIVMSG #ops :gap begins", "TOPIC #ops :cake", "MODE #ops +o bob", "KICK #old bob", "INVITE bob #vault", "NICK ali", "PRIVMSG #ops :gap ends")
	bob.gets("NOTICE bob :You were away for long...", ":bob PART #old", ":alice NICK :ali", "MODE #ops +o bob", "TOPIC #ops :cake",
		"NOTICE bob :You are invited to #vault.", ":ali PRIVMSG #ops :gap ends")

	alice.sync("PRIVMSG #ops :deploy at 10:00", "PRIVMSG bob :oops")
	bob.sync()
	alice.sync("PRIVMSG #lobby :gap begins", "MONIKER #ops edit CANCELLED", "MONIKER @bob delete", "PRIVMSG #lobby :gap ends")
	bob.gets("NOTICE bob :You were away for long...", "NOTICE bob :You are invited to #vault.", "NOTICE bob :A message of ali was deleted.",
		":ali NOTICE #ops :CANCELLED (edited)", ":ali PRIVMSG #lobby :gap ends")
}

func TestWhatWasAnsweredIsReadWhenTheBridgeStops(t *testing.T) {
	n := startNode(t)
	n.admin("setting", "set", "lease.grace", "10m", "--yes")
	join := "JOIN " + strings.Join(numbered("#room%c", 'a', 'i'), ",")
	bob := n.logIn("bob")
	bob.sync(join)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n.background(func(context.Context) { (&irc.Server{Cluster: n.cluster("alice")}).Serve(ctx, l) })
	alice := n.connect("alice", "alice")
	alice.sync(join)
	alice.quits()
	bob.until("QUIT")
	bob.sync(numbered("PRIVMSG #room%c :hi", 'a', 'i')...)
	alice = n.dial(l.Addr().String())
	alice.sends("NICK alice", "USER u 0 * :u")
	alice.sync()
	alice.sync(numbered("PRIVMSG #room%c :hello", 'a', 'i')...)
	bob.sync()
	stop()
	bob.until("QUIT")
	if all := strings.Join(n.connect("alice", "alice").sync(), "\n"); strings.Contains(all, " PRIVMSG ") {
		t.Errorf("alice gets again\n%s", all)
	}
}
