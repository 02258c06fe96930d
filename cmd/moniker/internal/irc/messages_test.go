package irc_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/rig"
)

// batchOf returns lines as one message to a target.
func batchOf(target string, lines ...string) string {
	all := "BATCH +x draft/multiline " + target
	for _, l := range lines {
		all += "\r\n@batch=x " + l
	}
	return all + "\r\nBATCH -x"
}

// markerOf returns the MARKREAD for a message in #ops.
func markerOf(line string) string { return "MARKREAD #ops timestamp=" + tag(line, "time") }

func TestNoticeStaysANotice(t *testing.T) {
	r := startReading(t)
	const public, private = ":bob NOTICE #ops :built", ":bob NOTICE alice :psst"
	r.bob.sync("NOTICE #ops :built", "NOTICE alice :psst")
	alice, login := r.enter("echo-message message-tags")
	r.wantTexts(login)
	r.wantLine(login, " NOTICE #ops :built")
	r.wantLine(login, " NOTICE alice :psst")
	built := tag(alice.does("CHATHISTORY LATEST #ops * 9", public)[0], "msgid")
	alice.does("CHATHISTORY LATEST bob * 9", private)
	alice.does("MONIKER @bob history", "NOTICE alice :... <bob> psst (notice)")
	r.bob.sync()
	for sent, want := range map[string][]string{
		"NOTICE #ops :live":                 {":alice NOTICE #ops :live"},
		"NOTICE #ops :twice (notice)":       {":alice NOTICE #ops :twice (notice)"},
		"NOTICE #ops :!quit\x1b]0;":         {":alice NOTICE #ops :!quit"},
		"NOTICE #ops :\x01ACTION waves\x01": {":alice NOTICE #ops :* alice waves"},
		"PRIVMSG #ops :(notice)":            {":alice PRIVMSG #ops :(notice)"},

		batchOf("#ops", "NOTICE #ops :a", "NOTICE #ops :", "NOTICE #ops :b"): {":alice NOTICE #ops :a", ":alice NOTICE #ops :b"},
	} {
		alice.does(sent, want...)
		r.bob.gets(want...)
	}
	alice.sync("@+reply=" + built + " PRIVMSG #ops :thanks bob")
	r.bob.gets(":alice NOTICE #ops :↳ bob: built", ":alice PRIVMSG #ops :thanks bob")

	r.bob.sync("AWAY :lunch")
	alice.does(batchOf("bob", "NOTICE bob :```", "NOTICE bob :x", "NOTICE bob :```"), ":alice NOTICE bob :```", ":alice NOTICE bob :x", ":alice NOTICE bob :```")
	alice.does("MONIKER @bob history 1", "NOTICE alice :... <alice> ```", "...x", "...```", "...:    (notice)", "...older...")
	r.wantLine(alice.sync("NOTICE #ops :@everyone look"), "alerts nobody")
}

func TestRefusedMessagesGetTheirReason(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	for params, want := range map[string]string{
		"":                         "411 alice :No recipient given",
		"@ :hi":                    "411 alice :No recipient given",
		"#ops":                     "412 alice :No text to send",
		"#ops :   ":                "412 alice :No text to send",
		"#ops :\x02\x0304 \x1b[0m": "412 alice :No text to send",
		"#ops :\x01ACTION\x01":     "412 alice :No text to send",
		"bob :\x01VERSION 1\x01":   "404 alice bob :... no CTCP ...",
		"@#ops :hi":                "404 alice @#ops :... a part of a channel...",
		"+#bob :hi":                "404 alice +#bob :... a part of a channel...",
		"NickServ :hi":             "404 alice NickServ :... no services...",
		"alice :hi":                "404 alice alice :Not sent: alice is you.",
	} {
		alice.does("PRIVMSG "+params, want)
		_, reason, _ := strings.Cut(want, ":")
		alice.does("NOTICE "+params, "NOTICE alice :..."+reason)
	}
	for _, target := range []string{"$*", "&ops", "&bob", "bob@elsewhere", "bob!u@elsewhere", "#*"} {
		if got := alice.sync("PRIVMSG " + target + " :hi"); len(got) == 0 {
			t.Errorf("a message to %s is not refused", target)
		}
	}
	alice.does(batchOf("#none", "NOTICE #none :hi"), "NOTICE alice :Not sent: You are not in #none.")
	for _, lines := range [][]string{nil, {"PRIVMSG #ops :", "PRIVMSG #ops : "}, {"NOTICE #ops :a", "PRIVMSG #ops :b"}, {"TOPIC #ops :a"}} {
		alice.does(batchOf("#ops", lines...), "FAIL BATCH MULTILINE_INVALID ...")
	}
	alice.does("@+draft/react=x TAGMSG #ops", "404 alice #ops :... names no message.")
	alice.does("@+draft/react=x;+reply=1-1 TAGMSG @", "411 ...")
	alice.does("@+draft/react;+reply=1-1 TAGMSG #ops", "404 alice #ops :Not sent: A reaction is ...")
	alice.does("REDACT #ops nonsense", "FAIL REDACT UNKNOWN_MSGID #ops nonsense ...")
	bob.gets()
}

