package irc_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"moniker/cmd/moniker/internal/irc"
	"moniker/sshfront/bot/client"
	"moniker/test/rig"
)

// hostOf returns the host that WHOIS shows for a nick.
func (u *user) hostOf(nick string) string {
	u.sync()
	return strings.Fields(u.sync("WHOIS " + nick)[0])[5]
}

func TestBanByHostAfterTheUserHasGone(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	mask := "*!*user@" + alice.hostOf("bob")
	alice.sync("KICK #ops bob")
	alice.does("MODE #ops +b "+mask, ":alice MODE #ops +b "+mask)
	bob.sync()
	bob.does("JOIN #ops", "474 ...", "NOTICE ...")
	alice.does("MODE #ops -b "+mask, ":alice MODE #ops -b "+mask)

	bob.sync("JOIN #ops", "PART #ops")
	bob.quits()
	alice.until("QUIT")
	alice.does("MODE #ops +b "+mask, ":alice MODE #ops +b "+mask)
	n.logIn("bob").does("JOIN #ops", "474 ...", "NOTICE ...")
}

func TestBanByHostOfAUserInNoSharedChannel(t *testing.T) {
	n := startNode(t)
	bob := n.logIn("bob")
	bob.sync("PART #lobby")
	alice := n.logIn("alice")
	alice.sync("JOIN #ops")
	alice.does("MODE #ops +b *!*@"+alice.hostOf("bob"), ":alice MODE #ops +b ...")
	bob.sync()
	bob.does("JOIN #ops", "474 ...", "NOTICE ...")
}

func TestGuestIsMutedByHostAndNotBanned(t *testing.T) {
	n := startNode(t)
	alice := n.logIn("alice")
	alice.sync("JOIN #ops")
	n.admin("setting", "set", "guests", "1")
	config := n.cluster("gus")
	config.Dial = func(context.Context, string) (io.ReadWriteCloser, error) {
		conn, err := rig.Login{User: "gus", Within: patience}.Dial(n.address)
		if err != nil {
			return nil, err
		}
		return client.Open(conn)
	}
	gus := n.dial(n.listen(&irc.Server{Cluster: config}))
	gus.sync("NICK gus", "USER u 0 * :u", "JOIN #ops")
	mask := "*!*@" + alice.hostOf("gus")
	alice.sync("MODE #ops +q " + mask)
	gus.gets("NOTICE #ops :You are muted...")
	if got := strings.Join(alice.sync("MODE #ops +b "+mask), "\n"); !strings.Contains(got, "a ban would not keep them out") {
		t.Errorf("the ban of a guest gets %q", got)
	}
}

func TestMaskBansNoUserWhomItDoesNotMatch(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	for mask, why := range map[string]string{
		"bob!*@example.org":      "no addresses",
		"bob!*@*.org":            "no patterns",
		"bob!root@*":             "no patterns",
		"b*!*@*":                 "no patterns",
		"bob!*@guest-0123456789": "No user is known",
		"*!*@AAAAAAAAAAAA":       "No user is known",
		"ghost!*@*":              "in advance",
	} {
		alice.does("MODE #ops +b "+mask, "696 alice #ops b "+mask+" ...", "NOTICE #ops :..."+why+"...")
	}
	alice.does("MODE #ops -b bob", "400 ...", "NOTICE #ops :...no such ban...")
	bob.gets()
}

func TestKickbanKeepsItsReason(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.sync("MODE #ops +b *!user@" + alice.hostOf("bob"))
	bob.sync()
	alice.does("KICK #ops bob :spam", "NOTICE #ops :...your reason: spam")
	bob.gets("NOTICE bob :You are banned from #ops by alice: spam")

	for _, before := range []string{"MONIKER #ops ban bob", "MONIKER #ops ban bob rude", "MONIKER #ops ban bob 1h", "MODE #ops -b+q bob bob"} {
		alice.sync(before)
		bob.sync()
		alice.does("KICK #ops bob :again", "441 ...")
		bob.gets()
	}
}

func TestLackingModesAreRefusedAndTheRestIsDone(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.does("MODE #ops +p", "472 ...", "NOTICE #ops :+p was not done... /mode #ops +i")
	alice.does("MODE #ops -tn", "NOTICE #ops :-t was not done...", "NOTICE #ops :-n was not done...")
	alice.does("MODE #ops +fo bob alice", "472 alice f ...", "NOTICE #ops :+f was not done...", "NOTICE #ops :The rest...: o bob alice")
	alice.does("MODE #ops +kmine", "472 alice k ...", "NOTICE #ops :+k was not done...", "NOTICE #ops :The rest...: mine") // from irssi
	for _, letter := range strings.Split("klvheI", "") {
		alice.does("MODE #ops +"+letter+"o bob alice", "472 alice "+letter+" ...", "NOTICE #ops :+"+letter+" was not done...")
	}
	bob.gets()
	alice.does("MODE #ops +ksi key", "472 alice k ...", "NOTICE #ops :...no channel keys...", ":alice MODE #ops +i")
	alice.sync("MODE #ops -i")
	alice.does("MODE #ops +kikey", ":alice MODE #ops +i", "472 ...", "NOTICE ...", "NOTICE ...")
	alice.does("MODE #ops -l+o bob", "472 alice l ...", "NOTICE ...", ":alice MODE #ops +o bob")
}

