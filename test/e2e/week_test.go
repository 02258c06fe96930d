package e2e

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	firstAlert  = "the database is down"
	nextAlert   = "the certificate has expired"
	stormAlerts = 8
)

// onCallWeek plays a week in #ops, the open room of those on call. carol has created it, and shares the first shift with
// dave and erin. frank has the next shift. ken writes the post-mortem, and never joins.
type onCallWeek struct {
	*tapCluster
	alertmanager string // the URL that takes alerts
}

// ntfy, the nodes and Alertmanager have the configurations of the manual, and no user turns on the text of pushes. The
// test waits for only one timer, the 30 s before a mention is pushed.
func TestWeekOnCallWithNtfy(t *testing.T) {
	requireNtfy(t, "prometheus-alertmanager", "curl", "ssh", "ssh-keygen")
	acquireDemoSlot(t)
	w := startWeek(t)

	t.Log("An alert rings the first shift, and two of them tap.")
	began := time.Now()
	w.ring(firstAlert, "carol", "dave", "erin")
	w.tap(androidApp, "carol")
	w.tap(iPhoneApp, "dave")
	carol := w.enterOps("carol", "n2")
	carol.waitFor("carol is coming", waitTimeout)
	carol.waitFor("dave is coming", waitTimeout)

	t.Log("The roll keeps the taps through a storm, and lists only the shift.")
	w.playStorm(carol)
	roll := carol.runStep(commandStep{"/rollcall", `(?s)\d of \d have answered.*all-clear`})
	assertMatches(t, roll, `(?s)^2 of 3 have answered the calls of alerts in #ops since \d\d:\d\d\..*Coming: carol, dave\..*Missing: erin\.`)

	t.Log("The all-clear shows its text on the phone of dave, who is coming, and not on that of erin.")
	allClear := mustFindInOutput(t, readSection(t, "docs/calls.md", "Give the all-clear"), `dave, erin: .*`)
	carol.postAfterLogin(allClear, carol.showsMessage("carol", allClear))
	if push := w.awaitMention("dave"); !strings.Contains(push.Message, allClear) {
		t.Errorf("dave got %+v", push)
	}
	if push := w.awaitMention("erin"); strings.Contains(push.Message, allClear) {
		t.Errorf("erin got %+v", push)
	}
	if rings := w.countRings("erin"); rings > 1+int(time.Since(began)/time.Minute) {
		t.Errorf("the storm has rung erin %d times in %s", rings, time.Since(began))
	}

	t.Log("The shift changes, and the next alert rings frank.")
	w.handOver(carol)
	w.ring(nextAlert, "frank")

	t.Log("ken saves the room, and does not go on call by that.")
	w.checkExport(allClear)
	assertMatches(t, w.runAs("frank", "", "rollcall", "ops").Want(t, exitRefused).Out, `^0 of 1 have answered .*\nMissing: frank\.`)
}

// startWeek starts all servers, subscribes the phones, and puts the first shift into #ops. The webhook joins before dave
// and erin, so it is the longest-standing member after carol.
func startWeek(t *testing.T) onCallWeek {
	w := onCallWeek{tapCluster: newTapCluster(t)}
	config, setup := readNtfySteps(t, w.base)
	w.ntfy = serveNtfy(t, w.demoCluster, config)
	w.bootstrap(pushVariablesOfManual(t, w.ntfy.url, w.ntfy.createToken(t, setup))...)
	w.writeSSHConfig()
	w.admitTeam(t, "alerts", "carol", "dave", "erin", "frank", "ken")
	w.awaitConvergence(t)
	for _, user := range []string{"carol", "dave", "erin", "frank"} {
		w.subscribePhone(user, w.runAs(user, "/set push on\n").Want(t, exitOK).Out)
	}
	w.runAs("carol", "/join #ops\n").Want(t, exitOK)
	w.alertmanager = startAlertmanager(t, w.demoCluster, startWebhook(t, w.demoCluster).url)
	for _, user := range []string{"dave", "erin"} {
		w.runAs(user, "/join #ops\n").Want(t, exitOK)
	}
	return w
}

