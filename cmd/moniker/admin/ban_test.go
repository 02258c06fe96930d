package admin

import (
	"strings"
	"testing"
	"time"

	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

const carol = id.Identity("SHA256:cccccccccccccccccccccccccccccccccccccccccc0")

func TestBanAppliesToWholeCluster(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "ban add alice --for 2h --reason spam"), cli.Done, "alice (SHA256:JKd708Me) is banned for 2 h. 1 session ended.\n", "")
	if a := f.apply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 9}, Identity: alice, Nick: testNick("alice")}); a.Code != fsm.Banned {
		t.Errorf("she is back: %v", a.Code)
	}
	expectExactOutput(t, f.run(terminal, "ban add "+string(carol)), cli.Done, string(carol)+" is banned.\n", "This ban is permanent.\n")
	f.mustApply(inc3, fsm.AddOperator{Identity: mallory})
	expectExactOutput(t, f.runRequest(sshfront.AdminRequest{Args: strings.Fields("ban add 192.0.2.77/24 --for 90s"), Who: mallory}), cli.Done,
		"192.0.2.0/24 is banned for 1 min 30 s.\n", "")
	f.advanceTime(30 * time.Second)
	f.mustApply(0, fsm.Renew{Incarnation: inc3, Counter: 9})
	expectExactOutput(t, f.run(terminal, "ban list"), cli.Done, ""+
		"WHO                                                 KEY              LEFT\n"+
		"192.0.2.0/24                                        -                1 min\n"+
		"alice                                               SHA256:JKd708Me  2 h\n"+
		string(carol)+"  SHA256:cccccccc  for good\n", "")
	expectExactOutput(t, f.run(terminal, "ban remove "+string(carol)), cli.Done, string(carol)+" is no longer banned.\n", "")
	expectExactOutput(t, f.run(terminal, "ban list"), cli.Done, ""+
		"WHO           KEY              LEFT   BY            SINCE (UTC)  REASON\n"+
		"192.0.2.0/24  -                1 min  mallory       10:52:08     -\n"+
		"alice         SHA256:JKd708Me  2 h    a local user  10:52:08     spam\n", "")
	expectExactOutput(t, f.run(narrowTerminal, "ban list -o json"), cli.Done, ""+
		`[{"nick":null,"identity":null,"network":"192.0.2.0/24","reason":null,"by":"`+string(mallory)+`","by_nick":"mallory","since":"2026-01-06T10:52:08Z","expires_in_ms":60000},`+
		`{"nick":"alice","identity":"`+string(alice)+`","network":null,"reason":"spam","by":null,"by_nick":null,"since":"2026-01-06T10:52:08Z","expires_in_ms":7170000}]`+"\n", "")
	expectExactOutput(t, f.run(terminal, "ban remove ALICE"), cli.Done, "alice is no longer banned.\n", "")
	expectExactOutput(t, f.run(terminal, "ban remove alice"), cli.Failed, "", "moniker: alice is not banned.\n  To list all: moniker admin ban list\n")
	f.advanceTime(61 * time.Second)
	f.mustApply(0, fsm.Tick{})
	expectExactOutput(t, f.run(terminal, "ban list"), cli.Done, "WHO  KEY  LEFT  BY  SINCE (UTC)  REASON\n", "")
}

// The admin list and the chat interface show the same remaining time for a mute.
func TestBanListShowsRemainingTime(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "mute add alice --for 400d"), cli.Done, "alice (SHA256:JKd708Me) is muted for 400 d.\n", "")
	f.advanceTime(200 * time.Millisecond)
	f.mustApply(0, fsm.Renew{Incarnation: inc3, Counter: 9})
	expectExactOutput(t, f.run(terminal, "mute list"), cli.Done, ""+
		"WHO    KEY              LEFT   BY            SINCE (UTC)  REASON\n"+
		"alice  SHA256:JKd708Me  400 d  a local user  10:52:08     -\n", "")
	b, _ := f.State.Bans().Get(ban.Key{Kind: ban.Mute, Subject: string(alice)})
	if got := render.Left(fsmtime.ToDuration(b.Until.Sub(f.State.Time()))); got != "400 d" {
		t.Errorf("in rooms it is %s", got)
	}
}

