package irc_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"moniker/cmd/moniker/client/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/support/rig"
)

// whoisHost returns the host that WHOIS shows for a nick.
func (c *ircClient) whoisHost(nick string) string {
	c.sync()
	return strings.Fields(c.sync("WHOIS " + nick)[0])[5]
}

func TestBanByHostWorksAfterUserHasLeft(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	mask := "*!*user@" + alice.whoisHost("bob")
	alice.sync("KICK #ops bob")
	alice.sendAndExpect("MODE #ops +b "+mask, ":alice MODE #ops +b "+mask)
	bob.sync()
	bob.sendAndExpect("JOIN #ops", "474 ...", "NOTICE ...")
	alice.sendAndExpect("MODE #ops -b "+mask, ":alice MODE #ops -b "+mask)

	bob.sync("JOIN #ops", "PART #ops")
	bob.quit()
	alice.readUntil("QUIT")
	alice.sendAndExpect("MODE #ops +b "+mask, ":alice MODE #ops +b "+mask)
	n.logIn("bob").sendAndExpect("JOIN #ops", "474 ...", "NOTICE ...")
}

func TestBanByHostWorksWithoutSharedChannel(t *testing.T) {
	n := startNode(t)
	bob := n.logIn("bob")
	bob.sync("PART #lobby")
	alice := n.logIn("alice")
	alice.sync("JOIN #ops")
	alice.sendAndExpect("MODE #ops +b *!*@"+alice.whoisHost("bob"), ":alice MODE #ops +b ...")
	bob.sync()
	bob.sendAndExpect("JOIN #ops", "474 ...", "NOTICE ...")
}

func TestGuestHostmaskCanBeMutedButNotBanned(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	alice.sync("JOIN #ops")
	n.runAdmin("setting", "set", "guests", "1")
	config := n.clientConfig("gus")
	config.Dial = func(context.Context, string) (io.ReadWriteCloser, error) {
		conn, err := rig.Login{User: "gus", Timeout: testTimeout}.Dial(n.address)
		if err != nil {
			return nil, err
		}
		return client.Open(conn)
	}
	gus := n.dial(n.startBridge(&irc.Server{Cluster: config}))
	gus.sync("NICK gus", "USER u 0 * :u", "JOIN #ops")
	mask := "*!*@" + alice.whoisHost("gus")
	alice.sync("MODE #ops +q " + mask)
	gus.expect("NOTICE #ops :You are muted...")
	if got := strings.Join(alice.sync("MODE #ops +b "+mask), "\n"); !strings.Contains(got, "a ban would not keep them out") {
		t.Errorf("the ban of a guest gets %q", got)
	}
}

func TestUnsupportedOrUnmatchedBanMaskIsRefused(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	for mask, reason := range map[string]string{
		"bob!*@example.org":      "no addresses",
		"bob!*@*.org":            "no patterns",
		"bob!root@*":             "no patterns",
		"b*!*@*":                 "no patterns",
		"bob!*@guest-0123456789": "No user is known",
		"*!*@AAAAAAAAAAAA":       "No user is known",
		"ghost!*@*":              "in advance",
	} {
		alice.sendAndExpect("MODE #ops +b "+mask, "696 alice #ops b "+mask+" ...", "NOTICE #ops :..."+reason+"...")
	}
	alice.sendAndExpect("MODE #ops -b bob", "400 ...", "NOTICE #ops :...no such ban...")
	bob.expect()
}

func TestKickbanCopiesKickReasonToBan(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sync("MODE #ops +b *!user@" + alice.whoisHost("bob"))
	bob.sync()
	alice.sendAndExpect("KICK #ops bob :spam", "NOTICE #ops :...your reason: spam")
	bob.expect("NOTICE bob :You are banned from #ops by alice: spam")

	for _, before := range []string{"MONIKER #ops ban bob", "MONIKER #ops ban bob rude", "MONIKER #ops ban bob 1h", "MODE #ops -b+q bob bob"} {
		alice.sync(before)
		bob.sync()
		alice.sendAndExpect("KICK #ops bob :again", "441 ...")
		bob.expect()
	}
}

