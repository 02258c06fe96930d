package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/sshfront/text/lang"
	"moniker/test/support/rig"
)

const (
	tapCallText = "the database is down"
	noButton    = `have no button "I am coming"`

	// repeatWindow is how long a test watches for a second message. A node redeems a ticket within milliseconds.
	repeatWindow = 2 * time.Second
)

// The cases share one demo slot, because they mostly wait.
func TestTapsThroughNtfy(t *testing.T) {
	requireNtfy(t, "curl")
	acquireDemoSlot(t)
	for name, check := range map[string]func(*testing.T){
		"a tap appears once despite repeats and failures": checkTapAppearsOnce,
		"the operator opens and shuts the topic":          checkTopicIsOpenedAndShut,
		"no accounts": func(t *testing.T) {
			checkTapWithoutAccounts(t, "", "up=1")
		},
		"no accounts, and limits by subscriber": func(t *testing.T) {
			checkTapWithoutAccounts(t, "visitor-subscriber-rate-limiting: true\n", "firebase=no")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t)
		})
	}
}

// checkTapAppearsOnce sets up ntfy and the nodes as docs/install.md says, with a stand-in for the upstream server.
func checkTapAppearsOnce(t *testing.T) {
	var forwarded rig.Output // the ID of each message that has used the iPhones' quota
	upstream := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(&forwarded, r.Header.Get("X-Poll-ID"))
	}))
	t.Cleanup(upstream.Close)
	c := newTapCluster(t)
	config, setup := readNtfySteps(t, c.base)
	c.ntfy = serveNtfy(t, c.demoCluster, config+"upstream-base-url: "+upstream.URL+"\n")
	c.startNodes(pushVariablesOfManual(t, c.ntfy.url, c.ntfy.createToken(t, setup))...)
	c.addPhones("bob", "carol", "dave", "erin", "frank")
	pipeLines(t, c.node("n1"), "frank", "/set lang zh", "中文")

	t.Log("Each phone gets the call's text and a button.")
	c.call("n1")
	for user, stream := range c.phones {
		push, label := awaitCall(t, stream), "I am coming"
		if user == "frank" {
			label = lang.Chinese.Lookup(label)
		}
		if !strings.Contains(push.Message, tapCallText) || push.button(t).Label != label {
			t.Errorf("want the call's text and the button %q for %s, got %+v", label, user, push)
		}
		forwarded.Await(t, push.ID)
	}

	t.Log("Both apps tap, and repeat it.")
	for range 3 {
		c.tap(androidApp, "bob")
		c.tap(iPhoneApp, "carol")
	}
	c.awaitTaps("n2", "bob", "carol")

	t.Log("The leader freezes, so that it cannot commit the tap, and is killed.")
	c.makeLeader(t, "n1")
	c.node("n1").Signal(syscall.SIGSTOP)
	c.tap(androidApp, "dave")
	c.node("n1").Kill()
	c.awaitTaps("n2", "bob", "carol", "dave")

	t.Log("A tap is sent without a majority. The node that returns after a minute does not listen for taps.")
	c.node("n2").Kill()
	c.tap(iPhoneApp, "erin")
	assertNever(t, time.Minute, "the last node ends", c.node("n3").Ended)
	c.node("n2").Start(t, "--push", "off")
	c.awaitTaps("n3", "bob", "carol", "dave", "erin")

	t.Log("The first node returns, and reads all taps again.")
	c.node("n1").Start(t)
	c.tap(androidApp, "bob")
	c.tap(androidApp, "frank")
	everybody := []string{"bob", "carol", "dave", "erin", "frank"}
	c.awaitTaps("n1", everybody...)
	assertNever(t, repeatWindow, "a tap appears again", func() bool { return len(c.readTaps("n1")) > len(everybody) })
	assertMatches(t, c.askAsCaller("n1", "rollcall ops"), `^5 of 5 have answered .*\nComing: bob, carol, dave, erin, frank\.\n$`)

	for id := range strings.FieldsSeq(forwarded.String()) {
		rig.Eventually(t, waitTimeout, "the message "+id+", which ntfy has forwarded, is a push", func() bool {
			return slices.ContainsFunc(everybody, func(user string) bool { return c.phones[user].Has(id) })
		})
	}
}

