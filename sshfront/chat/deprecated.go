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
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
)

// About returns the description of a room in English. See AboutIn.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func About(st *fsm.State, r room.Room) string { return AboutIn(lang.English, st, r) }

// Absence describes a user's away status in English. See AbsenceIn.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Absence(st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	return AbsenceIn(lang.English, st, who)
}

// Because describes a ban's issuer, remaining duration and reason in English.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Because(b ban.Ban, now id.Time) string { return texts.BanSuffix(lang.English, b, now) }

// Here lists the users who are connected to a place, in English. See HereIn.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Here(st *fsm.State, place string) []string { return HereIn(lang.English, st, place) }

// Invitations returns an English notice for each of a user's pending invitations.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Invitations(st *fsm.State, who id.Identity) (all []string) {
	return InvitationsIn(lang.English, st, who)
}

// Invited returns the English notice of an invitation to a room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Invited(by, place string) string { return texts.FormatInvitation(lang.English, by, place) }

// LooksLike returns the English error text for a room name that is confusable with another.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func LooksLike(typed, other string) string {
	return texts.ExplainLookAlikeRoom(lang.English, typed, other)
}

// Motd formats the message of the day in English.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Motd(by, text string) string { return texts.FormatMotd(lang.English, by, text) }

// News returns English notices of the kicks and bans that a user missed while offline.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func News(st *fsm.State, who id.Identity) (all []string) { return NewsIn(lang.English, st, who) }

// Reason formats a reason in English, as a suffix for a notice.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Reason(why string) string { return texts.ReasonSuffix(lang.English, why) }

// Left returns how much longer a ban lasts, in English.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Left(b ban.Ban, now id.Time) string { return texts.BanTimeLeft(lang.English, b, now) }

// ReasonIn formats a reason as a suffix for a notice. It returns "" if the reason is empty.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func ReasonIn(l lang.Lang, why string) string { return texts.ReasonSuffix(l, why) }

// BecauseIn describes a ban's issuer, remaining duration and reason.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func BecauseIn(l lang.Lang, b ban.Ban, now id.Time) string { return texts.BanSuffix(l, b, now) }

// MotdIn returns the message of the day as users see it.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func MotdIn(l lang.Lang, by, text string) string { return texts.FormatMotd(l, by, text) }

// InvitedIn returns the notice of an invitation to a room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func InvitedIn(l lang.Lang, by, place string) string { return texts.FormatInvitation(l, by, place) }

// OffDisksIn returns a notice that explains when erased text is removed from disk and where copies may remain.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func OffDisksIn(l lang.Lang, view func(func(*fsm.State))) string {
	return texts.ErasureDeadlineNotice(l, view)
}

// LooksLikeIn returns the error text for a room that cannot be created because its name is confusable with another.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func LooksLikeIn(l lang.Lang, typed, other string) string {
	return texts.ExplainLookAlikeRoom(l, typed, other)
}

// UnlikeIn returns a parenthesized hint with a letter that distinguishes two confusable names.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func UnlikeIn(l lang.Lang, typed, other string) string { return texts.LookAlikeHint(l, typed, other) }

// Connected reports whether a user is online.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Connected(st *fsm.State, who id.Identity) bool { return lookup.Connected(st, who) }

// InUse reports whether the owner of a nickname is connected under that nickname.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func InUse(st *fsm.State, n lease.Name) bool { return lookup.InUse(st, n) }

// Name parses and validates a new nickname that a user wants to claim.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Name(typed string) (lease.Nick, error) { return ops.ParseNewNick(typed) }

// NameFor parses a nickname that a user wants to claim and may already own.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func NameFor(st *fsm.State, who id.Identity, typed string) (lease.Nick, error) {
	return ops.ParseNickToClaim(st, who, typed)
}

// HasOther reports whether n, or a nickname confusable with it, belongs to a user other than the given one.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func HasOther(st *fsm.State, who id.Identity, n lease.Nick) bool {
	return ops.IsOwnedByOther(st, who, n)
}

// Partner returns the other identity in a direct conversation. It returns false for a room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Partner(place string, who id.Identity) (id.Identity, bool) { return ops.Partner(place, who) }

// With returns the current nickname of the other user in a direct conversation.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func With(st *fsm.State, place string, who id.Identity) string {
	return ops.PartnerNick(st, place, who)
}

// Inside reports whether a user may see a room's members and bans.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Inside(st *fsm.State, room string, who id.Identity) bool {
	return ops.IsMemberOrOperator(st, room, who)
}

// ConnectedTo returns the nicknames of a room's connected members, sorted by key.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func ConnectedTo(c Call, place string) (all []lookup.Name) { return c.actor().ConnectedMembers(place) }

