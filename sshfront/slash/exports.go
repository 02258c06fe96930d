package slash

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/keycode"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/nick"
)

// The functions in this file wrap package chat for the admin commands and the bridges, which cannot import that
// internal package.

// Room parses a room name, with or without the leading #, and returns its canonical form.
func Room(typed string) (string, error) { return chat.ParseRoom(typed) }

// JoinOrMake returns the command that joins a room that may not exist yet. The name must come from Room.
func JoinOrMake(view func(func(*fsm.State)), name string) fsm.Join {
	return chat.JoinOrCreateCommand(view, name)
}

// RoomReaders returns the members of a room and the users who may enter it while it is private. It checks no
// permissions, and calls view several times.
func RoomReaders(view func(func(*fsm.State)), room string) []record.Reader {
	return chat.RoomReaders(view, room)
}

// Comparable returns n with the skeletons that the given user's claim must carry, so that the state machine can
// detect confusable nicknames.
func Comparable(st *fsm.State, who id.Identity, n nick.Name) lease.Nick {
	return chat.WithCompatibleSkeletons(st, who, n)
}

// EmptiedBy returns the rooms whose messages would all be erased if the user left. These are the rooms that have a
// retention period and would close because the user is their last member.
func EmptiedBy(st *fsm.State, who id.Identity) (rooms []string) {
	return chat.RoomsErasedOnLeave(st, who)
}

// OpenCode searches text for a "/key add" code that is still valid.
func OpenCode(c Call, text string) (keycode.Code, bool) { return c.actor().FindPendingKeyCode(text) }

// Unlike returns a parenthesized English hint with a letter that distinguishes two confusable names.
func Unlike(typed, other string) string { return texts.LookAlikeHint(lang.English, typed, other) }

// Owners looks up the current and the last recorded owner of nickname n. The first result is the status of n, or of
// an owned look-alike. The second is the last entry in the ownership log of n. Each result is zero if it does not
// exist.
func Owners(st *fsm.State, n lease.Nick) (owned lease.Status, last ownerlog.Entry) {
	owned, _ = lookup.Owner(st, n)
	last, _ = lookup.LastOwner(st, n.Key)
	return owned, last
}
