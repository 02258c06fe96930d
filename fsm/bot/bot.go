// Package bot records which identities are bots and which slash commands they offer. It does not track who is online
// or in which rooms.
package bot

import (
	"cmp"
	"fmt"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/scan"
	"moniker/fsm/table"
	"moniker/fsm/turn"
	"moniker/fsm/wire"
)

// Limits on a bot's commands. Text lengths are in bytes.
const (
	MaxCommands = 16
	MaxName     = 24
	MaxUsage    = 160
	MaxHelp     = 480

	maxIdentity = 96
)

// Command is a slash command that a bot offers.
type Command struct {
	Name  string // the command name without the slash; the ValidCommands function validates it
	Usage string // the arguments; may be empty
	Help  string
}

// Serialize implements wire.Serializable.
func (c *Command) Serialize(x *wire.Coder) {
	wire.String(x, &c.Name, MaxName)
	wire.String(x, &c.Usage, MaxUsage)
	wire.String(x, &c.Help, MaxHelp)
}

// ValidCommands reports whether a list of commands is valid. The list may have at most MaxCommands entries. Each name
// must be unique, begin with a letter, and consist of lower-case letters, digits and hyphens.
func ValidCommands(all []Command) bool {
	for i, c := range all {
		if !isValidCommandName(c.Name) || slices.ContainsFunc(all[:i], func(o Command) bool { return o.Name == c.Name }) {
			return false
		}
	}
	return len(all) <= MaxCommands
}

func isValidCommandName(name string) bool {
	for i := range len(name) {
		switch c := name[i]; {
		case c >= 'a' && c <= 'z':
		case i > 0 && ((c >= '0' && c <= '9') || c == '-'):
		default:
			return false
		}
	}
	return name != "" && len(name) <= MaxName
}

// Bot is an identity that is marked as a bot.
type Bot struct {
	ID       id.Identity
	Since    id.Index  // the log entry that marked the identity as a bot
	Marked   bool      // an operator set the bot mark, so the bot cannot remove it
	Commands []Command // in the order given by the bot; the slice is copy-on-write
	// Offered holds one log index for each element of Commands. The bot has offered a command of that name
	// continuously since that index. Offered is empty if the commands were set below feature level 3.
	Offered []id.Index
}

// Key returns the identity.
func (b Bot) Key() id.Identity { return b.ID }

// Offers returns the bot's command with the given name, if there is one.
func (b Bot) Offers(name string) (Command, bool) {
	i := slices.IndexFunc(b.Commands, func(c Command) bool { return c.Name == name })
	if i < 0 {
		return Command{}, false
	}
	return b.Commands[i], true
}

// OfferedSince returns the log index since which the bot has offered the named command, or b.Since if that index is
// unknown. It returns false if the bot does not offer the command.
func (b Bot) OfferedSince(name string) (id.Index, bool) {
	i := slices.IndexFunc(b.Commands, func(c Command) bool { return c.Name == name })
	if i < 0 || len(b.Offered) == 0 {
		return b.Since, i >= 0
	}
	return b.Offered[i], true
}

func (b *Bot) serializeCommandLogIndexes(x *wire.Coder) {
	wire.List(x, &b.Offered, MaxCommands, wire.Uint[id.Index])
}

func (b Bot) cost() int {
	n := 300 + 8*len(b.Offered)
	for _, c := range b.Commands {
		n += 60 + len(c.Name) + len(c.Usage) + len(c.Help)
	}
	return n
}

// Serialize implements wire.Serializable.
func (b *Bot) Serialize(x *wire.Coder) {
	wire.String(x, &b.ID, maxIdentity)
	wire.Uint(x, &b.Since)
	x.Bool(&b.Marked)
	wire.List(x, &b.Commands, MaxCommands, func(x *wire.Coder, c *Command) { c.Serialize(x) })
}

// Table holds all bots.
type Table struct{ rows botMap }

type botMap table.Map[id.Identity, Bot]

// New returns an empty table.
func New() *Table {
	return &Table{table.NewTextMap[id.Identity, Bot](Bot.cost)}
}

// Get returns the bot record of an identity, or false if the identity is not marked as a bot.
func (t *Table) Get(who id.Identity) (Bot, bool) { return t.rows.Get(who) }

// Bots returns all bots, in byte order.
func (t *Table) Bots() []Bot { return t.rows.Sorted() }

// Offering returns the bots that offer commands and for which include returns true. They are ordered by when they
// were marked as bots, oldest first.
func (t *Table) Offering(include func(id.Identity) bool) (all []Bot) {
	for b := range scan.All(t.rows.Shard) {
		if len(b.Commands) > 0 && include(b.ID) {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b Bot) int { return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Len returns the number of bots.
func (t *Table) Len() int { return t.rows.Len() }

// Bytes returns the approximate memory use of the table.
func (t *Table) Bytes() int { return t.rows.Bytes() }

// Put marks an identity as a bot or replaces its record. The Since field of an existing bot does not change.
func (t *Table) Put(tn *turn.Turn, b Bot) {
	b.Since = tn.Index
	if t.rows.Has(b.ID) {
		old, _ := t.rows.Get(b.ID)
		b.Since = old.Since
	}
	t.rows.Put(b)
	b.Serialize(tn.Journal.Put(table.Bots))
	if len(b.Offered) > 0 {
		b.serializeCommandLogIndexes(tn.Journal.Put(table.Offers))
	}
}

// Withdraw removes all commands that an identity offers. The identity remains a bot.
func (t *Table) Withdraw(tn *turn.Turn, who id.Identity) {
	if b, ok := t.rows.Get(who); ok && len(b.Commands) > 0 {
		b.Commands, b.Offered = nil, nil
		t.Put(tn, b)
	}
}

// Drop removes the bot mark from an identity, if it has one.
func (t *Table) Drop(tn *turn.Turn, who id.Identity) {
	if t.rows.Has(who) {
		t.rows.Delete(who)
		tn.Journal.Delete(table.Bots, string(who))
	}
}

// Parts returns the table's snapshot sections.
func (t *Table) Parts() []table.Part {
	return []table.Part{table.RowsPart(table.Bots, t.rows, nil), table.ColumnPart(table.Offers, t.rows, (*Bot).serializeCommandLogIndexes, nil)}
}

// Check returns an error for the first violated invariant, or nil. No bot mark may be newer than the applied index.
func (t *Table) Check(applied id.Index) error {
	for _, b := range t.rows.Sorted() {
		if b.Since > applied || b.ID.Guest() || !ValidCommands(b.Commands) || (len(b.Offered) > 0 && len(b.Offered) != len(b.Commands)) {
			return fmt.Errorf("bot: %s was marked by entry %d after entry %d, and offers %+v", b.ID, b.Since, applied, b.Commands)
		}
	}
	return nil
}
