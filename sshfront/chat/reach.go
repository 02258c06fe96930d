package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/pushtopic"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

const maxUnreachableNames = 20

// isAlertedByCall reports whether anything alerts a user of a call in a room or conversation: a push, or a session at
// which they are not away. It does not depend on their ignore list, which is private.
func (a Actor) isAlertedByCall(st *fsm.State, place string, who id.Identity) bool {
	r, isRoom := st.Rooms().Room(place)
	if isRoom && (!st.Rooms().In(place, who) || st.Profiles().OfUser(who).Notify(place) == profile.NotifyNothing) {
		return false
	}
	_, away := st.Away(who)
	return (lookup.Connected(st, who) && !away) || (r.Retention != room.RetainNothing && a.hasPush(st, who))
}

// hasPush reports whether a user has a push address that this node's pushes get to.
func (a Actor) hasPush(st *fsm.State, who id.Identity) bool {
	return pushtopic.HasPush(st.Profiles().OfUser(who), a.PushURL) && st.MayLogIn(who)
}

// describeReach tells the actor, who has called their room, whom they must phone. It does not say whom the call has
// reached, because a push can still fail.
func (a Actor) describeReach() string {
	called := 0
	var unalerted []string
	a.visitCallable(a.expectedUsers(), a.Who, func(st *fsm.State, who id.Identity) {
		if st.Rooms().In(a.Place, who) {
			called++
		}
		if !a.isAlertedByCall(st, a.Place, who) {
			unalerted = append(unalerted, bestKnownNick(st, who))
		}
	})
	l := a.Lang
	text := l.Text("Called %s.", lang.Count(called, "member"))
	if called == 0 {
		text = l.Text("This called nobody, because no other person is in %s.", a.Place)
	}
	if len(unalerted) > 0 {
		slices.Sort(unalerted)
		names := strings.Join(texts.TruncateList(l, maxUnreachableNames, unalerted), l.Text(", "))
		text += " " + l.Text("Nothing alerts these, so phone them: %s.", names)
	}
	if called+len(unalerted) == 0 { // the roll is empty
		return text
	}
	return text + "\n" + a.rollHint().In(l)
}

// rollHint says how the actor can get the roll of their room.
func (a Actor) rollHint() *lang.Phrase {
	switch {
	case a.RoomProperties().Retention == room.RetainNothing:
		return explainNoRoll(a.Place)
	case a.Kind.CanConfirm() && !a.hasBotThatOffers(RollCommand):
		return lang.New("/rollcall %s shows who has answered.", a.Place)
	}
	return lang.New("To see who has answered: ssh HOST rollcall %s", strings.TrimPrefix(a.Place, "#"))
}

// hasBotThatOffers reports whether a bot in the actor's room offers a slash command.
func (a Actor) hasBotThatOffers(command string) (has bool) {
	a.View(func(st *fsm.State) {
		for _, b := range st.Bots().Offering(func(who id.Identity) bool { return st.Rooms().In(a.Place, who) }) {
			_, offers := b.OfferedSince(command)
			has = has || offers
		}
	})
	return has
}

// expectedUsers returns the users whom a call in the actor's room is meant for: its members, and also the invited users
// if the room is private, or else the rest of the team.
func (a Actor) expectedUsers() (users []id.Identity) {
	a.View(func(st *fsm.State) {
		users = st.Rooms().Crowd(a.Place)
		if r, _ := st.Rooms().Room(a.Place); r.Private {
			users = append(users, st.Rooms().Invited(a.Place)...)
			return
		}
		for _, name := range st.Lease().Team() {
			if !st.Rooms().In(a.Place, name.Owner) {
				users = append(users, name.Owner)
			}
		}
	})
	return users
}

// visitCallable calls visit for each of the users except the caller, bots, and those who cannot log in.
func (a Actor) visitCallable(users []id.Identity, caller id.Identity, visit func(*fsm.State, id.Identity)) {
	ViewInChunks(a.View, users, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if who != caller && !record.CountsAsBot(st, who) && st.MayLogIn(who) {
				visit(st, who)
			}
		}
	})
}

// bestKnownNick returns a user's team nickname, or else the nickname that they used last.
func bestKnownNick(st *fsm.State, who id.Identity) string {
	if name, ofTeam := st.TeamNick(who); ofTeam {
		return name.Display
	}
	p, _ := st.Users().Get(who)
	return p.Nick
}
