package compat

import "encoding/json"

// recordRollCalls records each exit status of `ssh HOST rollcall`. It must follow recordLevel6Calls, after which
// cora is alice's only colleague who is no bot.
func (c *callRecorder) recordRollCalls() {
	c.callSSH("join", "roll")
	c.callSSH("rollcall", "roll").Want(c.t, 1, "No call")
	var call struct{ ID string }
	must(c.t, json.Unmarshal([]byte(c.callSSH("send", "--json roll @all please answer").Out), &call))
	c.id = call.ID
	c.callSSH("rollcall", "--json roll").Want(c.t, 1)
	c.callSSH("rollcall", "--wait 1m roll").Want(c.t, 2)
	c.sendLines("cora", "/join #roll", "here")
	c.callSSH("rollcall", "--json --wait 1m roll $id").Want(c.t, 0, `"missing":[]`)
	c.sendLines("alice", "/help push", "/help call")
}
