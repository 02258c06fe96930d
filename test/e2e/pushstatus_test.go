package e2e

import (
	"os"
	"strings"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

func TestOperatorsSeeNodeThatCannotPushUnlessPushIsOff(t *testing.T) {
	long.Only(t, "it starts a node four times")
	acquireDemoSlot(t)
	d := newDemoWithCleanup(t)
	d.port = ports.Free(t)
	n, metrics := d.node("n1"), ports.FreeAddr(t)
	n.Flags = []string{"--metrics", metrics}
	checkFailureIsShown := func(cause string) {
		t.Helper()
		rig.Eventually(t, waitTimeout, "the status names the node", func() bool {
			return strings.Contains(n.Admin(t, "status").Out, "Pushes fail on n1: "+cause)
		})
		n.Admin(t, "status", "--check").Want(t, exitOK, "Phones may stay silent")
		n.Admin(t, "status", "--strict").Want(t, exitDegraded, "only pushes fail on n1.")
		getPage(t, "http://"+metrics+"/metrics", "\nmoniker_push_failing 1\n")
		getPage(t, "http://"+metrics+"/", `<td class="bad">failing</td>`)
		getPage(t, "http://"+metrics+"/healthz")
		getPage(t, "http://"+metrics+"/readyz")
	}

	t.Log("The ntfy server is down.")
	n.Start(t, "--init", "--push", "http://"+ports.FreeAddr(t))
	n.AllowAnyKey(t)
	pipeLines(t, n, "alice", "/register\n/set push on", "http://")
	checkFailureIsShown("the ntfy server cannot be reached")

	t.Log("The node has lost its options, as after a restore.")
	n.Stop(t, os.Interrupt)
	if err := os.Remove(n.Dir + "/further-options.json"); err != nil {
		t.Fatal(err)
	}
	n.Start(t)
	checkFailureIsShown("it has no --push")

	t.Log("Push is off, and stays off after a restart without the option.")
	for _, flags := range [][]string{{"--push", "off"}, nil} {
		n.Stop(t, os.Interrupt)
		n.Start(t, flags...)
		pipeLines(t, n, "alice", "/notify test", "Push is not set up")
		n.Admin(t, "status", "--strict").Want(t, exitOK)
		getPage(t, "http://"+metrics+"/metrics", "\nmoniker_push_failing 0\n")
	}
}
