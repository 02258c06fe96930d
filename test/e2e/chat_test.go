package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/test/support/long"
)

// recapMessages is the number of old messages shown when a user enters a room.
const recapMessages = 20

func TestLoginShowsTheLobby(t *testing.T) {
	d := startDemo(t)
	bob := d.logIn(t, "bob", "n2")
	for i := range recapMessages + 5 {
		// Send the lines one by one, because the queue of unsent lines is limited.
		bob.sendLine(fmt.Sprintf("message %d", i+1))
		bob.waitForMessage("bob", fmt.Sprintf("message %d", i+1), waitTimeout)
	}

	alice := d.logIn(t, "alice", "n1")
	alice.assertShown("Welcome, alice. /help lists the commands. Times are UTC (/set zone).")
	alice.assertShown("/register keeps your nickname, and lets you get DMs while offline.")
	alice.assertShown("#lobby on n1. Here: alice, bob.")
	if alice.countMessages("bob", "message 5") != 0 {
		t.Errorf("more than %d old messages:\n%s", recapMessages, alice.screenText())
	}
	for i := range recapMessages {
		alice.assertMessageOnce("bob", fmt.Sprintf("message %d", i+6))
	}
	alice.waitForPrompt("#lobby alice>")
	alice.Close()

	if long.Race {
		return // Skip the timing check, because the race detector's overhead would dominate it.
	}
	// A login takes about 120 ms on an idle machine with two cores, and three times as long while the tests of other
	// packages are running.
	const maxAttempts, limit = 20, 500 * time.Millisecond * leeway
	var took []time.Duration
	// Other load on the machine delays some attempts, so one fast attempt is enough to pass.
	for len(took) < maxAttempts {
		began := time.Now()
		p := d.openTerminal(t, "alice", "alice", "n1")
		p.waitFor("#lobby alice>", waitTimeout)
		took = append(took, time.Since(began))
		p.Close()
		if took[len(took)-1] < limit {
			t.Logf("from ssh to the prompt: %v", took)
			return
		}
	}
	t.Errorf("from ssh to the prompt: %v, want one under %s", took, limit)
}

