package compat

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// forEachDirection runs test with the current client against the previous release's nodes, and with the previous
// release's client against current nodes.
func forEachDirection(t *testing.T, test func(t *testing.T, client, server string)) {
	requireReleaseBinaries(t)
	t.Parallel()
	released := buildPreviousRelease(t)
	t.Run("its nodes", func(t *testing.T) { test(t, program, released) })
	t.Run("its client", func(t *testing.T) { test(t, released, program) })
}

// TestBridgesWorkWithNodesOfAnotherRelease kills the node to which `moniker irc` and `moniker webhook` connect first.
// Every message must still be posted exactly once.
func TestBridgesWorkWithNodesOfAnotherRelease(t *testing.T) { forEachDirection(t, checkBridges) }

func TestIRCUserConfirmsDestructiveCommandsOnNodeOfAnotherRelease(t *testing.T) {
	forEachDirection(t, func(t *testing.T, client, server string) {
		n1 := newNode(t, t.TempDir(), "n1")
		n1.startOpen(t, server)
		n1.AwaitReady(t)
		irc := startIRC(t, client, n1)
		irc.typeText("JOIN #notes\r\nMODE #notes +i\r\nPRIVMSG #notes :precious\r\n")
		for _, step := range [][2]string{
			{"MONIKER edit secret", "Name the room or DM"},
			{"PART #notes", "You are still in #notes"},
			{"MONIKER #notes keep nothing", "permanently"},
			{"MODE #notes -i", "enter #notes and read all"},
			{"MODE #notes", " 324 carol #notes +nti"},
			{"MODE #notes -i", " MODE #notes -i"},
			{"MONIKER #notes history", "<carol> precious"},
		} {
			irc.typeText(step[0] + "\r\n")
			irc.awaitOutput(step[1])
		}
	})
}

func TestIRCBridgeMarksMessagesReadOnNodeOfAnotherRelease(t *testing.T) {
	forEachDirection(t, func(t *testing.T, client, server string) {
		n1 := newNode(t, t.TempDir(), "n1")
		n1.startOpen(t, server)
		n1.AwaitReady(t)
		irc := startIRC(t, client, n1)
		clusterDriver{t, n1}.sendLines("bob", "carol: look")
		irc.awaitOutput("PING :received-1")
		irc.typeText("PONG received-1\r\nMARKREAD #lobby\r\n")
		irc.awaitOutput("MARKREAD #lobby *")
		irc.typeText("PRIVMSG #lobby :seen\r\nMARKREAD #lobby\r\n")
		irc.awaitOutput("MARKREAD #lobby timestamp=")
	})
}

func TestWebhookCallsRoomOnNodeOfAnotherRelease(t *testing.T) { forEachDirection(t, checkWebhookCall) }

func checkWebhookCall(t *testing.T, client, server string) {
	n := newNode(t, t.TempDir(), "n1")
	n.startOpen(t, server)
	n.AwaitReady(t)
	d := clusterDriver{t, n}
	d.runLocalAdmin("team sync --yes " + writeTeamFile(t, "alice", "alerts")) // With an allowlist, every member may call.
	d.mustExec("alice", "join lobby")
	status, body, err := postAlert(startWebhook(t, client, n), "<!channel> the database is down")
	must(t, err)
	if status != http.StatusOK {
		t.Fatalf("the webhook answers %d: %s", status, body)
	}
	d.mustExec("alice", "mentions --json --after 1-1").Want(t, 0, "the database is down", `"call":true`)
}

// A sender decides by the status whether it posts again, and Slack's clients also read the body of a success.
func TestWebhookAnswersAsPreviousReleaseDid(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	want, got := webhookAnswers(t, buildPreviousRelease(t)), webhookAnswers(t, program)
	if want[0] != "text: 200 ok" || !slices.Equal(got, want) {
		t.Errorf("the webhook answers\n%q\nand that of the previous release\n%q", got, want)
	}
}