func TestBanCommandsSupportJSONOutput(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "ban add alice --json"), cli.Done,
		`{"nick":"alice","identity":"`+string(alice)+`","network":null,"reason":null,"by":null,"by_nick":null,`+
			`"since":"2026-01-06T10:52:08Z","expires_in_ms":null,"sessions_ended":1}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "ban add 2001:db8:1:2:3::4 --for 1m --json"), cli.Done,
		`{"nick":null,"identity":null,"network":"2001:db8:1:2::/64","reason":null,"by":null,"by_nick":null,`+
			`"since":"2026-01-06T10:52:08Z","expires_in_ms":60000,"sessions_ended":null,"networks":[{"network":"2001:db8:1:2::/64","banned":true,"others":[]}]}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "ban remove 2001:db8:1:2::9 --json"), cli.Done,
		`{"nick":null,"identity":null,"network":"2001:db8:1:2::/64","reason":null,"by":null,"by_nick":null,`+
			`"since":"2026-01-06T10:52:08Z","expires_in_ms":60000}`+"\n", "")
	expectExactOutput(t, f.run(terminal, "mute list --json"), cli.Done, "[]\n", "")
}

func TestMuteIsAddedListedAndRemoved(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "mute add alice --for 10m"), cli.Done, "alice (SHA256:JKd708Me) is muted for 10 min.\n", "")
	session := id.Session{Incarnation: inc2, Number: 0xc1}
	if a := f.apply(inc2, fsm.Post{Session: session, Token: 2, Room: "#lobby", Text: "x"}); a.Code != fsm.Muted {
		t.Errorf("she speaks: %v", a.Code)
	}
	if n := len(f.State.Lease().SessionsOf(alice)); n != 1 {
		t.Errorf("she has %d sessions", n)
	}
	expectExactOutput(t, f.run(terminal, "mute list"), cli.Done, ""+
		"WHO    KEY              LEFT    BY            SINCE (UTC)  REASON\n"+
		"alice  SHA256:JKd708Me  10 min  a local user  10:52:08     -\n", "")
	expectExactOutput(t, f.run(terminal, "ban list"), cli.Done, "WHO  KEY  LEFT  BY  SINCE (UTC)  REASON\n", "")
	expectExactOutput(t, f.run(terminal, "mute add 192.0.2.7"), cli.Usage, "",
		"moniker: 192.0.2.7 is a network, and only users can be muted.\n  To ban it: moniker admin ban add 192.0.2.7\n")
	expectExactOutput(t, f.run(terminal, "mute remove alice"), cli.Done, "alice is no longer muted.\n", "")
	f.mustApply(inc2, fsm.Post{Session: session, Token: 2, Room: "#lobby", Text: "x"})
}

// `ban add` resolves a nickname to its current or last owner, while `ban remove` matches the nickname that a user had
// when banned. Removal by nickname is therefore ambiguous if two successive owners are banned.
func TestRemovingBanByNickFailsIfTwoBansMatch(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc2, fsm.Release{Session: id.Session{Incarnation: inc2, Number: 0xc1}})
	expectExactOutput(t, f.run(terminal, "ban add alice"), cli.Done, "alice (SHA256:JKd708Me) is banned.\n", "This ban is permanent.\n")
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: carol, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "ban add alice"), cli.Done, "alice (SHA256:cccccccc) is banned. 1 session ended.\n", "This ban is permanent.\n")
	expectExactOutput(t, f.run(terminal, "ban remove alice"), cli.Failed, "",
		"moniker: 2 users who had the nickname alice are banned.\n  Use a key instead of the nickname: "+string(alice)+", "+string(carol)+"\n")
	expectExactOutput(t, f.run(terminal, "ban remove "+string(carol)), cli.Done, "alice is no longer banned.\n", "")
	expectExactOutput(t, f.run(terminal, "ban remove alice"), cli.Done, "alice is no longer banned.\n", "")
	expectExactOutput(t, f.run(terminal, "ban add zed"), cli.Failed, "", "moniker: no user has the nickname zed.\n  To list all nicknames: moniker admin nick list\n")
}

