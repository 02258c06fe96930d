package bot

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/plain"
	"moniker/sshfront/record"
	"moniker/sshfront/safe"
)

// shown returns a text as a terminal would show it.
func shown(text string) string { return strings.Trim(safe.Text(plain.Text(text)), "\n") }

// messageText returns the shown text of a request, if that can be a message.
func (j *job) messageText() (string, error) {
	text := shown(j.Text)
	switch limit := j.host.TextLimit(); {
	case strings.TrimSpace(text) == "":
		return "", bad("The field text is missing, or has nothing to show.")
	case strings.Count(text, "\n") >= host.MaxRows:
		return "", refusal{tooLong, fmt.Sprintf("The text has more than %d lines.", host.MaxRows)}
	case utf8.RuneCountInString(text) > limit:
		return "", refusal{tooLong, j.user.Texts().Refused(fsm.Answer{Code: fsm.TooLong, Refusal: &fsm.Refusal{Limit: int64(limit)}})}
	}
	return text, nil
}

// say sends a message, even if it begins with a slash.
func (j *job) say() (step, error) {
	text, err := j.messageText()
	if err != nil {
		return step{}, err
	}
	c, err := j.inPlace()
	if err != nil {
		return step{}, err
	} else if j.Room == "" && c.With == "" {
		return step{}, refusal{errorOf(fsm.NoSuchName), "That user has no name now."}
	}
	m := ops.Message{Text: text, Emote: j.Emote, ReplyTo: id.Event(j.ReplyTo)}
	if j.Verbatim {
		c.View(func(st *fsm.State) { m.Form = fsm.Verbatim.At(st.Level()) })
		if m.Form != fsm.Verbatim {
			j.ignore("verbatim")
		}
	}
	change, err := c.Say(m)
	if err != nil {
		return step{}, err
	}
	if j.message == nil { // it is sent again under the same id
		older := strings.Trim(strings.ReplaceAll(safe.Text(j.Text), "\t", "    "), "\n")
		j.message = &message{c.Who, j.ID.text, cmp.Or(c.Room, strings.ToLower(j.To), j.ToOwner), c.Place, text, j.Emote, older, id.Event(j.ReplyTo)}
		j.line = j.message.line(j.user.Client().Past())
	}
	return step{change: change, note: change.Note}, nil
}

// onMessage returns the user as a caller in the place of the message that a request is about.
func (j *job) onMessage() (ops.Actor, id.Event, error) {
	if j.Of == (record.ID{}) {
		return ops.Actor{}, id.Event{}, bad("The field of is missing. It is the id of a message.")
	}
	c, err := j.inReadable()
	return c, id.Event(j.Of), err
}

func (j *job) edit() (step, error) {
	c, of, err := j.onMessage()
	if err != nil {
		return step{}, err
	}
	text, err := j.messageText()
	if err != nil {
		return step{}, err
	}
	return proposing(c.Edit(of, text))
}

func (j *job) deleteMessage() (step, error) {
	c, of, err := j.onMessage()
	if err != nil {
		return step{}, err
	}
	s := step{change: c.DeleteRecent(of), already: fsm.NotThere}
	if row, _ := j.user.Client().Past().Find(c.Place, of); !row.Deleted() {
		s.change = c.Delete(past.Said{Place: c.Place, Message: row.Message})
	}
	return s, nil
}

func react(on bool) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, of, err := j.onMessage()
		if err != nil {
			return step{}, err
		}
		text, err := ops.Reaction(strings.TrimSpace(j.Text))
		if err != nil {
			return step{}, err
		}
		return proposing(c.React(of, text, on))
	}
}
