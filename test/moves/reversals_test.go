package moves

import (
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/sshfront/bot/client"
	"moniker/test/support/testkey"
)

// reversal is a request, and the later requests that must prevail over it.
type reversal struct {
	name     string
	first    request
	later    []request
	prevails func(*fsm.State) bool
}

// reversals returns the reversals that the user's client knows. Their texts contain the round.
func (u *user) reversals(round int) []reversal {
	wrong := fmt.Sprintf("wrong %d.", round)
	right := fmt.Sprintf("right %d.", round)
	all := []reversal{
		u.withdrawnInvitation(), u.correctedTopic(wrong, right), u.correctedEdit(wrong, right),
		u.leftRoom(), u.endedAbsence(), u.forgottenKey(wrong, right),
	}
	return slices.DeleteFunc(all, func(r reversal) bool { return !u.knows(r.first) })
}

func (u *user) withdrawnInvitation() reversal {
	invite := request{"/invite " + invitee, "INVITE " + invitee + " " + u.room, client.Request{Do: "invite", Room: u.room, Nick: invitee}}
	withdraw := request{"/kick " + invitee, "KICK " + u.room + " " + invitee, client.Request{Do: "kick", Room: u.room, Nick: invitee}}
	return reversal{"invitation", invite, []request{withdraw}, func(st *fsm.State) bool { return len(st.Rooms().Invited(u.room)) == 0 }}
}

func (u *user) correctedTopic(wrong, right string) reversal {
	set := func(text string) request {
		return request{"/topic " + text, "TOPIC " + u.room + " :" + text, client.Request{Do: "topic", Room: u.room, Text: text}}
	}
	return reversal{"topic", set(wrong), []request{set(right)}, func(st *fsm.State) bool {
		r, _ := st.Rooms().Room(u.room)
		return r.Topic.Text == right
	}}
}

func (u *user) correctedEdit(wrong, right string) reversal {
	of := u.lastMessageID()
	edit := func(text string) request {
		return request{typed: "/edit " + text, json: client.Request{Do: "edit", Room: u.room, Of: of, Text: text}}
	}
	return reversal{"edit", edit(wrong), []request{edit(right)}, func(st *fsm.State) bool {
		return len(u.messages(st, right)) > 0 && len(u.messages(st, wrong)) == 0
	}}
}

// leftRoom is not typed, because a terminal would hold the lines after an unconfirmed switch of places.
func (u *user) leftRoom() reversal {
	room := "#beside-" + u.nick
	join := request{irc: "JOIN " + room, json: client.Request{Do: "join", Room: room}}
	leave := request{irc: "PART " + room, json: client.Request{Do: "leave", Room: room}}
	return reversal{"membership", join, []request{leave}, func(st *fsm.State) bool { return !st.Rooms().In(room, testkey.ID(u.nick)) }}
}

func (u *user) endedAbsence() reversal {
	away := request{"/away lunch", "AWAY :lunch", client.Request{Do: "away", Text: "lunch"}}
	back := request{"/back", "AWAY", client.Request{Do: "back"}}
	return reversal{"absence", away, []request{back}, func(st *fsm.State) bool {
		_, isAway := st.Away(testkey.ID(u.nick))
		return !isAway
	}}
}

// forgottenKey follows a message with so many others that the cluster forgets its idempotency key.
func (u *user) forgottenKey(once, more string) reversal {
	var later []request
	for i := range 65 {
		later = append(later, u.say(fmt.Sprint(more, i)))
	}
	return reversal{"message", u.say(once), later, func(st *fsm.State) bool {
		first := u.messages(st, once)
		others := u.messages(st, more)
		return len(others) > 0 && (len(first) == 0 || (len(first) == 1 && others[0].ID.After(first[0].ID)))
	}}
}