// webhookAnswers returns how a webhook of the program answers the kinds of requests in webhooks.md, on a node of the
// same program.
func webhookAnswers(t *testing.T, program string) (answers []string) {
	n := newNode(t, t.TempDir(), "n1")
	n.startOpen(t, program)
	n.AwaitReady(t)
	url := startWebhook(t, program, n)
	base, secret, _ := strings.CutLast(url, "/")
	send := func(name, method, url, contentType, body string) {
		request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		must(t, err)
		request.Header.Set("Content-Type", contentType)
		answer, err := http.DefaultClient.Do(request)
		must(t, err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		must(t, err)
		if answer.StatusCode != http.StatusOK {
			text = nil // the wording of an error may change
		}
		answers = append(answers, fmt.Sprintf("%s: %d %s", name, answer.StatusCode, text))
	}
	const asJSON, asForm = "application/json", "application/x-www-form-urlencoded"
	send("text", "POST", url, asJSON, `{"text":"one"}`)
	send("form", "POST", url, asForm, `payload={"text":"two"}`)
	send("Mattermost's path", "POST", base+"/hooks/"+secret, asJSON, `{"text":"three"}`)
	send("unknown channel", "POST", url, asJSON, `{"text":"four","channel":"#general"}`)
	send("call that is not allowed", "POST", url, asJSON, `{"text":"<!channel> five"}`)
	send("user as channel", "POST", url, asJSON, `{"text":"six","channel":"@alice"}`)
	send("empty", "POST", url, asJSON, `{}`)
	send("invalid", "POST", url, asJSON, `{"text":`)
	send("wrong secret", "POST", base+"/wrong", asJSON, `{"text":"seven"}`)
	send("wrong method", "GET", url, asJSON, "")
	send("too large", "POST", url, asJSON, `{"text":"`+strings.Repeat("x", 4<<20)+`"}`)
	clusterDriver{t, n}.runLocalAdmin("mute add alerts")
	send("muted", "POST", url, asJSON, `{"text":"eight"}`)
	return answers
}

func checkBridges(t *testing.T, client, server string) {
	base := t.TempDir()
	n1, n2 := newNode(t, base, "n1"), newNode(t, base, "n2")
	n1.startOpen(t, server)
	n2.join(t, server, n1, "--non-voter") // n1 must have a quorum without n2.
	n2.AwaitReady(t)
	clusterDriver{t, n1}.mustExec("alice", "join lobby") // Alice must be a member to read the lobby's history.
	webhook := startWebhook(t, client, n2, n1)
	irc := startIRC(t, client, n2, n1)
	var want []string
	talk := func(when string) {
		status, body, err := postAlert(webhook, "an alert "+when)
		must(t, err)
		if status != http.StatusOK {
			t.Fatalf("the webhook answers %d: %s", status, body)
		}
		want = append(want, "an alert "+when)
		irc.awaitOutput("PRIVMSG #lobby :an alert " + when)
		irc.typeText("PRIVMSG #lobby :an answer " + when + "\r\n")
		want = append(want, "an answer "+when)
		rig.Eventually(t, waitTimeout, "the line is said", func() bool { return len(lobbyMessages(t, n1)) >= len(want) })
		clusterDriver{t, n1}.sendLines("bob", "/msg carol in private "+when)
		irc.awaitOutput("PRIVMSG carol :in private " + when)
		irc.typeText("JOIN #" + when + "\r\nTOPIC #" + when + " :a topic\r\n")
		irc.awaitOutput("TOPIC #" + when + " :a topic")
	}
	talk("before")
	n2.Stop(t, syscall.SIGKILL)
	talk("after")
	if got := lobbyMessages(t, n1); !slices.Equal(got, want) {
		t.Errorf("the lobby has %q, want %q", got, want)
	}
	if strings.Count(irc.out.String(), ":an alert ") != 2 {
		t.Error("the IRC client has not got each alert once")
	}
}

// startBridge starts a bridge and returns its address and its generated secret. secretFlag is the flag that tells the
// bridge which file to write the secret to.
func startBridge(t *testing.T, cmd *exec.Cmd, secretFlag string) (addr, secret string) {
	t.Helper()
	addr = ports.FreeAddr(t)
	file := filepath.Join(t.TempDir(), "secret")
	cmd.Args = append(cmd.Args, "--listen", addr, secretFlag, file)
	p, err := rig.Start(cmd)
	must(t, err)
	rig.KillOnCleanup(t, p)
	must(t, p.AwaitOutput(addr, waitTimeout))
	data, err := os.ReadFile(file)
	must(t, err)
	return addr, strings.TrimSpace(string(data))
}

// startWebhook runs `moniker webhook` for the lobby, and returns its URL.
func startWebhook(t *testing.T, program string, nodes ...*node) (url string) {
	t.Helper()
	cmd := clientCommand(t, program, "webhook", "alerts", nodes)
	cmd.Args = append(cmd.Args, "--room", "lobby", "-i", filepath.Join(cmd.Dir, ".ssh", "id_ed25519"))
	addr, secret := startBridge(t, cmd, "--secret-file")
	return "http://" + addr + "/" + secret
}

// postAlert posts a text to a webhook, and returns the response.
func postAlert(url, text string) (status int, body string, err error) {
	client := http.Client{Timeout: 2 * waitTimeout} // The response to a retry can take a minute.
	answer, err := client.Post(url, "application/json", strings.NewReader(`{"text":"`+text+`"}`))
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	data, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(data), err
}

// startIRC runs `moniker irc` for carol, and returns an IRC connection that is in the lobby.
func startIRC(t *testing.T, program string, nodes ...*node) *interactiveSession {
	t.Helper()
	addr, password := startBridge(t, clientCommand(t, program, "irc", "carol", nodes), "--password-file")
	conn, err := net.Dial("tcp", addr)
	must(t, err)
	c := &interactiveSession{t: t, in: conn, out: &rig.Output{}}
	go io.Copy(c.out, conn) // The goroutine exits when the connection closes.
	t.Cleanup(func() {
		conn.Close()
		if t.Failed() {
			t.Logf("the IRC client has read:\n%s", c.out.Tail())
		}
	})
	c.typeText("PASS " + password + "\r\nNICK carol\r\nUSER carol 0 * :carol\r\n")
	c.awaitOutput(" 366 carol #lobby ") // 366 is RPL_ENDOFNAMES.
	return c
}
