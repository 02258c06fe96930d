package chat

import (
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

// SetTopic sets the topic of the actor's room. An empty text removes it.
func (a Actor) SetTopic(text string) (Change, error) {
	text = words.CollapseWhitespace(text)
	change := Change{Command: fsm.SetTopic{Room: a.Place, Text: text}.By, PredictedErr: a.CheckOperator()}
	limit := int(fsm.QuerySetting(a.View, setting.LimitTopic))
	n := utf8.RuneCountInString(text)
	switch tooLong := (&Refusal{Code: fsm.TooLong, Phrase: texts.ExplainTooLong(lang.New("A topic"), n, limit)}); {
	case len(text) > room.MaxTopic: // too long to encode in a command
		return change, tooLong
	case n > limit:
		change.PredictedErr = change.Check(tooLong)
	}
	return change, a.CheckNoKeyCodeLeak(text)
}

// SetPrivate makes the actor's room private, which hides it from non-members, or makes it public.
func (a Actor) SetPrivate(on bool) (Change, error) {
	change := Change{Command: fsm.SetPrivate{Room: a.Place, On: on}.By, PredictedErr: a.CheckOperator()}
	switch is := a.RoomProperties().Private; {
	case a.Place == room.Lobby:
		return change, newRefusal(fsm.NotAllowed, "%s is open to everybody and cannot be private.", a.Place)
	case on && a.RoomProperties().Default:
		return change, newRefusal(fsm.NotAllowed, "%s is a default room, which new users join, so it cannot be private.", a.Place)
	case on && is:
		change.NoOpReason = lang.New("%s is already private.", a.Place)
	case !on && !is:
		change.NoOpReason = lang.New("%s is already open to everybody.", a.Place)
	case !on:
		return change, a.confirmMakePublic()
	}
	return change, nil
}

// SetRegisteredOnly sets whether the actor's room is limited to registered users.
func (a Actor) SetRegisteredOnly(on bool) (Change, error) {
	change := Change{Command: fsm.SetRegistered{Room: a.Place, On: on}.By, PredictedErr: a.CheckOperator()}
	is := fsm.Query(a.View, func(st *fsm.State) bool { return st.Rooms().Registered(a.Place) })
	switch {
	case on && is:
		change.NoOpReason = lang.New("%s is already limited to registered users.", a.Place)
	case !on && !is:
		change.NoOpReason = lang.New("%s is not limited to registered users.", a.Place)
	}
	return change, nil
}

// SetReadOnly sets whether only room operators may post in the actor's room.
func (a Actor) SetReadOnly(on bool) (Change, error) {
	change := Change{Command: fsm.SetReadOnly{Room: a.Place, On: on}.By, PredictedErr: a.CheckOperator()}
	switch is := a.RoomProperties().ReadOnly; {
	case on && is:
		change.NoOpReason = lang.New("%s is already read-only.", a.Place)
	case !on && !is:
		change.NoOpReason = lang.New("%s is not read-only.", a.Place)
	}
	return change, nil
}

// SetSlowMode sets how long each user has to wait between two messages in the actor's room.
func (a Actor) SetSlowMode(d id.Duration) (Change, error) {
	change := Change{Command: fsm.SetSlow{Room: a.Place, Span: d}.By, PredictedErr: a.CheckOperator()}
	switch now := a.RoomProperties().Slow; {
	case d == now && d == 0:
		change.NoOpReason = lang.New("%s is not in slow mode.", a.Place)
	case d == now:
		change.NoOpReason = lang.New("%s is already in slow mode: one message per user every %s.", a.Place, texts.DurationAsTyped(d))
	}
	return change, nil
}
