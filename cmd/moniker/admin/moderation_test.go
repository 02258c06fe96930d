package admin

import (
	"fmt"
	"testing"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
)

// newClusterWithUserAddresses returns a fake cluster in which mallory, carol and the operator alice are connected
// from the same address. The user carol also has a session from a second address.
func newClusterWithUserAddresses(t *testing.T) *fakeCluster {
	f := newAuditedCluster(t)
	for n, who := range map[uint64]string{21: string(mallory), 22: string(carol), 23: string(carol), 24: string(alice)} {
		address, name := "192.0.2.7", map[string]string{string(mallory): "mallory", string(carol): "carol", string(alice): "alice"}[who]
		if n == 23 {
			address = "2001:db8:1:2::9"
		}
		f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: n}, Identity: id.Identity(who), Nick: testNick(name), Address: address})
	}
	return f
}

func TestBanCommandListsOtherUsersAtSameAddress(t *testing.T) {
	f := newClusterWithUserAddresses(t)
	expectExactOutput(t, f.run(noTerminal, "ban add mallory"), cli.Done, "mallory (SHA256:wKSXdhsX) is banned. 1 session ended.\n"+
		"The address is 192.0.2.7/32. 1 other user from there: carol.\n  To ban it, too: moniker admin ban add 192.0.2.7/32\n", "This ban is permanent.\n")
	expectExactOutput(t, f.run(noTerminal, "ban add 192.0.2.0/24 --for 2h"), cli.Done, "192.0.2.0/24 is banned for 2 h.\n2 users from there: carol, mallory.\n", "")
}

func TestBanWithAddressFlagBansUserAndAddresses(t *testing.T) {
	f := newClusterWithUserAddresses(t)
	expectExactOutput(t, f.run(noTerminal, "ban add carol --address --for 1h"), cli.Done, "carol (SHA256:cccccccc) is banned for 1 h. 2 sessions ended.\n"+
		"The address 192.0.2.7/32 is banned. 1 other user from there: mallory.\n"+
		"The address 2001:db8:1:2::/64 is banned. No other user comes from there.\n", "")
	for _, subject := range []string{string(carol), "192.0.2.7/32", "2001:db8:1:2::/64"} {
		if b, there := f.State.Bans().Get(ban.Key{Kind: ban.Out, Subject: subject}); !there || b.Until == 0 {
			t.Errorf("%s is banned: %v, %+v", subject, there, b)
		}
	}
	expectExactOutput(t, f.run(noTerminal, "ban add "+newKey+" --address"), cli.Done, newKey+" is banned.\n",
		"This ban is permanent.\nNo address of SHA256:nnnnnnnn is known.\n")
}

func TestOperatorCanBlockAndUnblockNicks(t *testing.T) {
	f := newClusterWithUserAddresses(t)
	expectExactOutput(t, f.run(noTerminal, "nick refuse a1ice"), cli.Done, "No user can take the nickname a1ice.\n", "")
	expectExactOutput(t, f.run(noTerminal, "nick refuse carol"), cli.Done, "No user can take the nickname carol.\n",
		"carol has an owner, who keeps it.\n  To change that: moniker admin nick rename carol NEW\n")
	expectExactOutput(t, f.run(noTerminal, "nick rename mallory guest7"), cli.Done, "mallory is now called guest7.\n", "")
	expectExactOutput(t, f.run(noTerminal, "nick refused"), cli.Done, ""+
		"NAME     TO               SINCE (UTC)  BY\n"+
		"a1ice    everybody        10:52:08     a local user\n"+
		"carol    everybody        10:52:08     a local user\n"+
		"mallory  SHA256:wKSXdhsX  10:52:08     a local user\n", "")
	expectExactOutput(t, f.run(noTerminal, "nick permit mallory"), cli.Done, "mallory can be taken again.\n", "")
	expectExactOutput(t, f.run(noTerminal, "nick permit mallory"), cli.Failed, "", "moniker: mallory is not refused.\n  To list all: moniker admin nick refused\n")
}

func TestMessageDeleteRemovesAllMessagesOfUser(t *testing.T) {
	f := newClusterWithUserAddresses(t)
	her := id.Session{Incarnation: inc3, Number: 21}
	token := f.State.Lease().Nick("mallory").Token
	for i := range 300 {
		f.mustApply(inc3, fsm.Post{Session: her, Token: token, Room: "#lobby", Text: fmt.Sprint("buy ", i)})
	}
	expectExactOutput(t, f.run(noTerminal, "message delete mallory --yes"), cli.Done, "300 messages of mallory (SHA256:wKSXdhsX) deleted.\n", "")
	expectExactOutput(t, f.run(noTerminal, "message delete mallory --yes --room lobby --json"), cli.Done, `{"nick":"mallory","identity":"`+string(mallory)+`","deleted":0}`+"\n", "")
	if n := f.State.History().CountFrom("#lobby", mallory); n != 0 {
		t.Errorf("%d are left", n)
	}
}
