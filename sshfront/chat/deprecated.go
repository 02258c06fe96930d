package chat

import (
	"math"
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
)

// About is AboutIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func About(st *fsm.State, r room.Room) string { return AboutIn(lang.English, st, r) }

// Absence is AbsenceIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Absence(st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	return AbsenceIn(lang.English, st, who)
}

// Because is BecauseIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Because(b ban.Ban, now id.Time) string { return texts.BecauseIn(lang.English, b, now) }

// Here is HereIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Here(st *fsm.State, place string) []string { return HereIn(lang.English, st, place) }

// Invitations is InvitationsIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Invitations(st *fsm.State, who id.Identity) (all []string) {
	return InvitationsIn(lang.English, st, who)
}

// Invited is InvitedIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Invited(by, place string) string { return texts.InvitedIn(lang.English, by, place) }

// LooksLike is LooksLikeIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func LooksLike(typed, other string) string { return texts.LooksLikeIn(lang.English, typed, other) }

// Motd is MotdIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Motd(by, text string) string { return texts.MotdIn(lang.English, by, text) }

// News is NewsIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func News(st *fsm.State, who id.Identity) (all []string) { return NewsIn(lang.English, st, who) }

// Reason is ReasonIn in English.
//
// Deprecated: Only programs of earlier releases use it.
func Reason(why string) string { return texts.ReasonIn(lang.English, why) }

// Left returns how much longer a ban lasts, in English.
//
// Deprecated: Only programs of earlier releases use it.
func Left(b ban.Ban, now id.Time) string { return texts.TimeLeft(lang.English, b, now) }

// ReasonIn returns a reason as it follows what was done, or nothing if none was given.
//
// Deprecated: Only programs of earlier releases use it.
func ReasonIn(l lang.Lang, why string) string { return texts.ReasonIn(l, why) }

// BecauseIn returns by whom a ban was made, for how much longer it lasts, and why.
//
// Deprecated: Only programs of earlier releases use it.
func BecauseIn(l lang.Lang, b ban.Ban, now id.Time) string { return texts.BecauseIn(l, b, now) }

// MotdIn returns the message of the day as users see it.
//
// Deprecated: Only programs of earlier releases use it.
func MotdIn(l lang.Lang, by, text string) string { return texts.MotdIn(l, by, text) }

// InvitedIn shows a user who has invited them to a room.
//
// Deprecated: Only programs of earlier releases use it.
func InvitedIn(l lang.Lang, by, place string) string { return texts.InvitedIn(l, by, place) }

// OffDisksIn says when erased text has left the disks, and what keeps it.
//
// Deprecated: Only programs of earlier releases use it.
func OffDisksIn(l lang.Lang, view func(func(*fsm.State))) string { return texts.OffDisksIn(l, view) }

// LooksLikeIn says that a room cannot be made because its name looks like that of another.
//
// Deprecated: Only programs of earlier releases use it.
func LooksLikeIn(l lang.Lang, typed, other string) string { return texts.LooksLikeIn(l, typed, other) }

// UnlikeIn returns, in brackets, a letter that only one of two names that look alike has.
//
// Deprecated: Only programs of earlier releases use it.
func UnlikeIn(l lang.Lang, typed, other string) string { return texts.UnlikeIn(l, typed, other) }

// Connected reports whether a user is here.
//
// Deprecated: Only programs of earlier releases use it.
func Connected(st *fsm.State, who id.Identity) bool { return online.Connected(st, who) }

// InUse reports whether the owner of a name is Connected under that name.
//
// Deprecated: Only programs of earlier releases use it.
func InUse(st *fsm.State, n lease.Name) bool { return online.InUse(st, n) }

// Name returns a nickname that no user has yet, as a user typed it to claim it.
//
// Deprecated: Only programs of earlier releases use it.
func Name(typed string) (lease.Nick, error) { return ops.ParseNewName(typed) }

// NameFor is Name for a user who may have the name already.
//
// Deprecated: Only programs of earlier releases use it.
func NameFor(st *fsm.State, who id.Identity, typed string) (lease.Nick, error) {
	return ops.NameFor(st, who, typed)
}

// HasOther reports whether another user than who has the name n, or one that looks like it.
//
// Deprecated: Only programs of earlier releases use it.
func HasOther(st *fsm.State, who id.Identity, n lease.Nick) bool { return ops.HasOther(st, who, n) }

// Partner returns the other identity in a private conversation, and false for a room.
//
// Deprecated: Only programs of earlier releases use it.
func Partner(place string, who id.Identity) (id.Identity, bool) { return ops.Partner(place, who) }

// With returns the present name of the other user in a private conversation.
//
// Deprecated: Only programs of earlier releases use it.
func With(st *fsm.State, place string, who id.Identity) string { return ops.With(st, place, who) }

// Inside reports whether a user may learn who is in a room and who is kept out.
//
// Deprecated: Only programs of earlier releases use it.
func Inside(st *fsm.State, room string, who id.Identity) bool { return ops.Inside(st, room, who) }

