package bot

import (
	"cmp"
	"crypto/rand"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/search"
)

// doCommand is the request for a slash command.
const doCommand = "command"

func (j *job) changeName() (step, error) {
	n, err := j.actor().NewName(j.Nick)
	if err != nil || n.Display == j.user.Name().Display {
		return step{}, err
	}
	return step{take: &n}, nil
}

// slashMemory carries state from one slash command to the next, as a terminal does.
type slashMemory struct {
	hostKeys func() chat.HostKeys // may be nil
	searched *search.Recall
	bookmark *chat.Bookmark
}

// placeOfCommand returns the actor in the place of a slash command. If the request names none, that is the lobby. A person
// may look at any place, so their command is refused if it depends on the place.
func (j *job) placeOfCommand(line chat.Line) (ops.Actor, error) {
	if j.namesPlace() {
		c, err := j.inReadable()
		if _, private := ops.Partner(c.Place, c.Who); private {
			c.Room, c.With = room.Lobby, cmp.Or(c.With, j.To, j.ToOwner)
		}
		return c, err
	}
	c := j.actor().In(room.Lobby)
	if c.Person && line.NeedsPlace() {
		return c, refusal{noPlace, "That command needs a room or a conversation, and none is named."}
	}
	if !j.reads(c.Place) {
		c.Place = "" // as at a terminal, so that no command reads anything there
	}
	return c, nil
}

// slash runs a slash command as if it was typed in a place.
func (j *job) slash() (step, error) {
	text, err := j.messageText()
	if err != nil {
		return step{}, err
	}
	line, m := chat.Parse(text), &j.memory.slash
	if !line.Command {
		return step{}, bad("The field text must be a slash command, such as /help.")
	}
	actor, err := j.placeOfCommand(line)
	if err != nil {
		return step{}, err
	}
	c := chat.CallOf(actor)
	c.Warned = cmp.Or(j.asked, j.memory.question.key) // a bot has only the code of /forget to confirm
	c.Now = j.user.Client().Now()
	c.Clock = actor.DayAndClock
	c.Leader = j.host.Health().Leader
	c.Searched = m.searched
	c.Bookmark = m.bookmark
	c.Seen = j.memory.positions.of
	if m.hostKeys != nil {
		c.HostKeys = m.hostKeys()
	}
	out := line.Run(c)
	j.memory.question = question{out.Warned, time.Now()}
	m.searched = cmp.Or(out.Search, m.searched)
	m.bookmark = cmp.Or(out.Bookmark, m.bookmark)
	switch {
	case out.Refused && out.Warned != "":
		return step{}, refusal{confirm, out.Answer}
	case out.Refused:
		return step{}, refusal{refused, out.Answer}
	case out.Code != "":
		return step{}, refusal{refused, "Type a code at a terminal, because it changes who you are."}
	case out.Raw != nil:
		out.Shown = []past.Said{{Place: c.Place, Message: *out.Raw}}
	}
	return j.stepOf(line, out), nil
}

// stepOf returns the step for a slash command that is not refused.
func (j *job) stepOf(line chat.Line, out chat.Outcome) step {
	s := step{change: out.Change(), take: out.Take, once: out.Take != nil, leaves: line.Parts(), quit: out.Quit, giveUp: out.GiveUp}
	if out.Repeat {
		s.already = fsm.NotThere
	}
	s.found.Messages = describe(j.user.Client(), nil).messages(out.Shown)
	s.note = noteAfter(out.Answer, out.Done)
	if out.Propose != nil {
		s.once, j.line = !line.Posts(), cmp.Or(j.line, rand.Text())
	}
	return s
}
