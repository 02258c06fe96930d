package e2e

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

// shortDrillWait replaces the 15 minutes of the script in the one run that waits in vain. The other colleagues must
// answer within it.
const shortDrillWait = 15 * time.Second * slower

// releasedDrill is the script from the package of 0.9.0, which teams have copied for a cron job.
const releasedDrill = `#!/bin/sh
: "${1:?name the nodes, such as moniker-chat1 moniker-chat2 moniker-chat3}"
status=0
caller=
as_drill() { ssh -T -o ConnectTimeout=10 -o IdentityAgent=none -i "$HOME/.ssh/drill" -l drill "$@"; }
for node; do
  if echo /notify test | as_drill "$node" >/dev/null; then
    caller=${caller:-$node}
  else
    echo "$node: the push test failed"
    status=1
  fi
done
caller=${caller:-$1}
id=$(as_drill -n "$caller" send --json lobby '@all this is a drill, please answer with the button or here' | jq -r .id)
as_drill -n "$caller" rollcall --wait 15m lobby "$id" || status=1
exit $status
`

// TestDrillOfManualWithNtfy runs the drill of docs/install.md once to success, and once for each cause of a failure. The
// runs share a cluster and depend on their order.
func TestDrillOfManualWithNtfy(t *testing.T) {
	d := prepareOutageDay(t)
	rig.RequireTools(t, "jq")
	d.installCard("laptop")
	script := d.setUpDrill()
	everybody := d.colleagues()

	t.Log("Those with a button only tap, and the others type.")
	run := d.startDrill(script)
	if push := awaitCall(t, d.phones["dave"]); len(push.Actions) > 0 {
		t.Errorf("dave has replaced his key, and his push has a button: %+v", push)
	}
	d.answerDrill(run, 1, strings.Fields("alice dave erin jon lena"))
	d.tapDrill(run, androidApp, "bob", "carol", "frank", "gina")
	d.tapDrill(run, iPhoneApp, "hugo", "ines", "kim")
	d.checkDrillResult(run, exitOK, `^12 of 12 have answered drill's call of .* in #lobby\.\nComing: bob, carol, frank, gina, hugo, ines, kim\.\n$`)

	t.Log("Calls are turned off. All have answered the older call.")
	d.resetTestPushLimits()
	d.mustRun("chat1", "moniker admin setting set here 0")
	run = d.startDrill(script)
	d.checkDrillResult(run, exitRefused, `^$`)
	run.Err.Await(t, "calls are turned off")

	t.Log("The message is refused, so the script gets no ID.")
	d.resetTestPushLimits()
	d.mustRun("chat1", "moniker admin setting set here 1; moniker admin mute add drill")
	run = d.startDrill(script)
	d.checkDrillResult(run, exitRefused, `^$`)
	run.Err.Await(t, "--wait needs the ID")
	d.mustRun("chat1", "moniker admin mute remove drill")

	t.Log("A colleague does not answer.")
	d.resetTestPushLimits()
	run = d.startDrill(strings.Replace(script, "--wait 15m", "--wait "+shortDrillWait.String(), 1)) // Only this run differs from the packaged script.
	d.answerDrill(run, 2, slices.DeleteFunc(d.colleagues(), func(user string) bool { return user == "kim" }))
	d.checkDrillResult(run, exitRefused, `^11 of 12 have answered .*\nMissing: kim\.\n$`)

	t.Log("All answer the drill of the previous release.")
	d.resetTestPushLimits()
	run = d.startDrill(releasedDrill)
	d.answerDrill(run, 3, everybody)
	d.checkDrillResult(run, exitOK, `^12 of 12 have answered`)

	t.Log("The first node is down. All answer.")
	d.resetTestPushLimits()
	stopNode(t, d.nodes["chat1"], syscall.SIGINT)
	run = d.startDrill(script)
	d.answerDrill(run, 4, everybody)
	d.checkDrillResult(run, exitRefused, `^moniker-chat1: the push test failed\n12 of 12 have answered`)
	d.restartNode("chat1")

	t.Log("A follower has a bad token. All answer.")
	d.hosts["chat2"].writeFile("token", madeUpPushToken)
	d.resetTestPushLimits() // The restart also reads the token.
	d.mustRun("chat1", "moniker admin node lead chat1")
	run = d.startDrill(script)
	d.answerDrill(run, 5, everybody)
	d.checkDrillResult(run, exitRefused, `^moniker-chat2: the push test failed\n12 of 12 have answered .*\n$`)
	run.Err.Await(t, "HTTP 401")
}

