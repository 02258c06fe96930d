package chat

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

func pickCommand() Command {
	return Command{
		Name: "pick", Usage: "[N|NAME]", Moves: true, Reads: always,
		Help: "go to the place of the last message for you and pick it, so that you can reply or react. N means the Nth last, and NAME the " +
			"last one of that user. /pick [3], with the brackets, picks the message that /search has marked so",
		Run:      pick,
		Complete: completeNick,
	}
}

// Picks reports whether the line is /pick, whose author cannot be sure where it leads.
func (l Line) Picks() bool { return l.command.Name == "pick" }

func pick(c Call) Outcome {
	if !c.Person || c.Target.Shown.IsZero() {
		return c.refusef("/pick needs a terminal.")
	}
	m, err := messageToPick(c)
	if err != nil {
		return c.refused(err)
	}
	there := c.actor().In(m.Place)
	if there.With == "" && !room.Valid(m.Place) {
		return c.refusef("That message is in a conversation with a user who no longer has a name.")
	}
	there.Target.Pick = m.ID
	if _, err := there.Picked(); err != nil {
		return c.refusef("That message in %s is too old for a reply or a reaction.", there.Title())
	}
	return Outcome{Go: m.Place, With: there.With, Pick: m.ID}
}

// markedHit returns the hit of the last search that has a mark.
func markedHit(c Call, n int) (Said, error) {
	at := hitAt(c, n)
	if at.IsZero() {
		return Said{}, lang.New("Your last search has no message with the mark [%d]. To search: /search WORDS", n)
	}
	rows, missing := c.past().Get(past.Ref{ID: at})
	if missing.Unavailable != nil {
		return Said{}, missing.Note()
	}
	if len(rows) == 0 || rows[0].Deleted() {
		return Said{}, lang.New("That message is deleted or no longer kept, or you cannot read it any more.")
	}
	return past.SaidOf(rows)[0], nil
}

// messageToPick returns the search hit, mention or private message that the argument means. Those that came while the
// line was typed do not count.
func messageToPick(c Call) (Said, error) {
	if n := mark(c.Args); n > 0 {
		return markedHit(c, n)
	}
	var author id.Identity
	if c.Args != "" && position(c.Args) == 0 {
		named, err := c.actor().Owner(c.Args)
		if err != nil {
			return Said{}, err
		}
		author = named.Owner
	}
	var places []mention.Place
	var rule mention.Rule
	c.View(func(st *fsm.State) {
		places, rule = mention.Since(st, c.Who, id.Event{}, nil), mention.NewRule(c.View, st, c.Who, c.Nick.Display)
	})
	missing := mention.Extend(c.past(), places)
	hits := slices.DeleteFunc(rule.Find(places), func(h mention.Hit) bool {
		return h.ID.After(c.Target.Shown) || (author != "" && h.From != author)
	})
	i := len(hits) - max(position(c.Args), 1)
	if i < 0 {
		return Said{}, cmp.Or(missing.Note(), lang.New("There is no such message for you. /mentions lists them."))
	}
	return Said{Place: hits[i].Place, Message: hits[i].Message}, nil
}
