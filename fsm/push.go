package fsm

import (
	"cmp"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// SetPush sets the user's "push" preference together with the topic that receives the pushes. Turning push off deletes
// the topic. The topic is a secret, so no event contains it.
type SetPush struct {
	Session id.Session
	Token   id.Token
	Value   string // as in SetOwn
	Topic   string // a random topic, which is used only if the user has none or an exposed one
}

// Kind implements Command.
func (SetPush) Kind() Kind { return KindSetPush }

func (c SetPush) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Value, maxShortString)
	wire.String(x, &c.Topic, maxShortString)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetPush) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetPush) run(t *tx) Answer {
	if a, newer := RefuseNewer(c, t.meta.level); newer {
		return a
	}
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	d, _ := profile.Define(profile.Push)
	switch {
	case !ok:
		return a
	case c.Value == "" || c.Value == profile.Off:
		c.Value = ""
		t.profiles.SetPush(t.Turn, s.Identity, "", "")
	case !d.Allows(c.Value) || c.Topic == "":
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: "push cannot be this"}}
	case t.UnlistedKey(s.Print()): // the session is about to end, and a topic would outlive it
		return refuse(NotAllowed)
	case t.isUserDataFull():
		return refuse(Full)
	case t.profiles.OfUser(s.Identity).PushTopicExposed:
		t.profiles.SetPush(t.Turn, s.Identity, c.Value, c.Topic)
	default:
		t.profiles.SetPush(t.Turn, s.Identity, c.Value, cmp.Or(t.profiles.OfUser(s.Identity).PushTopic, c.Topic))
	}
	return okWithEvent(t.Emit(turn.Event{
		Kind: turn.ProfileChanged, Identity: s.Identity, Session: s.ID, Token: c.Token, Key: string(profile.Push), Text: c.Value,
	}))
}

// distrustPushTopic marks the topic of a user who has lost a key as exposed, because the thief of a key or certificate
// may know it. Below level 6 it deletes the topic.
func (t *tx) distrustPushTopic(who id.Identity) {
	switch prefs := t.profiles.OfUser(who); {
	case t.meta.level < 6:
		t.revokePushTopic(who)
	case prefs.PushTopic != "" && !prefs.PushTopicExposed:
		t.profiles.SetPushTopicExposed(t.Turn, who, true)
		t.Emit(turn.Event{Kind: turn.ProfileChanged, Identity: who, Key: string(profile.Push), Text: prefs.Get(profile.Push)})
	}
}

// revokePushTopic deletes a user's topic. The preference stays, so that the user can be told that push has stopped.
func (t *tx) revokePushTopic(who id.Identity) {
	prefs := t.profiles.OfUser(who)
	if prefs.PushTopic == "" { // always true below level 5
		return
	}
	value := prefs.Get(profile.Push)
	t.profiles.SetPush(t.Turn, who, value, "")
	t.Emit(turn.Event{Kind: turn.ProfileChanged, Identity: who, Key: string(profile.Push), Text: value})
}
