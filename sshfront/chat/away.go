package chat

import (
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/presence"
	"moniker/sshfront/lang"
)

func away(c Call) Outcome {
	text := OneLine(c.Args)
	if n := utf8.RuneCountInString(text); n > presence.MaxText {
		return refuse(tooLong(c, lang.New("A reason"), n, presence.MaxText))
	}
	if now, is := isAway(c, c.Who); is && now.Marked && now.Text == text {
		return c.answerf("You are %s. /back ends it.", now.full())
	}
	done := c.Lang.Text("You are away. /back ends it.")
	if text != "" {
		done = c.Lang.Text("You are away: %s. /back ends it.", text)
	}
	return Outcome{
		Propose: fsm.SetAway{Away: true, Text: text}.By,
		Done:    func() string { return done },
	}
}

func back(c Call) Outcome {
	was, is := isAway(c, c.Who)
	if !is || !was.Marked {
		return c.answerf("You are not away.")
	}
	done := c.Lang.Text("You are back.")
	if was.long >= id.Second {
		done = c.Lang.Text("You are back after %s.", ago(was.long))
	}
	return Outcome{
		Propose: fsm.SetAway{}.By,
		Done:    func() string { return done },
	}
}

// absence is that a user is away, and for how long.
type absence struct {
	fsm.Away
	long id.Duration
}

func absenceOf(st *fsm.State, who id.Identity) (a absence, is bool) {
	away, is := st.Away(who)
	return absence{away, st.Time().Sub(away.At)}, is
}

func isAway(c Call, who id.Identity) (a absence, is bool) {
	c.View(func(st *fsm.State) { a, is = absenceFor(c, st, who) })
	return a, is
}

// absenceFor is absenceOf without a reason that the user of c is not shown.
func absenceFor(c Call, st *fsm.State, who id.Identity) (a absence, is bool) {
	a, is = absenceOf(st, who)
	if st.Hushed(c.Place, who, c.Who) {
		a.Text = ""
	}
	return a, is
}

// brief returns "away 9 min", or only "away" in the first minute.
func (a absence) brief() *lang.Phrase {
	if a.long < id.Minute {
		return lang.New("away")
	}
	return lang.New("away %s", ago(a.long))
}

// full returns brief with the user's reason, if there is one.
func (a absence) full() *lang.Phrase {
	if a.Text == "" {
		return a.brief()
	}
	return lang.New("%s: %s", a.brief(), a.Text)
}

// AbsenceIn returns for how long a user is away, as in "away 9 min", and after which time that
// text changes. The text is empty for a user who is not away.
func AbsenceIn(l lang.Lang, st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	a, is := absenceOf(st, who)
	if !is {
		return "", 0
	}
	return a.brief().In(l), id.Minute - a.long%id.Minute
}
