package fsm

import (
	"moniker/fsm/bot"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
	"unicode/utf8"
)

// SetBot marks the session's identity as a bot, with the slash commands that it offers, or
// removes the mark. A mark that an operator has set stays. The commands replace those of before.
// They are removed with the last name of the bot that is held or in grace. The proposer has
// checked that the texts can be shown, and that no command has the name of a built-in one.
type SetBot struct {
	Session  id.Session
	Token    id.Token
	Bot      bool
	Commands []bot.Command
}

// Kind implements Command.
func (SetBot) Kind() Kind { return KindSetBot }

func (c SetBot) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	x.Bool(&c.Bot)
	wire.List(x, &c.Commands, bot.MaxCommands, func(x *wire.Coder, o *bot.Command) { o.Code(x) })
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c SetBot) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetBot) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	was, _ := t.bots.Get(s.Identity)
	switch {
	case s.Identity.Guest():
		return refuse(NoKey)
	case !bot.Whole(c.Commands) || (!c.Bot && len(c.Commands) > 0):
		return refuse(BadName)
	case !c.Bot && was.Marked:
		return refuse(NotOperator)
	case !c.Bot:
		t.bots.Drop(t.Turn, s.Identity)
		return Answer{Code: OK}
	case t.full():
		return refuse(Full)
	}
	b := bot.Bot{ID: s.Identity, Marked: was.Marked, Commands: c.Commands}
	if t.meta.level >= 3 {
		for _, command := range c.Commands {
			since, offered := was.OfferedSince(command.Name)
			if !offered {
				since = t.Index
			}
			b.Offered = append(b.Offered, since)
		}
	}
	t.bots.Put(t.Turn, b)
	return Answer{Code: OK}
}

// MarkBot marks an identity as a bot on behalf of an operator, or removes the mark with all
// commands that the bot offers.
type MarkBot struct {
	Who id.Identity
	Bot bool
	By  id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (MarkBot) Kind() Kind { return KindMarkBot }

func (c MarkBot) fields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.Bot)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c MarkBot) run(t *tx) Answer {
	who, a, ok := t.person(c.Who)
	if !ok {
		return a
	}
	was, is := t.bots.Get(who)
	_, known := t.people.Get(who)
	switch {
	case !c.Bot && !is:
		return refuse(NotThere)
	case !c.Bot:
		t.bots.Drop(t.Turn, who)
		return Answer{Code: OK}
	case !known:
		return refuse(NoSuchName)
	case t.full():
		return refuse(Full)
	}
	was.ID, was.Marked = who, true
	t.bots.Put(t.Turn, was)
	return Answer{Code: OK}
}

// CallBot sends a slash command to the bot that offers it. Both are in the room that it was
// typed in, or it was typed in their conversation. Only the bot is told, and nothing is kept.
// From level 3 on, it is refused if the bot may not write there.
type CallBot struct {
	Session id.Session
	Token   id.Token
	Place   string
	Bot     id.Identity
	Name    string
	Args    string
}

// Kind implements Command.
func (CallBot) Kind() Kind { return KindCallBot }

func (c CallBot) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	wire.String(x, &c.Bot, lease.MaxIdentity)
	wire.String(x, &c.Name, bot.MaxName)
	wire.String(x, &c.Args, history.MaxText)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c CallBot) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c CallBot) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Args)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if !t.meet(c.Place, s.Identity, c.Bot) {
		return refuse(NotInRoom)
	}
	b, _ := t.bots.Get(c.Bot)
	if _, offered := b.Offers(c.Name); !offered || !t.lease.Present(c.Bot) || (t.meta.level >= 3 && t.Muted(c.Place, c.Bot)) {
		return refuse(NotThere)
	}
	if t.muted(c.Place, s.Identity, &a) {
		return a
	}
	return done(t.Emit(turn.Event{
		Kind: turn.BotCalled, Identity: s.Identity, Session: s.ID, Token: c.Token, Nick: t.lease.Row(s.Nick).Display,
		To: c.Bot, ToNick: t.nickOf(c.Bot), Place: c.Place, Key: c.Name, Text: c.Args,
	}))
}

// meet reports whether two identities are in the same room, or place is their conversation.
func (t *tx) meet(place string, who, other id.Identity) bool {
	if _, _, private := room.Partners(place); private {
		return place == room.Conversation(who, other)
	}
	return t.rooms.In(place, who) && t.rooms.In(place, other)
}
