package irc_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// multilineBatch wraps lines in a draft/multiline batch addressed to target.
func multilineBatch(target string, lines ...string) string {
	all := "BATCH +x draft/multiline " + target
	for _, l := range lines {
		all += "\r\n@batch=x " + l
	}
	return all + "\r\nBATCH -x"
}

// formatMarkReadCommand returns the MARKREAD line for #ops with the timestamp of the given message line.
func formatMarkReadCommand(line string) string {
	return "MARKREAD #ops timestamp=" + tagValue(line, "time")
}

func TestIRCNoticeKeepsItsMessageTypeOnDelivery(t *testing.T) {
	r := newReadFixture(t)
	const public, private = ":bob NOTICE #ops :built", ":bob NOTICE alice :psst"
	r.bob.sync("NOTICE #ops :built", "NOTICE alice :psst")
	alice, login := r.connectAlice("echo-message message-tags")
	r.checkMessagesFromBob(login)
	r.checkOutputContains(login, " NOTICE #ops :built")
	r.checkOutputContains(login, " NOTICE alice :psst")
	built := tagValue(alice.sendAndExpect("CHATHISTORY LATEST #ops * 9", public)[0], "msgid")
	alice.sendAndExpect("CHATHISTORY LATEST bob * 9", private)
	alice.sendAndExpect("MONIKER @bob history", "NOTICE alice :... <bob> psst (notice)")
	r.bob.sync()
	for sent, want := range map[string][]string{
		"NOTICE #ops :live":                 {":alice NOTICE #ops :live"},
		"NOTICE #ops :twice (notice)":       {":alice NOTICE #ops :twice (notice)"},
		"NOTICE #ops :!quit\x1b]0;":         {":alice NOTICE #ops :!quit]0;"},
		"NOTICE #ops :\x01ACTION waves\x01": {":alice NOTICE #ops :* alice waves"},
		"PRIVMSG #ops :(notice)":            {":alice PRIVMSG #ops :(notice)"},

		multilineBatch("#ops", "NOTICE #ops :a", "NOTICE #ops :", "NOTICE #ops :b"): {":alice NOTICE #ops :a", ":alice NOTICE #ops :b"},
	} {
		alice.sendAndExpect(sent, want...)
		r.bob.expect(want...)
	}
	alice.sync("@+reply=" + built + " PRIVMSG #ops :thanks bob")
	r.bob.expect(":alice NOTICE #ops :↳ bob: built", ":alice PRIVMSG #ops :thanks bob")

	r.bob.sync("AWAY :lunch")
	alice.sendAndExpect(multilineBatch("bob", "NOTICE bob :```", "NOTICE bob :x", "NOTICE bob :```"),
		":alice NOTICE bob :```", ":alice NOTICE bob :x", ":alice NOTICE bob :```")
	alice.sendAndExpect("MONIKER @bob history 1", "NOTICE alice :... <alice> ```", "...x", "...```", "...:    (notice)", "...older...")
	r.checkOutputContains(alice.sync("NOTICE #ops :@everyone look"), "/rollcall #ops shows who has answered.")
}

func TestMessageRefusalsIncludeReason(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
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
		alice.sendAndExpect("PRIVMSG "+params, want)
		_, reason, _ := strings.Cut(want, ":")
		alice.sendAndExpect("NOTICE "+params, "NOTICE alice :..."+reason)
	}
	alice.sendAndExpect("PRIVMSG support :hi", "401 alice support :...", "NOTICE alice :No user has the nickname support.") // reserved, but no service
	for _, target := range []string{"$*", "&ops", "&bob", "bob@elsewhere", "bob!u@elsewhere", "#*"} {
		if got := alice.sync("PRIVMSG " + target + " :hi"); len(got) == 0 {
			t.Errorf("a message to %s is not refused", target)
		}
	}
	alice.sendAndExpect(multilineBatch("#none", "NOTICE #none :hi"), "NOTICE alice :Not sent: You are not in #none.")
	for _, lines := range [][]string{nil, {"PRIVMSG #ops :", "PRIVMSG #ops : "}, {"NOTICE #ops :a", "PRIVMSG #ops :b"}, {"TOPIC #ops :a"}} {
		alice.sendAndExpect(multilineBatch("#ops", lines...), "FAIL BATCH MULTILINE_INVALID ...")
	}
	alice.sendAndExpect("@+draft/react=x TAGMSG #ops", "404 alice #ops :... names no message.")
	alice.sendAndExpect("@+draft/react=x;+reply=1-1 TAGMSG @", "411 ...")
	alice.sendAndExpect("@+draft/react;+reply=1-1 TAGMSG #ops", "404 alice #ops :Not sent: A reaction is ...")
	alice.sendAndExpect("REDACT #ops nonsense", "FAIL REDACT UNKNOWN_MSGID #ops nonsense ...")
	bob.expect()
}