func TestUsersOnDifferentNodesExchangeMessages(t *testing.T) {
	d := startDemo(t)
	alice, bob := d.logIn(t, "alice", "n1"), d.logIn(t, "bob", "n2")
	alice.sendLine("hello bob")
	bob.waitForMessage("alice", "hello bob", waitTimeout)
	bob.sendLine("你好, 世界 こんにちは 🙂 naïve")
	alice.waitForMessage("bob", "你好, 世界 こんにちは 🙂 naïve", waitTimeout)
	alice.sendLine("last word")
	for _, p := range []*terminal{alice, bob} {
		p.waitForMessage("alice", "last word", waitTimeout)
		p.assertMessageOnce("alice", "hello bob")
		p.assertMessageOnce("bob", "你好, 世界 こんにちは 🙂 naïve")
		p.waitForPrompt("#lobby " + p.name + ">")
	}
	wide := strings.Repeat("漢字", 20) // wraps, because each character takes two cells
	bob.typeKeys(wide)
	bob.waitFor("#lobby bob> "+strings.Repeat("漢字", 17)+"\n"+strings.Repeat("漢字", 3), waitTimeout)
	bob.typeKeys("\r")
	alice.waitForMessage("bob", strings.Repeat("漢字", 16), waitTimeout)
	alice.waitFor("\n                "+strings.Repeat("漢字", 4)+"\n", waitTimeout)

	bob.sendLine("/names")
	bob.waitFor("#lobby, 2: alice, bob", waitTimeout)
	bob.sendLine("/nick robert")
	bob.waitForPrompt("#lobby robert>")
	bob.sendLine("I am robert now")
	alice.waitForMessage("robert", "I am robert now", waitTimeout)
	alice.sendLine("/names")
	alice.waitFor("#lobby, 2: alice, robert", waitTimeout)
	alice.sendLine("/nick robert")
	alice.waitFor("robert belongs to another key, and its owner is connected.", waitTimeout)
	alice.waitForPrompt("#lobby alice>")
	bob.sendLine("/nick bob")
	bob.waitForPrompt("#lobby bob>")

	alice.sendLine("/help")
	alice.waitFor("Type to talk. /help COMMAND explains a command, and /help keys lists the keys.", waitTimeout)
	alice.waitFor("users   /names /who /whois", waitTimeout)
	alice.sendLine("/help nick")
	alice.waitFor("/nick NAME   change your nickname to NAME. The old one is kept for you for\n             10 min.", waitTimeout)
	alice.sendLine("/nmaes")
	alice.waitFor("/nmaes is not a command. Do you mean /names?", waitTimeout)
	alice.sendLine("/frobnicate now")
	alice.waitFor("/frobnicate is not a command. /help lists the commands.", waitTimeout)
	alice.sendLine("//frobnicate now")
	bob.waitForMessage("alice", "/frobnicate now", waitTimeout)

	// An incoming message does not disturb the line that is being typed.
	alice.typeKeys("half a li")
	alice.waitForPrompt("#lobby alice> half a li")
	bob.sendLine("meanwhile")
	alice.waitForMessage("bob", "meanwhile", waitTimeout)
	alice.waitForPrompt("#lobby alice> half a li")
	alice.typeKeys("\x15")
	alice.waitForPrompt("#lobby alice>")

	alice.typeKeys("\x04")
	alice.waitFor("Bye. alice stays yours for at least 10 min.", waitTimeout)
	if exit := alice.waitForExit(); exit != 0 {
		t.Errorf("Ctrl-D: exit %d", exit)
	}
	bob.sendLine("/release")
	bob.waitFor("Bye. bob is free now.", waitTimeout)
	if exit := bob.waitForExit(); exit != 0 {
		t.Errorf("/release: exit %d", exit)
	}
	names := runAdminJSON[[]nickJSON](t, d, "nick", "list")
	if len(names) != 2 || names[0].Nick != "alice" || names[1].Nick != "robert" || names[0].State != "grace" || names[1].State != "grace" {
		t.Errorf("names are %+v, want alice in grace, and robert, which was left by /nick", names)
	}
}

func TestChatWorksWithoutTerminal(t *testing.T) {
	d := sharedDemo(t)
	r := d.runSSH(t, "dora", "dora", "n2", "said through a pipe\n").Want(t, 0, "dora  said through a pipe\n")
	if strings.Contains(r.Out, "\x1b") || strings.Contains(r.Out, "lobby dora>") || r.Err != "" {
		t.Errorf("a pipe got %s", r)
	}
	// The output of a command follows the messages before it.
	r = d.runSSH(t, "dora", "dora", "n2", "first this\n/names\n").Want(t, 0)
	assertMatches(t, r.Out, `(?s)dora  first this\n.*#lobby, \d`) // notices about other users may appear in between
	r = d.runSSH(t, "dora", "dora", "n3", "", "who", "--json").Want(t, 0)
	type row struct {
		Nick     string `json:"nick"`
		Owner    string `json:"owner"`
		Sessions []struct {
			Node  string    `json:"node"`
			Since time.Time `json:"since"`
		} `json:"sessions"`
		Away *int64 `json:"away_ms"`
	}
	decodeStrictJSON[[]row](t, r.Out)
	d.runSSH(t, "dora", "dora", "n3", "", "frob").Want(t, 2, "moniker: there is no command \"frob\".")
}