// ConnectedTo returns the names that are in use in a room, in the order of their keys.
//
// Deprecated: Only programs of earlier releases use it.
func ConnectedTo(c Call, place string) (all []online.Name) { return c.actor().ConnectedTo(place) }

// Bans returns the bans and mutes that hold in the user's room, and the cluster time.
//
// Deprecated: Only programs of earlier releases use it.
func Bans(c Call) (all []ban.Ban, now id.Time, allowed bool) { return c.actor().Bans() }

// JoinRoom returns the command to join a room by its name, as Room returns it.
//
// Deprecated: Only programs of earlier releases use it.
func JoinRoom(name string) fsm.Join { return ops.JoinRoom(name) }

// JoinOrMake is JoinRoom for a room that may be new.
//
// Deprecated: Only programs of earlier releases use it.
func JoinOrMake(view func(func(*fsm.State)), name string) fsm.Join { return ops.JoinOrMake(view, name) }

// OneLine returns text without line breaks and with single blanks.
//
// Deprecated: Only programs of earlier releases use it.
func OneLine(text string) string { return words.OneLine(text) }

// Present reports whether text is the name of a member of a room.
//
// Deprecated: Only programs of earlier releases use it.
func Present(st *fsm.State, place, text string) bool { return mention.Present(st, place, text) }

// Zone returns the name of the time zone that a user typed.
//
// Deprecated: Only programs of earlier releases use it.
func Zone(typed string) (name string, ok bool) { return zone.Parse(typed) }

// Location returns a zone that Zone has named.
//
// Deprecated: Only programs of earlier releases use it.
func Location(name string) (*time.Location, error) { return zone.Location(name) }

// IsOffset reports whether a zone is an offset from UTC such as UTC+8.
//
// Deprecated: Only programs of earlier releases use it.
func IsOffset(name string) bool { return zone.IsOffset(name) }

// FormerConversation returns the conversation with the last owner of @NAME, if that name is free.
//
// Deprecated: Only programs of earlier releases use it.
func FormerConversation(c Call, typed string) (place string, is bool) {
	return c.actor().FormerConversation(typed)
}

// Owner returns the owned name that a user typed.
//
// Deprecated: Only programs of earlier releases use it.
func Owner(view func(func(*fsm.State)), typed string) (lease.Status, error) {
	return OwnerFor(Call{View: view}, typed)
}

// OwnerFor returns the owned name that the user of c typed.
//
// Deprecated: Only programs of earlier releases use it.
func OwnerFor(c Call, typed string) (lease.Status, error) { return c.actor().Owner(typed) }

// Person returns the user whom a name means to an operator of a room, or why there is none.
//
// Deprecated: Only programs of earlier releases use it.
func Person(c Call, typed string) (who id.Identity, display, why string) {
	u, err := c.actor().Member(typed)
	return u.ID, u.Name, reasonOf(c, err)
}

// Banned returns the user whom a name means among the bans or the mutes of the user's room.
//
// Deprecated: Only programs of earlier releases use it.
func Banned(c Call, kind ban.Kind, typed string) (id.Identity, bool) {
	who, found := c.actor().Banned(kind, typed)
	return who.ID, found
}

// Reaction reads an emoji, its short code or a word, or says why it is none.
//
// Deprecated: Only programs of earlier releases use it.
func Reaction(c Call, typed string) (text, why string) {
	text, err := ops.Reaction(typed)
	return text, reasonOf(c, err)
}

// CodeRefusal says why a text with an open code in it is not sent. It is empty for other texts.
//
// Deprecated: Only programs of earlier releases use it.
func CodeRefusal(c Call, text string) string { return reasonOf(c, c.actor().CheckNoCode(text)) }

// Delete deletes a message of any age.
//
// Deprecated: Only programs of earlier releases use it.
func Delete(c Call, m Said) Outcome { return c.outcome(c.actor().Delete(m), nil) }

// LobbyIsOpen refuses to remove a user from the lobby.
//
// Deprecated: Only programs of earlier releases use it.
func LobbyIsOpen(c Call) Outcome { return c.refused(ops.LobbyIsOpen()) }

func reasonOf(c Call, err error) string {
	if err == nil {
		return ""
	}
	return c.refused(err).Answer
}

// Heard returns messages without those of users whom the reader ignores.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func Heard(st *fsm.State, reader id.Identity, said []history.Message) []history.Message {
	own := st.Profiles().Of(reader)
	if len(own.Ignores) == 0 {
		return said
	}
	return slices.DeleteFunc(slices.Clone(said), func(m history.Message) bool { return own.Ignoring(m.From) })
}

// LastHeard returns the last n messages of a place that are not of users whom the reader ignores.
// Of the deleted ones it has only those that WithoutDeleted leaves.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func LastHeard(st *fsm.State, reader id.Identity, place string, n int) []history.Message {
	return lastWithoutDeleted(Heard(st, reader, st.History().Last(place, math.MaxInt)), n)
}
