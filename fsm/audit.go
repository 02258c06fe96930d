package fsm

import (
	"cmp"

	"moniker/fsm/audit"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// BeginAuditEntry adds an audit entry for an operator's command before the command runs. Answer.Event is the ID of the
// entry, which EndAuditEntry needs.
type BeginAuditEntry struct {
	Who     id.Identity // the operator; empty if the command came through the node's admin socket
	Address string      // the network address of the operator's client
	UID     uint32      // the ID of the local OS user, if the command came through the admin socket
	User    string      // the name of the local OS user
	Command string      // the command line, with secrets removed
}

// Kind implements Command.
func (BeginAuditEntry) Kind() Kind { return KindBeginAuditEntry }

func (c BeginAuditEntry) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	wire.String(x, &c.Address, audit.MaxAddress)
	wire.Uint(x, &c.UID)
	wire.String(x, &c.User, audit.MaxName)
	wire.String(x, &c.Command, audit.MaxCommand)
	return c
}

func (c BeginAuditEntry) run(t *tx) Answer {
	i, _ := t.lease.Incarnation(t.from)
	node, _ := t.members.Member(i.Node)
	at := t.Emit(turn.Event{Kind: turn.AuditEntryBegun, Identity: c.Who, Node: i.Node})
	t.auditLog.Begin(t.Turn, audit.Entry{
		ID: at, Wall: t.Wall, Who: c.Who, UID: c.UID, Name: cmp.Or(t.lastNick(c.Who), c.User), Address: c.Address, Node: node.Name, Command: c.Command,
	})
	return okWithEvent(at)
}

// EndAuditEntry records the result of an operator's command in its audit entry. It is refused if the entry already has a
// result or has been evicted.
type EndAuditEntry struct {
	Entry  id.Event
	Result audit.Result
}

// Kind implements Command.
func (EndAuditEntry) Kind() Kind { return KindEndAuditEntry }

func (c EndAuditEntry) serializeFields(x *wire.Coder) Command {
	c.Entry.Serialize(x)
	c.Result.Serialize(x)
	return c
}

func (c EndAuditEntry) run(t *tx) Answer {
	if !t.auditLog.End(t.Turn, c.Entry, c.Result) {
		return refuse(NotThere)
	}
	return Answer{Code: OK}
}