// checkTopicIsOpenedAndShut starts with an ntfy server that lacks the manual's lines for the topic, and with nodes that
// have no --push-text. A phone gets one call a minute, so each call has a new user.
func checkTopicIsOpenedAndShut(t *testing.T) {
	c := newTapCluster(t)
	config, setup := readNtfySteps(t, c.base)
	c.ntfy = serveNtfy(t, c.demoCluster, config)
	token := c.ntfy.createToken(t, regexp.MustCompile(`(?m)^.*answers-.*\n`).ReplaceAllString(setup, ""))
	c.startNodes("MONIKER_PUSH="+c.ntfy.url, "MONIKER_PUSH_TOKEN="+token)

	t.Log("A call rings without a button, and the status has the commands.")
	c.addPhones("bob")
	var status string
	rig.Eventually(t, waitTimeout, "the status names all nodes", func() bool {
		status = c.mustAdmin(t, "n2", "status").Out
		return strings.Contains(status, "n1, n2, n3 "+noButton)
	})
	if out := c.mustAdmin(t, "n2", "status", "--json").Out; !strings.Contains(out, "subscribing: the answer is HTTP 403") {
		t.Errorf("the JSON lacks the cause: %s", out)
	}
	rig.Eventually(t, waitTimeout, "the cluster is not degraded", func() bool { return c.runAdmin(t, "n2", "status", "--strict").Exit == exitOK })
	c.call("n1")
	if push := awaitCall(t, c.phones["bob"]); len(push.Actions) > 0 || strings.Contains(push.Message, tapCallText) {
		t.Errorf("want a push without a button and without the call's text, got %+v", push)
	}

	t.Log("The operator runs the commands, and restarts nothing.")
	c.ntfy.run(t, strings.Join(regexp.MustCompile(`ntfy access .*`).FindAllString(status, -1), "\n"))
	rig.Eventually(t, time.Minute+waitTimeout, "all nodes can use the topic", func() bool {
		return !strings.Contains(c.mustAdmin(t, "n2", "status").Out, noButton)
	})
	c.addPhones("carol")
	c.call("n1")
	c.tap(androidApp, "carol")
	c.awaitTaps("n2", "carol")

	t.Log("The operator follows the steps of SECURITY.md for a leaver, who has kept a push like carol's.")
	commands := shellLines(installSection(t, "Set up ntfy"))
	newToken := c.ntfy.createToken(t, strings.Join(commands[len(commands)-3:], "\n"))
	for _, name := range nodeNames() {
		n := c.node(name)
		n.Stop(t, syscall.SIGINT)
		n.Env = append(n.Env, "MONIKER_PUSH_TOKEN="+newToken)
		n.Start(t)
	}
	c.tap(androidApp, "carol") // A new token alone leaves the old topic open.
	shut, _ := cutFirstExample(readSection(t, ".github/SECURITY.md", "Taps"))
	c.ntfy.run(t, strings.NewReplacer("OLD-TOPIC", answersTopic(token), "OLD-TOKEN", token).Replace(shut))
	if status := c.tryTap(androidApp, "carol"); status != "403" {
		t.Errorf("a post to the old topic has the status %s", status)
	}
	c.addPhones("dave")
	c.call("n1")
	c.tap(iPhoneApp, "dave")
	c.awaitTaps("n2", "carol", "dave")
}

// checkTapWithoutAccounts runs nodes without a token. The node that has pushed is killed before the taps, so the others
// must have derived the same topic.
func checkTapWithoutAccounts(t *testing.T, ntfyConfig, wantQuery string) {
	c := newTapCluster(t)
	c.ntfy = serveNtfy(t, c.demoCluster, ntfyConfig)
	c.startNodes("MONIKER_PUSH=" + c.ntfy.url)
	c.addPhones("bob", "carol")
	c.makeLeader(t, "n1")
	c.call("n1")
	want := c.ntfy.url + "/" + answersTopic(c.awaitLeaderStatus(t).Cluster) + "?" + wantQuery
	for _, stream := range c.phones {
		if push := awaitCall(t, stream); push.button(t).URL != want || strings.Contains(push.Message, tapCallText) {
			t.Errorf("want a button that posts to %s, and not the call's text, got %+v", want, push)
		}
	}
	c.node("n1").Kill()
	for range 2 {
		c.tap(androidApp, "bob")
		c.tap(iPhoneApp, "carol")
	}
	c.awaitTaps("n2", "bob", "carol")
	assertNever(t, repeatWindow, "a tap appears again", func() bool { return len(c.readTaps("n2")) > len(c.phones) })
}

// pushVariablesOfManual returns the lines about pushes in the manual's /etc/default/moniker, with the given server and
// token.
func pushVariablesOfManual(t *testing.T, url, token string) []string {
	t.Helper()
	section := strings.NewReplacer("https://ntfy.example.org", url, "the content of the file token", token).Replace(installSection(t, "Turn push on"))
	variables := regexp.MustCompile(`(?m)^MONIKER_PUSH.*`).FindAllString(section, -1)
	if !slices.Contains(variables, "MONIKER_PUSH="+url) {
		t.Fatalf("the manual's variables do not name the test's ntfy server: %q", variables)
	}
	return variables
}
