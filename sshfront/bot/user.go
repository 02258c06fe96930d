package bot

import (
	"cmp"
	"crypto/rand"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/presence"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/search"
)

// doCommand is the request for a slash command.
const doCommand = "command"

func (j *job) changeName() (step, error) {
	var n lease.Nick
	var err error
	j.host.View(func(st *fsm.State) { n, err = chat.NameFor(st, j.user.Client().Identity(), j.Nick) })
	if err != nil {
		return step{}, bad("%v", err)
	}
	if n.Display == j.user.Name().Display {
		return step{}, nil
	}
	return step{take: &n}, withoutCode(j.user.Call(""), n.Display)
}

func setAway(away bool) func(*job) (step, error) {
	return func(j *job) (step, error) {
		text, err := shortText(j.user.Call(""), j.Text, presence.MaxBytes)
		return step{propose: fsm.SetAway{Away: away, Text: text}.By}, err
	}
}

// slashMemory carries state from one slash command to the next, as a terminal does.
type slashMemory struct {
	hostKeys func() chat.HostKeys // may be nil
	warned   string
	searched *search.Recall
	bookmark *chat.Bookmark
}

// slash runs a slash command as if it was typed in a place, or else in the lobby.
func (j *job) slash() (step, error) {
	text, err := j.messageText()
	if err != nil {
		return step{}, err
	}
	c := j.user.Call(room.Lobby)
	if j.namesPlace() {
		if c, err = j.inReadable(); err != nil {
			return step{}, err
		}
	} else if !j.reads(c.Place) {
		c.Place = "" // as at a terminal, so that no command reads anything there
	}
	if _, private := chat.Partner(c.Place, c.Who); private {
		c.Room, c.With = room.Lobby, cmp.Or(c.With, j.To, j.ToOwner)
	}
	line, m := chat.Parse(text), &j.memory.slash
	if !line.Command {
		return step{}, bad("The field text must be a slash command, such as /help.")
	}
	c.Now = j.user.Client().Now()
	c.Leader = j.host.Health().Leader
	c.Warned = m.warned
	c.Searched = m.searched
	c.Bookmark = m.bookmark
	c.Seen = j.memory.positions.of
	if m.hostKeys != nil {
		c.HostKeys = m.hostKeys()
	}
	out := line.Run(c)
	m.warned = out.Warned
	m.searched = cmp.Or(out.Search, m.searched)
	m.bookmark = cmp.Or(out.Bookmark, m.bookmark)
	switch {
	case out.Refused:
		return step{}, refusal{refused, out.Answer}
	case out.Code != "":
		return step{}, refusal{refused, "Type a code at a terminal, because it changes who you are."}
	case out.Raw != nil:
		out.Shown = []chat.Said{{Place: c.Place, Message: *out.Raw}}
	}
	return j.stepOf(out), nil
}

// stepOf returns the step for a slash command that is not refused.
func (j *job) stepOf(out chat.Outcome) step {
	s := step{propose: out.Propose, take: out.Take, once: out.Take != nil, repeat: out.Repeat, quit: out.Quit, giveUp: out.GiveUp}
	if out.Repeat {
		s.already = fsm.NotThere
	}
	s.found.Messages = describe(j.user.Client(), nil).messages(out.Shown)
	s.note = func() string {
		if out.Done != nil {
			return strings.TrimSpace(out.Answer + "\n" + out.Done())
		}
		return out.Answer
	}
	if out.Propose != nil {
		_, posts := out.Propose(id.Session{}, 0).(fsm.Post)
		s.once, j.line = !posts, cmp.Or(j.line, rand.Text())
	}
	return s
}
