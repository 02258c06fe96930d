package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"moniker/test/long"
)

// recap is the number of old messages shown when a user enters a room.
const recap = 20

func TestLoginShowsTheLobby(t *testing.T) {
	d := startDemo(t)
	bob := d.person(t, "bob", "n2")
	for i := range recap + 5 {
		// Send the lines one by one, because only a limited number of unsent lines may wait.
		bob.say(fmt.Sprintf("message %d", i+1))
		bob.hears("bob", fmt.Sprintf("message %d", i+1), waitMax)
	}

	alice := d.person(t, "alice", "n1")
	alice.wants("Welcome, alice. The name is yours while you are here and for 10 min after; it")
	alice.wants("stays yours longer if you /register. Times are UTC (/set tz). /help for more.")
	alice.wants("#lobby on n1. Here: alice, bob.")
	if alice.said("bob", "message 5") != 0 {
		t.Errorf("more than %d old messages:\n%s", recap, alice.text())
	}
	for i := range recap {
		alice.heardOnce("bob", fmt.Sprintf("message %d", i+6))
	}
	alice.waitForPrompt("#lobby alice>")
	alice.Close()

	if long.Race {
		return // the race detector would dominate the time
	}
	// This takes about 120 ms on an idle machine with two cores, and three times as long beside
	// the tests of other packages.
	const most, limit = 20, 500 * time.Millisecond * leeway
	var took []time.Duration
	// Other load on the machine delays some attempts, so the fastest one counts.
	for len(took) < most {
		began := time.Now()
		p := d.terminal(t, "alice", "alice", "n1")
		p.waitFor("#lobby alice>", waitMax)
		took = append(took, time.Since(began))
		p.Close()
		if took[len(took)-1] < limit {
			t.Logf("from ssh to the prompt: %v", took)
			return
		}
	}
	t.Errorf("from ssh to the prompt: %v, want one under %s", took, limit)
}

func TestUsersOnDifferentNodesChat(t *testing.T) {
	d := startDemo(t)
	alice, bob := d.person(t, "alice", "n1"), d.person(t, "bob", "n2")
	alice.say("hello bob")
	bob.hears("alice", "hello bob", waitMax)
	bob.say("你好, 世界 こんにちは 🙂 naïve")
	alice.hears("bob", "你好, 世界 こんにちは 🙂 naïve", waitMax)
	alice.say("last word")
	for _, p := range []*terminal{alice, bob} {
		p.hears("alice", "last word", waitMax)
		p.heardOnce("alice", "hello bob")
		p.heardOnce("bob", "你好, 世界 こんにちは 🙂 naïve")
		p.waitForPrompt("#lobby " + p.name + ">")
	}
	wide := strings.Repeat("漢字", 20) // wraps, because each character takes two cells
	bob.press(wide)
	bob.waitFor("#lobby bob> "+strings.Repeat("漢字", 17)+"\n"+strings.Repeat("漢字", 3), waitMax)
	bob.press("\r")
	alice.hears("bob", strings.Repeat("漢字", 16), waitMax)
	alice.waitFor("\n                "+strings.Repeat("漢字", 4)+"\n", waitMax)

	bob.say("/names")
	bob.waitFor("#lobby, 2: alice, bob", waitMax)
	bob.say("/nick robert")
	bob.waitForPrompt("#lobby robert>")
	bob.say("I am robert now")
	alice.hears("robert", "I am robert now", waitMax)
	alice.say("/names")
	alice.waitFor("#lobby, 2: alice, robert", waitMax)
	alice.say("/nick robert")
	alice.waitFor("robert belongs to another key, and its owner is here.", waitMax)
	alice.waitForPrompt("#lobby alice>")
	bob.say("/nick bob")
	bob.waitForPrompt("#lobby bob>")

	alice.say("/help")
	alice.waitFor("Type to talk. /help nick explains a command.", waitMax)
	alice.waitFor("people  /names /who /whois", waitMax)
	alice.say("/help nick")
	alice.waitFor("/nick NAME   change your name to NAME. The old one is kept for you for 10 min.", waitMax)
	alice.say("/nmaes")
	alice.waitFor("/nmaes is not a command. Do you mean /names?", waitMax)
	alice.say("/frobnicate now")
	alice.waitFor("/frobnicate is not a command. /help lists the commands.", waitMax)
	alice.say("//frobnicate now")
	bob.hears("alice", "/frobnicate now", waitMax)

	// A message that arrives does not tear the line that is being typed.
	alice.press("half a li")
	alice.waitForPrompt("#lobby alice> half a li")
	bob.say("meanwhile")
	alice.hears("bob", "meanwhile", waitMax)
	alice.waitForPrompt("#lobby alice> half a li")
	alice.press("\x15")
	alice.waitForPrompt("#lobby alice>")

	alice.press("\x04")
	alice.waitFor("Bye. alice stays yours for at least 10 min.", waitMax)
	if exit := alice.gone(); exit != 0 {
		t.Errorf("Ctrl-D: exit %d", exit)
	}
	bob.say("/release")
	bob.waitFor("Bye. bob is free now.", waitMax)
	if exit := bob.gone(); exit != 0 {
		t.Errorf("/release: exit %d", exit)
	}
	names := ask[[]nickAnswer](t, d, "nick", "list")
	if len(names) != 2 || names[0].Nick != "alice" || names[1].Nick != "robert" || names[0].State != "grace" || names[1].State != "grace" {
		t.Errorf("names are %+v, want alice in grace, and robert, which was left by /nick", names)
	}
}

