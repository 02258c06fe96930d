package admin

import (
	"testing"

	"moniker/cmd/moniker/cli"
)

func TestOperatorCanMarkUserAsBot(t *testing.T) {
	f := newAuditedCluster(t)
	expectExactOutput(t, f.run(noTerminal, "bot list --json"), cli.Done, "[]\n", "")
	expectExactOutput(t, f.run(noTerminal, "bot add mallory"), cli.Done, "", "")
	expectExactOutput(t, f.run(noTerminal, "bot list"), cli.Done, "NAME     KEY              ONLINE  COMMANDS\nmallory  SHA256:wKSXdhsX  no\n", "")
	expectExactOutput(t, f.run(noTerminal, "bot list --json"), cli.Done,
		`[{"nick":"mallory","identity":"`+string(mallory)+`","marked_by_operator":true,"online":false,"commands":[]}]`+"\n", "")
	expectExactOutput(t, f.run(noTerminal, "bot remove "+string(mallory)), cli.Done, "", "")
	expectExactOutput(t, f.run(noTerminal, "bot remove mallory"), cli.Failed, "", "moniker: there is no bot mallory.\n")
}
