package fsm

import (
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/wire"
	"unicode/utf8"
)

// SetSetting changes a cluster setting. Deadlines that were computed from the old value are not recomputed.
type SetSetting struct {
	Name  setting.Name
	Value int64
	By    id.Identity
}

// Kind implements Command.
func (SetSetting) Kind() Kind { return KindSetSetting }

func (c SetSetting) serializeFields(x *wire.Coder) Command {
	wire.String(x, &c.Name, maxShortString)
	wire.Int(x, &c.Value)
	wire.String(x, &c.By, lease.MaxIdentity)
	return c
}

func (c SetSetting) run(t *tx) Answer {
	if reason := t.setting.Try(c.Name, c.Value); reason != "" {
		return Answer{Code: BadValue, Refusal: &Refusal{Reason: string(reason)}}
	}
	return okWithEvent(t.setting.Set(t.Turn, setting.Row{Name: c.Name, Value: c.Value, By: c.By, Wall: t.Wall}))
}

// SetMotd sets the message of the day, which is shown at login. An empty text removes it.
type SetMotd struct {
	Text string
	By   id.Identity // the operator; empty if the command came through the node's admin socket
}

// Kind implements Command.
func (SetMotd) Kind() Kind { return KindSetMotd }

func (c SetMotd) serializeFields(x *wire.Coder) Command {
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
		t.markTextErased()
	}
	return okWithEvent(t.setting.SetMotd(t.Turn, setting.Motd{Text: c.Text, By: c.By, Nick: t.lastNick(c.By)}))
}

func (t *tx) leaseTTL() id.Duration    { return t.setting.Span(setting.LeaseTTL) }
func (t *tx) gracePeriod() id.Duration { return t.setting.Span(setting.LeaseGrace) }

// nickExpiryPeriods returns the grace period and the reservation period, which determine when a nickname without a
// live session expires.
func (t *tx) nickExpiryPeriods() lease.Keep {
	return lease.Keep{Grace: t.gracePeriod(), Reserved: t.setting.Span(setting.RegistrationTTL)}
}
