package compat

import "strings"

// recordLevel7Calls records the calls that release 0.8.0 added. It must follow recordRollCalls.
func (c *callRecorder) recordLevel7Calls() {
	c.sendLines("alice", "/call cora please answer")
	c.recordCallOfNobody("--call --json @cora please answer")
	c.callSSH("join", "pager")
	c.callSSH("send", "pager a log with @all in it").Want(c.t, 1)
	c.recordCallOfNobody("--call --json pager the disk is full")
	c.callSSH("send", "--call pager a second call")
	c.callLocalAdmin("card", "").Want(c.t, 0)
	c.callLocalAdmin("team list", "--file").Want(c.t, 0)
	c.id = writeTeamFile(c.t, "alice")
	c.recordResult("onto another file: moniker", "admin backup", "--to $id", c.n1.Admin(c.t, "backup", "--to", c.id).Want(c.t, 1))
}

// recordCallOfNobody records a `send --call --json` that alerts no user. Its message must still be a call.
func (c *callRecorder) recordCallOfNobody(args string) {
	if r := c.callSSH("send", args); !strings.Contains(r.Out, `"call":true`) {
		c.t.Errorf("send %s has not called: %s", args, r)
	}
}
