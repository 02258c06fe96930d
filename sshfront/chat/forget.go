package chat

import (
	"crypto/rand"
	"fmt"
	"math/big"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/lang"
)

func forgetCommand() Command {
	return Command{
		Name: "forget", Usage: "[CODE]",
		Help: "erase yourself from this server for good: your names, keys, settings, messages and private conversations. It first shows " +
			"what would be erased, and a CODE to go on",
		Run:      forget,
		Synonyms: []string{"forgetme", "erase"},
	}
}

// forget asks, or erases the user if the line answers the question of the line before. The answer is a random
// number, so that no line that is pasted, repeated or typed ahead can be it.
func forget(c Call) Outcome {
	var all []id.Identity
	var may fsm.Answer
	var names int
	var closed bool
	var emptied []string
	c.View(func(st *fsm.State) {
		all, may = st.MayForget(c.Who)
		emptied = EmptiedBy(st, c.Who)
		names, closed = len(st.Lease().Owned(c.Who)), st.Settings().Get(setting.Allowlist) == 1 || st.Settings().Get(setting.Registered) == 1
	})
	switch {
	case may.Code == fsm.IsOperator:
		return c.refusef("An operator of the cluster cannot be erased. First end that: moniker admin operator remove")
	case may.Code != fsm.OK:
		return c.refusef("This works once an operator has finished the upgrade of this server: moniker admin upgrade")
	case c.Args != "" && c.Warned == "/forget "+c.Args:
		return Outcome{Propose: fsm.ForgetSelf{}.By}
	case c.Args != "":
		return c.refusef("Nothing was erased. /forget alone shows what it would erase of you, and a code for your next line.")
	}
	n, whole := c.past().Count(archival.Query{Everywhere: true}.From(all...))
	messages := lang.Count(n, "message")
	if !whole {
		messages = lang.New("at least %s", messages)
	}
	text := c.Lang.Text("This erases you for good: %s, %s, your settings and reactions, and your private conversations with both sides. Your names become free.",
		lang.Count(names, "name"), messages) + "\n" + OffDisksIn(c.Lang, c.View)
	if len(emptied) > 0 {
		text += "\n" + c.Lang.Text("You are the last member of %s, so the messages of others there are erased, too.", strings.Join(emptied, ", "))
	}
	if closed {
		text += "\n" + c.Lang.Text("You cannot log in again until an operator lets you in.")
	}
	code, _ := rand.Int(rand.Reader, big.NewInt(900_000)) // it never fails
	next := fmt.Sprint("/forget ", 100_000+code.Int64())
	return Outcome{Answer: text + "\n" + c.Lang.Text("To go on, type as your next line: %s", next), Warned: next}
}

// EmptiedBy returns the rooms that lose all their messages if a user leaves, because they close and have an age.
func EmptiedBy(st *fsm.State, who id.Identity) (rooms []string) {
	for _, name := range st.Rooms().Of(who) {
		if r, _ := st.Rooms().Room(name); r.Keeps > 0 && name != room.Lobby && st.Rooms().Size(name) == 1 {
			rooms = append(rooms, name)
		}
	}
	return rooms
}

// OffDisksIn says when erased text has left the disks, and what keeps it.
func OffDisksIn(l lang.Lang, view func(func(*fsm.State))) string {
	var within id.Duration
	view(func(st *fsm.State) { within = st.Settings().Span(setting.EraseWithin) })
	return l.Text("What is erased leaves the disks of this server within %s. Backups that were made before keep it.", exact(within))
}
