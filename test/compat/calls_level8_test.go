package compat

import "strings"

// recordLevel8Calls records the calls that release 0.9.0 added. It must follow recordLevel7Calls. Afterwards, the pushes
// of n1 fail.
func (c *callRecorder) recordLevel8Calls() {
	d := clusterDriver{c.t, c.n1}
	d.runLocalAdmin("team sync --yes " + writeTeamFile(c.t, "alice", "tom"))
	d.sendLines("tom", "/set push on")
	topic := d.pushTopic("tom")
	d.mustExec("tom", "join taps")
	c.callSSH("join", "taps")
	c.callSSH("send", "--call taps please tap").Want(c.t, 0)
	c.n1.push.awaitButton(c.t, topic).tap(c.t)
	d.awaitComing("alice", "taps", "tom")
	c.callSSH("rollcall", "--json taps").Want(c.t, 0, `"coming":["tom"]`)
	c.callSSH("send", "taps a late @all").Want(c.t, 1)

	c.n1.push.cutOff.Store("", true) // n1 has no token.
	d.runLocalAdmin("team sync --yes " + writeTeamFile(c.t, "alice", "tom", "uma"))
	d.sendLines("uma", "/set push on") // The phone of tom gets no second call within a minute.
	d.mustExec("uma", "join silent")
	c.callSSH("join", "silent")
	d.sendLines("alice", "/join #silent", "@all the push of this call fails")
	c.n1.awaitStatus(c.t, "Pushes fail on n1")
	c.callSSH("send", "--call silent no phone rings")
	if roll := c.callSSH("rollcall", "--json silent"); !strings.Contains(roll.Out, `"pushes":"failing"`) {
		c.t.Errorf("the roll must report the failing pushes: %s", roll)
	}
	status := c.n1.Admin(c.t, "status", "--strict", "-o", "json").Want(c.t, exitDegraded)
	c.recordResult("while pushes fail: moniker", "admin status", "--strict -o json", status)
}
