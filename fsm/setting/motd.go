package setting

import (
	"fmt"

	"moniker/fsm/id"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// MaxMotd is the longest message of the day, in bytes.
const MaxMotd = 8000

// Motd is the message of the day, and who set it.
type Motd struct {
	Text string // empty if there is none
	By   id.Identity
	Nick string  // the author's nickname when the message was set
	Wall id.Wall // when the message was set, for display
}

func (m *Motd) serialize(x *wire.Coder) {
	wire.String(x, &m.Text, MaxMotd)
	wire.String(x, &m.By, maxIdentity)
	wire.String(x, &m.Nick, maxIdentity)
	wire.Int(x, &m.Wall)
}

// Motd returns the message of the day.
func (t *Table) Motd() Motd { return t.motd }

// SetMotd sets the message of the day. An empty text removes it.
func (t *Table) SetMotd(tn *turn.Turn, m Motd) id.Event {
	m.Wall = tn.Wall
	t.motd = m
	m.serialize(tn.Journal.Put(table.Notices))
	return tn.Emit(turn.Event{Kind: turn.MotdSet, Text: m.Text, Identity: m.By, Nick: m.Nick})
}

func (t *Table) checkMotd() error {
	if len(t.motd.Text) > MaxMotd {
		return fmt.Errorf("setting: the message of the day has %d bytes", len(t.motd.Text))
	}
	return nil
}