func TestFormattingCodesAreStrippedWithTheirParameters(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	const sent, want = "\x04FF0000a\x04ff0000,00FF00b\x04 \x034,12c\x03,\x03041 \x034\x02\x022\x06\x0f\x11\x16\x1d\x1e\x1f.", "ab c,1 2."
	alice.sync("PRIVMSG #ops :"+sent, "MONIKER #ops edit x"+sent, "TOPIC #ops :"+sent, "AWAY :"+sent)
	bob.expect(":alice PRIVMSG #ops :"+want, ":alice NOTICE #ops :x"+want+" (edited)", ":alice TOPIC #ops :"+want)
	bob.sendAndExpect("PRIVMSG alice :hi", "301 bob alice :"+want)
	alice.sync("KICK #ops bob :" + sent)
	bob.expect(":alice KICK #ops bob :"+want, "NOTICE bob :You were removed from #ops by alice: "+want)
}

func TestMsgidOfEditRefersToOriginalMessage(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom("message-tags", "draft/message-redaction")
	bob.sync("PRIVMSG #ops :Friday?")
	message := tagValue(alice.sync()[0], "msgid")
	bob.sync("MONIKER #ops edit Monday?")
	edit := tagValue(alice.sync()[0], "msgid")

	alice = n.logIn("alice") // a new connection, which has not seen the edit line
	alice.sendAndExpect("@+reply=" + edit + ";+draft/react=ok TAGMSG #ops")
	alice.sendAndExpect("@+reply=" + edit + " PRIVMSG #ops :yes")
	got := bob.expect(":alice TAGMSG #ops", ":alice NOTICE #ops :↳ bob: Monday?", ":alice PRIVMSG #ops :yes (cc bob)")
	if tagValue(got[0], "+reply") != message || tagValue(got[2], "+reply") != message {
		t.Errorf("these lines do not answer %s: %q", message, got)
	}
	alice.sendAndExpect("CHATHISTORY BEFORE #ops msgid="+edit+" 9", ":bob PRIVMSG #ops :Monday?")
	alice.sendAndExpect("REDACT #ops "+edit+" :wrong day", "NOTICE #ops :A message of bob was deleted...", "NOTICE #ops :... Your reason was not sent...")
	bob.expect(":alice REDACT #ops "+message, ":alice REDACT #ops "+edit)
}

func TestChatHistoryUsesCanonicalTargetsAndErrorCodes(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom("batch")
	alice.sendAndExpect("CHATHISTORY LATEST #OPS * 5", "BATCH +... chathistory #ops", "BATCH -...")
	alice.sendAndExpect("CHATHISTORY LATEST BOB * 5", "BATCH +... chathistory BOB", "BATCH -...")
	bob.sync("PRIVMSG alice :psst", "PART #ops,#lobby")
	alice.sync()
	alice.sendAndExpect("CHATHISTORY LATEST BOB * 5", "BATCH +... chathistory BOB", ":bob PRIVMSG alice :psst", "BATCH -...")
	alice.sendAndExpect("CHATHISTORY NEWEST #ops * 5", "FAIL CHATHISTORY INVALID_PARAMS NEWEST ...")
	alice.sendAndExpect("CHATHISTORY TARGETS msgid=1-1 "+longAgo+" 5", "FAIL CHATHISTORY INVALID_PARAMS TARGETS ...")
	alice.sendAndExpect("CHATHISTORY LATEST @ * 5", "FAIL CHATHISTORY INVALID_TARGET LATEST @ :You cannot read ...")
}

func TestConversationsWithOldAndNewNickOwnerStaySeparate(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom("message-tags", "echo-message", "draft/message-redaction")
	secret := tagValue(alice.sync("PRIVMSG bob :secret")[0], "msgid")
	bob.quit()
	alice.readUntil("QUIT")
	n.takeNick("mallory", "bob").sync("PRIVMSG alice :hi")
	alice.sync()
	alice.sendAndExpect("CHATHISTORY TARGETS timestamp=2200-01-01T00:00:00.000Z "+longAgo+" 1", "CHATHISTORY TARGETS bob[...] ...")
	alice.sendAndExpect("REDACT bob "+secret, ":alice REDACT bob "+secret)
}