func TestFormattingLeavesNoDigits(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	const sent, want = "\x04FF0000a\x04ff0000,00FF00b\x04 \x034,12c\x03,\x03041 \x034\x02\x022\x06\x0f\x11\x16\x1d\x1e\x1f.", "ab c,1 2."
	alice.sync("PRIVMSG #ops :"+sent, "MONIKER #ops edit x"+sent, "TOPIC #ops :"+sent, "AWAY :"+sent)
	bob.gets(":alice PRIVMSG #ops :"+want, ":alice NOTICE #ops :x"+want+" (edited)", ":alice TOPIC #ops :"+want)
	bob.does("PRIVMSG alice :hi", "301 bob alice :"+want)
	alice.sync("KICK #ops bob :" + sent)
	bob.gets(":alice KICK #ops bob :"+want, "NOTICE bob :You were removed from #ops by alice: "+want)
}

func TestLineOfAnEditStandsForItsMessage(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom("message-tags", "draft/message-redaction")
	bob.sync("PRIVMSG #ops :Friday?")
	message := tag(alice.sync()[0], "msgid")
	bob.sync("MONIKER #ops edit Monday?")
	edit := tag(alice.sync()[0], "msgid")

	alice = n.logIn("alice") // this connection has not sent that line
	alice.does("@+reply=" + edit + ";+draft/react=ok TAGMSG #ops")
	alice.does("@+reply=" + edit + " PRIVMSG #ops :yes")
	got := bob.gets(":alice TAGMSG #ops", ":alice NOTICE #ops :↳ bob: Monday?", ":alice PRIVMSG #ops :yes (cc bob)")
	if tag(got[0], "+reply") != message || tag(got[2], "+reply") != message {
		t.Errorf("these lines do not answer %s: %q", message, got)
	}
	alice.does("CHATHISTORY BEFORE #ops msgid="+edit+" 9", ":bob PRIVMSG #ops :Monday?")
	alice.does("REDACT #ops "+edit+" :wrong day", "NOTICE #ops :A message of bob was deleted...", "NOTICE #ops :... Your reason was not sent...")
	bob.gets(":alice REDACT #ops "+message, ":alice REDACT #ops "+edit)
}

func TestChatHistoryHasCanonicalNamesAndCodes(t *testing.T) {
	alice, bob := startNode(t).inRoom("batch")
	alice.does("CHATHISTORY LATEST #OPS * 5", "BATCH +... chathistory #ops", "BATCH -...")
	alice.does("CHATHISTORY LATEST BOB * 5", "BATCH +... chathistory BOB", "BATCH -...")
	bob.sync("PRIVMSG alice :psst", "PART #ops,#lobby")
	alice.sync()
	alice.does("CHATHISTORY LATEST BOB * 5", "BATCH +... chathistory BOB", ":bob PRIVMSG alice :psst", "BATCH -...")
	alice.does("CHATHISTORY NEWEST #ops * 5", "FAIL CHATHISTORY INVALID_PARAMS NEWEST ...")
	alice.does("CHATHISTORY TARGETS msgid=1-1 "+longAgo+" 5", "FAIL CHATHISTORY INVALID_PARAMS TARGETS ...")
	alice.does("CHATHISTORY LATEST @ * 5", "FAIL CHATHISTORY INVALID_TARGET LATEST @ :You cannot read ...")
}