// Bans returns the bans and mutes that apply in the user's current room, and the cluster time.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Bans(c Call) (all []ban.Ban, now id.Time, allowed bool) { return c.actor().Bans() }

// JoinRoom returns the command to join a room. The name must have been normalized by Room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func JoinRoom(name string) fsm.Join { return ops.JoinCommand(name) }

// OneLine collapses line breaks and runs of spaces in text to single spaces.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func OneLine(text string) string { return words.CollapseWhitespace(text) }

// Present reports whether text is the nickname of a member of a room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Present(st *fsm.State, place, text string) bool { return mention.IsMemberNick(st, place, text) }

// Zone returns the name of the time zone that a user typed.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Zone(typed string) (name string, ok bool) { return zone.Parse(typed) }

// Location returns the time.Location for a zone name returned by Zone.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Location(name string) (*time.Location, error) { return zone.Location(name) }

// IsOffset reports whether a zone is an offset from UTC such as UTC+8.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func IsOffset(name string) bool { return zone.IsOffset(name) }

// FormerConversation returns the conversation with the last owner of @NAME, if that nickname is currently unowned.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func FormerConversation(c Call, typed string) (place string, is bool) {
	return c.actor().ConversationWithFormerOwner(typed)
}

// Owner looks up a typed nickname and returns its lease status. It fails if the nickname has no owner.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Owner(view func(func(*fsm.State)), typed string) (lease.Status, error) {
	return OwnerFor(Call{View: view}, typed)
}

// OwnerFor looks up a typed nickname on behalf of the calling user and returns its lease status. It fails if the
// nickname has no owner.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func OwnerFor(c Call, typed string) (lease.Status, error) { return c.actor().ResolveOwner(typed) }

// Person resolves a nickname that a room operator typed. It returns the user, or an error text.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Person(c Call, typed string) (who id.Identity, display, why string) {
	u, err := c.actor().ResolveMember(typed)
	return u.ID, u.Name, reasonOf(c, err)
}

// Banned looks up a nickname among the bans or the mutes of the user's current room.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Banned(c Call, kind ban.Kind, typed string) (id.Identity, bool) {
	who, found := c.actor().ResolveBannedUser(kind, typed)
	return who.ID, found
}

// Reaction parses a reaction, which is an emoji, its short code or a word. It returns an error text if the input is
// invalid.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Reaction(c Call, typed string) (text, why string) {
	text, err := ops.ParseReaction(typed)
	return text, reasonOf(c, err)
}

// CodeRefusal returns an error text if text contains a "/key add" code that is still valid. Otherwise it returns "".
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func CodeRefusal(c Call, text string) string { return reasonOf(c, c.actor().CheckNoKeyCodeLeak(text)) }

// Delete deletes a message of any age.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func Delete(c Call, m Said) Outcome { return c.toOutcome(c.actor().Delete(m), nil) }

// LobbyIsOpen returns the refusal for an attempt to remove a user from the lobby.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func LobbyIsOpen(c Call) Outcome { return c.errorOutcome(ops.LobbyRemovalError()) }

func reasonOf(c Call, err error) string {
	if err == nil {
		return ""
	}
	return c.errorOutcome(err).Answer
}

// Heard filters out the messages of users whom the reader ignores.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func Heard(st *fsm.State, reader id.Identity, said []history.Message) []history.Message {
	own := st.Profiles().Of(reader)
	if len(own.Ignores) == 0 {
		return said
	}
	return slices.DeleteFunc(slices.Clone(said), func(m history.Message) bool { return own.Ignoring(m.From) })
}

// LastHeard returns the last n messages of a place, excluding users whom the reader ignores. It collapses tombstones
// as WithoutDeleted does.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func LastHeard(st *fsm.State, reader id.Identity, place string, n int) []history.Message {
	return lastUndeletedMessages(Heard(st, reader, st.History().Last(place, math.MaxInt)), n)
}

// ToldApart disambiguates a user's former nickname. If another user currently owns the nickname, it appends a prefix
// of the given user's key fingerprint.
//
// Deprecated: RoomReaders returns such nicknames as labels.
func ToldApart(st *fsm.State, who id.Identity, name string) string {
	return ops.DisambiguateNick(st, who, name)
}

// AboutIn returns a room's topic and restrictions in the form that scripts parse.
//
// Deprecated: Use DescribeRoom.
func AboutIn(l lang.Lang, st *fsm.State, r room.Room) string { return DescribeRoom(l, st, r, false) }

// BuiltIn reports whether name is the name, an alias or a synonym of a built-in command.
//
// Deprecated: This function exists only for programs that were written against earlier releases.
func BuiltIn(name string) bool {
	_, ok := findCommand(name)
	_, alias := resolveSynonym(name)
	return ok || alias
}
