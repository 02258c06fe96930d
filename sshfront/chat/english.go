package chat

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/lang"
)

// About is AboutIn in English.
func About(st *fsm.State, r room.Room) string { return AboutIn(lang.English, st, r) }

// Absence is AbsenceIn in English.
func Absence(st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	return AbsenceIn(lang.English, st, who)
}

// Because is BecauseIn in English.
func Because(b ban.Ban, now id.Time) string { return BecauseIn(lang.English, b, now) }

// Here is HereIn in English.
func Here(st *fsm.State, place string) []string { return HereIn(lang.English, st, place) }

// Invitations is InvitationsIn in English.
func Invitations(st *fsm.State, who id.Identity) (all []string) {
	return InvitationsIn(lang.English, st, who)
}

// Invited is InvitedIn in English.
func Invited(by, place string) string { return InvitedIn(lang.English, by, place) }

// LooksLike is LooksLikeIn in English.
func LooksLike(typed, other string) string { return LooksLikeIn(lang.English, typed, other) }

// Motd is MotdIn in English.
func Motd(by, text string) string { return MotdIn(lang.English, by, text) }

// News is NewsIn in English.
func News(st *fsm.State, who id.Identity) (all []string) { return NewsIn(lang.English, st, who) }

// Reason is ReasonIn in English.
func Reason(why string) string { return ReasonIn(lang.English, why) }

// Unlike is UnlikeIn in English.
func Unlike(typed, other string) string { return UnlikeIn(lang.English, typed, other) }

// Left returns how much longer a ban lasts, in English.
func Left(b ban.Ban, now id.Time) string { return timeLeft(lang.English, b, now) }
