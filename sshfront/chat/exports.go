package chat

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/keycode"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// The commands of operators and the bridges cannot import package ops, so they call it through these functions.

// Room returns the name of a room, typed with # or without.
func Room(typed string) (string, error) { return ops.Room(typed) }

// Comparable returns a name with the skeletons to propose for a user.
func Comparable(st *fsm.State, who id.Identity, n nick.Name) lease.Nick {
	return ops.Comparable(st, who, n)
}

// ToldApart returns the last name of an identity.
func ToldApart(st *fsm.State, who id.Identity, name string) string {
	return ops.ToldApart(st, who, name)
}

// EmptiedBy returns the rooms that lose all their messages if a user leaves, because they close and have an age.
func EmptiedBy(st *fsm.State, who id.Identity) (rooms []string) { return ops.EmptiedBy(st, who) }

// OpenCode returns the code of /key add in text that can still be used, if there is one.
func OpenCode(c Call, text string) (keycode.Code, bool) { return c.actor().OpenCode(text) }

// Unlike returns, in brackets and in English, a letter that only one of two names that look alike has.
func Unlike(typed, other string) string { return texts.UnlikeIn(lang.English, typed, other) }

// Owners returns the owned name that is n or looks like it, and the last entry in the log of n. Each is zero if there is none.
func Owners(st *fsm.State, n lease.Nick) (owned lease.Status, last ownerlog.Entry) {
	owned, _ = lookup.Owner(st, n)
	last, _ = lookup.LastOwner(st, n.Key)
	return owned, last
}