func TestHalfOfALineOpensNoRoom(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.sync("MODE #ops +i")
	bob.sync()
	alice.does("MODE #ops -i+k key", "NOTICE #ops :-i was not done...", "472 ...", "NOTICE ...")
	for _, modes := range []string{"-i+s", "+s-i"} {
		alice.does("MODE #ops "+modes, "NOTICE #ops :-i was not done...")
	}
	alice.does("MODE #ops -i +k key", "NOTICE #ops :-i was not done...", "NOTICE #ops :The rest...")
	bob.gets()
	alice.sync("PRIVMSG #ops :precious")
	alice.does("MODE #ops -is+m", "NOTICE #ops :...", "NOTICE #ops :+m was not done, because of that question.")
	alice.does("MODE #ops -is+m", ":alice MODE #ops -i", ":alice MODE #ops +m")
}

func TestPartingWordsAreReportedOnce(t *testing.T) {
	bob := startNode(t).logIn("bob")
	bob.sync("JOIN #a,#b,#c")
	bob.does("PART #none :WeeChat", "403 ...")
	bob.does("PART #a :WeeChat", ":bob PART #a", "NOTICE bob :Your parting words were not sent...: WeeChat")
	bob.does("PART #b :back at 3", ":bob PART #b", "NOTICE bob :Your parting words were not sent...: back at 3")
	bob.does("PART #c :WeeChat", ":bob PART #c")
	bob.sends("QUIT :good night")
	bob.until("moniker shows none: good night")
}

func TestChannelCommandsAreNotSilent(t *testing.T) {
	n := startNode(t)
	carol := n.logIn("carol")
	alice, bob := n.inRoom()
	carol.sync()
	carol.does("NAMES #ops", "NOTICE carol :Only members see...", "366 ...")
	carol.does("LIST >1", "NOTICE carol :LIST has no filters...", "321 ...", "323 ...")
	alice.sync("MODE #ops +i", "INVITE carol #ops")
	alice.does("INVITE carol #ops", "400 ...", "NOTICE #ops :...already invited...")
	alice.does("INVITE bob #ops", "443 ...")
	alice.does("KICK #ops carol", "NOTICE #ops :carol is now neither in #ops nor invited.")
	alice.does("TOPIC #ops :"+strings.Repeat("x", 301), "400 ...", "NOTICE #ops :...at most 300 characters.")
	alice.does("KICK #ops :", "461 ...")
	bob.quits()
	alice.until("QUIT")
	alice.does("MODE #ops +o bob", "NOTICE #ops :Done in #ops: +o bob")
}

func TestSecretClosesTheRoom(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	bob.does("MODE #ops +s", "482 ...")
	alice.does("MODE #ops +snt", ":alice MODE #ops +i", "NOTICE #ops :...also invite-only...")
	alice.does("MODE #ops +s")
	bob.sync("PART #ops")
	bob.does("JOIN #ops", "473 ...")
}

func TestRoomOpensBesideTheRemovalOfALackingMode(t *testing.T) {
	alice, _ := startNode(t).inRoom()
	alice.sync("MODE #ops +i")
	alice.does("MODE #ops -ik key", ":alice MODE #ops -i", "472 ...", "NOTICE ...")
}

func TestNickThatIrssiAppendsIsNotTakenForModes(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.does("MODE #ops +votim bob", "472 ...", "NOTICE ...", "461 ...", "NOTICE #ops :The rest...: tim")
	bob.gets()
}

func TestHostDecidesWhomAMaskMeans(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	carol := n.logIn("carol")
	carol.sync("JOIN #ops")
	host := alice.hostOf("bob")
	bob.sync()
	for _, start := range []string{"carol!*@", "bob*!*@", "*!~bob@"} {
		alice.sync("MODE #ops +q-q " + start + host + " " + start + host)
		bob.gets("NOTICE #ops :You are muted...", "NOTICE #ops :You are no longer muted...")
	}
	carol.gets()
}

func TestKickTakesAListThatEndsInAComma(t *testing.T) {
	alice, _ := startNode(t).inRoom()
	alice.does("KICK #ops bob,", ":alice KICK #ops bob ...", "461 ...")
}

func TestKickLeavesABanThatWasReplaced(t *testing.T) {
	n := startNode(t)
	alice, _ := n.inRoom()
	elsewhere := n.logIn("alice")
	for _, terms := range []string{"1h", "rude"} {
		alice.sync("MODE #ops +b bob")
		elsewhere.sync("MONIKER #ops ban bob " + terms)
		alice.does("KICK #ops bob :spam", "441 ...")
	}
}

func TestReasonOfABanOutlastsTheWindow(t *testing.T) {
	alice, bob := startNode(t).inRoom()
	alice.sync("MONIKER #ops ban bob spam")
	bob.gets("NOTICE #ops :You are banned...", ":alice KICK ...", "NOTICE bob :You were removed from #ops by alice: banned: spam")
}

func TestBanOrMuteSaysWhatItReplaces(t *testing.T) {
	alice, _ := startNode(t).inRoom()
	alice.sync("MONIKER #ops mute bob 1h loud", "MONIKER #ops ban bob 1h rude")
	alice.does("MODE #ops +b bob", ":alice MODE #ops +b bob", "NOTICE #ops :This replaces the ban by alice for ...: rude.")
	alice.does("MODE #ops +q bob", ":alice MODE #ops +q bob", "NOTICE #ops :This replaces the mute by alice for ...: loud.")
}

func TestKickbanOfAMemberWhomTheClientHasNotSeen(t *testing.T) {
	n := startNode(t)
	alice, bob := n.inRoom()
	host := alice.hostOf("bob")
	bob.sync("MONIKER register")
	bob.quits()
	alice.until("QUIT")
	later := n.logIn("alice")
	later.sync("MODE #ops +b *!*@" + host)
	later.does("KICK #ops bob :spam", "NOTICE #ops :...your reason: spam")
}
