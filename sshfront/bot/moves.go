package bot

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/host"
)

// binding ties the connection of a bot that moves between nodes to the session of its greeting. The bot knows no other
// session, so the next node could not end one that this node has attached after losing its lease.
type binding struct {
	moves   bool // the hello had the field "replaces"
	session id.Session
}

// prepareMove makes the login end the session that a hello replaces.
func (b *botConn) prepareMove(hello *request) {
	b.binding.moves = hello.Replaces != nil
	if b.binding.moves && *hello.Replaces != "" {
		b.user.Replace(host.SessionName(*hello.Replaces))
	}
}

// bindSession binds the connection to the seat's session, and returns its name for the greeting.
func (b *botConn) bindSession() host.SessionName {
	b.binding.session = b.user.Seat().Holds().Session
	return host.NameOf(b.binding.session)
}

// checkSession returns an error if the connection must end, because its session has ended.
func (b *botConn) checkSession() error {
	if err := b.user.Check(); err != nil {
		return toExitError(err)
	}
	if b.binding.moves && b.user.Seat().Holds().Session != b.binding.session {
		return exitError{codeUnreachable, b.host.NodeName + " has lost this session while it was cut off. Connect again.", 3}
	}
	return nil
}

// fence makes a change fail in any other session, because the seat may get a new one after checkSession.
func (b binding) fence(change chat.Change) chat.Change {
	if build := change.Command; b.moves {
		change.Command = func(_ id.Session, token id.Token) fsm.Command { return build(b.session, token) }
	}
	return change
}