func TestUnsupportedModesAreRefusedAndOthersApplied(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sendAndExpect("MODE #ops +p", "472 ...", "NOTICE #ops :+p was not done... /mode #ops +i")
	alice.sendAndExpect("MODE #ops -tn", "NOTICE #ops :-t was not done...", "NOTICE #ops :-n was not done...")
	alice.sendAndExpect("MODE #ops +fo bob alice", "472 alice f ...", "NOTICE #ops :+f was not done...", "NOTICE #ops :The rest...: o bob alice")
	// irssi sends "+k mine" in this form
	alice.sendAndExpect("MODE #ops +kmine", "472 alice k ...", "NOTICE #ops :+k was not done...", "NOTICE #ops :The rest...: mine")
	for letter := range strings.SplitSeq("klvheI", "") {
		alice.sendAndExpect("MODE #ops +"+letter+"o bob alice", "472 alice "+letter+" ...", "NOTICE #ops :+"+letter+" was not done...")
	}
	bob.expect()
	alice.sendAndExpect("MODE #ops +ksi key", "472 alice k ...", "NOTICE #ops :...no channel keys...", ":alice MODE #ops +i")
	alice.sync("MODE #ops -i")
	alice.sendAndExpect("MODE #ops +kikey", ":alice MODE #ops +i", "472 ...", "NOTICE ...", "NOTICE ...")
	alice.sendAndExpect("MODE #ops -l+o bob", "472 alice l ...", "NOTICE ...", ":alice MODE #ops +o bob")
}

func TestPartlyRefusedModeCommandDoesNotMakeRoomPublic(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sync("MODE #ops +i")
	bob.sync()
	alice.sendAndExpect("MODE #ops -i+k key", "NOTICE #ops :-i was not done...", "472 ...", "NOTICE ...")
	for _, modes := range []string{"-i+s", "+s-i"} {
		alice.sendAndExpect("MODE #ops "+modes, "NOTICE #ops :-i was not done...")
	}
	alice.sendAndExpect("MODE #ops -i +k key", "NOTICE #ops :-i was not done...", "NOTICE #ops :The rest...")
	bob.expect()
	alice.sync("PRIVMSG #ops :precious")
	alice.sendAndExpect("MODE #ops -is+m", "NOTICE #ops :...", "NOTICE #ops :+m was not done, because an earlier change needs your confirmation.")
	alice.sendAndExpect("MODE #ops -is+m", ":alice MODE #ops -i", ":alice MODE #ops +m")
}

func TestUserIsWarnedOnceThatPARTReasonWasNotSent(t *testing.T) {
	bob := startNode(t).logIn("bob")
	bob.sync("JOIN #a,#b,#c")
	bob.sendAndExpect("PART #none :WeeChat", "403 ...")
	bob.sendAndExpect("PART #a :WeeChat", ":bob PART #a", "NOTICE bob :Your part message was not sent...: WeeChat")
	bob.sendAndExpect("PART #b :back at 3", ":bob PART #b", "NOTICE bob :Your part message was not sent...: back at 3")
	bob.sendAndExpect("PART #c :WeeChat", ":bob PART #c")
	bob.send("QUIT :good night")
	bob.readUntil("moniker shows none: good night")
}

func TestChannelCommandsAlwaysGetFeedback(t *testing.T) {
	n := startNode(t)
	carol := n.logIn("carol")
	alice, bob := n.setUpOpsRoom()
	carol.sync()
	carol.sendAndExpect("NAMES #ops", "NOTICE carol :Only members see...", "366 ...")
	carol.sendAndExpect("LIST >1", "NOTICE carol :LIST has no filters...", "321 ...", "323 ...")
	alice.sync("MODE #ops +i", "INVITE carol #ops")
	alice.sendAndExpect("INVITE carol #ops", "400 ...", "NOTICE #ops :...already invited...")
	alice.sendAndExpect("INVITE bob #ops", "443 ...")
	alice.sendAndExpect("KICK #ops carol", "NOTICE #ops :carol is now neither in #ops nor invited.")
	alice.sendAndExpect("TOPIC #ops :"+strings.Repeat("x", 301), "400 ...", "NOTICE #ops :...at most 300 characters.")
	alice.sendAndExpect("KICK #ops :", "461 ...")
	bob.quit()
	alice.readUntil("QUIT")
	alice.sendAndExpect("MODE #ops +o bob", "NOTICE #ops :Done in #ops: +o bob")
}

