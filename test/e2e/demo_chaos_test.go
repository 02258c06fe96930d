package e2e

import (
	"regexp"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// TestDemoChaosSaysWhatBecameOfNicknames changes owners during one chaos run, and none during the next.
func TestDemoChaosSaysWhatBecameOfNicknames(t *testing.T) {
	d := prepareDemo(t)
	prompt := d.startOnTerminal(t)
	claim := func(keyOwner, name string) { d.runSSH(t, keyOwner, name, "n1", "hello\n").Want(t, exitOK) }
	release := func(name string) {
		runMoniker(t, d.env, "admin", "--dir", d.path("n1"), "nick", "release", name).Want(t, exitOK)
	}
	d.logIn(t, "alice", "n1")
	for _, name := range []string{"bob", "carol", "dave"} {
		claim(name, name)
	}

	prompt.assertChaosEnds(func() {
		release("bob")
		claim("mallory", "bob")
		release("carol")
		claim("erin", "erin")
	}, `alice and dave kept their nicknames through \d+ faults?, and all 3 nodes agree on the owners\.`,
		`The nickname erin was claimed during the chaos\.`,
		`The nickname carol was released, and is free\.`,
		`The nickname bob changed hands\.`,
		`The nicknames dave and erin are not in use now, and wait for their owners\.`,
		`To see the owner log: \S+/moniker admin --dir \S+ nick history bob`)

	prompt.assertChaosEnds(func() {},
		`alice, bob, dave and erin kept their nicknames through \d+ faults?, and all 3 nodes agree on the owners\.`,
		`The nicknames bob, dave and erin are not in use now, and wait for their owners\.`)
	prompt.typeKeys("\x03")
	prompt.waitForExit()
}

// assertChaosEnds starts chaos at the demo's prompt, calls during, and ends the run with Ctrl-C. The lines about
// nicknames must match the patterns. With this seed, the faults of the first 57 s affect only n3.
func (p *terminal) assertChaosEnds(during func(), patterns ...string) {
	p.t.Helper()
	begin := len(p.transcript())
	rig.Eventually(p.t, waitTimeout, "chaos begins", func() bool { // Retry, because the cluster may briefly have no leader.
		return p.runStep(commandStep{"chaos 1h 757306", `chaos requires|s  n3 `}) != "chaos requires"
	})
	during()
	p.typeKeys("\x03")
	got := p.waitForMatch(begin, `(?s)chaos is over.*n3( leader)?>`, waitTimeout)
	want := `chaos is over, and all nodes are connected\. The longest time without a majority was \d+\.\d s\. ` +
		strings.Join(patterns, " ") + ` n1`
	// The prompt follows the last pattern. Ignore spaces, because the terminal wraps long lines.
	if !regexp.MustCompile(strings.ReplaceAll(want, " ", "")).MatchString(strings.Join(strings.Fields(got), "")) {
		p.t.Errorf("chaos ends with\n%s\nwant\n%s", got, want)
	}
}