func TestChatWithoutTerminal(t *testing.T) {
	d := sharedDemo(t)
	r := d.pipe(t, "dora", "dora", "n2", "said through a pipe\n").Want(t, 0, "dora  said through a pipe\n")
	if strings.Contains(r.Out, "\x1b") || strings.Contains(r.Out, "lobby dora>") || r.Err != "" {
		t.Errorf("a pipe got %s", r)
	}
	// The output of a command follows the messages before it.
	r = d.pipe(t, "dora", "dora", "n2", "first this\n/names\n").Want(t, 0)
	matches(t, r.Out, `(?s)dora  first this\n.*#lobby, \d`) // notices about other users may appear in between
	r = d.pipe(t, "dora", "dora", "n3", "", "who", "--json").Want(t, 0)
	type row struct {
		Nick     string `json:"nick"`
		Owner    string `json:"owner"`
		Sessions []struct {
			Node  string    `json:"node"`
			Since time.Time `json:"since"`
		} `json:"sessions"`
		Away *int64 `json:"away_ms"`
	}
	decode[[]row](t, r.Out)
	d.pipe(t, "dora", "dora", "n3", "", "frob").Want(t, 2, "moniker: there is no command \"frob\".")
}

func TestNameOfAnotherUserIsRefused(t *testing.T) {
	d := startDemo(t)
	its, yours := fingerprint(t, d.path("keys", "alice.pub")), fingerprint(t, d.path("keys", "mallory.pub"))
	q := regexp.QuoteMeta
	alice := d.person(t, "alice", "n1")
	token := ask[nickAnswer](t, d, "nick", "show", "alice").Token

	const since = `  since      ([A-Z]\w\w )?\d\d:\d\d UTC \(\d+ (s|min)\)` + "\n"
	held := "alice belongs to another key, and its owner is here.\n" +
		"  its key    " + q(its) + "\n  your key   " + q(yours) + "\n" + since +
		"  until      10 min after its owner leaves, unless the owner returns\n" +
		"If alice is you, connect with that key: ssh -i KEYFILE ..."
	grace := `alice belongs to another key; its owner left \d+ (s|min) ago.` + "\n" +
		"  its key    " + q(its) + "\n  your key   " + q(yours) + "\n" + since +
		`  until      ([5-9]|10) min from now at the earliest` + "\n" +
		"If alice is you, connect with that key: ssh -i KEYFILE ..."

	mallory := d.terminal(t, "mallory", "alice", "n2")
	mallory.waitForPrompt("Another name [alice2]:")
	matches(t, mallory.text(), held)
	mallory.say("ALICE")
	mallory.waitFor("Another name [ALICE2]:", waitMax)
	mallory.say("alice2")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.say("I am not alice")
	alice.hears("alice2", "I am not alice", waitMax)
	mallory.say("/nick alice")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.say("/quit")
	mallory.gone()

	refusedAsAlice := func(pattern string) {
		t.Helper()
		for _, n := range nodes() {
			r := d.pipe(t, "mallory", "alice", n, "hello\n")
			if r.Exit != 1 || r.Out != "" {
				t.Errorf("through %s: %s", n, r)
			}
			matches(t, r.Err, pattern)
		}
		// Cyrillic letters and other look-alikes: similar names count as one.
		for like, says := range map[string]string{
			"аlice": "letters of different alphabets", "a1ice": "belongs to another key", "ALICE": "belongs to another key", "alicе": "letters of different alphabets",
		} {
			r := d.pipe(t, "mallory", like, "n3", "hello\n")
			if r.Exit != 1 || r.Out != "" || !strings.Contains(r.Err, says) {
				t.Errorf("as %s: %s", like, r)
			}
		}
	}
	refusedAsAlice(held)
	alice.press("\x04")
	alice.waitFor("alice stays yours", waitMax)
	alice.gone()
	d.settled(t)
	refusedAsAlice(grace)

	// On a terminal, Enter accepts the suggested name, also during the grace period.
	mallory = d.terminal(t, "mallory", "alice", "n3")
	mallory.waitForPrompt("Another name [alice2]:")
	matches(t, mallory.text(), grace)
	mallory.press("\r")
	mallory.waitForPrompt("#lobby alice2>")
	mallory.press("\x04")
	mallory.gone()

	alice = d.person(t, "alice", "n3")
	if now := ask[nickAnswer](t, d, "nick", "show", "alice"); now.Token != token || now.Owner != its || now.State != "held" {
		t.Errorf("alice is %+v, want token %s", now, token)
	}
	if alice.said("alice", "hello") != 0 {
		t.Errorf("somebody spoke for alice:\n%s", alice.text())
	}
	alice.say("/release")
	alice.waitFor("Bye. alice is free now.", waitMax)
	alice.gone()
	d.settled(t)
	d.pipe(t, "mallory", "alice", "n1", "now it is mine\n").Want(t, 0, "alice  now it is mine\n")
	if now := ask[nickAnswer](t, d, "nick", "show", "alice"); number(t, now.Token) <= number(t, token) || now.Owner != yours {
		t.Errorf("alice is %+v, want mallory's with a token larger than %s", now, token)
	}
}

// matches checks text against a pattern in which fingerprints have been quoted.
func matches(t *testing.T, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Errorf("got\n%s\nwant\n%s", got, pattern)
	}
}

// number parses a token. Its high bits are an epoch, so it needs all 64 bits.
func number(t *testing.T, token string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(token, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
