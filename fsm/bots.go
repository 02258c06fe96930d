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

// SetBot marks the session's identity as a bot and replaces the bot's slash commands. If Bot is false, it removes the
// mark, unless an operator set the mark. The slash commands are withdrawn once none of the bot's nicknames is held or
// in its grace period. The proposer must check that the texts are printable and that no slash command has the name of
// a built-in command.
type SetBot struct {
	Session  id.Session
	Token    id.Token
	Bot      bool
	Commands []bot.Command
}

// Kind implements Command.
func (SetBot) Kind() Kind { return KindSetBot }

func (c SetBot) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	x.Bool(&c.Bot)
	wire.List(x, &c.Commands, bot.MaxCommands, func(x *wire.Coder, o *bot.Command) { o.Serialize(x) })
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c SetBot) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c SetBot) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	existing, _ := t.bots.Get(s.Identity)
	switch {
	case s.Identity.Guest():
		return refuse(NoKey)
	case !bot.ValidCommands(c.Commands) || (!c.Bot && len(c.Commands) > 0):
		return refuse(BadName)
	case !c.Bot && existing.Marked:
		return refuse(NotOperator)
	case !c.Bot:
		t.bots.Drop(t.Turn, s.Identity)
		return Answer{Code: OK}
	case t.isUserDataFull():
		return refuse(Full)
	}
	b := bot.Bot{ID: s.Identity, Marked: existing.Marked, Commands: c.Commands}
	if t.meta.level >= 3 {
		for _, command := range c.Commands {
			since, offered := existing.OfferedSince(command.Name)
			if !offered {
				since = t.Index
			}
			b.Offered = append(b.Offered, since)
		}
	}
	t.bots.Put(t.Turn, b)
	return Answer{Code: OK}
}

// MarkBot marks an identity as a bot on behalf of an operator. If Bot is false, it removes the mark and all of the
// bot's slash commands.
type MarkBot struct {
	Who id.Identity
	Bot bool
	By  id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (MarkBot) Kind() Kind { return KindMarkBot }

func (c MarkBot) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Who, lease.MaxIdentity)
	x.Bool(&c.Bot)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c MarkBot) run(t *tx) Answer {
	who, a, ok := t.resolveUser(c.Who)
	if !ok {
		return a
	}
	existing, isBot := t.bots.Get(who)
	_, known := t.users.Get(who)
	switch {
	case !c.Bot && !isBot:
		return refuse(NotThere)
	case !c.Bot:
		t.bots.Drop(t.Turn, who)
		return Answer{Code: OK}
	case !known:
		return refuse(NoSuchNick)
	case t.isUserDataFull():
		return refuse(Full)
	}
	existing.ID, existing.Marked = who, true
	t.bots.Put(t.Turn, existing)
	return Answer{Code: OK}
}

// CallBot sends a slash command to the bot that offers it. Place must be a room that both the caller and the bot are
// in, or their direct conversation. Only the bot is notified, and nothing is stored. From level 3, the call is
// refused if the bot may not post in that place.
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

func (c CallBot) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.String(x, &c.Place, maxPlace)
	wire.String(x, &c.Bot, lease.MaxIdentity)
	wire.String(x, &c.Name, bot.MaxName)
	wire.String(x, &c.Args, history.MaxText)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c CallBot) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c CallBot) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if limit := t.setting.Get(setting.LimitText); int64(utf8.RuneCountInString(c.Args)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if !t.areBothInPlace(c.Place, s.Identity, c.Bot) {
		return refuse(NotInRoom)
	}
	b, _ := t.bots.Get(c.Bot)
	if _, offered := b.Offers(c.Name); !offered || !t.lease.Present(c.Bot) || (t.meta.level >= 3 && t.CannotPost(c.Place, c.Bot)) {
		return refuse(NotThere)
	}
	if t.isPostingDenied(c.Place, s.Identity, &a) {
		return a
	}
	return okWithEvent(t.Emit(turn.Event{
		Kind: turn.BotCalled, Identity: s.Identity, Session: s.ID, Token: c.Token, Nick: t.lease.Row(s.Nick).Display,
		To: c.Bot, ToNick: t.lastNick(c.Bot), Place: c.Place, Key: c.Name, Text: c.Args,
	}))
}

// areBothInPlace reports whether place is a room that both identities are in, or their direct conversation.
func (t *tx) areBothInPlace(place string, who, other id.Identity) bool {
	if _, _, direct := room.Partners(place); direct {
		return place == room.Conversation(who, other)
	}
	return t.rooms.In(place, who) && t.rooms.In(place, other)
}
