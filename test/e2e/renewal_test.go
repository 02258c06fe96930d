package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// These are values for ssh-keygen -V.
const (
	validToday = "-5m:+8h"
	expired    = "20200101:20200102120000"
)

// signOn plays a company's single sign-on. The users carol and alerts have certificates, and bob has a plain key.
type signOn struct {
	t *testing.T
	d *demoCluster
}

// trust syncs a team file that lists the authorities.
func (s signOn) trust(authorities ...string) {
	s.t.Helper()
	publicKey := func(name string) string {
		return run(s.t, s.d.env, "", "ssh-keygen", "-yf", s.d.keyPath(s.t, name)).Want(s.t, exitOK).Out
	}
	lines := []string{"bob " + publicKey("bob")}
	for _, authority := range authorities {
		for _, user := range []string{"carol", "alerts"} {
			lines = append(lines, fmt.Sprintf(`%s cert-authority,principals="%[1]s@example.org" %s`, user, publicKey(authority)))
		}
	}
	path := filepath.Join(s.d.base, "team")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "")), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.d.mustAdmin(s.t, "team", "sync", path)
	s.d.awaitConvergence(s.t)
}

// issue replaces a user's key and certificate.
func (s signOn) issue(user, authority, validity string) {
	s.t.Helper()
	s.remove(s.d.keyPath(s.t, user))
	run(s.t, s.d.env, "", "ssh-keygen", "-s", s.d.keyPath(s.t, authority), "-I", user, "-V", validity,
		"-n", user+"@example.org,staff-of-"+authority, s.d.keyPath(s.t, user)+".pub").Want(s.t, exitOK)
}

func (s signOn) remove(path string) {
	s.t.Helper()
	if err := os.Remove(path); err != nil {
		s.t.Fatal(err)
	}
}

func (s signOn) runSSH(user, node, command string) rig.Result {
	s.t.Helper()
	s.d.mustAdmin(s.t, node, "allow", "list") // waits until the node has caught up
	return s.d.runSSH(s.t, user, user, node, "", command)
}

func (s signOn) assertBareKeyRefused(user string) {
	s.t.Helper()
	s.remove(s.d.keyPath(s.t, user) + "-cert.pub")
	s.runSSH(user, "n1", "history lobby").Want(s.t, exitRefused, notAllowlistedText)
}

func TestColleagueKeepsAccountWithDailyKeysAndNewAuthority(t *testing.T) {
	s := signOn{t, startDemo(t)}
	s.trust("old")
	s.issue("carol", "old", validToday)
	carol := s.d.logIn(t, "carol", "n1")
	carol.sendLine("/private #plans")
	carol.waitForPrompt("#plans carol>")
	carol.sendLine("our plan")
	carol.waitForMessage("carol", "our plan", waitTimeout)
	carol.sendLine("/quit")
	carol.waitForExit()
	s.runSSH("bob", "n1", "send @carol between us").Want(t, exitOK)
	s.assertBareKeyRefused("carol")

	workOneDay := func(authority, node string) {
		t.Helper()
		s.issue("carol", authority, validToday)
		s.runSSH("carol", node, "history plans").Want(t, exitOK, "our plan")
		s.runSSH("carol", node, "history @bob").Want(t, exitOK, "between us")
		s.runSSH("carol", node, "send @bob hello from "+authority+node).Want(t, exitOK)
		s.runSSH("bob", node, "history @carol").Want(t, exitOK, "between us", "hello from "+authority+node)
		s.assertBareKeyRefused("carol")
	}
	workOneDay("old", "n2")
	workOneDay("old", "n3")
	s.issue("carol", "old", expired)
	s.runSSH("carol", "n1", "who").Want(t, exitRefused, "expired", "2020-01-0")

	s.trust("old", "new")
	workOneDay("old", "n1")
	workOneDay("new", "n2")
	s.trust("new")
	workOneDay("new", "n3")

	// For an operator's command, the certificate stands for the account and not for the key of the day.
	s.issue("carol", "new", validToday)
	certificate := s.d.keyPath(t, "carol") + "-cert.pub"
	s.d.mustAdmin(t, "operator", "add", certificate)
	s.assertBareKeyRefused("carol")
	s.issue("carol", "new", validToday)
	s.runSSH("carol", "n1", "admin allow list").Want(t, exitOK, "carol@example.org")
	s.d.mustAdmin(t, "operator", "remove", certificate)

	s.issue("carol", "old", validToday)
	s.runSSH("carol", "n1", "who").Want(t, exitRefused)
}

