package chat

import (
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/presence"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

// SetAway marks the actor as away. The reason may be empty.
func (a Actor) SetAway(reason string) (Change, error) {
	reason = words.CollapseWhitespace(reason)
	if n := utf8.RuneCountInString(reason); n > presence.MaxText {
		return Change{}, &Refusal{Code: fsm.TooLong, Phrase: texts.ExplainTooLong(lang.New("A reason"), n, presence.MaxText)}
	}
	change := Change{Command: fsm.SetAway{Away: true, Text: reason}.By, Note: a.fixedNoteFunc("You are away. /back ends it.")}
	if reason != "" {
		change.Note = a.fixedNoteFunc("You are away: %s. /back ends it.", reason)
	}
	if now, is := a.CurrentAbsence(a.Who); is && now.Marked && now.Text == reason {
		change.NoOpReason = lang.New("You are %s. /back ends it.", now.TextWithReason())
	}
	return change, a.CheckNoKeyCodeLeak(reason)
}

// ClearAway clears the actor's away status.
func (a Actor) ClearAway() (Change, error) {
	change := Change{Command: fsm.SetAway{}.By, Note: a.fixedNoteFunc("You are back.")}
	switch was, is := a.CurrentAbsence(a.Who); {
	case !is || !was.Marked:
		change.NoOpReason = lang.New("You are not away.")
	case was.Duration >= id.Second:
		change.Note = a.fixedNoteFunc("You are back after %s.", texts.RoundedDuration(was.Duration))
	}
	return change, nil
}

// AbsenceOf reports whether a user is away, and since when.
func AbsenceOf(st *fsm.State, who id.Identity) (away Absence, is bool) {
	mark, is := st.Away(who)
	return Absence{mark, st.Time().Sub(mark.At)}, is
}

// CurrentAbsence returns a user's current away status, omitting the reason if the actor may not see it.
func (a Actor) CurrentAbsence(who id.Identity) (away Absence, is bool) {
	a.View(func(st *fsm.State) { away, is = a.VisibleAbsence(st, who) })
	return away, is
}

// VisibleAbsence returns a user's away status in st, omitting the reason if the actor may not see it.
func (a Actor) VisibleAbsence(st *fsm.State, who id.Identity) (away Absence, is bool) {
	away, is = AbsenceOf(st, who)
	if st.HidesStatusTexts(a.Place, who, a.Who) {
		away.Text = ""
	}
	return away, is
}

// Absence records that a user is away, and for how long.
type Absence struct {
	fsm.Away
	Duration id.Duration
}

// ShortText returns "away 9 min", or only "away" in the first minute.
func (away Absence) ShortText() *lang.Phrase {
	if away.Duration < id.Minute {
		return lang.New("away")
	}
	return lang.New("away %s", texts.RoundedDuration(away.Duration))
}

// TextWithReason returns a text such as "away 9 min: lunch", which includes the user's reason if they gave one.
func (away Absence) TextWithReason() *lang.Phrase {
	if away.Text == "" {
		return away.ShortText()
	}
	return lang.New("%s: %s", away.ShortText(), away.Text)
}