func TestBanRejectsInvalidRequests(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc3, fsm.AddOperator{Identity: alice})
	f.mustApply(inc3, fsm.SetSetting{Name: setting.Guests, Value: 1})
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: id.Guest("g"), Nick: testNick("gus")})
	f.mustApply(inc3, fsm.SetSetting{Name: setting.LimitBans, Value: 1})
	for _, c := range []struct {
		line string
		exit int
		says string
	}{
		{"ban add alice", 1, "moniker: alice is an operator. Operators cannot be banned or muted.\n  To remove an operator: moniker admin operator remove KEY\n"},
		{"mute add " + string(alice), 1, "moniker: alice is an operator. Operators cannot be banned or muted.\n  To remove an operator: moniker admin operator remove KEY\n"},
		{"ban add gus", 1, "moniker: gus is a guest without a key, who would be a new user at the next login.\n" +
			"  To end the session: moniker admin session kick ID\n  To admit no guests: moniker admin setting set guests 0\n"},
		{"ban add 0.0.0.0/0", 1, "moniker: 0.0.0.0/0 contains every address, so only operators could log in.\n  To let only certain keys log in: moniker admin setting set allowlist 1\n"},
		{"ban add ::ffff:0:0/96", 1, "moniker: ::ffff:0:0/96 contains every address, so only operators could log in.\n  To let only certain keys log in: moniker admin setting set allowlist 1\n"},
		{"ban add 192.0.2.7/33", 2, "moniker: 192.0.2.7/33 is not an address or a network.\n" +
			"  Examples: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32. A nickname or a key (SHA256:...) is possible, too.\n"},
		{"ban add SHA256:x", 2, "moniker: this fingerprint is not complete.\n  To see a complete one: ssh-keygen -lf FILE.pub\n"},
		{"ban add a_", 1, "moniker: \"_\" cannot be first or last in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n"},
		{"ban add mallory --for=", 2, "moniker: the value of --for is empty.\n  If it comes from a variable, that variable is not set.\n"},
		{"ban add mallory --for 0s", 2, "moniker: --for is between 1s and 3650d, not 0s.\n  Usage: moniker admin ban add WHO\n"},
		{"ban add mallory --for long", 2, "moniker: \"long\" is not a duration: write 30s, 10m, 2h or 7d.\n  --for is between 1s and 3650d.\n"},
		{"mute add mallory --for 2M", 2, "moniker: \"2M\" can mean minutes or months: write min or months.\n  --for is between 1s and 3650d.\n"},
		{"ban add mallory --for 99999d", 2, "moniker: --for is between 1s and 3650d, not 99999d.\n  Usage: moniker admin ban add WHO\n"},
		{"ban add mallory --reason " + strings.Repeat("x", ban.MaxReason+1), 1, "moniker: the reason is too long: the limit is 480 bytes.\n"},
		{"ban add mallory --stale", 2, "moniker: --stale is for commands that only read.\n  Leave --stale out.\n"},
		{"ban remove 192.0.2.7", 1, "moniker: 192.0.2.7 is not banned.\n  To list all: moniker admin ban list\n"},
		{"mute add gus", 0, "This mute is permanent.\n"},
		{"ban add mallory", 1, "moniker: there are 1 already, and that is the limit.\n  To see all limits: moniker admin setting list\n"},
	} {
		if got := f.run(terminal, c.line); got.exit != c.exit || got.err != c.says {
			t.Errorf("%s: exit %d, want %d\n%s\nwant\n%s", c.line, got.exit, c.exit, got.err, c.says)
		}
	}
}

func TestBanRejectsDurationAboveLimit(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "ban add alice --for 3650d"), cli.Done, "alice (SHA256:JKd708Me) is banned for 3,650 d. 1 session ended.\n", "")
	expectExactOutput(t, f.run(terminal, "ban add alice --for 3651d"), cli.Usage, "", "moniker: --for is between 1s and 3650d, not 3651d.\n  Usage: moniker admin ban add WHO\n")
}

func TestParseNetworkReturnsCanonicalPrefix(t *testing.T) {
	for typed, want := range map[string]string{
		"192.0.2.7": "192.0.2.7/32", "192.0.2.7/24": "192.0.2.0/24", "::ffff:192.0.2.7": "192.0.2.7/32",
		"::ffff:192.0.2.7/120": "192.0.2.0/24", "2001:DB8::1": "2001:db8::/64", "2001:db8::1/128": "2001:db8::1/128",
		"2001:db8:ff::/32": "2001:db8::/32", "fe80::1%eth0": "fe80::/64", "127.0.0.1/8": "127.0.0.0/8",
	} {
		if p, is, err := parseNetwork(typed); !is || err != nil || p.String() != want || !ban.Network(p.String()) {
			t.Errorf("%s is %s: %v, %v; want %s", typed, p, is, err, want)
		}
	}
	for _, typed := range []string{"0.0.0.0/0", "::/0", "::ffff:1.2.3.4/96", "1.2.3.4/", "::g", "/24", "fe80::1%eth0/64"} {
		if p, is, err := parseNetwork(typed); is || err == nil {
			t.Errorf("%s is %s: %v, %v", typed, p, is, err)
		}
	}
}