func TestNicknameOwnedByAnotherUserIsRefused(t *testing.T) {
	d := startDemo(t)
	ownerKey, malloryKey := fingerprint(t, d.path("keys", "alice.pub")), fingerprint(t, d.path("keys", "mallory.pub"))
	q := regexp.QuoteMeta
	alice := d.logIn(t, "alice", "n1")
	token := runAdminJSON[nickJSON](t, d, "nick", "show", "alice").Token

	const since = `  since      ([A-Z]\w\w )?\d\d:\d\d UTC \(\d+ (s|min)\)` + "\n"
	held := "alice belongs to another key, and its owner is connected.\n" +
		"  its key    " + q(ownerKey) + "\n  your key   " + q(malloryKey) + "\n" + since +
		"  until      10 min after its owner leaves, unless the owner returns\n" +
		"If alice is you, connect with that key: ssh -i KEYFILE ..."
	grace := `alice belongs to another key; its owner left \d+ (s|min) ago.` + "\n" +
		"  its key    " + q(ownerKey) + "\n  your key   " + q(malloryKey) + "\n" + since +
		`  until      ([5-9]|10) min from now at the earliest` + "\n" +
		"If alice is you, connect with that key: ssh -i KEYFILE ..."

	mallory := d.openTerminal(t, "mallory", "alice", "n2")
	mallory.waitForPrompt("Another nickname [alice2]:")
	assertMatches(t, mallory.screenText(), "alice belongs to another key, and its owner is connected.\nIf alice is you, type /key add")
	mallory.sendLine("ALICE")
	mallory.waitFor("Another nickname [ALICE2]:", waitTimeout)
	mallory.sendLine("alice2")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.sendLine("I am not alice")
	alice.waitForMessage("alice2", "I am not alice", waitTimeout)
	mallory.sendLine("/nick alice")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.sendLine("/quit")
	mallory.waitForExit()

	refusedAsAlice := func(pattern string) {
		t.Helper()
		for _, n := range nodeNames() {
			r := d.runSSH(t, "mallory", "alice", n, "hello\n")
			if r.Exit != 1 || r.Out != "" {
				t.Errorf("through %s: %s", n, r)
			}
			assertMatches(t, r.Err, pattern)
		}
		// Look-alike nicknames, such as those with Cyrillic letters, count as the same nickname.
		for lookalike, wantErr := range map[string]string{
			"аlice": "letters of different alphabets", "a1ice": "belongs to another key", "ALICE": "belongs to another key", "alicе": "letters of different alphabets",
		} {
			r := d.runSSH(t, "mallory", lookalike, "n3", "hello\n")
			if r.Exit != 1 || r.Out != "" || !strings.Contains(r.Err, wantErr) {
				t.Errorf("as %s: %s", lookalike, r)
			}
		}
	}
	refusedAsAlice(held)
	alice.typeKeys("\x04")
	alice.waitFor("alice stays yours", waitTimeout)
	alice.waitForExit()
	d.awaitConvergence(t)
	refusedAsAlice(grace)

	// On a terminal, pressing Enter accepts the suggested nickname, even if that nickname is in its grace period.
	mallory = d.openTerminal(t, "mallory", "alice", "n3")
	mallory.waitForPrompt("Another nickname [alice2]:")
	assertMatches(t, mallory.screenText(), `alice belongs to another key; its owner left \d+ (s|min) ago.\nIf alice is you, type /key add`)
	mallory.typeKeys("\r")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.typeKeys("\x04")
	mallory.waitForExit()

	alice = d.logIn(t, "alice", "n3")
	if now := runAdminJSON[nickJSON](t, d, "nick", "show", "alice"); now.Token != token || now.Owner != ownerKey || now.State != "held" {
		t.Errorf("alice is %+v, want token %s", now, token)
	}
	if alice.countMessages("alice", "hello") != 0 {
		t.Errorf("somebody spoke for alice:\n%s", alice.screenText())
	}
	alice.sendLine("/release")
	alice.waitFor("Bye. alice is free now.", waitTimeout)
	alice.waitForExit()
	d.awaitConvergence(t)
	d.runSSH(t, "mallory", "alice", "n1", "now it is mine\n").Want(t, 0, "alice  now it is mine\n")
	if now := runAdminJSON[nickJSON](t, d, "nick", "show", "alice"); parseFencingToken(t, now.Token) <= parseFencingToken(t, token) || now.Owner != malloryKey {
		t.Errorf("alice is %+v, want mallory's with a token larger than %s", now, token)
	}
}

// assertMatches checks that got matches a regular expression. The caller must escape fingerprints in the pattern.
func assertMatches(t *testing.T, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("got\n%s\nwant\n%s", got, pattern)
	}
}

// parseFencingToken parses a decimal fencing token. The token needs all 64 bits, because its high bits hold the
// epoch.
func parseFencingToken(t *testing.T, token string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(token, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
