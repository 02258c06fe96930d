package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
	"unicode/utf8"
)

// SetSetting changes a setting. Existing deadlines stay as they are.
type SetSetting struct {
	Name  setting.Name
	Value int64
	By    id.Identity
}

// Kind implements Command.
func (SetSetting) Kind() Kind { return KindSetSetting }

func (c SetSetting) fields(x *wire.Coder) Command {
	wire.String(x, &c.Name, maxShort)
	wire.Int(x, &c.Value)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetSetting) run(t *tx) Answer {
	if why := t.setting.Try(c.Name, c.Value); why != "" {
		return Answer{Code: BadValue, Refusal: &Refusal{Why: string(why)}}
	}
	return done(t.setting.Set(t.Turn, setting.Row{Name: c.Name, Value: c.Value, By: c.By, Wall: t.Wall}))
}

// SetMotd sets the message of the day, which is shown at login. An empty text removes it.
type SetMotd struct {
	Text string
	By   id.Identity // empty if it came through the node's socket
}

// Kind implements Command.
func (SetMotd) Kind() Kind { return KindSetMotd }

func (c SetMotd) fields(x *wire.Coder) Command {
	wire.String(x, &c.Text, setting.MaxMotd)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetMotd) run(t *tx) Answer {
	if limit := t.setting.Get(setting.LimitMotd); int64(utf8.RuneCountInString(c.Text)) > limit {
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: limit}}
	}
	if t.setting.Motd().Text == c.Text {
		return Answer{Code: OK}
	}
	if t.setting.Motd().Text != "" {
		t.textErased()
	}
	return done(t.setting.SetMotd(t.Turn, setting.Motd{Text: c.Text, By: c.By, Nick: t.nickOf(c.By)}))
}

func (t *tx) ttl() id.Duration   { return t.setting.Span(setting.LeaseTTL) }
func (t *tx) grace() id.Duration { return t.setting.Span(setting.LeaseGrace) }

// keep returns how long a name without a live session is kept.
func (t *tx) keep() lease.Keep {
	return lease.Keep{Grace: t.grace(), Reserved: t.setting.Span(setting.RegistrationTTL)}
}
