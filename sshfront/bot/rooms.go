package bot

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
)

// These requests leave all rights to the state machine, whose refusals have codes that programs can compare.

const notAMember = "That user is not in the room."

func (j *job) join() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	}
	return step{propose: chat.JoinOrMake(c.View, c.Place).By}, withoutCode(c, strings.TrimPrefix(c.Place, "#"))
}

func (j *job) leave() (step, error) {
	c, err := j.inRoom()
	return step{propose: fsm.Part{Room: c.Place}.By}, err
}

func (j *job) setTopic() (step, error) {
	c, err := j.inRoom()
	if err != nil {
		return step{}, err
	}
	text, err := shortText(c, j.Text, room.MaxTopic)
	return step{propose: fsm.SetTopic{Room: c.Place, Text: text}.By}, err
}

func (j *job) invite() (step, error) {
	c, who, err := j.onUser()
	if err == nil && j.Nick != "" { // an invitation never goes to the last owner of a name
		if _, gone := chat.OwnerFor(c, j.Nick); gone != nil {
			err = refusal{errorOf(fsm.NoSuchName), gone.Error()}
		}
	}
	return step{propose: fsm.Invite{Room: c.Place, Who: who}.By, already: fsm.Exists}, err
}

// against is onUser for a measure against a user, which has a reason. out says that it removes the user.
func (j *job) against(out bool) (c chat.Call, who id.Identity, reason string, err error) {
	c, who, err = j.onUser()
	switch {
	case err != nil:
	case who == c.Who:
		err = bad("That is you.")
	case out && c.Place == room.Lobby:
		err = refusal{notAllowed, chat.LobbyIsOpen(c).Answer}
	default:
		reason, err = shortText(c, j.Reason, ban.MaxReason)
	}
	return c, who, reason, err
}

func (j *job) kick() (step, error) {
	c, who, reason, err := j.against(true)
	return step{propose: fsm.RoomKick{Room: c.Place, Who: who, Reason: reason}.By, already: fsm.NotThere, missing: notAMember}, err
}

func addBan(what ban.Kind) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, reason, err := j.against(what == ban.Out)
		switch longest := fsm.MaxBan.Milliseconds(); {
		case err != nil:
		case j.For < 0 || j.For > longest:
			err = bad("The field for_ms must be from 1 to %d, or absent for no end.", longest)
		}
		span := id.Duration(j.For) * id.Millisecond
		return step{propose: fsm.RoomBan{Room: c.Place, What: what, Who: who, For: span, Reason: reason}.By}, err
	}
}

func removeBan(what ban.Kind) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, err := j.onUser()
		if why, _ := err.(refusal); j.Nick != "" && (err == nil || why.err == errorOf(fsm.NoSuchName)) {
			if banned, is := chat.Banned(c, what, j.Nick); is { // the name may be free, or another user's
				who, err = banned, nil
			}
		}
		unban := fsm.RoomUnban{Room: c.Place, What: what, Who: who}
		return step{propose: unban.By, already: fsm.NotThere, missing: "That user has no such ban or mute."}, err
	}
}

func setOperator(on bool) func(*job) (step, error) {
	return func(j *job) (step, error) {
		c, who, err := j.onUser()
		if err == nil && c.Place == room.Lobby {
			err = refusal{notAllowed, room.Lobby + " is run by the operators of the cluster."}
		}
		s := step{propose: fsm.RoomOperator{Room: c.Place, Who: who, On: on}.By, missing: notAMember}
		if !on && who == c.Who {
			s.already = fsm.NotOperator
		}
		return s, err
	}
}