func TestSecretModeMakesRoomPrivate(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	bob.sendAndExpect("MODE #ops +s", "482 ...")
	alice.sendAndExpect("MODE #ops +snt", ":alice MODE #ops +i", "NOTICE #ops :...also invite-only...")
	alice.sendAndExpect("MODE #ops +s")
	bob.sync("PART #ops")
	bob.sendAndExpect("JOIN #ops", "473 ...")
}

func TestUnsettingUnsupportedModeDoesNotPreventMakingRoomPublic(t *testing.T) {
	alice, _ := startNode(t).setUpOpsRoom()
	alice.sync("MODE #ops +i")
	alice.sendAndExpect("MODE #ops -ik key", ":alice MODE #ops -i", "472 ...", "NOTICE ...")
}

func TestNickAppendedByIrssiIsNotParsedAsModeLetters(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sendAndExpect("MODE #ops +votim bob", "472 ...", "NOTICE ...", "461 ...", "NOTICE #ops :The rest...: tim")
	bob.expect()
}

func TestHostTakesPrecedenceOverNickInMask(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	carol := n.logIn("carol")
	carol.sync("JOIN #ops")
	host := alice.whoisHost("bob")
	bob.sync()
	for _, start := range []string{"carol!*@", "bob*!*@", "*!~bob@"} {
		alice.sync("MODE #ops +q-q " + start + host + " " + start + host)
		bob.expect("NOTICE #ops :You are muted...", "NOTICE #ops :You are no longer muted...")
	}
	carol.expect()
}

func TestKickHandlesNickListWithTrailingComma(t *testing.T) {
	alice, _ := startNode(t).setUpOpsRoom()
	alice.sendAndExpect("KICK #ops bob,", ":alice KICK #ops bob ...", "461 ...")
}

func TestKickDoesNotOverwriteBanChangedByAnotherSession(t *testing.T) {
	n := startNode(t)
	alice, _ := n.setUpOpsRoom()
	elsewhere := n.logIn("alice")
	for _, terms := range []string{"1h", "rude"} {
		alice.sync("MODE #ops +b bob")
		elsewhere.sync("MONIKER #ops ban bob " + terms)
		alice.sendAndExpect("KICK #ops bob :spam", "441 ...")
	}
}

func TestBannedUserAlsoGetsReasonInPrivateNotice(t *testing.T) {
	alice, bob := startNode(t).setUpOpsRoom()
	alice.sync("MONIKER #ops ban bob spam")
	bob.expect("NOTICE #ops :You are banned...", ":alice KICK ...", "NOTICE bob :You were removed from #ops by alice: banned: spam")
}

func TestReplacingBanOrMuteReportsPreviousOne(t *testing.T) {
	alice, _ := startNode(t).setUpOpsRoom()
	alice.sync("MONIKER #ops mute bob 1h loud", "MONIKER #ops ban bob 1h rude")
	alice.sendAndExpect("MODE #ops +b bob", ":alice MODE #ops +b bob", "NOTICE #ops :This replaces the ban by alice for ...: rude.")
	alice.sendAndExpect("MODE #ops +q bob", ":alice MODE #ops +q bob", "NOTICE #ops :This replaces the mute by alice for ...: loud.")
}

func TestKickbanWorksOnOfflineMemberUnknownToClient(t *testing.T) {
	n := startNode(t)
	alice, bob := n.setUpOpsRoom()
	host := alice.whoisHost("bob")
	bob.sync("MONIKER register")
	bob.quit()
	alice.readUntil("QUIT")
	later := n.logIn("alice")
	later.sync("MODE #ops +b *!*@" + host)
	later.sendAndExpect("KICK #ops bob :spam", "NOTICE #ops :...your reason: spam")
}
