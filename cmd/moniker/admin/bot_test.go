package admin

import "testing"

func TestOperatorCanMarkUserAsBot(t *testing.T) {
	f := newAuditedCluster(t)
	expectExactOutput(t, f.run(0, "bot list --json"), 0, "[]\n", "")
	expectExactOutput(t, f.run(0, "bot add mallory"), 0, "", "")
	expectExactOutput(t, f.run(0, "bot list"), 0, "NAME     KEY              ONLINE  COMMANDS\nmallory  SHA256:wKSXdhsX  no\n", "")
	expectExactOutput(t, f.run(0, "bot list --json"), 0,
		`[{"nick":"mallory","identity":"`+string(mallory)+`","marked_by_operator":true,"online":false,"commands":[]}]`+"\n", "")
	expectExactOutput(t, f.run(0, "bot remove "+string(mallory)), 0, "", "")
	expectExactOutput(t, f.run(0, "bot remove mallory"), 1, "", "moniker: there is no bot mallory.\n")
}