// resetTestPushLimits restarts each node, because a node takes only one `/notify test` a minute from a user.
func (d outageDay) resetTestPushLimits() {
	for _, node := range outageNodes {
		stopNode(d.T, d.nodes[node], syscall.SIGINT)
		d.restartNode(node)
	}
}

// setUpDrill creates the drill's account as the page says, and returns the packaged script. The page's two commands need
// one machine with a node, the key and the card, which is chat3.
func (d outageDay) setUpDrill() (script string) {
	d.installCard("chat3")
	section := installSection(d.T, "Hold a drill")
	d.mustRun("chat3", mustFindInOutput(d.T, section, "ssh-keygen [^`]+"))
	key := d.mustRun("chat3", "cat .ssh/drill.pub").Out
	d.mustRun("chat2", "echo 'drill "+strings.TrimSpace(key)+"' >> team; moniker admin team sync team")
	setup, _ := cutFirstExample(section)
	d.mustRun("chat3", setup)
	return readRepoFile(d.T, "cmd/moniker/package/drill.sh")
}

// startDrill runs a script with the page's command, as cron does: without a terminal, input or the user's environment.
func (d outageDay) startDrill(script string) *rig.Process {
	h := d.hosts["chat3"]
	h.writeFile("drill.sh", script)
	command := mustFindInOutput(d.T, installSection(d.T, "Hold a drill"), `sh drill\.sh .*`)
	return h.demo.launch(d.T, h.shellCommandLine(`setsid -w env -i HOME="$HOME" PATH="$PATH" `+command+" </dev/null")...)
}

// answerDrill waits until #lobby has the given number of calls, and lets the users answer. The drill must still be
// running before the last answer.
func (d outageDay) answerDrill(run *rig.Process, calls int, users []string) {
	d.Helper()
	rig.Eventually(d.T, waitTimeout, "the drill calls", func() bool {
		history := d.runCommand("alice", "chat3", "history --json lobby").Out
		return run.Ended() || strings.Count(history, `"call":true`) == calls
	})
	for _, user := range users {
		d.checkDrillWaitsFor(run, user)
		d.typeLines(user, "chat3", "here")
	}
}

// tapDrill lets the users press the button of the first drill's push.
func (d outageDay) tapDrill(run *rig.Process, app phoneApp, users ...string) {
	d.Helper()
	for _, user := range users {
		d.checkDrillWaitsFor(run, user)
		d.hosts["laptop"].tap(app, d.phones[user])
	}
}

func (d outageDay) checkDrillWaitsFor(run *rig.Process, user string) {
	d.Helper()
	if run.Ended() {
		d.Fatalf("the drill has not waited for %s:\n%s%s", user, &run.Out, &run.Err)
	}
}

// checkDrillResult waits for the drill's end, and checks its exit status and its standard output.
func (d outageDay) checkDrillResult(run *rig.Process, wantExit int, wantPattern string) {
	d.Helper()
	exit, ended := run.Wait(waitTimeout)
	if !ended || exit != wantExit || !regexp.MustCompile(wantPattern).MatchString(run.Out.String()) {
		d.Fatalf("the drill has ended: %t, with the status %d. Want %d and %s in\n%s%s", ended, exit, wantExit, wantPattern, &run.Out, &run.Err)
	}
}