func TestRenamingUserUpdatesNickOfTheirSessions(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	f.mustApply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 2}, Identity: alice, Nick: testNick("alice")})
	expectExactOutput(t, f.run(terminal, "nick rename ALICE anna"), cli.Done, "alice is now called anna.\n", "")
	if n := f.State.Lease().Nick("anna"); n.Owner != alice || len(n.Live) != 2 || f.State.Lease().Nick("alice").State != lease.Free {
		t.Errorf("anna is %+v", n)
	}
	expectExactOutput(t, f.run(terminal, "nick rename anna mallory"), cli.Failed, "",
		"moniker: mallory belongs to another key, "+string(mallory)+".\n  To free it: moniker admin nick release mallory\n")
	expectExactOutput(t, f.run(terminal, "nick rename mallory zed"), cli.Failed, "", "moniker: mallory has no open session.\n  To free it: moniker admin nick release mallory\n")
	expectExactOutput(t, f.run(terminal, "nick rename zed a"), cli.Failed, "", "moniker: no user has the nickname zed.\n  To list all nicknames: moniker admin nick list\n")
	expectExactOutput(t, f.run(terminal, "nick rename anna a:b"), cli.Failed, "", "moniker: \":\" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.\n")
	expectExactOutput(t, f.run(terminal, "nick rename anna Anna --json"), cli.Done, `{"nick":"Anna","old":"anna","owner":"`+string(alice)+`","sessions":2}`+"\n", "")
	got := f.run(terminal, "nick history anna")
	if !strings.Contains(got.out, "renamed by an operator") {
		t.Errorf("its history is\n%s", got.out)
	}
}

func TestAllowlistBlocksLoginUntilKeyIsAdded(t *testing.T) {
	f := newPopulatedCluster(t)
	f.restartNode1()
	expectExactOutput(t, f.run(terminal, "setting set allowlist 1"), cli.Done, "", "Ended 1 session that the allowlist excludes.\n"+
		"The allowlist is on and empty, so only operators can log in.\n"+
		"  To add a key: moniker admin allow add KEY\n")
	comes := func() fsm.Code {
		return f.apply(inc3, fsm.Attach{Session: id.Session{Incarnation: inc3, Number: 9}, Identity: mallory, Nick: testNick("mallory")}).Code
	}
	if c := comes(); c != fsm.NotAllowed {
		t.Errorf("who is not on it comes in: %v", c)
	}
	expectExactOutput(t, f.run(noTerminal, "allow add "+string(mallory)+" --note phone"), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "setting set allowlist 1"), cli.Done, "", "")
	if c := comes(); c != fsm.OK {
		t.Errorf("who is on it does not: %v", c)
	}
	expectExactOutput(t, f.run(100, "allow list"), cli.Done, ""+
		"KEY                                                 NAME     NOTE   SINCE (UTC)  BY\n"+
		string(mallory)+"  mallory  phone  10:52:08     a local user\n", "")
	expectExactOutput(t, f.run(terminal, "allow list -o json"), cli.Done,
		`[{"identity":"`+string(mallory)+`","nick":"mallory","note":"phone","by":null,"since":"2026-01-06T10:52:08Z","key":"`+string(mallory)+`"}]`+"\n", "")
	expectExactOutput(t, f.run(noTerminal, "allow remove "+string(mallory)), cli.Done, "", "")
	expectExactOutput(t, f.run(terminal, "allow remove "+string(mallory)), cli.Failed, "", "moniker: there is no SHA256:wKSXdhsX on the allowlist.\n")
	expectExactOutput(t, f.run(terminal, "setting set allowlist 0"), cli.Done, "", "")
	expectExactOutput(t, f.run(noTerminal, "allow add "+string(carol)), cli.Done, "",
		"The allowlist is off, so every key may log in. To turn it on: moniker admin setting set allowlist 1\n")
	expectExactOutput(t, f.run(terminal, "allow add carol"), cli.Usage, "", "moniker: carol is a nickname, not a key.\n  To see its key: moniker admin nick show carol\n")
}

// An oversized note must never reach the log, because no replica could decode it.
func TestLongNoteIsRefusedBeforeProposal(t *testing.T) {
	f := newEmptyCluster(t)
	for _, who := range []string{"operator", "allow"} {
		expectExactOutput(t, f.run(terminal, who+" add "+string(alice)+" --note "+strings.Repeat("x", 129)), cli.Failed,
			"", "moniker: the note is too long: the limit is 128 bytes.\n")
		if got := f.run(terminal, who+" add "+string(alice)+" --note "+strings.Repeat("x", 128)); got.exit != 0 {
			t.Errorf("%s: %+v", who, got)
		}
	}
}
