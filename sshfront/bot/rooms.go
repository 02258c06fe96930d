package bot

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/plain"
)

const notAMember = "That user is not in the room."

func (j *job) join() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	}
	return proposing(c.Join(c.Place))
}

func (j *job) leave() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	}
	change, err := c.Leave(c.Place)
	return step{change: change, leaves: true}, err
}

func (j *job) setTopic() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	}
	return proposing(c.SetTopic(plain.SafeLine(j.Text)))
}

func (j *job) invite() (step, error) {
	c, who, err := j.onUser(ops.Actor.Invitee)
	if err != nil {
		return step{}, err
	}
	change, err := c.Invite(who)
	return step{change: change, already: fsm.Exists, note: func() string { return c.NoAccessNote(who) }}, err
}

func (j *job) reason() string { return words.OneLine(plain.SafeLine(j.Reason)) }

func (j *job) kick() (step, error) {
	c, who, err := j.onUser(ops.Actor.Member)
	if err != nil {
		return step{}, err
	}
	change, err := c.Kick(who, j.reason())
	return step{change: change, already: fsm.NotThere, missing: notAMember}, err
}

func addBan(what ban.Kind) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, err := j.onUser(ops.Actor.Member)
		if err != nil {
			return step{}, err
		}
		change, err := c.Ban(what, who, id.Duration(j.For)*id.Millisecond, j.reason())
		if longest := fsm.MaxBan.Milliseconds(); err == nil && (j.For < 0 || j.For > longest) {
			err = bad("The field for_ms must be from 1 to %d, or absent for no end.", longest)
		}
		replaced := strings.TrimSpace(c.ReplacedNote(what, who))
		return step{change: change, note: func() string { return replaced }}, err
	}
}

func removeBan(what ban.Kind) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, err := j.onUser(func(c ops.Actor, name string) (ops.User, error) {
			if banned, is := c.Banned(what, name); is { // the name may be free, or another user's
				return banned, nil
			}
			return c.Member(name)
		})
		if err != nil {
			return step{}, err
		}
		change, err := c.Unban(what, who)
		return step{change: change, already: fsm.NotThere, missing: "That user has no such ban or mute."}, err
	}
}

func setOperator(on bool) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, err := j.onUser(ops.Actor.Member)
		if err != nil {
			return step{}, err
		}
		change, err := c.SetOperator(who, on)
		s := step{change: change, missing: notAMember}
		if !on && who.ID == c.Who {
			s.already = fsm.NotOperator
		}
		return s, err
	}
}
