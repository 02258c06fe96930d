package bot

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/text/plain"
	"moniker/sshfront/text/words"
)

const notAMember = "That user is not in the room."

func (j *requestJob) join() (requestPlan, error) {
	c, err := j.resolveRoom()
	if err != nil {
		return requestPlan{}, err
	}
	return planProposal(c.Join(c.Place))
}

func (j *requestJob) leave() (requestPlan, error) {
	c, err := j.resolveRoom()
	if err != nil {
		return requestPlan{}, err
	}
	change, err := c.Leave(c.Place)
	plan := requestPlan{change: change, leaves: true}
	if c.IsMemberOf(c.Place) { // a non-member gets "done" too, and must not learn whether the room exists
		plan.doneText = change.Note
	}
	return plan, err
}

func (j *requestJob) setTopic() (requestPlan, error) {
	c, err := j.resolveRoom()
	if err != nil {
		return requestPlan{}, err
	}
	return planProposal(c.SetTopic(plain.SafeLine(j.Text)))
}

func (j *requestJob) invite() (requestPlan, error) {
	c, who, err := j.resolveTargetUser(chat.Actor.ResolveInvitee)
	if err != nil {
		return requestPlan{}, err
	}
	change, err := c.Invite(who)
	return requestPlan{change: change, alreadyDoneCode: fsm.Exists, doneText: func() string { return c.NoAccessNote(who) }}, err
}

func (j *requestJob) sanitizedReason() string {
	return words.CollapseWhitespace(plain.SafeLine(j.Reason))
}

func (j *requestJob) kick() (requestPlan, error) {
	c, who, err := j.resolveTargetUser(chat.Actor.ResolveMember)
	if err != nil {
		return requestPlan{}, err
	}
	change, err := c.Kick(who, j.sanitizedReason())
	return requestPlan{change: change, alreadyDoneCode: fsm.NotThere, notThereText: notAMember}, err
}

func banHandler(banKind ban.Kind) func(*requestJob) (requestPlan, error) {
	return func(j *requestJob) (requestPlan, error) {
		c, who, err := j.resolveTargetUser(chat.Actor.ResolveMember)
		if err != nil {
			return requestPlan{}, err
		}
		change, err := c.Ban(banKind, who, id.Duration(j.For)*id.Millisecond, j.sanitizedReason())
		if longest := fsm.MaxBan.Milliseconds(); err == nil && (j.For < 0 || j.For > longest) {
			err = badRequestf("The field for_ms must be from 1 to %d, or absent for no end.", longest)
		}
		replaced := strings.TrimSpace(c.ReplacedBanNote(banKind, who))
		return requestPlan{change: change, doneText: func() string { return replaced }}, err
	}
}

func unbanHandler(banKind ban.Kind) func(*requestJob) (requestPlan, error) {
	return func(j *requestJob) (requestPlan, error) {
		c, who, err := j.resolveTargetUser(func(c chat.Actor, name string) (chat.User, error) {
			if banned, ok := c.ResolveBannedUser(banKind, name); ok { // the banned user's nickname may since have been released or claimed by another user
				return banned, nil
			}
			return c.ResolveMember(name)
		})
		if err != nil {
			return requestPlan{}, err
		}
		change, err := c.Unban(banKind, who)
		return requestPlan{change: change, alreadyDoneCode: fsm.NotThere, notThereText: "That user has no such ban or mute."}, err
	}
}

func setOperatorHandler(on bool) func(*requestJob) (requestPlan, error) {
	return func(j *requestJob) (requestPlan, error) {
		c, who, err := j.resolveTargetUser(chat.Actor.ResolveMember)
		if err != nil {
			return requestPlan{}, err
		}
		change, err := c.SetOperator(who, on)
		s := requestPlan{change: change, notThereText: notAMember}
		if !on && who.ID == c.Who {
			s.alreadyDoneCode = fsm.NotOperator
		}
		return s, err
	}
}