// writeSSHConfig lets OpenSSH find the nodes by their names, as it does those of a demo.
func (w onCallWeek) writeSSHConfig() {
	config := "StrictHostKeyChecking accept-new\nLogLevel ERROR\nUserKnownHostsFile " + w.path("known_hosts") + "\n"
	for _, name := range nodeNames() {
		host, port, _ := net.SplitHostPort(w.node(name).SSH)
		config += fmt.Sprintf("Host %s\n  HostName %s\n  Port %s\n", name, host, port)
	}
	if err := os.WriteFile(w.path("ssh_config"), []byte(config), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

// runAs runs ssh without a terminal on n1.
func (w onCallWeek) runAs(user, input string, command ...string) rig.Result {
	w.t.Helper()
	return w.runSSH(w.t, user, user, "n1", input, command...)
}

// enterOps logs a user in at a terminal, and goes to #ops.
func (w onCallWeek) enterOps(user, node string) *terminal {
	w.t.Helper()
	term := w.openTerminal(w.t, user, user, node)
	term.waitFor(" "+user+">", waitTimeout)
	term.sendLine("/join #ops")
	term.waitForPrompt("#ops " + user + ">")
	return term
}

// ring fires an alert. It must be the first call on the users' phones, and begin with its summary.
func (w onCallWeek) ring(summary string, users ...string) {
	w.t.Helper()
	sendAlerts(w.t, w.alertmanager, alertJSON(strings.ReplaceAll(summary, " ", "_"), "db1", summary, time.Hour))
	for _, user := range users {
		if push := awaitCall(w.t, w.phones[user]); !strings.HasPrefix(push.Message, "#ops alerts: "+summary) {
			w.t.Errorf("the lock screen of %s shows %q", user, push.Message)
		}
	}
}

// playStorm fires alerts of different groups, and waits until a terminal shows them all.
func (w onCallWeek) playStorm(reader *terminal) {
	var storm []string
	for i := range stormAlerts {
		storm = append(storm, alertJSON(fmt.Sprint("Lag", i), "db2", "a replica lags", time.Hour))
	}
	sendAlerts(w.t, w.alertmanager, storm...)
	reader.waitUntil("the storm is shown", func() bool { return strings.Count(reader.screenText(), "a replica lags") == stormAlerts })
}

// awaitMention returns the first push on a user's phone that is no call.
func (w onCallWeek) awaitMention(user string) (found phonePush) {
	w.t.Helper()
	rig.Eventually(w.t, 30*time.Second+waitTimeout, "the phone of "+user+" shows a mention", func() bool {
		return slices.ContainsFunc(readPushes(w.phones[user]), func(p phonePush) bool {
			found = p
			return p.Priority != callPriority
		})
	})
	return found
}

func (w onCallWeek) countRings(user string) int {
	return len(slices.DeleteFunc(readPushes(w.phones[user]), func(p phonePush) bool { return p.Priority != callPriority }))
}

// handOver lets the first shift leave, and frank join. dave tries to leave too early. Only a moderator can set the topic.
func (w onCallWeek) handOver(carol *terminal) {
	leaveUnasked := func(term *terminal) {
		term.sendLine("/part")
		term.waitForPrompt("#lobby " + term.name + ">")
	}
	leaveUnasked(carol)
	leaveUnasked(w.enterOps("erin", "n1"))
	dave := w.enterOps("dave", "n3")
	dave.runStep(commandStep{"/part", `You are the last person in #ops`})
	dave.runStep(commandStep{"/topic frank is next", `dave .*topic.*frank is next`})

	dave.runStep(commandStep{"/invite frank", `frank is invited`})
	w.runAs("frank", "", "join", "ops").Want(w.t, exitOK)
	dave.waitFor("frank joined", waitTimeout)
	leaveUnasked(dave)
	w.runAs("frank", "/join #ops\n/topic frank is on call\n").Want(w.t, exitOK)
}

// checkExport lets ken read the whole week.
func (w onCallWeek) checkExport(allClear string) {
	timeline := w.runAs("ken", "", "history", "ops").Want(w.t, exitOK, firstAlert, "carol is coming", "dave is coming", allClear, nextAlert)
	if n := strings.Count(timeline.Out, "a replica lags"); n != stormAlerts {
		w.t.Errorf("the timeline has %d of the storm's %d alerts: %s", n, stormAlerts, timeline)
	}
	w.runAs("ken", "", "search", "database", "in:#ops").Want(w.t, exitOK, firstAlert)
}