func TestMarkReadCommandReturnsActualPosition(t *testing.T) {
	r := newReadFixture(t)
	post := func(text string) {
		now := time.Now()
		rig.Eventually(t, testTimeout, "the line gets a time of its own", func() bool { return time.Since(now) > time.Millisecond })
		r.bob.sync("PRIVMSG #ops :" + text)
	}
	post("plain")
	post("alice: urgent")
	alice, _ := r.connectAlice(modernCaps)
	alice.sendAndExpect("MARKREAD #none", "MARKREAD #none *")
	alice.sendAndExpect("MARKREAD #none "+longAgo, "MARKREAD #none *")
	alice.sendAndExpect("MARKREAD nobody "+longAgo, "MARKREAD nobody *")
	alice.sendAndExpect("MARKREAD #ops "+longAgo, "MARKREAD #ops *")
	plain := alice.sync("CHATHISTORY AFTER #ops " + longAgo + " 1")[0]
	alice.sendAndExpect(markAll, staysUnread, formatMarkReadCommand(plain))

	alice.ignoresPings = true
	urgent := alice.sync("MONIKER mentions")[0]
	alice.sendAndExpect(markAll, formatMarkReadCommand(plain))
	alice.sendAndExpect("PONG received-2", formatMarkReadCommand(urgent))
	alice.sendAndExpect("MARKREAD #ops", formatMarkReadCommand(urgent))
}

func TestMarkReadStopsBeforeRecentCallAndPostDoesNot(t *testing.T) {
	r := newReadFixture(t)
	alice, _ := r.connectAlice(modernCaps)
	alice.sync("MODE #ops +o bob") // on a public server, only moderators can call
	r.bob.sync("PRIVMSG #ops :plain")
	posted := time.Now()
	rig.Eventually(t, testTimeout, "the call gets a time of its own", func() bool { return time.Since(posted) > time.Millisecond })
	r.checkOutputContains(r.bob.sync("PRIVMSG #ops :@all the database is down"), "/rollcall #ops shows who has answered.")
	lines := alice.sync()
	alice.sync()
	plain, call := lines[len(lines)-2], lines[len(lines)-1]
	alice.sendAndExpect(markAll, formatMarkReadCommand(plain))
	alice.sync("PRIVMSG #ops :coming")
	alice.sendAndExpect("MARKREAD #ops", formatMarkReadCommand(call))
}

func TestNoticeAtSizeLimitIsSplitWithoutLoss(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	const sent, received = "NOTICE #ops :", ":alice NOTICE #ops :"
	code := func(prefix string) []string {
		return slices.Concat([]string{prefix + "```"}, numberedLines(prefix+"  row %d", 0, 58), []string{prefix + "```"})
	}
	alice.sendAndExpect(multilineBatch("#ops", code(sent)...))
	bob.expect(code(received)...)

	n.runAdmin("setting", "set", "limit.text", "100", "--yes")
	half := strings.Repeat("漢", 50)
	alice.sendAndExpect(sent + half + half)
	bob.expect(received+half, received+half)
	alice.sendAndExpect(sent + strings.Repeat(" ", 99) + "x")
	bob.expect(received + "...x")

	alice.sync("MONIKER #ops slow 1h")
	bob.sync()
	bob.sendAndExpect(sent+half+half, "NOTICE #ops :Not sent: ...", "NOTICE #ops :Only the beginning ...")
	bob.sendAndExpect(sent+half+half, "NOTICE #ops :Not sent: ...")
	alice.expect(":bob NOTICE #ops :" + half)
}

func TestMessageIsEchoedBeforeNextCommandIsAnswered(t *testing.T) {
	alice := startNode(t).logIn("alice", "echo-message")
	for range 20 {
		alice.sendAndExpect("PRIVMSG #lobby :hi\r\nMOTD", ":alice PRIVMSG #lobby :hi", "422 ...")
	}
	alice.send("PRIVMSG #lobby :bye", "QUIT")
	alice.readUntil("PRIVMSG #lobby :bye")
}

func TestReactionToOwnDirectMessageIsEchoed(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom("echo-message", "message-tags")
	own := tagValue(alice.sync("PRIVMSG bob :hi")[0], "msgid")
	other := n.logIn("alice", "message-tags")
	bob.sync()
	for _, name := range []string{"+draft/react", "+draft/unreact"} {
		echo := alice.sendAndExpect("@+reply="+own+";"+name+"=ok TAGMSG BOB", ":alice TAGMSG BOB")[0]
		if tagValue(echo, name) != "ok" || tagValue(echo, "+reply") != own {
			t.Errorf("the echo is %q, want the reaction and the ID of its message", echo)
		}
		bob.expect(":alice TAGMSG bob")
	}
	other.expect()
}