func TestOldConversationIsNotThatOfTheNextOwner(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom("message-tags", "echo-message", "draft/message-redaction")
	secret := tag(alice.sync("PRIVMSG bob :secret")[0], "msgid")
	bob.quits()
	alice.until("QUIT")
	n.connect("mallory", "bob").sync("PRIVMSG alice :hi")
	alice.sync()
	alice.does("CHATHISTORY TARGETS timestamp=2200-01-01T00:00:00.000Z "+longAgo+" 1", "CHATHISTORY TARGETS bob[...] ...")
	alice.does("REDACT bob "+secret, ":alice REDACT bob "+secret)
}

func TestMarkReadAnswersWithTheTruePosition(t *testing.T) {
	r := startReading(t)
	says := func(text string) {
		now := time.Now()
		rig.Eventually(t, patience, "the line gets a time of its own", func() bool { return time.Since(now) > time.Millisecond })
		r.bob.sync("PRIVMSG #ops :" + text)
	}
	says("plain")
	says("alice: urgent")
	alice, _ := r.enter(modernCaps)
	alice.does("MARKREAD #none", "MARKREAD #none *")
	alice.does("MARKREAD #none "+longAgo, "MARKREAD #none *")
	alice.does("MARKREAD nobody "+longAgo, "MARKREAD nobody *")
	alice.does("MARKREAD #ops "+longAgo, "MARKREAD #ops *")
	plain := alice.sync("CHATHISTORY AFTER #ops " + longAgo + " 1")[0]
	alice.does(markAll, staysUnread, markerOf(plain))

	alice.deaf = true
	urgent := alice.sync("MONIKER mentions")[0]
	alice.does(markAll, markerOf(plain))
	alice.does("PONG received-2", markerOf(urgent))
	alice.does("MARKREAD #ops", markerOf(urgent))
}

func TestNoticeAtTheLimitArrivesWhole(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	const sent, received = "NOTICE #ops :", ":alice NOTICE #ops :"
	code := func(prefix string) []string {
		return slices.Concat([]string{prefix + "```"}, numbered(prefix+"  row %d", 0, 58), []string{prefix + "```"})
	}
	alice.does(batchOf("#ops", code(sent)...))
	bob.gets(code(received)...)

	n.admin("setting", "set", "limit.text", "100", "--yes")
	half := strings.Repeat("漢", 50)
	alice.does(sent + half + half)
	bob.gets(received+half, received+half)
	alice.does(sent + strings.Repeat(" ", 99) + "x")
	bob.gets(received + "...x")

	alice.sync("MONIKER #ops slow 1h")
	bob.sync()
	bob.does(sent+half+half, "NOTICE #ops :Not sent: ...", "NOTICE #ops :Only the beginning ...")
	bob.does(sent+half+half, "NOTICE #ops :Not sent: ...")
	alice.gets(":bob NOTICE #ops :" + half)
}

func TestEchoComesBeforeTheNextAnswer(t *testing.T) {
	alice := startNode(t).logIn("alice", "echo-message")
	for range 20 {
		alice.does("PRIVMSG #lobby :hi\r\nMOTD", ":alice PRIVMSG #lobby :hi", "422 ...")
	}
	alice.sends("PRIVMSG #lobby :bye", "QUIT")
	alice.until("PRIVMSG #lobby :bye")
}

func TestReactionToOwnPrivateMessageIsEchoed(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom("echo-message", "message-tags")
	own := tag(alice.sync("PRIVMSG bob :hi")[0], "msgid")
	other := n.logIn("alice", "message-tags")
	bob.sync()
	for _, name := range []string{"+draft/react", "+draft/unreact"} {
		echo := alice.does("@+reply="+own+";"+name+"=ok TAGMSG BOB", ":alice TAGMSG BOB")[0]
		if tag(echo, name) != "ok" || tag(echo, "+reply") != own {
			t.Error(echo)
		}
		bob.gets(":alice TAGMSG bob")
	}
	other.gets()
}