// Vault signs a user's usual key, and tells the user to give the certificate and the key with one -i each.
func TestUsualKeyLogsInWithSeparateCertificateUntilItIsLost(t *testing.T) {
	d := startDemo(t)
	s, key, signed := signOn{t, d}, d.keyPath(t, "carol"), filepath.Join(d.base, "signed.pub")
	s.issue("carol", "vault", validToday)
	if err := os.Rename(key+"-cert.pub", signed); err != nil {
		t.Fatal(err)
	}
	s.trust("vault")
	s.runSSH("carol", "n1", "who").Want(t, exitRefused, "renew it")

	options := []string{"-F", d.keylessConfig(t), "-i", signed, "-i", key, "carol@n1"}
	printed := filepath.Join(d.base, "printed")
	config := runMoniker(t, d.env, append([]string{"chat", "--print-config"}, options...)...).Want(t, exitOK).Out
	if err := os.WriteFile(printed, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	var terminals []*terminal
	for _, command := range [][]string{append([]string{"ssh"}, options...), append([]string{program, "chat"}, options...), {"ssh", "-F", printed, "n1"}} {
		carol := newTerminal(t, "carol", d.env, command...)
		carol.waitForPrompt("#lobby carol>")
		terminals = append(terminals, carol)
	}
	d.mustAdmin(t, "key", "add", "carol", key+".pub")
	s.trust("vault") // The file lacks the plain key.
	for _, carol := range terminals {
		carol.waitForExit()
	}
	run(t, d.env, "", "ssh", append(options, "who")...).Want(t, exitRefused, "certificate for a new key")
}

func TestClientsReconnectWithRenewedCertificate(t *testing.T) {
	d := startDemo(t)
	s := signOn{t, d}
	issueAll := func(authority, validity string) {
		s.issue("carol", authority, validity)
		s.issue("alerts", authority, validity)
	}
	s.trust("old")
	issueAll("old", validToday)
	client := func(command ...string) []string {
		return append(append([]string{program}, command...), "-F", d.keylessConfig(t), "-i", d.keyPath(t, "carol"), "carol@n1,n2,n3")
	}
	chat := newTerminal(t, "carol", d.env, client("chat")...)
	chat.waitForPrompt("#lobby carol>")
	chat.sendLine("/join #ops")
	chat.waitForPrompt("#ops carol>")
	hook := startWebhook(t, d)
	irc, toIRC := startPiped(t, rig.Command(d.env, client("irc", "--stdio")...))
	rig.KillOnCleanup(t, irc)
	fmt.Fprint(toIRC, "NICK carol\r\nUSER carol 0 * :carol\r\n")
	irc.Out.Await(t, "366 carol #ops")

	s.trust("old", "new")
	issueAll("old", expired)
	d.stop(t, syscall.SIGTERM)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	const cause = "the certificate expired at 2020-01-02 12:00"
	chat.waitFor(cause, waitTimeout)
	irc.Out.Await(t, cause)
	hook.Err.Await(t, cause)
	chat.sendLine("from the terminal")
	chat.waitFor("unsent  from the terminal", waitTimeout)
	chat.typeKeys("half a li")
	fmt.Fprint(toIRC, "PRIVMSG #ops :from IRC\r\n")
	if status := postJSON(hook.url, `{"text":"from the webhook"}`); status != http.StatusServiceUnavailable {
		t.Errorf("a post without a valid certificate has the status %d", status)
	}

	s.issue("alerts", "new", "+1d:+2d")
	hook.Err.Await(t, "Your certificate is not valid before")

	issueAll("new", validToday)
	queued := map[string]string{"from the terminal": "carol", "from IRC": "carol", "from the webhook": "alerts"}
	for text, author := range queued {
		chat.waitForMessage(author, text, waitTimeout)
	}
	chat.waitForPrompt("#ops carol> half a li")

	// The clients are still logged in through the authority that is removed.
	issueAll("third", validToday)
	s.trust("old", "new", "third")
	s.trust("third")
	if status := postJSON(hook.url, `{"text":"still here"}`); status != http.StatusOK {
		t.Errorf("a post after the old authority was removed has the status %d", status)
	}
	irc.Out.Await(t, "still here")
	chat.waitFor("still here", waitTimeout)
	chat.waitForPrompt("#ops carol> half a li")
	for text, author := range queued {
		chat.assertMessageOnce(author, text)
	}
	s.assertBareKeyRefused("carol")
	s.assertBareKeyRefused("alerts")
}
