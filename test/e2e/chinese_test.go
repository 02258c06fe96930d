package e2e

import (
	"slices"
	"strings"
	"testing"

	"moniker/test/support/chinese"
)

func TestRealClientsHonorChineseLocale(t *testing.T) {
	chinese.SkipIfIncomplete(t)
	d := startDemo(t)
	env := append(slices.Clone(d.env), "LANG=C.UTF-8", "LC_MESSAGES=zh_CN.UTF-8")
	ssh := func(command ...string) []string {
		return append([]string{"-o", "SendEnv=LANG LC_*"}, d.sshArgs(t, "bob", "bob", "n2", command...)...)
	}
	alice := newTerminal(t, "alice", env, program, "chat", "-F", d.path("ssh_config"), "alice@n1")
	alice.waitFor("欢迎，alice！", waitTimeout)
	bob := newTerminal(t, "bob", env, append([]string{"ssh"}, ssh()...)...)
	bob.waitFor("欢迎，bob！", waitTimeout)
	alice.waitFor("bob 来了", waitTimeout)

	if r := run(t, env, "", "ssh", ssh("tail", "ops")...); !strings.Contains(r.Err, "你能看到的房间里没有 #ops") {
		t.Errorf("tail: %+v", r)
	}
	if r := run(t, env, "", "ssh", ssh("who")...); !strings.HasPrefix(r.Out, "NAME") {
		t.Errorf("who: %+v", r)
	}
	if r := runMoniker(t, env, "chat", "-F", d.path("ssh_config"), "alice@n1"); !strings.Contains(r.Err, "moniker chat 需要在终端里运行。") {
		t.Errorf("moniker chat without a terminal: %+v", r)
	}
}
